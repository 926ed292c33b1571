//! What a slot of the log carries: the commands of one turn, and the leader's time.

use bytes::Bytes;
use paxos::{Configuration, Slot};
use placement::ShardId;
use serde::{Deserialize, Serialize};
use wire::codec::{self, CodecError};
use wire::{Envelope, Order, Ticket};
use world::land::Payment;
use world::{
    Bargain, Bucket, Command, Errand, ErrandId, FeatureLevel, Millis, PlayerName, Purchase, Report, RuleBook, WorldSeed,
};

/// Everything one turn decided for one shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    /// The leader's wall clock; log time is the maximum over the applied prefix.
    pub time: Millis,
    /// In the order in which they take effect.
    pub items: Vec<Item>,
}

/// One thing that changes a shard's state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Item {
    /// A player's command.
    Client(Envelope),
    /// The first item of every shard's log.
    Genesis(Box<Genesis>),
    /// A payment from another shard's harvests arrives in a wallet here.
    Receive(Payment),
    /// A payment from this shard has arrived.
    Settle {
        /// The channel: the bucket in which the acorns grew.
        bucket: Bucket,
        /// The channel: the player to whom they belong.
        player: PlayerName,
        /// The payment's number.
        seq: u64,
    },
    /// From here on the log is at this feature level.
    Raise(FeatureLevel),
    /// A change of the directory.
    Order(Box<Order>),
    /// A player of another shard has paid for something on this shard's land.
    Errand(Box<Errand>),
    /// What became of an errand of this shard. It was decided in that slot of that shard.
    Report(Box<Report>, ShardId, Slot),
    /// What a player wants concerning trades.
    Bargain(Ticket, Box<Bargain>),
    /// From here on these rules are in force, unless later ones are already.
    Rules(Box<RuleBook>),
    /// The shard's end, from this bucket on, becomes a shard of its own with these members. They are the shard's own: if
    /// those have changed by now, nothing happens.
    Split(Bucket, Box<Configuration>),
    /// The shard changes no more: what it has is about to belong to the shard before it.
    Freeze,
    /// What that shard has, which froze at this slot, belongs to this one.
    Absorb(ShardId, Slot),
    /// A trade that a player of this shard has accepted is given up, because some place does not answer.
    GiveUp(ErrandId),
    /// A player buys a field at the version that the player saw.
    Purchase(Ticket, Purchase),
}

impl Item {
    /// The command that it carries out, for a client or another shard.
    pub fn ordered(&self) -> Option<Command> {
        match self {
            Self::Client(envelope) => Some(envelope.command),
            Self::Purchase(_, purchase) => Some(purchase.command()),
            Self::Errand(errand) => errand.chore.command(),
            _ => None,
        }
    }

    /// The feature level that the item came with: a log below that level does not hold it. (The item that raises the
    /// log to a level is the first one of that level.)
    pub fn since(&self) -> FeatureLevel {
        match self {
            Self::Client(envelope) => envelope.command.since(),
            Self::Purchase(_, purchase) => purchase.since(),
            Self::Errand(errand) => errand.chore.since(),
            Self::Report(report, ..) => report.since(),
            Self::Genesis(_) | Self::Receive(_) | Self::Settle { .. } => FeatureLevel::FIRST,
            Self::Raise(level) => *level,
            Self::Order(order) => order.since(),
            Self::Rules(_)
            | Self::Bargain(..)
            | Self::Split(..)
            | Self::Freeze
            | Self::Absorb(..)
            | Self::GiveUp(_) => FeatureLevel::LEVELLED,
        }
    }

    /// The bucket that the item is about; `None` if it is about the whole shard.
    pub fn bucket(&self, seed: WorldSeed) -> Option<Bucket> {
        let home = |player| Some(Bucket::of_player(seed, player));
        match self {
            Self::Client(envelope) => match envelope.command.chunk() {
                Some(chunk) => Some(Bucket::of_chunk(seed, chunk)),
                None => home(&envelope.player),
            },
            Self::Receive(payment) => home(&payment.player),
            Self::Settle { bucket, .. } => Some(*bucket),
            Self::Errand(errand) => Some(errand.chore.site().bucket(seed)),
            Self::Report(report, ..) => home(&report.id.player),
            Self::Bargain(ticket, _) | Self::Purchase(ticket, _) => home(&ticket.player),
            Self::GiveUp(deal) => home(&deal.player),
            Self::Genesis(_)
            | Self::Raise(_)
            | Self::Order(_)
            | Self::Rules(_)
            | Self::Split(..)
            | Self::Freeze
            | Self::Absorb(..) => None,
        }
    }
}

/// What a shard is born with: a replica never reads a rule from its own files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Genesis {
    /// The world's seed.
    pub seed: WorldSeed,
    /// The rule book in force.
    pub rules: RuleBook,
    /// The shard's first and last bucket.
    pub buckets: (Bucket, Bucket),
}

impl Batch {
    /// Copies of the orders to the directory, each with its position.
    pub(crate) fn orders(&self) -> Vec<(usize, Box<Order>)> {
        let order =
            |(at, item): (usize, &Item)| if let Item::Order(order) = item { Some((at, order.clone())) } else { None };
        self.items.iter().enumerate().filter_map(order).collect()
    }

    /// The batch as bytes for the log.
    pub fn encode(&self) -> Bytes {
        codec::encode(self)
    }

    /// Decodes a batch from the log. An error means that a node wrote something that this version cannot read.
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode("batch", bytes)
    }
}
