//! A purchase on the condition that the field is still as the buyer saw it.

use crate::{Acorns, Command, FeatureLevel, FieldId, Rejection};
use serde::{Deserialize, Serialize};

/// Buys a field like [`Command::Buy`], but only at one [version](crate::FieldView::version).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Purchase {
    /// Which field.
    pub field: FieldId,
    /// The most that the player agrees to pay.
    pub at_most: Acorns,
    /// The version of the field that the player saw.
    pub version: u32,
}

impl Purchase {
    /// A purchase of `field` at `version`, for at most `at_most`.
    pub fn new(field: FieldId, at_most: Acorns, version: u32) -> Self {
        Self { field, at_most, version }
    }

    /// The same purchase without its condition.
    pub fn command(&self) -> Command {
        Command::Buy { field: self.field, at_most: self.at_most }
    }

    /// The feature level that introduced this request.
    pub fn since(&self) -> FeatureLevel {
        FeatureLevel::THIRD
    }

    /// Whether `rejection`, an answer to this purchase, says that the field has another version.
    ///
    /// [`Rejection`] cannot gain a variant, so that refusal is a [`Rejection::CostsMore`] whose price is within `at_most`. No other refusal
    /// of a purchase has that form.
    pub fn is_outdated(&self, rejection: &Rejection) -> bool {
        matches!(*rejection, Rejection::CostsMore { price, .. } if price <= self.at_most)
    }
}
