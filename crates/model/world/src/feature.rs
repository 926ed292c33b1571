//! The [`FeatureLevel`] of each outcome.
//!
//! Every format that is stored or sent has a *gate*, a function `since` that names the level it came with. Each gate
//! names every variant, so a new variant does not compile until it has a level. Commands and rejections have their
//! levels in their declarations. The tests in `tools/formats` compare the formats with those that
//! earlier levels wrote.

use crate::{CallAnswer, Outcome};

pub use primitives::FeatureLevel;

impl CallAnswer {
    pub(crate) fn since(&self) -> FeatureLevel {
        let own = match self {
            Self::Done(..) | Self::Refused | Self::Missing => FeatureLevel::FOURTH,
            Self::Attempt(..) => FeatureLevel::FIFTH,
            Self::Repeat(..) => FeatureLevel::SEVENTH,
        };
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
