//! Ids and units that the game and the engine share. Crates that need only these do not depend on `world`, which re-exports them.
//!
//! | module | content |
//! |---|---|
//! | [`access`] | bans and revocations |
//! | [`actor`] | who has asked for an action |
//! | [`birth`] | the birth numbers of accounts |
//! | [`bucket`] | the hash space that shards divide |
//! | [`cheer`] | cheers for fields |
//! | [`compact`] | the decoder of messages and pages |
//! | [`edition`] | successive editions of a configuration |
//! | [`feature`] | feature levels |
//! | [`grid`] | coordinates: fields, chunks and rectangles |
//! | [`leb128`] | numbers of variable length |
//! | [`name`] | player names |
//! | [`part`] | the interface of each part of a shard's state |
//! | [`permission`] | what the token of a service may allow |
//! | [`seed`] | the world's seed |
//! | [`expiring_map`] | a map of entries that expire after ten minutes, in few checkpoint pages |
//! | [`seeded_map`] | a hash map whose order is never visible |
//! | [`splice`](mod@splice) | variants that only the encoding of an enum has |
//! | [`standing`] | a player's entry in the access list |
//! | [`text`] | decoding of hand-edited text files |
//! | [`time`] | log time |
//! | [`trailing`] | the encoding of structs that have gained fields |

pub mod access;
pub mod actor;
pub mod birth;
pub mod bucket;
pub mod cheer;
pub mod compact;
pub mod edition;
pub mod expiring_map;
pub mod feature;
pub mod grid;
pub mod leb128;
pub mod name;
pub mod part;
pub mod permission;
pub mod seed;
pub mod seeded_map;
pub mod splice;
pub mod standing;
pub mod text;
pub mod time;
pub mod trailing;

pub use access::{AccessEntry, AccessKey, AccessList, AccessRecord, Expiry, Horizon, KeyMark, TokenId};
pub use actor::{Actor, Role};
pub use birth::{Account, Birth};
pub use bucket::Bucket;
pub use cheer::Cheer;
pub use edition::{Difference, Edition};
pub use expiring_map::ExpiringMap;
pub use feature::FeatureLevel;
pub use grid::{ChunkId, FieldId, Rect};
pub use name::PlayerName;
pub use permission::Permission;
pub use seed::{Landscape, WorldSeed};
pub use seeded_map::SeededMap;
pub use standing::{AccountStatus, LoginId, Standing};
pub use time::Millis;
