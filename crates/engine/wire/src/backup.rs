//! The requests with which an archiver copies a world, and those of a recovery without a majority. Each is answered by the node that
//! gets it, from that node's own replicas.

use crate::codec;
use crate::fragments::PartFragment;
use crate::peer::SnapshotPart;
use crate::{AnswerBody, Roster};
use bytes::Bytes;
use paxos::{Accepted, Configuration, Incarnation, NodeId, Slot, Value};
use placement::{Boot, MergedShards, PeerBoots, ShardId, WorldId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use world::access::AccessRecord;
use world::{Bucket, FeatureLevel, Millis, WorldSeed};

/// A request that reads a node's data, and changes nothing in the world.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BackupAsk {
    /// Asks what the node holds.
    Survey,
    /// Retains the log that the archiver still needs.
    Retain(Retention),
    /// Checkpoints every shard that has changed.
    Checkpoint,
    /// Reads consecutive chosen values. The answer may end before `through`, and is empty if the node lacks the first.
    Log {
        /// The shard.
        shard: ShardId,
        /// The last slot that the reader has.
        after: Slot,
        /// The last slot that the reader wants.
        through: Slot,
    },
    /// Reads a part of a checkpoint.
    Part {
        /// The shard.
        shard: ShardId,
        /// The checkpoint's slot and the last key received, which is empty before the first; `None` for the first part of the latest
        /// checkpoint.
        resume: Option<(Slot, Bytes)>,
        /// The request is refused until the checkpoint includes this slot.
        at_least: Slot,
        /// The reader has this many bytes of the part, which comes in fragments.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        offset: Option<u64>,
    },
    /// Asks for the configuration of each replica, and for the splits and merges that the node knows of.
    Members,
    /// Reads values that the replica has accepted and does not know to be chosen. The answer is empty after the last one.
    Accepted {
        /// The shard.
        shard: ShardId,
        /// The last slot that the reader has.
        after: Slot,
    },
    /// Asks for the boot history of the node's disk, which reveals a rollback.
    Boots,
    /// Asks whether the archiver with this id renews its hold.
    Hold(u64),
    /// Reads of many shards. The answer has the results of the first few, up to about [`BATCH_BYTES`], and at least one.
    Batch(Vec<ShardRead>),
    /// Asks what the node knows beyond its replicas' data.
    Evidence,
    /// Reads the node's copy of the access list after this version. The answer is empty after the last record.
    Access(u64),
}

/// The size at which a node ends its answer to a [`BackupAsk::Batch`].
pub const BATCH_BYTES: usize = 2 << 20;
/// The most reads in a batch. They fit into a request's frame.
pub const MAX_BATCH_READS: usize = 4_096;

/// One read in a [`BackupAsk::Batch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShardRead {
    /// Like [`BackupAsk::Log`]: the shard, `after` and `through`.
    Log(ShardId, Slot, Slot),
    /// A checkpoint that includes this slot, if it fits into one part.
    Checkpoint(ShardId, Slot),
}

impl ShardRead {
    /// The shard.
    pub fn shard(self) -> ShardId {
        let (Self::Log(shard, ..) | Self::Checkpoint(shard, _)) = self;
        shard
    }
}

impl From<ShardRead> for BackupAsk {
    fn from(read: ShardRead) -> Self {
        match read {
            ShardRead::Log(shard, after, through) => Self::Log { shard, after, through },
            ShardRead::Checkpoint(shard, at_least) => Self::Part { shard, resume: None, at_least, offset: None },
        }
    }
}

/// The result of a [`ShardRead`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShardData {
    /// The node does not have it, or not yet.
    Missing,
    /// Chosen values.
    Log(Vec<Value>),
    /// A whole checkpoint.
    Checkpoint(SnapshotPart),
    /// The checkpoint has several parts, or one that is too large to share a frame.
    TooLarge,
}

impl ShardData {
    /// About its size in a frame.
    pub fn bytes(&self) -> usize {
        const OVERHEAD: usize = 16;
        match self {
            Self::Missing | Self::TooLarge => OVERHEAD,
            Self::Log(values) => values.iter().map(|value| value.len() + OVERHEAD).sum(),
            Self::Checkpoint(part) => {
                part.head.len() + part.pages.iter().map(|(key, page)| key.len() + page.len() + OVERHEAD).sum::<usize>()
            }
        }
    }
}

/// How far an archiver has got. The node retains later slots until its log exceeds its budget.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retention {
    /// A random number that identifies the archiver's process.
    pub archiver: u64,
    /// The last archived slot of some shards. The whole log of any other shard is retained.
    pub archived: Vec<(ShardId, Slot)>,
    /// Whether `archived` replaces the earlier list. Otherwise it extends it.
    pub replaces: bool,
    /// The retention expires after this many milliseconds.
    pub keep_ms: u64,
    /// The age of the last complete restore point, in milliseconds.
    pub point_age_ms: Option<u64>,
}

