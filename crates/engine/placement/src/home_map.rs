//! Lasting homes: the region that the policy gives each bucket, and the assignment of homes by shares.
//!
//! Homes belong to the shards that the world was founded with. So a child shard inherits its home, and a merge changes none.
//!
//! A shard in *reserve* gets no sites and no tagged wallets, so a later home can take it without moving a player. It keeps the home that it
//! had, if any, until then.

use crate::map::ShardId;
use crate::policy::{HomePolicy, Policies, Shares, founding_shard};
use crate::region::RegionName;
use crate::residency::{Allowed, Residency};
use primitives::{Bucket, FeatureLevel};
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
    /// The founding shards in reserve.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub reserved: BTreeSet<ShardId>,
}

/// The founding shard that holds the directory. It gets no sites, and is never in reserve.
const DIRECTORY: ShardId = ShardId(1);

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
    /// The number of their wallets.
    pub wallets: u64,
    /// The region of its leader.
    pub led_from: Option<&'a str>,
}

impl HomeMap {
    /// Whether no bucket has a lasting home.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The feature level from which this map can be sent and stored.
    pub fn since(&self) -> FeatureLevel {
        if self.reserved.is_empty() { FeatureLevel::FOURTH } else { FeatureLevel::SEVENTH }
    }

    /// Whether newcomers may be sent to a founding shard. The directory's has voters in several regions, whatever its home.
    pub fn takes_newcomers(&self, founder: ShardId) -> bool {
        founder != DIRECTORY && !self.reserved.contains(&founder)
    }

    /// Where `only_in` lets the replicas of `shard` be.
    pub fn allowed<'a>(&self, shard: ShardId, only_in: &'a Residency) -> Allowed<'a> {
        let founder = shard.begins().map_or(shard, |first| self.founder(first));
        self.assigned_to(founder).map(|home| only_in.of(home)).unwrap_or_default()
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

    /// This map at the moment when `policies` replace the restrictions `before`. The directory gives up a home that becomes restricted,
    /// if it can get an unrestricted one. Later it could not, because that would lift its restriction.
    #[must_use]
    pub fn entering(&self, before: &Residency, policies: &Policies) -> Self {
        let mut map = self.clone();
        let only_in = policies.only_in();
        if !self.allowed(DIRECTORY, before).is_restricted()
            && self.allowed(DIRECTORY, only_in).is_restricted()
            && policies.of(DIRECTORY).homes().iter().any(|home| !only_in.of(home.as_str()).is_restricted())
        {
            map.assigned[0] = 0;
        }
        map
    }

    /// This map for a client below feature level 7. That client would prefer a shard without a home, so the reserve gets a home that
    /// has no nodes, which it ranks last.
    #[must_use]
    pub fn below_seventh_level(mut self) -> Self {
        let reserved = std::mem::take(&mut self.reserved);
        let position = u32::try_from(self.regions.len() + 1).unwrap_or(0);
        let homeless = (1..).map(ShardId).zip(&mut self.assigned).filter(|(_, home)| **home == 0);
        homeless.filter(|(shard, _)| reserved.contains(shard)).for_each(|(_, home)| *home = position);
        self.regions.extend(self.assigned.contains(&position).then(|| "reserve".to_owned()));
        self
    }

    /// The map, without pins, that meets `policies` with the fewest changes to this one. `founders` has every founding shard, in order.
    #[must_use]
    pub fn reassigned(&self, policies: &Policies, founders: &[Founder<'_>]) -> Self {
        let mut homes = vec![None; founders.len()];
        let mut groups: BTreeMap<(&Shares, u32), Vec<Member<'_>>> = BTreeMap::new();
        for (at, shard) in (0..founders.len()).zip((1..).map(ShardId)) {
            let policy = policies.of(shard);
            let fixed = self.fixed_home(policies, shard);
            match &policy.home {
                HomePolicy::Players => homes[at] = fixed,
                HomePolicy::Region(region) => homes[at] = fixed.or(Some(region.as_str())),
                HomePolicy::Shares(shares) => groups.entry((shares, policy.reserve)).or_default().push(Member {
                    shard,
                    founder: founders[at],
                    home: fixed.or(self.assigned_to(shard).filter(|home| shares.contains_key(*home))),
                    is_fixed: fixed.is_some(),
                    is_reserved: fixed.is_none() && self.reserved.contains(&shard),
                }),
            }
        }

        let mut reserved = BTreeSet::new();
        for ((shares, reserve), mut group) in groups {
            share_out(shares, reserve, &mut group);
            for Member { shard, home, is_reserved, .. } in group {
                homes[shard.0 as usize - 1] = home;
                reserved.extend(is_reserved.then_some(shard));
            }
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
            reserved,
        }
    }

    /// The home that a founding shard must have, whatever the shares.
    fn fixed_home<'a>(&'a self, policies: &'a Policies, shard: ShardId) -> Option<&'a str> {
        let policy = policies.of(shard);
        let only_in = policies.only_in();
        let named = || policy.homes().into_iter().map(RegionName::as_str);
        let home = self.assigned_to(shard);

        // The directory should survive a region, so shares give it an unrestricted home if they have one.
        if let HomePolicy::Shares(shares) = &policy.home
            && shard == DIRECTORY
            && !self.allowed(shard, only_in).is_restricted()
            && (policy.reserve > 0 || named().any(|home| only_in.of(home).is_restricted()))
        {
            return named()
                .max_by_key(|name| (!only_in.of(name).is_restricted(), Some(*name) == home, shares.get(*name)));
        }

        let allowed = Some(self.allowed(shard, only_in)).filter(|allowed| allowed.is_restricted())?;
        let as_narrow = named().filter(|name| only_in.of(name).is_within(allowed));
        as_narrow.min_by_key(|name| Some(*name) != home).or(home)
    }
}

