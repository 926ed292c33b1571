//! Errands: exactly-once calls from the shard of a player's wallet to another shard, and their reports.
//!
//! A wallet belongs to its player's bucket, and a field to its chunk's. A command that involves both goes to the player's shard, which
//! escrows the acorns and sends errands. The receiver runs each in a single step and reports back. Both ends keep replicated records, so
//! errands and reports may be lost, duplicated or delayed.
//!
//! * Buying or building takes one errand: the field's shard decides alone, and nothing is locked.
//! * So does a change of a player and another holder. The player's documents stay locked until the report commits or releases them.
//! * An offer first collects the versions of its fields, and is then delivered to the other player.
//! * Accepting an offer starts an atomic commit: one round of errands prepares the goods, and a second one commits or aborts.

use Chore::{
    Appraise, Camp, Change, ChangeOther, Do, End, HoldAcorns, HoldAppraised, HoldFields, Refuse, Settle, Tell,
    TellAppraised,
};
use serde::{Deserialize, Serialize};
use world::trade::{Offer, TradeState};
use world::{
    Acorns, Bucket, Cause, ChunkId, Command, ErrandId, FeatureLevel, FieldId, FieldPart, Holder, KeyHash, Millis,
    OtherPart, Outcome, PlayerName, Rejection, Shift, TradeId, WorldSeed,
};

/// A call to another shard, and the acorns that it may spend.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Errand {
    /// The errand's id.
    pub id: ErrandId,
    /// All the player's errands below this number have ended: their reports may be forgotten.
    pub floor: u64,
    /// The operation.
    pub chore: Chore,
    /// The acorns in escrow for this errand.
    pub funds: Acorns,
    /// What has caused a change, from feature level 6 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<Box<Cause>>,
}

impl Errand {
    /// The feature level that the errand came with.
    pub fn since(&self) -> FeatureLevel {
        if self.cause.is_some() { FeatureLevel::SIXTH } else { self.chore.since() }
    }

    /// The errand as it is sent at `now`. After a clock fault, two shards' log times may differ for days. So the sender replaces the
    /// deadline with its own verdict: expired, or never expiring.
    #[must_use]
    pub fn leaving(mut self, now: Millis) -> Self {
        match &mut self.chore {
            Do(_, until) | Camp(_, until) | Change(_, until) | ChangeOther(_, until) => {
                *until = if now > *until { Millis(0) } else { Millis(u64::MAX) }
            }
            Tell(_) | TellAppraised(..) | End(..) | Appraise(..) | HoldAcorns(_) | HoldFields(..)
            | HoldAppraised(..) | Settle(..) | Refuse(..) => {}
        }
        self
    }
}

/// Where an errand is run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Site {
    /// The shard of this chunk.
    Chunk(ChunkId),
    /// The shard of this player's wallet.
    Home(PlayerName),
    /// The shard of the shared documents under this key.
    Key(KeyHash),
}

impl From<Holder> for Site {
    fn from(holder: Holder) -> Self {
        match holder {
            Holder::Player(player) => Self::Home(player),
            Holder::Field(field) => Self::Chunk(field.chunk()),
            Holder::Key(key) => Self::Key(KeyHash::of(&key)),
        }
    }
}

impl Site {
    /// The bucket that the site belongs to.
    pub fn bucket(self, seed: WorldSeed) -> Bucket {
        match self {
            Self::Chunk(chunk) => Bucket::of_chunk(seed, chunk),
            Self::Home(player) => Bucket::of_player(seed, &player),
            Self::Key(hash) => hash.bucket(),
        }
    }
}

