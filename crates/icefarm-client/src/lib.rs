//! The only crate that programs of game teams and operators need: the SDK, together with the types of the game.
#![doc = include_str!("../README.md")]

pub use client::*;
pub use paxos::{NodeId, Slot};
pub use placement::ShardId;
pub use tokio;
pub use wire::{Change, CheerCounts, Cheered, Durability, Holdings, Level, NotAnSla, Rank, Receipt, Session, Sla};
pub use world::{
    Acorns, BuildingId, CharacterId, Command, CropId, Deed, FieldId, FieldView, Goods, Millis, PlayerName, PlayerView,
    Purchase, Rect, Rejection, RuleBook, Terrain, Trade, TradeId, TradeState,
};

/// The game: land, players, commands and the rule book.
pub mod world {
    pub use ::world::{
        Acorns, Banner, Bargain, Block, Bucket, BuildingId, Census, CharacterId, ChunkId, Command, CropId, CropView,
        Deed, FeatureLevel, FieldId, FieldView, Goods, Landscape, Millis, Offer, Outcome, PlayerName, PlayerView,
        Purchase, Rect, Rejection, RuleBook, Shift, Terrain, TerrainMap, Trade, TradeId, TradeState, Verb, World,
        WorldSeed, Zoom, banner, bucket, command, feature, grid, name, purchase, quantity, rejection, rules, terrain,
        text, trade, zoom,
    };
    // The server's state machine. Releases exported it, so its paths stay, but its types may grow.
    #[doc(hidden)]
    pub use ::world::{
        Asker, Concluded, Errand, ErrandId, Land, Mark, PageError, PageKey, Payment, Readiness, Report, Run, Totals,
        errand, land,
    };
}
