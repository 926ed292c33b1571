//! Histories and their checkers: they compare what happened in a run of the system with what the system promises.
//!
//! There is one module per property. Each is given observations and returns the first contradiction, described so that
//! a person can see what went wrong. The simulator and the tests with real processes share these modules.
//!
//! | module | promise |
//! |---|---|
//! | [`linearizable`] with [`field`] | every answer about one field fits one order of all operations on it, in real time |
//! | [`agreement`] | no two replicas ever apply different values at one slot of one shard |
//! | [`ownership`] | an acknowledged claim is present, with the same owner, at every replica |
//! | [`receipts`] | no answer is older than its receipt says |
//! | [`sessions`] | a session never loses sight of what it has read and written |
//! | [`watches`] | a client that watches land is shown every change of it, once, and nothing else |
//! | [`trades`] | trades are atomic: no read sees a part of one |
//! | [`goods`] | nobody pays for goods that are no longer what was offered |
//! | [`history`] | (no promise: what clients did and were answered, with times) |
//!
//! There is no clock, no randomness and no map with a random order here: the same history gives the same report, byte
//! for byte.

pub mod agreement;
pub mod field;
pub mod goods;
pub mod history;
pub mod linearizable;
pub mod ownership;
pub mod receipts;
pub mod sessions;
pub mod trades;
pub mod watches;

pub use agreement::{Agreement, Disagreement};
pub use field::{FieldModel, FieldOp, FieldRet};
pub use goods::{ChangedGoods, Offers};
pub use history::{At, History, OpId};
pub use linearizable::{Model, Violation, check};
pub use ownership::Ownership;
pub use receipts::Acknowledged;
pub use sessions::Sessions;
pub use trades::{TornTrade, Trades};
pub use watches::Watches;
