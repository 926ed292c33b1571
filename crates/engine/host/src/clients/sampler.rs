//! Samples live reads and writes for the node's consistency audit, at a bounded rate.

use crate::clock::{Micros, Mono};
use crate::cluster::Cluster;
use crate::effect::Effect;
use paxos::NodeId;
use placement::ShardId;
use primitives::{Bucket, ChunkId, FieldId};
use shard::Replica;
use wire::Query;
use wire::audit::{Sample, Sampled};

/// Writes are sampled this many times less often than reads, because the audit of one asks every replica.
const READS_PER_WRITE: u64 = 5;

/// Takes the first request after each interval. Under load that is an arbitrary one, and it costs one comparison per request.
#[derive(Debug)]
pub(crate) struct Sampler {
    interval: Micros,
    next_read: Mono,
    next_write: Mono,
}

impl Sampler {
    /// Samples at most one read per `interval`; `None` samples nothing.
    pub fn new(interval: Option<Micros>) -> Self {
        let first = Mono(if interval.is_some() { 0 } else { u64::MAX });
        Self { interval: interval.unwrap_or_default(), next_read: first, next_write: first }
    }

    pub fn wants_read(&self, now: Mono) -> bool {
        now >= self.next_read
    }

    pub fn wants_write(&self, now: Mono) -> bool {
        now >= self.next_write
    }

    /// Samples a request for `field` that the local `replica` of `shard` has received.
    pub fn sample(
        &mut self,
        now: Mono,
        cluster: &Cluster,
        (shard, replica): (ShardId, &Replica),
        request: Sampled,
        field: FieldId,
    ) -> Effect {
        match request {
            Sampled::Read(_) => self.next_read = now.plus(self.interval),
            Sampled::Write(_) => self.next_write = now.plus(READS_PER_WRITE * self.interval),
        }
        let (node, configuration) = (cluster.me(), replica.paxos().configuration());
        // Only a cluster without a directory has no roster, and it has one region.
        let region = |member: NodeId| cluster.roster().nodes.get(&member).unwrap_or(cluster.location()).region.clone();
        let regions = configuration.members().chain([node]).map(|member| (member, region(member))).collect();
        let leader = replica.leader().or_else(|| configuration.quorum.voters().first().copied()).unwrap_or(node);
        Effect::Audit(Box::new(Sample { request, field, shard, node, leader, regions }))
    }
}

/// A field of a chunk that `query` reads from this replica. Long polls and queries about players have none.
pub(crate) fn field_of(query: &Query, replica: &Replica) -> Option<FieldId> {
    let state = replica.state();
    let holds =
        |chunk: &ChunkId| state.genesis().is_some_and(|genesis| state.holds(Bucket::of_chunk(genesis.seed, *chunk)));
    match query {
        Query::Field(field) => Some(*field).filter(|field| holds(&field.chunk())),
        Query::Fields(fields) => fields.first().copied().filter(|field| holds(&field.chunk())),
        Query::View(rect) | Query::Cheers(rect) | Query::Changes { rect, seen: None, .. } => {
            rect.chunks().find(holds)?.field(0)
        }
        Query::Changes { .. }
        | Query::Player(_)
        | Query::Purse(..)
        | Query::Holdings(_)
        | Query::Dues(_)
        | Query::Estate(_)
        | Query::Census(_)
        | Query::Trades(_)
        | Query::Record(_)
        | Query::Account(_) => None,
    }
}
