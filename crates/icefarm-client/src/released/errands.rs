//! The errands of the server's state machine, which releases exported.

use super::commands::{Command, Outcome, Purchase};
use super::convert::{Downgrade, Upgrade, mirror};
use intershard::{Asker, Chore as Current, Debt, Mark, Site, Transfer, Versions};
use serde::{Deserialize, Serialize};
use world::{Acorns, ChunkId, ErrandId, FeatureLevel, FieldId, Millis, Offer, PlayerName, Shift, TradeId, TradeState};

/// The operation that an errand performs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Chore {
    Do(Command, Millis),
    Tell(Box<Offer>),
    End(TradeId, PlayerName, TradeState),
    HoldAcorns(TradeId),
    HoldFields(ChunkId, Vec<Transfer>),
    Settle(Site, u64, bool),
    Buy(Purchase, Millis),
    Appraise(ChunkId, Vec<Transfer>),
    TellAppraised(Box<Offer>, Versions),
    HoldAppraised(ChunkId, Vec<Transfer>, TradeId, Versions),
    Camp(Command, Millis),
}

impl From<Chore> for Current {
    fn from(chore: Chore) -> Self {
        match chore {
            Chore::Do(command, until) => Self::Do(command.into(), until),
            Chore::Buy(command, until) => Self::Do(command.into(), until),
            Chore::Camp(command, until) => Self::Camp(command.into(), until),
            Chore::Tell(offer) => Self::Tell(offer),
            Chore::End(trade, player, state) => Self::End(trade, player, state),
            Chore::HoldAcorns(trade) => Self::HoldAcorns(trade),
            Chore::HoldFields(chunk, fields) => Self::HoldFields(chunk, fields),
            Chore::Settle(site, prepare, commits) => Self::Settle(site, prepare, commits),
            Chore::Appraise(chunk, fields) => Self::Appraise(chunk, fields),
            Chore::TellAppraised(offer, versions) => Self::TellAppraised(offer, versions),
            Chore::HoldAppraised(chunk, fields, trade, versions) => Self::HoldAppraised(chunk, fields, trade, versions),
        }
    }
}

impl Upgrade<Current> for Chore {
    fn upgrade(self) -> Current {
        self.into()
    }
}

impl Downgrade<Current> for Chore {
    fn downgrade(current: Current) -> Option<Self> {
        Some(match current {
            Current::Do(world::Command::Buy { field, at_most, version: Some(version) }, until) => {
                Self::Buy(Purchase { field, at_most, version }, until)
            }
            Current::Do(command, until) => Self::Do(Command::downgrade(command)?, until),
            Current::Camp(command, until) => Self::Camp(Command::downgrade(command)?, until),
            Current::Tell(offer) => Self::Tell(offer),
            Current::End(trade, player, state) => Self::End(trade, player, state),
            Current::HoldAcorns(trade) => Self::HoldAcorns(trade),
            Current::HoldFields(chunk, fields) => Self::HoldFields(chunk, fields),
            Current::Settle(site, prepare, commits) => Self::Settle(site, prepare, commits),
            Current::Appraise(chunk, fields) => Self::Appraise(chunk, fields),
            Current::TellAppraised(offer, versions) => Self::TellAppraised(offer, versions),
            Current::HoldAppraised(chunk, fields, trade, versions) => {
                Self::HoldAppraised(chunk, fields, trade, versions)
            }
            Current::Refuse(..) | Current::Change(..) | Current::ChangeOther(..) => return None,
        })
    }
}

impl Chore {
    pub fn site(&self) -> Site {
        Current::from(self.clone()).site()
    }

    pub fn fields(&self) -> usize {
        Current::from(self.clone()).fields()
    }

    pub fn chunk(&self) -> Option<ChunkId> {
        Current::from(self.clone()).chunk()
    }

    pub fn since(&self) -> FeatureLevel {
        Current::from(self.clone()).since()
    }

    pub fn command(&self) -> Option<Command> {
        match self {
            Self::Do(command, _) | Self::Camp(command, _) => Some(*command),
            Self::Buy(purchase, _) => Some(purchase.command()),
            _ => None,
        }
    }

    pub fn offer(&self) -> Option<&Offer> {
        if let Self::Tell(offer) | Self::TellAppraised(offer, _) = self { Some(offer) } else { None }
    }

    pub fn transfers(&self) -> &[Transfer] {
        match self {
            Self::HoldFields(_, fields) | Self::Appraise(_, fields) | Self::HoldAppraised(_, fields, ..) => fields,
            _ => &[],
        }
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub struct Errand <- intershard::Errand {
        id: ErrandId, floor: u64, chore: Chore, funds: Acorns,
    }
}

impl From<Errand> for intershard::Errand {
    fn from(Errand { id, floor, chore, funds }: Errand) -> Self {
        Self { id, floor, chore: chore.into(), funds, cause: None }
    }
}

impl Errand {
    #[must_use]
    pub fn leaving(self, now: Millis) -> Self {
        Self::downgrade(intershard::Errand::from(self).leaving(now)).expect("only the deadline changes")
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub struct Report <-> intershard::Report {
        id: ErrandId, outcome: Outcome, spent: Acorns,
        #[serde(default, skip_serializing_if = "Vec::is_empty")] versions: Versions,
    }
}

impl Report {
    pub fn since(&self) -> FeatureLevel {
        intershard::Report::from(self.clone()).since()
    }

    pub fn new(id: ErrandId, outcome: Outcome, spent: Acorns) -> Self {
        Self { id, outcome, spent, versions: Vec::new() }
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Run <- intershard::Run {
        report: Report, changes: Vec<(FieldId, Option<Shift>)>, owes: Option<Debt>, begun: Option<ErrandId>,
    }
}

mirror! {
    #[derive(Clone, Debug, Default, PartialEq, Eq)]
    pub struct Concluded <- intershard::Concluded {
        ended: Option<(Asker, ErrandId, Outcome, Vec<Mark>)>, begun: Option<ErrandId>, owes: Option<Debt>,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Decided <- land::Decided {
        waited: ErrandId, outcome: Outcome, marks: Vec<Mark>, hand_overs: Vec<Errand>,
    }
}
