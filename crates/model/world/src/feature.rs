//! The [`FeatureLevel`] of each command, errand and outcome.
//!
//! Every format that is stored or sent has a *gate*, a function `since` that names the level it came with. Each gate
//! names every variant, so a new variant does not compile until it has a level. The players' commands have their levels
//! in the table of verbs (`command/verbs.rs`). The shard's tests (`shard/src/formats.rs`) compare the formats with those that
//! earlier levels wrote.

use crate::action::ActionOutcome;
use crate::errand::{Chore, Report};
use crate::journal::JournalEntry;
use crate::{Command, Outcome, Rejection, Verb};

pub use primitives::FeatureLevel;

impl Command {
    /// The feature level that the command came with.
    pub fn since(&self) -> FeatureLevel {
        match self {
            Self::Build { at_most: Some(_), .. } | Self::Trade(_) => FeatureLevel::LEVELLED,
            Self::Buy { version: Some(_), .. } => FeatureLevel::THIRD,
            Self::Register => FeatureLevel::FIRST,
            Self::Edit(_) | Self::Call(_) => FeatureLevel::FOURTH,
            // A command that is neither above nor in the table must not reach older programs.
            _ => self.verb().map_or(FeatureLevel::NEWEST, Verb::since),
        }
    }
}

impl Chore {
    /// The feature level that the chore came with. An errand is never older than the request that it carries.
    pub fn since(&self) -> FeatureLevel {
        match self {
            Self::Do(command, _) => command.since().max(FeatureLevel::LEVELLED),
            Self::Tell(_) | Self::End(..) | Self::HoldAcorns(_) | Self::HoldFields(..) | Self::Settle(..) => {
                FeatureLevel::LEVELLED
            }
            Self::Camp(..) | Self::Appraise(..) | Self::TellAppraised(..) | Self::HoldAppraised(..) => {
                FeatureLevel::THIRD
            }
            Self::Refuse(..) | Self::Change(..) => FeatureLevel::FOURTH,
        }
    }
}

impl Report {
    /// The feature level that the report came with.
    pub fn since(&self) -> FeatureLevel {
        let form = if self.versions.is_empty() { FeatureLevel::LEVELLED } else { FeatureLevel::THIRD };
        form.max(self.outcome.since())
    }
}

impl Outcome {
    /// The feature level that the outcome came with.
    pub fn since(&self) -> FeatureLevel {
        match self {
            Self::Done { deed, .. } => deed.verb().since(),
            Self::Rejected(rejection) => rejection.since(),
            Self::Registered { .. } => FeatureLevel::FIRST,
            Self::Changed(_) => FeatureLevel::FOURTH,
            Self::Trade(_) | Self::UnderWay(_) | Self::Agreed => FeatureLevel::LEVELLED,
        }
    }
}

impl ActionOutcome {
    /// The feature level that the outcome came with.
    pub fn since(&self) -> FeatureLevel {
        match self {
            Self::Standing(standing) if !standing.terms.is_empty() => FeatureLevel::FOURTH,
            Self::Progress(progress) => progress.since(),
            Self::Charged(..) | Self::Removed(_) | Self::Changed(_) | Self::UnderWay(_) => FeatureLevel::FOURTH,
            Self::Wallet(_)
            | Self::Field(..)
            | Self::Standing(_)
            | Self::Enrolled(_)
            | Self::Bound(_)
            | Self::Pending
            | Self::Done => FeatureLevel::THIRD,
        }
    }
}

impl JournalEntry {
    /// The feature level that the entry came with. A later rejection occurs only with a later action.
    pub fn since(&self) -> FeatureLevel {
        self.outcome.iter().map(ActionOutcome::since).fold(self.request.action.since(), Ord::max)
    }
}

impl Rejection {
    fn since(&self) -> FeatureLevel {
        match self {
            Self::AlreadyOwned { .. }
            | Self::NotClaimable { .. }
            | Self::TooManyInChunk { .. }
            | Self::NotOwner { .. }
            | Self::AlreadyPlanted { .. }
            | Self::NothingPlanted { .. }
            | Self::AlreadyTended { .. }
            | Self::NotRipe { .. }
            | Self::Ripe { .. }
            | Self::WrongTerrain { .. }
            | Self::AlreadyBuilt { .. }
            | Self::Unknown { .. }
            | Self::PriceTooHigh { .. } => FeatureLevel::FIRST,
            Self::NotForSale { .. }
            | Self::CostsMore { .. }
            | Self::TooFewAcorns { .. }
            | Self::TooManyErrands { .. }
            | Self::NoSuchPlayer { .. }
            | Self::NoSuchTrade { .. }
            | Self::TradeEnded { .. }
            | Self::TooLate { .. }
            | Self::BeingTraded { .. }
            | Self::Unanswered { .. }
            | Self::TooManyTrades { .. }
            | Self::OddTrade(_) => FeatureLevel::LEVELLED,
            Self::NoCamp { .. }
            | Self::Reserved { .. }
            | Self::CampStays { .. }
            | Self::TooManyCamps { .. }
            | Self::Locked { .. }
            | Self::Retired { .. }
            | Self::StartingAcorns { .. }
            | Self::Blocked { .. }
            | Self::SaleSuspended { .. }
            | Self::OfferSuspended { .. }
            | Self::NoSuchCollection { .. }
            | Self::Forbidden { .. }
            | Self::DocumentTooLarge { .. }
            | Self::StaleVersion { .. }
            | Self::Busy { .. }
            | Self::GrantTooHigh { .. }
            | Self::Refused
            | Self::GuardSilent
            | Self::NoVerdict
            | Self::NeedsBuilding { .. }
            | Self::StaleField { .. }
            | Self::FieldChanged { .. } => FeatureLevel::FOURTH,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Acorns, BuildingId, FieldId, Millis};

    #[test]
    fn a_paid_request_and_its_errand_have_the_level_of_the_request() {
        let (field, at_most) = (FieldId::new(1, 2).unwrap(), Acorns(5));
        let build = |costs| Command::build(field, BuildingId(0), Acorns(costs));
        assert_eq!([build(0).since(), build(5).since()], [Verb::Build.since(), FeatureLevel::LEVELLED]);
        let buy = Command::Buy { field, at_most, version: None };
        assert_eq!([buy.since(), Chore::Do(buy, Millis(0)).since()], [Verb::Buy.since(); 2]);
        let purchase = Command::Buy { field, at_most, version: Some(1) };
        assert_eq!([purchase.since(), Chore::Do(purchase, Millis(0)).since()], [FeatureLevel::THIRD; 2]);
    }
}
