//! The types of the embedder's interface: reads, operation ids, results and errors.

use crate::packed_fields::PackedFields;
use actions::Acted;
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::fmt;
use wire::records::{RecordQuery, RecordReply};
use wire::{
    Cheered, ClientId, DirectoryAnswer, Holdings, LedHoldings, Level, NodeReport, Receipt, ReplicaChecksums,
    ReplicaReport, RequestNo, UpgradeReport,
};
use world::{Block, Census, ChunkId, FieldId, FieldView, Outcome, PlayerName, PlayerView, Rect, Trade};

impl Read {
    /// The level used if neither the caller nor the map names one: strong for single things, quick for views of land.
    pub fn usual_level(&self) -> Level {
        match self {
            Self::Field(_) | Self::Wallet(_) | Self::Player(_) | Self::Trades(_) | Self::Record(_) => Level::Strong,
            Self::View(_)
            | Self::Cheers(_)
            | Self::Watch(_)
            | Self::Changes { .. }
            | Self::Estate(_)
            | Self::Census(_) => Level::Eventual,
        }
    }
}

/// One operation under way.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OpId {
    pub(crate) slot: u32,
    pub(crate) generation: u32,
}

impl OpId {
    /// A small index that no other operation has until this one's outcome has been polled. Without SLAs it is below
    /// [`Options::max_in_flight`](crate::Options::max_in_flight), so it is a good index for finding the caller that
    /// waits for the operation.
    pub fn slot(self) -> usize {
        self.slot as usize
    }
}

impl fmt::Debug for OpId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "op {}.{}", self.slot, self.generation)
    }
}

/// The numbering of a command that is sent on behalf of another client (a browser behind a gateway, say).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Given {
    /// The client that numbered the command.
    pub client: ClientId,
    /// That client's lowest number that still has no answer.
    pub floor: RequestNo,
}

/// A read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Read {
    /// One field.
    Field(FieldId),
    /// The fields in a rectangle that have an owner, from every shard that holds a part of it. This is no snapshot
    /// across shards.
    View(Rect),
    /// All fields in a rectangle that ever had an owner, from every shard that holds a part of it. This is how a watch
    /// begins.
    Watch(Rect),
    /// What has changed after a slot in a shard's part of a rectangle. This is how a watch goes on.
    Changes {
        /// The shard.
        shard: ShardId,
        /// The rectangle.
        rect: Rect,
        /// The slot of the shard's last receipt.
        seen: Slot,
        /// Whether the answer waits for a change.
        wait: bool,
    },
    /// A player's wallet, from its own shard.
    Wallet(PlayerName),
    /// A player's wallet, and what the player has on every shard's land.
    Player(PlayerName),
    /// The chunks in which a player has fields, from every shard.
    Estate(PlayerName),
    /// How many fields each owner has in each cell of a block, from every shard that holds a part of it.
    Census(Block),
    /// The trades that a player is party to, from the player's own shard.
    Trades(PlayerName),
    /// The cheers in a rectangle. The answer is a view without fields.
    #[doc(hidden)]
    Cheers(Rect),
    /// A record of an action, from the shard of its bucket.
    #[doc(hidden)]
    Record(RecordQuery),
}

/// The answer to an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Success {
    /// The command was executed, or rejected by the rules.
    Command {
        /// Whether it was executed or rejected, and the field afterwards.
        outcome: Outcome,
        /// How fresh the answer is, and where it comes from.
        receipt: Receipt,
    },
    /// The outcome of a cross-shard command: a trade, or a command with a price.
    Settled {
        /// The outcome.
        outcome: Outcome,
        /// One receipt for each participating shard. The last is that of the shard that decided.
        receipts: Vec<Receipt>,
    },
    /// Answers [`Read::Trades`].
    Trades {
        /// The trades, by id.
        trades: Vec<Trade>,
        /// How fresh the answer is, and where it comes from.
        receipt: Receipt,
    },
    /// Answers [`Read::Field`].
    Field {
        /// The field.
        field: FieldView,
        /// How fresh the answer is, and where it comes from.
        receipt: Receipt,
    },
    /// Answers [`Read::View`], [`Read::Watch`] and [`Read::Changes`].
    View {
        /// The fields.
        fields: PackedFields,
        /// One receipt per shard, ordered by shard.
        receipts: Vec<Receipt>,
    },
    /// Answers [`Read::Wallet`].
    Wallet {
        /// The player, or `None` if that player never registered.
        player: Option<PlayerView>,
        /// How fresh the answer is, and where it comes from.
        receipt: Receipt,
    },
    /// Answers [`Read::Player`].
    Player {
        /// The player, or `None` if that player never registered.
        player: Option<PlayerView>,
        /// The player's holdings, summed over all shards.
        holdings: Holdings,
        /// One receipt per shard and query, ordered by shard.
        receipts: Vec<Receipt>,
    },
    /// Answers [`Read::Estate`].
    Estate {
        /// The chunks and the number of fields in each, ordered by chunk.
        chunks: Vec<(ChunkId, u16)>,
        /// One receipt per shard, ordered by shard.
        receipts: Vec<Receipt>,
    },
    /// Answers [`Read::Census`].
    Census {
        /// The cells that contain owned fields, by their place in the block, summed over all shards.
        cells: Vec<(u16, Census)>,
        /// One receipt per shard, ordered by shard.
        receipts: Vec<Receipt>,
    },
    /// The result of an action.
    Acted(Box<Acted>, Receipt),
    /// Where a cheer is stored.
    Cheered(Cheered),
    /// The record that was asked for.
    Record(Box<RecordReply>, Receipt),
    /// The shard's members are now as requested.
    Changed,
    /// The directory's answer.
    Directory(Box<DirectoryAnswer>),
    /// A node's report about itself.
    Node(Box<NodeReport>),
    /// A node's report about its replicas.
    Shards(Vec<ReplicaReport>),
    /// A node's report about the cluster's feature level.
    Upgrade(Box<UpgradeReport>),
    /// The checksums of a node's replicas.
    Checksums(Vec<ReplicaChecksums>),
    /// What a player has on the land of the shards that a node leads.
    Holdings(LedHoldings),
}

