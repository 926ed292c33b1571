//! What this node knows about the other regions: their distance, which shards they may hold, and how far their copies of its shards lag.

use super::Cluster;
use paxos::NodeId;
use placement::ShardId;
use std::collections::BTreeMap;
use wire::HomesReport;

impl Cluster {
    pub fn homes_report(&self) -> HomesReport {
        let region = self.location().region.clone();
        let mut round_trips = BTreeMap::from([(region.clone(), 0)]);
        for &node in self.detector().reachable() {
            if let Some((region, time)) = self.other_region(node).zip(self.detector().round_trip(node)) {
                let least = round_trips.entry(region.clone()).or_insert(time.0);
                *least = time.0.min(*least);
            }
        }
        HomesReport { map: self.roster().record.homes.clone(), region, round_trips }
    }

    /// The region of `node`, unless it is this node's.
    pub fn other_region(&self, node: NodeId) -> Option<&String> {
        Some(&self.roster().nodes.get(&node)?.region).filter(|region| **region != self.location().region)
    }

    /// Whether residency lets `node` hold a replica of `shard`. A node that the roster does not list may hold no restricted shard.
    pub fn may_hold(&self, node: NodeId, shard: ShardId) -> bool {
        let location = if node == self.me() { Some(self.location()) } else { self.roster().nodes.get(&node) };
        self.roster().record.allowed(shard).contains(location.map_or("", |location| &location.region))
    }

    /// How many of the chosen slots of `leader` no other region is known to have; 0 if no other region may have `shard`.
    pub fn remote_lag(&self, shard: ShardId, leader: &paxos::Replica) -> u64 {
        let abroad = leader.configuration().members().filter(|node| self.other_region(*node).is_some());
        let lag = |node| leader.lag(node).map_or(leader.chosen().0, |lag| lag.saturating_sub(leader.in_flight()));
        let could_have_copy = |node: &NodeId| self.other_region(*node).is_some() && self.may_hold(*node, shard);
        let without_copy = || self.peers().iter().any(could_have_copy).then(|| leader.chosen().0);
        abroad.map(lag).min().or_else(without_copy).unwrap_or(0)
    }
}
