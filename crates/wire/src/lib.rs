//! The messages between a client and a node ([`client`]) and between two nodes ([`peer`]), their encoding ([`codec`]),
//! and what a client remembers of them ([`session`]). Also, within one process, what a node tells its gateway
//! ([`news`]). `gates` says with which feature level each message was introduced, and [`upgrade`] is how nodes tell
//! each other which level they read. [`checksums`] are used to compare replicas. [`directory`] is what operators ask about
//! nodes and moves, [`holdings`] is what players own, and [`located`] tells clients where a shard is. [`introduction`] opens a
//! connection between nodes, and [`policy`] reports on the cluster's policy.
//!
//! One frame is one length-prefixed MessagePack value. Between nodes, structs are arrays and payloads are raw bytes,
//! because there are millions of them. The greeting has named fields, so that two versions that differ can still tell
//! each other so. Every size is checked before anything is decoded.

pub mod checksums;
pub mod client;
pub mod codec;
pub mod consistency;
pub mod directory;
mod gates;
pub mod holdings;
pub mod introduction;
pub mod located;
pub mod news;
pub mod peer;
pub mod policy;
mod rows;
pub mod session;
pub mod upgrade;

pub use checksums::{Checksum, ReplicaChecksums};
pub use client::{
    Answer, AnswerBody, Change, ClientId, Envelope, Greeting, Hello, NodeFigures, NodeReport, Query, Refusal,
    ReplicaReport, Reply, Request, RequestBody, RequestNo, Ticket, Welcome,
};
pub use consistency::Receipt;
pub use directory::{
    Directory, DirectoryAnswer, DirectoryAsk, JobReport, JobState, Order, OrderError, RegionReport, Roster, Why,
};
pub use holdings::{Holdings, LedHoldings, Tally};
pub use introduction::{FileDigests, Introduction, PeerRefusal};
pub use located::Located;
pub use news::News;
pub use placement::{Level, NotALevel};
pub use policy::{PolicyReport, PolicySource, Unmet};
pub use rows::{RowError, Rows};
pub use session::{NotASession, Session};
pub use upgrade::{Hold, NodeLevel, Standing, UpgradeOrder, UpgradeReport};