impl Success {
    /// The receipts of all shards that took part.
    pub fn receipts(&self) -> &[Receipt] {
        match self {
            Self::Command { receipt, .. }
            | Self::Trades { receipt, .. }
            | Self::Field { receipt, .. }
            | Self::Acted(_, receipt)
            | Self::Record(_, receipt)
            | Self::Wallet { receipt, .. } => std::slice::from_ref(receipt),
            Self::Settled { receipts, .. }
            | Self::View { receipts, .. }
            | Self::Player { receipts, .. }
            | Self::Estate { receipts, .. }
            | Self::Census { receipts, .. } => receipts,
            Self::Changed
            | Self::Cheered(_)
            | Self::Directory(_)
            | Self::Node(_)
            | Self::Shards(_)
            | Self::Upgrade(_)
            | Self::Checksums(_)
            | Self::Holdings(_) => &[],
        }
    }

    /// Reduces a cross-shard result to the deciding shard's receipt. Trades keep all receipts.
    #[must_use]
    pub fn in_brief(self) -> Self {
        match self {
            Self::Settled { outcome, receipts } => match (&outcome, receipts.last()) {
                (Outcome::Trade(_), _) | (_, None) => Self::Settled { outcome, receipts },
                (_, Some(&receipt)) => Self::Command { outcome, receipt },
            },
            other => other,
        }
    }
}

/// Whether a command without an answer may have been applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Applied {
    /// The command was not applied and never will be. For reads, it is always this.
    No,
    /// The command may have been applied, or may still be until its deadline. Check before you send it again.
    Unknown,
}

impl Applied {
    /// The stable label for scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::No => "no",
            Self::Unknown => "unknown",
        }
    }
}

/// Why an operation has no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// A node says that it can reach no quorum.
    NoQuorum,
    /// Nodes that are needed have full disks.
    DiskFull,
    /// Nodes answered, but none that leads the shard.
    NoLeader,
    /// The leader's lease ran out before its answer left.
    LeaseExpired,
    /// The data has an intent of a trade, and a participating shard did not report the outcome in time.
    BeingTraded,
    /// The one replica that was to be asked does not lead the shard, and the level wants the leader.
    NotLeader,
    /// Only one given node could be asked, and it holds no replica of the shard.
    NoReplica,
    /// There was no answer in time.
    Timeout,
    /// A queue was full until the operation timed out; or the node that the failure names has no memory for a new account or document.
    Overloaded,
    /// No node that could answer is connected.
    NotConnected,
    /// No replica that was asked could prove that its state is fresh enough.
    TooStale,
    /// No replica that was asked has applied everything the session has seen.
    Behind,
    /// The node that a change of members is about still lacks this many slots.
    CatchingUp(u64),
    /// Another change of the shard's members is under way.
    ChangeUnderWay,
    /// The command's deadline passed before its turn came in the log.
    Expired,
    /// The shard says that it answered this number before and has forgotten the answer.
    Forgotten,
    /// A later attempt was refused as not allowed; an earlier one may have been applied.
    NotAllowed,
    /// A later attempt was refused as invalid; an earlier one may have been applied.
    Invalid,
}

