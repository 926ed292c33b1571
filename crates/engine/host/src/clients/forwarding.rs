//! The requests that this node has forwarded to leaders, and the limits on both sides of that hop.
//!
//! Invariant: every forwarded request gets exactly one answer. If the leader's does not come, the client is told that the outcome is
//! unknown.

use crate::clock::{Micros, Mono};
use paxos::NodeId;
use shard::{ConnId, Origin};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use wire::{Answer, AnswerBody, Refusal, RequestBody, codec};

/// The forwarded requests without an answer take at most this many bytes. Their frames share a queue with consensus.
const MAX_PENDING_BYTES: usize = 8 << 20;
/// What a request counts for beside its encoding.
const ENTRY_BYTES: usize = 128;
/// A client has given up by then.
const TIMEOUT: Micros = Micros::from_secs(10);
/// A leader sends each relay this many bytes of large reads in one round of probes, and refuses further ones.
const READ_BYTES_PER_ROUND: usize = 1 << 20;
const SMALL_READ_BYTES: usize = 4 << 10;
const OVERLOADED: Refusal = Refusal::Overloaded { retry_after_ms: 100 };

/// A leader treats each relay as a connection with an id in this range, which a driver's count never reaches.
pub(super) const RELAYS: RangeInclusive<ConnId> = ConnId(1 << 61)..=ConnId((1 << 61) + u32::MAX as u64);

/// The return address of a request that `relay` has forwarded under its label `id`.
pub(crate) fn origin_at(relay: NodeId, id: u64) -> Origin {
    Origin { conn: ConnId(RELAYS.start().0 + u64::from(relay.0)), id }
}

pub(super) fn relay_of(conn: ConnId) -> NodeId {
    NodeId(u32::try_from(conn.0 - RELAYS.start().0).expect("the connection is a relay's"))
}

#[derive(Debug)]
struct Pending {
    origin: Origin,
    leader: NodeId,
    sent: Mono,
    bytes: usize,
}

#[derive(Debug, Default)]
pub(crate) struct Forwarding {
    /// The labels of a boot follow this random number, so that none repeats one of an earlier boot.
    first_label: u64,
    forwarded: u64,
    pending: BTreeMap<u64, Pending>,
    /// The bytes of the pending requests, in all and by connection.
    bytes: usize,
    bytes_by_conn: BTreeMap<ConnId, usize>,
    /// The bytes of large reads that each relay has been sent in this round.
    read_bytes: BTreeMap<NodeId, usize>,
}

impl Forwarding {
    pub fn new(random: u64) -> Self {
        // The upper ids mark the requests of tools.
        Self { first_label: random >> 1, ..Self::default() }
    }

    /// How many requests were forwarded since the start.
    pub fn forwarded(&self) -> u64 {
        self.forwarded
    }

    /// Returns the label under which the request goes to `leader`. A connection may hold only as much as remains free, so a busy one
    /// leaves room for the others (Choudhury and Hahne, 1998).
    pub fn begin(&mut self, now: Mono, origin: Origin, leader: NodeId, body: &RequestBody) -> Result<u64, Refusal> {
        let bytes = ENTRY_BYTES + codec::encoded_len(body);
        let held = self.bytes_by_conn.get(&origin.conn).copied().unwrap_or(0);
        if held + bytes > MAX_PENDING_BYTES - self.bytes {
            return Err(OVERLOADED);
        }

        self.bytes += bytes;
        self.bytes_by_conn.insert(origin.conn, held + bytes);
        self.forwarded += 1;
        let label = self.first_label + self.forwarded;
        self.pending.insert(label, Pending { origin, leader, sent: now, bytes });
        Ok(label)
    }

    /// Turns the answer of the leader `from` into that for the client, unless the request was abandoned.
    pub fn finish(&mut self, from: NodeId, answer: Answer) -> Option<(ConnId, Answer)> {
        self.pending.get(&answer.id).filter(|pending| pending.leader == from)?;
        let Origin { conn, id } = self.remove(answer.id)?;

        // The client would take these refusals for statements about this node.
        if let AnswerBody::Refused(Refusal::DiskFull | Refusal::NoQuorum { .. }) = answer.body {
            return Some((conn, Answer::new(id, AnswerBody::Refused(Refusal::NotLeader { leader: None }))));
        }
        Some((conn, Answer { id, ..answer }))
    }

