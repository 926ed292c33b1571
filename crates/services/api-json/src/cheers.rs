//! Cheers: the answer to one, and the counts in a rectangle.

use crate::{Receipt, schemas};
use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;
use wire::CheerCounts;
use world::FieldId;

/// The answer to a cheer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Cheered {
    #[ts(type = "\"cheered\"")]
    #[schema(schema_with = schemas::cheered)]
    outcome: &'static str,
    field: CheeredField,
    receipt: CheerReceipt,
}

/// The field that was cheered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct CheeredField {
    x: u32,
    y: u32,
    /// It has at least this many cheers, including this one.
    cheers: u32,
}

/// Where a cheer is stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct CheerReceipt {
    #[ts(type = "\"one disk\" | \"two disks\" | \"decided\"")]
    #[schema(schema_with = schemas::durability)]
    durability: &'static str,
    /// The node that accepted the cheer.
    node: String,
    /// The nodes that hold the cheer until its shard can be reached; none once it is decided.
    disks: Vec<String>,
    /// The shard that has decided it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    shard: Option<u32>,
    /// A slot of that shard that includes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "number")]
    slot: Option<u64>,
}

impl Cheered {
    /// Converts the SDK's result for `field`.
    pub fn new(field: FieldId, cheered: &wire::Cheered) -> Self {
        let (shard, slot) = cheered.durability.decided_at().map(|(shard, slot)| (shard.0, slot.0)).unzip();
        let receipt = CheerReceipt {
            durability: cheered.durability.word(),
            node: cheered.node.to_string(),
            disks: cheered.durability.disks().iter().map(ToString::to_string).collect(),
            shard,
            slot,
        };
        Self { outcome: "cheered", field: CheeredField { x: field.x(), y: field.y(), cheers: cheered.cheers }, receipt }
    }
}

/// The cheers in a rectangle.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct CheersAnswer {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    /// `[x, y, cheers]` for each field that has any.
    #[schema(value_type = Vec<Vec<u32>>)]
    cheers: Vec<(u32, u32, u32)>,
    receipts: Vec<Receipt>,
}

impl CheersAnswer {
    /// Converts the SDK's result.
    pub fn new(counts: &CheerCounts, receipts: &[wire::Receipt]) -> Self {
        let cheers = counts.iter().map(|(field, count)| (field.x(), field.y(), count)).collect();
        Self { outcome: "ok", cheers, receipts: receipts.iter().map(Receipt::from).collect() }
    }
}
