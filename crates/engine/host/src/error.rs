//! Why a node cannot start, or must end.

use paxos::{NodeId, Slot};
use placement::ShardId;
use primitives::FeatureLevel;
use shard::RestoreError;

/// Why a node cannot start, or must end.
#[derive(Debug, thiserror::Error)]
pub enum HostError {
    /// A checkpoint cannot be used.
    #[error("shard {shard}: {source}")]
    Restore {
        /// The shard.
        shard: ShardId,
        /// The reason.
        source: RestoreError,
    },
    /// This version of the program cannot read a chosen batch.
    #[error(
        "shard {shard}: what was decided at slot {slot} cannot be read: {why}. Another version of the program wrote it: run that version here too"
    )]
    Unreadable {
        /// The shard.
        shard: ShardId,
        /// The slot of the batch.
        slot: Slot,
        /// The reason.
        why: String,
    },
    /// The cluster is at a feature level that this program does not read.
    #[error(
        "the cluster is at feature level {cluster}, this program reads up to {reads}: {node} runs version {program}, so run that version here too"
    )]
    LeftBehind {
        /// The cluster's level.
        cluster: FeatureLevel,
        /// The highest level that this program reads.
        reads: FeatureLevel,
        /// The node that reported the cluster's level.
        node: NodeId,
        /// The version of that node's program.
        program: String,
    },
    /// The voters do not form a quorum system.
    #[error("shard {shard}: {source}")]
    Quorum {
        /// The shard.
        shard: ShardId,
        /// The reason.
        source: paxos::quorum::QuorumError,
    },
}
