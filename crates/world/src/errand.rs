//! Errands: what the land that keeps a player's wallet has other land do.
//!
//! A player's acorns belong to the player's own bucket, and a field to its chunk's. So a command that concerns both
//! goes to the player's land, which sets acorns aside and sends errands. Each is run in a single step where it belongs,
//! and reported back. Both ends remember what they have done, so errands and reports may be lost, doubled or late.
//!
//! * To buy a field or to build takes one errand: the field's land decides alone, and nothing is locked.
//! * An offer first has every place report the versions of its fields, and then tells the other player.
//! * A trade takes two rounds. In the first, every place sets aside what it has to give, or refuses. What follows is
//!   decided by these reports alone. In the second, every place hands over what it holds, or keeps it.

use crate::trade::{Offer, TradeState};
use crate::{
    Acorns, Bucket, ChunkId, Command, FieldId, Millis, Outcome, PlayerName, Purchase, Shift, TradeId, WorldSeed,
};
use Chore::{Appraise, Buy, Do, End, HoldAcorns, HoldAppraised, HoldFields, Settle, Tell, TellAppraised};
use serde::{Deserialize, Serialize};

/// Names an errand.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ErrandId {
    /// The player on whose behalf.
    pub player: PlayerName,
    /// Counts the player's errands, from 1.
    pub number: u64,
}

/// Something to be done on other land, and the acorns for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Errand {
    /// Its name.
    pub id: ErrandId,
    /// All the player's errands below this number have ended: their reports may be forgotten.
    pub floor: u64,
    /// What is to be done.
    pub chore: Chore,
    /// The acorns that were set aside.
    pub funds: Acorns,
}

impl Errand {
    /// As it leaves at this time. Once a clock was wrong, two lands' times may differ for days. So the land that has begun the errand says
    /// whether it is too late, and not when it will be.
    #[must_use]
    pub fn leaving(mut self, now: Millis) -> Self {
        match &mut self.chore {
            Do(_, until) | Buy(_, until) => *until = if now > *until { Millis(0) } else { Millis(u64::MAX) },
            Tell(_) | TellAppraised(..) | End(..) | Appraise(..) | HoldAcorns(_) | HoldFields(..)
            | HoldAppraised(..) | Settle(..) => {}
        }
        self
    }
}

/// Where an errand is run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Site {
    /// Where these fields are.
    Chunk(ChunkId),
    /// Where this player's wallet is.
    Home(PlayerName),
}

impl Site {
    /// The bucket that it belongs to.
    pub fn bucket(self, seed: WorldSeed) -> Bucket {
        match self {
            Self::Chunk(chunk) => Bucket::of_chunk(seed, chunk),
            Self::Home(player) => Bucket::of_player(seed, &player),
        }
    }
}

/// What an errand is for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Chore {
    /// Carries out a command that costs acorns, until this time.
    Do(Command, Millis),
    /// Tells a player of an offer.
    Tell(Box<Offer>),
    /// Tells a player that an offer has ended.
    End(TradeId, PlayerName, TradeState),
    /// Sets the acorns of a trade aside in the wallet of the player who offered it.
    HoldAcorns(TradeId),
    /// Sets fields of one chunk aside for a trade.
    HoldFields(ChunkId, Vec<Transfer>),
    /// Hands over what the errand with this number set aside there, or gives it back.
    Settle(Site, u64, bool),
    /// Carries out a purchase, until this time.
    Buy(Purchase, Millis),
    /// Reports the versions at which fields of one chunk are offered, and has them track their losses from now on.
    Appraise(ChunkId, Vec<Transfer>),
    /// Like [`Chore::Tell`], with the versions at which the fields are offered.
    TellAppraised(Box<Offer>, Versions),
    /// Like [`Chore::HoldFields`], unless a field has lost something since the version at which this trade offered it.
    HoldAppraised(ChunkId, Vec<Transfer>, TradeId, Versions),
}

/// Fields, each with the version at which it is offered.
pub type Versions = Vec<(FieldId, u32)>;

/// A field that is to change hands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transfer {
    /// The field.
    pub field: FieldId,
    /// Its owner.
    pub from: PlayerName,
    /// The player who gets it.
    pub to: PlayerName,
}

