//! The frames of bulk messages and their rows, as clients see them. `docs/protocol.md` explains them, and the TypeScript types are
//! generated from these.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// The shard number in a receipt that covers many shards.
pub const ALL_SHARDS: u32 = u32::MAX;

/// A block of level 0 that a client holds: `bx`, `by`, `shard`, `slot`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, TS)]
pub struct Have(pub u32, pub u32, pub u32, pub u64);

/// `[shard, node, slot, level, bound_ms]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
#[ts(rename = "ReceiptRow")]
pub struct Receipt(pub u32, pub String, pub u64, pub String, #[ts(type = "number | null")] pub Option<u64>);

/// `[crop, planted_ms, ripe_ms]`
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, TS)]
pub struct CropCell(pub u8, #[ts(type = "number")] pub u64, #[ts(type = "number")] pub u64);

/// `[offset, version, owner, character, crop, structures, price]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct Row(pub u16, pub u32, pub Option<u32>, pub Option<u8>, pub Option<CropCell>, pub Vec<u8>, pub Option<u64>);

/// `[0, bx, by, whole, receipt, owners, rows]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct Land(#[ts(type = "0")] pub u8, pub u32, pub u32, pub bool, pub Receipt, pub Vec<String>, pub Vec<Row>);

/// `[1, level, bx, by, whole, bound_ms, rows]`, where a row is `[offset, banner, count, banner, count, ...]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct Tiles(
    #[ts(type = "1")] pub u8,
    pub u8,
    pub u32,
    pub u32,
    pub bool,
    #[ts(type = "number | null")] pub Option<u64>,
    pub Vec<Vec<u32>>,
);

/// `[2, time_ms, receipts]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct Fresh(#[ts(type = "2")] pub u8, #[ts(type = "number")] pub u64, pub Vec<Receipt>);

/// `[3, rules]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct NewRules(#[ts(type = "3")] pub u8, pub api_json::Rules);

/// `[4, bx, by, rows]`, where a row is `[offset, count]`. Only a client that follows `cheers` gets this frame.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct CheerRows(#[ts(type = "4")] pub u8, pub u32, pub u32, pub Vec<(u16, u32)>);

/// `[5, bx, by, rows]`, where a row is `[offset, collection, version, JSON text]`, without a text after a removal. Only a client that
/// follows `documents` gets this frame.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct DocumentRows(
    #[ts(type = "5")] pub u8,
    pub u32,
    pub u32,
    #[ts(type = "Array<[number, string, number | bigint, string | null]>")] pub Vec<(u16, String, u64, Option<String>)>,
);

/// One frame of a bulk message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
#[serde(untagged)]
pub enum Frame {
    /// Fields.
    Land(Land),
    /// Cells of coarser levels.
    Tiles(Tiles),
    /// How stale the view may be.
    Fresh(Fresh),
    /// The rules have changed.
    NewRules(Box<NewRules>),
}

impl From<&wire::Receipt> for Receipt {
    fn from(receipt: &wire::Receipt) -> Self {
        let wire::Receipt { shard, node, slot, level, bound_ms } = *receipt;
        Self(shard.0, node.to_string(), slot.0, level.to_string(), bound_ms)
    }
}
