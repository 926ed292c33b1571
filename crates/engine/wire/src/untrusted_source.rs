//! The sources of client ids that a player can choose.

use serde::{Deserialize, Serialize};
use world::FeatureLevel;

/// Where a client id comes from that its player can choose, and that must therefore be scoped by player.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum UntrustedSource {
    /// The player's own connection.
    Player,
    /// A gateway.
    Gateway,
}

impl UntrustedSource {
    /// Both sources.
    pub const ALL: [Self; 2] = [Self::Player, Self::Gateway];

    /// The feature level from which its client ids are scoped.
    pub fn scoped_since(self) -> FeatureLevel {
        match self {
            Self::Player => FeatureLevel::FIFTH,
            Self::Gateway => FeatureLevel::SIXTH,
        }
    }
}
