//! The units of money and time, as distinct types.

use serde::{Deserialize, Serialize};
use std::fmt;

pub use primitives::Millis;

/// The world's money.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Acorns(pub u64);

impl Acorns {
    /// Nothing.
    pub const ZERO: Self = Self(0);

    /// The most that one side of a trade may give: 2^53 - 1, the highest number that JavaScript reads from JSON exactly.
    pub const MAX_TRADED: Self = Self((1 << 53) - 1);

    /// The sum, or `None` on overflow.
    pub fn checked_add(self, other: Self) -> Option<Self> {
        self.0.checked_add(other.0).map(Self)
    }

    /// The sum, saturating. The numbers in a world file are capped so low that no game comes near 2^64.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        Self(self.0.saturating_add(other.0))
    }

    /// The difference, or zero if `other` is larger.
    #[must_use]
    pub fn minus(self, other: Self) -> Self {
        Self(self.0.saturating_sub(other.0))
    }
}

impl std::iter::Sum for Acorns {
    fn sum<I: Iterator<Item = Self>>(amounts: I) -> Self {
        amounts.fold(Self::ZERO, Self::plus)
    }
}

impl fmt::Display for Acorns {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}
