//! The only crate that programs of game teams and operators need. **Use [`api`].** Everything else is the interface of releases 0.2 and
//! 0.3, which keeps working and gains nothing.
#![doc = include_str!("../README.md")]

pub mod api;
mod released;

pub use tokio;

pub use crate::released::client::Client;
pub use crate::released::commands::{Bargain, Command, Deed, Denial, Purchase, Rejection};
pub use crate::released::errors::{ActionError, Error, HistoryError, PurchaseError, ReadError};
pub use crate::released::player::{Answered, Done, Player, Registered, Traded};
pub use crate::released::reads::{
    CensusRead, Completion, Completions, Detailed, EstateRead, Event, FieldRead, Job, PlayerRead, Read, Submitter,
    Success, ViewRead, Watch,
};
pub use crate::released::reports::{NodeState, NodeStatus, ShardStatus, Shards};
pub use crate::released::rules::{RuleBook, Ruleset};
pub use crate::released::services::{History, Period, Service, Subscription};
pub use crate::released::world;
pub use ::actions::ActionRejection;
pub use ::actions::journal::EntryId;
pub use ::client::{
    AccountInfo, Applied, AuditEntry, AuditQuery, ConnectError, Consistency, Export, Given, Keyed, NodeEntry, Options,
    PackedFields, Profile, ProfileError, ProgressReport, ReadOptions, Reason, RequestOptions, SlaCounts, SlaResult,
    Tried, Unanswered, WanSite, WhyNot,
};
pub use ::client::{PackedFields as Shown, WanSite as Far};
pub use ::client_proto::Failure;
pub use ::paxos::{NodeId, Slot};
pub use ::placement::ShardId;
pub use ::wire::accounts::Issued;
pub use ::wire::history::{
    Board, Cursor, EventFilter, EventId, EventPage, FeedEvent, HistoryFailure, NotABoard, NotACursor, PageStart,
    Ranking, RankingEntry,
};
pub use ::wire::{
    Change, CheerCounts, Cheered, ClientId, Durability, Holdings, Level, NotAnSla, Rank, Receipt, RequestNo, Session,
    Sla,
};
pub use ::world::event::{EventOrigin, NotAnEventKind};
pub use ::world::{
    AccountStatus, Acorns, BuildingId, CharacterId, CropId, DailyOrder, EventKind, FieldId, FieldView, Goods, Millis,
    PlayerName, PlayerView, Rect, Terrain, TokenId, Trade, TradeId, TradeState, WorldEvent,
};

/// The arguments and results of the released methods that administer a cluster.
pub mod admin {
    pub use crate::released::reports::{
        AuditReport, DirectoryAnswer, DirectoryAsk, JobReport, NodeReport, PlacementReport, PolicyReport, RegionReport,
        ReplicaChecksums, ReplicaReport, UpgradeReport,
    };
    pub use ::placement::JobId;
    pub use ::placement::directory::{Duty, Task};
    pub use ::wire::{Checksum, JobState, UpgradeOrder};
}
