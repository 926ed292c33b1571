//! `icefarm-load`: the load generator and the benchmarks.
//!
//! The generator is the crate in `load/generator`. This one adds the benchmarks, which build on it.
//!
//! | module | what it holds |
//! |---|---|
//! | `cli`, `earlier_verbs` | the command line, and its earlier verbs |
//! | `bench` | the benchmarks |

#![deny(clippy::print_stdout, reason = "`say!` does not panic on a closed pipe")]
#![allow(clippy::cast_precision_loss, reason = "counts become rates and ratios for reports")]

mod bench;
mod cli;
mod earlier_verbs;

use clap::Parser;
use cli::{Cli, Verb};
use generator::common::{self, signals::Signals};
use generator::{Failure, Missed, NoAnswer, Usage, WrongAnswer, crowd, report, run_command};
use std::pin::{Pin, pin};
use std::process::ExitCode;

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
    let cli = Cli::parse_from(earlier_verbs::upgrade(std::env::args_os().collect()));
    // The load runs on one thread. The servers are processes of their own, so their CPU is counted separately.
    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return failed(&error.into()),
    };
    // The other commands end soon, or handle signals themselves.
    let has_cluster = matches!(&cli.verb, Verb::Bench(benchmark) if benchmark.has_cluster());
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
        Verb::Bench(benchmark) => benchmark.run().await,
    }
}
