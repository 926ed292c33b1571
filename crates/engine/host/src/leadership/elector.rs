//! Makes replicas campaign and resign as nodes come and go, and decides whose Paxos messages count.

use super::Leadership;
use super::lease_grants::LeaseGrants;
use crate::clock::Mono;
use crate::cluster::Cluster;
use crate::cluster::failure_detector::{Changes, FailureDetector};
use crate::outbox::leading_ballot;
use crate::replicas::Replicas;
use crate::routing::RoutingTable;
use paxos::{Ballot, Incarnation, Liveness, Message, NodeId, QuorumSystem};
use placement::ShardId;
use shard::Replica;
use wire::peer::Epoch;

/// [`Leadership`] at one moment, with the parts that it borrows.
pub(crate) struct Elector<'a> {
    now: Mono,
    state: &'a mut Leadership,
    cluster: &'a Cluster,
    routing: &'a RoutingTable,
    replicas: &'a mut Replicas,
}

/// The sender of a frame.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sender {
    pub node: NodeId,
    pub incarnation: Incarnation,
    /// The epoch of its lease grant to this node.
    pub epoch: Epoch,
}

impl<'a> Elector<'a> {
    pub fn new(
        now: Mono,
        state: &'a mut Leadership,
        cluster: &'a Cluster,
        routing: &'a RoutingTable,
        replicas: &'a mut Replicas,
    ) -> Self {
        Self { now, state, cluster, routing, replicas }
    }

    /// Passes a Paxos message, sent in configuration `number`, to the replica of `shard`. Votes and promises count only from the right
    /// incarnation, and only while neither disk is in doubt.
    pub fn deliver(&mut self, sender: Sender, shard: ShardId, number: u64, message: Message) {
        let (cluster, Some(replica)) = (self.cluster, self.replicas.get(shard)) else { return };
        let configuration = replica.paxos().configuration();
        let counts = || {
            cluster.incarnations().may_vote(configuration, sender.node, sender.incarnation)
                && cluster.takes_part(replica)
                && cluster.rollback().may_vote()
                && cluster.rollback().is_boot_stored(sender.node)
        };
        // A replica in another configuration is only told, or asked for, what was missed.
        if number == configuration.number && !is_catch_up(&message) && !counts() {
            return;
        }
        // A late message must not make the replica wait for a leader that has resigned.
        if replica.paxos().released_by().is_some() && leading_ballot(&message) == Some(replica.paxos().promised()) {
            return;
        }
        self.state.led.note_ack(shard, sender.node, sender.epoch, &message);
        let mut peers = PeerLiveness { now: self.now, detector: cluster.detector(), grants: &mut self.state.grants };
        if let Some(replica) = self.replicas.touch(shard) {
            replica.handle_peer(sender.node, number, message, &mut peers);
        }
    }

    /// Acts on what the failure detector has found.
    pub fn handle_changes(&mut self, changes: &Changes) {
        for &node in &changes.restarted {
            let followed = self.replicas.forget_leader(node);
            self.state.grants.restarted(self.now, node, followed);
            self.state.freshness.forget(node, |shard| self.replicas.applied(shard));
        }
        if !changes.view && changes.restarted.is_empty() && changes.recovered.is_empty() {
            return;
        }
        for shard in self.replicas.ids() {
            let Some(paxos) = self.replicas.get(shard).map(Replica::paxos) else { continue };
            let is_member_back = changes.recovered.iter().any(|node| paxos.configuration().contains(*node));
            if paxos.is_leader() && !self.cluster.reaches_quorum(self.now, paxos.configuration()) {
                self.resign(shard);
            }
            self.check_leader(shard);
            // In a large cluster some node often comes back, and candidates that duel need their back-off.
            if is_member_back {
                self.reset_backoff(shard);
            }
            if !changes.recovered.is_empty() {
                // The node that is back may have missed messages.
                self.replicas.wake([shard]);
            }
        }
    }

    /// Starts or stops the election timer of `shard`, which may have gained or lost its leader.
    pub fn check_leader(&mut self, shard: ShardId) {
        let Some(replica) = self.replicas.get(shard) else { return };
        let paxos = replica.paxos();
        self.state.led.note(shard, paxos.is_leader());
        let votes = paxos.is_member() && self.cluster.takes_part(replica) && self.cluster.rollback().may_vote();
        let is_led =
            || replica.leader().is_some_and(|leader| self.cluster.detector().healthy(self.now, leader, paxos.quorum()));
        let rank = (votes && !is_led()).then(|| self.rank(shard));
        self.state.timers.note(self.now, shard, rank);
    }

