//! Reviews a policy before it is applied: what it changes, and what the cluster lacks to meet it.

use super::file::{failover_value, home_value, quorum_value, survive_value};
use super::{HomePolicy, Policy, PolicyBook, Survive, covered};
use crate::labels::skeleton;
use crate::map::ShardId;
use crate::region::RegionName;
use crate::splits::Load;
use crate::topology::Topology;
use primitives::Bucket;
use primitives::Difference;
use std::collections::BTreeSet;

/// What an operator must know before choosing `survive = "zone"`.
const PRICE_OF_ZONES: &str = "with survive = \"zone\", the land, wallets and logins of a region's shards stop for all players while that \
    region is down, and losing it for good loses the acknowledged commands that its standbys lack (see docs/regions.md)";

impl Policy {
    /// The regions that may be the shard's lasting home.
    fn homes(&self) -> Vec<&RegionName> {
        match &self.home {
            HomePolicy::Players => Vec::new(),
            HomePolicy::Region(region) => vec![region],
            HomePolicy::Shares(shares) => shares.keys().collect(),
        }
    }

    /// Why `cluster` cannot give a shard with this many `voters` what `survive` asks for.
    fn survival_obstacle(&self, cluster: &Topology<'_>, voters: usize) -> Option<String> {
        match self.survive {
            Survive::Node => None,
            Survive::Region => cluster.least_crowding(voters).filter(|most| 2 * most >= voters).map(|most| {
                format!(
                    "ask to survive the loss of a region, and one region would hold {most} of a shard's {voters} voters"
                )
            }),
            Survive::Zone if !cluster.survives_zone(voters) => Some(format!(
                "ask to survive the loss of a zone, and one zone would hold most of a shard's {voters} voters"
            )),
            Survive::Zone => {
                let is_small = |home: &str| cluster.nodes_in(home) > 0 && 2 * cluster.room_in(home, voters) <= voters;
                let home = self.homes().into_iter().find(|home| is_small(home.as_str()))?;
                Some(format!(
                    "ask to survive the loss of a zone, and {home} has too few zones for a majority of a shard's {voters} voters"
                ))
            }
        }
    }
}

impl PolicyBook {
    /// Why the nodes of `cluster` cannot meet these policies. Each reason continues "the policies ...". The world was founded with `shards`
    /// shards of `voters` voters.
    pub fn obstacles(&self, cluster: &Topology<'_>, (shards, voters): (u32, usize)) -> BTreeSet<String> {
        let mut obstacles = BTreeSet::new();
        for policy in self.distinct(shards) {
            let absent = policy
                .homes()
                .into_iter()
                .chain(&policy.failover)
                .filter(|region| cluster.nodes_in(region.as_str()) == 0);
            obstacles.extend(absent.map(|region| {
                let alike = cluster.regions().find(|known| skeleton(known) == skeleton(region.as_str()));
                let hint = alike.map(|known| format!(" (the nodes write {known})")).unwrap_or_default();
                format!("name {region}, and no node is in that region{hint}")
            }));

            let nodes = cluster.nodes();
            if let Some(replicas) = policy.replicas.filter(|replicas| *replicas > nodes) {
                let there = if nodes == 1 { "is 1 node".to_owned() } else { format!("are {nodes} nodes") };
                obstacles.insert(format!("ask for {replicas} replicas of a shard, and there {there}"));
            } else {
                obstacles.extend(policy.survival_obstacle(cluster, policy.replicas.unwrap_or(voters)));
            }
        }
        obstacles
    }

    /// The price of `survive = "zone"`, and where `cluster` falls short of three zones in each of three regions.
    pub fn caveats(&self, cluster: &Topology<'_>, (shards, voters): (u32, usize)) -> Vec<String> {
        let mut zoned = self.distinct(shards);
        zoned.retain(|policy| policy.survive == Survive::Zone);

        let mut shortfalls = BTreeSet::new();
        for policy in &zoned {
            let voters = policy.replicas.unwrap_or(voters);
            let small = policy.homes().into_iter().filter(|home| cluster.room_in(home.as_str(), voters) < voters);
            shortfalls.extend(small.map(|home| {
                format!("{home} has too few zones for {voters} voters: the rest stay in the nearest region, for which claims wait while a zone is down")
            }));
            if !cluster.survives_region(voters) {
                shortfalls.insert(
                    "there are too few regions for the directory's shard to survive the loss of one".to_owned(),
                );
            }
            if let nodes @ 1.. = cluster.nodes_without_zone() {
                shortfalls.insert(format!(
                    "{nodes} of the nodes name no `zone` in node.toml, so each counts as a zone of its own"
                ));
            }
        }
        zoned.first().map(|_| PRICE_OF_ZONES.to_owned()).into_iter().chain(shortfalls).collect()
    }

    /// The policy of each run of founding shards.
    fn distinct(&self, shards: u32) -> Vec<Policy> {
        let mut policies: Vec<Policy> = self.policies(shards).named.into_values().collect();
        policies.dedup();
        policies
    }

    /// What `next` changes, for each key and each run of founding shards. `None` stands for a key that is not set.
    pub fn differences(&self, next: &Self, shards: u32) -> Vec<Difference> {
        let values = |book: &Self| {
            let (policies, reads) = (book.policies(shards), book.read_levels(shards));
            let of = |shard: ShardId| {
                let first = u16::try_from((shard.0 - 1) * (Bucket::COUNT / shards)).unwrap_or(u16::MAX);
                let policy = policies.of(shard);
                [
                    reads.of(Bucket(first)).map(|level| format!("\"{level}\"")),
                    reads.sla_of(Bucket(first)).map(|sla| format!("\"{sla}\"")),
                    Some(home_value(&policy.home)),
                    Some(failover_value(&policy.failover)),
                    Some(survive_value(policy.survive)),
                    policy.replicas.map(|count| count.to_string()),
                    Some(quorum_value(policy.deciding)),
                    policy.split.of(Load::Fields).map(|limit| limit.to_string()),
                    policy.split.of(Load::Commands).map(|limit| limit.to_string()),
                ]
            };
            covered(None, shards).map(of).collect::<Vec<_>>()
        };
        let (before, after) = (values(self), values(next));
        let mut differences = Vec::new();
        let keys = ["read level", "SLA", "home", "failover", "survive", "replicas", "quorum"];
        for (at, key) in keys.into_iter().chain([Load::Fields, Load::Commands].map(Load::key)).enumerate() {
            let pairs: Vec<_> = before.iter().zip(&after).map(|(before, after)| (&before[at], &after[at])).collect();
            let mut last = 0;
            for run in pairs.chunk_by(PartialEq::eq) {
                let (first, (before, after)) = (last + 1, run[0]);
                last += run.len();
                if before != after {
                    let which =
                        if first == last { format!("shard {first}") } else { format!("shards {first} to {last}") };
                    let what = format!("{key} of {which}");
                    differences.push(Difference { what, before: before.clone(), after: after.clone() });
                }
            }
        }
        differences
    }
}
