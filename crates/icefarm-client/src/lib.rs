//! The only crate that programs of game teams and operators need: the SDK, together with the types of the game.
#![doc = include_str!("../README.md")]

pub use ::world::event::{EventKind, EventOrigin, NotAnEventKind, WorldEvent};
pub use client::*;
pub use paxos::{NodeId, Slot};
pub use placement::ShardId;
pub use tokio;
pub use wire::accounts::Issued;
pub use wire::history::{
    Board, Cursor, EventFilter, EventId, EventPage, FeedEvent, HistoryFailure, NotABoard, NotACursor, PageStart,
    Period, Ranking, RankingEntry,
};
pub use wire::{
    Change, CheerCounts, Cheered, ClientId, Durability, Holdings, Level, NotAnSla, Rank, Receipt, RequestNo, Session,
    Sla,
};
pub use world::action::ActionRejection;
pub use world::journal::EntryId;
pub use world::{
    AccountStatus, Acorns, Bargain, BuildingId, CharacterId, Command, CropId, DailyOrder, Deed, Denial, FieldId,
    FieldView, Goods, Millis, PlayerName, PlayerView, Purchase, Rect, Rejection, RuleBook, Ruleset, Terrain, TokenId,
    Trade, TradeId, TradeState,
};

/// The arguments and results of the methods that administer a cluster.
pub mod admin {
    pub use placement::directory::{Duty, JobId, Task};
    pub use wire::audit::AuditReport;
    pub use wire::{
        Checksum, DirectoryAnswer, DirectoryAsk, JobReport, JobState, NodeReport, PlacementReport, PolicyReport,
        RegionReport, ReplicaChecksums, ReplicaReport, UpgradeOrder, UpgradeReport,
    };
}

/// The game: land, players, commands and the rule book.
pub mod world {
    pub use ::world::{
        AccountStatus, Acorns, Banner, Bargain, Block, Bucket, BuildingId, Census, CharacterId, ChunkId, Command,
        CropId, CropView, DailyOrder, Deed, Denial, FeatureLevel, FieldId, FieldView, Goods, Landscape, Millis, Offer,
        Outcome, PlayerName, PlayerView, Purchase, Rect, Rejection, RuleBook, Ruleset, Shift, Terrain, TerrainMap,
        TokenId, Trade, TradeId, TradeState, Verb, World, WorldSeed, WorldSpec, Zoom, action, banner, bucket, command,
        denial, feature, grid, journal, name, progress, purchase, quantity, rejection, rules, terrain, text, trade,
        zoom,
    };
    // The server's state machine. Releases exported it, so its paths stay, but its types may grow.
    #[doc(hidden)]
    pub use ::world::{
        Asker, Concluded, Errand, ErrandId, Land, Mark, PageError, PageKey, Payment, Readiness, Report, Run, Totals,
        errand, land,
    };
}
