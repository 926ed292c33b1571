//! The protocol between a client and a node.
//!
//! A client opens one stream, sends [`Hello`] and receives a [`Greeting`]. From then on, each frame it sends is a list
//! of [`Request`]s and each frame it receives is a list of [`Answer`]s: one answer for each request, in any order.

use crate::checksums::ReplicaChecksums;
use crate::codec::{self, CodecError};
use crate::field_rows::Rows;
use crate::{
    DirectoryAnswer, DirectoryAsk, Holdings, LedHoldings, Located, Receipt, UpgradeOrder, UpgradeReport, field_rows,
};
use paxos::{Ballot, NodeId, Slot};
use placement::{Layout, Level, ReadLevels, ShardId, ShardMap};
use serde::{Deserialize, Serialize};
use std::fmt;
use world::land::Due;
use world::{
    Acorns, Bargain, Block, Bucket, Census, ChunkId, Command, FeatureLevel, FieldId, FieldView, Millis, Outcome,
    PlayerName, PlayerView, Purchase, Rect, RuleBook, Trade, WorldSeed,
};

/// The version of this protocol, which is also part of the ALPN name.
pub const VERSION: u32 = 1;

/// The first message of a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// The version of the protocol that the client speaks.
    pub version: u32,
    /// Says who the client is, signed by the cluster.
    #[serde(with = "serde_bytes")]
    pub token: Vec<u8>,
    /// The highest feature level that the client reads: no answer uses anything that was added later.
    #[serde(default)]
    pub reads: FeatureLevel,
    /// The node that was the first to welcome the client, and so is near it.
    #[serde(default)]
    pub near: Option<NodeId>,
}

impl Hello {
    /// Decodes a client's first frame.
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode("greeting", bytes)
    }
}

/// A node's answer to [`Hello`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Greeting {
    /// The client is accepted.
    Welcome(Box<Welcome>),
    /// The client is refused; the node closes the connection.
    Goodbye {
        /// The version of the protocol that the node speaks.
        version: u32,
        /// The reason, for people.
        reason: String,
    },
}

impl Greeting {
    /// Decodes a node's first frame.
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode("greeting", bytes)
    }
}

/// What a client needs to know before its first request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Welcome {
    /// The node.
    pub node: NodeId,
    /// The world's seed, which determines terrain and buckets.
    pub seed: WorldSeed,
    /// The shard map as this node knows it. It has no rows if there is a `layout`.
    pub map: ShardMap,
    /// The rule book, which has the names of things.
    pub rules: RuleBook,
    /// The node's wall clock, for deadlines: the client's own clock may be wrong.
    pub time: Millis,
    /// The highest feature level that the node's program reads: no request may use anything that was added later.
    #[serde(default)]
    pub reads: FeatureLevel,
    /// The addresses of the other nodes, as far as this node knows: they may have moved since the client last learned
    /// them.
    #[serde(default)]
    pub nodes: Vec<(NodeId, String)>,
    /// The nodes that were removed from the cluster.
    #[serde(default)]
    pub removed: Vec<NodeId>,
    /// The compact form of a large map, from which the client derives the rows. It looks up those that have changed.
    #[serde(default)]
    pub layout: Option<Layout>,
    /// The merged shards. Other nodes may not know of them yet.
    #[serde(default)]
    pub ended: Vec<ShardId>,
}

/// Identifies one SDK instance, not a player: 128 random bits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ClientId(pub u128);

impl fmt::Debug for ClientId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "client {:08x}", self.0 >> 96)
    }
}

/// The number of a command. Each client counts its own, from 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RequestNo(pub u64);

/// A command with its idempotency key, so that it takes effect exactly once however often it is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope {
    /// The client that sends it.
    pub client: ClientId,
    /// The command's number; a retry keeps it.
    pub number: RequestNo,
    /// The client's lowest number that still has no answer. Answers below it may be forgotten, and commands below it
    /// are refused.
    pub floor: RequestNo,
    /// A time on the log's clock: from then on the command is `Expired` and never applied.
    pub deadline: Millis,
    /// The player who acts.
    pub player: PlayerName,
    /// The command itself.
    pub command: Command,
}

impl Envelope {
    /// Everything but the command.
    pub fn ticket(&self) -> Ticket {
        let Self { client, number, floor, deadline, player, .. } = *self;
        Ticket { client, number, floor, deadline, player }
    }
}