/// A founding shard among those with the same shares.
struct Member<'a> {
    shard: ShardId,
    founder: Founder<'a>,
    home: Option<&'a str>,
    /// Whether it keeps its home even if that has too many shards.
    is_fixed: bool,
    is_reserved: bool,
}

/// How many more shards each home should get.
struct Vacancies<'a>(BTreeMap<&'a str, usize>);

impl<'a> Vacancies<'a> {
    fn roomiest(&self) -> Option<&'a str> {
        self.0.iter().max_by_key(|(_, left)| **left).map(|(region, _)| *region)
    }

    /// Fills a vacancy of `region`, if it has one.
    fn take(&mut self, region: Option<&'a str>) -> Option<&'a str> {
        let left = self.0.get_mut(region?)?;
        *left = left.checked_sub(1)?;
        region
    }
}

/// Brings the homes of the shards in `group` into the proportions of `shares`, and leaves the rest in reserve.
fn share_out<'a>(shares: &'a Shares, reserve: u32, group: &mut [Member<'a>]) {
    let has = |region: Option<&str>| {
        group.iter().filter(|it| region.map_or(it.is_reserved, |_| !it.is_reserved && it.home == region)).count()
    };
    let mut vacancies = Vacancies(quotas(shares, reserve, group.len(), has));

    // Where a region has too many shards, those with the most land keep their home.
    group.sort_by_key(|it| Reverse((it.is_fixed, it.founder.fields, it.founder.wallets)));
    let mut rest = Vec::new();
    for member in group {
        if member.is_reserved || vacancies.take(member.home).is_none() && !member.is_fixed {
            rest.push(member);
        }
    }

    // The shards that have to get a home come first. Then the reserve is used up, before any home gives up a shard.
    let open: usize = vacancies.0.values().sum();
    if rest.len() > open {
        rest.sort_by_key(|it| match (it.is_reserved, it.home) {
            (false, None) => (0, 0, 0),
            (true, _) => (1, it.founder.fields, it.founder.wallets),
            (false, Some(_)) => (2, it.founder.fields, it.founder.wallets),
        });
        rest.drain(open..).for_each(|member| member.is_reserved = true);
    }
    for member in &mut rest {
        member.is_reserved = false;
        member.home = vacancies.take(member.home);
    }

    // The directory's shard gets no sites, so it should not be a region's only shard.
    if let Some(member) = rest.iter_mut().find(|it| it.shard == DIRECTORY && it.home.is_none()) {
        member.home = vacancies.take(vacancies.roomiest());
    }

    // A leader has followed its players, so its region is the best guess of where they are.
    for member in &mut rest {
        member.home = member.home.or_else(|| vacancies.take(member.founder.led_from));
    }
    for member in &mut rest {
        member.home = member.home.or_else(|| vacancies.take(vacancies.roomiest()));
    }
}

