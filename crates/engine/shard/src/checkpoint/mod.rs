//! The format of a shard's checkpoint: a small head, and pages that are written only when they change.
//!
//! | module | content |
//! |---|---|
//! | `division` | how a split divides the pages |
//! | `head` | the part that every checkpoint rewrites |
//! | `key` | the keys of the pages that are not the game's |
//! | `page_buffer` | the pages of one delta, in a single allocation |

mod division;
mod head;
mod key;
mod page_buffer;

pub use division::Division;
pub use head::Head;
pub(crate) use head::RangeHistory;
pub use head::{stored_genesis, stored_level};
pub use key::DIRECTORY_TAG;
pub(crate) use key::{CAUSES_TAG, EngineKey, EnginePages};
pub(crate) use page_buffer::PageBuffer;

use crate::game::{PageError, PageHome};
use bytes::Bytes;
use paxos::Slot;
use placement::ShardId;
use primitives::expiring_map::MalformedSegment;
use wire::codec::CodecError;

/// The difference between a checkpoint and the one before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckpointDelta {
    /// The last slot that the checkpoint includes.
    pub slot: Slot,
    /// The new head.
    pub head: Bytes,
    /// The pages that changed; `None` deletes a page.
    pub pages: Vec<(Bytes, Option<Bytes>)>,
    /// The split or merge at this slot, which must be stored in the same transaction.
    pub range_change: Option<RangeChange>,
}

/// The other shard's side of a split or merge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RangeChange {
    /// A child shard was split off.
    Split(Box<ChildCheckpoint>),
    /// This shard, with its last delta, was merged in.
    Merged(ShardId, Box<CheckpointDelta>),
}

/// The first checkpoint of a child shard, apart from the pages that it takes from its parent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChildCheckpoint {
    /// The child shard.
    pub shard: ShardId,
    /// The number of its first configuration.
    pub number: u64,
    /// Its head.
    pub head: Bytes,
    /// The pages that only the child has.
    pub pages: Vec<(Bytes, Option<Bytes>)>,
    /// Which of the parent's pages it gets.
    pub division: Division,
    /// Whether the store may divide the pages after the commit. That needs feature level 5.
    pub may_defer: bool,
}

/// Whether a merge moves the page with this key to the surviving shard. That shard rewrites the other pages.
pub fn moves_in_merge(key: &[u8]) -> bool {
    matches!(EngineKey::parse(key), Ok(None)) && !PageHome::is_summary(key)
}

/// A whole checkpoint, as the store returns it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredCheckpoint {
    /// The last slot that the checkpoint includes.
    pub slot: Slot,
    /// The head.
    pub head: Bytes,
    /// All pages but the [lazy](crate::game::LazyPage) ones.
    pub pages: Vec<(Bytes, Bytes)>,
    /// The key of each lazy page, and the prefix that a restore needs. The rest stays on disk until it is used.
    pub chunks: Vec<(Bytes, Bytes)>,
}

/// Why this version cannot use a checkpoint.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The head or a client's page cannot be decoded.
    #[error("{0}")]
    Codec(#[from] CodecError),
    /// A segment of the request table cannot be decoded.
    #[error("{0}")]
    Segment(#[from] MalformedSegment),
    /// The game refused a page.
    #[error("{0}")]
    Page(#[from] PageError),
    /// The head has the format of another version.
    #[error("the checkpoint has format {found}; this program reads {} and {}", head::FIRST_FORMAT, head::SECOND_FORMAT)]
    Version {
        /// The format found.
        found: u32,
    },
    /// The head has a checksum at the first feature level, or splits and merges without a checksum.
    #[error("the checkpoint's head has fields that contradict its feature level")]
    InconsistentHead,
    /// The key of a client's page has the wrong length.
    #[error("a client's page has a key of {0} bytes")]
    ClientKey(usize),
}
