//! Durable Paxos state, log and checkpoints of all replicas of a node.
//!
//! Two stores, shared by all replicas of a node. Each is behind a small trait and has an in-memory test double, and one
//! conformance suite holds both implementations to the same behaviour:
//!
//! | store | trait | on disk | test double |
//! |---|---|---|---|
//! | the log: promises, accepted and learned slots | [`Log`] | [`FileLog`]: our own segmented file | [`MemoryLog`] |
//! | the pages: checkpoints of what the slots built | [`Pages`] | [`FilePages`]: redb | [`MemoryPages`] |
//!
//! [`DataDir`] is the directory both live in: locked, versioned, and owned by one incarnation of one node.
//!
//! Nothing here is asynchronous: calls block. A node has a thread for each store, and one for the directory's small files.
//!
//! # Rules
//!
//! * What [`Log::sync`] or [`Pages::commit`] returned `Ok` for survives a crash. A failure poisons the store: pages
//!   that an `fsync` failed on cannot be trusted, so nothing is acknowledged afterwards and the node stops.
//! * A full disk does not count as such a failure: first the [`Reserve`] is given up, and then [`LogError::Full`] and
//!   [`PagesError::Full`] leave the store usable.
//! * A torn tail is normal after a crash and is truncated. Any other damage is an error that names the file and the offset.
//! * Both stores carry cluster, node and incarnation, and refuse to open for any other: a node with a wiped or mixed-up
//!   disk cannot vote.
//!
//! # How a node opens them
//!
//! [`DataDir::open`], then [`DataDir::open_stores`]: the pages first, because they say how far each shard is
//! checkpointed, then the log, which returns what [`paxos::Replica`] starts from.

mod data_dir;
mod fsops;
mod identity;
pub mod log;
pub mod pages;
mod reserve;
#[cfg(test)]
mod scratch;

pub use data_dir::{
    AccessFile, Adoption, DataDir, DataError, DiskBoots, InspectedShard, Inspection, LOCK_TIMEOUT, Progress,
    StoreOptions, Stores, Upgrade,
};
pub use fsops::{free_bytes, replace_durably};
pub use identity::Identity;
pub use log::{
    Checkpointed, Compaction, FileLog, Laggard, Log, LogContents, LogError, LogOptions, LogRecord, LogStats, MemoryLog,
    MergedLogs,
};
pub use pages::{
    CheckpointDelta, CheckpointPart, FilePages, KeyedPage, MAX_PINNED, MemoryPages, NeededPrefix, PageCut, PageHomes,
    PageSplit, Pages, PagesError, ShardPages, SplitRules, StagedSnapshot, next_part,
};
pub use paxos::Incarnation;
pub use reserve::Reserve;
