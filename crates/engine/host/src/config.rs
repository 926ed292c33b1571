//! What a node starts from: its settings, and the state recovered from its disk.

use crate::clock::Micros;
use crate::error::HostError;
use crate::workers::Workers;
use bytes::Bytes;
use paxos::{Incarnation, NodeId, Recovered, Slot};
use placement::{BootHistory, Founding, KeyId, PeerBoots, PolicyBook, ShardId, ShardInfo, ShardMap, WorldId};
use primitives::{Cheer, FeatureLevel};
use shard::Restored;
use shard::StoredCheckpoint;
use shard::game::RuleBook;
use std::collections::BTreeMap;
use std::sync::Arc;
use wire::{Hold, NodeReport, Roster};

/// A node's settings, and what it knows about its cluster at boot.
#[derive(Clone, Debug)]
pub struct HostConfig {
    /// The node's id.
    pub me: NodeId,
    /// The number of this boot.
    pub boot: u64,
    /// All nodes of the cluster.
    pub nodes: Vec<NodeId>,
    /// The latest roster that this node has stored.
    pub roster: Roster,
    /// The policies in this node's world file.
    pub policies: PolicyBook,
    /// After how many seconds a silent node's replicas are replaced, according to this node's file.
    pub replace_after_s: u64,
    /// The fingerprint of this node's key.
    pub key: KeyId,
    /// Whether this disk may found a world. It may not if the node has been part of one with another disk.
    pub may_found: bool,
    /// The id of the world that the node has been part of, as far as it is known outside the data directory.
    pub former_world: Option<WorldId>,
    /// The incarnation of this node's disk.
    pub incarnation: Incarnation,
    /// For each other node, the first incarnation of its disk that this node has seen.
    pub first_incarnations: BTreeMap<NodeId, Incarnation>,
    /// The stored boots of this node and of its peers.
    pub boots: BootRecords,
    /// The shards that this node has left, and the configuration in which it left each.
    pub departed: BTreeMap<ShardId, u64>,
    /// The stored outbox of cheers.
    pub cheers: Vec<Cheer>,
    /// The stored copy of the access list.
    pub access: primitives::AccessList,
    /// How the cluster was founded, as far as this node knows.
    pub founding: Founding,
    /// Whether `founding` was stored on disk, and so is final. Otherwise it comes from a file.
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
    /// The length of the lease grants that this node gives. If it exceeds the election time-out, it delays failover.
    pub lease_grant: Micros,
    /// Whether leaders here serve strong reads under a lease. Otherwise each one asks a quorum, and no read depends on clocks.
    pub leases: bool,
    /// No clock of the cluster runs fast or slow by more than this, in parts per million.
    pub clock_drift_ppm: u64,
    /// How long after this boot the lease grants of earlier boots may remain valid.
    pub quarantine: Micros,
    /// The most bytes a second at which checkpoints are fetched from other nodes.
    pub snapshot_rate: u64,
    /// A part of a checkpoint with more bytes travels in fragments of half this size.
    pub whole_part_bytes: usize,
    /// How long a checkpoint and the log after it are retained after a fetching node's last request. That node may be cut off for a while,
    /// and a large checkpoint is slow to install.
    pub snapshot_retention: Micros,
    /// A shard is checkpointed after this many bytes of log.
    pub checkpoint_bytes: usize,
    /// The memory budget for the chunks of all replicas together, in bytes; cold chunks are evicted.
    pub memory_bytes: usize,
    /// About how many fields reads may return in one turn. It bounds the wait of messages that arrive meanwhile, especially probes.
    pub turn_fields: usize,
    /// At most one read per interval is sampled for the consistency audit; `None` turns the audit off.
    pub audit_interval: Option<Micros>,
    /// The time between two rounds of reports to the estate index; `None` holds the reports back.
    pub estate_interval: Option<Micros>,
    /// The threads that apply slots and encode checkpoints. The effects of a turn are the same without them.
    pub workers: Option<Arc<dyn Workers>>,
    /// The secret seed for random back-off and for hash tables.
    pub random_seed: u64,
    /// The static part of the answer to [`wire::RequestBody::Node`].
    pub report: NodeReport,
    /// The node's program and the feature level of its data.
    pub upgrade: UpgradeConfig,
}

/// A replica as recovered from disk.
#[derive(Debug)]
pub struct RecoveredShard<Checkpoint = Restored> {
    /// The shard's row of the map.
    pub info: ShardInfo,
    /// Its log.
    pub recovered: Recovered,
    /// Its checkpoint.
    pub stored: Option<Checkpoint>,
    /// How much of another node's checkpoint has been fetched: its slot, and the last key.
    pub staged: Option<(Slot, Bytes)>,
}

impl RecoveredShard<StoredCheckpoint> {
    /// Restores the state, and frees the pages. Those of all shards together might not fit into memory beside the states.
    pub fn restore(self) -> Result<RecoveredShard, HostError> {
        let Self { info, recovered, stored, staged } = self;
        let restored = stored.as_ref().map(Restored::new).transpose();
        let stored = restored.map_err(|source| HostError::Restore { shard: info.shard, source })?;
        Ok(RecoveredShard { info, recovered, stored, staged })
    }
}

/// The boots of this node and of its peers, as stored on its disk.
#[derive(Clone, Debug, Default)]
pub struct BootRecords {
    /// This node's boots, including the current one.
    pub history: BootHistory,
    /// The files are copies, and no operator or node has confirmed that they are the newest.
    pub copied: bool,
    /// The other nodes' boots.
    pub peer_boots: BTreeMap<NodeId, PeerBoots>,
}

/// The node's program and feature levels at boot.
#[derive(Clone, Debug)]
pub struct UpgradeConfig {
    /// The program's version, for people.
    pub program: String,
    /// The highest feature level that the program reads.
    pub reads: FeatureLevel,
    /// The level of the data directory.
    pub data: FeatureLevel,
    /// The level of the oldest program that ever ran in the cluster, as far as this disk records. Initially that of the program that
    /// created the data directory.
    pub oldest: FeatureLevel,
    /// Whether an operator holds the cluster at its level, as last stored.
    pub hold: Hold,
    /// The cluster raises its level by itself once every node has been reachable and able to read it for this long.
    pub finalize_after: Micros,
}
