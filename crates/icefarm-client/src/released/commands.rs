//! Commands, their outcomes and their rejections.

use super::convert::{Downgrade, mirror};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;
use world::trade::Odd;
use world::{
    Acorns, BuildingId, CharacterId, ChunkId, CropId, EntryKind, ErrandId, EventKind, FeatureLevel, FieldId, FieldView,
    Goods, Millis, PlayerName, PlayerView, Terrain, Trade, TradeId, TradeState,
};

/// One player's command. The player's name travels beside the command, never inside it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    Register,
    Claim { field: FieldId, character: CharacterId },
    Plant { field: FieldId, crop: CropId },
    Tend { field: FieldId },
    Harvest { field: FieldId },
    Build { field: FieldId, building: BuildingId },
    Offer { field: FieldId, price: Option<Acorns> },
    Abandon { field: FieldId },
    Buy { field: FieldId, at_most: Acorns },
    BuildFor { field: FieldId, building: BuildingId, at_most: Acorns },
}

impl From<Command> for world::Command {
    fn from(command: Command) -> Self {
        match command {
            Command::Register => Self::Register,
            Command::Claim { field, character } => Self::Claim { field, character },
            Command::Plant { field, crop } => Self::Plant { field, crop },
            Command::Tend { field } => Self::Tend { field },
            Command::Harvest { field } => Self::Harvest { field },
            Command::Offer { field, price } => Self::Offer { field, price },
            Command::Abandon { field } => Self::Abandon { field },
            Command::Build { field, building } => Self::Build { field, building, at_most: None },
            Command::BuildFor { field, building, at_most } => Self::Build { field, building, at_most: Some(at_most) },
            Command::Buy { field, at_most } => Self::Buy { field, at_most, version: None },
        }
    }
}

impl Downgrade<world::Command> for Command {
    fn downgrade(current: world::Command) -> Option<Self> {
        Some(match current {
            world::Command::Register => Self::Register,
            world::Command::Claim { field, character } => Self::Claim { field, character },
            world::Command::Plant { field, crop } => Self::Plant { field, crop },
            world::Command::Tend { field } => Self::Tend { field },
            world::Command::Harvest { field } => Self::Harvest { field },
            world::Command::Offer { field, price } => Self::Offer { field, price },
            world::Command::Abandon { field } => Self::Abandon { field },
            world::Command::Build { field, building, at_most: None } => Self::Build { field, building },
            world::Command::Build { field, building, at_most: Some(at_most) } => {
                Self::BuildFor { field, building, at_most }
            }
            world::Command::Buy { field, at_most, version: None } => Self::Buy { field, at_most },
            _ => return None,
        })
    }
}

impl Command {
    pub fn funds(&self) -> Option<Acorns> {
        world::Command::from(*self).funds()
    }

    pub fn field(&self) -> Option<FieldId> {
        world::Command::from(*self).field()
    }

    pub fn chunk(&self) -> Option<ChunkId> {
        world::Command::from(*self).chunk()
    }

    pub fn since(&self) -> FeatureLevel {
        world::Command::from(*self).since()
    }

    pub fn verb(&self) -> Option<Verb> {
        world::Command::from(*self).verb().and_then(Verb::downgrade)
    }

    pub fn build(field: FieldId, building: BuildingId, costs: Acorns) -> Self {
        match costs {
            Acorns::ZERO => Self::Build { field, building },
            at_most => Self::BuildFor { field, building, at_most },
        }
    }
}

/// Buys a field like [`Command::Buy`], but only at one [version](crate::FieldView::version).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Purchase {
    pub field: FieldId,
    pub at_most: Acorns,
    pub version: u32,
}

impl Purchase {
    pub fn new(field: FieldId, at_most: Acorns, version: u32) -> Self {
        Self { field, at_most, version }
    }

    pub fn command(&self) -> Command {
        Command::Buy { field: self.field, at_most: self.at_most }
    }

    pub fn since(&self) -> FeatureLevel {
        FeatureLevel::THIRD
    }

    pub fn is_outdated(&self, rejection: &Rejection) -> bool {
        matches!(*rejection, Rejection::CostsMore { price, .. } if price <= self.at_most)
    }
}

impl From<Purchase> for world::Command {
    fn from(Purchase { field, at_most, version }: Purchase) -> Self {
        Self::Buy { field, at_most, version: Some(version) }
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum Bargain <-> world::Bargain {
        Offer { with: PlayerName, gives: Goods, wants: Goods, for_ms: u64 }, Accept(a: TradeId), Decline(a: TradeId),
    }
}

impl Bargain {
    pub fn is_too_much(&self) -> bool {
        world::Bargain::from(self.clone()).is_too_much()
    }

    pub fn has_too_many_acorns(&self) -> bool {
        world::Bargain::from(self.clone()).has_too_many_acorns()
    }
}

mirror! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Verb <-> world::Verb { Claim, Plant, Tend, Harvest, Build, Offer, Abandon, Buy, }
}

impl Verb {
    pub const ALL: &[Self] =
        &[Self::Claim, Self::Plant, Self::Tend, Self::Harvest, Self::Build, Self::Offer, Self::Abandon, Self::Buy];

    pub fn word(self) -> &'static str {
        world::Verb::from(self).word()
    }

    pub fn done(self) -> &'static str {
        world::Verb::from(self).done()
    }

    pub fn about(self) -> &'static str {
        world::Verb::from(self).about()
    }

    pub fn since(self) -> FeatureLevel {
        world::Verb::from(self).since()
    }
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

