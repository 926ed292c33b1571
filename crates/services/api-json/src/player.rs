//! Players: registration, wallets and land holdings.

use crate::{Receipt, schemas};
use client::{EstateRead, PlayerRead};
use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;
use wire::accounts::Issued;

/// A player's wallet and holdings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct PlayerAnswer {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    player: Player,
    receipts: Vec<Receipt>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct Player {
    name: String,
    #[ts(type = "number")]
    acorns: u64,
    #[ts(type = "number")]
    pending: u64,
    #[ts(type = "number")]
    fields: u64,
}

impl PlayerAnswer {
    /// Converts the SDK's result; `None` if there is no such player.
    pub fn new(read: &PlayerRead) -> Option<Self> {
        let player = read.player?;
        let (name, acorns) = (player.name.to_string(), player.acorns.0);
        let (pending, fields) = (read.holdings.pending.0, read.holdings.fields);
        let receipts = read
            .receipts
            .iter()
            .map(|receipt| Receipt::ranked(receipt, read.sla.as_ref().and_then(|sla| sla.rank)))
            .collect();
        Some(Self { outcome: "ok", player: Player { name, acorns, pending, fields }, receipts })
    }
}

/// A player that has entered the world, or was there before.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Registered {
    #[ts(type = "\"registered\"")]
    #[schema(schema_with = schemas::registered)]
    outcome: &'static str,
    player: Newcomer,
    /// Whether the player is new.
    new: bool,
    /// A secret: whoever has it can play as this player.
    token: String,
    /// Another secret, for the player to write down: it brings the player back on a device without the token. A request
    /// with a token that expires does not get it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    recovery_code: Option<String>,
    receipt: Receipt,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct Newcomer {
    name: String,
    #[ts(type = "number")]
    acorns: u64,
}

impl From<Issued> for Registered {
    fn from(Issued { player, new, token, recovery_code, receipt, .. }: Issued) -> Self {
        let player = Newcomer { name: player.name.to_string(), acorns: player.acorns.0 };
        Self { outcome: "registered", player, new, token, recovery_code, receipt: (&receipt).into() }
    }
}

/// Where a player has land.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct EstateAnswer {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    /// Chunks in which the player has fields, row by row.
    chunks: Vec<EstateChunk>,
    /// If there are more, ask again with this as `after`; `null` if these are all.
    next: Option<String>,
    receipts: Vec<Receipt>,
}

/// A chunk in which a player has land.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct EstateChunk {
    /// Its north-west field.
    x: u32,
    y: u32,
    /// How many of its fields the player owns.
    fields: u16,
}

impl EstateAnswer {
    /// One page: at most `most` chunks after the cursor `after`.
    pub fn new(read: &EstateRead, after: Option<u32>, most: usize) -> Self {
        let rest = read.chunks.iter().filter(|(chunk, _)| after.is_none_or(|after| chunk.pack() > after));
        let mut rest = rest.peekable();
        let mut chunks = Vec::new();
        let mut last = None;
        while let Some((chunk, fields)) = rest.next_if(|_| chunks.len() < most) {
            let corner = chunk.field(0).expect("the first field of a chunk is on the grid");
            chunks.push(EstateChunk { x: corner.x(), y: corner.y(), fields: *fields });
            last = Some(chunk.pack());
        }
        let next = rest.peek().and(last).map(|last| last.to_string());
        Self { outcome: "ok", chunks, next, receipts: read.receipts.iter().map(Receipt::from).collect() }
    }
}

/// A page of the list of all players.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct PlayerList {
    /// In no meaningful order. Any page may be short, or empty.
    players: Vec<ListedPlayer>,
    /// The `after` of the next page; `null` on the last one.
    next: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct ListedPlayer {
    name: String,
}

impl From<&client::PlayerList> for PlayerList {
    fn from(page: &client::PlayerList) -> Self {
        let players = page.players.iter().map(|(name, _)| ListedPlayer { name: name.to_string() });
        Self { players: players.collect(), next: page.next.as_ref().map(ToString::to_string) }
    }
}
