//! Who submits tickets whose client ids a player can choose.

use primitives::FeatureLevel;

/// Who has submitted a ticket with a client id that its player can choose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Submitter {
    /// The player's own connection.
    Player,
    /// A gateway.
    Gateway,
}

impl Submitter {
    pub(crate) const ALL: [Self; 2] = [Self::Player, Self::Gateway];

    /// The feature level from which its client ids are scoped.
    pub fn scoped_since(self) -> FeatureLevel {
        match self {
            Self::Player => FeatureLevel::FIFTH,
            Self::Gateway => FeatureLevel::SIXTH,
        }
    }
}