/// The answer to a [`BackupAsk`]. `Retain` and `Checkpoint` are answered with [`AnswerBody::Changed`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BackupAnswer {
    /// What the node holds.
    Survey(Survey),
    /// Chosen values.
    Log(Vec<Value>),
    /// The part; `None` if the node does not hold that checkpoint.
    Part(Option<SnapshotPart>),
    /// The configurations, and the node's shard map.
    Members {
        /// The members of each shard that the node has a replica of.
        replicas: Vec<ShardMembers>,
        /// The shards that the node has left, each with the configuration in which it was no member.
        left: Vec<(ShardId, u64)>,
        /// The child shards in the map.
        children: Vec<ShardId>,
        /// The merged shards.
        ended: MergedShards,
    },
    /// Accepted values, by slot.
    Accepted(Vec<Accepted>),
    /// The boots, oldest first.
    Boots(Vec<Boot>),
    /// A number that changes with each renewal; `None` if the archiver has no hold.
    Hold(Option<u64>),
    /// The results of the first reads of a batch, in their order.
    Batch(Vec<ShardData>),
    /// What the node knows beyond its replicas' data.
    Evidence(Box<Evidence>),
    /// The next records of the access list.
    Access(Vec<AccessRecord>),
    /// In place of a [`BackupAnswer::Part`] that is too large.
    Fragment(PartFragment),
}

/// What a survivor can tell a recovery about the history that it belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evidence {
    /// Its copy of the roster, which may be ahead of every surviving replica of the directory.
    pub roster: Roster,
    /// Its own boots, oldest first.
    pub boots: Vec<Boot>,
    /// The last boots that it has seen of its peers.
    pub peer_boots: BTreeMap<NodeId, PeerBoots>,
    /// How far each of its replicas has got.
    pub positions: BTreeMap<ShardId, LogPosition>,
}

/// A point in a shard's history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogPosition {
    /// The last applied slot.
    pub slot: Slot,
    /// The log time there.
    pub time: Millis,
}

impl From<BackupAnswer> for AnswerBody {
    fn from(answer: BackupAnswer) -> Self {
        Self::Backup(Box::new(answer))
    }
}

/// What a node holds, and knows of its cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "BackupSurvey")]
pub struct Survey {
    /// The world's id, once the directory has recorded it.
    pub world: Option<WorldId>,
    /// The world's seed.
    pub seed: WorldSeed,
    /// The number of shards at founding.
    pub founding_shards: u32,
    /// The cluster's feature level.
    pub level: FeatureLevel,
    /// Whether the cluster is about to reach level 3 by itself, as just after its founding.
    pub is_rising: bool,
    /// The incarnation of the node's disk.
    pub incarnation: Incarnation,
    /// The other nodes, each with whether it is reachable.
    pub peers: Vec<(NodeId, bool)>,
    /// The nodes that were removed or fenced.
    pub removed: Vec<NodeId>,
    /// How long a lease that rests on this node can last, in milliseconds.
    pub lease_ms: u64,
    /// The node's replicas.
    pub replicas: Vec<ReplicaSurvey>,
    /// The merged shards whose logs the node retains, each with the first and the last slot.
    pub merged: Vec<(ShardId, Slot, Slot)>,
}

/// What one replica holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaSurvey {
    /// The shard.
    pub shard: ShardId,
    /// Its first and last bucket.
    pub buckets: (Bucket, Bucket),
    /// The first slot that the log still has.
    pub first: Slot,
    /// The slot of the durable checkpoint.
    pub checkpointed: Slot,
    /// The last applied slot.
    pub applied: Slot,
    /// The last slot that is known to be chosen.
    pub chosen: Slot,
    /// Whether the replica leads.
    pub leads: bool,
}

/// A shard's members, as one replica knows them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardMembers {
    /// The shard.
    pub shard: ShardId,
    /// Its configuration.
    pub configuration: Configuration,
    /// The members whose votes do not count, because their disks were emptied.
    pub stale: Vec<NodeId>,
}

/// A step of a recovery without a majority. Each is idempotent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecoveryAsk {
    /// Refuses these nodes as peers from now on.
    Fence(Vec<NodeId>),
    /// Replaces a replica's state with a checkpoint, which is sent in parts. A part is larger than a request may be, and so comes in
    /// fragments.
    Install(Fragment),
    /// Removes these nodes from the directory, and records these shards as merged. Only the leader of the directory's shard can do this.
    Expel(Vec<NodeId>, MergedShards),
}

/// A piece of an encoded [`SnapshotPart`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fragment {
    /// The shard.
    pub shard: ShardId,
    /// The number of the checkpoint's configuration. A node without a replica of the shard joins it in that configuration.
    pub configuration: u64,
    /// Where `bytes` begin in the encoded part.
    pub offset: u64,
    /// The bytes.
    pub bytes: Bytes,
    /// Whether this is the part's last fragment, which is answered once the part is stored.
    pub ends_part: bool,
}

impl Fragment {
    /// The most bytes in one fragment.
    pub const MAX_BYTES: usize = codec::MAX_REQUEST_FRAME / 2;
}
