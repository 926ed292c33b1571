//! The commands that players give to the world, and the answers that they get.
//!
//! [`Verb`] is the single list of commands about a field. HTTP, the WebSocket, the command line, the TypeScript types and the metrics are
//! generated from it. Each [`Command`] declares its price (`funds`), its shard (`route`) and its feature level (`since`) separately and
//! without a wildcard, so a new command works everywhere or does not compile.

use crate::{
    Acorns, BuildingId, CharacterId, ChunkId, CropId, ErrandId, FeatureLevel, FieldId, Millis, PlayerName, Terrain,
    Trade,
};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

pub use crate::rejection::{EntryKind, Rejection};

/// Defines each command about a field: its description for people, its word, the word for its outcome, and its feature level.
macro_rules! verbs {
    ($(#[doc = $about:literal] $verb:ident: $word:literal, $done:literal, $since:expr;)*) => {
        /// A command about a field, without its values.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Verb {
            $(#[doc = $about] $verb,)*
        }

        impl Verb {
            /// All commands about a field.
            pub const ALL: &[Self] = &[$(Self::$verb),*];

            /// The word that players type and clients send.
            pub fn word(self) -> &'static str {
                match self { $(Self::$verb => $word),* }
            }

            /// The `outcome` that scripts see once the command has been carried out.
            pub fn done(self) -> &'static str {
                match self { $(Self::$verb => $done),* }
            }

            /// What the command does, described for people, without a full stop.
            pub fn about(self) -> &'static str {
                match self { $(Self::$verb => $about),* }.trim_ascii()
            }

            /// The feature level that the command came with.
            pub fn since(self) -> FeatureLevel {
                match self { $(Self::$verb => $since),* }
            }
        }
    };
}

verbs! {
    /// Take a free field
    Claim: "claim", "claimed", FeatureLevel::FIRST;
    /// Sow a crop on your field
    Plant: "plant", "planted", FeatureLevel::FIRST;
    /// Tend a growing crop, once: it ripens sooner
    Tend: "tend", "tended", FeatureLevel::FIRST;
    /// Bring in a ripe crop; its acorns travel to your wallet
    Harvest: "harvest", "harvested", FeatureLevel::FIRST;
    /// Put up a building
    Build: "build", "built", FeatureLevel::FIRST;
    /// Name the price of your field, or take it off the market
    Offer: "offer", "offered", FeatureLevel::FIRST;
    /// Give your field up, with all that is on it
    Abandon: "abandon", "abandoned", FeatureLevel::FIRST;
    /// Buy a field that is for sale, with all that is on it
    Buy: "buy", "bought", FeatureLevel::LEVELLED;
}

impl fmt::Display for Verb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

/// The error for a word that names no command.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no command '{}', only {}", .0, Verb::ALL.iter().map(|verb| verb.word()).collect::<Vec<_>>().join(", "))]
pub struct NotAVerb(pub String);

impl FromStr for Verb {
    type Err = NotAVerb;

    fn from_str(text: &str) -> Result<Self, NotAVerb> {
        Self::ALL.iter().copied().find(|verb| verb.word() == text).ok_or_else(|| NotAVerb(text.to_owned()))
    }
}

/// One player's command. The player's name travels beside the command, never inside it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Enter the world: the player gets a wallet with the rule book's grant. Asking again changes nothing.
    Register,
    /// Take a free, claimable field.
    Claim {
        /// Which field.
        field: FieldId,
        /// The character that shall live there.
        character: CharacterId,
    },
    /// Sow a crop on an empty field that the player owns.
    Plant {
        /// Which field.
        field: FieldId,
        /// The crop to sow.
        crop: CropId,
    },
    /// Tend a growing crop, which then ripens sooner. A crop can be tended once.
    Tend {
        /// Which field.
        field: FieldId,
    },
    /// Bring in a ripe crop; its acorns travel to the player's wallet.
    Harvest {
        /// Which field.
        field: FieldId,
    },
    /// Put up a building.
    Build {
        /// Which field.
        field: FieldId,
        /// The building to put up.
        building: BuildingId,
    },
    /// Name a price at which the field may be bought, or take the field off the market.
    Offer {
        /// Which field.
        field: FieldId,
        /// The price, or `None` for "not for sale".
        price: Option<Acorns>,
    },
    /// Give the field up, with all that is on it.
    Abandon {
        /// Which field.
        field: FieldId,
    },
    /// Buy a field from another player.
    Buy {
        /// Which field.
        field: FieldId,
        /// The most that the player agrees to pay.
        at_most: Acorns,
    },
    /// Put up a building that costs acorns.
    BuildFor {
        /// Which field.
        field: FieldId,
        /// The building to put up.
        building: BuildingId,
        /// The most that the player agrees to pay.
        at_most: Acorns,
    },
}

