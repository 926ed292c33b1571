//! Read batching: single-field reads that are ready at the same moment and go to the same replica are sent as one query. Each part keeps
//! its own attempt, so the reads fail and retry independently.

use crate::slab::Key;
use paxos::NodeId;
use wire::Level;
use wire::client::MAX_FIELDS;

/// Marks the label of a batch; the low bits are the batch's index.
const BATCH_FLAG: u64 = 1 << 63;
const INDEX_BITS: u32 = 24;
/// The most batches under way; beyond that, each field is asked for separately.
const MAX_BATCHES: usize = 4_096;

/// Reads that are still to be sent together.
#[derive(Debug)]
pub(crate) struct OpenBatch {
    pub node: NodeId,
    row: usize,
    pub level: Level,
    pub parts: Vec<Key>,
}

/// Reads that were sent together.
#[derive(Debug)]
struct SentBatch {
    label: u64,
    node: NodeId,
    /// The parts' own labels, in the order of their fields.
    labels: Vec<u64>,
}

/// The open and in-flight batches. `proto::batching` fills and sends them.
#[derive(Debug, Default)]
pub(crate) struct ReadBatches {
    /// The open batches; the last one is filled first. `open_of` finds a shard's batch by the shard's row.
    open: Vec<OpenBatch>,
    open_of: Vec<usize>,
    sent: Vec<Option<SentBatch>>,
    free: Vec<usize>,
    count: u64,
}

impl ReadBatches {
    /// Notes that `part` is to be sent to `node`, which holds the shard of this row.
    pub fn add(&mut self, part: Key, node: NodeId, row: usize, level: Level) {
        if row >= self.open_of.len() {
            self.open_of.resize(row + 1, 0);
        }
        let fits = |open: &&mut OpenBatch| {
            (open.node, open.row, open.level) == (node, row, level) && open.parts.len() < MAX_FIELDS
        };
        if let Some(open) = self.open.get_mut(self.open_of[row]).filter(fits) {
            return open.parts.push(part);
        }
        self.open_of[row] = self.open.len();
        self.open.push(OpenBatch { node, row, level, parts: vec![part] });
    }

    /// Takes the next reads that are to be sent together.
    pub fn next_open(&mut self) -> Option<OpenBatch> {
        self.open.pop()
    }

    /// Forgets the batches sent to `node`, because its connection is gone and none of them will be answered.
    pub fn disconnected(&mut self, node: NodeId) {
        for (index, sent) in self.sent.iter_mut().enumerate() {
            if sent.take_if(|sent| sent.node == node).is_some() {
                self.free.push(index);
            }
        }
    }

    /// Takes the labels of the reads that `node` has answered together, in the order of their fields.
    pub fn answered(&mut self, label: u64, node: NodeId) -> Option<Vec<u64>> {
        let index = usize::try_from(label & ((1 << INDEX_BITS) - 1)).ok()?;
        let sent = self.sent.get_mut(index)?.take_if(|sent| sent.label == label && sent.node == node)?;
        self.free.push(index);
        Some(sent.labels)
    }

    /// Notes which reads are sent together, and returns the batch's own label.
    pub fn sent(&mut self, node: NodeId, labels: Vec<u64>) -> u64 {
        self.count += 1;
        let index = self.free.pop().unwrap_or_else(|| {
            self.sent.push(None);
            self.sent.len() - 1
        });
        let label = BATCH_FLAG | self.count << INDEX_BITS | index as u64;
        self.sent[index] = Some(SentBatch { label, node, labels });
        label
    }

    pub fn is_full(&self) -> bool {
        self.sent.len() - self.free.len() >= MAX_BATCHES
    }
}

/// Whether `label` belongs to a batch.
pub(crate) fn is_batch(label: u64) -> bool {
    label & BATCH_FLAG != 0
}
