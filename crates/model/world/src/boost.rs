//! Boosts: what a studio's [changes](crate::change) add to a crop.

use crate::Acorns;
use serde::{Deserialize, Serialize};

/// Shortens a crop's growth, or raises its yield. The boosts of one crop add up, to at most the world's `[boosts]`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Boost {
    /// The crop ripens sooner by this percentage of its `ripens_after`.
    pub ripening: u16,
    /// The harvest brings this many percent more.
    pub harvest: u16,
}

impl Boost {
    /// The highest limits that a world may set.
    pub const MAX: Self = Self { ripening: 100, harvest: 1_000 };

    /// Whether it changes nothing.
    #[inline]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The sum with `more`, or else what is left up to `max`.
    pub(crate) fn add_within(self, more: Self, max: Self) -> Result<Self, Self> {
        let left = Self {
            ripening: max.ripening.saturating_sub(self.ripening),
            harvest: max.harvest.saturating_sub(self.harvest),
        };
        if more.ripening > left.ripening || more.harvest > left.harvest {
            return Err(left);
        }
        Ok(Self { ripening: self.ripening + more.ripening, harvest: self.harvest + more.harvest })
    }

    /// The milliseconds that it saves of a crop's whole growth.
    pub(crate) fn saved_ms(self, ripens_after_ms: u32) -> u32 {
        u32::try_from((u64::from(ripens_after_ms) * u64::from(self.ripening)).div_ceil(100)).unwrap_or(u32::MAX)
    }

    /// A harvest of `amount` with the boost.
    #[inline]
    pub(crate) fn raise(self, amount: Acorns) -> Acorns {
        Acorns(amount.0.saturating_add(amount.0.saturating_mul(self.harvest.into()) / 100))
    }
}
