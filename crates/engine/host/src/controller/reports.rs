//! The controller's reports on a shard's placement and on the regions.

use super::ClusterView;
use crate::clock::Mono;
use paxos::NodeId;
use placement::planner::ShardView;
use placement::{FaultTolerance, ShardId, Survive};
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::StatusReport;
use wire::{PlacementReport, RegionReport, ReplicaPlace, ReplicaRole, ShardLayout, StandbyUsage};

impl ClusterView<'_> {
    pub(super) fn why(&self, shard: ShardId) -> PlacementReport {
        let view = self.shards.get(&shard).copied();
        PlacementReport {
            survives: view.and_then(|view| self.survival(view)),
            view: view.cloned(),
            home: self.directory.homes().get(&shard).cloned(),
            moving: self.directory.moves().get(&shard).copied(),
            past: self.directory.past_of(shard).copied().collect(),
            layout: view.map(|view| Box::new(self.layout(view))),
        }
    }

    /// The failures that the quorums of a shard tolerate.
    fn survival(&self, view: &ShardView) -> Option<FaultTolerance> {
        let mut tolerance = FaultTolerance::of(&view.quorum()?, &self.placed(view));
        let is_one_of_several = |home: &&str| self.nodes.iter().any(|node| node.region != *home);
        tolerance.needs.extend(self.gathered_in(view).filter(is_one_of_several).map(str::to_owned));
        Some(tolerance)
    }

    fn layout(&self, view: &ShardView) -> ShardLayout {
        let role = |node| match self.remote_copy(view) {
            _ if view.voters.contains(&node) => ReplicaRole::Voter,
            Some(copy) if copy == node => ReplicaRole::RemoteCopy,
            _ if self.read_standbys(view).any(|standby| standby == node) => ReplicaRole::ReadStandby,
            _ => ReplicaRole::Standby,
        };
        let members = view.voters.iter().chain(&view.standbys).filter_map(|node| self.node(*node));
        let replicas = members.map(|it| ReplicaPlace {
            node: it.node,
            region: it.region.clone(),
            zone: it.zone.clone(),
            role: role(it.node),
        });

        let is_spread = self.homes.spread.contains(&view.shard);
        let survive = if is_spread { Survive::Region } else { self.policies.of(view.shard).survive };
        ShardLayout { survive, replicas: replicas.collect(), splits: self.split_report(view) }
    }

    /// A report on every region, from the `reports` of the nodes that are up.
    pub(super) fn regions(&self, reports: &BTreeMap<NodeId, (Mono, StatusReport)>) -> Vec<RegionReport> {
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let mut standbys: BTreeMap<Option<&str>, StandbyUsage> = BTreeMap::new();
        for view in self.shards.values() {
            let draining = || view.standbys.iter().copied().find(|node| self.awaits_successor(view, *node));
            if let Some(node) = self.remote_copy(view).or_else(draining) {
                standbys.entry(self.region(node)).or_default().remote_copies += 1;
            }
            for node in self.read_standbys(view) {
                standbys.entry(self.region(node)).or_default().for_readers += 1;
            }
        }

        let mut counted: BTreeSet<ShardId> = self.shards.keys().copied().collect();
        let mut ages: BTreeMap<Option<&str>, BTreeMap<String, u64>> = BTreeMap::new();
        for (node, (_, report)) in reports {
            let region = self.region(*node);
            let leaderless = report.standbys.iter().flat_map(|standbys| &standbys.leaderless);
            standbys.entry(region).or_default().remote_copies +=
                count(leaderless.filter(|it| counted.insert(**it)).count());
            for (led_from, age) in &report.ages {
                let worst = ages.entry(region).or_default().entry(led_from.clone()).or_default();
                *worst = (*worst).max(*age);
            }
        }

        let names: BTreeSet<&str> = self.nodes.iter().map(|view| view.region.as_str()).collect();
        let homes = || self.homes.of.values().filter_map(|homes| homes.first());
        let report = |region| {
            let there = self.nodes.iter().filter(|view| view.region == region);
            let nodes: Vec<NodeId> = there.map(|view| view.node).collect();
            let usage = standbys.get(&Some(region)).copied().unwrap_or_default();
            RegionReport {
                region: str::to_owned(region),
                leads: count(self.shards.values().filter(|view| nodes.contains(&view.leader)).count()),
                homes: count(homes().filter(|home| *home == region).count()),
                round_trips: self.homes.distances.from(region).map(|(to, micros)| (to.to_owned(), micros)).collect(),
                ages: ages.remove(&Some(region)).into_iter().flatten().collect(),
                standbys: Some(StandbyUsage { budget: count(self.read_standby_budget), ..usage }),
                nodes,
            }
        };
        names.into_iter().map(report).collect()
    }
}