/// The operation that an errand performs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub enum Chore {
    /// Applies a command that costs acorns, unless this deadline has passed.
    Do(Command, Millis),
    /// Delivers an offer to its recipient.
    Tell(Box<Offer>),
    /// Notifies a player that an offer has ended.
    End(TradeId, PlayerName, TradeState),
    /// Prepares a trade at the offering player's wallet, by escrowing the offered acorns.
    HoldAcorns(TradeId),
    /// Prepares a trade at one chunk, by locking these fields.
    HoldFields(ChunkId, Vec<Transfer>),
    /// Commits (`true`) or aborts the intent that the errand with this number has prepared.
    Settle(Site, u64, bool),
    /// Reports the versions at which fields of one chunk are offered, and has them track their losses from now on.
    Appraise(ChunkId, Vec<Transfer>),
    /// Like [`Chore::Tell`], with the versions at which the fields are offered.
    TellAppraised(Box<Offer>, Versions),
    /// Like [`Chore::HoldFields`], unless a field has lost something since the version at which this trade offered it.
    HoldAppraised(ChunkId, Vec<Transfer>, TradeId, Versions),
    /// Like [`Chore::Do`], for a command that builds a camp. The sender has priced the camp: it costs all the funds.
    Camp(Command, Millis),
    /// Reports this rejection. No shard sends it: the receiving leader logs it in place of a chore that it has
    /// screened out (`Land::screen`).
    Refuse(Site, Rejection),
    /// Decides the field's part of a change, unless this deadline has passed.
    Change(Box<FieldPart>, Millis),
    /// The same for the part of a key, or of another player.
    ChangeOther(Box<OtherPart>, Millis),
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
    /// The feature level that the chore came with. An errand is never older than the request that it carries.
    pub fn since(&self) -> FeatureLevel {
        match self {
            Self::Do(command, _) => command.since().max(FeatureLevel::SECOND),
            Self::Tell(_) | Self::End(..) | Self::HoldAcorns(_) | Self::HoldFields(..) | Self::Settle(..) => {
                FeatureLevel::SECOND
            }
            Self::Camp(..) | Self::Appraise(..) | Self::TellAppraised(..) | Self::HoldAppraised(..) => {
                FeatureLevel::THIRD
            }
            Self::Refuse(_, rejection) => rejection.since().max(FeatureLevel::FOURTH),
            Self::Change(part, _) => part.since(),
            Self::ChangeOther(part, _) => part.since(),
        }
    }

    /// Where the chore runs.
    pub fn site(&self) -> Site {
        match self {
            Do(command, _) | Camp(command, _) => {
                Site::Chunk(command.field().expect("what costs acorns is about a field").chunk())
            }
            Change(part, _) => Site::Chunk(part.field.chunk()),
            ChangeOther(part, _) => part.holder.into(),
            Tell(offer) | TellAppraised(offer, _) => Site::Home(offer.with),
            End(_, player, _) => Site::Home(*player),
            HoldAcorns(trade) => Site::Home(trade.by),
            HoldFields(chunk, _) | Appraise(chunk, _) | HoldAppraised(chunk, ..) => Site::Chunk(*chunk),
            Settle(site, ..) | Refuse(site, _) => *site,
        }
    }

    /// Whether the chore may change land, acorns or documents that no earlier errand has locked. The standing of its players decides
    /// whether it may run.
    pub fn is_deal(&self) -> bool {
        match self {
            Do(..) | Camp(..) | Change(..) | ChangeOther(..) | HoldAcorns(_) | HoldFields(..) | HoldAppraised(..) => {
                true
            }
            Tell(_) | TellAppraised(..) | End(..) | Appraise(..) | Settle(..) | Refuse(..) => false,
        }
    }

    /// The part of a key or another player that the chore decides.
    pub fn other_part(&self) -> Option<&OtherPart> {
        if let ChangeOther(part, _) = self { Some(part) } else { None }
    }

    /// How many fields the chore lists.
    pub fn fields(&self) -> usize {
        self.offer().map_or(self.transfers().len(), |offer| offer.gives.fields.len() + offer.wants.fields.len())
    }

    /// The size of the JSON values that the chore carries.
    pub fn payload_bytes(&self) -> usize {
        if let Change(part, _) = self { part.bytes() } else { self.other_part().map_or(0, OtherPart::bytes) }
    }

    /// The command that the chore applies.
    pub fn command(&self) -> Option<&Command> {
        match self {
            Do(command, _) | Camp(command, _) => Some(command),
            Tell(_) | TellAppraised(..) | End(..) | Appraise(..) | HoldAcorns(_) | HoldFields(..)
            | HoldAppraised(..) | Settle(..) | Refuse(..) | Change(..) | ChangeOther(..) => None,
        }
    }

    /// The single field that the chore changes.
    pub fn field(&self) -> Option<FieldId> {
        if let Change(part, _) = self { Some(part.field) } else { self.command()?.field() }
    }

    /// The offer that the chore delivers.
    pub fn offer(&self) -> Option<&Offer> {
        match self {
            Tell(offer) | TellAppraised(offer, _) => Some(offer),
            Do(..) | Camp(..) | End(..) | Appraise(..) | HoldAcorns(_) | HoldFields(..) | HoldAppraised(..)
            | Settle(..) | Refuse(..) | Change(..) | ChangeOther(..) => None,
        }
    }

    /// The fields that the chore appraises or prepares.
    pub fn transfers(&self) -> &[Transfer] {
        match self {
            HoldFields(_, fields) | Appraise(_, fields) | HoldAppraised(_, fields, ..) => fields,
            Do(..) | Camp(..) | Tell(_) | TellAppraised(..) | End(..) | HoldAcorns(_) | Settle(..) | Refuse(..)
            | Change(..) | ChangeOther(..) => &[],
        }
    }

    /// The chunk that must be in memory before the chore runs.
    pub fn chunk(&self) -> Option<ChunkId> {
        match self.site() {
            Site::Chunk(chunk) => Some(chunk),
            Site::Home(_) | Site::Key(_) => None,
        }
    }
}

