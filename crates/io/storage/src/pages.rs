//! The page store: the checkpoints of all shards of a node.
//!
//! A shard's checkpoint consists of a *head* (small, opaque state) and *pages* by key (chunks, players, ...), all as of one slot. A *delta*
//! changes some pages and advances the slot. All deltas of a commit become durable atomically. [`Pages::load`] can leave parts of pages on
//! disk.

mod file;
mod memory;
mod overlay;
mod read_only;
mod redb_error;
mod split;
mod tables;
#[cfg(test)]
mod tests;
mod undivided;

pub use file::FilePages;
pub use memory::MemoryPages;
pub use split::{KeyedPage, PageCut, PageHomes, PageSplit, SplitRules};

use crate::{Identity, MergedLogs, fsops};
use bytes::Bytes;
use paxos::Slot;
use placement::{Membership, ShardId};
use std::{io, path::PathBuf};

/// The most checkpoints that can be pinned for snapshot transfers at a time.
pub const MAX_PINNED: usize = 4;

/// A checkpoint delta: the changes since a shard's last checkpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckpointDelta {
    /// The shard.
    pub shard: ShardId,
    /// The slot that the checkpoint now stands at; never lower than before.
    pub slot: Slot,
    /// The new head.
    pub head: Bytes,
    /// Pages that changed, by key; `None` removes a page.
    pub pages: Vec<(Bytes, Option<Bytes>)>,
}

/// A shard's checkpoint, as far as it is loaded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardPages {
    /// The slot that the checkpoint stands at.
    pub slot: Slot,
    /// The head.
    pub head: Bytes,
    /// The pages that are needed whole, by ascending key.
    pub pages: Vec<(Bytes, Bytes)>,
    /// The needed prefixes of the other pages, by ascending key.
    pub prefixes: Vec<(Bytes, Bytes)>,
}

/// Given a page's key and content, the length of the prefix needed to load a shard; `None` for the whole page.
pub type NeededPrefix = fn(&[u8], &[u8]) -> Option<usize>;

/// One part of a snapshot transfer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckpointPart {
    /// The head.
    pub head: Bytes,
    /// Pages, by ascending key.
    pub pages: Vec<(Bytes, Bytes)>,
    /// Whether this is the last part.
    pub last: bool,
}

/// The progress of an incoming snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StagedSnapshot {
    /// The slot that the checkpoint stands at.
    pub slot: Slot,
    /// The last key that has arrived.
    pub after: Bytes,
}

/// The checkpoints of a node. Calls block.
///
/// A write that fails with [`PagesError::Full`] has happened entirely or not at all: redb may have stored a commit whose last sync
/// failed. Repeat the call before any other write; it recognises its own commit and returns what the first call would have. After a
/// failed [`Pages::install`], do not read the shard's pages until then: they may be those of the new checkpoint.
pub trait Pages {
    /// Commits all deltas atomically and durably. If one would move a shard back, the whole commit is refused with
    /// [`PagesError::Backwards`]. After [`PagesError::Full`] the store is usable again once there is space; any other disk failure poisons
    /// it.
    fn commit(&mut self, deltas: &[CheckpointDelta]) -> Result<(), PagesError>;

    /// Atomically commits `delta` and splits off a child shard. `share` divides the pages between the parent and the child, and `child` is
    /// applied on top. The node joins the child shard in configuration `number`. Pages that are staged for either shard are dropped.
    ///
    /// Returns `false`, and leaves the child's state unchanged, if the node has already joined or left the child shard.
    fn split(
        &mut self,
        delta: &CheckpointDelta,
        child: &CheckpointDelta,
        number: u64,
        share: PageSplit<'_>,
    ) -> Result<bool, PagesError>;

    /// Takes one short step in dividing the pages of committed splits. Returns whether more are needed. No read can tell the difference.
    fn advance_splits(&mut self) -> Result<bool, PagesError> {
        Ok(false)
    }

    /// Whether `shard` has pages that are not divided yet. Any call for it but a commit or a load first takes all remaining steps.
    fn is_splitting(&self, _shard: ShardId) -> bool {
        false
    }

