//! The format of a slot in a shard's log: the items of one turn, and the leader's timestamp.

use crate::game::{Errand, ErrandId, EstateReport, EstateReportId, Input, Payment, Report, RuleBook};
use bytes::Bytes;
use paxos::{Configuration, Slot};
use placement::ShardId;
use primitives::{Bucket, ChunkId, FeatureLevel, Millis, PlayerName, WorldSeed};
use serde::{Deserialize, Serialize};
use wire::codec::{self, CodecError, packed};
use wire::{Causes, Envelope, Order};

/// The items that a leader proposed together in one slot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    /// The leader's wall clock; log time is the maximum over the applied prefix.
    pub time: Millis,
    /// In the order in which they take effect.
    pub items: Vec<Item>,
}

/// An entry of a batch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub enum Item {
    /// A command, an action or a cheer. `released.rs` has the encoding.
    #[serde(skip)]
    Write(Envelope),
    /// The first item of every shard's log.
    Genesis(Box<Genesis>),
    /// Credits a payment from another shard to a wallet here.
    Receive(Payment),
    /// Records the acknowledgement of a payment from this shard.
    #[serde(rename = "Settle")]
    PaymentAck {
        /// The bucket that paid.
        bucket: Bucket,
        /// The player who was paid.
        player: PlayerName,
        /// The payment's number.
        seq: u64,
    },
    /// Raises the log's feature level.
    Raise(FeatureLevel),
    /// A change of the directory.
    Order(Box<Order>),
    /// An errand from another shard.
    Errand(Box<Errand>),
    /// The report of an errand of this shard, with the shard and slot that decided it.
    Report(Box<Report>, ShardId, Slot),
    /// Puts these rules into force, unless a later version already is.
    Rules(Box<RuleBook>),
    /// Splits off the buckets from this one on, as a child shard with this configuration. Void if the parent's configuration has
    /// changed since the proposal.
    Split(Bucket, Box<Configuration>),
    /// Freezes the shard, so that it can be merged into its left neighbour.
    Freeze,
    /// Merges in the right neighbour, which froze at this slot.
    Absorb(ShardId, Slot),
    /// Aborts a transaction that this shard coordinates, because a participant does not answer.
    #[serde(rename = "GiveUp")]
    Abort(ErrandId),
    /// The slots of other shards that this batch depends on, beyond those that earlier batches have recorded.
    Causes(Causes),
    /// The leader's monotonic clock has advanced by this many hours.
    Tick(u64),
    /// A report to the estate index of this shard.
    Estate(EstateReport),
    /// Records the acknowledgement of a report from this shard.
    EstateAck(EstateReport),
    /// Reports the owners of a chunk from before the estate index.
    Backfill(ChunkId),
    /// Replaces [`Item::Estate`] from feature level 5.
    Estates(Vec<EstateReport>),
    /// Replaces [`Item::EstateAck`] from feature level 5. The ids ascend.
    EstateAcks(Vec<EstateReportId>),
}

/// Who applies an item.
enum Kind<'a> {
    Game(Input<'a>),
    Engine { since: FeatureLevel },
}

impl Item {
    /// The item as an input of the game; `None` for an item of the engine.
    #[inline]
    pub fn input(&self) -> Option<Input<'_>> {
        match self.kind() {
            Kind::Game(input) => Some(input),
            Kind::Engine { .. } => None,
        }
    }

    /// The lowest feature level whose log may hold the item. The item that raises a log to a level is the first of that level.
    pub fn since(&self) -> FeatureLevel {
        match self.kind() {
            Kind::Game(input) => input.since(),
            Kind::Engine { since } => since,
        }
    }

    #[inline]
    fn kind(&self) -> Kind<'_> {
        match self {
            Self::Write(envelope) => Kind::Game(Input::Write(envelope)),
            Self::Receive(payment) => Kind::Game(Input::Payment(payment)),
            Self::PaymentAck { bucket, player, seq } => Kind::Game(Input::PaymentAck(*bucket, player, *seq)),
            Self::Errand(errand) => Kind::Game(Input::Errand(errand)),
            Self::Report(report, shard, slot) => Kind::Game(Input::Report(report, (*shard, *slot))),
            Self::Abort(transaction) => Kind::Game(Input::Abort(transaction)),
            Self::Estate(report) => Kind::Game(Input::Estate(report)),
            Self::EstateAck(report) => Kind::Game(Input::EstateAck(report)),
            Self::Backfill(chunk) => Kind::Game(Input::Backfill(*chunk)),
            Self::Estates(reports) => Kind::Game(Input::Estates(reports)),
            Self::EstateAcks(ids) => Kind::Game(Input::EstateAcks(ids)),
            Self::Genesis(_) => Kind::Engine { since: FeatureLevel::FIRST },
            Self::Causes(_) | Self::Tick(_) => Kind::Engine { since: FeatureLevel::THIRD },
            Self::Raise(level) => Kind::Engine { since: *level },
            Self::Order(order) => Kind::Engine { since: order.since() },
            Self::Rules(rules) => Kind::Engine { since: rules.since().max(FeatureLevel::SECOND) },
            Self::Split(..) | Self::Freeze | Self::Absorb(..) => Kind::Engine { since: FeatureLevel::SECOND },
        }
    }
}

impl From<Envelope> for Item {
    fn from(envelope: Envelope) -> Self {
        Self::Write(envelope)
    }
}

/// A shard's initial parameters. They are in the log, so that no replica depends on its local configuration files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Genesis {
    /// The world's seed.
    pub seed: WorldSeed,
    /// The rule book in force.
    pub rules: RuleBook,
    /// The shard's first and last bucket.
    pub buckets: (Bucket, Bucket),
}

impl packed::Entry for Item {
    fn envelope(&self) -> Option<&Envelope> {
        if let Self::Write(envelope) = self { Some(envelope) } else { None }
    }

    fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode("item", bytes)
    }
}

impl Batch {
    /// The feature level from which a log's batches are [`packed`].
    pub const PACKED_SINCE: FeatureLevel = FeatureLevel::THIRD;

    /// The batch as MessagePack, which every feature level reads.
    pub fn encode(&self) -> Bytes {
        codec::encode(self)
    }

    /// The batch as bytes for a log of this feature level.
    pub fn encode_for(&self, level: FeatureLevel) -> Bytes {
        if level >= Self::PACKED_SINCE { packed::encode(self.time, &self.items) } else { self.encode() }
    }

    /// Decodes a batch from the log. An error means that a node wrote something that this version cannot read.
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        if packed::is_packed(bytes) {
            packed::decode(bytes).map(|(time, items)| Self { time, items })
        } else {
            codec::decode("batch", bytes)
        }
    }
}
