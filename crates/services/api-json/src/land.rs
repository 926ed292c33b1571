//! Fields, views and change events.

use crate::{Receipt, building_name, character_name, crop_name, schemas};
use client::{FieldRead, ViewRead};
use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;
use wire::CheerCounts;
use world::{FieldView, Rect, RuleBook};

/// A field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Field {
    x: u32,
    y: u32,
    terrain: &'static str,
    claimable: bool,
    owner: Option<String>,
    character: Option<String>,
    crop: Option<Crop>,
    structures: Vec<String>,
    #[ts(type = "number | null")]
    price: Option<u64>,
    version: u32,
    /// At least this many players have cheered the field. A watch leaves it out.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    cheers: Option<u32>,
}

/// What grows on a field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Crop {
    name: String,
    #[ts(type = "number")]
    planted_ms: u64,
    #[ts(type = "number")]
    ripe_ms: u64,
}

impl Field {
    /// `view`, with names from `rules`.
    pub fn new(view: &FieldView, rules: &RuleBook) -> Self {
        Self {
            x: view.field.x(),
            y: view.field.y(),
            terrain: view.terrain.word(),
            claimable: view.terrain.claimable(),
            owner: view.owner.map(|owner| owner.to_string()),
            character: view.character.map(|id| character_name(rules, id)),
            crop: view.crop.map(|crop| Crop {
                name: crop_name(rules, crop.crop),
                planted_ms: crop.planted.0,
                ripe_ms: crop.ripe.0,
            }),
            structures: view.structures.iter().map(|id| building_name(rules, *id)).collect(),
            price: view.price.map(|price| price.0),
            version: view.version,
            cheers: None,
        }
    }

    pub(crate) fn with_cheers(view: &FieldView, cheers: &CheerCounts, rules: &RuleBook) -> Self {
        Self { cheers: Some(cheers.of(view.field)), ..Self::new(view, rules) }
    }
}

/// The answer to a read of one field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct FieldAnswer {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    field: Field,
    receipt: Receipt,
}

impl FieldAnswer {
    /// Converts the SDK's result, with names from `rules`.
    pub fn new(read: &FieldRead, rules: &RuleBook) -> Self {
        let receipt = Receipt::ranked(&read.receipt, read.sla.as_ref().and_then(|sla| sla.rank));
        Self { outcome: "ok", field: Field::with_cheers(&read.field, &read.cheers, rules), receipt }
    }
}

/// The answer to a read of a rectangle.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct ViewAnswer {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    view: View,
    fields: Vec<Field>,
    receipts: Vec<Receipt>,
}

/// The rectangle that was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct View {
    x: u32,
    y: u32,
    w: u32,
    h: u32,
}

impl ViewAnswer {
    /// Converts the SDK's result for `rect`.
    pub fn new(rect: Rect, read: &ViewRead, rules: &RuleBook) -> Self {
        Self::of(rect, read, read.sla.as_ref().and_then(|sla| sla.rank), |field| {
            Field::with_cheers(field, &read.cheers, rules)
        })
    }

    /// The first view of a watch, which has no cheers.
    pub fn watched(rect: Rect, read: &ViewRead, rules: &RuleBook) -> Self {
        Self::of(rect, read, None, |field| Field::new(field, rules))
    }

    fn of(rect: Rect, read: &ViewRead, sla_rank: Option<usize>, field: impl Fn(&FieldView) -> Field) -> Self {
        let corner = rect.corner();
        Self {
            outcome: "ok",
            view: View { x: corner.x(), y: corner.y(), w: rect.w(), h: rect.h() },
            fields: read.fields.iter().map(field).collect(),
            receipts: read.receipts.iter().map(|receipt| Receipt::ranked(receipt, sla_rank)).collect(),
        }
    }
}

/// `watch`: a field has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Changed {
    event: &'static str,
    field: Field,
    receipt: Receipt,
}

impl Changed {
    /// The event for the new state `field`.
    pub fn new(field: &FieldView, receipt: &wire::Receipt, rules: &RuleBook) -> Self {
        Self { event: "changed", field: Field::new(field, rules), receipt: receipt.into() }
    }
}
