//! Lasting homes: the region that the policy gives each bucket, and the assignment of homes by shares.
//!
//! Homes belong to the shards that the world was founded with. So a child shard inherits its home, and a merge changes none.

use crate::map::ShardId;
use crate::policy::{HomePolicy, Policies, Shares, founding_shard};
use primitives::Bucket;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The lasting home of every bucket. It is empty if the policy names no home.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HomeMap {
    /// The regions that the policy has assigned.
    pub regions: Vec<String>,
    /// For each founding shard, the position of its home in `regions`, counted from 1; 0 if it has none.
    pub assigned: Vec<u32>,
    /// The homes that operators have chosen, which take precedence.
    pub pins: Vec<Pin>,
}

/// The home that an operator has given a range of buckets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pin {
    /// The first and the last bucket.
    pub buckets: (Bucket, Bucket),
    /// The home.
    pub region: String,
}

/// A founding shard together with its children.
#[derive(Clone, Copy, Debug, Default)]
pub struct Founder<'a> {
    /// The number of their owned fields.
    pub fields: u64,
    /// The region of its leader.
    pub led_from: Option<&'a str>,
}

impl HomeMap {
    /// Whether no bucket has a lasting home.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The home of `bucket`.
    pub fn of(&self, bucket: Bucket) -> Option<&str> {
        let pin = self.pins.iter().find(|pin| (pin.buckets.0..=pin.buckets.1).contains(&bucket));
        pin.map(|pin| pin.region.as_str()).or_else(|| self.assigned_to(self.founder(bucket)))
    }

    /// The founding shard of `bucket`.
    pub fn founder(&self, bucket: Bucket) -> ShardId {
        founding_shard(bucket, u32::try_from(self.assigned.len()).unwrap_or(u32::MAX))
    }

    /// The home that the policy has assigned to a founding shard.
    pub fn assigned_to(&self, founder: ShardId) -> Option<&str> {
        let position = self.assigned.get(founder.0.checked_sub(1)? as usize)?;
        self.regions.get(position.checked_sub(1)? as usize).map(String::as_str)
    }

    /// The map, without pins, that meets `policies` with the fewest changes to this one. `founders` has every founding shard, in order.
    #[must_use]
    pub fn reassigned(&self, policies: &Policies, founders: &[Founder<'_>]) -> Self {
        let mut homes = vec![None; founders.len()];
        let mut groups: BTreeMap<&Shares, Vec<usize>> = BTreeMap::new();
        for (at, shard) in (0..founders.len()).zip((1..).map(ShardId)) {
            match &policies.of(shard).home {
                HomePolicy::Players => {}
                HomePolicy::Region(region) => homes[at] = Some(region.as_str()),
                HomePolicy::Shares(shares) => {
                    homes[at] = self.assigned_to(shard);
                    groups.entry(shares).or_default().push(at);
                }
            }
        }
        for (shares, group) in groups {
            share_out(shares, group, founders, &mut homes);
        }

        let regions = Vec::from_iter(homes.iter().flatten().copied().collect::<BTreeSet<&str>>());
        if regions.is_empty() {
            return Self::default();
        }
        let position = |home: Option<&str>| u32::try_from(regions.binary_search(&home?).ok()? + 1).ok();
        Self {
            assigned: homes.into_iter().map(|home| position(home).unwrap_or(0)).collect(),
            regions: regions.into_iter().map(str::to_owned).collect(),
            pins: Vec::new(),
        }
    }
}

/// Brings the `homes` of the shards in `group` into the proportions of `shares`.
fn share_out<'a>(shares: &'a Shares, mut group: Vec<usize>, founders: &[Founder<'a>], homes: &mut [Option<&'a str>]) {
    let mut vacancies =
        quotas(shares, group.len(), |region| group.iter().filter(|at| homes[**at] == Some(region)).count());
    let roomiest = |vacancies: &BTreeMap<&'a str, usize>| {
        vacancies.iter().max_by_key(|(_, left)| **left).map(|(region, _)| *region)
    };
    let take = |vacancies: &mut BTreeMap<&'a str, usize>, region: Option<&'a str>| {
        let left = vacancies.get_mut(region?)?;
        *left = left.checked_sub(1)?;
        region
    };

    // Where a region has too many shards, those with the most land keep their home.
    group.sort_by_key(|at| Reverse(founders[*at].fields));
    for &at in &group {
        homes[at] = take(&mut vacancies, homes[at]);
    }

    // The directory's shard gets no sites, so it should not be a region's only shard.
    if group.contains(&0) && homes[0].is_none() {
        let region = roomiest(&vacancies);
        homes[0] = take(&mut vacancies, region);
    }

    // A leader has followed its players, so its region is the best guess of where they are.
    for &at in &group {
        homes[at] = homes[at].or_else(|| take(&mut vacancies, founders[at].led_from));
    }
    for &at in &group {
        let region = roomiest(&vacancies);
        homes[at] = homes[at].or_else(|| take(&mut vacancies, region));
    }
}

