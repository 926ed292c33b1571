//! The arguments of the benchmarks that have only a few.

use super::drive::PLAYERS;
use super::faults::Fault;
use super::regions::PlayersArgs;
use super::report::Figures;
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use generator::profile::MAX_PLAYERS;
use generator::{Failure, say};
use hot_paths::Path;
use std::fmt;
use std::num::NonZeroUsize;
use std::path::PathBuf;

/// The flags that all cluster benchmarks have.
#[derive(Debug, Args)]
pub struct Common {
    /// Print one JSON object on stdout
    #[arg(long)]
    pub json: bool,
    /// Where the cluster's data goes; must not exist [default: a directory that is deleted afterwards]
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,
}

impl Common {
    /// Where the data of one of several clusters is kept, if anywhere.
    pub fn data_of(&self, run: &str) -> Option<PathBuf> {
        self.data.as_ref().map(|data| data.join(run))
    }

    pub fn print(&self, report: &Figures) -> Result<(), Failure> {
        report.print(self.json)
    }

    /// For a report of which people get only a `summary`.
    pub fn print_summary(&self, report: &Figures, summary: &dyn fmt::Display) -> Result<(), Failure> {
        if self.json {
            return self.print(report);
        }
        say!("{}", summary.to_string().trim_end());
        Ok(())
    }
}

#[derive(Debug, Args)]
pub struct BenchArgs {
    #[command(flatten)]
    pub common: Common,
    /// Players that claim in turn, one round of runs each
    #[arg(long, value_delimiter = ',', num_args = 1.., default_values_t = [PLAYERS], value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_PLAYERS)))]
    pub players: Vec<u32>,
    /// Claims in flight, one run each
    #[arg(long, value_delimiter = ',', num_args = 1.., default_values_t = [1, 64, 1_024, 4_096])]
    pub in_flight: Vec<usize>,
    /// Fields claimed in each chunk visited, one round of runs each
    #[arg(long, value_delimiter = ',', num_args = 1.., default_values_t = [32, 1], value_parser = clap::value_parser!(u32).range(1..=64))]
    pub per_chunk: Vec<u32>,
    /// Seconds measured in each run, after one of warm-up
    #[arg(long, default_value_t = 5)]
    pub seconds: u64,
}

#[derive(Debug, Args)]
pub struct ScaleArgs {
    #[command(flatten)]
    pub common: Common,
    /// Shards, all of them active
    #[arg(long, value_delimiter = ',', num_args = 1.., default_values_t = [1, 16, 64, 256, 1_024, 4_096])]
    pub shards: Vec<u32>,
    /// Voters of each shard, on as many nodes
    #[arg(long, value_delimiter = ',', num_args = 1.., default_values_t = [3, 5])]
    pub voters: Vec<u32>,
    /// Fields that are owned already; each number gets a cluster, and with --data a folder there
    #[arg(long, value_delimiter = ',', num_args = 1.., default_values_t = [10_000, 100_000, 1_000_000, 10_000_000])]
    pub fields: Vec<u64>,
    /// Claims in flight
    #[arg(long, default_value_t = 4_096, value_parser = clap::value_parser!(u32).range(1..=1 << 16))]
    pub in_flight: u32,
    /// Fields claimed in each chunk visited
    #[arg(long, default_value_t = 32, value_parser = clap::value_parser!(u32).range(1..=64))]
    pub per_chunk: u32,
    /// Claims made in a new cluster before anything is measured: enough to fill a log, so that checkpoints keep pace
    #[arg(long, default_value_t = 4_000_000)]
    pub warm_up: u64,
    /// Seconds measured each time, after one of warm-up
    #[arg(long, default_value_t = 5)]
    pub seconds: u64,
}

#[derive(Debug, Args)]
pub struct SlowDiskArgs {
    #[command(flatten)]
    pub common: Common,
    /// Pairs of runs
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..))]
    pub rounds: u32,
    /// How much longer a sync takes, in milliseconds
    #[arg(long, default_value_t = 20)]
    pub delay_ms: u64,
    /// Claims in flight
    #[arg(long, default_value_t = 64)]
    pub in_flight: usize,
    /// Seconds measured in each run, after one of warm-up
    #[arg(long, default_value_t = 5)]
    pub seconds: u64,
}

