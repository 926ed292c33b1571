//! The node process: connects the pure [`host::Host`] to the network, the disk and the clock.
//!
//! One task owns the host and runs its turns. That task also sends the heartbeats, so it never blocks on the disk: one thread owns the log,
//! another the checkpoints, and a third the metadata files. The driver makes no protocol decisions. It delivers inputs to the host, and
//! performs the host's effects in the documented order.
//!
//! | module | what it holds |
//! |---|---|
//! | `driver` | start-up, the event loop and shutdown |
//! | `log_thread`, `page_thread`, `metadata_thread` | the threads that write to the disk, each behind a bounded queue |
//! | `client_sessions`, `authorization`, `client_ids` | authentication of clients; what each token may request; ids that players choose |
//! | `player_limits` | the rate limits of players' own connections |
//! | `backpressure` | what a gateway gets while its connection is congested |
//! | `load_monitor` | whether time is short |
//! | `keys` | the keys in use, and their rotation |
//! | `history_relay`, `services` | queries on their way to the history service; its heartbeats, and the archiver's |
//! | `process_registry` | the processes that report to the node, and how many it expects |
//! | `peer_addresses` | where the peers are while DNS is stale |
//! | `hint_file` | keeps the two above across a restart |
//! | `legacy_clients` | a compatibility layer for clients that predate splits and merges |
//! | `founding` | the cluster's initial parameters, checked against `node.toml` |
//! | `founding_marker` | the file that keeps a wiped node from founding a second world |
//! | `founding_permit` | the file without which a node under an orchestrator founds none |
//! | `gateway_setup` | starts a gateway from its configuration |
//! | `standalone`, `gateway_registry` | the driver of a gateway without a node; the list of such gateways |
//! | `readiness`, `watchdog` | the diagnoses behind `/readyz` and `/healthz` |
//! | `telemetry` | Prometheus metrics |
//! | `check` | reads a process's files as its start would |
//! | `inspection` | offline verification of a data directory |
//! | `error` | fatal errors, and whether a restart can help |
//! | `clock`, `open_file_limit` | the system's clocks, and the budget of file descriptors |

mod authorization;
mod backpressure;
mod check;
mod client_ids;
mod client_sessions;
mod clock;
mod driver;
mod error;
mod founding;
mod founding_marker;
mod founding_permit;
mod gateway_registry;
mod gateway_setup;
mod hint_file;
mod history_relay;
mod inspection;
mod keys;
mod legacy_clients;
mod load_monitor;
mod log_thread;
mod metadata_thread;
mod open_file_limit;
mod page_thread;
mod peer_addresses;
mod player_limits;
mod process_registry;
mod readiness;
mod services;
mod standalone;
mod telemetry;
mod watchdog;

pub use check::{check_gateway, check_node};
pub use driver::Node;
pub use error::NodeError;
pub use founding_permit::FoundingPermit;
pub use inspection::inspect;
pub use standalone::StandaloneGateway;
pub use telemetry::process::count_dropped_log_line;
