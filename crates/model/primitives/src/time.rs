//! Log time: the clock that replicas agree on.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A moment on the world's clock (log time), in milliseconds since the Unix epoch; below 2^53.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Millis(pub u64);

impl Millis {
    /// The seconds since the beginning of 2026, for counters that must follow the clock in 32 bits. They stop at 2^30, in 2060, so that a
    /// wrong clock cannot use a counter up.
    #[doc(hidden)]
    pub fn epoch_seconds(self) -> u32 {
        const EPOCH_S: u64 = 1_767_225_600;
        u32::try_from((self.0 / 1_000).saturating_sub(EPOCH_S)).unwrap_or(u32::MAX).min(1 << 30)
    }

    /// This moment plus `ms`, saturating instead of wrapping.
    #[must_use]
    #[inline]
    pub fn plus(self, ms: u64) -> Self {
        Self(self.0.saturating_add(ms))
    }
}

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ms", self.0)
    }
}
