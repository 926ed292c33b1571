//! What a turn asks of its driver.

use crate::error::HostError;
use bytes::Bytes;
use paxos::{Incarnation, NodeId, Record, Slot};
use placement::{Founding, JobId, Membership, PeerBoots, ShardId};
use primitives::{AccessRecord, Bucket, Cheer, FeatureLevel, Millis};
use shard::game::LazyPage;
use shard::{CheckpointDelta, Origin, Replica};
use std::collections::BTreeMap;
use wire::audit::Sample;
use wire::peer::{Frame, SnapshotPart};
use wire::{Hold, Order, PeerRefusal, Roster};

/// One thing that the driver must do. [`Host::finish_turn`](crate::Host::finish_turn) returns effects in the order in which they must be
/// carried out. If an effect ends the node, the driver drops the rest.
#[derive(Debug)]
pub enum Effect {
    /// End the node, which cannot read what the cluster has decided.
    Fail(HostError),
    /// Discard the disk and restart. The disk was rolled back, as this peer knows, and the other nodes can go on without it.
    DiscardDisk(NodeId),
    /// Store the founding, which is now certain, before any incarnation. Restart if it differs from the node's current one.
    StoreFounding(Founding),
    /// Send a frame to a peer.
    Send(NodeId, Frame),
    /// Let the log drop a shard's slots up to this one.
    Truncate(ShardId, Slot),
    /// Append to the log and sync it, then call `handle_written`.
    Write(Write),
    /// Read the clock, call `take_answers`, and send the answers.
    SendAnswers,
    /// Close the connection to a refused peer.
    Disconnect(NodeId, PeerRefusal),
    /// A shard has begun or ended. Clients of the first release learn of shards only from the greeting, and must reconnect.
    MapChanged,
    /// Read the log, then call `handle_log_read`.
    ReadLog(LogRead),
    /// Read a page, then call `handle_page`.
    LoadPage(ShardId, LazyPage),
    /// Read some of the shard's pages that follow this key, then call `handle_scanned`.
    ScanPages(ShardId, Bytes),
    /// Write a checkpoint, then call `handle_checkpointed`.
    Checkpoint(ShardId, CheckpointDelta),
    /// Read a part of a snapshot, then call `handle_part_read`.
    ReadPart(PartRead),
    /// Send a frame with a part of a snapshot, on a stream of its own.
    SendPart(NodeId, Frame),
    /// Store a part of a peer's snapshot, then call `handle_staged` or, for the last part, `handle_installed`.
    StagePart(SnapshotPart),
    /// Stop holding a shard's snapshot for peers.
    ReleaseSnapshot(ShardId),
    /// Record joins and departures in one durable write, delete the data of the shards that were left, then call `handle_memberships_stored`.
    StoreMemberships(Vec<(ShardId, Membership)>),
    /// Drop these replicas on another thread, since dropping a large one is slow.
    DropReplicas(Vec<Replica>),
    /// Store the first incarnation in which a node was met, then call `handle_met`.
    StoreIncarnation(NodeId, Incarnation),
    /// Store the peers' boots, then call `handle_boots_stored`.
    StoreBoots(BTreeMap<NodeId, PeerBoots>),
    /// Record that the files, although they are copies, are the newest: no peer knows of a later boot.
    TrustDisk,
    /// Store the feature levels, then call `handle_levels_stored`.
    StoreLevels(StoredLevels),
    /// Store the roster and connect to its nodes. End the node if it was removed.
    StoreRoster(Box<Roster>),
    /// Replace the stored outbox with these cheers, then call `handle_cheers_stored`.
    StoreCheers(Vec<Cheer>),
    /// Enforce these records of the access list, and append them to the stored copy.
    StoreAccess(Vec<AccessRecord>),
    /// Pass this sample to the node's auditor, or drop it if the auditor is busy.
    Audit(Box<Sample>),
    /// Have the node's gateway fire the timers that are due at this time in the shard of this bucket. The effect may be dropped.
    TimersDue(Bucket, Millis),
    /// Report that this shard's state after this slot differs from that peer's.
    Diverged(ShardId, Slot, NodeId),
    /// Log an order that the directory has applied under this node's leadership, with its job.
    OrderApplied(Box<Order>, Option<JobId>),
    /// Count a proposed batch of this many items.
    Proposed(usize),
}

