//! The protocol between two nodes.
//!
//! In each turn, a node sends each peer one frame, or more if one would be very large: a list of [`PeerMessage`]s of
//! all its shards. The transport has proven the sender's identity.

use crate::accounts::AccessMessage;
use crate::cheers::CheerMessage;
use crate::codec::{self, CodecError};
use crate::forwarding::ForwardMessage;
use crate::fragments::PartFragment;
use crate::memory::MemoryState;
use crate::splits::ProfileMessage;
use crate::{Causes, Change, Checksum, Introduction, NodeRuns, NodeVersion, PeerRefusal, Receipt, Roster};
use bytes::Bytes;
use intershard::{Errand, EstateReport, Payment, Report};
use paxos::{Ballot, Configuration, Incarnation, Message, NodeId, QuorumSystem, Slot};
use placement::planner::ShardView;
use placement::{Boot, Founding, Location, PeerBoots, ShardId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use world::{Bucket, Millis, PlayerName};

/// What the leader of a shard is asked to change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShardChange {
    /// Its members, or who leads it.
    Members(Change),
    /// Its quorum system. The shard reverts to majorities when its voters change.
    Quorum(Box<QuorumSystem>),
    /// Splits off a child shard that begins at this bucket.
    Split(Bucket),
    /// Freezes the shard until it is merged into its left neighbour.
    Freeze,
    /// Makes a voter a standby, which keeps its data.
    Demote {
        /// The voter.
        old: NodeId,
        /// The standby that gets its vote, if any.
        new: Option<NodeId>,
    },
}

impl From<Change> for ShardChange {
    fn from(change: Change) -> Self {
        Self::Members(change)
    }
}

/// One node's messages to another in one turn.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Frame {
    /// The epoch of the sender's current lease grant to the receiver. For each acknowledgement in the frame, the sender's replica follows
    /// the acknowledged ballot at this moment.
    pub epoch: Epoch,
    /// The incarnation of the sender's disk.
    pub incarnation: Incarnation,
    /// The messages, in order.
    pub messages: Vec<PeerMessage>,
}

impl Frame {
    /// Encodes the frame into a buffer that is cleared first.
    pub fn encode_into(&self, buffer: &mut Vec<u8>) {
        codec::encode_into(self, buffer);
    }

    /// Encodes the frame.
    pub fn encode(&self) -> Bytes {
        codec::encode(self)
    }

    /// Decodes a frame from a peer.
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode("peer's frame", bytes)
    }
}

/// Numbers one node's lease grants to another; revoking a grant starts a new epoch. The grantor counts the epochs. The high 32 bits are its
/// boot count, so that no epoch repeats after a restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Epoch(pub u64);

