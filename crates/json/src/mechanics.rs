//! The optional mechanics of a rule book. A mechanic that is off is left out.

use crate::rules::Effects;
use crate::{building_name, crop_name};
use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;
use world::rules::mechanics;
use world::{RuleBook, Ruleset, Terrain};

/// The mechanics that concern no single entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Mechanics {
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    theme: Option<Theme>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    helping: Option<Helping>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    levels: Option<Levels>,
    /// The pool from which each player's daily orders are drawn.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    orders: Option<Vec<OrderTemplate>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    camps: Option<Camps>,
    /// A player's land in a chunk becomes free after this many hours without a command of the player there.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    lapses_after_h: Option<u32>,
    /// Present if purchases and trades must leave the starting acorns in the wallet.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    binds_starting_acorns: Option<bool>,
}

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
struct Theme {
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
struct Helping {
    /// How much that shortens the time that is left, in percent.
    tending: u8,
    /// The percentage of the crop's yield, rounded up, that the helper gets when the crop is harvested.
    pays: u8,
}

/// Each acorn from a harvest, from helping or from an order is a point.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct Levels {
    /// The points for level 2, level 3 and so on.
    #[ts(type = "number[]")]
    points: Vec<u64>,
    /// The percentage that each level above the first adds to the pay of orders.
    order_bonus: u8,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct OrderTemplate {
    crop: String,
    terrain: &'static str,
    count: u16,
    #[ts(type = "number")]
    pays: u64,
}

/// A player gets land only in a chunk where the player has a camp, which may be built on a free field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct Camps {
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

impl Mechanics {
    pub fn new(rules: &Ruleset) -> Self {
        let all = &rules.mechanics;
        let order = |it: &mechanics::OrderTemplate| OrderTemplate {
            crop: crop_name(rules, it.crop),
            terrain: it.terrain.word(),
            count: it.count,
            pays: it.pays.0,
        };
        let camps = |it: &mechanics::Camps| Camps {
            building: building_name(rules, it.building),
            costs: it.costs.iter().map(|price| price.0).collect(),
            reserves: it.reserves,
            per_chunk: it.per_chunk,
        };
        Self {
            theme: all.theme.as_ref().map(Theme::from),
            helping: all.helping.map(|it| Helping { tending: it.tending, pays: it.pays }),
            levels: all.levels.as_ref().map(|it| Levels { points: it.points.clone(), order_bonus: it.order_bonus }),
            orders: (!all.orders.is_empty()).then(|| all.orders.iter().map(order).collect()),
            camps: all.camps.as_ref().map(camps),
            lapses_after_h: all.lapses_after_h,
            binds_starting_acorns: all.binds_starting_acorns.then_some(true),
        }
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
