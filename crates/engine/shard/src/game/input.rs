//! The log items that the game applies, and what the engine must know of each to route and gate it.

use paxos::Slot;
use placement::ShardId;
use primitives::{Bucket, Cheer, ChunkId, FeatureLevel, FieldId, PlayerName, WorldSeed};
use wire::{Envelope, Ticket};
use world::action::ActionRequest;
use world::land::Payment;
use world::trade::Odd;
use world::{Acorns, Bargain, Errand, ErrandId, Purchase, Report};

/// A slot in the log of some shard.
pub type ShardSlot = (ShardId, Slot);

/// A log item that is addressed to the game.
#[derive(Clone, Copy, Debug)]
pub enum Input<'a> {
    /// A player's command.
    Command(&'a Envelope),
    /// A player offers, accepts or declines a trade.
    Bargain(&'a Ticket, &'a Bargain),
    /// A player buys a field at a given version.
    Purchase(&'a Ticket, &'a Purchase),
    /// Another shard pays into a wallet here.
    Payment(&'a Payment),
    /// The payment with this number, from this bucket to this player, has arrived.
    PaymentAck(Bucket, &'a PlayerName, u64),
    /// Another shard's errand.
    Errand(&'a Errand),
    /// The report of an errand of this shard, and the slot that decided it.
    Report(&'a Report, ShardSlot),
    /// A transaction has timed out.
    Abort(&'a ErrandId),
    /// A cheer from a node's outbox.
    Cheer(&'a Cheer),
    /// An operator's, a service's or a gateway's action.
    Action(&'a ActionRequest),
}

impl Input<'_> {
    /// The ticket of a client's request; `None` for an action, or an input from a shard or an outbox, which the game deduplicates itself.
    pub fn ticket(self) -> Option<Ticket> {
        match self {
            Self::Command(envelope) => Some(envelope.ticket()),
            Self::Bargain(ticket, _) | Self::Purchase(ticket, _) => Some(*ticket),
            Self::Payment(_)
            | Self::PaymentAck(..)
            | Self::Errand(_)
            | Self::Report(..)
            | Self::Abort(_)
            | Self::Action(_)
            | Self::Cheer(_) => None,
        }
    }

    /// The lowest feature level whose log may hold the input.
    pub fn since(self) -> FeatureLevel {
        match self {
            Self::Command(envelope) => envelope.command.since(),
            Self::Purchase(_, purchase) => purchase.since(),
            Self::Errand(errand) => errand.chore.since(),
            Self::Report(report, _) => report.since(),
            Self::Payment(_) | Self::PaymentAck(..) => FeatureLevel::FIRST,
            Self::Bargain(..) | Self::Abort(_) => FeatureLevel::LEVELLED,
            Self::Cheer(_) | Self::Action(_) => FeatureLevel::THIRD,
        }
    }

    /// The bucket whose shard applies the input.
    pub fn bucket(self, seed: WorldSeed) -> Bucket {
        let home = |player| Bucket::of_player(seed, player);
        match self {
            Self::Command(Envelope { command, player, .. }) => {
                command.chunk().map_or_else(|| home(player), |chunk| Bucket::of_chunk(seed, chunk))
            }
            Self::Bargain(ticket, _) | Self::Purchase(ticket, _) => home(&ticket.player),
            Self::Payment(payment) => home(&payment.player),
            Self::PaymentAck(bucket, ..) => bucket,
            Self::Errand(errand) => errand.chore.site().bucket(seed),
            Self::Report(Report { id, .. }, _) | Self::Abort(id) => home(&id.player),
            Self::Cheer(cheer) => Bucket::of_chunk(seed, cheer.field.chunk()),
            Self::Action(request) => request.action.bucket(seed),
        }
    }

    /// The chunk that must be in memory when the input is applied.
    pub(crate) fn chunk(self) -> Option<ChunkId> {
        match self {
            Self::Command(envelope) => envelope.command.chunk(),
            Self::Errand(errand) => errand.chore.chunk(),
            Self::Cheer(cheer) => Some(cheer.field.chunk()),
            Self::Action(request) => request.action.chunk(),
            Self::Bargain(..)
            | Self::Purchase(..)
            | Self::Payment(_)
            | Self::PaymentAck(..)
            | Self::Report(..)
            | Self::Abort(_) => None,
        }
    }

    /// The field that a player's command changes, whether the command comes from a client or in an errand.
    pub(crate) fn field(self) -> Option<FieldId> {
        match self {
            Self::Command(envelope) => envelope.command.field(),
            Self::Purchase(_, purchase) => Some(purchase.field),
            Self::Errand(errand) => errand.chore.command()?.field(),
            Self::Bargain(..)
            | Self::Payment(_)
            | Self::PaymentAck(..)
            | Self::Report(..)
            | Self::Abort(_)
            | Self::Action(_)
            | Self::Cheer(_) => None,
        }
    }

    /// Why the input must not enter the log, whatever the state is.
    pub(crate) fn defect(self) -> Option<String> {
        if let Self::Action(request) = self {
            return request.check().err().map(|invalid| invalid.to_string());
        }
        let Self::Bargain(_, bargain) = self else { return None };
        if bargain.is_too_much() {
            // A few thousand such offers would not fit into the log.
            return Some(Odd::TooMuch.to_string());
        }
        // The other player's program could not show the amount. `apply` cannot check this, because its behaviour is released.
        bargain
            .has_too_many_acorns()
            .then(|| format!("each side of a trade may give at most {} acorns", Acorns::MAX_TRADED))
    }
}