/// Each region's part of `shards`, rounded down or up. A region that already `has` more is the first to round up, which saves a move.
/// `None` stands for the reserve.
fn quotas(shares: &Shares, reserve: u32, shards: usize, has: impl Fn(Option<&str>) -> usize) -> BTreeMap<&str, usize> {
    let shares = shares.iter().map(|(region, share)| (Some(region.as_str()), *share as usize));
    let shares = shares.chain([(None, reserve as usize)]);
    let total = shares.clone().map(|(_, share)| share).sum::<usize>().max(1);
    let mut parts: Vec<_> =
        shares.map(|(region, share)| (region, share * shards / total, share * shards % total)).collect();

    let spare = shards - parts.iter().map(|(_, floor, _)| floor).sum::<usize>();
    parts.sort_by_cached_key(|&(region, floor, rest)| {
        Reverse((rest > 0, floor == 0 && region.is_some(), has(region) > floor, rest))
    });
    let quota = |(nth, (region, floor, _))| Some((region?, floor + usize::from(nth < spare)));
    parts.into_iter().enumerate().filter_map(quota).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PolicyBook;

    /// Shard N has N fields.
    fn with_policy(before: &HomeMap, shards: u32, keys: &str) -> HomeMap {
        let policies = PolicyBook::parse("policy", &format!("[[policies]]\n{keys}"), shards).unwrap().policies(shards);
        let founder = |nth: u32| Founder { fields: nth.into(), wallets: 0, led_from: Some("VA") };
        let mut founders: Vec<_> = (1..=shards).map(founder).collect();
        let after = before.reassigned(&policies, &founders);

        founders.reverse();
        assert_eq!(after.reassigned(&policies, &founders), after, "the map lasts while the land changes: {keys}");
        after
    }

    fn with_shares(before: &HomeMap, shards: u32, shares: &str) -> HomeMap {
        with_policy(before, shards, &format!("homes = {{ {shares} }}"))
    }

    /// The shards that took newcomers `before`, and have another home `after`.
    fn moved(before: &HomeMap, after: &HomeMap) -> Vec<u32> {
        let has_moved = |shard| before.takes_newcomers(shard) && before.assigned_to(shard) != after.assigned_to(shard);
        (1..=64).filter(|shard| has_moved(ShardId(*shard))).collect()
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
    fn a_new_region_takes_the_reserve_and_moves_no_other_shard_whatever_becomes_of_the_reserves_share() {
        for shards in [8, 16, 32, 64] {
            let before = with_policy(&HomeMap::default(), shards, "homes = { TO = 1, VA = 2, IR = 2 }\nreserve = 2");
            assert!(before.reserved.len().abs_diff(shards as usize * 2 / 7) <= 1, "{before:?}");

            for (share, reserve) in [(1, 1), (2, 0), (1, 0), (1, 2), (2, 2), (1, 9)] {
                let keys = format!("homes = {{ TO = 1, VA = 2, IR = 2, SI = {share} }}\nreserve = {reserve}");
                let after = with_policy(&before, shards, &keys);
                assert_eq!(moved(&before, &after), [], "{shards} shards, {keys}");
                assert!(!shards_in(&after, "SI").is_empty(), "{shards} shards, {keys}");
            }
        }
    }

    #[test]
    fn a_reserve_in_a_settled_world_is_the_emptiest_shards_and_they_keep_their_homes() {
        let before = with_shares(&HomeMap::default(), 64, "VA = 1, IR = 1");
        let after = with_policy(&before, 64, "homes = { VA = 1, IR = 1 }\nreserve = 2");
        assert_eq!((&after.assigned, after.reserved.len()), (&before.assigned, 32));
        assert!(!after.reserved.contains(&DIRECTORY) && !after.reserved.contains(&ShardId(64)));
        assert_eq!(with_shares(&after, 64, "VA = 1, IR = 1"), before);
    }

    #[test]
    fn a_restricted_home_keeps_its_shards_under_any_policy_until_a_home_as_narrow_takes_them() {
        let only_in = "only_in = { IR = ['IR', 'FR'], FR = ['FR'] }";
        let before = with_policy(&HomeMap::default(), 64, &format!("homes = {{ VA = 1, IR = 3 }}\n{only_in}"));
        let irish = shards_in(&before, "IR");
        assert_eq!((irish.len(), before.assigned_to(DIRECTORY)), (48, Some("VA")));

        for keys in ["", "home = 'VA'", "homes = { VA = 1 }", "homes = { VA = 9, IR = 1, SI = 9 }\nreserve = 9"] {
            let after = with_policy(&before, 64, &format!("{keys}\n{only_in}"));
            assert_eq!(shards_in(&after, "IR"), irish, "{keys}");
            assert!(irish.iter().all(|shard| after.takes_newcomers(ShardId(*shard))), "{keys}");
        }
        let after = with_policy(&before, 64, &format!("homes = {{ VA = 1, FR = 1 }}\n{only_in}"));
        assert_eq!(shards_in(&after, "FR"), irish);
    }

    #[test]
    fn the_directory_leaves_a_home_that_becomes_restricted_if_another_is_not() {
        let before = with_shares(&HomeMap::default(), 8, "VA = 1, IR = 3");
        assert_eq!(before.assigned_to(DIRECTORY), Some("IR"));
        let under = |in_force: &str, only_in| {
            let keys = format!("homes = {{ VA = 1, IR = 3 }}\nonly_in = {{ {only_in} }}");
            let [old, new] = [in_force, &format!("[[policies]]\n{keys}")]
                .map(|text| PolicyBook::parse("policy", text, 8).unwrap().policies(8));
            with_policy(&before.entering(old.only_in(), &new), 8, &keys)
        };
        assert_eq!(under("", "IR = ['IR']").assigned_to(DIRECTORY), Some("VA"));
        assert_eq!(under("", "IR = ['IR'], VA = ['VA']"), before);
        assert_eq!(
            under("[[policies]]\nonly_in.IR = ['IR']", "IR = ['IR']"),
            before,
            "it was restricted before VA had a share"
        );
    }

    #[test]
    fn an_earlier_client_sees_the_reserve_at_a_home_without_nodes() {
        let map = with_policy(&HomeMap::default(), 8, "homes = { VA = 1 }\nreserve = 1");
        let reserved: Vec<u32> = map.reserved.iter().map(|shard| shard.0).collect();
        let earlier = map.below_seventh_level();
        assert_eq!((shards_in(&earlier, "reserve"), earlier.since()), (reserved, FeatureLevel::FOURTH));
    }

    #[test]
    fn with_few_shards_every_region_gets_one_besides_the_directory() {
        let map = with_shares(&HomeMap::default(), 4, "TO = 1, VA = 1, IR = 1");
        assert!(["TO", "VA", "IR"].iter().all(|region| shards_in(&map, region).last() > Some(&1)), "{map:?}");
    }
}