    /// Atomically merges the shard of `child` into that of `delta`, after applying both deltas. Pages for which `goes` holds move over;
    /// where both shards have a key, the parent's page wins. The child shard can never be joined again.
    fn merge(
        &mut self,
        delta: &CheckpointDelta,
        child: &CheckpointDelta,
        goes: &dyn Fn(&[u8]) -> bool,
    ) -> Result<(), PagesError>;

    /// The checkpoint of `shard`, with as much of each page as is `needed`; `None` if it has none.
    fn load(&self, shard: ShardId, needed: NeededPrefix) -> Result<Option<ShardPages>, PagesError>;

    /// Reads one page.
    fn page(&self, shard: ShardId, key: &[u8]) -> Result<Option<Bytes>, PagesError>;

    /// Reads about `max_bytes` of the latest checkpoint's pages that follow the key `after`, in order: at least one, if there is any. `None`
    /// while the shard [is splitting](Pages::is_splitting), or has no checkpoint.
    fn scan(&self, shard: ShardId, after: &[u8], max_bytes: usize) -> Result<Option<Vec<(Bytes, Bytes)>>, PagesError>;

    /// All shards that have a checkpoint, and its slot, ascending.
    fn shards(&self) -> Result<Vec<(ShardId, Slot)>, PagesError>;

    /// For the same shards, the slot of the last checkpoint that was [installed](Pages::install): what a log holds up
    /// to that slot need not have been chosen.
    fn bases(&self) -> Result<Vec<(ShardId, Slot)>, PagesError>;

    /// The shards that [`Pages::merge`] has ended, each with the slots after its base and up to its last delta.
    fn merged(&self) -> Result<MergedLogs, PagesError>;

    /// Pins the current checkpoint of `shard`, so that [`Pages::part`] can read it regardless of later commits. Returns its slot, or `None`
    /// if there is no checkpoint. Only a few are pinned at a time: a new one evicts the least recently read.
    ///
    /// While any checkpoint is pinned, space freed by commits of any shard cannot be reused.
    fn pin(&mut self, shard: ShardId) -> Result<Option<Slot>, PagesError>;

    /// Unpins the checkpoint of `shard`.
    fn unpin(&mut self, shard: ShardId);

    /// Reads about `max_bytes` of a pinned checkpoint, at least one page, starting after the key `after`. `None` if it is not pinned.
    fn part(
        &mut self,
        shard: ShardId,
        slot: Slot,
        after: Option<&[u8]>,
        max_bytes: usize,
    ) -> Result<Option<CheckpointPart>, PagesError>;

    /// Stages pages of another node's checkpoint of `shard` at `slot`. If `after` is `None`, they are the first pages,
    /// and anything staged before is dropped; otherwise they follow the key `after`. Returns `false`, and takes
    /// nothing, if what is staged does not end with that key. Returns `true`, and takes nothing, if these pages were the last
    /// to be staged or their checkpoint is installed. Staged pages become durable every now and then, and with
    /// [`Pages::install`]. They are dropped when a checkpoint of `shard` at this slot or a later one is committed,
    /// because they are not needed then.
    fn stage(
        &mut self,
        shard: ShardId,
        slot: Slot,
        after: Option<&[u8]>,
        pages: &[(Bytes, Bytes)],
    ) -> Result<bool, PagesError>;

    /// What is staged for `shard`.
    fn staged(&self, shard: ShardId) -> Result<Option<StagedSnapshot>, PagesError>;

    /// Makes the staged pages, with this head, the durable checkpoint of `shard`; refused if that would move the shard
    /// back. If the disk is full, some of the staged pages may be lost, and [`Pages::stage`] has to be called again first.
    /// Does nothing if this checkpoint is installed.
    fn install(&mut self, shard: ShardId, slot: Slot, head: &Bytes) -> Result<(), PagesError>;

    /// Records, all or nothing and durably, that this node has joined or left these shards. Leaving a shard removes its
    /// checkpoint.
    fn set_memberships(&mut self, memberships: &[(ShardId, Membership)]) -> Result<(), PagesError>;

    /// Everything recorded with [`Pages::set_memberships`]; for each shard, the latest.
    fn memberships(&self) -> Result<Vec<(ShardId, Membership)>, PagesError>;
}

