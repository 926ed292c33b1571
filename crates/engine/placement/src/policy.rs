//! Policies: the default read level of each shard, and where its replicas and its leader should be.
//!
//! | module | content |
//! |---|---|
//! | `file` | the TOML form, which `maps/worlds/ice-age.toml` explains |
//! | `review` | what a policy changes, and what a cluster lacks to meet it |

mod file;
mod review;

pub use file::PolicyError;

use crate::home_map::HomeMap;
use crate::map::ShardId;
use crate::quorum_policy::QuorumPolicy;
use crate::read_level::Level;
use crate::region::RegionName;
use crate::residency::{Allowed, Residency};
use crate::sla::Sla;
use crate::splits::SplitLimits;
use primitives::{Bucket, FeatureLevel};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The most voters that a shard may have.
pub(crate) const MAX_REPLICAS: usize = 9;

/// The `[[reads]]` and `[[policies]]` of a file. Entries name the shards that the world was founded with; a shard that
/// was split off follows the founding shard whose buckets it has. Where entries overlap, the later one wins.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyBook {
    /// The default read levels.
    pub reads: Vec<ReadEntry>,
    /// The placement policies.
    pub policies: Vec<PolicyEntry>,
    /// The restricted homes. In a change, `None` keeps those in force.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only_in: Option<Residency>,
}

/// One `[[reads]]` entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadEntry {
    /// The first and the last shard; `None` means all.
    pub shards: Option<(u32, u32)>,
    /// The default read level. With an SLA, it is for the reads and the clients to which SLAs do not apply.
    pub level: Level,
    /// The default SLA.
    pub sla: Option<Sla>,
}

/// One `[[policies]]` entry. A key that is `None` keeps the value of an earlier entry. See [`Policy`] for the keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[expect(missing_docs, reason = "`Policy` documents each key")]
pub struct PolicyEntry {
    /// The first and the last shard; `None` means all.
    pub shards: Option<(u32, u32)>,
    pub home: Option<HomePolicy>,
    pub failover: Option<Vec<RegionName>>,
    pub survive: Option<Survive>,
    pub replicas: Option<usize>,
    pub quorum: Option<QuorumPolicy>,
    #[serde(default)]
    pub split: SplitLimits,
    /// It belongs to the shares in `home`, and is replaced with them.
    #[serde(default)]
    pub reserve: u32,
}

primitives::serialize_trailing!(PolicyEntry as "PolicyEntry" {
    shards, home, failover, survive, replicas, quorum; split, reserve
});

/// Where a shard's leader should be.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Seat")]
pub enum HomePolicy {
    /// Near most of the players who write there.
    #[default]
    Players,
    /// In this region.
    Region(RegionName),
    /// In one of these regions, for good. The shards with the same shares are divided in their proportions.
    Shares(Shares),
}

/// The relative number of homes in each region.
pub type Shares = BTreeMap<RegionName, u32>;

/// What a shard should survive.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Survive {
    /// The loss of a node. Voters are still spread over regions where that is possible.
    #[default]
    Node,
    /// The loss of all nodes in a region: no region has so many of the voters that the others could decide nothing.
    Region,
    /// The loss of a zone. The voters are in different zones of the shard's home, and another region has a standby.
    Zone,
}

impl Survive {
    /// The word in files and in JSON.
    pub fn word(self) -> &'static str {
        match self {
            Self::Node => "node",
            Self::Zone => "zone",
            Self::Region => "region",
        }
    }
}

/// The placement policy of one shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Policy {
    /// Where its leader should be.
    pub home: HomePolicy,
    /// The share of the shards that are kept for a later region, beside the shares in `home`.
    pub reserve: u32,
    /// Where it should be led from if no replica at home can lead, the best region first.
    pub failover: Vec<RegionName>,
    /// What it should survive.
    pub survive: Survive,
    /// How many voters it should have; `None` leaves them as they are.
    pub replicas: Option<usize>,
    /// The requested quorum system. Majorities are used instead if it would tolerate too few failures.
    pub deciding: QuorumPolicy,
    /// Above which loads it is split.
    pub split: SplitLimits,
}

impl Policy {
    /// The regions that may be the shard's lasting home.
    pub fn homes(&self) -> Vec<&RegionName> {
        match &self.home {
            HomePolicy::Players => Vec::new(),
            HomePolicy::Region(region) => vec![region],
            HomePolicy::Shares(shares) => shares.keys().collect(),
        }
    }
}

/// The placement policy of every shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Policies {
    /// The number of shards at founding.
    shards: u32,
    /// The founding shards that an entry names.
    named: BTreeMap<ShardId, Policy>,
    only_in: Residency,
}

impl Policies {
    /// The policy of `shard`.
    pub fn of(&self, shard: ShardId) -> &Policy {
        static DEFAULT: Policy = Policy {
            home: HomePolicy::Players,
            reserve: 0,
            failover: Vec::new(),
            survive: Survive::Node,
            replicas: None,
            deciding: QuorumPolicy::Majority,
            split: SplitLimits::NONE,
        };
        self.named.get(&self.founder(shard)).unwrap_or(&DEFAULT)
    }

    /// The founding shard from which `shard` descends.
    pub fn founder(&self, shard: ShardId) -> ShardId {
        shard.begins().map_or(shard, |first| founding_shard(first, self.shards))
    }

    /// The number of shards at founding.
    pub fn founding_shards(&self) -> u32 {
        self.shards
    }

