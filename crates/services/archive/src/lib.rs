//! Backup, restore, and recovery without a majority.
//!
//! An *archive* is a chain of numbered records in an object store. A *base* record lists one checkpoint per shard, and begins a
//! *generation*. The records after it hold the chosen log, and mark *restore points*: one slot per shard such that every cause is
//! included. A restore replays one generation with the production state machine.
//!
//! The crate has no clock and does no I/O of its own. The command line and the simulator implement [`Nodes`] and [`Store`].
//!
//! A module imports only modules above it in this table.
//!
//! | module | content |
//! |---|---|
//! | `cipher`, `store`, `error`, `lineage` | the files' encryption; the object store; errors; a cluster's rollbacks |
//! | `envelope`, `layout` | the format: the version and checksum of every file; records, packs and their paths |
//! | `chain`, `inventory`, `catalog`, `prune` | appending and reading records; missing files; finding generations and points; deleting old ones |
//! | `packs`, `layers` | the files with checkpoint pages; a shard's pages as layers of changes |
//! | `world_store`, `replay`, `audit` | a store of checkpoints; a world outside any node; the check of its owners and acorns |
//! | `nodes`, `survey` | requests to a cluster; what its nodes hold |
//! | `checkpoints`, `prefetch`, `logs`, `cut` | fetching one checkpoint, many small ones, logs, and a consistent cut |
//! | `base`, `archiver` | uploading a base; the rounds of a backup |
//! | `sequencer`, `follower` | the order of all shards' slots; a whole world that follows a cluster, for the history service |
//! | `parallel` | work on several threads |
//! | `restore`, `later_removals`, `later_access`, `founding` | replaying an archive; the removals and bans that follow its point; turning the result into a new cluster |
//! | `recovery` | recovery without a majority |
//!
//! # Invariants
//!
//! * A file is written once, with create-if-absent, and after every file that it refers to.
//! * A complete point holds everything that was acknowledged before its round began.

mod archiver;
mod audit;
mod base;
mod catalog;
mod chain;
mod checkpoints;
mod cipher;
mod cut;
mod envelope;
mod error;
mod follower;
mod founding;
mod inventory;
mod later_access;
mod later_removals;
mod layers;
mod layout;
mod lineage;
mod logs;
mod nodes;
mod packs;
mod parallel;
mod prefetch;
mod prune;
pub mod recovery;
mod replay;
mod restore;
mod sequencer;
mod store;
mod survey;
mod world_store;

pub use archiver::{Archiver, Progress, Schedule};
pub use audit::{Audit, audit};
pub use catalog::{Catalog, Generation};
pub use cipher::{Cipher, DecryptError};
pub use error::{Error, LockedFile};
pub use follower::{AppliedSlot, EventSink, Flush, Followed, Follower, Horizon};
pub use founding::NewCluster;
pub use host::Workers;
pub use later_access::{LaterAccess, Skipped, apply_later_access};
pub use layout::{MARKER, Point, Source};
pub use lineage::Lineage;
pub use nodes::{Nodes, SLOW as SLOW_REQUEST_TIMEOUT, Unanswered};
pub use parallel::parallel_map;
pub use prune::{Pruned, prune};
pub use replay::Replay;
pub use restore::{check_files, restore};
pub use store::{MemoryStore, Store, StoreError};
pub use world_store::{WorldStore, copy_world, evicts_rows};
