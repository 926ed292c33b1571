//! Sends and answers probes. Besides liveness, a probe releases abandoned ballots, and its answer carries a lease grant and the commit
//! watermarks of all shards that the answering node leads.

use super::Leadership;
use crate::clock::{Micros, Mono, Now};
use crate::cluster::Cluster;
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use paxos::NodeId;
use std::collections::BTreeMap;
use wire::peer::{PeerMessage, Probe, ProbeReply};

/// The probes of this turn. They are answered at its end, with the state at that time.
#[derive(Debug, Default)]
pub(super) struct PendingProbes {
    /// The number of each peer's last probe, and the version of this node's watermarks that the peer knows.
    of_peers: BTreeMap<NodeId, (u64, u64)>,
    /// A node also probes itself, so that a leader that loses its lease can still bound its staleness.
    own: bool,
}

impl Leadership {
    pub fn handle_probe(&mut self, from: NodeId, probe: &Probe, replicas: &mut Replicas) {
        for &(shard, ballot) in probe.released.iter().filter(|(_, ballot)| ballot.node == from) {
            if let Some(replica) = replicas.touch(shard) {
                replica.handle_release(ballot);
            }
        }
        let pending = self.probes.of_peers.entry(from).or_default();
        *pending = (*pending).max((probe.seq, probe.known));
    }

    /// `from` answers a probe that was sent at `sent`.
    pub fn handle_probe_answer(&mut self, from: NodeId, sent: Mono, answer: &ProbeReply, replicas: &mut Replicas) {
        if self.grants.receive(from, (answer.epoch, Micros(answer.length)), sent) {
            // Acknowledgements under the earlier epoch are void, so the leaders here must ask for new ones.
            replicas.wake(self.leads().iter().copied());
        }
        self.freshness.learn(from, sent, &answer.watermarks, |shard| replicas.applied(shard));
        self.led.releases().confirm(from, answer.seq);
    }

    /// Sends probe `seq` to the peers that this round addresses, and to this node.
    pub fn probe_all(&mut self, now: Now, seq: u64, cluster: &mut Cluster, outbox: &mut Outbox) {
        for peer in cluster.detector().addressed().to_vec() {
            self.probe(now, peer, seq, cluster, outbox);
        }
        self.probes.own = true;
    }

    /// Probes `node` between two rounds. Only a probe that `is_urgent` is sent right after another.
    pub fn probe_now(&mut self, now: Now, node: NodeId, is_urgent: bool, cluster: &mut Cluster, outbox: &mut Outbox) {
        if let Some(seq) = cluster.extra_probe(now.mono, node, is_urgent) {
            self.probe(now, node, seq, cluster, outbox);
        }
    }

    fn probe(&mut self, now: Now, node: NodeId, seq: u64, cluster: &mut Cluster, outbox: &mut Outbox) {
        let (released, known) = (self.led.releases().for_probe(node, seq), self.freshness.known(node));
        let you = cluster.incarnations().first_seen().get(&node).copied();
        outbox.send(
            node,
            PeerMessage::Probe(Probe { seq, header: cluster.heartbeat_header(now, node), known, released, you }),
        );
    }

    /// Answers this turn's probes. A node whose disk is in doubt stays silent: its boot number may repeat that of a boot in which it
    /// led, and the other nodes would then wait for that leader.
    pub fn answer_probes(&mut self, now: Now, cluster: &mut Cluster, replicas: &Replicas, outbox: &mut Outbox) {
        if self.probes.of_peers.is_empty() && !self.probes.own || !cluster.rollback().may_vote() {
            return;
        }
        let Self { watermarks, led, grants, freshness, probes, .. } = self;
        watermarks.refresh(now.mono, led.leads(), |shard| {
            let replica = replicas.get(shard)?;
            Some((led.lease_until(shard, replica, grants)?, replica.paxos().settled()))
        });
        let (me, PendingProbes { of_peers, own }) = (cluster.me(), std::mem::take(probes));
        if own {
            let own = watermarks.since(me, freshness.known(me), |_| true);
            freshness.learn(me, now.mono, &own, |shard| replicas.applied(shard));
        }
        for (node, (seq, known)) in of_peers {
            let is_member =
                |shard| replicas.get(shard).is_none_or(|replica| replica.paxos().configuration().contains(node));
            let watermarks = watermarks.since(node, known, is_member);

            // A node whose disk is in doubt goes on probing. If its boot number repeats, nobody has noticed its restart, and renewing its
            // grant would protect its old ballots for ever.
            let is_in_doubt = !cluster.rollback().is_boot_stored(node) && cluster.detector().suspects(now.mono, node);
            let (epoch, Micros(length)) =
                if is_in_doubt { (grants.epoch(node), Micros::ZERO) } else { grants.give(now.mono, node) };
            let reply = ProbeReply { seq, header: cluster.heartbeat_header(now, node), epoch, length, watermarks };
            outbox.send(node, PeerMessage::ProbeReply(reply));
        }
    }
}