/// One message from a node to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeerMessage {
    /// A message between two replicas of a shard.
    Paxos {
        /// The shard.
        shard: ShardId,
        /// The number of the configuration that the sending replica has.
        configuration: u64,
        /// The replica's message.
        message: Message,
    },
    /// A heartbeat.
    Probe(Probe),
    /// The reply to a heartbeat, with a lease grant and commit watermarks.
    #[serde(rename = "Heard")]
    ProbeReply(ProbeReply),
    /// The members of a shard, for nodes that are not members but may be asked about it.
    Members {
        /// The shard.
        shard: ShardId,
        /// The configuration, as the shard's leader has it.
        configuration: Configuration,
    },
    /// Answers [`PeerMessage::Members`]: the sender will know these members until it restarts.
    MembersHeard {
        /// The shard.
        shard: ShardId,
        /// The number of the configuration.
        number: u64,
        /// The sender's boot count.
        boot: u64,
    },
    /// Requests the next part of a snapshot of a shard.
    Pull {
        /// The shard.
        shard: ShardId,
        /// The slot of the checkpoint that was begun; `None` asks for the receiver's current one.
        slot: Option<Slot>,
        /// The sender already has everything up to this key.
        after: Option<Bytes>,
        /// It also has this many bytes of the next part, which comes in fragments.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        offset: Option<u64>,
    },
    /// Answers [`PeerMessage::Pull`]. It is large, so it is sent on a stream of its own.
    Part(Box<SnapshotPart>),
    /// Answers [`PeerMessage::Pull`] when the sender does not, or no longer, hold that checkpoint or perhaps the shard,
    /// or is already sending too many. The receiver must start again from the beginning.
    NoPart {
        /// The shard.
        shard: ShardId,
        /// The slot that was asked for.
        slot: Option<Slot>,
    },
    /// Asks the leader of the payee's shard to credit this payment.
    Pay {
        /// The payer's shard.
        from: ShardId,
        /// The payee's shard.
        to: ShardId,
        /// The payment: its number, the amount and the payee.
        payment: Payment,
        /// The slots that the message depends on.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        causes: Causes,
    },
    /// The payment, and every earlier one from its bucket to its player, is in the wallet: chosen and applied.
    Paid {
        /// The payer's shard.
        to: ShardId,
        /// The bucket where the acorns grew.
        bucket: Bucket,
        /// The player who receives the acorns.
        player: PlayerName,
        /// The number of the payment.
        seq: u64,
        /// The slots that the message depends on.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        causes: Causes,
    },
    /// Which program the sender runs, and the feature level of its data.
    #[serde(rename = "Standing")]
    Version(Box<NodeVersion>),
    /// The sender's current boot and the end of its log, for rollback detection.
    #[serde(rename = "Started")]
    Booted(Boot),
    /// Checksums of the shards that the sender leads, which the receiver compares with its own.
    Checksums(Vec<(ShardId, Checksum)>),
    /// The cluster's bootstrap parameters.
    Origin {
        /// The founding data, as the sender has it.
        founding: Founding,
        /// Whether the parameters are confirmed, rather than only read from a configuration file.
        certain: bool,
        /// Whether the sender asks for the receiver's version.
        asks: bool,
    },
    /// The receiver's boots that the sender remembers. If the receiver's own history lacks them, its disk was rolled back.
    #[serde(rename = "Remembered")]
    KnownBoots {
        /// The boots that the receiver reported earlier.
        #[serde(rename = "lives")]
        peer_boots: PeerBoots,
        /// Whether it is certain that the sender's own disk was not rolled back.
        sure: bool,
    },
    /// The controller's status poll: asks for the receiver's location and the shards it leads.
    #[serde(rename = "Survey")]
    StatusPoll,
    /// The reply to a status poll.
    #[serde(rename = "Surveyed")]
    StatusReport(Box<StatusReport>),
    /// The roster.
    Roster(Box<Roster>),
    /// Asks a shard's leader for a change that was planned against this configuration. It is ignored if the configuration has changed
    /// since.
    Change {
        /// The shard.
        shard: ShardId,
        /// The number of the configuration.
        configuration: u64,
        /// The change.
        change: ShardChange,
    },
    /// Asks the leader of a shard to run an errand on a field there.
    Errand {
        /// The node and the shard that wait for the report.
        home: (NodeId, ShardId),
        /// The field's shard.
        to: ShardId,
        /// The errand.
        errand: Box<Errand>,
        /// The slots that the message depends on.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        causes: Causes,
    },
    /// An errand was run: its outcome is chosen and applied.
    Report {
        /// The shard that sent the errand.
        to: ShardId,
        /// The errand's outcome.
        report: Box<Report>,
        /// Where it was decided.
        receipt: Receipt,
    },
    /// The first message on a connection.
    Introduction(Box<Introduction>),
    /// The sender refuses the receiver, and closes the connection.
    Refused(PeerRefusal),
    /// Which shards the sender serves. It is sent with every round of probes.
    Health(Box<Health>),
    /// A cheer on its way from an outbox to its shard.
    Cheer(Box<CheerMessage>),
    /// Spreads the access list.
    Access(AccessMessage),
    /// The latest log time that the sender knows of. It is sent with every round of probes while it is ahead of the clocks.
    LogTime(Millis),
    /// The services that the sender expects. A node that joins while a service is down must miss it too.
    Services(crate::vitals::ServiceCounts),
    /// How many gateways, archivers and history processes the sender expects.
    Expectations(crate::processes::Expectations),
    /// A report to the estate index.
    Estate {
        /// The replica that waits for the acknowledgement.
        sender: (NodeId, ShardId),
        /// The player's shard.
        to: ShardId,
        /// The report.
        report: EstateReport,
    },
    /// The estate index has a report.
    EstateAck {
        /// The shard that sent it.
        to: ShardId,
        /// The report.
        report: EstateReport,
    },
    /// The load of a shard that may be split.
    Profile(Box<ProfileMessage>),
    /// A [`PeerMessage::Pay`] that a follower passes on to its leader.
    ForwardedPay {
        /// The replica that waits for the acknowledgement.
        sender: (NodeId, ShardId),
        /// The payee's shard.
        to: ShardId,
        /// The payment.
        payment: Payment,
        /// The slots that the message depends on.
        causes: Causes,
    },
    /// Many of [`PeerMessage::Estate`].
    Estates {
        /// The replica that waits for the acknowledgement.
        sender: (NodeId, ShardId),
        /// The players' shard.
        to: ShardId,
        /// The reports.
        reports: Vec<EstateReport>,
    },
    /// Many of [`PeerMessage::EstateAck`].
    EstateAcks {
        /// The shard that sent them.
        to: ShardId,
        /// The reports.
        reports: Vec<EstateReport>,
    },
    /// In place of a [`PeerMessage::Part`] that is too large.
    Fragment(Box<PartFragment>),
    /// Whether the roster of a node that has just started is current.
    RosterCheck(Box<RosterCheck>),
    /// A client's request on its way to the leader, or the answer.
    Forward(Box<ForwardMessage>),
}

