//! What a player's own shard knows of the player.

use crate::documents::{Document, by_collection};
use crate::progress::Progress;
use crate::trade::Trade;
use crate::{Receipt, schemas};
use client::PlayerReport;
use serde::Serialize;
use std::collections::BTreeMap;
use ts_rs::TS;
use utoipa::ToSchema;
use world::{Estate, PlayerName, RuleBook};

/// A player's wallet, estate, progress and trades.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Me {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    player: OwnWallet,
    #[serde(flatten)]
    chunks: IndexedChunks,
    progress: Progress,
    trades: Vec<Trade>,
    /// The player's documents that the player may read, by collection. Left out if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    documents: Option<BTreeMap<String, Document>>,
    receipt: Receipt,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct OwnWallet {
    name: String,
    #[ts(type = "number")]
    acorns: u64,
    /// The number of the player's fields. Like `chunks`, it lags a moment behind a claim.
    #[ts(type = "number")]
    fields: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct IndexedChunks {
    /// The first 4,096 chunks with fields of the player, as `[x / 64, y / 64]`, row by row.
    chunks: Vec<[u32; 2]>,
    /// The player's number of fields in each of them.
    chunk_fields: Vec<u16>,
}

impl From<&Estate> for IndexedChunks {
    fn from(estate: &Estate) -> Self {
        let (chunks, chunk_fields) =
            estate.chunks.iter().map(|(chunk, fields)| ([chunk.cx(), chunk.cy()], *fields)).unzip();
        Self { chunks, chunk_fields }
    }
}

impl Me {
    /// Converts the SDK's result; `None` below feature level 4.
    pub fn new(name: PlayerName, report: &PlayerReport, rules: &RuleBook) -> Option<Self> {
        let (estate, acorns) = (report.estate.as_ref()?, report.wallet.map_or(0, |wallet| wallet.acorns.0));
        Some(Self {
            outcome: "ok",
            player: OwnWallet { name: name.to_string(), acorns, fields: estate.fields },
            chunks: estate.into(),
            progress: Progress::new(&report.progress, rules),
            trades: report.trades.iter().map(Trade::from).collect(),
            documents: by_collection(&report.documents),
            receipt: (&report.receipt).into(),
        })
    }
}

/// Where a player has land, according to the estate index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct ChunksAnswer {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    name: String,
    /// The number of the player's fields.
    #[ts(type = "number")]
    fields: u64,
    #[serde(flatten)]
    chunks: IndexedChunks,
    receipt: Receipt,
}

impl ChunksAnswer {
    /// Converts the public part of the SDK's result; `None` below feature level 4.
    pub fn new(name: PlayerName, report: &PlayerReport) -> Option<Self> {
        let (estate, receipt) = (report.estate.as_ref()?, (&report.receipt).into());
        Some(Self { outcome: "ok", name: name.to_string(), fields: estate.fields, chunks: estate.into(), receipt })
    }
}
