//! The errors of a data directory.

use crate::{LogError, PagesError, fsops};
use paxos::NodeId;
use placement::ClusterId;
use primitives::FeatureLevel;
use std::path::{Path, PathBuf};
use std::{fmt, io};

/// Why a data directory was refused.
#[derive(Debug, thiserror::Error)]
pub enum DataError {
    /// Another process holds it.
    #[error("data directory {} is in use by another process{}: stop it first, or use another directory", path.display(), Pid(*pid))]
    InUse {
        /// The directory.
        path: PathBuf,
        /// The process that holds it, if known.
        pid: Option<u32>,
    },
    /// The file was written by another version of this program.
    #[error("{} says format {found}, this program reads {expected}: run {}", file.display(), needs.as_deref().map_or_else(|| "the version that wrote it".to_owned(), |needs| format!("{needs} or later")))]
    OtherVersion {
        /// The file.
        file: PathBuf,
        /// Its format.
        found: u32,
        /// The format that this program expects.
        expected: u32,
        /// The first version of the program that can read it, if the file says so.
        needs: Option<String>,
    },
    /// The data is at a feature level that only a later version of this program reads.
    #[error("{} says feature level {found}, this program reads up to {}: run {needs} or later", file.display(), FeatureLevel::NEWEST)]
    LaterLevel {
        /// The file.
        file: PathBuf,
        /// Its feature level.
        found: FeatureLevel,
        /// The first version of the program that can read it.
        needs: String,
    },
    /// The directory belongs to another node.
    #[error("data directory {} belongs to {found}, not to {expected}: check the data directories in the nodes' configurations", path.display())]
    OtherNode {
        /// The directory.
        path: PathBuf,
        /// The node it belongs to.
        found: NodeId,
        /// The node that tried to open it.
        expected: NodeId,
    },
    /// The directory belongs to another cluster.
    #[error("data directory {} belongs to cluster {found}, not to {expected}: use another directory, or the configuration of that cluster", path.display())]
    OtherCluster {
        /// The directory.
        path: PathBuf,
        /// The cluster it belongs to.
        found: ClusterId,
        /// The cluster of the node that tried to open it.
        expected: ClusterId,
    },
    /// The directory holds data, but the file that says whose data it is is missing.
    #[error("{} is missing, though {} is there, so it is unknown which node this data belongs to. Restore the directory as a whole, or move it away and add the node again", file.display(), stray.display())]
    NoVersion {
        /// The missing file.
        file: PathBuf,
        /// A file that was found.
        stray: PathBuf,
    },
    /// The directory holds no data.
    #[error("{} holds no node's data: no node has started with it", path.display())]
    Empty {
        /// The directory.
        path: PathBuf,
    },
    /// A small file of the directory is not as it was written.
    #[error("{} is damaged at byte {offset}: {what}. Restore the directory as a whole, or move it away and add the node again", file.display())]
    Damaged {
        /// The damaged file.
        file: PathBuf,
        /// The offset of the damage.
        offset: u64,
        /// What is wrong.
        what: &'static str,
    },
    /// The log was refused.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The checkpoints were refused.
    #[error(transparent)]
    Pages(#[from] PagesError),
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

impl DataError {
    /// The file that the error is about, and the offset in it if known.
    pub fn place(&self) -> Option<(&Path, Option<u64>)> {
        match self {
            Self::Damaged { file, offset, .. } | Self::Log(LogError::Damaged { file, offset, .. }) => {
                Some((file, Some(*offset)))
            }
            Self::OtherVersion { file, .. }
            | Self::LaterLevel { file, .. }
            | Self::NoVersion { file, .. }
            | Self::Log(
                LogError::Missing { file } | LogError::OtherVersion { file, .. } | LogError::OtherIdentity { file, .. },
            )
            | Self::Pages(
                PagesError::Damaged { file, .. }
                | PagesError::Missing { file }
                | PagesError::OtherVersion { file, .. }
                | PagesError::OtherIdentity { file, .. },
            ) => Some((file, None)),
            _ => None,
        }
    }

    /// Whether the only problem is a full disk.
    pub fn is_full(&self) -> bool {
        match self {
            Self::Io { source, .. } | Self::Log(LogError::Io { source, .. }) => fsops::is_full(source),
            Self::Log(error) => error.is_full(),
            Self::Pages(error) => error.is_full(),
            _ => false,
        }
    }
}

struct Pid(Option<u32>);

impl fmt::Display for Pid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.map_or(Ok(()), |pid| write!(f, " (pid {pid})"))
    }
}
