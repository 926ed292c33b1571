//! The errors of the log.

use crate::{Identity, fsops};
use paxos::Slot;
use placement::ShardId;
use std::{io, path::PathBuf};

/// Why the log refused to do something.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// An earlier write or sync failed.
    #[error("the log in {} is out of use because a write failed earlier ({why}): stop the node, check the disk, restart", dir.display())]
    Poisoned {
        /// The log's directory.
        dir: PathBuf,
        /// The earlier failure.
        why: String,
    },
    /// There is no space for another segment or, on a file system that needs new space even to overwrite, for a write
    /// into one. Nothing is lost, and the log goes on once there is space.
    #[error("no space for {bytes} bytes of the log ({}): free space on this disk; the node then goes on", path.display())]
    Full {
        /// The segment that could not be created or written to.
        path: PathBuf,
        /// Bytes that there was no space for.
        bytes: u64,
    },
    /// A value does not fit into a frame.
    #[error(
        "a record of {bytes} bytes for shard {shard} is more than the log takes at once ({max}): send smaller batches, or configure larger segments"
    )]
    TooLarge {
        /// The shard that the value belongs to.
        shard: ShardId,
        /// Bytes of the record.
        bytes: usize,
        /// The most bytes that fit.
        max: usize,
    },
    /// A file is damaged where it was known to be on disk.
    #[error("{} is damaged at byte {offset}: {what}. The disk lost or changed data it had confirmed. Nothing was changed; do not delete the file: remove this node from its shards, wipe its data and add it again", file.display())]
    Damaged {
        /// The damaged file.
        file: PathBuf,
        /// The offset of the damage.
        offset: u64,
        /// What is wrong.
        what: &'static str,
    },
    /// A segment is missing.
    #[error("{} is missing: segments of the log were removed or not copied. Restore the directory as a whole, or wipe this node's data and add it again", file.display())]
    Missing {
        /// The missing file.
        file: PathBuf,
    },
    /// The log and the checkpoints do not fit together.
    #[error("the log in {} lacks slot {missing} of shard {shard}, though it knows slots up to {chosen} chosen and the checkpoint ends at {applied}: log and checkpoints are not of the same moment. Restore the data directory as a whole, or wipe this node's data and add it again", dir.display())]
    Gap {
        /// The log's directory.
        dir: PathBuf,
        /// The shard with the gap.
        shard: ShardId,
        /// The last slot in the checkpoint.
        applied: Slot,
        /// The first slot that is missing.
        missing: Slot,
        /// All slots up to this one should be there.
        chosen: Slot,
    },
    /// The file was written by another version of this program.
    #[error("{} has log format {found}, this program reads {expected}: run the version that wrote it", file.display())]
    OtherVersion {
        /// The file.
        file: PathBuf,
        /// Its format.
        found: u32,
        /// The format that this program expects.
        expected: u32,
    },
    /// The file belongs to another node, or to another incarnation of this one.
    #[error("{} belongs to {found}, but this data directory to {expected}: files of different disks were mixed. Put the right log back, or wipe this node's data and add it again", file.display())]
    OtherIdentity {
        /// The file.
        file: PathBuf,
        /// The owner that the file names.
        found: Identity,
        /// The owner that was expected.
        expected: Identity,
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

impl LogError {
    /// Whether the only problem is a full disk.
    pub fn is_full(&self) -> bool {
        matches!(self, Self::Full { .. })
    }

    /// Whether the log can no longer be used.
    pub fn is_poisoned(&self) -> bool {
        matches!(self, Self::Poisoned { .. })
    }
}
