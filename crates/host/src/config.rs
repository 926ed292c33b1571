//! What a node starts from: its settings, and what its disk remembers.

use crate::clock::Micros;
use bytes::Bytes;
use paxos::{Incarnation, NodeId, Recovered, Slot};
use placement::{Founding, KeyId, Lives, Past, PolicyBook, ShardId, ShardInfo, ShardMap, WorldId};
use primitives::FeatureLevel;
use shard::StoredCheckpoint;
use shard::game::RuleBook;
use std::collections::BTreeMap;
use wire::{Hold, NodeReport, Roster};

/// What a node is told about itself and its cluster.
#[derive(Clone, Debug)]
pub struct HostConfig {
    /// The node's id.
    pub me: NodeId,
    /// The number of this start.
    pub boot: u64,
    /// All nodes of the cluster.
    pub nodes: Vec<NodeId>,
    /// The nodes that belong to the cluster, as this node last heard.
    pub roster: Roster,
    /// The policies in this node's world file.
    pub policies: PolicyBook,
    /// The value in this node's file: see [`placement::ClusterPolicy`].
    pub replace_after_s: u64,
    /// The fingerprint of this node's key.
    pub key: KeyId,
    /// Whether this disk may found a world. It may not if the node has been part of one with another disk.
    pub may_found: bool,
    /// The id of the world that the node has been part of, as far as it is known outside the data directory.
    pub former_world: Option<WorldId>,
    /// The incarnation of this node's disk.
    pub incarnation: Incarnation,
    /// For each other node, the incarnation of its disk that this node met first.
    pub first_incarnations: BTreeMap<NodeId, Incarnation>,
    /// What this node's disk remembers of its own starts and of the others'.
    pub boots: BootRecords,
    /// The shards that this node has left, and the configuration in which it left each.
    pub departed: BTreeMap<ShardId, u64>,
    /// How the cluster was founded, as far as this node knows.
    pub founding: Founding,
    /// Whether `founding` comes from the disk, where it is kept once it is certain; otherwise it comes from a file.
    pub is_founding_final: bool,
    /// The shard map that the cluster was founded with.
    pub first_map: ShardMap,
    /// The shard map as this node last knew it.
    pub map: ShardMap,
    /// The rule book that a shard with an empty log starts with.
    pub rules: RuleBook,
    /// The interval between two probes of a peer.
    pub probe_interval: Micros,
    /// A peer that has not answered for this long is suspected.
    pub election_timeout: Micros,
    /// A node supports another for this long at a time: a leader may answer alone for as long after it was last heard. It
    /// should not be longer than the election time-out, or failover waits for both.
    pub lease_grant: Micros,
    /// Whether leaders here may answer alone while they are supported. Without this every strong read asks a quorum, and nothing rests on
    /// clocks.
    pub leases: bool,
    /// No clock of the cluster runs fast or slow by more than this, in parts per million.
    pub clock_drift_ppm: u64,
    /// How long after its start the node may still be bound by promises that it made before.
    pub quarantine: Micros,
    /// The most bytes a second at which checkpoints are fetched from other nodes.
    pub snapshot_rate: u64,
    /// How long after its last request, a checkpoint and the log behind it are kept for the node that fetches it: the
    /// node may be cut off for a while, and a large checkpoint takes a while to install.
    pub snapshot_retention: Micros,
    /// A shard is checkpointed after this many bytes of log.
    pub checkpoint_bytes: usize,
    /// The memory budget for the chunks of all replicas together, in bytes; cold chunks are evicted.
    pub memory_bytes: usize,
    /// About how many fields reads may return in one turn: messages that arrive during a turn must not wait for long, least of all probes.
    pub turn_fields: usize,
    /// The seed for random back-off.
    pub random_seed: u64,
    /// The answer to [`wire::RequestBody::Node`]; the host fills in what it knows better.
    pub report: NodeReport,
    /// The node's program and the feature level of its data.
    pub upgrade: UpgradeConfig,
}

/// A replica as the stores hold it.
#[derive(Debug)]
pub struct RecoveredShard {
    /// The shard's row of the map.
    pub info: ShardInfo,
    /// What the log holds of it.
    pub recovered: Recovered,
    /// What the checkpoint holds of it.
    pub stored: Option<StoredCheckpoint>,
    /// How much of another node's checkpoint has been fetched: its slot, and the last key.
    pub staged: Option<(Slot, Bytes)>,
}

/// What a node's disk remembers of its own starts and of the others'.
#[derive(Clone, Debug, Default)]
pub struct BootRecords {
    /// This node's own starts, including the present one.
    pub history: Past,
    /// The files are copies, and no operator or node has confirmed that they are the newest.
    pub copied: bool,
    /// The other nodes' starts.
    pub peer_boots: BTreeMap<NodeId, Lives>,
}

/// What a node starts with.
#[derive(Clone, Debug)]
pub struct UpgradeConfig {
    /// The program's version, for people.
    pub program: String,
    /// The highest feature level that the program reads.
    pub reads: FeatureLevel,
    /// The level of the data directory.
    pub data: FeatureLevel,
    /// The lowest level that a program which ran in the cluster read, as far as this disk remembers: to begin with, what the program read
    /// that created the data directory.
    pub oldest: FeatureLevel,
    /// Whether an operator holds the cluster at its level, as far as this node has heard.
    pub hold: Hold,
    /// The cluster raises its level by itself once every node was heard and able for this long.
    pub finalize_after: Micros,
}
