//! Refusals that several parts of a replica give.

use wire::Refusal;

/// A queue is full; the client should back off.
pub(crate) const OVERLOADED: Refusal = Refusal::Overloaded { retry_after_ms: 50 };

/// The shard does not hold the bucket; the client should refresh its shard map.
pub(crate) const MOVED: Refusal = Refusal::Moved { hint: None, map_version: 0 };

/// Only a leader can do what was asked. The refusal names the leader, if another node is known to lead.
pub(crate) fn not_leader(paxos: &paxos::Replica) -> Refusal {
    Refusal::NotLeader { leader: paxos.leader().map(|ballot| ballot.node).filter(|&node| node != paxos.me()) }
}
