//! Health reports: which shards each node *serves*, meaning that it leads them and a write would be chosen now.
//!
//! A leader needs a reachable quorum of voters whose votes count and whose disks take writes, and its proposals must be applied in time.
//! Nodes exchange the result with their probes and whenever it changes, so every node knows what its clients would experience. A node that
//! cannot reach a leader learns of its shards from a *relay*, a close peer that reaches both. Consensus does not depend on this module.

use crate::clock::{Micros, Mono};
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::collections::BTreeMap;
use wire::memory::MemoryState;
use wire::peer;

/// What a peer has reported on its current connection.
#[derive(Debug)]
struct Peer {
    writable: bool,
    founded: bool,
    /// The shards that it serves, with the version of that list.
    served: Option<(u64, Vec<ShardId>)>,
    /// When that version first arrived.
    listed_at: Mono,
    /// Whether it has sent its list since this node's last report, and so waits for an acknowledgement.
    awaits_ack: bool,
    /// The version of this node's list that the peer has.
    acknowledged: Option<u64>,
    unserved_children: Vec<ShardId>,
}

#[derive(Debug, Default)]
pub(crate) struct Health {
    election_timeout: Micros,
    /// For each leader here with unapplied slots: a slot that it has yet to apply, and since when.
    busy: BTreeMap<ShardId, (Slot, Mono)>,
    /// The followers here whose leader does not list their shard as served: that leader, and since when.
    unconfirmed: BTreeMap<ShardId, (NodeId, Mono)>,
    measured_at: Option<Mono>,
    version: u64,
    served: Vec<ShardId>,
    peers: BTreeMap<NodeId, Peer>,
    /// The nodes that are short of memory, perhaps including this one.
    memory: BTreeMap<NodeId, MemoryState>,
    /// The shards for which each peer is a relay, ascending, and when it said so. This is empty while no link is cut.
    relayed: BTreeMap<NodeId, (Mono, Vec<ShardId>)>,
}

impl Health {
    /// `first_version` is random, so that no version is repeated after a restart.
    pub fn new(election_timeout: Micros, first_version: u64) -> Self {
        Self { election_timeout, version: first_version, ..Self::default() }
    }

    pub fn set_timeout(&mut self, election_timeout: Micros) {
        self.election_timeout = election_timeout;
    }

    /// Whether to measure the replicas now. A pass over many is made only once per election time-out.
    pub fn is_due(&mut self, now: Mono, replicas: usize) -> bool {
        const MAX_REPLICAS_PER_ROUND: usize = 4_096;
        let is_due = replicas <= MAX_REPLICAS_PER_ROUND
            || self.measured_at.is_none_or(|at| now.since(at) >= self.election_timeout);
        if is_due {
            self.measured_at = Some(now);
        }
        is_due
    }

    /// Records each leader's last applied slot, and the last slot that it has to apply.
    pub fn note_leaders(&mut self, now: Mono, leaders: impl Iterator<Item = (ShardId, Slot, Slot)>) {
        let oldest = |(shard, applied, last)| {
            let waiting = self.busy.get(&shard).filter(|(slot, _)| applied < *slot);
            (shard, waiting.copied().unwrap_or((last, now)))
        };
        self.busy = leaders.filter(|(_, applied, last)| applied < last).map(oldest).collect();
    }

    /// Whether the leader of `shard` has waited for one slot for two election time-outs.
    pub fn is_stuck(&self, now: Mono, shard: ShardId, applied: Slot) -> bool {
        let limit = Micros(self.election_timeout.0.saturating_mul(2));
        self.busy.get(&shard).is_some_and(|(slot, since)| applied < *slot && now.since(*since) > limit)
    }

    /// Records each follower's leader.
    pub fn note_followers(&mut self, now: Mono, followers: impl Iterator<Item = (ShardId, NodeId)>) {
        let since = |(shard, leader)| {
            let before = self.unconfirmed.get(&shard).filter(|(before, _)| *before == leader);
            (shard, before.copied().unwrap_or((leader, now)))
        };
        self.unconfirmed = followers.filter(|(shard, leader)| self.omits(*leader, *shard)).map(since).collect();
    }

    /// Whether `leader` has not listed `shard` as served for an election time-out. It is stalled, or was deposed by a node that this one
    /// does not reach. A new leader lists its shard sooner.
    pub fn is_denied(&self, now: Mono, shard: ShardId, leader: NodeId) -> bool {
        let is_late = |(node, since): &(NodeId, Mono)| *node == leader && now.since(*since) > self.election_timeout;
        self.unconfirmed.get(&shard).is_some_and(is_late) && self.omits(leader, shard)
    }

