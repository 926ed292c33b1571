//! The optional mechanics of a world. Each is off unless the world file names it. They need feature level 3, or 4 where
//! [`Mechanics`] says so.
//!
//! An operator's program can send any values, so the code that applies them must not rely on the limits of a world file.

use super::logic::GameLogic;
use super::{BuildingId, CharacterId, CropId, Effects, TerrainSet};
use crate::EntryKind;
use crate::{Acorns, Terrain};
use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize, Serializer};
use std::collections::BTreeMap;

/// The optional part of a [`RuleBook`](super::RuleBook).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Mechanics {
    /// The world's own words and colours.
    pub theme: Option<Theme>,
    /// The entries that can no longer be chosen. Fields keep those that they have.
    pub retired: Vec<(EntryKind, u8)>,
    /// Where characters do better.
    pub affinities: BTreeMap<CharacterId, Affinity>,
    /// What buildings do for the fields around them.
    pub auras: BTreeMap<BuildingId, Aura>,
    /// The level that a player needs for a building.
    pub required_levels: BTreeMap<BuildingId, u8>,
    /// Whether neighbours can tend each other's crops.
    pub helping: Option<Helping>,
    /// Whether players have levels.
    pub levels: Option<Levels>,
    /// The pool from which each player's daily orders are drawn.
    pub orders: Vec<OrderTemplate>,
    /// Whether land needs a camp.
    pub camps: Option<Camps>,
    /// A player's land in a chunk becomes free after this many ticks without a command of the player there.
    pub lapses_after_h: Option<u32>,
    /// Whether purchases and trades must leave the starting acorns in the wallet.
    pub binds_starting_acorns: bool,
    /// Collections, guards and calls. Needs feature level 4.
    #[serde(default)]
    pub logic: GameLogic,
    /// The building that a player must own in a chunk to plant a crop there. Needs feature level 4.
    #[serde(default)]
    pub required_buildings: BTreeMap<CropId, BuildingId>,
    /// The orders that each player gets once, one after the other. Needs feature level 4.
    #[serde(default)]
    pub first_orders: Vec<FirstOrderTemplate>,
}

/// Fields are encoded by position. Those of feature level 4 are omitted together when all are empty, so that level 3 reads the rest.
impl Serialize for Mechanics {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        macro_rules! encode {
            ([$($released:ident),*], [$($later:ident),*]) => {{
                let Self { $($released,)* $($later),* } = self;
                let later = if self.needs_level_4() { [$(stringify!($later)),*].len() } else { 0 };
                let mut fields = serializer.serialize_struct("Mechanics", [$(stringify!($released)),*].len() + later)?;
                $(fields.serialize_field(stringify!($released), $released)?;)*
                if later > 0 {
                    $(fields.serialize_field(stringify!($later), $later)?;)*
                }
                fields.end()
            }};
        }
        encode!(
            [
                theme,
                retired,
                affinities,
                auras,
                required_levels,
                helping,
                levels,
                orders,
                camps,
                lapses_after_h,
                binds_starting_acorns
            ],
            [logic, required_buildings, first_orders]
        )
    }
}

/// Effects that a character has only on some terrains, or with some crops.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Affinity {
    /// The terrains on which the effects apply.
    pub on: TerrainSet,
    /// The crops with which they apply, on any terrain.
    pub with: Vec<CropId>,
    /// The effects, which add to the character's own.
    pub effects: Effects,
}

/// A building's effects on the other fields near it in its chunk, whoever owns them. Each kind of building counts once for a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Aura {
    /// The reach in each direction, diagonals included.
    pub radius: u8,
    /// The effects.
    pub effects: Effects,
}

/// A player with land in a chunk may tend another player's crop there. Each crop takes one helper.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Helping {
    /// The percentage that this takes off the time left.
    pub tending: u8,
    /// The percentage of the crop's yield that the helper gets when the crop is harvested. The owner's share is not reduced.
    pub pays: u8,
}

/// Levels, which players reach with points: one for each acorn from a harvest, from helping, or from an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Levels {
    /// The points for level 2, level 3 and so on, ascending.
    pub points: Vec<u64>,
    /// The percentage that each level above the first adds to the pay of orders.
    pub order_bonus: u8,
}

