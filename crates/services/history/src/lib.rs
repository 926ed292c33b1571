//! The core of the history service: turns a cluster's logs into a feed of events, and answers queries of the feed and its rankings.
//!
//! The crate has no clock and no network. The command line and the simulator supply both, as for [`archive`].
//!
//! A module imports only modules above it in this table.
//!
//! | module | content |
//! |---|---|
//! | `error` | errors |
//! | `row`, `terms` | a stored event; what events are looked up by |
//! | `scoring`, `rankings` | what an event counts for; scores, and their order |
//! | `epochs`, `retention` | the ids in cursors; which events have expired |
//! | `segment`, `news` | the index of the latest events, and the players that they name |
//! | [`store`], `file` | what a store must do; the default store |
//! | `feed` | appending events, dropping old ones, and following another process that does |
//! | `pages`, `export` | reading a page of events; copying a feed to another store |
//! | `publisher` | the rounds that follow the cluster |
//!
//! # Invariants
//!
//! * An event is durable before anybody can read it, and keeps its position for good.
//! * The stored world is never ahead of the stored events. After a crash, slots are applied again, and their events are skipped.
//! * The rankings are a function of the events, of the last base, and of the documents when the declared rankings were last filled.

mod epochs;
mod error;
mod export;
mod feed;
mod file;
mod news;
mod pages;
mod publisher;
mod rankings;
mod retention;
mod row;
mod scoring;
mod segment;
pub mod store;
mod terms;

pub use error::{DatabaseError, DatabaseFault, Error};
pub use feed::Feed;
pub use publisher::{Publisher, PublisherConfig, Step};
pub use retention::{Retention, RetentionChoice};
pub use store::Consumer;
