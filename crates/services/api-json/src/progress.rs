//! A player's level, daily orders, camps and blocked names.

use crate::{crop_name, schemas};
use client::ProgressReport;
use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;
use world::RuleBook;

/// A player's progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct ProgressAnswer {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    progress: Progress,
}

/// Level, daily orders, camps and blocked names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Progress {
    level: u32,
    /// The acorns earned by harvests, helping and orders; 0 in a world without levels.
    #[ts(type = "number")]
    points: u64,
    /// The points at which this level began.
    #[ts(type = "number")]
    level_points: u64,
    /// The points at which the next level begins; `null` at the highest.
    #[ts(type = "number | null")]
    next_level_points: Option<u64>,
    /// Today's three orders; none in a world without orders.
    orders: Vec<DailyOrder>,
    /// When the orders are replaced; `null` if there are none.
    #[ts(type = "number | null")]
    orders_until_ms: Option<u64>,
    camps: u16,
    /// `null` if the player cannot found a further camp.
    #[ts(type = "number | null")]
    next_camp_costs: Option<u64>,
    /// The players whose offers are refused.
    blocked: Vec<String>,
}

/// An order for `count` harvests of a crop on a terrain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct DailyOrder {
    #[ts(type = "number")]
    id: u64,
    crop: String,
    terrain: &'static str,
    count: u16,
    /// The harvests so far.
    done: u16,
    #[ts(type = "number")]
    pays: u64,
    delivered: bool,
}

impl Progress {
    pub(crate) fn new(report: &ProgressReport, rules: &RuleBook) -> Self {
        let order = |it: &world::DailyOrder| DailyOrder {
            id: it.id,
            crop: crop_name(rules, it.crop),
            terrain: it.terrain.word(),
            count: it.count,
            done: it.done,
            pays: it.pays.0,
            delivered: it.is_delivered,
        };
        Self {
            level: report.level,
            points: report.points,
            level_points: report.level_points,
            next_level_points: report.next_level_points,
            orders: report.orders.iter().map(order).collect(),
            orders_until_ms: report.orders.first().map(|order| order.until.0),
            camps: report.camps,
            next_camp_costs: report.next_camp_costs.map(|price| price.0),
            blocked: report.blocked.iter().map(ToString::to_string).collect(),
        }
    }
}

impl ProgressAnswer {
    /// Converts the SDK's result, with names from `rules`.
    pub fn new(report: &ProgressReport, rules: &RuleBook) -> Self {
        Self { outcome: "ok", progress: Progress::new(report, rules) }
    }
}
