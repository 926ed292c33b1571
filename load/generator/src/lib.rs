//! The load generator: plays the players of a profile against a cluster, checks their answers, and reports the results.
//!
//! | module | what it holds |
//! |---|---|
//! | `args`, `errors` | the arguments of `run`, `merge` and `compare`; why they fail |
//! | `profile` | the TOML file that describes a run |
//! | `protocol` | a player's side of a gateway: connections, requests and answers |
//! | `crowd` | players who do what the web page does |
//! | `greedy` | clients beside a crowd that take all they can |
//! | `population` | scripted players: where they live, when they act, what they own (pure) |
//! | `gateway_players` | sends scripted players' actions through a gateway instead of the SDK |
//! | `verify` | checks of receipts, linearizability and wallets |
//! | `run` | drives either kind of players through warm-up, measurement and audit |
//! | `run_command` | `run`, from reading the profile to writing the report |
//! | `progress`, `report` | the display during a run, and the reports after it |
//! | `packed`, `table` | histograms inside a report; tables for the terminal |
//! | `cluster`, `closed_loop`, `wait` | a local cluster, a loop of arbitrary jobs, and polling |
//! | `common` | code that is shared with `race` |

#![deny(clippy::print_stdout, reason = "`say!` does not panic on a closed pipe")]
#![allow(clippy::cast_precision_loss, reason = "counts become rates and ratios for reports")]
#![allow(missing_docs, reason = "only the benchmarks beside it use this crate")]

#[macro_use]
pub mod common;

pub mod args;
pub mod closed_loop;
pub mod cluster;
pub mod crowd;
mod errors;
pub mod gateway_players;
mod greedy;
pub mod packed;
pub mod population;
pub mod profile;
pub mod progress;
pub mod protocol;
pub mod report;
pub mod run;
pub mod run_command;
pub mod table;
pub mod verify;
pub mod wait;

pub use common::Failure;
pub use common::signals::Interrupted;
pub use errors::{Missed, NoAnswer, Usage, WrongAnswer};
