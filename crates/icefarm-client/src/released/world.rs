//! The game, at the paths of releases 0.2 and 0.3.

pub use crate::released::commands::{Bargain, Command, Deed, Denial, Outcome, Purchase, Rejection, Verb};
pub use crate::released::errands::{Concluded, Errand, Report, Run};
pub use crate::released::land::Land;
pub use crate::released::rules::{RuleBook, Ruleset, World, WorldSpec};
pub use ::intershard::{Asker, Mark, Payment};
pub use ::land::{PageError, PageKey, Readiness, Totals};
pub use ::world::{
    AccountStatus, Acorns, Banner, Block, Bucket, BuildingId, Census, CharacterId, ChunkId, CropId, CropView,
    DailyOrder, ErrandId, FeatureLevel, FieldId, FieldView, Goods, Landscape, Millis, Offer, PlayerName, PlayerView,
    Rect, Shift, Terrain, TerrainMap, TokenId, Trade, TradeId, TradeState, WorldSeed, Zoom,
};

pub mod action {
    pub use crate::released::actions::{AccessChange, Acted, Action, ActionOutcome, ActionRequest, KeyedCommand};
    pub use ::actions::{
        ACCESS_BUCKET, ActionRejection, Actor, Binding, BindingId, InvalidAction, Link, MAX_AMOUNT, MAX_BLOCKED,
        MAX_KEY, MAX_LABEL, MAX_REASON, Note, OwnAction, Role,
    };
}

pub mod banner {
    pub use ::world::banner::{Banner, Census, Shift};
}

pub mod bucket {
    pub use ::world::bucket::Bucket;
}

pub mod command {
    pub use crate::released::commands::{Command, Deed, NotAVerb, Outcome, Rejection, Verb};
    pub use ::world::{CropView, EntryKind, FieldView, PlayerView};
}

pub mod denial {
    pub use crate::released::commands::Denial;
}

#[doc(hidden)]
pub mod errand {
    pub use crate::released::errands::{Chore, Concluded, Errand, Report, Run};
    pub use ::intershard::{Asker, Debt, Mark, Site, Transfer, Versions};
    pub use ::world::ErrandId;
}

pub mod feature {
    pub use ::world::feature::FeatureLevel;
}

pub mod grid {
    pub use ::world::grid::{CHUNK, CHUNKS, ChunkId, FieldId, GRID, GridError, Rect};
}

pub mod journal {
    pub use crate::released::actions::JournalEntry;
    pub use ::actions::journal::{EntryId, JournalFilter, MAX_PAGE, NotAnEntryId};
}

#[doc(hidden)]
pub mod land {
    pub use crate::released::errands::Decided;
    pub use crate::released::land::{Land, Reconciliation, WorldPart, audit, chunks_in_trades, reconcile};
    pub use ::intershard::{Due, Payment};
    pub use ::land::{
        ActionEffects, ChunkAudit, Discrepancy, Imbalance, PageError, PageFault, PageKey, Readiness, Totals,
    };
}

pub mod name {
    pub use ::world::name::{MAX_NAME, NameError, PlayerName};
}

pub mod progress {
    pub use ::world::progress::{DAILY_ORDERS, DailyOrder, Progress, Tally};
}

pub mod purchase {
    pub use crate::released::commands::Purchase;
}

pub mod quantity {
    pub use ::world::quantity::{Acorns, Millis};
}

pub mod rejection {
    pub use crate::released::commands::Rejection;
    pub use ::world::EntryKind;
}

pub mod rules {
    pub use crate::released::rules::{NotASuccessor, RuleBook, Ruleset, World, WorldSpec};
    pub use ::world::rules::{
        Building, BuildingId, Character, CharacterId, Crop, CropId, Difference, Effects, MAX_CUT, MAX_ENTRIES,
        MAX_FIELDS_PER_CHUNK, Mechanics, NoSuchEntry, TerrainSet, TotalEffects, WorldFileError,
    };

    #[doc(hidden)]
    pub use crate::released::rules::as_ruleset;

    pub mod file {
        pub use crate::released::rules::{World, WorldSpec};
        pub use ::world::rules::file::WorldFileError;
    }

    pub mod mechanics {
        pub use ::world::rules::mechanics::{
            Affinity, Aura, Camps, Helping, Levels, Mechanics, OrderTemplate, TerrainLook, Theme,
        };
    }

    pub mod succession {
        pub use crate::released::rules::NotASuccessor;
        pub use ::world::rules::succession::Difference;
    }

    pub mod version {
        pub use ::world::rules::version::{MAX_JUMP, VersionTooHigh, check};
    }
}

pub mod terrain {
    pub use ::world::terrain::{Landscape, Terrain, TerrainMap, WorldSeed};
}

pub mod text {
    pub use ::world::text::{NotText, decode};
}

pub mod trade {
    pub use crate::released::commands::Bargain;
    pub use ::world::trade::{Goods, LONGEST_MS, MAX_ITEMS, NotATrade, Odd, Offer, Trade, TradeId, TradeState, check};
}

pub mod zoom {
    pub use ::world::zoom::{Block, NoSuchZoom, Zoom};
}
