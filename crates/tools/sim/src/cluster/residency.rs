//! Checks that no replica is created in a region that `only_in` excludes, and that those from before leave.
//!
//! A replica is created by a slot that adds a member, gives one a new disk, or splits a shard. A leader learns of a restriction from the
//! roster, so each such slot is judged when it is first proposed, by the version of the roster that its proposer had before that turn.
//! The allowed regions are the plan's own. No run lifts a restriction, so the directory must never lose one.

use super::Cluster;
use crate::network::index;
use crate::plan::RESTRICTED_HOME;
use host::Write;
use paxos::{Configuration, NodeId, Record, Value};
use placement::ShardId;
use placement::directory::Duty;
use shard::{Batch, Item};
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(super) struct ResidencyCheck {
    /// The founding shards of the restricted home, each with a version of the roster that has their restriction.
    restricted: BTreeMap<ShardId, u64>,
    /// Each node's process, and the version of its roster after its last turn.
    rosters: BTreeMap<NodeId, (u64, u64)>,
}

impl ResidencyCheck {
    /// A recovery may lose the end of the directory's log.
    pub fn forget_history(&mut self) {
        self.restricted.clear();
    }
}

impl Cluster {
    /// Whether `node` must not hold `shard`.
    pub fn is_excluded(&self, shard: ShardId, node: NodeId) -> bool {
        self.restricted_since(shard).is_some() && !self.plan.may_hold_restricted(node)
    }

    fn restricted_since(&self, shard: ShardId) -> Option<u64> {
        let founder = shard.begins().map_or(shard, |first| self.plan.founder_of(first));
        self.residency.restricted.get(&founder).copied()
    }

    /// Takes note of the roster of `node` after its turn.
    pub(super) fn note_roster(&mut self, node: NodeId) {
        let machine = &self.machines[index(node)];
        let Some(roster) = machine.host().map(host::Host::roster).filter(|_| self.plan.features.residency) else {
            return;
        };
        if self.residency.rosters.insert(node, (machine.generation(), roster.version))
            == Some((machine.generation(), roster.version))
        {
            return;
        }

        let mut lifted = None;
        for founder in (1..=self.plan.shards).map(ShardId) {
            if roster.record.homes.assigned_to(founder) == Some(RESTRICTED_HOME)
                && roster.record.policy.only_in().is_some()
            {
                self.residency.restricted.entry(founder).or_insert(roster.version);
            } else if self.residency.restricted.get(&founder).is_some_and(|since| *since < roster.version) {
                lifted = Some(founder);
            }
        }
        if let Some(founder) = lifted {
            self.oracle.report(
                self.now,
                "residency",
                format!("the roster of {node} has lost the restriction of shard {founder}"),
            );
        }
    }

    /// Checks the slots that `node` proposes with this write.
    pub(super) fn check_proposals(&mut self, node: NodeId, write: &Write) {
        let process = self.machines[index(node)].generation();
        let Some(&(_, roster)) = self.residency.rosters.get(&node).filter(|(of, _)| *of == process) else { return };

        for (shard, record) in &write.records {
            let Record::Accept { slot, value, .. } = record else { continue };
            let is_own = |paxos: &&paxos::Replica| paxos.inherited().is_some_and(|inherited| inherited < *slot);
            let knows = self.restricted_since(*shard).is_some_and(|since| since <= roster);
            let Some(paxos) = self.paxos(node, *shard).filter(|_| knows).filter(is_own) else { continue };

            let created = created_replicas(paxos.configuration(), value);
            self.stats.restricted_replicas += created.len() as u64;
            if let Some(outside) = created.into_iter().find(|created| self.is_excluded(*shard, *created)) {
                let what =
                    format!("{node} creates a replica of shard {shard} on {outside}, outside its allowed regions");
                return self.oracle.report(self.now, "residency", what);
            }
        }
    }

    /// Describes a replica that is still in an excluded region, although the allowed ones have room for all voters of its shard.
    pub(super) fn misplaced_replica(&self) -> Option<String> {
        let directory = self.controller_replica().filter(|_| self.plan.features.residency)?.state().directory();
        let open = directory
            .nodes()
            .iter()
            .filter(|(node, listed)| listed.duty != Duty::Nothing && self.plan.may_hold_restricted(**node));
        let room = open.count();

        self.map.shards().iter().find_map(|info| {
            let configuration = self.configuration(info.shard).filter(|it| it.quorum.voters().len() <= room)?;
            let node = configuration.members().find(|node| self.is_excluded(info.shard, *node))?;
            Some(format!("{node} still holds shard {}, outside its allowed regions", info.shard))
        })
    }
}

/// The nodes on which `value` creates a replica, in a shard with the `current` members.
fn created_replicas(current: &Configuration, value: &Value) -> Vec<NodeId> {
    match value {
        Value::Noop => Vec::new(),
        Value::Reconfigure(next) => {
            let has_new_disk =
                |node| current.incarnations.get(&node).is_some_and(|disk| next.incarnations.get(&node) != Some(disk));
            next.members().filter(|node| !current.contains(*node) || has_new_disk(*node)).collect()
        }
        Value::Command(bytes) => {
            let items = Batch::decode(bytes).map(|batch| batch.items).unwrap_or_default();
            let children =
                items.iter().filter_map(|item| if let Item::Split(_, members) = item { Some(members) } else { None });
            children.flat_map(|members| members.members()).collect()
        }
    }
}
