//! Receipts: how fresh an answer is.

use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;

/// Where an answer comes from, and how fresh it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Receipt {
    shard: u32,
    node: String,
    #[ts(type = "number")]
    slot: u64,
    level: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "number")]
    bound_ms: Option<u64>,
    /// For a read under an SLA: the rank that the whole answer met, counted from 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    sla_rank: Option<usize>,
}

impl Receipt {
    pub(crate) fn ranked(receipt: &wire::Receipt, sla_rank: Option<usize>) -> Self {
        Self { sla_rank, ..receipt.into() }
    }
}

impl From<&wire::Receipt> for Receipt {
    fn from(receipt: &wire::Receipt) -> Self {
        let wire::Receipt { shard, node, slot, level, bound_ms } = *receipt;
        Self {
            shard: shard.0,
            node: node.to_string(),
            slot: slot.0,
            level: level.to_string(),
            bound_ms,
            sla_rank: None,
        }
    }
}