/// A request's idempotency key, deadline and player; see [`Envelope`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ticket {
    /// The client that sends it.
    pub client: ClientId,
    /// The request's number; a retry keeps it.
    pub number: RequestNo,
    /// The client's lowest number that still has no answer.
    pub floor: RequestNo,
    /// From then on, on the log's clock, it is never applied.
    pub deadline: Millis,
    /// The player who acts.
    pub player: PlayerName,
}

/// The most fields in a [`Query::Fields`].
pub const MAX_FIELDS: usize = 128;

/// A query to a shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// One field.
    Field(FieldId),
    /// Several fields, at most [`MAX_FIELDS`], in one query.
    Fields(#[serde(with = "field_rows::ids")] Vec<FieldId>),
    /// The fields in this rectangle that have an owner, as far as the shard holds them.
    View(Rect),
    /// A player; asked of the player's own shard.
    Player(PlayerName),
    /// What a player has on this shard's land.
    Holdings(PlayerName),
    /// Like [`Query::Holdings`], but lists each pending payment to the player.
    Dues(PlayerName),
    /// A player's wallet, and how much of these pending payments has not been credited yet; asked of the player's own shard.
    Purse(PlayerName, Vec<Due>),
    /// The chunks of the shard in which a player has fields.
    Estate(PlayerName),
    /// How many fields each owner has in each cell of this block, as far as the shard holds them.
    Census(Block),
    /// The trades that a player is party to; asked of the player's own shard.
    Trades(PlayerName),
    /// What has changed in this rectangle. A watch is a series of such queries.
    Changes {
        /// The rectangle.
        rect: Rect,
        /// Asks for changes after this slot, which is that of the last answer's receipt. `None` asks for everything.
        seen: Option<Slot>,
        /// How long the answer may wait, in milliseconds, while nothing has changed.
        wait_ms: u64,
    },
}

/// A shard's reply to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// The field.
    Field(FieldView),
    /// The fields, in the order of the query.
    Fields(Rows),
    /// The fields that have an owner, by packed id.
    View(Rows),
    /// The player, or `None` if that player never registered.
    Player(Option<PlayerView>),
    /// What the player has here.
    Holdings(Holdings),
    /// The number of fields the player owns here, and what is on its way to the player.
    Dues(u64, Vec<Due>),
    /// The player, or `None` if that player never registered, and the acorns still on their way.
    Purse(Option<PlayerView>, Acorns),
    /// The chunks in which the player has fields, and how many in each.
    Estate(Vec<(ChunkId, u16)>),
    /// The cells that contain owned fields, by their place in the block.
    Census(Vec<(u16, Census)>),
    /// The trades, by id.
    Trades(Vec<Trade>),
    /// The fields that have changed or, if the replica no longer remembers that, all that ever have. By packed id.
    Changes(Rows),
}

impl Reply {
    /// How many fields (or chunks, or cells) the reply shows.
    pub fn fields(&self) -> usize {
        match self {
            Self::Field(_) => 1,
            Self::Fields(rows) | Self::View(rows) | Self::Changes(rows) => rows.len(),
            Self::Estate(chunks) => chunks.len(),
            Self::Census(cells) => cells.len(),
            Self::Trades(trades) => trades.len(),
            Self::Player(_) | Self::Purse(..) | Self::Holdings(_) | Self::Dues(..) => 0,
        }
    }
}

/// One query or command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// The client's label for the request; the answer carries the same one.
    pub id: u64,
    /// The request itself.
    pub body: RequestBody,
}

impl Request {
    /// Decodes a frame from a client.
    pub fn decode_list(bytes: &[u8]) -> Result<Vec<Self>, CodecError> {
        codec::decode("list of requests", bytes)
    }
}

