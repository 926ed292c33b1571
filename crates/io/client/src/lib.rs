//! The SDK, with which players and operators use a cluster. `icefarm-client` exports it, and has the introduction.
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

mod batched_calls;
mod channels;
mod client;
mod cluster;
mod connection;
mod direct;
mod document_list;
mod documents;
mod driver;
mod error;
mod history;
mod node_cache;
mod pending;
mod pipeline;
mod player;
mod player_list;
mod profile;
mod profile_file;
mod redaction;
mod service;
mod session_check;
mod shared_documents;
mod shared_reads;
mod sites;
mod status;
mod stopwatch;
mod subscriptions;
mod timers;
mod trace;
mod watch;

pub use channels::{ChannelRead, FollowedChannel, Posted};
pub use client::{CensusRead, Client, Consistency, EstateRead, FieldRead, Options, PlayerRead, ReadOptions, ViewRead};
#[doc(hidden)]
pub use client_proto::StopCheck;
pub use client_proto::{
    Applied, Given, Options as RequestOptions, PackedFields, Read, Reason, SlaCounts, SlaResult, Success,
};
#[doc(hidden)]
pub use client_proto::{ChunkUpdate, Delay, Freshness, IdlePolicy, Notice, Now, TilesUpdate};
#[doc(hidden)]
pub use client_proto::{Cluster, Failure};
pub use client_proto::{ShardStatus, Shards};
#[doc(hidden)]
pub use direct::Unanswered;
pub use documents::{ChangeReply, DocumentRead};
pub use error::{ConnectError, Error, Tried, Unmet, WhyNot};
pub use history::{History, Subscription};
#[doc(hidden)]
pub use pending::PendingClient;
pub use pipeline::{Completion, Completions, Job, Submitter};
pub use player::{Following, Player, PlayerReport, ProgressReport, Reply, Submission};
pub use player_list::{MAX_LISTED_PLAYERS, NotAPlayerCursor, PlayerCursor, PlayerList};
pub use profile::{NodeEntry, Profile, ProfileError};
#[doc(hidden)]
pub use redaction::{Deletions, Redaction};
pub use service::{AccountInfo, AuditEntry, AuditQuery, Export, Keyed, Login, Omission, PlayerHistory, Score, Service};
pub use shared_documents::{FollowedDocument, MAX_LISTED_DOCUMENTS};
#[doc(hidden)]
pub use sites::LocalBuckets;
pub use sites::{ChunkHome, Site, SiteQuery};
pub use status::{NodeState, NodeStatus};
#[doc(hidden)]
pub use subscriptions::{LandStream, StreamClock};
#[doc(hidden)]
pub use trace::Trace;
pub use transport::WanSite;
pub use watch::{Event, Watch};
