//! `icefarm-load`: the load generator and the benchmarks.
//!
//! `run` plays the players of a profile against a cluster and reports the results; each `bench-...` command measures one thing. All of them
//! use the SDK like any other program, and check every answer.
//!
//! | module | what it holds |
//! |---|---|
//! | `cli` | the command line |
//! | `profile` | the TOML file that describes a run |
//! | `population` | the simulated players: where they live, when they act, what they own (pure) |
//! | `protocol` | the HTTP client and the WebSocket client |
//! | `gateway_players` | players who connect over HTTP or a WebSocket |
//! | `crowd` | players who do what the web page does |
//! | `verify` | checks of receipts, linearizability and wallets |
//! | `run_command` | `run`, from reading the profile to writing the report |
//! | `run` | the event loop that drives the players against a cluster |
//! | `progress`, `report` | the display during a run, and the reports after it |
//! | `bench` | the benchmarks |
//! | `cluster`, `closed_loop`, `wait` | a local cluster, a closed loop of arbitrary jobs, and polling |
//! | `common` | code that is shared with `race` |

#![deny(clippy::print_stdout, reason = "`say!` does not panic on a closed pipe")]
#![allow(clippy::cast_precision_loss, reason = "counts become rates and ratios for reports")]

#[macro_use]
mod common;

mod bench;
mod cli;
mod closed_loop;
mod cluster;
mod crowd;
mod gateway_players;
mod population;
mod profile;
mod progress;
mod protocol;
mod report;
mod run;
mod run_command;
mod verify;
mod wait;

use clap::Parser;
use cli::{Cli, Verb};
use common::Failure;
use common::signals::{Interrupted, Signals};
use std::pin::{Pin, pin};
use std::process::ExitCode;

/// The cluster gave an incorrect answer.
#[derive(Debug, thiserror::Error)]
#[error("wrong answer: {0}")]
pub struct WrongAnswer(pub String);

/// The cluster did not answer.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct NoAnswer(pub String);

/// The command line or the profile is invalid.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Usage(pub String);

/// All answers were correct, but the results are worse than the profile demands.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Missed(pub String);

/// Exit status of [`WrongAnswer`].
const WRONG: u8 = 1;
/// Exit status of [`Usage`].
const USAGE: u8 = 2;
/// Exit status of [`Missed`].
const MISSED: u8 = 3;
/// Exit status if the cluster is unavailable.
const UNAVAILABLE: u8 = 4;
/// Exit status for every problem that this machine causes.
const MACHINE: u8 = 6;

fn main() -> ExitCode {
    let cli = Cli::parse();
    // The load runs on one thread. The servers are processes of their own, so their CPU is counted separately.
    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return failed(&error.into()),
    };
    // The other commands end soon, or handle signals themselves.
    let has_cluster = !matches!(
        cli.verb,
        Verb::Run(_)
            | Verb::Merge(_)
            | Verb::Compare(_)
            | Verb::BenchWorkers(_)
            | Verb::Paths(_)
            | Verb::Partitions(_)
            | Verb::Sizing(_)
    );
    // Behind a pointer, the code of all verbs is compiled once, and not for each way in which tokio can run it.
    let work: Pin<&mut dyn Future<Output = _>> = pin!(run(cli.verb));
    let ended = if has_cluster {
        runtime.block_on(async { Signals::listen()?.interruptible(work).await })
    } else {
        runtime.block_on(work)
    };
    match ended {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failed(&failure),
    }
}

fn failed(failure: &Failure) -> ExitCode {
    let unavailable = failure.is::<NoAnswer>()
        || failure.is::<crowd::StepError>()
        || failure.is::<client::Error>()
        || failure.is::<client::ConnectError>()
        || matches!(failure.downcast_ref(), Some(harness::Error::TimedOut { .. } | harness::Error::EndedEarly { .. }));
    let status = match failure {
        failure if failure.is::<WrongAnswer>() => WRONG,
        failure if failure.is::<Usage>() => USAGE,
        failure if failure.is::<Missed>() => MISSED,
        _ if unavailable => UNAVAILABLE,
        _ => MACHINE,
    };
    common::exit_with(failure, status)
}

async fn run(verb: Verb) -> Result<(), Failure> {
    match verb {
        Verb::Run(args) => Box::pin(run_command::run(&args)).await,
        Verb::Merge(args) => report::merge::run(&args),
        Verb::Compare(args) => report::compare::run(&args),
        Verb::BenchClaims(args) => bench::claims::bench(&args).await,
        Verb::BenchScale(args) => bench::scale::bench(&args).await,
        Verb::BenchSlowDisk(args) => bench::slow_disk::bench(&args).await,
        Verb::BenchReads(args) => bench::reads::bench(&args).await,
        Verb::BenchTrades(args) => bench::trades::bench(&args).await,
        Verb::BenchGateway(args) => Box::pin(bench::gateway::bench(&args)).await,
        Verb::BenchCrowd(args) => Box::pin(bench::crowd::bench(&args)).await,
        Verb::Sizing(args) => bench::sizing::run(&args),
        Verb::Visit(args) => Box::pin(crowd::visit::run(&args)).await,
        Verb::BenchViewers(args) => bench::viewers::bench(&args).await,
        Verb::BenchFanout(args) => bench::fanout::bench(&args).await,
        Verb::BenchFailover(args) => bench::failover::bench(&args).await,
        Verb::BenchRestart(args) => bench::restart::bench(&args).await,
        Verb::BenchBackup(args) => bench::backup::bench(&args).await,
        Verb::BenchEvents(args) => Box::pin(bench::events::bench(&args)).await,
        Verb::BenchRounds(args) => Box::pin(bench::rounds::bench(&args)).await,
        Verb::BenchRebuild(args) => bench::rebuild::bench(&args).await,
        Verb::BenchGrowth(args) => bench::growth::bench(&args).await,
        Verb::BenchRegions(args) => bench::regions::bench(&args).await,
        Verb::BenchCalls(args) => Box::pin(bench::calls::bench(&args)).await,
        Verb::BenchSites(args) => Box::pin(bench::sites::bench(&args)).await,
        Verb::Soak(args) => bench::soak::run(&args).await,
        Verb::Fill(args) => bench::memory::fill(&args).await,
        Verb::Idle(args) => bench::memory::idle(&args).await,
        Verb::BenchWorkers(args) => bench::workers::bench(&args),
        Verb::Paths(args) => bench::paths::run(&args),
        Verb::Partitions(args) => bench::partitions::run(&args),
    }
}
