//! A node's status reports about itself and its replicas.

use paxos::{Ballot, NodeId, Slot};
use placement::ShardId;
use serde::{Deserialize, Serialize};

/// A node's report about itself.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct NodeReport {
    /// The node.
    pub node: NodeId,
    /// The node's region.
    pub region: String,
    /// The node's process id.
    pub pid: u32,
    /// The address where it listens for QUIC.
    pub quic: String,
    /// The address where it listens for HTTP.
    pub http: String,
    /// Its data directory.
    pub data: String,
    /// The version of its program.
    pub version: String,
    /// The number of shards it leads.
    pub leads: u32,
    /// The number of replicas it holds.
    pub replicas: u32,
    /// The other nodes it hears from, except those whose link keeps failing.
    pub hears: Vec<NodeId>,
    /// Its counters and measurements.
    pub figures: NodeFigures,
    /// Its zone; empty if it names none.
    #[serde(default)]
    pub zone: String,
    /// Its machine; the same.
    #[serde(default)]
    pub machine: String,
    /// How often it has started on its disk; 0 before version 0.6.0.
    #[serde(default)]
    pub boot: u64,
    /// Its disk; always sound before version 0.7.0.
    #[serde(default)]
    pub disk: DiskState,
}

primitives::serialize_trailing!(NodeReport as "NodeReport" {
    node, region, pid, quic, http, data, version, leads, replicas, hears, figures; zone, machine, boot, disk
});

impl NodeReport {
    /// A report that says nothing but the node's id.
    pub fn blank(node: NodeId) -> Self {
        let (region, quic, http, data, version, zone, machine) = Default::default();
        let (pid, leads, replicas, hears, figures, boot, disk) = Default::default();
        Self {
            node,
            region,
            pid,
            quic,
            http,
            data,
            version,
            leads,
            replicas,
            hears,
            figures,
            zone,
            machine,
            boot,
            disk,
        }
    }
}

/// Whether a node's disk lets it vote.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DiskState {
    /// Its latest write became durable in time.
    #[default]
    Sound,
    /// A write has timed out, and no later one has been durable in time.
    Stalled,
    /// It has no space.
    Full,
}

/// What a node counts and measures. Counters start at zero when the node starts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeFigures {
    /// Syncs of the log.
    pub syncs: u64,
    /// Records written to the log.
    pub log_records: u64,
    /// Bytes written to the log.
    pub log_bytes: u64,
    /// Bytes of disk that the log takes.
    pub log_size_bytes: u64,
    /// Commands answered.
    pub commands: u64,
    /// Reads answered.
    pub reads: u64,
    /// Requests refused.
    pub refusals: u64,
    /// Frames sent to the other nodes.
    pub peer_frames: u64,
    /// Bytes of checkpoints received from other nodes.
    pub snapshot_bytes: u64,
    /// Clients connected now.
    pub clients: u64,
    /// Commands waiting for a batch.
    pub queued: u64,
    /// The most slots that any other replica still lacks of a shard that this node leads.
    pub lag: u64,
    /// Shards that this node leads and whose strong reads need no message, thanks to a lease.
    pub leases: u64,
    /// CPU time used, in milliseconds.
    pub cpu_ms: u64,
    /// Resident memory, in bytes.
    pub memory_bytes: u64,
    /// Memory used by chunks, in bytes.
    pub chunk_bytes: u64,
}

/// A replica's report about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaReport {
    /// The shard.
    pub shard: ShardId,
    /// The shard's first and last bucket.
    pub buckets: (u16, u16),
    /// The shard's leader, if this replica knows it.
    pub leader: Option<NodeId>,
    /// The highest ballot promised.
    pub ballot: Ballot,
    /// Its voters.
    pub voters: Vec<NodeId>,
    /// Its standbys, which receive everything but do not vote.
    pub standbys: Vec<NodeId>,
    /// Members that this replica ignores, because their disk has another incarnation than the one that belongs to the
    /// shard.
    pub unheeded: Vec<NodeId>,
    /// The number of the configuration: how often the members have changed.
    pub configuration: u64,
    /// This replica knows all slots up to here to be chosen.
    pub chosen: Slot,
    /// This replica has applied all slots up to here.
    pub applied: Slot,
    /// Its checkpoint contains all slots up to here.
    pub checkpointed: Slot,
    /// The number of fields on its land that have an owner.
    pub fields: u64,
}