impl Reason {
    /// The stable label for scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::NoQuorum => "no_quorum",
            Self::DiskFull => "disk_full",
            Self::NoLeader => "no_leader",
            Self::LeaseExpired => "lease_expired",
            Self::BeingTraded => "being_traded",
            Self::NotLeader => "not_leader",
            Self::NoReplica => "no_replica",
            Self::Timeout => "timeout",
            Self::Overloaded => "overloaded",
            Self::NotConnected => "not_connected",
            Self::TooStale => "too_stale",
            Self::Behind => "behind",
            Self::CatchingUp(_) => "catching_up",
            Self::ChangeUnderWay => "change_under_way",
            Self::Expired => "expired",
            Self::Forgotten => "forgotten",
            Self::NotAllowed => "not_allowed",
            Self::Invalid => "invalid",
        }
    }

    /// An explanation for people, which follows "not available: ".
    fn sentence(self) -> &'static str {
        match self {
            Self::NoQuorum => "no quorum of the shard's voters can be reached",
            Self::DiskFull => "nodes that are needed have no space on their disks",
            Self::NoLeader => "the shard has no leader at the moment",
            Self::LeaseExpired => "the leader's lease ran out before its answer left",
            Self::BeingTraded => "it is being traded, and a shard that has a part in the trade does not answer",
            Self::NotLeader => "the chosen node does not lead the shard; choose a weaker read level or no node",
            Self::NoReplica => "the chosen node holds no replica of the shard; choose another",
            Self::Timeout => "no answer came in time",
            Self::Overloaded => "the cluster is overloaded",
            Self::NotConnected => "no node that could answer is connected",
            Self::TooStale => "no replica could prove that what it has is fresh enough",
            Self::Behind => "no replica has everything yet that this session has seen",
            Self::CatchingUp(_) => "the node is still catching up",
            Self::ChangeUnderWay => "another change of the shard is under way",
            Self::Expired => "the deadline passed before its turn came",
            Self::Forgotten => "it was answered before, and the answer is no longer known",
            Self::NotAllowed => "a repeated attempt was not allowed",
            Self::Invalid => "a repeated attempt was refused as invalid",
        }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.sentence())
    }
}

/// Why an operation failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// No node could answer; trying again later may help.
    #[error("not available: {reason}{}{}", Missing(*reason, missing), match applied { Applied::No => "", Applied::Unknown => "; whether it took effect is unknown" })]
    Unavailable {
        /// Whether the operation may have taken effect.
        applied: Applied,
        /// The reason.
        reason: Reason,
        /// The nodes that should have answered and did not, or whose disks are full.
        missing: Vec<NodeId>,
        /// How soon trying again may help, in milliseconds.
        retry_after_ms: u64,
    },
    /// The token does not allow this. Not applied.
    #[error("not allowed: {reason}")]
    NotAllowed {
        /// The node's explanation.
        reason: String,
    },
    /// The request is invalid, whatever the state of the world. Not applied.
    #[error("invalid: {reason}")]
    Invalid {
        /// The node's explanation.
        reason: String,
    },
}

/// Shows ` (n2 and n3 do not answer)`, or nothing.
struct Missing<'a>(Reason, &'a [NodeId]);

impl fmt::Display for Missing<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((last, others)) = self.1.split_last() else { return Ok(()) };
        f.write_str(" (")?;
        for (nth, node) in others.iter().enumerate() {
            write!(f, "{}{node}", if nth == 0 { "" } else { ", " })?;
        }
        write!(f, "{}{last}", if others.is_empty() { "" } else { " and " })?;
        f.write_str(match (self.0, others.is_empty()) {
            (Reason::DiskFull, _) => ")",
            (Reason::Overloaded, _) => " has no memory for new accounts or documents)",
            (_, true) => " does not answer)",
            (_, false) => " do not answer)",
        })
    }
}

/// Why an operation could not be started. Nothing was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StartError {
    /// Too many operations are already under way.
    #[error("{in_flight} operations are under way, and only {max} are allowed: wait for some of them")]
    TooMany {
        /// How many are under way.
        in_flight: usize,
        /// How many are allowed.
        max: usize,
    },
    /// An old command is still without an outcome, and too many newer ones have been numbered since.
    #[error(
        "{numbers} commands have been numbered since the oldest without an outcome, and only {max} are allowed: wait for it"
    )]
    WindowFull {
        /// How many have been numbered.
        numbers: usize,
        /// How many are allowed.
        max: usize,
    },
    /// The map has no such shard.
    #[error("there is no shard {0}")]
    NoSuchShard(ShardId),
    /// Nothing that was asked for lies in this shard.
    #[error("shard {0} has no part of that rectangle")]
    NotThere(ShardId),
    /// No node has welcomed this client yet.
    #[error("no node has been heard from yet: wait for the first welcome")]
    NotWelcomed,
}

/// Whether a read at this level needs the leader, for parts that have a level.
pub(crate) fn wants_leader(level: Level) -> bool {
    level == Level::Strong
}