impl Command {
    /// Puts up a building, which costs this much.
    pub fn build(field: FieldId, building: BuildingId, costs: Acorns) -> Self {
        match costs {
            Acorns::ZERO => Self::Build { field, building },
            at_most => Self::BuildFor { field, building, at_most },
        }
    }

    /// The most that the player agrees to pay; `None` for a command that is free.
    pub fn funds(&self) -> Option<Acorns> {
        match *self {
            Self::Buy { at_most, .. } | Self::BuildFor { at_most, .. } => Some(at_most),
            Self::Register
            | Self::Claim { .. }
            | Self::Plant { .. }
            | Self::Tend { .. }
            | Self::Harvest { .. }
            | Self::Build { .. }
            | Self::Offer { .. }
            | Self::Abandon { .. } => None,
        }
    }

    /// What the command does with a field; `None` for a command about the player alone.
    pub fn verb(&self) -> Option<Verb> {
        Some(match self {
            Self::Register => return None,
            Self::Claim { .. } => Verb::Claim,
            Self::Plant { .. } => Verb::Plant,
            Self::Tend { .. } => Verb::Tend,
            Self::Harvest { .. } => Verb::Harvest,
            Self::Build { .. } | Self::BuildFor { .. } => Verb::Build,
            Self::Offer { .. } => Verb::Offer,
            Self::Abandon { .. } => Verb::Abandon,
            Self::Buy { .. } => Verb::Buy,
        })
    }

    /// The field that the command is about; `None` for a command about the player alone.
    pub fn field(&self) -> Option<FieldId> {
        match *self {
            Self::Register => None,
            Self::Claim { field, .. }
            | Self::Plant { field, .. }
            | Self::Tend { field }
            | Self::Harvest { field }
            | Self::Build { field, .. }
            | Self::Offer { field, .. }
            | Self::Abandon { field }
            | Self::Buy { field, .. }
            | Self::BuildFor { field, .. } => Some(field),
        }
    }

    /// The chunk whose shard gets the command, and which must be in memory there; `None` if the shard of the player's wallet gets it.
    pub fn chunk(&self) -> Option<ChunkId> {
        match self.route() {
            Route::Field(field) => Some(field.chunk()),
            Route::Register | Route::Errand => None,
        }
    }

    pub(crate) fn route(&self) -> Route {
        match *self {
            Self::Register => Route::Register,
            Self::Claim { field, .. }
            | Self::Plant { field, .. }
            | Self::Tend { field }
            | Self::Harvest { field }
            | Self::Build { field, .. }
            | Self::Offer { field, .. }
            | Self::Abandon { field } => Route::Field(field),
            Self::Buy { .. } | Self::BuildFor { .. } => Route::Errand,
        }
    }
}

/// Which shard gets a command, and what it does with it.
pub(crate) enum Route {
    /// The field's shard applies the command.
    Field(FieldId),
    /// The wallet's shard registers the player.
    Register,
    /// The wallet's shard escrows the command's [funds](Command::funds), and sends it to the field's shard as an [errand](crate::errand).
    Errand,
}

/// What a command did, in the past tense that answers use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Deed {
    /// `claim`
    Claimed,
    /// `plant`
    Planted,
    /// `tend`
    Tended,
    /// `harvest`, which sent this many acorns on their way.
    Harvested(Acorns),
    /// `build`
    Built,
    /// `offer`
    Offered,
    /// `abandon`
    Abandoned,
    /// `buy`, which cost this many acorns.
    Bought(Acorns),
}

impl Deed {
    /// The word that scripts see as `outcome`.
    pub fn word(self) -> &'static str {
        self.verb().done()
    }

    /// The command that was carried out.
    pub fn verb(self) -> Verb {
        match self {
            Self::Claimed => Verb::Claim,
            Self::Planted => Verb::Plant,
            Self::Tended => Verb::Tend,
            Self::Harvested(_) => Verb::Harvest,
            Self::Built => Verb::Build,
            Self::Offered => Verb::Offer,
            Self::Abandoned => Verb::Abandon,
            Self::Bought(_) => Verb::Buy,
        }
    }
}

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

/// A player, as known to the player's own shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlayerView {
    /// The player.
    pub name: PlayerName,
    /// Acorns in the wallet.
    pub acorns: Acorns,
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
    UnderWay(ErrandId),
    /// Internal: a step of a trade has succeeded. Never sent to a client.
    Agreed,
}
