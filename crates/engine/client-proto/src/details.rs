//! What any outcome may carry besides its result: cheers, and how a read has met its consistency.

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
