//! The driver of one node: it turns the host's effects into disk writes and frames.
//!
//! One task owns the [`host::Host`] and runs its turns. It also sends the heartbeats, so it never waits for the disk: one thread owns the log,
//! another the checkpoints, and a third the data directory's small files. The driver decides nothing about the protocol: it carries things to
//! and from the host in the order that the host's documentation asks for.
//!
//! | module | what it holds |
//! |---|---|
//! | [`config`] | `node.toml` |
//! | [`live`] | `live.toml`: settings that a running node can reload |
//! | `maxima` | the highest values that both files may hold |
//! | [`founding`] | how the cluster was founded, checked against `node.toml` |
//! | [`mark`] | the mark that keeps a node with an emptied disk from founding a second world |
//! | `refusal` | why nodes refuse each other, for operators |
//! | [`clients`] | the connected clients, and what each may ask |
//! | `old_clients` | clients of feature level 1 while shards are split and merged |
//! | [`log_thread`], [`page_thread`] | the two stores, each behind a bounded queue |
//! | [`note_thread`] | the small files of the data directory |
//! | [`driver`] | a node: opening it, its turns, its end |
//! | `descriptors` | how many files the process may open, and for what |
//! | `clock` | the machine's clocks |
//! | `own_gateway` | starting the gateway, and its subscriptions to land |
//! | `ready` | the answer to `/readyz` |
//! | `inspection` | inspecting the data of a node that is not running |
//! | `error` | why a node could not start, or had to stop |
//! | `restart` | which of these failures another start can mend |
//! | `telemetry` | the node's metrics |

pub mod clients;
mod clock;
pub mod config;
mod descriptors;
pub mod driver;
mod error;
pub mod founding;
mod inspection;
pub mod live;
pub mod log_thread;
pub mod mark;
mod maxima;
pub mod note_thread;
mod old_clients;
mod own_gateway;
pub mod page_thread;
mod ready;
mod refusal;
mod restart;
mod telemetry;

pub use config::{ConfigError, NodeConfig, NodeFile};
pub use driver::{LET_GO, Node};
pub use error::NodeError;
pub use gateway::{GATEWAY_TOKEN, PLAYERS_KEY, ReloadableSettings};
pub use inspection::inspect;
