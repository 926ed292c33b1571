//! One shard's part of the world: the chunks and the players whose buckets it holds.
//!
//! [`Land::apply`] is a pure function of the state, the log's time and a command, so every replica that applies the same log holds the same
//! land. The rules of the game are in [`world::play`]; this crate keeps their state, and carries their consequences across shards.
//!
//! A replica calls:
//!
//! 1. [`Land::new`] at the beginning of the world, or [`Land::restore`] from the pages of a checkpoint;
//! 2. for each entry of the log [`Land::apply`], [`Land::act`], [`Land::run`] or a write of one group of parts, such as [`AccountsMut::receive_at`]; a command's chunk must be
//!    [`Readiness::Ready`] first, otherwise its page goes to [`Land::load_chunk`];
//! 3. at a checkpoint [`Land::take_changes`], whose pages are written atomically; once they are durable, [`Land::evict_cold`].
//!
//! | module | content |
//! |---|---|
//! | `land` | [`Land`], and the operations on its parts |
//! | `parts` | the state |
//! | `page` | the keys and the encoding of checkpoint pages |
//! | `totals` | the running totals of acorns |
//! | `formats` | the type of each page, for the test of formats |
//!
//! Invariants: a rejection changes nothing; a field's version counts its changes and never goes back, not even when the
//! field is abandoned; loading and evicting pages never changes an answer; [`Totals::check`] holds.

mod formats;
mod land;
mod page;
mod parts;
mod totals;

#[doc(hidden)]
pub use formats::{IntentFormat, PageFormats, PhaseFormat};
pub use land::actions::ActionEffects;
pub use land::audit::{ChunkAudit, audit};
pub use land::borrows::*;
pub use land::cache::Readiness;
pub use land::lifecycle::{SKIPPED_VERSIONS, exported_members};
pub use land::notices::{Notices, Touched};
pub use land::reconcile::{
    Discrepancy, Forgotten, HighestNumbers, Reconciliation, UsedNumbers, WorldPart, chunks_in_trades,
    players_with_half_a_change, rebuild_estate_index, reconcile, rows_in_trades, settle_pending,
};
pub use land::sweep::{Sweep, SweepStep};
pub use land::trades::Decided;
pub use land::{Environment, Land};
pub use page::{Backfill, LazyPage, PageError, PageFault, PageKey, SegmentId};
pub use parts::documents::documents_in_page;
pub use parts::journal::{SegmentHalves, entries_in_segment};
pub use parts::paged_table::{FORMAT_BYTES, ROWS_EVICTED_SINCE};
pub use totals::{Imbalance, Totals};