impl Effect {
    pub(crate) fn phase(&self) -> Phase {
        match self {
            Self::Fail(_) => Phase::Fail,
            Self::DiscardDisk(_) | Self::StoreFounding(_) => Phase::MayRestart,
            Self::Send(..) => Phase::Send,
            Self::Truncate(..) => Phase::Truncate,
            Self::Write(_) => Phase::Write,
            Self::SendAnswers => Phase::Answer,
            Self::ReadLog(_) | Self::LoadPage(..) => Phase::Read,
            Self::Disconnect(..)
            | Self::MapChanged
            | Self::ReadPart(_)
            | Self::ScanPages(..)
            | Self::SendPart(..)
            | Self::StagePart(_)
            | Self::ReleaseSnapshot(_)
            | Self::StoreMemberships(_)
            | Self::DropReplicas(_)
            | Self::Checkpoint(..)
            | Self::StoreIncarnation(..)
            | Self::StoreBoots(_)
            | Self::TrustDisk
            | Self::StoreLevels(_)
            | Self::StoreCheers(_)
            | Self::StoreAccess(_)
            | Self::Audit(_)
            | Self::TimersDue(..)
            | Self::Diverged(..)
            | Self::OrderApplied(..)
            | Self::Proposed(_) => Phase::Background,
            Self::StoreRoster(_) => Phase::MayLeave,
        }
    }
}

/// The order of a turn's effects. Within a phase, effects keep the order in which they were emitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    Fail,
    /// Nothing else may happen if one of these ends the process.
    MayRestart,
    /// Followers write a slot while the leader does.
    Send,
    /// The write may be for a shard that the node has left and now joins again.
    Truncate,
    Write,
    Answer,
    /// Clients and peers wait for these reads, which share their queues with slow writes.
    Read,
    Background,
    /// A node that was removed finishes its turn first.
    MayLeave,
}

/// The feature levels that a node stores.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoredLevels {
    /// The level of the data directory.
    pub data: FeatureLevel,
    /// The lowest level of any program that is known to have run in the cluster.
    pub oldest: FeatureLevel,
    /// Whether an operator holds the cluster at its level.
    pub hold: Hold,
}

/// One durable write; ids count from 1.
#[derive(Debug, PartialEq, Eq)]
pub struct Write {
    /// The write's id.
    pub id: u64,
    /// The records to append.
    pub records: Vec<(ShardId, Record)>,
}

/// Who waits for a read of the log or of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    /// A lagging peer.
    Peer(NodeId),
    /// An archiver, or the operator's recovery.
    Client(Origin),
    /// An archiver's request for many shards.
    Batch(Origin),
}

/// A read of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogRead {
    /// The shard.
    pub shard: ShardId,
    /// Who needs the log.
    pub to: Reader,
    /// The last slot that the reader has.
    pub after: Slot,
    /// The last slot that is known to be chosen. Later ones must not be returned.
    pub through: Slot,
}

/// A read of the next part of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartRead {
    /// The shard.
    pub shard: ShardId,
    /// Who needs the part.
    pub to: Reader,
    /// The snapshot's slot once the transfer has begun, or `None` for the latest. It stays pinned until [`Effect::ReleaseSnapshot`].
    pub slot: Option<Slot>,
    /// The last key that the reader has.
    pub after: Option<Bytes>,
    /// The bytes that the reader has of the next part, if that travels in fragments. The driver reads the whole part regardless.
    pub offset: u64,
}
