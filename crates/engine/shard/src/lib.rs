//! One replica of one shard: Paxos decides the order, the game decides the outcome, and a retried command gets its first answer.
//!
//! The crate is pure. Messages, finished writes, loaded chunks and the time come in as values, and [`Effect`]s go out. The host calls
//! [`Replica::step`] once per turn, which proposes one batch of everything that has arrived and applies what is chosen.
//!
//! A module imports only modules above it in this table.
//!
//! | module | content |
//! |---|---|
//! | [`game`] | the engine's only interface to the game: inputs, events, queries and pages |
//! | `clock`, `context` | monotonic time; what the host knows when it steps a replica |
//! | `effect`, `refusals` | what a replica asks of its host; common refusals |
//! | `log` | batches, and the leader's proposals |
//! | `exactly_once` | the table of answered requests |
//! | [`checkpoint`] | the format of checkpoints |
//! | [`state`] | the replicated state and `apply`, split and merge, checksums |
//! | `reads` | consistency levels and watches |
//! | `cross_shard` | payments, errands and transactions |
//! | `replica` | the parts put together |
//!
//! # Invariants
//!
//! * Only a chosen slot changes [`state::State`], and it changes the state alike on every replica.
//! * A command is answered only when its outcome follows from slots that are chosen, and applied in the shards that decide it.
//! * A checkpoint holds *everything* that `apply` uses, as of one slot.

#![cfg_attr(not(test), warn(clippy::wildcard_enum_match_arm))]

pub mod checkpoint;
mod clock;
mod context;
mod cross_shard;
mod effect;
mod exactly_once;
pub mod game;
mod log;
mod reads;
mod refusals;
mod replica;
pub mod state;
#[cfg(test)]
mod tests;

pub use checkpoint::{CheckpointDelta, ChildCheckpoint, RangeChange, RestoreError, StoredCheckpoint, stored_genesis};
pub use clock::{MS, Micros, Mono, SECOND};
pub use context::{EstateRounds, StepContext};
pub use cross_shard::{Destination, ESTATE_INTERVAL, Outgoing, ShardMessage};
pub use effect::{ConnId, Effect, Origin, ReplicaAddress};
pub use exactly_once::ClientRecord;
pub use log::log_clock::LogClock;
pub use log::{Batch, Genesis, Item};
pub use replica::Replica;
pub use state::{ChildShard, FrozenShard, Restored};
