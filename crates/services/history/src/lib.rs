//! The core of the history service: turns a cluster's logs into a feed of events, and answers queries of the feed and its rankings.
//!
//! The crate has no clock and no network. The command line and the simulator supply both, as for [`archive`].
//!
//! A module imports only modules above it in this table.
//!
//! | module | content |
//! |---|---|
//! | `error` | errors |
//! | `rankings` | scores, and their order |
//! | `schema` | the tables of the database, and the keys of its index |
//! | `epochs`, `retention` | the ids in cursors; which events have expired |
//! | `news` | the players that the latest events name |
//! | `feed` | appending events and dropping old ones |
//! | `pages`, `consumers` | reading a page of events; saved cursors |
//! | `publisher` | the rounds that follow the cluster |
//!
//! # Invariants
//!
//! * An event is durable before anybody can read it, and keeps its position for good.
//! * The stored world is never ahead of the stored events. After a crash, slots are applied again, and their events are skipped.
//! * The rankings are a function of the events and of the last base.

mod consumers;
mod epochs;
mod error;
mod feed;
mod news;
mod pages;
mod publisher;
mod rankings;
mod retention;
mod schema;
#[cfg(test)]
mod tests;

pub use consumers::Consumer;
pub use error::Error;
pub use feed::Feed;
pub use publisher::{Publisher, Step};
pub use retention::Retention;
