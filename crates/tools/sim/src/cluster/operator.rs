//! The simulated operator: replaces lost disks and restores their nodes' membership step by step, as `admin replica add`, `promote`,
//! `remove` and `replace` do. Also decides which disk losses the cluster can afford.

use super::{Cluster, Event};
use crate::clock::MS;
use crate::machine::Machine;
use crate::network::index;
use paxos::NodeId;
use placement::ShardId;
use placement::directory::Duty;
use std::collections::BTreeMap;
use wire::{Change, DirectoryAsk};

/// How the loss of a member's disk is repaired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Repair {
    /// The node is added again (in even-numbered shards after being removed), and promoted if it was a voter.
    Readd { votes: bool },
    /// This other node takes its place.
    ReplaceWith(NodeId),
}

/// The operator's list of repairs.
#[derive(Debug, Default)]
pub(super) struct Operator {
    repairs: BTreeMap<(ShardId, NodeId), Repair>,
    scheduled: bool,
}

impl Operator {
    /// Whether `node` is to become a voter somewhere.
    fn will_have_vote(&self, node: NodeId) -> bool {
        self.repairs.iter().any(|(&(_, lost), &repair)| match repair {
            Repair::Readd { votes } => votes && lost == node,
            Repair::ReplaceWith(other) => other == node,
        })
    }

    /// Cancels the repairs that involve `node`, which was removed from the cluster.
    pub fn forget(&mut self, node: NodeId) {
        self.repairs.retain(|&(_, lost), _| lost != node);
        for repair in self.repairs.values_mut().filter(|repair| **repair == Repair::ReplaceWith(node)) {
            *repair = Repair::Readd { votes: true };
        }
    }
}

impl Cluster {
    /// Describes the first unfinished repair, if any.
    pub fn pending_repair(&self) -> Option<String> {
        let (&(shard, node), repair) = self.operator.repairs.first_key_value()?;
        Some(format!("the operator is still repairing {node} in shard {shard}: {repair:?}"))
    }

    /// Whether every chosen slot and every shard's quorum would survive the loss of `node`'s disk.
    pub fn can_lose_disk(&self, node: NodeId) -> bool {
        // Another disk has undetected damage: its node may become a voter whose votes are worthless.
        if self.member_machines().any(|machine| machine.id() != node && !machine.is_intact()) {
            return false;
        }
        self.map.shards().iter().all(|info| {
            let shard = info.shard;
            let Some(configuration) = self.oracle.configuration(shard) else { return false };
            let (applied, since) = (self.oracle.applied(shard), self.oracle.configured(shard));
            // A configuration change in flight may already be chosen, which changes the voters that count.
            let settled = !self.member_machines().any(|machine| {
                let is_reconfiguring = |replica: &paxos::Replica| replica.is_leader() && !replica.accepts_proposals();
                machine.disk().model().has_reconfiguration_after(shard, applied)
                    || self.paxos(machine.id(), shard).is_some_and(is_reconfiguring)
            });
            let others =
                |voter: &NodeId| *voter != node && self.machines[index(*voter)].is_intact_member(&configuration);
            let model = |voter| self.machine(voter).disk().model();
            // Unless another voter knows that the last configuration change is chosen, the previous voters still count.
            let is_known =
                configuration.quorum.voters().iter().any(|voter| others(voter) && model(*voter).knows(shard, since));
            let remains = |voter| others(&voter) && model(voter).is_durable_through(shard, since);
            settled
                && is_known
                && configuration.quorum.accept_quorum_where(remains)
                && configuration.quorum.prepare_quorum_where(remains)
        })
    }

    /// Whether the operator is about to make `node` a voter.
    pub(super) fn operator_needs(&self, node: NodeId) -> bool {
        self.operator.will_have_vote(node)
    }

    /// Whether the controller may make `node` one of a shard's two voters before it detects that the node is gone.
    pub(super) fn may_become_voter(&self, node: NodeId) -> bool {
        let is_heard = || self.member_machines().filter_map(Machine::host).any(|host| host.reachable().contains(&node));
        (self.machines[index(node)].host().is_some() || is_heard()) && self.is_any_small()
    }

    /// Whether `shard` has so few voters that it needs all of them.
    fn is_small(&self, shard: ShardId) -> bool {
        self.oracle.configuration(shard).is_some_and(|now| now.quorum.voters().len() < 3)
    }

    /// Whether any shard needs all its voters, so that the controller may add a voter at any time.
    pub(super) fn is_any_small(&self) -> bool {
        self.map.shards().iter().any(|info| self.is_small(info.shard))
    }

    /// The nodes that may receive replicas: neither drained nor removed.
    pub(super) fn nodes_in_service(&self) -> Vec<NodeId> {
        let home = self.directory_shard();
        let directories =
            || self.machines.iter().filter_map(|machine| Some(machine.replica(home)?.state().directory()));
        let is_closed = |node: &NodeId| {
            directories()
                .any(|directory| directory.nodes().get(node).is_some_and(|listed| listed.duty == Duty::Nothing))
        };
        self.member_machines().map(Machine::id).filter(|node| !is_closed(node)).collect()
    }

    /// Whether a disk is lost or the operator is reconfiguring `shard`.
    pub(super) fn is_being_repaired(&self, shard: ShardId) -> bool {
        self.member_machines().any(|machine| !machine.is_intact())
            || self.operator.repairs.keys().any(|(of, _)| *of == shard)
    }

    /// Schedules the operator's next round, unless one is scheduled.
    pub(super) fn wake_operator(&mut self) {
        if !self.operator.scheduled {
            self.operator.scheduled = true;
            let at = self.now.plus(self.random.between(100, 600) * MS);
            self.queue.schedule(at, Event::Operate);
        }
    }