/// An order that a player may get: so many harvests of a crop on a terrain, within a day.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OrderTemplate {
    /// The crop.
    pub crop: CropId,
    /// The terrain.
    pub terrain: Terrain,
    /// The number of harvests.
    pub count: u16,
    /// The pay at level 1.
    pub pays: Acorns,
}

/// An order for a newcomer: so many harvests of a crop, on any terrain and at any time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FirstOrderTemplate {
    /// The crop.
    pub crop: CropId,
    /// The number of harvests.
    pub count: u8,
    /// The pay at level 1.
    pub pays: Acorns,
}

/// A player can get land only in a chunk where the player has a camp.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Camps {
    /// The building that is a camp. Its price in the rule book is the highest of `costs`.
    pub building: BuildingId,
    /// The price of a camp for a player who has none, one, two and so on. There is no camp beyond the last.
    pub costs: Vec<Acorns>,
    /// Within this radius of a camp, only the camp's owner can claim fields.
    pub reserves: u8,
    /// The most camps in one chunk.
    pub per_chunk: u16,
}

/// What the page shows in place of its own words and colours.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Theme {
    /// The game's title.
    pub title: Option<String>,
    /// The currency, in the singular and the plural.
    pub currency: Option<(String, String)>,
    /// Advice for players.
    pub hints: Vec<String>,
    /// The terrains that have another name or colour.
    pub terrains: BTreeMap<Terrain, TerrainLook>,
}

/// A terrain's name and colour on the page. Commands and JSON keep the terrain's own word.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TerrainLook {
    /// The name.
    pub name: Option<String>,
    /// The colour, as `#rrggbb`.
    pub colour: Option<String>,
}

impl Mechanics {
    /// Whether every mechanic is off.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn needs_level_4(&self) -> bool {
        !(self.logic.is_empty() && self.required_buildings.is_empty() && self.first_orders.is_empty())
    }

    pub(super) fn without_level_4(self) -> Self {
        Self { logic: GameLogic::default(), required_buildings: BTreeMap::new(), first_orders: Vec::new(), ..self }
    }

    /// Whether an entry can no longer be chosen.
    pub fn is_retired(&self, kind: EntryKind, id: u8) -> bool {
        self.retired.contains(&(kind, id))
    }

    /// The rules of camps, if this building is the camp.
    pub fn camp(&self, building: BuildingId) -> Option<&Camps> {
        self.camps.as_ref().filter(|camps| camps.building == building)
    }

    /// The level of a player with these points, from 1.
    pub fn level(&self, points: u64) -> u32 {
        let reached = self.levels.iter().flat_map(|levels| &levels.points).take_while(|needed| **needed <= points);
        reached.fold(1, |level, _| level + 1)
    }

    /// The level from which a player can build `building`.
    pub fn level_to_build(&self, building: BuildingId) -> u32 {
        self.required_levels.get(&building).map_or(1, |level| (*level).into())
    }

    /// The level from which a player can build what `crop` needs.
    pub fn level_to_plant(&self, crop: CropId) -> u32 {
        self.required_buildings.get(&crop).map_or(1, |building| self.level_to_build(*building))
    }

    /// What an order that `pays` so much at level 1 pays a player with these points.
    pub fn order_pay(&self, pays: Acorns, points: u64) -> Acorns {
        let per_level = self.levels.as_ref().map_or(0, |levels| u64::from(levels.order_bonus));
        let percent = 100 + per_level * u64::from(self.level(points) - 1);
        Acorns(pays.0.saturating_mul(percent) / 100)
    }

    /// The points at which a level begins; `None` if there is no such level.
    pub fn points_for(&self, level: u32) -> Option<u64> {
        let Some(index) = level.checked_sub(2) else { return Some(0) };
        self.levels.as_ref()?.points.get(index as usize).copied()
    }
}

impl Helping {
    /// What the helper gets for a crop with this yield, rounded up.
    pub fn reward(self, yields: Acorns) -> Acorns {
        Acorns(yields.0.saturating_mul(self.pays.into()).div_ceil(100))
    }
}