/// What a request asks for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RequestBody {
    /// Executes a command.
    Command {
        /// The shard that the command belongs to, as far as the client knows.
        shard: ShardId,
        /// The command, and for whom.
        envelope: Envelope,
    },
    /// Buys a field at the version that the player saw; asked of the player's own shard.
    Purchase {
        /// The shard.
        shard: ShardId,
        /// The idempotency key.
        ticket: Ticket,
        /// The purchase.
        purchase: Purchase,
    },
    /// Reads from a shard.
    Read {
        /// The shard to read from.
        shard: ShardId,
        /// The query.
        query: Query,
        /// The consistency level.
        level: Level,
        /// For [`Level::Session`]: the replica must have applied everything up to this slot.
        after: Slot,
        /// For [`Level::Session`]: merged shards that the session has seen. The replica must have applied their merges.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        past: Vec<ShardId>,
    },
    /// One shard's part of a scatter-gather read. The shard refuses if its range does not end where the client believes, since the parts
    /// would then overlap or leave a gap.
    Gather {
        /// The shard to read from.
        shard: ShardId,
        /// The shard's last bucket, as far as the client knows.
        last: Bucket,
        /// The query.
        query: Query,
        /// The consistency level.
        level: Level,
        /// As in [`RequestBody::Read`].
        after: Slot,
        /// As in [`RequestBody::Read`].
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        past: Vec<ShardId>,
    },
    /// Changes the members of a shard. Only its leader can do this.
    Change {
        /// The shard.
        shard: ShardId,
        /// The change.
        change: Change,
    },
    /// Asks the node for a report about itself, and which nodes it hears.
    Node,
    /// Asks what the node knows about the shards it holds.
    Shards,
    /// Asks which programs the nodes run, or changes whether the cluster goes on to the feature level that all of them
    /// read.
    Upgrade(UpgradeOrder),
    /// Asks for the checksums of the replicas on this node.
    Checksums,
    /// Asks what a player has on the land of all shards that this node leads.
    Holdings(PlayerName),
    /// Asks the directory. Only the leader of the shard that holds it can answer.
    Directory(DirectoryAsk),
    /// Asks where the shard with this bucket is.
    Locate(Bucket),
    /// Offers a trade, accepts one or declines it; asked of the player's own shard.
    Bargain {
        /// The shard.
        shard: ShardId,
        /// The idempotency key.
        ticket: Ticket,
        /// What the player wants.
        bargain: Box<Bargain>,
    },
}

/// A change of a shard's members, or of its leader. Repeating one has no further effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Makes this node a standby: it receives everything from now on, but does not vote.
    Add(NodeId),
    /// Makes this standby, which must have everything, a voter.
    Promote(NodeId),
    /// Removes this node from the shard.
    Remove(NodeId),
    /// Makes the standby `new`, which must have everything, a voter in the place of `old`, which is removed.
    Replace {
        /// The voter to remove.
        old: NodeId,
        /// The standby that votes instead.
        new: NodeId,
    },
    /// Makes this voter the leader.
    Lead(NodeId),
}

impl RequestBody {
    /// If this is a read: from which shard, what, and at which level.
    pub fn read(&self) -> Option<(ShardId, &Query, Level)> {
        match self {
            Self::Read { shard, query, level, .. } | Self::Gather { shard, query, level, .. } => {
                Some((*shard, query, *level))
            }
            Self::Command { .. }
            | Self::Purchase { .. }
            | Self::Bargain { .. }
            | Self::Change { .. }
            | Self::Node
            | Self::Shards
            | Self::Upgrade(_)
            | Self::Checksums
            | Self::Holdings(_)
            | Self::Directory(_)
            | Self::Locate(_) => None,
        }
    }
}

impl Query {
    /// Whether this is a scatter-gather query, which each shard answers for its own range.
    pub fn is_gathered(&self) -> bool {
        match self {
            Self::View(_)
            | Self::Changes { .. }
            | Self::Holdings(_)
            | Self::Dues(_)
            | Self::Estate(_)
            | Self::Census(_) => true,
            Self::Field(_) | Self::Fields(_) | Self::Player(_) | Self::Purse(..) | Self::Trades(_) => false,
        }
    }

    /// Whether this is about a player's acorns or trades.
    pub fn is_about_a_player(&self) -> bool {
        match self {
            Self::Player(_) | Self::Purse(..) | Self::Holdings(_) | Self::Dues(_) | Self::Trades(_) => true,
            Self::Field(_)
            | Self::Fields(_)
            | Self::View(_)
            | Self::Estate(_)
            | Self::Census(_)
            | Self::Changes { .. } => false,
        }
    }

    /// The closest query that a program of this feature level understands.
    #[must_use]
    pub fn for_level(self, level: FeatureLevel) -> Self {
        match self {
            Self::Dues(player) if level < FeatureLevel::LEVELLED => Self::Holdings(player),
            Self::Purse(player, _) if level < FeatureLevel::LEVELLED => Self::Player(player),
            other => other,
        }
    }
}

/// The answer to the [`Request`] of the same id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// The request's label.
    pub id: u64,
    /// The result.
    pub body: AnswerBody,
}

impl Answer {
    /// Decodes a frame to a client.
    pub fn decode_list(bytes: &[u8]) -> Result<Vec<Self>, CodecError> {
        codec::decode("list of answers", bytes)
    }
}

