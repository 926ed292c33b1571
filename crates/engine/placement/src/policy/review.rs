//! Reviews a policy before it is applied: what it changes, and what the cluster lacks to meet it.

use super::file::{failover_value, home_value, quorum_value, survive_value};
use super::{HomePolicy, Policy, PolicyBook, Survive, covered};
use crate::map::ShardId;
use primitives::Bucket;
use primitives::Difference;
use std::collections::{BTreeMap, BTreeSet};

/// The fewest of `voters` that the most crowded region can be left with, given the number of nodes in each region.
/// `None` if there are fewer nodes than voters.
pub fn least_crowding(regions: &BTreeMap<&str, usize>, voters: usize) -> Option<usize> {
    (1..=voters).find(|most| regions.values().map(|nodes| nodes.min(most)).sum::<usize>() >= voters)
}

impl PolicyBook {
    /// Why a cluster cannot meet these policies. Each reason continues "the policies ...". `regions` has the number of
    /// nodes in service in each region; the world was founded with `shards` shards of `voters` voters.
    pub fn obstacles(&self, regions: &BTreeMap<&str, usize>, (shards, voters): (u32, usize)) -> BTreeSet<String> {
        let nodes: usize = regions.values().sum();
        let mut obstacles = BTreeSet::new();
        for Policy { home, failover, survive, replicas, .. } in self.policies(shards).named.values() {
            let home = if let HomePolicy::Region(home) = home { Some(home) } else { None };
            let absent = home.into_iter().chain(failover).filter(|region| !regions.contains_key(region.as_str()));
            obstacles.extend(absent.map(|region| format!("name {region}, and no node is in that region")));
            let voters = replicas.unwrap_or(voters);
            match least_crowding(regions, voters) {
                None if replicas.is_some() => {
                    let there = if nodes == 1 { "is 1 node".to_owned() } else { format!("are {nodes} nodes") };
                    obstacles.insert(format!("ask for {voters} replicas of a shard, and there {there}"));
                }
                Some(most) if *survive == Survive::Region && 2 * most >= voters => {
                    obstacles.insert(format!(
                        "ask to survive the loss of a region, and one region would hold {most} of a shard's {voters} voters"
                    ));
                }
                _ => {}
            }
        }
        obstacles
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
                ]
            };
            covered(None, shards).map(of).collect::<Vec<_>>()
        };
        let (before, after) = (values(self), values(next));
        let mut differences = Vec::new();
        for (at, key) in
            ["read level", "SLA", "home", "failover", "survive", "replicas", "quorum"].into_iter().enumerate()
        {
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