    /// The obstacle is gone that made the campaigns of `shard` fail.
    pub fn reset_backoff(&mut self, shard: ShardId) {
        let rank = self.rank(shard);
        self.state.timers.reset_backoff(self.now, shard, rank);
    }

    /// Campaigns in the shards whose timers are due. Without a reachable quorum, or a disk that `is_writable`, a campaign would only
    /// raise ballots.
    pub fn campaign_due(&mut self, is_writable: bool) {
        for shard in self.state.timers.poll_due(self.now) {
            let may_win = |replica: &Replica| {
                is_writable
                    && replica.awaited_merge().is_none()
                    && self.cluster.reaches_quorum(self.now, replica.paxos().configuration())
            };
            if let Some(replica) = self.replicas.touch_if(shard, may_win) {
                replica.campaign(&mut PeerLiveness {
                    now: self.now,
                    detector: self.cluster.detector(),
                    grants: &mut self.state.grants,
                });
            }
        }
    }

    pub fn resign(&mut self, shard: ShardId) {
        if let Some(replica) = self.replicas.touch(shard) {
            self.state.led.resign(shard, replica);
        }
    }

    pub fn resign_all(&mut self) {
        for shard in self.state.leads().clone() {
            self.resign(shard);
            self.check_leader(shard);
        }
    }

    /// How many voters of `shard` campaign before this node: those that placement prefers, except suspected nodes and the last leader,
    /// plus a successor to which this node yields.
    fn rank(&self, shard: ShardId) -> usize {
        let replica = self.replicas.get(shard);
        let last_leader = replica.and_then(|replica| replica.leader().or(replica.paxos().released_by()));
        let preferred = self.routing.voters(shard).iter().take_while(|&&node| node != self.cluster.me());
        let before =
            preferred.filter(|&&node| Some(node) != last_leader && !self.cluster.detector().suspects(self.now, node));
        before.count() + usize::from(replica.is_some_and(Replica::yields))
    }
}

/// Whether a message concerns only chosen values, which are the same whichever node sends them.
fn is_catch_up(message: &Message) -> bool {
    match message {
        Message::Fetch { .. } | Message::Learn { .. } | Message::Ahead { .. } | Message::Trimmed { .. } => true,
        Message::PreVote { .. }
        | Message::PreVoted { .. }
        | Message::Prepare { .. }
        | Message::TakeOver { .. }
        | Message::Promise { .. }
        | Message::Accept { .. }
        | Message::Ack { .. }
        | Message::Refuse { .. }
        | Message::Watermark { .. }
        | Message::Confirm { .. }
        | Message::Confirmed { .. } => false,
    }
}

/// Answers Paxos's questions about other nodes from the failure detector and the lease grants.
struct PeerLiveness<'a> {
    now: Mono,
    detector: &'a FailureDetector,
    grants: &'a mut LeaseGrants,
}

impl Liveness for PeerLiveness<'_> {
    fn healthy(&self, node: NodeId, quorum: &QuorumSystem) -> bool {
        self.detector.healthy(self.now, node, quorum)
    }

    fn protects(&self, promised: Ballot, following: bool) -> bool {
        self.grants.protects(self.now, promised.node, following)
    }

    fn leave(&mut self, promised: Ballot) {
        self.grants.end(self.now, promised.node);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{N1, N2, N3, Nodes, SECOND};

    #[test]
    fn paxos_sees_peers_as_the_failure_detector_does() {
        let mut nodes = Nodes::serving(3, 1);
        let (now, quorum) = (nodes.now, QuorumSystem::majority([N1, N2, N3]).unwrap());
        let (detector, mut grants) = (nodes.host(N1).cluster().detector(), LeaseGrants::new(1, SECOND, 0, Mono(0)));
        let mut healthy = |now| PeerLiveness { now, detector, grants: &mut grants }.healthy(N2, &quorum);
        assert!(healthy(now) && !healthy(now.plus(2 * SECOND)));
    }
}
