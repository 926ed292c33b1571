//! Reviews a policy before it is applied: what it changes, and what the cluster lacks to meet it.

use super::file::{home_value, quorum_value, regions_value, survive_value};
use super::{HomePolicy, Policies, Policy, PolicyBook, Survive, covered};
use crate::home_map::{Founder, HomeMap};
use crate::labels::skeleton;
use crate::map::ShardId;
use crate::region::RegionName;
use crate::residency::Allowed;
use crate::splits::Load;
use crate::topology::Topology;
use primitives::Bucket;
use primitives::Difference;
use std::collections::BTreeSet;

/// What an operator must know before choosing `survive = "zone"`.
const PRICE_OF_ZONES: &str = "with survive = \"zone\", the land, wallets and logins of a region's shards stop for all players while that \
    region is down, and losing it for good loses the acknowledged commands that its standbys lack (see docs/regions.md)";

impl Policy {
    /// Why `cluster` cannot hold a shard of this policy, in a world whose shards were founded with this many `voters`.
    fn obstacle(&self, cluster: &Topology<'_>, voters: usize) -> Option<String> {
        let nodes = cluster.nodes();
        match self.replicas.filter(|replicas| *replicas > nodes) {
            Some(replicas) => {
                let there = if nodes == 1 { "is 1 node".to_owned() } else { format!("are {nodes} nodes") };
                Some(format!("ask for {replicas} replicas of a shard, and there {there}"))
            }
            None => self.survival_obstacle(cluster, self.replicas.unwrap_or(voters)),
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

impl HomeMap {
    /// What the map `after`, which `policies` lead to, means for the reserve, for the shares of restricted homes, and for the directory.
    pub fn caveats(&self, after: &Self, policies: &Policies) -> Vec<String> {
        let mut caveats = Vec::new();
        let shards = policies.founding_shards();
        let [now, then] = [self, after].map(|map| map.reserved.len());
        if now + then > 0 {
            caveats.push(format!("the reserve has {now} of the {shards} founding shards, and would have {then}"));
        }

        let by_shares = Self::default().reassigned(policies, &vec![Founder::default(); shards as usize]);
        for home in policies.only_in().0.keys().map(RegionName::as_str) {
            let count =
                |map: &Self| covered(None, shards).filter(|shard| map.assigned_to(*shard) == Some(home)).count();
            if count(after) > count(&by_shares) + 1 {
                caveats.push(format!(
                    "{home} keeps its {} shards, more than its share, because only_in restricts them",
                    count(after)
                ));
            }
        }

        let allowed = policies.allowed(ShardId(1), after);
        if allowed.is_restricted() {
            caveats.push(format!(
                "shard 1 holds the directory, and stays in {allowed}: no job or repair runs while it has no quorum"
            ));
        }
        caveats
    }
}

impl PolicyBook {
    /// Why the nodes of `cluster` cannot meet these policies. Each reason continues "the policies ...". The world was founded with `shards`
    /// shards of `voters` voters.
    pub fn obstacles(&self, cluster: &Topology<'_>, (shards, voters): (u32, usize)) -> BTreeSet<String> {
        let mut obstacles = BTreeSet::new();
        for policy in self.distinct(shards) {
            let restricted = self.restricted(&policy);
            let allowed = restricted.iter().filter_map(|(_, allowed)| allowed.0).flatten();
            let named = policy.homes().into_iter().chain(&policy.failover).chain(allowed);
            let absent = named.filter(|region| cluster.nodes_in(region.as_str()) == 0);
            obstacles.extend(absent.map(|region| {
                let alike = cluster.regions().find(|known| skeleton(known) == skeleton(region.as_str()));
                let hint = alike.map(|known| format!(" (the nodes write {known})")).unwrap_or_default();
                format!("name {region}, and no node is in that region{hint}")
            }));

            obstacles.extend(policy.obstacle(cluster, voters));
            for (home, allowed) in restricted {
                let replicas = Some(policy.replicas.unwrap_or(voters));
                let confined = Policy { home: HomePolicy::Region(home.clone()), replicas, ..policy.clone() };
                let obstacle = confined.obstacle(&cluster.within(allowed), voters);
                obstacles
                    .extend(obstacle.map(|why| format!("keep the shards of {home} in {allowed}, where they {why}")));
            }
        }
        obstacles
    }

    /// The homes that `only_in` restricts, although no entry names them. They are probably typing errors.
    pub fn unknown_homes(&self, shards: u32) -> Vec<&RegionName> {
        let policies = self.distinct(shards);
        let restricted = self.only_in.iter().flat_map(|only_in| &only_in.0).filter(|(_, regions)| !regions.is_empty());
        let homes = restricted.map(|(home, _)| home);
        homes.filter(|home| !policies.iter().any(|policy| policy.homes().contains(home))).collect()
    }

    /// The restricted homes of `policy`, each with its regions.
    fn restricted<'a>(&'a self, policy: &'a Policy) -> Vec<(&'a RegionName, Allowed<'a>)> {
        let homes =
            policy.homes().into_iter().filter_map(|home| Some((home, self.only_in.as_ref()?.of(home.as_str()))));
        homes.filter(|(_, allowed)| allowed.is_restricted()).collect()
    }

    /// The price of `survive = "zone"`, where `cluster` falls short of three zones in each of three regions, and which restricted
    /// homes have no remote copy.
    pub fn caveats(&self, cluster: &Topology<'_>, (shards, voters): (u32, usize)) -> Vec<String> {
        let mut shortfalls = BTreeSet::new();
        for policy in self.distinct(shards) {
            let restricted = self.restricted(&policy).into_iter();
            let alone = restricted.filter(|(_, allowed)| cluster.within(*allowed).regions().len() == 1);
            shortfalls.extend(alone.map(|(home, _)| {
                format!(
                    "no remote copy of the shards of {home} remains: if that region is lost, only an archive has them"
                )
            }));
        }

        let mut zoned = self.distinct(shards);
        zoned.retain(|policy| policy.survive == Survive::Zone);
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
                    (policy.reserve > 0).then(|| policy.reserve.to_string()),
                    Some(regions_value(&policy.failover)),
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
        let keys = ["read level", "SLA", "home", "reserve", "failover", "survive", "replicas", "quorum"];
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

        let homes = [self, next].into_iter().flat_map(|book| &book.only_in).flat_map(|only_in| only_in.0.keys());
        for home in homes.collect::<BTreeSet<_>>() {
            let [before, after] =
                [self, next].map(|book| Some(regions_value(book.only_in.as_ref()?.of(home.as_str()).0?)));
            if before != after {
                differences.push(Difference { what: format!("only_in of {home}"), before, after });
            }
        }
        differences
    }
}