    /// Whether `node` would acknowledge a write in the configuration with this number, as far as it has said.
    pub fn would_vote(&self, node: NodeId, configuration: u64) -> bool {
        self.peers.get(&node).is_none_or(|peer| peer.writable && (peer.founded || configuration > 0))
    }

    /// Whether the disk of `node` is sound, as far as it has said.
    pub fn is_writable(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_none_or(|peer| peer.writable)
    }

    /// Each relay, with the shards that are served through it.
    pub fn relays(&self) -> impl Iterator<Item = (NodeId, &[ShardId])> {
        self.relayed.iter().map(|(node, (_, shards))| (*node, &shards[..]))
    }

    /// Forgets the relays that have not repeated their lists.
    pub fn expire_relays(&mut self, now: Mono) {
        self.relayed.retain(|_, (at, _)| now.since(*at) <= self.election_timeout);
    }

    /// Sets the shards that this node serves, ascending.
    pub fn publish(&mut self, served: Vec<ShardId>) {
        if served != self.served {
            (self.version, self.served) = (self.version + 1, served);
        }
    }

    /// Whether this node and `peer` know that each has the other's list.
    pub fn is_in_sync(&self, peer: NodeId) -> bool {
        let peer = self.peers.get(&peer);
        peer.is_some_and(|peer| peer.served.is_some() && !peer.awaits_ack && peer.acknowledged == Some(self.version))
    }

    /// The report for `to`. It includes the list of shards only from the peer's first report until the peer acknowledges the list, so its
    /// size is constant in a steady cluster.
    pub fn report(&mut self, to: NodeId, writable: bool, founded: bool) -> peer::Health {
        self.peers.entry(to).and_modify(|peer| peer.awaits_ack = false);
        let peer = self.peers.get(&to);
        let is_known = peer.is_none_or(|peer| peer.acknowledged == Some(self.version));
        peer::Health {
            writable,
            founded,
            version: self.version,
            served: (!is_known).then(|| self.served.clone()),
            acknowledged: peer.and_then(|peer| Some(peer.served.as_ref()?.0)),
            unserved_children: Vec::new(),
            memory: MemoryState::default(),
            relayed: Vec::new(),
        }
    }

    pub fn handle_report(&mut self, now: Mono, from: NodeId, report: peer::Health) {
        let peer::Health { writable, founded, version, served, acknowledged, unserved_children, memory, relayed } =
            report;
        if relayed.is_empty() {
            self.relayed.remove(&from);
        } else {
            self.relayed.insert(from, (now, relayed));
        }
        self.set_memory(from, memory);
        let (before, listed_at) = self.peers.remove(&from).map_or((None, now), |peer| (peer.served, peer.listed_at));
        let listed_at = if before.as_ref().is_some_and(|(known, _)| *known == version) { listed_at } else { now };

        let awaits_ack = served.is_some();
        let served = served.map(|served| (version, served)).or(before);
        self.peers
            .insert(from, Peer { writable, founded, served, listed_at, awaits_ack, acknowledged, unserved_children });
    }

    /// `node` has restarted, or left the cluster.
    pub fn forget(&mut self, node: NodeId) {
        self.peers.remove(&node);
        self.relayed.remove(&node);
        self.memory.remove(&node);
    }

    pub fn set_memory(&mut self, node: NodeId, state: MemoryState) {
        if state == MemoryState::default() {
            self.memory.remove(&node);
        } else {
            self.memory.insert(node, state);
        }
    }

    pub fn memory(&self) -> &BTreeMap<NodeId, MemoryState> {
        &self.memory
    }

    /// The shards that `node` has reported as served; `None` if it has not reported.
    pub fn served_by(&self, node: NodeId) -> Option<&[ShardId]> {
        Some(&self.peers.get(&node)?.served.as_ref()?.1)
    }

    /// When the list of `node` last changed.
    pub fn listed_at(&self, node: NodeId) -> Option<Mono> {
        Some(self.peers.get(&node)?.listed_at)
    }

    /// The child shards that `node` has reported as unserved.
    pub fn unserved_children(&self, node: NodeId) -> &[ShardId] {
        self.peers.get(&node).map_or(&[], |peer| &peer.unserved_children)
    }

    fn omits(&self, node: NodeId, shard: ShardId) -> bool {
        self.served_by(node).is_some_and(|served| served.binary_search(&shard).is_err())
    }
}
