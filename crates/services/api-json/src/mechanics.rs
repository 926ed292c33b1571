//! The optional mechanics of a rule book.

use crate::rules::Effects;
use crate::{building_name, crop_name};
use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;
use world::rules::mechanics;
use world::{RuleBook, Terrain};

/// Effects that a character has on these terrains, or with these crops.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Affinity {
    on: Vec<&'static str>,
    with: Vec<String>,
    effects: Effects,
}

/// A building's effects on the other fields within this radius in its chunk. Each kind of building counts once for a field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Aura {
    radius: u8,
    effects: Effects,
}

/// The world's own words and colours.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Theme {
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    title: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    currency: Option<Currency>,
    hints: Vec<String>,
    terrains: Vec<TerrainLook>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct Currency {
    one: String,
    many: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct TerrainLook {
    terrain: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    name: Option<String>,
    /// As `#rrggbb`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    colour: Option<String>,
}

/// A player with land in a chunk may `tend` another player's crop there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Helping {
    /// How much that shortens the time that is left, in percent.
    tending: u8,
    /// The percentage of the crop's yield, rounded up, that the helper gets when the crop is harvested.
    pays: u8,
}

/// Each acorn from a harvest, from helping or from an order is a point.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Levels {
    /// The points for level 2, level 3 and so on.
    #[ts(type = "number[]")]
    points: Vec<u64>,
    /// The percentage that each level above the first adds to the pay of orders.
    order_bonus: u8,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct OrderTemplate {
    crop: String,
    terrain: &'static str,
    count: u16,
    #[ts(type = "number")]
    pays: u64,
}

/// An order that each player gets once: `count` harvests of a crop, on any terrain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct FirstOrderTemplate {
    crop: String,
    count: u8,
    #[ts(type = "number")]
    pays: u64,
}

/// A player gets land only in a chunk where the player has a camp, which may be built on a free field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Camps {
    /// The building that is a camp.
    building: String,
    /// The price of the first camp held, of the second, and so on. There is no camp beyond the last.
    #[ts(type = "number[]")]
    costs: Vec<u64>,
    /// Within this radius of a camp, only the camp's owner can claim fields.
    reserves: u8,
    /// The most camps in one chunk.
    per_chunk: u16,
}

impl OrderTemplate {
    pub fn new(order: &mechanics::OrderTemplate, rules: &RuleBook) -> Self {
        Self {
            crop: crop_name(rules, order.crop),
            terrain: order.terrain.word(),
            count: order.count,
            pays: order.pays.0,
        }
    }
}

impl FirstOrderTemplate {
    pub fn new(order: &mechanics::FirstOrderTemplate, rules: &RuleBook) -> Self {
        Self { crop: crop_name(rules, order.crop), count: order.count, pays: order.pays.0 }
    }
}

impl Camps {
    pub fn new(camps: &mechanics::Camps, rules: &RuleBook) -> Self {
        Self {
            building: building_name(rules, camps.building),
            costs: camps.costs.iter().map(|price| price.0).collect(),
            reserves: camps.reserves,
            per_chunk: camps.per_chunk,
        }
    }
}

impl From<mechanics::Helping> for Helping {
    fn from(helping: mechanics::Helping) -> Self {
        Self { tending: helping.tending, pays: helping.pays }
    }
}

impl From<&mechanics::Levels> for Levels {
    fn from(levels: &mechanics::Levels) -> Self {
        Self { points: levels.points.clone(), order_bonus: levels.order_bonus }
    }
}

impl Affinity {
    pub fn new(affinity: &mechanics::Affinity, rules: &RuleBook) -> Self {
        let with = affinity.with.iter().map(|crop| crop_name(rules, *crop)).collect();
        Self { on: affinity.on.iter().map(Terrain::word).collect(), with, effects: affinity.effects.into() }
    }
}

impl From<&mechanics::Aura> for Aura {
    fn from(aura: &mechanics::Aura) -> Self {
        Self { radius: aura.radius, effects: aura.effects.into() }
    }
}

impl From<&mechanics::Theme> for Theme {
    fn from(theme: &mechanics::Theme) -> Self {
        let look = |(terrain, look): (&Terrain, &mechanics::TerrainLook)| TerrainLook {
            terrain: terrain.word(),
            name: look.name.clone(),
            colour: look.colour.clone(),
        };
        Self {
            title: theme.title.clone(),
            currency: theme.currency.clone().map(|(one, many)| Currency { one, many }),
            hints: theme.hints.clone(),
            terrains: theme.terrains.iter().map(look).collect(),
        }
    }
}
