//! What any outcome may carry besides its result: cheers, how a read has met its consistency, and why it was slow.

use crate::api::Reason;
use paxos::NodeId;
use placement::ShardId;
use std::time::Duration;
use wire::{CheerCounts, Sla};

/// The details of one operation's outcome.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Details {
    /// The cheers of the fields in the result.
    pub cheers: CheerCounts,
    /// For a read under an SLA: which rank it met.
    pub sla: Option<Box<SlaResult>>,
    /// For a bounded read that replicas have refused: the lowest staleness bound that one of them could prove.
    pub refused_bound_ms: Option<u64>,
    /// For an operation that took [`Delay::THRESHOLD`] or longer.
    pub delay: Option<Box<Delay>>,
}

/// Where a slow operation spent its time. If it asked several shards, this is about the last to answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delay {
    /// The shard that was asked.
    pub shard: Option<ShardId>,
    /// The shard's leader, as far as the client knows.
    pub leader: Option<NodeId>,
    /// The node of the last attempt.
    pub node: Option<NodeId>,
    /// The number of attempts before the last.
    pub retries: u32,
    /// Why the latest of them failed.
    pub cause: Option<Reason>,
    /// The time before the last attempt.
    pub retrying: Duration,
    /// The duration of the last attempt.
    pub last_attempt: Duration,
}

impl Delay {
    /// Faster operations are not worth an allocation.
    pub const THRESHOLD: Duration = Duration::from_millis(100);
}

/// How a read under an SLA has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SlaResult {
    /// The SLA, which may be the shard's default.
    pub sla: Sla,
    /// The rank that was met, counted from 1.
    pub rank: Option<usize>,
    /// How long the read took.
    pub elapsed: Duration,
}

/// How many of a client's reads under SLAs have met each rank.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SlaCounts {
    met: Vec<u64>,
    unmet: u64,
}

impl SlaCounts {
    /// The number of reads for each rank, best first, up to the last that was met.
    pub fn met(&self) -> &[u64] {
        &self.met
    }

    /// The number of reads that met no rank.
    pub fn unmet(&self) -> u64 {
        self.unmet
    }

    pub(crate) fn count(&mut self, rank: Option<usize>) {
        let Some(rank) = rank else { return self.unmet += 1 };
        self.met.resize(self.met.len().max(rank), 0);
        self.met[rank - 1] += 1;
    }
}