/// A message between a node that has just started and its peers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RosterCheck {
    /// The node's roster has this version. If the controller has a newer roster, that is the answer.
    Ask(u64),
    /// The controller has the same roster.
    Current,
    /// Another peer has a newer roster, with this version and these settings.
    Newer(u64, placement::StoredSettings),
}

/// A node's own assessment of whether it can commit writes.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Health {
    /// Whether its disk is [sound](crate::DiskState::Sound).
    pub writable: bool,
    /// Whether it votes in shards whose members have never changed.
    pub founded: bool,
    /// The version of its list of served shards.
    pub version: u64,
    /// The shards that it leads and in which a write would be chosen now, ascending; `None` if the receiver has acknowledged this version.
    pub served: Option<Vec<ShardId>>,
    /// The version of the receiver's list that the sender has.
    pub acknowledged: Option<u64>,
    /// The child shards that nobody serves, for a receiver of feature level 5 whose disk may be older than their splits.
    #[serde(default)]
    pub unserved_children: Vec<ShardId>,
    /// Its memory, for a receiver of feature level 5.
    #[serde(default)]
    pub memory: MemoryState,
    /// The shards whose serving leaders the sender reaches and the receiver does not, ascending; for a close peer of feature level 7.
    #[serde(default)]
    pub relayed: Vec<ShardId>,
}

primitives::serialize_trailing!(Health as "Health" {
    writable, founded, version, served, acknowledged; unserved_children, memory, relayed
});

/// A node's status report to the controller.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename = "Surveyed")]
pub struct StatusReport {
    /// The node's addresses and region.
    pub location: Location,
    /// The version of its roster.
    pub roster: u64,
    /// Whether its disk may have been rolled back. It then counts as down, and reports only its metadata version.
    pub in_doubt: bool,
    /// How many replicas it has.
    pub replicas: u32,
    /// When an operator last placed replicas or leaders by hand through this node, below feature level 6.
    pub by_hand: Millis,
    /// The shards that it leads.
    pub leads: Vec<ShardView>,
    /// The round-trip time to each other region, in microseconds.
    pub round_trips: Vec<(String, u64)>,
    /// Client load since the last report.
    pub demand: Vec<ShardLoad>,
    /// The staleness bound of its replicas in milliseconds, by the leader's region.
    pub ages: Vec<(String, u64)>,
    /// How many cheers its outbox holds; omitted if none, as below feature level 3, unless `standbys` follows.
    #[serde(default)]
    pub cheers: Option<u32>,
    /// Omitted if it is empty, or if the controller does not read feature level 5.
    #[serde(default)]
    pub standbys: Option<StandbyReport>,
    /// Omitted if it is empty, as below feature level 6.
    #[serde(default)]
    pub balancing: Option<BalancingReport>,
    /// The number of wallets in each shard that it leads and that has any; empty below feature level 7.
    #[serde(default)]
    pub wallets: BTreeMap<ShardId, u64>,
}

