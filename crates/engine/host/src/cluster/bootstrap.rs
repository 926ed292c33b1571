//! Decides when this node is *founded*, and so may vote in shards whose members have never changed. `incarnations` explains why an
//! emptied disk must never be.

use super::Cluster;
use crate::outbox::Outbox;
use paxos::{Incarnation, NodeId};
use placement::{Founding, ShardMap};
use shard::Replica;

impl Cluster {
    pub fn is_founded(&self) -> bool {
        self.incarnations.is_founded() || self.peers.is_empty() && self.incarnations.may_found()
    }

    /// Whether `replica` may campaign and vote.
    pub fn takes_part(&self, replica: &Replica) -> bool {
        replica.paxos().configuration().number > 0 || self.is_founded()
    }

    /// Whether the cluster was founded before, without this disk.
    pub fn was_founded_elsewhere(&self) -> bool {
        (!self.incarnations.may_found() || self.suspects_earlier_world()) && !self.is_founded()
    }

    /// Whether there are signs of an earlier founding, and no founder confirms this disk. All nodes that this one knows may then have been
    /// wiped.
    fn suspects_earlier_world(&self) -> bool {
        let introduction = |node: &NodeId| self.vetting.accepted(*node).and_then(|(.., introduction)| introduction);
        let has_signs = self.vetting.world().is_some()
            || self.peers.iter().filter_map(introduction).any(|introduction| introduction.emptied);
        has_signs && !self.founding().nodes.iter().filter_map(introduction).any(|introduction| introduction.founded)
    }

    /// A founder whose file has other rules than this node's. That prevents the founding, since each shard would begin with the rules
    /// of its first leader.
    pub fn disputes_rules(&self) -> Option<NodeId> {
        let is_founding = !self.is_founded() && !self.agreement.is_final();
        self.peers.iter().copied().find(|node| is_founding && self.policy_files.has_other_rules(*node))
    }

    /// The nodes that have yet to confirm this node's incarnation and founding.
    pub fn awaited_founders(&self) -> Vec<NodeId> {
        let has_met = |node: &NodeId| self.incarnations.know_each_other(*node) && self.agrees(*node);
        self.peers.iter().copied().filter(|node| !self.is_founded() && !has_met(node)).collect()
    }

    /// Whether `node` has the same founding, as far as its program can say.
    pub fn agrees(&self, node: NodeId) -> bool {
        !self.rollback.stores_boots(node) || self.agreement.is_shared_by(node)
    }

    pub(super) fn consider_founding(&mut self) {
        if !self.is_founded()
            && self.awaited_founders().is_empty()
            && self.disputes_rules().is_none()
            && !self.suspects_earlier_world()
            && self.incarnations.found()
        {
            self.agreement.request_store();
        }
    }

    /// Asks `node` for its founding, unless it is known to agree.
    pub(super) fn ask_founding(&self, node: NodeId, outbox: &mut Outbox) {
        if !self.agrees(node) {
            self.agreement.send(node, true, outbox);
        }
    }

    /// `from` reports its founding, whether that is final, and whether it `asks` for this node's.
    pub fn handle_founding(
        &mut self,
        from: NodeId,
        founding: Founding,
        (is_final, asks): (bool, bool),
        outbox: &mut Outbox,
    ) {
        if self.agreement.compare(from, founding, is_final) {
            self.consider_founding();
        }
        if asks {
            self.agreement.send(from, false, outbox);
        }
    }

    /// Adopts a peer's final founding without a restart, if this node is not one of its founders and differs in nothing else. Returns the
    /// founding's shard map if so.
    pub fn join_founded(&mut self, theirs: &Founding) -> Option<ShardMap> {
        let ours = self.founding();
        let joins = !self.agreement.is_final()
            && !theirs.nodes.contains(&self.me)
            && (theirs.seed, theirs.shards, theirs.voters) == (ours.seed, ours.shards, ours.voters);
        let first_map = joins.then(|| theirs.map())?.ok()?;
        self.agreement.replace(theirs.clone());
        Some(first_map)
    }

    /// The first incarnation of `node` is stored. This node's own incarnation is stored when it is founded.
    pub fn handle_incarnation_stored(&mut self, node: NodeId, incarnation: Incarnation, outbox: &mut Outbox) {
        self.incarnations.note_stored(node, incarnation);
        if node == self.me {
            self.agreement.finalize();
            self.introduce_again(outbox);
        }
    }
}