    /// Removes the requests that have timed out or whose leader `is_lost`, and returns their clients.
    pub fn abandon(&mut self, now: Mono, is_lost: impl Fn(NodeId) -> bool) -> Vec<Origin> {
        let is_abandoned =
            |(_, pending): &(&u64, &Pending)| now.since(pending.sent) > TIMEOUT || is_lost(pending.leader);
        let labels: Vec<u64> = self.pending.iter().filter(is_abandoned).map(|(label, _)| *label).collect();
        labels.into_iter().filter_map(|label| self.remove(label)).collect()
    }

    fn remove(&mut self, label: u64) -> Option<Origin> {
        let Pending { origin, bytes, .. } = self.pending.remove(&label)?;
        self.bytes -= bytes;
        let held = self.bytes_by_conn.remove(&origin.conn)? - bytes;
        self.bytes_by_conn.extend((held > 0).then_some((origin.conn, held)));
        Some(origin)
    }

    /// Renews the relays' budgets for large reads.
    pub fn begin_round(&mut self) {
        self.read_bytes.clear();
    }

    /// What `relay` gets of this leader's `answer`. Only an answer shows how large a read is, so the read is refused after its evaluation.
    pub fn charge(&mut self, relay: NodeId, answer: Answer) -> Answer {
        let bytes = if let AnswerBody::Read { .. } = answer.body { codec::encoded_len(&answer) } else { 0 };
        if bytes > SMALL_READ_BYTES {
            let spent = self.read_bytes.entry(relay).or_default();
            if *spent >= READ_BYTES_PER_ROUND {
                return Answer::new(answer.id, AnswerBody::Refused(OVERLOADED));
            }
            *spent += bytes;
        }
        answer
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{N1, N2};
    use paxos::Slot;
    use placement::ShardId;
    use wire::{Level, Receipt, Reply};

    fn begin(forwarding: &mut Forwarding, conn: u64) -> Result<u64, Refusal> {
        forwarding.begin(Mono(0), Origin { conn: ConnId(conn), id: 7 }, N1, &RequestBody::Node)
    }

    #[test]
    fn flood_from_one_connection_takes_half_of_the_room_until_it_times_out() {
        let mut forwarding = Forwarding::new(0);
        let flood = std::iter::from_fn(|| begin(&mut forwarding, 1).ok()).count();
        assert!(forwarding.bytes.abs_diff(MAX_PENDING_BYTES / 2) < 2 * ENTRY_BYTES);
        assert!(begin(&mut forwarding, 2).is_ok());

        assert_eq!(forwarding.abandon(Mono(0).plus(TIMEOUT), |_| false), []);
        assert_eq!(forwarding.abandon(Mono(1).plus(TIMEOUT), |_| false).len(), flood + 1);
        assert_eq!((forwarding.bytes, forwarding.bytes_by_conn.len()), (0, 0));
    }

    #[test]
    fn answer_counts_once_and_only_from_the_node_that_was_asked() {
        let mut forwarding = Forwarding::new(u64::MAX);
        let answer = Answer::new(begin(&mut forwarding, 1).unwrap(), AnswerBody::Changed);
        let passed = [N2, N1, N1].map(|from| forwarding.finish(from, answer.clone()));
        assert_eq!(passed, [None, Some((ConnId(1), Answer::new(7, AnswerBody::Changed))), None]);
    }

    #[test]
    fn large_reads_beyond_a_relays_budget_are_refused_and_small_ones_pass() {
        let receipt = Receipt { shard: ShardId(1), node: N1, slot: Slot(1), level: Level::Strong, bound_ms: None };
        let mut forwarding = Forwarding::new(0);
        let passes = |forwarding: &mut Forwarding, relay, chunks| {
            let reply = Reply::Estate(vec![(world::ChunkId::new(1, 1).unwrap(), 1); chunks]);
            let answer = Answer::new(1, AnswerBody::Read { reply, receipt });
            forwarding.charge(relay, answer.clone()) == answer
        };

        let asked = [(N1, 500_000), (N1, 5_000), (N1, 1), (N2, 5_000)];
        assert_eq!(asked.map(|(relay, chunks)| passes(&mut forwarding, relay, chunks)), [true, false, true, true]);
        forwarding.begin_round();
        assert!(passes(&mut forwarding, N1, 5_000));
    }
}