/// The result of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AnswerBody {
    /// The command is durable on a majority and applied.
    Applied {
        /// Whether the command was done, or rejected by the rules.
        outcome: Outcome,
        /// How fresh the answer is, and where it comes from.
        receipt: Receipt,
    },
    /// A cross-shard command, such as a trade, was committed by every participant.
    Settled {
        /// The trade.
        outcome: Outcome,
        /// Where it was decided.
        receipts: Vec<Receipt>,
    },
    /// The answer to a read.
    Read {
        /// The reply to the query.
        reply: Reply,
        /// How fresh the answer is, and where it comes from.
        receipt: Receipt,
    },
    /// Answers [`RequestBody::Change`]: the change has been made or, if leadership is transferred, is about to be.
    Changed,
    /// This node did not do it, at least not now.
    Refused(Refusal),
    /// Answers [`RequestBody::Node`].
    Node(Box<NodeReport>),
    /// Answers [`RequestBody::Shards`].
    Shards(Vec<ReplicaReport>),
    /// Answers [`RequestBody::Upgrade`].
    Upgrade(Box<UpgradeReport>),
    /// Answers [`RequestBody::Checksums`].
    Checksums(Vec<ReplicaChecksums>),
    /// Answers [`RequestBody::Holdings`].
    Holdings(LedHoldings),
    /// Answers [`RequestBody::Directory`].
    Directory(Box<DirectoryAnswer>),
    /// Answers [`RequestBody::Locate`].
    Located(Box<Located>),
    /// Pushed by the node: the default read levels, as of this version of the cluster metadata.
    ReadLevels(u64, Box<ReadLevels>),
}

/// Why a node did not do what it was asked. The comments also say whether a command may have been applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Refusal {
    /// This node does not lead the shard: ask the leader. Not applied.
    NotLeader {
        /// The leader, if this node knows it.
        leader: Option<NodeId>,
    },
    /// This node holds no replica of that shard, or the shard does not hold that field. Not applied.
    Moved {
        /// The node to ask, if this node knows one.
        hint: Option<NodeId>,
        /// The version of this node's shard map.
        map_version: u64,
    },
    /// The leader was deposed while the command was under way. Perhaps applied: ask again with the same number.
    Deposed,
    /// A queue is full. Not applied.
    Overloaded {
        /// How long to wait before trying again, in milliseconds.
        retry_after_ms: u64,
    },
    /// This node cannot reach a quorum.
    NoQuorum {
        /// The voters that do not answer.
        missing: Vec<NodeId>,
    },
    /// The command's deadline had passed when its turn came. It will never be applied.
    Expired {
        /// The log's clock at that time.
        log_time: Millis,
    },
    /// The command's deadline is further ahead of the log's clock than answers are remembered. It will never be
    /// applied.
    TooFarAhead {
        /// The log's clock at that time.
        log_time: Millis,
    },
    /// The command's number is below the client's own floor: it had been answered, and the answer has been forgotten.
    Forgotten,
    /// This replica cannot prove that its state is fresh enough.
    TooStale {
        /// The bound that it can prove, in milliseconds, if any.
        bound_ms: Option<u64>,
    },
    /// The change is not possible, and waiting will not help.
    CannotChange {
        /// The reason, for people.
        reason: String,
    },
    /// The node that the change is about is still catching up.
    CatchingUp {
        /// How many slots it still lacks.
        slots: u64,
    },
    /// Another change of this shard is under way.
    ChangeUnderWay,
    /// This replica has not yet applied everything that the session has seen.
    Behind {
        /// The last slot that it has applied.
        applied: Slot,
    },
    /// The token does not allow this.
    NotAllowed {
        /// The reason, for people.
        reason: String,
    },
    /// The request is invalid, whatever the state of the world.
    Invalid {
        /// The reason, for people.
        reason: String,
    },
    /// The node's disk is full, and it knows no other node that could take over the decision. Not applied.
    DiskFull,
    /// The lease under which the answer was computed expired before the answer was sent.
    LeaseExpired,
    /// The data has an intent of a trade whose outcome is not known yet.
    BeingTraded,
}

impl Refusal {
    /// The closest refusal of the first feature level, for clients that read no other.
    #[must_use]
    pub fn plain(&self) -> Self {
        match self {
            Self::LeaseExpired => Self::NotLeader { leader: None },
            Self::BeingTraded => Self::Overloaded { retry_after_ms: 50 },
            first => {
                debug_assert_eq!(first.since(), FeatureLevel::FIRST, "a later refusal needs a fallback");
                first.clone()
            }
        }
    }
}

/// A node's report about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
    /// The other nodes it hears from.
    pub hears: Vec<NodeId>,
    /// Its counters and measurements.
    pub figures: NodeFigures,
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
