//! `race`: compares Ice Age Farmland with its peers (etcd, ZooKeeper, Redis, PostgreSQL) on one machine, in one run.
//!
//! Each round starts every peer anew, alone on the machine, gives all of them the same work at the same depths, and stops them again; the
//! order rotates from round to round. The results are medians over the rounds, and ratios within a round. The CPU of servers and client is
//! counted separately, because the client that drives a peer runs in a process of its own.
//!
//! | module | what it holds |
//! |---|---|
//! | `cli` | the command line |
//! | `work` | the peers, and the workloads that they are given |
//! | `servers` | a peer's server processes, with the settings that suit it best |
//! | `clients` | a peer's client: it keeps a fixed number of operations in flight and checks every answer |
//! | `meter`, `subprocess` | the measurement of a closed loop, and the child process in which it runs |
//! | `floors` | baselines that no system can beat on this machine |
//! | `consensus` | consensus libraries alone, in one thread |
//! | `rounds` | the command `run`, round by round |
//! | `profile` | the CPU profile of a claim |
//! | `report` | medians, ratios and goals, as text, JSON and HTML |
//! | `common` | code that is shared with `icefarm-load` |

#![deny(clippy::print_stdout, reason = "`say!` does not panic on a closed pipe")]
#![allow(clippy::cast_precision_loss, reason = "counts become rates and ratios for reports")]

#[macro_use]
#[allow(dead_code, reason = "only `icefarm-load` uses all of it")]
#[path = "../../generator/src/common/mod.rs"]
mod common;

mod cli;
mod clients;
mod consensus;
mod floors;
mod meter;
mod profile;
mod report;
mod rounds;
mod servers;
mod subprocess;
mod work;

use clap::Parser;
use cli::{Cli, Verb};
use common::Failure;
use std::process::ExitCode;

fn main() -> ExitCode {
    let cli = Cli::parse();
    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return common::exit_with(&error.into(), 1),
    };
    let ended = match cli.verb {
        Verb::Run(args) => runtime.block_on(rounds::run(&args)),
        Verb::Show(args) => report::show(&args),
        Verb::Profile(args) => runtime.block_on(profile::run(&args)),
        Verb::Paths(args) => runtime.block_on(profile::paths::run(&args)),
        Verb::Drive(task) => runtime.block_on(clients::run(&task)),
        Verb::Floor(task) => runtime.block_on(floors::run(&task)),
        Verb::Core(task) => consensus::run(&task),
    };
    match ended {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => common::exit_with(&failure, 1),
    }
}