/// The reply to an errand.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The errand.
    pub id: ErrandId,
    /// The errand's result.
    pub outcome: Outcome,
    /// How many of the escrowed acorns were spent.
    pub spent: Acorns,
    /// What [`Chore::Appraise`] has found. Omitted for other chores, so that feature level 2 reads their reports.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub versions: Versions,
}

impl Report {
    /// The feature level that the report came with.
    pub fn since(&self) -> FeatureLevel {
        let form = if self.versions.is_empty() { FeatureLevel::SECOND } else { FeatureLevel::THIRD };
        form.max(self.outcome.since())
    }

    /// The report of any chore but an appraisal.
    pub fn new(id: ErrandId, outcome: Outcome, spent: Acorns) -> Self {
        Self { id, outcome, spent, versions: Vec::new() }
    }

    /// Whether something waits until the report is applied: an offer's next errand, or the player's part of a change.
    pub fn is_awaited(&self) -> bool {
        !self.versions.is_empty() || matches!(self.outcome, Outcome::Changed(_))
    }
}

/// The bucket that pays, and the player who is paid. A debt has at most one payment in flight.
pub type Debt = (Bucket, PlayerName);

/// The effects of running an errand at its receiver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Run {
    /// The reply for the sender.
    pub report: Report,
    /// The fields that this run has changed, each with its change of owner. Empty for a duplicate.
    pub changes: Vec<(FieldId, Option<Shift>)>,
    /// The payment that has become due.
    pub owes: Option<Debt>,
    /// The errand that the run has begun for a player of this land.
    pub begun: Option<ErrandId>,
}

/// The effects of an errand's report at its sender.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Concluded {
    /// If this completes a command: the requester, the errand that the requester waits on, the outcome, and the log positions that decided
    /// it.
    pub ended: Option<(Asker, ErrandId, Outcome, Vec<Mark>)>,
    /// The first of the follow-up errands.
    pub begun: Option<ErrandId>,
    /// The payment that has become due.
    pub owes: Option<Debt>,
}

/// The client and request number of a command; opaque to this crate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Asker(pub u128, pub u64);

/// The shard and slot that produced a report; opaque to this crate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark(pub u32, pub u64);

#[cfg(test)]
mod tests {
    use super::*;
    use world::{BuildingId, Verb};

    #[test]
    fn a_paid_request_and_its_errand_have_the_level_of_the_request() {
        let (field, at_most) = (FieldId::new(1, 2).unwrap(), Acorns(5));
        let build = |costs| Command::build(field, BuildingId(0), Acorns(costs));
        assert_eq!([build(0).since(), build(5).since()], [Verb::Build.since(), FeatureLevel::SECOND]);
        let buy = Command::Buy { field, at_most, version: None };
        assert_eq!([buy.since(), Chore::Do(buy, Millis(0)).since()], [Verb::Buy.since(); 2]);
        let purchase = Command::Buy { field, at_most, version: Some(1) };
        assert_eq!([purchase.since(), Chore::Do(purchase, Millis(0)).since()], [FeatureLevel::THIRD; 2]);
    }
}