primitives::serialize_trailing!(StatusReport as "Surveyed" {
    location, roster, in_doubt, replicas, by_hand, leads, round_trips, demand, ages; cheers, standbys, balancing, wallets
});

/// What else decides whether a shard is moved or split.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BalancingReport {
    /// The shards that an operator has lately placed through the node, each with the log time.
    pub placed: BTreeMap<ShardId, Millis>,
    /// The entries in the journals of the shards that the node leads, except for small ones.
    pub journals: BTreeMap<ShardId, u64>,
}

/// The standbys that need the controller's attention.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StandbyReport {
    /// Those that have not caught up, in the shards that the node leads.
    pub lagging: BTreeMap<ShardId, Vec<NodeId>>,
    /// The node's own remote copies that hear no leader. No leader may be left to report them.
    pub leaderless: Vec<ShardId>,
}

/// The load on one shard from the clients near one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Asked")]
pub struct ShardLoad {
    /// The shard.
    pub shard: ShardId,
    /// The node.
    pub near: NodeId,
    /// The number of requests that only the leader can answer.
    pub decisions: u32,
    /// The number of reads that any replica can answer.
    pub looks: u32,
}

/// One part of a snapshot transfer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "PartOf")]
pub struct SnapshotPart {
    /// The shard.
    pub shard: ShardId,
    /// The slot of the checkpoint.
    pub slot: Slot,
    /// The key after which this part begins, as given in the request.
    pub after: Option<Bytes>,
    /// The checkpoint's head.
    pub head: Bytes,
    /// Pages, by ascending key.
    pub pages: Vec<(Bytes, Bytes)>,
    /// Whether this is the last part.
    pub last: bool,
}

/// The heartbeat that one node sends another. Nothing periodic is sent per shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Probe {
    /// The number of the probe, counted by the sender.
    pub seq: u64,
    /// The heartbeat header.
    #[serde(rename = "word")]
    pub header: HeartbeatHeader,
    /// The version of the receiver's commit watermarks that the sender has.
    pub known: u64,
    /// Ballots under which the sender led and never will again. They are repeated until a probe that contained them is
    /// answered.
    pub released: Vec<(ShardId, Ballot)>,
    /// The incarnation of the receiver's disk that the sender knows, if it has met the receiver.
    pub you: Option<Incarnation>,
}

/// The answer to a [`Probe`].
///
/// It is a lease grant: for `length` from now, and as long as it names this epoch, the sender will not leave a ballot of the prober that it
/// follows for another node's. It also carries the commit watermark of every shard that the sender leads under a valid lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Heard")]
pub struct ProbeReply {
    /// The number of the probe that this answers.
    pub seq: u64,
    /// The heartbeat header.
    #[serde(rename = "word")]
    pub header: HeartbeatHeader,
    /// The epoch of the lease grant.
    pub epoch: Epoch,
    /// The length of the lease grant from this reply on, in microseconds of the sender's clock.
    pub length: u64,
    /// The commit watermarks of the shards that the sender leads.
    #[serde(rename = "cover")]
    pub watermarks: CommitWatermarks,
}

/// The commit watermarks of the shards that a node leads under a valid lease, as a delta from an earlier version.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Cover")]
pub struct CommitWatermarks {
    /// This contains everything that changed after this version.
    pub since: u64,
    /// The current version. Versions only grow, even across restarts.
    pub version: u64,
    /// For each shard that changed: the slot up to which it is chosen, or `None` if the node no longer has the lease.
    pub changed: Vec<(ShardId, Option<Slot>)>,
}

/// The header of every heartbeat and heartbeat reply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Word")]
pub struct HeartbeatHeader {
    /// A sequence number, so that a delayed header is not taken for a new one.
    pub number: u64,
    /// The sender's wall clock.
    pub wall: Millis,
    /// The sender's boot count. If it changes, the sender no longer leads any shard that it led before.
    pub boot: u64,
    /// The nodes that recently answered the sender's own probes, ascending, for a receiver below feature level 4.
    pub hears: Vec<NodeId>,
    /// The same for any other receiver. With a list in every heartbeat, a node's traffic grows with the square of the cluster.
    #[serde(default, skip_serializing_if = "NodeRuns::is_empty")]
    pub runs: NodeRuns,
}
