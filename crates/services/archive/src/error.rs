//! Why a backup, a restore or a recovery has failed.

use crate::store::StoreError;
use storage::PagesError;
use world::{FeatureLevel, Millis};

/// A file that none of the given keys decrypts.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{path} is encrypted for {}", if keys.is_empty() { "another key".to_owned() } else { format!("the key {}", keys.join(" or ")) })]
pub struct LockedFile {
    /// The file, relative to the archive.
    pub path: String,
    /// The names of the keys that would decrypt it, if it has them.
    pub keys: Vec<String>,
}

/// The error of every operation of this crate.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The object store has failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A file of the archive is missing or damaged.
    #[error("the archive is damaged: {path} {what}")]
    Damaged {
        /// The file, relative to the archive.
        path: String,
        /// What is wrong with it.
        what: &'static str,
        /// When the last restore point ended that does not need the file, if that is known.
        intact_until: Option<Millis>,
    },
    /// A key is missing. That is no damage, which a backup would write past and pruning would delete.
    #[error(transparent)]
    Locked(#[from] LockedFile),
    /// A later release wrote the file.
    #[error("{path} has archive format {found}, which this version cannot read")]
    LaterFormat {
        /// The file, relative to the archive.
        path: String,
        /// Its format.
        found: u32,
    },
    /// The world has moved to a feature level of a later release.
    #[error("the world is at feature level {0}, and this version reads up to {newest}: run the nodes' version", newest = FeatureLevel::NEWEST)]
    LaterLevel(FeatureLevel),
    /// The store has no record.
    #[error("there is no archive")]
    Empty,
    /// The archive has no complete restore point, or none that is early enough.
    #[error("the archive has no such restore point")]
    NoPoint {
        /// When the earliest point ended, if there is one.
        earliest: Option<Millis>,
    },
    /// The archive holds another world than the cluster.
    #[error("the archive holds another world than this cluster")]
    OtherWorld,
    /// Another archiver has appended a record.
    #[error("another archiver is writing to this archive")]
    Fenced,
    /// The store replaces files that it should refuse.
    #[error(
        "the store ignores conditional writes (If-None-Match), so two archivers could overwrite each other's files"
    )]
    Overwrites,
    /// The token does not allow a request.
    #[error("{0}")]
    NotAllowed(String),
    /// The cluster's logs do not record causes yet.
    #[error("the cluster is below feature level 3")]
    BelowLevel,
    /// The cluster does not answer as needed, and may later.
    #[error("{0}")]
    Unavailable(String),
    /// The logs no longer continue what was read from them.
    #[error("the cluster has gone back to an older copy of its data")]
    RolledBack,
    /// The cluster has gone back to an older copy of its data since the archive was written, and has run on from there.
    #[error(
        "the archive holds a history that the cluster has abandoned: {by} has gone back to an older copy, and has run on from there"
    )]
    Abandoned {
        /// The survivor that proves it.
        by: paxos::NodeId,
    },
    /// A recovery would be unsafe, or is impossible.
    #[error("{0}")]
    Refused(String),
    /// Too few nodes are in the regions that may hold a shard.
    #[error("`only_in` keeps shard {shard} in {regions}, where it needs {needed} of the nodes and finds {found}")]
    Residency {
        /// The shard.
        shard: placement::ShardId,
        /// Its allowed regions.
        regions: String,
        /// The number of its voters.
        needed: usize,
        /// The number of nodes in those regions.
        found: usize,
    },
    /// The local page store has failed.
    #[error(transparent)]
    Pages(#[from] PagesError),
    /// The database that holds the world's checkpoints has failed.
    #[error(transparent)]
    Database(Box<dyn std::error::Error + Send + Sync>),
    /// The data is intact, but is no valid world.
    #[error("the world is inconsistent: {0}")]
    Inconsistent(String),
}

impl Error {
    /// Whether a retry may succeed.
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Store(_) | Self::Unavailable(_) | Self::RolledBack)
    }

    pub(crate) fn damaged(path: &str, what: &'static str) -> Self {
        Self::Damaged { path: path.to_owned(), what, intact_until: None }
    }

    pub(crate) fn is_damage(&self) -> bool {
        matches!(self, Self::Damaged { .. })
    }
}