impl Chore {
    /// Where it is done.
    pub fn site(&self) -> Site {
        match self {
            Do(command, _) => Site::Chunk(command.field().expect("what costs acorns is about a field").chunk()),
            Buy(purchase, _) => Site::Chunk(purchase.field.chunk()),
            Tell(offer) | TellAppraised(offer, _) => Site::Home(offer.with),
            End(_, player, _) => Site::Home(*player),
            HoldAcorns(trade) => Site::Home(trade.by),
            HoldFields(chunk, _) | Appraise(chunk, _) | HoldAppraised(chunk, ..) => Site::Chunk(*chunk),
            Settle(site, ..) => *site,
        }
    }

    /// How many fields it names.
    pub fn fields(&self) -> usize {
        match self {
            Tell(offer) | TellAppraised(offer, _) => offer.gives.fields.len() + offer.wants.fields.len(),
            HoldFields(_, fields) | Appraise(_, fields) | HoldAppraised(_, fields, ..) => fields.len(),
            Do(..) | Buy(..) | End(..) | HoldAcorns(_) | Settle(..) => 0,
        }
    }

    /// The command that it carries out, without the condition of a purchase.
    pub fn command(&self) -> Option<Command> {
        match self {
            Do(command, _) => Some(*command),
            Buy(purchase, _) => Some(purchase.command()),
            Tell(_) | TellAppraised(..) | End(..) | Appraise(..) | HoldAcorns(_) | HoldFields(..)
            | HoldAppraised(..) | Settle(..) => None,
        }
    }

    /// The offer of which it tells a player.
    pub fn offer(&self) -> Option<&Offer> {
        match self {
            Tell(offer) | TellAppraised(offer, _) => Some(offer),
            Do(..) | Buy(..) | End(..) | Appraise(..) | HoldAcorns(_) | HoldFields(..) | HoldAppraised(..)
            | Settle(..) => None,
        }
    }

    /// The fields that it appraises or sets aside.
    pub fn transfers(&self) -> &[Transfer] {
        match self {
            HoldFields(_, fields) | Appraise(_, fields) | HoldAppraised(_, fields, ..) => fields,
            Do(..) | Buy(..) | Tell(_) | TellAppraised(..) | End(..) | HoldAcorns(_) | Settle(..) => &[],
        }
    }

    /// The chunk that must be in memory before it is done.
    pub fn chunk(&self) -> Option<ChunkId> {
        match self.site() {
            Site::Chunk(chunk) => Some(chunk),
            Site::Home(_) => None,
        }
    }
}

/// What became of an errand.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The errand.
    pub id: ErrandId,
    /// Whether it was done.
    pub outcome: Outcome,
    /// How many of its acorns it took.
    pub spent: Acorns,
    /// What [`Chore::Appraise`] has found. Omitted for other chores, so that feature level 2 reads their reports.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub versions: Versions,
}

impl Report {
    /// The report of any chore but an appraisal.
    pub fn new(id: ErrandId, outcome: Outcome, spent: Acorns) -> Self {
        Self { id, outcome, spent, versions: Vec::new() }
    }
}

/// A payment that may be due: the bucket that owes it, and the player.
pub type Debt = (Bucket, PlayerName);

/// An errand that was run on some land.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Run {
    /// What became of it.
    pub report: Report,
    /// The fields that it has changed just now, and whether a player has gained or lost them.
    pub changes: Vec<(FieldId, Option<Shift>)>,
    /// Whom it has paid.
    pub owes: Option<Debt>,
}

/// An errand whose report has come back.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Concluded {
    /// If a command has ended with it: who gave the command, under which errand its outcome is waited for, the outcome,
    /// and where that was decided.
    pub ended: Option<(Asker, ErrandId, Outcome, Vec<Mark>)>,
    /// The first of the errands that have begun now.
    pub begun: Option<ErrandId>,
    /// Whom it has paid.
    pub owes: Option<Debt>,
}

/// Who gave a command, in the caller's own numbers, which mean nothing here: the client, and its request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Asker(pub u128, pub u64);

/// Where a report comes from, in the caller's own numbers: the shard, and the slot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark(pub u32, pub u64);