#[derive(Debug, Args)]
pub struct FillArgs {
    #[command(flatten)]
    pub common: Common,
    /// Fields to claim
    #[arg(long, default_value_t = 1_000_000)]
    pub fields: u64,
    /// Players that claim them, each a farm of neighbouring fields
    #[arg(long, default_value_t = PLAYERS, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_PLAYERS)))]
    pub players: u32,
    /// Fields claimed in each chunk visited
    #[arg(long, default_value_t = 32, value_parser = clap::value_parser!(u32).range(1..=64))]
    pub per_chunk: u32,
    /// Let no neighbouring fields belong to the same player: the most that fields can cost
    #[arg(long)]
    pub scattered: bool,
}

#[derive(Debug, Args)]
pub struct IdleArgs {
    #[command(flatten)]
    pub common: Common,
    /// Shards, a power of two
    #[arg(long, default_value_t = 64)]
    pub shards: u32,
    /// Seconds to watch
    #[arg(long, default_value_t = 10)]
    pub seconds: u64,
    /// Nodes; three of them have a replica of each shard
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(3..))]
    pub nodes: u32,
    /// Seconds before the measurement, for the work of the start; idle connections close after 25
    #[arg(long, value_name = "S", default_value_t = 5)]
    pub warm_up: u64,
    /// The `icefarm` to measure, or an .xz file of it [default: the one beside this program]
    #[arg(long, value_name = "PROGRAM")]
    pub program: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct ViewersArgs {
    #[command(flatten)]
    pub common: Common,
    /// Number of viewers
    #[arg(long, default_value_t = 2_000)]
    pub viewers: usize,
    /// Fields that each sees, from west to east; the second run has twice as many
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=256))]
    pub width: u32,
    /// Fields that each sees, from north to south; the second run has twice as many
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..=256))]
    pub height: u32,
    /// Changes a second, all over 512 x 512 fields
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub rate: u32,
    /// Seconds measured at rest, and again with changes
    #[arg(long, default_value_t = 15)]
    pub seconds: u64,
}

#[derive(Debug, Args)]
pub struct ReadsArgs {
    #[command(flatten)]
    pub common: Common,
    /// Reads in flight, one run each
    #[arg(long, value_delimiter = ',', num_args = 1.., default_values_t = [1, 64, 1_024])]
    pub in_flight: Vec<usize>,
    /// Rounds, each of all kinds; medians count
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    pub rounds: u32,
    /// Seconds measured in each run, after half a second of warm-up
    #[arg(long, default_value_t = 3)]
    pub seconds: u64,
}

#[derive(Debug, Args)]
pub struct TradesArgs {
    #[command(flatten)]
    pub common: Common,
    /// Pairs of players who trade with each other, one run each
    #[arg(long, value_delimiter = ',', num_args = 1.., default_values_t = [1, 256])]
    pub pairs: Vec<usize>,
    /// Shards, a power of two
    #[arg(long, default_value_t = 64)]
    pub shards: u32,
    /// Rounds, each of all kinds; medians count
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    pub rounds: u32,
    /// Seconds measured in each run, after half a second of warm-up
    #[arg(long, default_value_t = 3)]
    pub seconds: u64,
    /// Players who fight over ten fields at the end; 0 leaves that out
    #[arg(long, default_value_t = 256)]
    pub crowd: u32,
    /// For how many seconds they do
    #[arg(long, default_value_t = 10)]
    pub crowd_seconds: u64,
}