/// Each region's part of `shards`, rounded down or up. A region that already `has` more is the first to round up, which saves a move.
fn quotas(shares: &Shares, shards: usize, has: impl Fn(&str) -> usize) -> BTreeMap<&str, usize> {
    let total = shares.values().map(|share| *share as usize).sum::<usize>().max(1);
    let exact = shares.iter().map(|(region, share)| (region.as_str(), *share as usize * shards));
    let mut parts: Vec<_> = exact.map(|(region, scaled)| (region, scaled / total, scaled % total)).collect();

    let spare = shards - parts.iter().map(|(_, floor, _)| floor).sum::<usize>();
    parts.sort_by_cached_key(|&(region, floor, rest)| Reverse((rest > 0, floor == 0, has(region) > floor, rest)));
    parts.into_iter().enumerate().map(|(nth, (region, floor, _))| (region, floor + usize::from(nth < spare))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PolicyBook;

    /// Shard N has N fields.
    fn with_shares(before: &HomeMap, shards: u32, shares: &str) -> HomeMap {
        let book = PolicyBook::parse("policy", &format!("[[policies]]\nhomes = {{ {shares} }}"), shards).unwrap();
        let founders: Vec<_> = (1..=shards).map(|nth| Founder { fields: nth.into(), led_from: Some("VA") }).collect();
        before.reassigned(&book.policies(shards), &founders)
    }

    fn shards_in(map: &HomeMap, region: &str) -> Vec<u32> {
        (1..=64).filter(|shard| map.assigned_to(ShardId(*shard)) == Some(region)).collect()
    }

    #[test]
    fn homes_follow_the_shares_and_last() {
        let map = with_shares(&HomeMap::default(), 64, "TO = 1, VA = 2, IR = 2");
        assert_eq!(["TO", "VA", "IR"].map(|region| shards_in(&map, region).len()), [13, 25, 26]);
        assert_eq!(with_shares(&map, 64, "TO = 10, VA = 20, IR = 20, SI = 0"), map);
        assert!(shards_in(&map, "VA").contains(&64), "the largest shard stays where it is led");
    }

    #[test]
    fn a_new_region_takes_only_its_share_and_the_emptiest_shards() {
        let before = with_shares(&HomeMap::default(), 64, "TO = 1, VA = 1, IR = 1");
        let after = with_shares(&before, 64, "TO = 1, VA = 1, IR = 1, SI = 1");
        for region in ["TO", "VA", "IR"] {
            let kept = shards_in(&after, region);
            assert!(kept.len() == 16 && shards_in(&before, region).ends_with(&kept), "{region}");
        }
    }

    #[test]
    fn with_few_shards_every_region_gets_one_besides_the_directory() {
        let map = with_shares(&HomeMap::default(), 4, "TO = 1, VA = 1, IR = 1");
        assert!(["TO", "VA", "IR"].iter().all(|region| shards_in(&map, region).last() > Some(&1)), "{map:?}");
    }
}
