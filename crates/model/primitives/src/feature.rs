//! Feature levels: what every node of a cluster can read.
//!
//! Nodes are upgraded one by one, and may be downgraded again, so programs of different versions apply the same log and
//! read each other's messages. A cluster therefore has a *feature level*, a number that is raised once every node can
//! read the formats that belong to it. The level decides which formats may be written and sent, never which ones a
//! program understands: a program still reads everything that any earlier level wrote, and still treats it as it was
//! treated then.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A feature level: the number that stands for what every node of a cluster can read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FeatureLevel(pub u32);

impl FeatureLevel {
    /// The level of the first release.
    pub const FIRST: Self = Self(1);
    /// From this level on, a shard's log states its level, and nodes tell each other which program they run.
    pub const SECOND: Self = Self(2);
    /// From this level on, the directory records the world's id, the nodes' keys and the policy.
    pub const THIRD: Self = Self(3);
    /// From this level on, all shards follow the one whose log time is furthest ahead.
    pub const FOURTH: Self = Self(4);
    /// From this level on, nodes know each process that runs beside them, and its settings.
    pub const FIFTH: Self = Self(5);
    /// From this level on, pages of any size travel in fragments.
    pub const SIXTH: Self = Self(6);
    /// From this level on, leaders erase the lines that no reader may see.
    pub const SEVENTH: Self = Self(7);
    /// The newest level that this program knows.
    pub const NEWEST: Self = Self::SEVENTH;
    /// The released name of [`Self::SECOND`].
    #[doc(hidden)]
    pub const LEVELLED: Self = Self::SECOND;

    /// The first version of the program that reads this level.
    pub fn first_version(self) -> &'static str {
        match self {
            Self::FIRST => "0.1.0",
            Self::SECOND => "0.2.0",
            Self::THIRD => "0.3.0",
            Self::FOURTH => "0.4.0",
            Self::FIFTH => "0.5.0",
            Self::SIXTH => "0.6.0",
            _ => "0.7.0",
        }
    }
}

/// Data that states no level comes from the first release.
impl Default for FeatureLevel {
    fn default() -> Self {
        Self::FIRST
    }
}

impl fmt::Display for FeatureLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
