//! All replicas of one node as a pure state machine: turns, timers, failure detection, leases, membership and the controller.
//!
//! # The driver's contract
//!
//! 1. The driver hands in everything that has arrived (`handle_*`), reads the time, calls [`Host::finish_turn`], and carries out the
//!    [`Effect`]s in order.
//! 2. Writes become durable in the order of their ids, and the driver reports each with [`Host::handle_written`]. The next turn need not
//!    wait for that.
//! 3. Frames may be lost, duplicated, reordered or late, except that a forwarded request arrives at most once, like a client's own. The
//!    transport authenticates peers.
//! 4. The driver calls [`Host::handle_tick`] at [`Host::next_tick`] or later.
//! 5. A failed write ends the node: nothing may be handed in after it.
//!
//! Timers run on a monotonic clock that need not agree with any other node's. The wall clock timestamps log entries, and aligns the
//! nodes' periods.
//!
//! # Parts
//!
//! A module imports only modules above it in this table.
//!
//! | module | content |
//! |---|---|
//! | `workers` | the driver's threads, to which a turn lends its replicas |
//! | `clock`, `config`, `error` | the two clocks and log time; what a node starts from; why it must end |
//! | `period` | the moments at which busy nodes send what is not urgent |
//! | `effect`, `outbox` | what a turn asks of the driver; the effects and messages of the current turn |
//! | `replicas` | the node's replicas, and when each is stepped |
//! | `replication` | which followers get a slot at once, and when the rest is sent |
//! | `voter_ranking` | which peers vote fastest |
//! | `routing` | the shard map as this node knows it |
//! | `disk`, `snapshots` | log writes, checkpoints and chunk memory; checkpoints in transit between nodes |
//! | `batch_reads` | an archiver's reads of many shards in one request |
//! | `installer` | checkpoints that an operator's recovery sends |
//! | `cluster` | what nodes know of each other: liveness, identity, founding, upgrades and health |
//! | `leadership` | elections, leases and proofs of freshness |
//! | `clients` | admission, refusals, forwarding, answers and the gateway's subscription |
//! | `heat` | the busiest shards, chunks, players and keys |
//! | `access` | the copy of the access list, and its spreading |
//! | `alarms` | when the node's gateway must fire a shard's timers |
//! | `sweeper` | the pace at which leaders search their shards for lines to erase |
//! | `cheers` | the durable outbox of cheers |
//! | `membership` | replicas that join, leave, split and merge |
//! | `controller` | the jobs and moves in the directory, while this node leads the directory's shard |
//! | `host` | owns the parts, and dispatches to them |

#![cfg_attr(not(test), warn(clippy::wildcard_enum_match_arm))]

mod access;
mod alarms;
mod batch_reads;
mod cheers;
mod clients;
mod clock;
mod cluster;
mod config;
mod controller;
mod disk;
mod effect;
mod error;
mod heat;
mod host;
mod installer;
mod leadership;
mod membership;
mod outbox;
mod period;
mod replicas;
mod replication;
mod routing;
mod snapshots;
mod sweeper;
#[cfg(test)]
mod tests;
mod voter_ranking;
mod workers;

pub use clients::streams::StreamStatus;
pub use clock::{Micros, Mono, Now};
pub use cluster::DiskDoubt;
pub use config::{BootRecords, HostConfig, RecoveredShard, UpgradeConfig};
pub use controller::{ControlStatus, STABLE_PERIOD, rehearsal};
pub use disk::RecoveredRetention;
pub use effect::{Effect, LogRead, PartRead, Reader, StoredLevels, Write};
pub use error::HostError;
pub use host::{Host, NodeStatus, PeerStatus, ReplicaStatus};
pub use snapshots::MAX_SERVED;
pub use workers::{Job, Workers};
