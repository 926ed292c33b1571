//! `bench slice`: one node, one gateway and the history service, each at its share of a world that this machine could not hold, and the
//! machines that such a world needs. `docs/sizing.md` explains the method.
//!
//! | module | what it holds |
//! |---|---|
//! | `habits` | how often a player of the crowd does what |
//! | `villages`, `viewers` | stand-ins for the rest of the world: its farmers, and its gateways' subscriptions |
//! | `node`, `gateway`, `history` | one run of each kind of server |
//! | `sample` | what a run measures |
//! | `model`, `tables` | the projection (pure), and its Markdown |

mod gateway;
mod habits;
mod history;
mod model;
mod node;
mod sample;
mod tables;
mod viewers;
mod villages;

use clap::{Args, ValueEnum, value_parser};
use generator::common::hardware::hardware;
use generator::{Failure, Missed, Usage, say};
use sample::{Measurements, Sample, Series, Size};
use std::path::PathBuf;
use std::time::Duration;

/// A line is fitted to this many shares.
const FITTED: usize = 3;
/// The run that checks the line has this part of the largest share.
const CHECKED: f64 = 0.75;
/// A machine that is this busy would not hold twice the share.
const MAX_BUSY: f64 = 0.75;
const SMALLEST_SHARE: f64 = 1.0 / 1_024.0;

#[derive(Debug, Args)]
pub struct SliceArgs {
    /// Print the measurements as one JSON object
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    size: Size,
    /// The measured time of each run
    #[arg(long, value_name = "S", default_value_t = 20, value_parser = value_parser!(u64).range(1..=300))]
    seconds: u64,
    /// Measure nothing, and compute the tables from the output of --json
    #[arg(long, value_name = "FILE", conflicts_with_all = ["only", "json", "seconds", "players", "nodes", "gateways"])]
    from: Option<PathBuf>,
    /// The numbers of players for which the tables plan [default: a tenth of --players, half, all of them, and five times as many]
    #[arg(long, value_name = "N,..", value_delimiter = ',', value_parser = value_parser!(u32).range(1..))]
    plan: Vec<u32>,
    /// Make one run of this server, and print it as JSON
    #[arg(long, value_enum)]
    only: Option<Server>,
    /// With --only: the server gets its share divided by this
    #[arg(long, value_name = "N", requires = "only", default_value_t = 1, value_parser = value_parser!(u32).range(1..=1_024))]
    divisor: u32,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Server {
    Node,
    Gateway,
    History,
}

pub async fn bench(args: &SliceArgs) -> Result<(), Failure> {
    if let Some(server) = args.only {
        say!("{}", serde_json::to_string(&run(args, server, 1.0 / f64::from(args.divisor)).await?)?);
        return Ok(());
    }

    let measured = match &args.from {
        Some(file) => Measurements::read(file).map_err(|error| Usage(format!("{}: {error}", file.display())))?,
        None => measure(args).await?,
    };
    if args.json {
        say!("{}", serde_json::to_string(&measured)?);
    } else {
        say!("{}", tables::render(&measured, &args.plan).trim_end());
    }
    Ok(())
}

async fn measure(args: &SliceArgs) -> Result<Measurements, Failure> {
    // This comes first, because PostgreSQL may be missing.
    let history = series(args, Server::History, 1.0 / 64.0).await?;
    Ok(Measurements {
        hardware: hardware(),
        size: args.size,
        exchange_s: node::exchange_seconds(args.size, Duration::from_secs(args.seconds)).await?,
        node: series(args, Server::Node, 1.0 / 4.0).await?,
        gateway: series(args, Server::Gateway, 1.0 / 16.0).await?,
        history,
    })
}

/// Finds the three largest shares, each twice the one before, that this machine holds.
async fn series(args: &SliceArgs, server: Server, first: f64) -> Result<Series, Failure> {
    let (mut fitted, mut share) = (Vec::<Sample>::new(), first);
    while share <= 1.0 && fitted.last().is_none_or(|last| last.machine_busy < MAX_BUSY && last.leaves_memory) {
        let sample = run(args, server, share).await?;
        if !sample.is_held {
            break;
        }
        fitted.push(sample);
        share *= 2.0;
    }

    share = first;
    while fitted.len() < FITTED {
        share /= 2.0;
        if share < SMALLEST_SHARE {
            return Err(Missed(format!("{server:?}: this machine holds no three shares")).into());
        }
        fitted.splice(..0, Some(run(args, server, share).await?).filter(|sample| sample.is_held));
    }

    let fitted = fitted.split_off(fitted.len() - FITTED);
    let check = run(args, server, CHECKED * fitted[FITTED - 1].share).await?;
    Ok(Series { fitted, check })
}

async fn run(args: &SliceArgs, server: Server, share: f64) -> Result<Sample, Failure> {
    let (size, time) = (args.size, Duration::from_secs(args.seconds));
    eprintln!("slice: {server:?} at {:.1} % of its share", 100.0 * share);
    let sample = match server {
        Server::Node => node::run(size, share, time).await?,
        Server::Gateway => gateway::run(size, share, time).await?,
        Server::History => history::run(size, share, time).await?,
    };

    let sample = Sample { share, ..sample };
    let verdict = if sample.is_held { "" } else { "; the machine does not hold this" };
    eprintln!("       {:.2?}, p99 {:.0} ms, machine {:.2}{verdict}", sample.cores, sample.p99_ms, sample.machine_busy);
    Ok(sample)
}
