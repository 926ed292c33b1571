//! From feature level 5, idle payables and the tombstones of the estate index expire after a week.
//!
//! They age by the [journal's ticks](super::journal), so a wrong clock or an outage expires nothing. Each hour ages a 24th of them by a
//! day, which spreads the rewriting of their pages.

use serde::{Deserialize, Serialize};

const HOURS_PER_DAY: u64 = 24;

/// The days for which a record has not changed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct IdleDays(u8);

impl IdleDays {
    const MAX: u8 = 7;

    /// The age one day later; `None` if the record has then expired.
    pub fn next(self) -> Option<Self> {
        (self.0 < Self::MAX).then(|| Self(self.0 + 1))
    }
}

/// The hours that one log item counts.
#[derive(Clone, Copy, Debug)]
pub struct ExpiryPass {
    pub hours: u64,
    /// The count of ticks after them.
    pub ticks: u64,
}

impl ExpiryPass {
    /// Whether a day has passed for the record with this bucket or chunk number.
    pub fn reaches(self, number: impl Into<u64>) -> bool {
        (self.ticks % HOURS_PER_DAY + number.into()) % HOURS_PER_DAY < self.hours
    }
}