    /// The lasting home of `shard`, if the policy names it or `map` has assigned one.
    pub fn home_of<'a>(&'a self, shard: ShardId, map: &'a HomeMap) -> Option<&'a str> {
        match &self.of(shard).home {
            HomePolicy::Players | HomePolicy::Region(_) if self.allowed(shard, map).is_restricted() => {
                map.assigned_to(self.founder(shard))
            }
            HomePolicy::Players => None,
            HomePolicy::Region(region) => Some(region.as_str()),
            HomePolicy::Shares(_) => map.assigned_to(self.founder(shard)),
        }
    }

    /// The restricted homes.
    pub fn only_in(&self) -> &Residency {
        &self.only_in
    }

    /// Where the replicas of `shard` may be, with the homes of `map`.
    pub fn allowed(&self, shard: ShardId, map: &HomeMap) -> Allowed<'_> {
        map.allowed(shard, &self.only_in)
    }

    /// Whether an operator may give `shard` the home `region`. Newcomers of a restricted home would settle there, so the shard's own
    /// restriction must be as narrow.
    pub fn may_lead_from(&self, shard: ShardId, map: &HomeMap, region: &str) -> bool {
        let allowed = self.allowed(shard, map);
        allowed.contains(region) && allowed.is_within(self.only_in.of(region))
    }
}

/// The default read level and SLA of every bucket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadLevels {
    /// The number of shards at founding.
    shards: u32,
    /// The level and the SLA from each of these founding shards on, ascending.
    runs: Vec<(ShardId, Option<Level>, Option<Sla>)>,
}

impl ReadLevels {
    /// The default read level of `bucket`, if the policy sets one.
    pub fn of(&self, bucket: Bucket) -> Option<Level> {
        self.run(bucket)?.1
    }

    /// The default SLA of `bucket`, if the policy sets one.
    pub fn sla_of(&self, bucket: Bucket) -> Option<&Sla> {
        self.run(bucket)?.2.as_ref()
    }

    fn run(&self, bucket: Bucket) -> Option<&(ShardId, Option<Level>, Option<Sla>)> {
        let shard = founding_shard(bucket, self.shards);
        self.runs.get(self.runs.partition_point(|(first, ..)| *first <= shard).checked_sub(1)?)
    }
}

impl PolicyBook {
    /// The feature level from which a directory can record this book.
    pub fn since(&self) -> FeatureLevel {
        if self.only_in.is_some() || self.policies.iter().any(|entry| entry.reserve > 0) {
            return FeatureLevel::SEVENTH;
        }

        let is_new = |entry: &PolicyEntry| {
            entry.survive == Some(Survive::Zone)
                || matches!(entry.home, Some(HomePolicy::Shares(_)))
                || !entry.split.is_empty()
        };
        if self.policies.iter().any(is_new) { FeatureLevel::FOURTH } else { FeatureLevel::THIRD }
    }

    /// This book for a reader below feature level 7.
    #[must_use]
    pub fn below_seventh_level(&self) -> Self {
        let policies = self.policies.iter().map(|entry| PolicyEntry { reserve: 0, ..entry.clone() }).collect();
        Self { reads: self.reads.clone(), policies, only_in: None }
    }

    /// The policy of each shard, in a world that was founded with this many.
    pub fn policies(&self, shards: u32) -> Policies {
        let mut named: BTreeMap<ShardId, Policy> = BTreeMap::new();
        for entry in &self.policies {
            for shard in covered(entry.shards, shards) {
                let policy = named.entry(shard).or_default();
                policy.home = entry.home.clone().unwrap_or(std::mem::take(&mut policy.home));
                policy.reserve = if entry.home.is_some() { entry.reserve } else { policy.reserve };
                policy.failover = entry.failover.clone().unwrap_or(std::mem::take(&mut policy.failover));
                policy.survive = entry.survive.unwrap_or(policy.survive);
                policy.replicas = entry.replicas.or(policy.replicas);
                policy.deciding = entry.quorum.unwrap_or(policy.deciding);
                policy.split = entry.split.or(policy.split);
            }
        }
        Policies { shards, named, only_in: self.only_in.clone().unwrap_or_default() }
    }

    /// The default read levels, in a world that was founded with this many shards.
    pub fn read_levels(&self, shards: u32) -> ReadLevels {
        let mut runs: Vec<_> = covered(None, shards).map(|shard| (shard, None, None)).collect();
        for entry in &self.reads {
            for shard in covered(entry.shards, shards) {
                runs[shard.0 as usize - 1] = (shard, Some(entry.level), entry.sla.as_ref());
            }
        }
        runs.dedup_by_key(|(_, level, sla)| (*level, *sla));
        let runs = runs.into_iter().map(|(first, level, sla)| (first, level, sla.cloned())).collect();
        ReadLevels { shards, runs }
    }
}

/// The founding shards in an entry's range.
fn covered(range: Option<(u32, u32)>, shards: u32) -> impl Iterator<Item = ShardId> {
    let (first, last) = range.unwrap_or((1, shards));
    (first.max(1)..=last.min(shards)).map(ShardId)
}

/// The shard that held `bucket` when the world was founded with this many shards.
pub(crate) fn founding_shard(bucket: Bucket, shards: u32) -> ShardId {
    ShardId(u32::from(bucket.0) * shards.min(Bucket::COUNT) / Bucket::COUNT + 1)
}

#[cfg(test)]
mod tests;
