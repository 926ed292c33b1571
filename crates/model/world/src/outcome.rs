//! The outcomes of commands, and the views of fields and players in them.

use crate::channel::Stamp;
use crate::{
    Acorns, BuildingId, Changed, CharacterId, CropId, Deed, FieldId, Millis, PlayerName, Rejection, Terrain, Trade,
};
use serde::{Deserialize, Serialize};

/// A field as clients see it. The names of characters, crops and buildings are in the rule book.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FieldView {
    /// Which field.
    pub field: FieldId,
    /// Its terrain.
    pub terrain: Terrain,
    /// The player who owns the field.
    pub owner: Option<PlayerName>,
    /// The character that lives there.
    pub character: Option<CharacterId>,
    /// The crop that grows there.
    pub crop: Option<CropView>,
    /// The buildings on the field, in the order in which they were built.
    pub structures: Vec<BuildingId>,
    /// The price that the owner asks for the field.
    pub price: Option<Acorns>,
    /// The number of changes that this field has seen; 0 for untouched land.
    pub version: u32,
}

/// A crop as clients see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CropView {
    /// The kind of crop.
    pub crop: CropId,
    /// When the crop was sown.
    pub planted: Millis,
    /// When the crop may be harvested.
    pub ripe: Millis,
}

/// A player's wallet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlayerView {
    /// The player.
    pub name: PlayerName,
    /// Acorns in the wallet.
    pub acorns: Acorns,
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Outcome {
    /// The command was carried out.
    Done {
        /// What the command did.
        deed: Deed,
        /// The field afterwards.
        field: FieldView,
    },
    /// The player is in the world.
    Registered {
        /// The player.
        player: PlayerView,
        /// Whether this command brought the player into the world.
        new: bool,
    },
    /// The rules rejected the command, and nothing changed.
    Rejected(Rejection),
    /// A trade was offered, carried out, declined or withdrawn.
    Trade(Box<Trade>),
    /// Internal: an errand has begun, and its report will carry the outcome. Never sent to a client.
    #[doc(hidden)]
    UnderWay(ErrandId),
    /// Internal: a step of a trade has succeeded. Never sent to a client.
    #[doc(hidden)]
    Agreed,
    /// A change has taken effect.
    Changed(Box<Changed>),
    /// A line was appended to a channel.
    Posted(Stamp),
    /// A line has been reported, now or earlier.
    LineReported,
}

/// Identifies a step of a command that takes several.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ErrandId {
    /// The player on whose behalf the errand runs.
    pub player: PlayerName,
    /// The player's sequence number, from 1.
    pub number: u64,
}
