//! Collects the results of an archiver's reads of many shards, for one answer.
//!
//! A batch keeps only as many reads in flight as are likely to fit into its answer. The driver may drop a read. The batch then stays
//! unanswered until its connection closes, or a later batch displaces it.

use placement::ShardId;
use shard::{ConnId, Origin};
use std::collections::VecDeque;
use wire::backup::{BATCH_BYTES, MAX_BATCH_READS, ShardData, ShardRead};

const MAX_BATCHES: usize = 8;
/// With [`MAX_BATCHES`], this leaves half of the driver's queue to peers that catch up.
const MAX_IN_FLIGHT: usize = 64;
/// The window until the size of a result is known.
const FIRST_WINDOW: usize = 8;

#[derive(Debug, Default)]
pub(crate) struct BatchReads(VecDeque<Batch>);

#[derive(Debug)]
struct Batch {
    origin: Origin,
    unread: VecDeque<ShardRead>,
    /// The reads that have begun and are not in `results` yet.
    in_flight: VecDeque<(ShardId, Option<ShardData>)>,
    results: Vec<ShardData>,
    bytes: usize,
    largest: usize,
}

/// What a batch needs next.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum BatchStep {
    Read(ShardRead),
    Answer(Vec<ShardData>),
}

impl BatchReads {
    pub fn begin(&mut self, origin: Origin, reads: Vec<ShardRead>) {
        if self.0.len() == MAX_BATCHES {
            self.0.pop_front();
        }
        let unread = reads.into_iter().take(MAX_BATCH_READS).collect();
        self.0.push_back(Batch {
            origin,
            unread,
            in_flight: VecDeque::new(),
            results: Vec::new(),
            bytes: 0,
            largest: 0,
        });
    }

    /// `None` while the batch waits for the disk.
    pub fn next_step(&mut self, origin: Origin) -> Option<BatchStep> {
        let at = self.0.iter().position(|batch| batch.origin == origin)?;
        let batch = &mut self.0[at];
        batch.collect();
        if batch.bytes >= BATCH_BYTES || batch.unread.is_empty() && batch.in_flight.is_empty() {
            return self.0.remove(at).map(|batch| BatchStep::Answer(batch.results));
        }

        let window = match batch.unread.front()? {
            // A read pins its checkpoint, and peers need the other pins.
            ShardRead::Checkpoint(..) => 1,
            ShardRead::Log(..) => (BATCH_BYTES - batch.bytes).checked_div(batch.largest).unwrap_or(FIRST_WINDOW),
        };
        let read = batch.unread.pop_front_if(|_| batch.in_flight.len() < window.clamp(1, MAX_IN_FLIGHT))?;
        batch.in_flight.push_back((read.shard(), None));
        Some(BatchStep::Read(read))
    }

    pub fn complete(&mut self, origin: Origin, shard: ShardId, data: ShardData) {
        let mut reads = self.0.iter_mut().filter(|batch| batch.origin == origin).flat_map(|batch| &mut batch.in_flight);
        if let Some((_, result)) = reads.find(|(of, result)| *of == shard && result.is_none()) {
            *result = Some(data);
        }
    }

    pub fn close(&mut self, conn: ConnId) {
        self.0.retain(|batch| batch.origin.conn != conn);
    }
}

impl Batch {
    fn collect(&mut self) {
        while self.bytes < BATCH_BYTES
            && let Some((_, Some(data))) = self.in_flight.pop_front_if(|(_, result)| result.is_some())
        {
            // Finding a checkpoint too large has cost the read of a whole part.
            let bytes = if data == ShardData::TooLarge { BATCH_BYTES / 4 } else { data.bytes() };
            (self.bytes, self.largest) = (self.bytes + bytes, self.largest.max(bytes));
            self.results.push(data);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::{Slot, Value};

    const ORIGIN: Origin = Origin { conn: ConnId(1), id: 1 };

    fn log(ShardId(shard): ShardId, bytes: usize) -> ShardData {
        ShardData::Log(vec![Value::Command(shard.to_le_bytes().repeat(bytes / 4).into())])
    }

    /// Asks for 1,000 shards, and completes the reads in reverse. Returns the answer, and the number of reads.
    fn answer(bytes: usize) -> (Vec<ShardData>, usize) {
        let (mut batches, mut in_flight, mut reads) = (BatchReads::default(), Vec::new(), 0);
        batches.begin(ORIGIN, (0..1_000).map(|shard| ShardRead::Log(ShardId(shard), Slot(0), Slot(1))).collect());
        loop {
            match batches.next_step(ORIGIN) {
                Some(BatchStep::Answer(results)) => return (results, reads + in_flight.len()),
                Some(BatchStep::Read(read)) => in_flight.push(read.shard()),
                None => {
                    assert!(in_flight.len() <= MAX_IN_FLIGHT);
                    let shard = in_flight.pop().unwrap();
                    batches.complete(ORIGIN, shard, log(shard, bytes));
                    reads += 1;
                }
            }
        }
    }

    #[test]
    fn small_results_share_one_answer_in_the_order_of_the_request() {
        assert!(answer(100).0.into_iter().eq((0..1_000).map(|shard| log(ShardId(shard), 100))));
    }

    #[test]
    fn large_results_end_the_answer_without_wasted_reads() {
        let (results, reads) = answer(BATCH_BYTES / 16);
        assert_eq!((results.len(), reads), (16, 16));
    }
}
