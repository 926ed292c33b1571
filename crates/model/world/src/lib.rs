//! The game: a grid of fields, who owns which and what grows there.
//!
//! Everything here is a pure function of the state, a command and the log's time: no clock, no randomness, no files. [`play::Play`]
//! applies a command; one that the rules forbid yields a [`Rejection`], which is data. Terrain and packing use only integers, so that a
//! port to another language can match them bit for bit.
//!
//! | module | what it holds |
//! |---|---|
//! | [`zoom`] | levels of detail, and their blocks |
//! | [`banner`] | the eight groups that players fall into on a map zoomed far out |
//! | [`quantity`] | units: milliseconds, acorns |
//! | [`feature`] | feature levels: which release introduced each command and outcome |
//! | [`terrain`] | the land's shape, from the world's seed alone |
//! | [`rules`] | the rule book: characters, crops, buildings, limits; the optional mechanics |
//! | [`command`], [`outcome`] | the declarations of players' commands; their outcomes |
//! | [`target`] | where a request goes, and the pages that it needs |
//! | [`plots`] | the fields of one chunk, and their owners |
//! | [`play`] | the rules: what each command checks and changes |
//! | [`trade`] | offers to trade fields and acorns |
//! | [`document`], [`json`] | a studio's own data on players and fields |
//! | [`shared`] | documents under keys, and their readers |
//! | [`channel`] | lines that players and services post on chunks, keys and players |
//! | `short_name` | the names of collections, channels and rankings |
//! | [`counters`] | the integer members of documents, and additions to them |
//! | [`change`], [`boost`] | atomic changes of a wallet, documents and a crop; the answers to calls |
//! | [`timer`] | the timers that changes set, and their firings |
//! | [`progress`], [`first_orders`] | a player's level, daily orders and camps; the orders for newcomers |
//! | [`player_state`], [`player_list`] | the state of one player; the list of all |
//! | [`rejection`] | why the rules reject a command |
//! | [`event`] | the changes of the world, for the history service |
//! | [`released`] | commands, rejections and holders as earlier releases have them |

pub mod banner;
pub mod boost;
pub mod change;
pub mod channel;
pub mod command;
pub mod counters;
pub mod document;
pub mod event;
pub mod feature;
pub mod first_orders;
pub mod json;
pub mod outcome;
pub mod play;
pub mod player_list;
pub mod player_state;
pub mod plots;
pub mod progress;
pub mod quantity;
pub mod rejection;
pub mod released;
pub mod rules;
pub mod shared;
mod short_name;
pub mod target;
pub mod terrain;
pub mod timer;
pub mod trade;
pub mod zoom;

pub use banner::{Banner, Census, Shift};
pub use boost::Boost;
pub use bucket::Bucket;
pub use change::{CallAnswer, Change, Changed, Edit, FieldPart, Handover, OtherPart};
pub use channel::{ChannelAddress, ChannelHolder, ChannelId, ChannelName};
pub use command::{Command, CommandKind, Deed, Verb};
pub use document::{CollectionName, Document, Holder};
pub use event::{Cause, EventKind, WorldEvent};
pub use feature::FeatureLevel;
pub use first_orders::FirstOrder;
pub use grid::{ChunkId, FieldId, Rect};
pub use json::Json;
pub use name::PlayerName;
pub use outcome::{CropView, ErrandId, FieldView, Outcome, PlayerView};
pub use player_state::{Estate, PlayerState};
pub use primitives::{
    Account, AccountStatus, Birth, Cheer, LoginId, Standing, TokenId, access, bucket, grid, name, standing, text,
};
pub use progress::{DailyOrder, Progress};
pub use quantity::{Acorns, Millis};
pub use rejection::{EntryKind, Rejection};
pub use rules::rankings::RankingName;
pub use rules::{BuildingId, CharacterId, CropId, RuleBook, World};
pub use shared::{DocumentKey, KeyHash, SharedId};
pub use target::{PlayerPage, Target};
pub use terrain::{Landscape, Terrain, TerrainMap, WorldSeed};
pub use timer::{Timer, TimerEdit, TimerName};
pub use trade::{Bargain, Goods, Offer, Trade, TradeId, TradeState};
pub use zoom::{Block, Zoom};
