//! Log time: the clock that replicas agree on.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A moment on the world's clock (log time), in milliseconds since the Unix epoch; below 2^53.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Millis(pub u64);

impl Millis {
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
