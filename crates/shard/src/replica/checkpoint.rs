//! A replica's checkpoint progress: deltas on their way to disk, installing another node's snapshot, truncating the log, and evicting and
//! loading chunks.

use super::Replica;
use crate::checkpoint::CheckpointDelta;
use crate::game::PageError;
use crate::state::Restored;
use paxos::{Configuration, NodeId, Slot};
use primitives::ChunkId;

/// What a replica knows of its checkpoint.
#[derive(Debug)]
pub(super) struct CheckpointProgress {
    /// The checkpoint holds everything up to here, durably.
    durable: Slot,
    /// The log need not hold anything up to here any more.
    released: Slot,
    /// The slot of a cut that is being written.
    writing: Option<Slot>,
    /// Whether another node's checkpoint is replacing this one's: nothing is applied or cut meanwhile.
    installing: bool,
}

impl CheckpointProgress {
    pub fn at(durable: Slot) -> Self {
        Self { durable, released: Slot::ZERO, writing: None, installing: false }
    }

    pub fn is_installing(&self) -> bool {
        self.installing
    }

    /// Whether the pages are being changed.
    pub fn is_writing(&self) -> bool {
        self.writing.is_some() || self.installing
    }
}

impl Replica {
    /// Everything up to here is in the durable checkpoint.
    pub fn checkpointed(&self) -> Slot {
        self.checkpoint.durable
    }

    /// Bytes of log applied since the last cut.
    pub fn bytes_since_delta(&self) -> usize {
        self.machine.bytes_since_delta()
    }

    /// Takes a cut of what is applied, if anything has changed since the last one and none is being written.
    pub fn take_delta(&mut self) -> Option<CheckpointDelta> {
        if self.checkpoint.is_writing() {
            return None;
        }
        let next = self.machine.take_range_change();
        let delta = next.or_else(|| (self.applied() > self.checkpoint.durable).then(|| self.machine.take_delta()))?;
        self.checkpoint.writing = Some(delta.slot);
        Some(delta)
    }

    /// Whether the shard was split, and the halves have yet to be stored: nothing else of it can be.
    pub fn has_unstored_range_change(&self) -> bool {
        self.machine.has_range_changes()
    }

    /// Notes that a cut up to `slot` is durable.
    pub fn handle_checkpointed(&mut self, slot: Slot) {
        assert!(slot <= self.applied(), "checkpointed {slot} but applied {}", self.applied());
        let checkpoint = &mut self.checkpoint;
        checkpoint.durable = checkpoint.durable.max(slot);
        checkpoint.writing = checkpoint.writing.filter(|&writing| writing > slot);
        self.paxos.handle_checkpointed(slot);
    }

    /// Whether another node's snapshot is about to replace this replica's state.
    pub fn is_installing(&self) -> bool {
        self.checkpoint.is_installing()
    }

    /// Another node's checkpoint is complete and about to replace this one's. `false` means not now, since a cut of
    /// this one's is being written.
    pub fn begin_install(&mut self) -> bool {
        self.checkpoint.installing = self.checkpoint.writing.is_none() && !self.has_unstored_range_change();
        self.checkpoint.installing
    }

    /// The replacement does not take place.
    pub fn end_install(&mut self) {
        self.checkpoint.installing = false;
    }

    /// Goes on from the checkpoint of `from`, which is durably in place.
    pub fn install(&mut self, from: NodeId, restored: Restored) {
        self.checkpoint.installing = false;
        let slot = restored.slot;
        if slot <= self.applied() {
            return;
        }
        self.machine.replace(restored);
        self.checkpoint.durable = slot;
        self.reads.restart(slot);
        let first = || Configuration::first(self.paxos.quorum().clone());
        let configuration = self.state().configuration().cloned().unwrap_or_else(first);
        self.paxos.install(from, slot, configuration, self.machine.state().since());
    }

    /// The log may forget everything up to here: the checkpoint holds it, and every other member either holds it too or
    /// will be given a snapshot.
    pub fn released(&self) -> Slot {
        self.checkpoint.released
    }

    /// Moves [`Replica::released`] on, no further than `needed`. If `pressed`, it goes as far as the checkpoint does,
    /// even where other members still lack something.
    pub fn release(&mut self, pressed: bool, needed: Option<Slot>) {
        let durable = self.checkpoint.durable;
        let to = if pressed { durable } else { durable.min(self.paxos.kept()) };
        let to = needed.map_or(to, |needed| to.min(needed));
        self.checkpoint.released = self.checkpoint.released.max(to);
        self.paxos.trim(self.checkpoint.released);
    }

    /// Takes the page that [`Effect::LoadChunk`](crate::Effect::LoadChunk) asked for; `None` if the store has none.
    pub fn handle_chunk(&mut self, chunk: ChunkId, page: Option<&[u8]>) -> Result<(), PageError> {
        if page.is_none() && (self.has_unstored_range_change() || self.checkpoint.is_writing()) {
            // The page may still be stored under the shard that it was merged from. Whatever needs it asks again.
            self.machine.forget_load(chunk);
            return Ok(());
        }
        self.machine.load_chunk(chunk, page)
    }

    /// The size of the chunks in memory and of the views that are ready, in bytes.
    pub fn chunk_bytes(&self) -> usize {
        self.machine.chunk_bytes() + self.reads.view_bytes()
    }

    /// Evicts chunks that were not used lately, until about `bytes` bytes are free; returns how many it has evicted.
    /// None while a cut is being written, since what has changed is not durable yet. Views go first: they are soon
    /// packed again.
    pub fn evict_cold(&mut self, bytes: usize) -> usize {
        let bytes = bytes.saturating_sub(self.reads.view_bytes());
        self.reads.drop_views();
        if self.checkpoint.is_writing() || self.has_unstored_range_change() {
            0
        } else {
            self.machine.evict_cold(bytes)
        }
    }
}