/// Whether `deltas` leave `shard` at its `stored` slot. The commit is then a retry, so an earlier delta in it does not count as going
/// backwards.
fn ends_at(deltas: &[CheckpointDelta], shard: ShardId, stored: Slot) -> bool {
    deltas.iter().rfind(|delta| delta.shard == shard).is_some_and(|last| last.slot == stored)
}

/// Reads the next part of a snapshot of `shard`, and returns it with its slot. If `slot` is `None`, first pins the current checkpoint.
/// Returns `None` if there is no checkpoint, or it is no longer pinned.
pub fn next_part(
    pages: &mut dyn Pages,
    shard: ShardId,
    slot: Option<Slot>,
    after: Option<&[u8]>,
    max_bytes: usize,
) -> Result<Option<(Slot, CheckpointPart)>, PagesError> {
    let Some(slot) = slot.map_or_else(|| pages.pin(shard), |slot| Ok(Some(slot)))? else { return Ok(None) };
    Ok(pages.part(shard, slot, after, max_bytes)?.map(|part| (slot, part)))
}

/// Why the page store refused to do something.
#[derive(Debug, thiserror::Error)]
pub enum PagesError {
    /// An earlier commit failed.
    #[error("{} is out of use because a commit failed earlier ({why}): stop the node, check the disk, restart", file.display())]
    Poisoned {
        /// The file.
        file: PathBuf,
        /// The earlier failure.
        why: String,
    },
    /// There is no space left. The write may have happened all the same; see [`Pages`].
    #[error("no space to write a checkpoint to {}: free space on this disk; the node then goes on", file.display())]
    Full {
        /// The file.
        file: PathBuf,
    },
    /// A delta is older than the checkpoint, which is a bug in the caller.
    #[error(
        "shard {shard} is checkpointed at slot {stored}; a checkpoint at slot {offered} would take it back. This is a bug: report it"
    )]
    Backwards {
        /// The shard.
        shard: ShardId,
        /// The slot of the stored checkpoint.
        stored: Slot,
        /// The slot of the refused delta.
        offered: Slot,
    },
    /// The file is damaged.
    #[error("{} is damaged: {what}. The disk lost or changed data it had confirmed. Remove this node from its shards, wipe its data and add it again", file.display())]
    Damaged {
        /// The file.
        file: PathBuf,
        /// What is wrong.
        what: String,
    },
    /// The file is missing.
    #[error("{} is missing: it was removed or not copied. Restore the data directory as a whole, or wipe this node's data and add it again", file.display())]
    Missing {
        /// The missing file.
        file: PathBuf,
    },
    /// The file was written by another version of this program.
    #[error("{} has page format {found}, this program reads {expected}: run the version that wrote it", file.display())]
    OtherVersion {
        /// The file.
        file: PathBuf,
        /// Its format.
        found: u32,
        /// The format that this program expects.
        expected: u32,
    },
    /// The file belongs to another node, or to another incarnation of this one.
    #[error("{} belongs to {found}, but this data directory to {expected}: files of different disks were mixed. Put the right file back, or wipe this node's data and add it again", file.display())]
    OtherIdentity {
        /// The file.
        file: PathBuf,
        /// The owner that the file names.
        found: Identity,
        /// The owner that was expected.
        expected: Identity,
    },
    /// The store was opened without [`SplitRules`], and needs them.
    #[error("{} has a split that is not finished: start its node, which finishes it", file.display())]
    UnfinishedSplit {
        /// The file.
        file: PathBuf,
    },
    /// Another process has it open.
    #[error("{} is in use by another process: stop that one first", file.display())]
    InUse {
        /// The file.
        file: PathBuf,
    },
    /// The operating system reported an error.
    #[error("cannot {doing} {}: {source}. {}", path.display(), fsops::advice(source))]
    Io {
        /// What was being done.
        doing: &'static str,
        /// The file it was done to.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
}

impl PagesError {
    /// Whether the only problem is a full disk.
    pub fn is_full(&self) -> bool {
        matches!(self, Self::Full { .. })
    }

    /// Whether the store can no longer be used.
    pub fn is_poisoned(&self) -> bool {
        matches!(self, Self::Poisoned { .. })
    }
}
