//! Routes a message from one shard to another, on this node or on a peer.

use super::Host;
use crate::clock::Mono;
use crate::outbox::Outbox;
use paxos::NodeId;
use placement::ShardId;
use primitives::Bucket;
use shard::{Destination, Outgoing, Replica, ShardMessage};

impl Host {
    pub(super) fn route(&mut self, now: Mono, (destination, message): Outgoing) {
        let (node, shard) = match destination {
            Destination::Bucket(bucket) => self.next_hop_to(now, bucket),
            Destination::Replica(address) => address,
        };
        if node == self.cluster.me() {
            self.deliver(shard, message);
        } else {
            if matches!(message, ShardMessage::Payment { .. } | ShardMessage::Errand { .. }) {
                self.cluster.expect_answer(now, node);
            }
            let queue = if message.is_urgent() { Outbox::send } else { Outbox::defer };
            let message = message.into_peer_message(self.cluster.me(), shard);
            message.adapt(self.cluster.upgrade().reads(node), |message| queue(&mut self.outbox, node, message));
        }
    }

    pub(super) fn deliver(&mut self, shard: ShardId, message: ShardMessage) {
        if let Some(replica) = self.replicas.touch(shard) {
            replica.handle_shard_message(message);
        }
    }

    /// Delivers a request that a peer has sent. Its origin may be wrong about the leader, so a follower forwards it, but only once. The
    /// follower also replies if it has applied the request already, since the origin may not reach the leader.
    pub(super) fn deliver_from(&mut self, now: Mono, from: NodeId, shard: ShardId, message: ShardMessage) {
        let leader = self.replicas.get(shard).and_then(Replica::leader).filter(|leader| *leader != self.cluster.me());
        if let Some(leader) = leader.filter(|_| message.origin() == Some(from)) {
            self.route(now, (Destination::Replica((leader, shard)), message.clone()));
        }
        self.deliver(shard, message);
    }

    /// A number by which to guess a leader among voters. Each round of retries has another, and the order is scattered, so that it cannot
    /// fall into step with the rounds.
    pub(super) fn guess(&self) -> usize {
        scattered(self.schedule.rounds())
    }

    /// The leader of the shard that holds `bucket`, as far as this node knows. If the link to it is cut or flaps, a voter that reaches it.
    fn next_hop_to(&self, now: Mono, bucket: Bucket) -> (NodeId, ShardId) {
        let info = self.routing.map().shard_of(bucket);
        let followed = self.replicas.get(info.shard).and_then(Replica::leader);
        let leader = followed.or_else(|| self.cluster.latest_server(info));

        let direct = leader.filter(|leader| self.cluster.detector().is_steady(now, *leader));
        let detour =
            || info.voters.iter().copied().find(|voter| self.cluster.is_detour(now, *voter, info.shard, leader));
        let guess = || info.voters[self.guess() % info.voters.len()];
        (direct.or_else(detour).or(leader).unwrap_or_else(guess), info.shard)
    }
}

/// A different, random-looking number for each `count` (the first half of `SplitMix64`; Steele and others 2014).
fn scattered(count: usize) -> usize {
    let next = (count as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mixed = (next ^ next >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    usize::try_from(mixed >> 32).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn the_voter_tried_every_so_many_retries_is_not_always_the_same() {
        for voters in [3, 5, 7] {
            for step in 1..=30 {
                let tried: BTreeSet<usize> = (0..200).map(|nth| scattered(nth * step) % voters).collect();
                assert_eq!(tried.len(), voters, "each {step} of {voters}");
            }
        }
    }

    #[test]
    fn numbers_are_scattered_as_splitmix64_does_at_first() {
        assert_eq!([0, 1, 2].map(scattered), [0, 1_869_096_475, 714_407_103]);
    }
}
