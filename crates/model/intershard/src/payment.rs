//! Payments from the bucket in which acorns were earned to the player's wallet.

use serde::{Deserialize, Serialize};
use world::progress::Tally;
use world::{Acorns, Bucket, PlayerName};

/// A payment in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Payment {
    /// The bucket of the land that earned it.
    pub from: Bucket,
    /// The player whose wallet it goes to.
    pub player: PlayerName,
    /// Rises with each payment from this bucket to this player. It is never 0.
    pub seq: u64,
    /// How many acorns.
    pub amount: Acorns,
    /// What the payment adds to the player's progress. Only a world with mechanics has any, and all its nodes read feature level 3.
    #[serde(default, skip_serializing_if = "Tally::is_empty")]
    pub tally: Tally,
}

impl Payment {
    /// A payment of acorns alone.
    pub fn new(from: Bucket, player: PlayerName, seq: u64, amount: Acorns) -> Self {
        Self { from, player, seq, amount, tally: Tally::NONE }
    }
}

/// What one bucket owes a player at some moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Due {
    /// The bucket.
    pub from: Bucket,
    /// The number of the payment in flight.
    pub seq: u64,
    /// How many acorns that payment has.
    pub in_flight: Acorns,
    /// How many the next one will have.
    pub accruing: Acorns,
}
