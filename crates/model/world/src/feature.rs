//! The [`FeatureLevel`] of each outcome.
//!
//! Every format that is stored or sent has a *gate*, a function `since` that names the level it came with. Each gate
//! names every variant, so a new variant does not compile until it has a level. The players' commands have their levels
//! in their declarations (`command/declarations.rs`). The tests in `tools/formats` compare the formats with those that
//! earlier levels wrote.

use crate::rules::logic::HolderKind;
use crate::{CallAnswer, Outcome, Rejection};

pub use primitives::FeatureLevel;

impl CallAnswer {
    pub(crate) fn since(&self) -> FeatureLevel {
        let own = if matches!(self, Self::Attempt(..)) { FeatureLevel::FIFTH } else { FeatureLevel::FOURTH };
        self.content().map_or(own, |(_, change)| change.since().max(own))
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
            Self::Posted(_) | Self::LineReported => FeatureLevel::SIXTH,
            Self::Trade(_) | Self::UnderWay(_) | Self::Agreed => FeatureLevel::SECOND,
        }
    }
}

impl Rejection {
    /// The feature level that the rejection came with.
    pub fn since(&self) -> FeatureLevel {
        match self {
            Self::NoSuchChannel { .. }
            | Self::ChannelForbidden { .. }
            | Self::LineTooLarge { .. }
            | Self::NoSuchLine { .. }
            | Self::NotAnInteger { .. }
            | Self::OutOfRange { .. }
            | Self::WalletFull { .. }
            | Self::AuthorBlocked { .. } => FeatureLevel::SIXTH,
            Self::NoSuchCollection { on: HolderKind::Key, .. }
            | Self::Unreached
            | Self::SamePlayer { .. }
            | Self::PlayerSuspended { .. }
            | Self::BoostTooHigh { .. }
            | Self::Retry => FeatureLevel::FIFTH,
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
            | Self::OddTrade(_) => FeatureLevel::SECOND,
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