    /// Adds a repair for every shard of `node`, whose disk was replaced.
    pub(super) fn schedule_repairs(&mut self, node: NodeId) {
        for info in self.map.shards().to_vec() {
            let Some(configuration) = self.oracle.configuration(info.shard).filter(|c| c.contains(node)) else {
                continue;
            };
            let votes = configuration.quorum.contains(node);
            let others: Vec<NodeId> =
                self.nodes_in_service().into_iter().filter(|other| !configuration.contains(*other)).collect();
            let repair = if votes && !others.is_empty() && !self.plan.always_readd && self.random.chance(400_000) {
                Repair::ReplaceWith(*self.random.pick(&others))
            } else {
                Repair::Readd { votes }
            };
            self.operator.repairs.insert((info.shard, node), repair);
        }
        self.wake_operator();
    }

    /// Runs one round: the next step of every repair.
    pub(super) fn operate(&mut self) {
        self.operator.scheduled = false;
        for node in self.plan.node_ids() {
            let machine = &self.machines[index(node)];
            if machine.is_retired() {
                // The node missed its removal, and would wait for its former peers for ever.
                if machine.host().is_some() {
                    self.kill(node);
                }
            } else if machine.needs_disk() {
                self.wipe(node);
                self.start(node);
            }
        }
        self.discard_rolled_back_disks();
        self.repair_stale_incarnations();
        self.undrain_all();
        let map = &self.map;
        self.operator.repairs.retain(|(shard, _), _| map.get(*shard).is_some());
        for ((shard, node), repair) in self.operator.repairs.clone() {
            // The controller replaces a member that may not be added again.
            let is_allowed = |change: &Change| !matches!(change, Change::Add(new) if self.is_excluded(shard, *new));
            if let Some(change) = self.next_step(shard, node, repair).filter(is_allowed) {
                if let Some(leader) = self.leader(shard) {
                    self.ask_for(leader, shard, change);
                }
                continue;
            }
            self.operator.repairs.remove(&(shard, node));
            match repair {
                Repair::Readd { .. } => self.stats.readded += 1,
                Repair::ReplaceWith(_) => self.stats.substituted += 1,
            }
        }
        if !self.operator.repairs.is_empty() || self.member_machines().any(Machine::needs_disk) {
            self.wake_operator();
        }
    }

    /// Discards rolled-back disks. A node does so by itself only if the members that its old disk lists form a quorum without it; if the
    /// membership has changed since, the operator must step in.
    fn discard_rolled_back_disks(&mut self) {
        // Wait for the repair phase: until then, peers that hold everything may be down.
        if self.repaired_at().is_none() {
            return;
        }
        for node in self.plan.node_ids() {
            let machine = &self.machines[index(node)];
            if !machine.is_retired()
                && reports_rollback(machine)
                && self.can_lose_disk(node)
                && !self.operator_needs(node)
            {
                self.discard_disk(node);
            }
        }
    }

    /// Undrains all nodes in the repair phase. Otherwise the controller would remove the replicas that the operator adds to a drained node.
    fn undrain_all(&mut self) {
        let replica = self.controller_replica().filter(|_| self.repaired_at().is_some());
        let nodes = replica.into_iter().flat_map(|replica| replica.state().directory().nodes());
        let drained: Vec<NodeId> =
            nodes.filter(|(_, listed)| listed.duty != Duty::Full).map(|(node, _)| *node).collect();
        for node in drained {
            self.ask_directory(DirectoryAsk::Undrain(node));
        }
    }

    /// Adds repairs for members that were added with the incarnation of a disk that had already been replaced.
    fn repair_stale_incarnations(&mut self) {
        for info in self.map.shards() {
            let Some(configuration) = self.oracle.configuration(info.shard) else { continue };
            for (&node, &incarnation) in &configuration.incarnations {
                if incarnation != self.machines[index(node)].incarnation() {
                    let repair = Repair::Readd { votes: configuration.quorum.contains(node) };
                    self.operator.repairs.entry((info.shard, node)).or_insert(repair);
                }
            }
        }
    }

    /// The next configuration change of a repair; `None` if the repair is complete.
    fn next_step(&self, shard: ShardId, node: NodeId, repair: Repair) -> Option<Change> {
        let configuration = self.oracle.configuration(shard)?;
        let named =
            |node: NodeId| configuration.incarnations.get(&node) == Some(&self.machines[index(node)].incarnation());
        match repair {
            Repair::Readd { votes } => match configuration.contains(node) {
                true if !named(node) && shard.0.is_multiple_of(2) => Some(Change::Remove(node)),
                true if !named(node) => Some(Change::Add(node)),
                false => Some(Change::Add(node)),
                true => (votes && !configuration.quorum.contains(node)).then_some(Change::Promote(node)),
            },
            Repair::ReplaceWith(other) if configuration.quorum.contains(node) => {
                Some(if configuration.quorum.contains(other) {
                    Change::Remove(node)
                } else if configuration.contains(other) {
                    Change::Replace { old: node, new: other }
                } else {
                    Change::Add(other)
                })
            }
            Repair::ReplaceWith(_) => configuration.contains(node).then_some(Change::Remove(node)),
        }
    }
}

/// Whether the node has detected that its disk was rolled back.
fn reports_rollback(machine: &Machine) -> bool {
    let doubt = machine.host().and_then(host::Host::doubt);
    machine.is_awake() && matches!(doubt, Some(host::DiskDoubt::RolledBack { .. }))
}
