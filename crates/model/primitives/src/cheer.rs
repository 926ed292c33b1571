//! Cheers, the game's update-anywhere data.

use crate::{FieldId, PlayerName};
use serde::{Deserialize, Serialize};

/// A player's cheer for a field. Cheers form a grow-only set, so a repeat changes nothing and needs no idempotency key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cheer {
    /// The field.
    pub field: FieldId,
    /// The player who cheers.
    pub player: PlayerName,
}