#[derive(Debug, Args)]
pub struct FailoverArgs {
    #[command(flatten)]
    pub common: Common,
    /// Shards, a power of two; three nodes lead a third of them each [default: 4096, or 16 with --fault]
    #[arg(long)]
    pub shards: Option<u32>,
    /// Play through the gateways of n1, n2 and n3 and the standalone g1 during each of these faults; needs root
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = Fault::parser())]
    pub fault: Vec<&'static [Fault]>,
    /// How long a fault lasts
    #[arg(long, requires = "fault", default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..=3_600))]
    pub seconds: u32,
    /// The `icefarm` that suffers the fault, or an .xz of it [default: the one beside this program]
    #[arg(long, requires = "fault", value_name = "FILE")]
    pub program: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct RestartArgs {
    #[command(flatten)]
    pub common: Common,
    /// Fields claimed before
    #[arg(long, default_value_t = 1_000_000)]
    pub fields: u64,
}

#[derive(Debug, Args)]
pub struct BackupArgs {
    #[command(flatten)]
    pub common: Common,
    /// Fields in the world that is restored
    #[arg(long, default_value_t = 1_000_000)]
    pub fields: u64,
    /// Pairs of runs with and without an archiver
    #[arg(long, default_value_t = 5)]
    pub rounds: u32,
}

#[derive(Debug, Args)]
pub struct EventsArgs {
    #[command(flatten)]
    pub common: Common,
    /// Players who own land in the end
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u32).range(1..))]
    pub players: u32,
    /// Claims a second while the delay is measured
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..))]
    pub rate: u32,
    /// For how long the delay is measured
    #[arg(long, default_value_t = 40)]
    pub seconds: u64,
    /// Where the service keeps the history [default: both, or file if no database server is installed]
    #[arg(long)]
    pub store: Option<Stores>,
    /// Claims that are made while the service is stopped [default: half of --players]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub backlog: Option<u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Stores {
    File,
    Postgres,
    Both,
}

#[derive(Debug, Args)]
pub struct RoundsArgs {
    #[command(flatten)]
    pub common: Common,
    /// Number of shards, a power of two
    #[arg(long, value_name = "N", default_value_t = 1_024)]
    pub shards: u32,
    /// The shards of the baseline
    #[arg(long, value_name = "N", default_value_t = 64)]
    pub against_shards: u32,
    /// Claims a second, each in a random shard
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(10..))]
    pub rate: u32,
    /// Rounds of each service; the median counts
    #[arg(long, value_name = "N", default_value_t = 21, value_parser = clap::value_parser!(u16).range(1..))]
    pub rounds: u16,
    /// The `icefarm` of nodes and services, or an .xz file of it [default: this build]
    #[arg(long, value_name = "PROGRAM")]
    pub program: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct RebuildArgs {
    #[command(flatten)]
    pub common: Common,
    /// Fields claimed before, all in one shard
    #[arg(long, default_value_t = 24_000_000)]
    pub fields: u64,
}

#[derive(Debug, Args)]
pub struct GrowthArgs {
    #[command(flatten)]
    pub common: Common,
    /// Shards, a power of two
    #[arg(long, default_value_t = 64)]
    pub shards: u32,
    /// Fields claimed before
    #[arg(long, default_value_t = 2_000_000)]
    pub fields: u64,
    /// Claims a second meanwhile [default: half of what the cluster takes]
    #[arg(long)]
    pub rate: Option<f64>,
    /// Players who watch land that changes once a second
    #[arg(long, default_value_t = 200)]
    pub watchers: usize,
}

#[derive(Debug, Args)]
pub struct RegionsArgs {
    #[command(flatten)]
    pub common: Common,
    /// The regions and their distances [default: eight regions of 2013]
    #[arg(long, value_name = "FILE")]
    pub regions: Option<PathBuf>,
    /// Voters in each shard
    #[arg(long, default_value_t = 5)]
    pub voters: u32,
    /// Shards, a power of two; 64 with --at-once
    #[arg(long, default_value_t = 16, default_value_if("at_once", "true", "64"))]
    pub shards: u32,
    /// How often each player claims a field and looks at it
    #[arg(long, default_value_t = 40)]
    pub rounds: u32,
    /// Have players wake up region by region instead, each for so many seconds; once with leaders that stay, and once with leaders that
    /// follow them
    #[arg(long, value_name = "SECONDS", conflicts_with = "lose")]
    pub day: Option<u64>,
    /// Cut this region off instead, and heal it
    #[arg(long, value_name = "REGION")]
    pub lose: Option<String>,
    #[command(flatten)]
    pub players: PlayersArgs,
}

