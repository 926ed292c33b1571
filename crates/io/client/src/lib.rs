//! The SDK, with which players and operators use a cluster.
//!
//! ```no_run
//! # async fn tour() -> Result<(), Box<dyn std::error::Error>> {
//! use client::{Client, Options, Profile, ReadOptions};
//! use std::path::Path;
//!
//! let profile = Profile::load(Path::new("icefarm-data/client.toml"))?;
//! let client = Client::connect(profile, Options::default()).await?;
//! let scrat = client.player("scrat")?;
//! scrat.register().await?;
//! let squirrel = client.rules().character_named("squirrel")?;
//! let done = scrat.claim("30980,8190".parse()?, squirrel).await?;
//! println!("{} at version {}", done.field.field, done.field.version);
//! let seen = client.field(done.field.field, ReadOptions::strong()).await?;
//! println!("{:?}", seen.field.owner);
//! client.close().await;
//! # Ok(())
//! # }
//! ```
//!
//! A [`Client`] keeps one connection to each node of its [`Profile`] and reconnects for as long as it exists. It finds
//! leaders, follows hints and retries with the same request number, so that a command takes effect once however often
//! it had to be sent. An [`Error::Unavailable`] says whether the command may have taken effect. Clones of a client
//! share everything. A client works on both of tokio's runtimes.
//!
//! Everything that goes to one node at the same time is sent in one frame, so the more callers there are, the cheaper
//! each call becomes. Programs that need tens of thousands of commands a second should use a [`Client::pipeline`],
//! which does not need a task per command.
//!
//! The protocol itself is in the pure crate `client_proto`; this crate adds only time and the network.

mod client;
mod connection;
mod direct;
mod driver;
mod error;
mod history;
mod node_cache;
mod pipeline;
mod player;
mod profile;
mod profile_file;
mod service;
mod session_check;
mod status;
mod watch;

pub use client::{
    CensusRead, Client, Consistency, Detailed, EstateRead, FieldRead, Options, PlayerRead, ReadOptions, ViewRead,
};
pub use client_proto::{
    Applied, Failure, Given, Options as RequestOptions, PackedFields, PackedFields as Shown, Read, Reason, SlaCounts,
    SlaResult, Success,
};
#[doc(hidden)]
pub use direct::Unanswered;
pub use error::{ActionError, ConnectError, Error, PurchaseError, ReadError, Tried, WhyNot};
pub use history::{History, HistoryError, Subscription};
pub use pipeline::{Completion, Completions, Job, Submitter};
pub use player::{Answered, Done, Player, ProgressReport, Registered, Traded};
pub use profile::{NodeEntry, Profile, ProfileError};
pub use service::{AccountInfo, AuditEntry, AuditQuery, Export, Keyed, Service};
pub use status::{NodeState, NodeStatus, ShardStatus, Shards};
pub use transport::{WanSite, WanSite as Far};
pub use watch::{Event, Watch};
