//! A replica's checkpoint progress: deltas on their way to disk, installing another node's snapshot, truncating the log, and evicting and
//! loading pages.

use super::Replica;
use crate::checkpoint::CheckpointDelta;
use crate::game::{Game, LazyPage, PageError};
use crate::state::Restored;
use paxos::{Configuration, NodeId, Slot};

#[derive(Debug)]
pub(super) struct CheckpointProgress {
    /// The last slot of the durable checkpoint.
    durable: Slot,
    /// The log may be truncated up to here.
    released: Slot,
    /// The slot of the delta that is being written.
    writing: Option<Slot>,
    /// Whether that delta splits or merges the shard.
    changes_range: bool,
    /// Whether a snapshot is replacing the checkpoint. Meanwhile nothing is applied and no delta is taken.
    installing: bool,
}

impl CheckpointProgress {
    pub fn at(durable: Slot) -> Self {
        Self { durable, released: Slot::ZERO, writing: None, changes_range: false, installing: false }
    }

    pub fn is_installing(&self) -> bool {
        self.installing
    }

    fn is_moving_pages(&self) -> bool {
        self.writing.is_some() && self.changes_range || self.installing
    }

    fn is_writing(&self) -> bool {
        self.writing.is_some() || self.installing
    }

    pub fn check_invariants(&self, applied: Slot) {
        if let Some(writing) = self.writing {
            assert!(writing <= applied, "writes a delta up to {writing} but applied {applied}");
            assert!(!self.installing, "installs a snapshot while the delta up to {writing} is being written");
        }
    }
}

impl Replica {
    /// The last slot of the durable checkpoint.
    pub fn checkpointed(&self) -> Slot {
        self.checkpoint.durable
    }

    /// Bytes of log applied since the last checkpoint delta.
    pub fn bytes_since_delta(&self) -> usize {
        self.machine.bytes_since_delta()
    }

    /// About how much log no checkpoint has yet. It takes memory now, and again after a crash.
    pub fn backlog_bytes(&self) -> usize {
        self.bytes_since_delta() + if self.machine.is_holding() { self.paxos.tail_bytes() } else { 0 }
    }

    /// Whether there are changes to checkpoint, and no delta is being written.
    pub fn has_delta(&self) -> bool {
        !self.checkpoint.is_writing() && (self.has_unstored_range_change() || self.applied() > self.checkpoint.durable)
    }

    /// Takes the next checkpoint delta, if there [is one](Replica::has_delta).
    pub fn take_delta(&mut self) -> Option<CheckpointDelta> {
        if !self.has_delta() {
            return None;
        }
        let delta = self.machine.take_range_change().unwrap_or_else(|| self.machine.take_delta());
        self.checkpoint.writing = Some(delta.slot);
        self.checkpoint.changes_range = delta.range_change.is_some();
        Some(delta)
    }

    /// Whether a split or merge has yet to be stored. It must precede any later delta.
    pub fn has_unstored_range_change(&self) -> bool {
        self.machine.has_range_changes()
    }

    /// Whether no delta or snapshot is being written, and no split or merge waits to be stored.
    pub(super) fn is_checkpoint_settled(&self) -> bool {
        !self.checkpoint.is_writing() && !self.has_unstored_range_change()
    }

    /// The delta up to `slot` is durable.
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

    /// Prepares to install a downloaded snapshot. Returns `false` while a delta is being written or must be written first.
    pub fn begin_install(&mut self) -> bool {
        self.checkpoint.installing = self.checkpoint.writing.is_none() && !self.has_unstored_range_change();
        self.checkpoint.installing
    }

    /// Cancels the installation.
    pub fn end_install(&mut self) {
        self.checkpoint.installing = false;
    }

    /// Continues from the snapshot of `from`, which has durably replaced the checkpoint.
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

    /// The log may be truncated up to here. Every other member has these slots or will get a snapshot.
    pub fn released(&self) -> Slot {
        self.checkpoint.released
    }

    /// Advances [`Replica::released`], at most to `needed`. With `force`, it ignores members that lag behind the checkpoint.
    pub fn release(&mut self, force: bool, needed: Option<Slot>) {
        let durable = self.checkpoint.durable;
        let to = if force { durable } else { durable.min(self.paxos.kept()) };
        let to = needed.map_or(to, |needed| to.min(needed));
        self.checkpoint.released = self.checkpoint.released.max(to);
        self.paxos.trim(self.checkpoint.released);
    }

    /// Takes the page that [`Effect::LoadPage`](crate::Effect::LoadPage) asked for; `None` if the store has none.
    pub fn handle_page(&mut self, wanted: LazyPage, page: Option<&[u8]>) -> Result<(), PageError> {
        if page.is_none() && self.are_pages_moving() {
            // The page may still be stored under the shard that it was merged from, or not be cut yet. Whatever needs it asks again.
            self.machine.forget_load(wanted);
            return Ok(());
        }
        self.machine.load_page(wanted, page)
    }

    /// Whether the store has yet to follow a split, a merge or a snapshot.
    pub(super) fn are_pages_moving(&self) -> bool {
        self.has_unstored_range_change() || self.checkpoint.is_moving_pages()
    }

    /// The bytes of the lazy pages in memory, and of the cached views.
    pub fn chunk_bytes(&self) -> usize {
        self.machine.game().map_or(0, Game::loaded_bytes) + self.reads.view_bytes()
    }

    /// Frees about `bytes` and returns the number of evicted pages. Cached views go first, because they are cheap to rebuild. No page
    /// is evicted while a delta is being written, because it may not be durable yet.
    pub fn evict_cold(&mut self, bytes: usize) -> usize {
        let bytes = bytes.saturating_sub(self.reads.view_bytes());
        self.reads.drop_views();
        if self.is_checkpoint_settled() { self.machine.evict_cold(bytes) } else { 0 }
    }
}