#[derive(Debug, Args)]
pub struct SoakArgs {
    #[command(flatten)]
    pub common: Common,
    /// Number of fields to work on
    #[arg(long, default_value_t = 1_000_000)]
    pub fields: u64,
    /// Times that each is claimed, planted, harvested and abandoned
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(2..))]
    pub rounds: u32,
}

#[derive(Debug, Args)]
pub struct WorkersArgs {
    /// Numbers of workers, one run each; the others are compared with the first
    #[arg(long, value_delimiter = ',', num_args = 1.., default_values = ["1", "2"])]
    pub workers: Vec<NonZeroUsize>,
    /// Claims in each run
    #[arg(long, default_value_t = 2_000_000, value_parser = clap::value_parser!(u64).range(1..=20_000_000))]
    pub claims: u64,
    /// Claims that arrive together
    #[arg(long, default_value_t = 4_096, value_parser = clap::value_parser!(u64).range(1..=8_192))]
    pub per_turn: u64,
    /// Rounds, each with a run for every number of workers; medians count
    #[arg(long, default_value_t = 9, value_parser = clap::value_parser!(u32).range(1..))]
    pub rounds: u32,
    /// Print one JSON object on stdout
    #[arg(long)]
    pub json: bool,
}

#[derive(Debug, Args)]
pub struct PathsArgs {
    /// Only this one
    #[arg(long, value_parser = path_names())]
    pub path: Option<Path>,
    /// Only run it this many times, for a profiler to watch
    #[arg(long, value_name = "N", requires = "path")]
    pub times: Option<u64>,
    /// Only run it for this many seconds, for a profiler to watch
    #[arg(long, value_name = "S", requires = "path", conflicts_with = "times")]
    pub seconds: Option<u64>,
    /// Count instructions with valgrind, and compare with this file
    #[arg(long, value_name = "FILE", conflicts_with_all = ["times", "seconds", "json"])]
    pub check: Option<PathBuf>,
    /// Count instructions with valgrind, and write this file
    #[arg(long, value_name = "FILE", conflicts_with_all = ["times", "seconds", "json", "check", "path"])]
    pub write: Option<PathBuf>,
    /// Print one JSON object on stdout
    #[arg(long)]
    pub json: bool,
}

/// Accepts the names of the paths.
fn path_names() -> impl TypedValueParser<Value = Path> {
    PossibleValuesParser::new(Path::ALL.map(Path::name))
        .try_map(|name| Path::named(&name).ok_or("there is no such path"))
}

#[derive(Debug, Args)]
pub struct PartitionsArgs {
    /// Players, who live in the cities of the day profile
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_PLAYERS)))]
    pub players: u32,
    /// Shards, a power of two
    #[arg(long, default_value_t = 1_024)]
    pub shards: u32,
    /// Nodes, to which the shards are dealt
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..=4_096))]
    pub nodes: u32,
    /// Size of a screen, in fields
    #[arg(long, default_value = "240x135", value_name = "WxH", value_parser = size)]
    pub view: (u32, u32),
    /// Seed for who lives where
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Where the picture goes
    #[arg(long, default_value = "partitions.svg", value_name = "FILE")]
    pub out: PathBuf,
    /// Print one JSON object on stdout
    #[arg(long)]
    pub json: bool,
}

fn size(text: &str) -> Result<(u32, u32), String> {
    let numbers = text.split_once('x').and_then(|(w, h)| Some((w.parse().ok()?, h.parse().ok()?)));
    let fits = |(w, h): &(u32, u32)| (1..=4_096).contains(w) && (1..=4_096).contains(h);
    numbers.filter(fits).ok_or_else(|| format!("'{text}' is not a size: write 240x135, at most 4096x4096"))
}