mirror! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum Deed <-> world::Deed {
        Claimed, Planted, Tended, Harvested(a: Acorns), Built, Offered, Abandoned, Bought(a: Acorns),
    }
}

impl Deed {
    pub fn word(self) -> &'static str {
        world::Deed::from(self).word()
    }

    pub fn verb(self) -> Verb {
        Verb::downgrade(world::Deed::from(self).verb()).expect("a released deed has a released verb")
    }
}

impl From<Deed> for EventKind {
    fn from(deed: Deed) -> Self {
        world::Deed::from(deed).verb().event()
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum Outcome <-> world::Outcome {
        Done { deed: Deed, field: FieldView }, Registered { player: PlayerView, new: bool }, Rejected(a: Rejection),
        Trade(a: Box<Trade>), UnderWay(a: ErrandId), Agreed,
    }
}

impl Outcome {
    pub fn since(&self) -> FeatureLevel {
        world::Outcome::from(self.clone()).since()
    }
}

mirror! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum Rejection <-> world::Rejection where for_level_3 {
        AlreadyOwned { field: FieldId, owner: PlayerName }, NotClaimable { field: FieldId, terrain: Terrain },
        TooManyInChunk { field: FieldId, player: PlayerName, limit: u32 },
        NotOwner { field: FieldId, owner: Option<PlayerName> }, AlreadyPlanted { field: FieldId, crop: CropId },
        NothingPlanted { field: FieldId }, AlreadyTended { field: FieldId }, NotRipe { field: FieldId, at: Millis },
        Ripe { field: FieldId }, WrongTerrain { field: FieldId, terrain: Terrain },
        AlreadyBuilt { field: FieldId, building: BuildingId }, Unknown { kind: EntryKind, id: u8, rules: u32 },
        PriceTooHigh { price: Acorns, max: Acorns }, NotForSale { field: FieldId, owner: Option<PlayerName> },
        CostsMore { field: FieldId, price: Acorns }, TooFewAcorns { player: PlayerName, has: Acorns, needs: Acorns },
        TooManyErrands { player: PlayerName, limit: u32 }, NoSuchPlayer { player: PlayerName },
        NoSuchTrade { trade: TradeId }, TradeEnded { trade: TradeId, state: TradeState }, TooLate { field: FieldId },
        BeingTraded { field: FieldId }, Unanswered { trade: TradeId }, TooManyTrades { player: PlayerName, limit: u32 },
        OddTrade(a: Odd),
    }
}

fn for_level_3(rejection: world::Rejection) -> world::Rejection {
    rejection.for_level(FeatureLevel::THIRD)
}

impl Rejection {
    fn upgraded(self) -> world::Rejection {
        world::Rejection::from(self).upgraded(None)
    }

    pub fn reason(&self) -> &'static str {
        self.upgraded().reason()
    }

    /// The cause, if an optional mechanic has refused the command.
    pub fn denial(&self) -> Option<Denial> {
        Some(match self.upgraded() {
            world::Rejection::NoCamp { field, player } => Denial::NoCamp(field, player),
            world::Rejection::Reserved { field, terrain } => Denial::Reserved(field, terrain),
            world::Rejection::CampStays { field } => Denial::CampStays(field),
            world::Rejection::TooManyCamps { field } => Denial::TooManyCamps(field),
            world::Rejection::Locked { player, level } => Denial::Locked(player, level),
            world::Rejection::Retired { kind, id } => Denial::Retired(kind, id),
            world::Rejection::StartingAcorns { player, needs } => Denial::StartingAcorns(player, needs),
            world::Rejection::Blocked { player } => Denial::Blocked(player),
            _ => return None,
        })
    }
}

impl fmt::Display for Rejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.upgraded().fmt(f)
    }
}

impl std::error::Error for Rejection {}

/// Why a mechanic has refused a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Denial {
    NoCamp(FieldId, PlayerName),
    Reserved(FieldId, Terrain),
    CampStays(FieldId),
    TooManyCamps(FieldId),
    Locked(PlayerName, u8),
    Retired(EntryKind, u8),
    StartingAcorns(PlayerName, Acorns),
    Blocked(PlayerName),
}

impl Denial {
    pub fn reason(self) -> &'static str {
        Rejection::from(self).reason()
    }
}

impl From<Denial> for Rejection {
    fn from(denial: Denial) -> Self {
        let current = match denial {
            Denial::NoCamp(field, player) => world::Rejection::NoCamp { field, player },
            Denial::Reserved(field, terrain) => world::Rejection::Reserved { field, terrain },
            Denial::CampStays(field) => world::Rejection::CampStays { field },
            Denial::TooManyCamps(field) => world::Rejection::TooManyCamps { field },
            Denial::Locked(player, level) => world::Rejection::Locked { player, level },
            Denial::Retired(kind, id) => world::Rejection::Retired { kind, id },
            Denial::StartingAcorns(player, needs) => world::Rejection::StartingAcorns { player, needs },
            Denial::Blocked(player) => world::Rejection::Blocked { player },
        };
        Self::downgrade(current).expect("level 3 has a form for every denial")
    }
}

impl fmt::Display for Denial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Rejection::from(*self).fmt(f)
    }
}

impl std::error::Error for Denial {}
