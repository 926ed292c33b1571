//! The command line of `icefarm-load`.

use crate::bench::calls::CallsArgs;
use crate::bench::claims::PLAYERS;
use crate::bench::crowd::CrowdArgs;
use crate::bench::fanout::FanoutArgs;
use crate::bench::gateway::GatewayArgs;
use crate::bench::regions::PlayersArgs;
use crate::bench::sites::SitesArgs;
use crate::bench::sizing::SizingArgs;
use crate::crowd::visit::VisitArgs;
use crate::profile::{MAX_PLAYERS, Period, Rate, Share};
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Parser, Subcommand};
use hot_paths::Path;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::SystemTime;

/// Measure a cluster of Ice Age Farmland: let players loose on it, or time one thing.
#[derive(Debug, Parser)]
#[command(
    name = "icefarm-load",
    version,
    after_help = "\
Examples:
  icefarm-load run load/profiles/village.toml               an ordinary day, on a cluster of its own
  icefarm-load run load/profiles/contest.toml --cluster icefarm-data/client.toml --duration 30s
  icefarm-load run load/profiles/village.toml --find-knee 20    the highest rate with p99 under 20 ms
  icefarm-load compare before after                         two reports side by side
  icefarm-load compare before after --max-p99 1.2           the same, as a check: status 3 if it is worse
  icefarm-load bench-claims                                 everything, about two minutes
  icefarm-load bench-claims --in-flight 4096 --json         one depth, one object on stdout
  icefarm-load fill --fields 1000000                        memory of a million fields
  icefarm-load bench-slow-disk                              p99 of claims with one slow disk among three
  icefarm-load bench-reads                                  reads with and without a lease
  icefarm-load bench-gateway --against old/icefarm          HTTP, WebSocket and SDK, as ratios to another build
  icefarm-load bench-crowd --players 5000                   what a player of the web page costs
  icefarm-load sizing load/sizing.jsonl --players 50000     the machines for so many players
  icefarm-load bench-failover --shards 4096                 a dead node's shards, each timed
  icefarm-load bench-growth --shards 4096                   three nodes join, and the first three leave
  icefarm-load soak                                         twelve million commands
  icefarm-load idle                                         what a cluster costs that does nothing
  icefarm-load partitions                                   how hash, range and round-robin spread a city

Exit status: 0 done; 1 wrong answers; 2 wrong usage; 3 less than was asked for, or the generator could not keep up;
4 the cluster does not answer; 6 a problem on this machine; 130 or 143 ended early by Ctrl-C or SIGTERM."
)]
pub struct Cli {
    /// What to do.
    #[command(subcommand)]
    pub verb: Verb,
}

/// What to do.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// Let the players of a profile loose on a cluster; write report.json and report.html
    Run(RunArgs),
    /// Put the reports of generators that shared a run together
    Merge(MergeArgs),
    /// Show two reports side by side
    Compare(CompareArgs),
    /// Durable claims per second, compared with the best that the machine could do
    BenchClaims(BenchArgs),
    /// What a claim costs with more shards, more voters and more land that is owned
    BenchScale(ScaleArgs),
    /// What one slow disk, of a node that leads nothing, costs everybody
    BenchSlowDisk(SlowDiskArgs),
    /// Strong reads under a lease compared with confirmed and eventual ones, and with an echo
    BenchReads(ReadsArgs),
    /// Purchases and trades between players, compared with claims
    BenchTrades(TradesArgs),
    /// Claims, farming and reads over HTTP and WebSocket beside the SDK, and compared with another build
    BenchGateway(GatewayArgs),
    /// Players who do what the web page does: players for each core, memory, and how long they wait
    BenchCrowd(CrowdArgs),
    /// The machines, disks and traffic for some number of players, from reports of `bench-crowd --footprint --json`
    Sizing(SizingArgs),
    /// One scripted visit of a player of the crowd; prints the requests of each step as JSON
    Visit(VisitArgs),
    /// People who watch busy land through one node's WebSocket: memory, CPU, bytes, and how late they see changes
    BenchViewers(ViewersArgs),
    /// A gateway's fan-out beside nats-server and nginx with Nchan: CPU for each delivery, memory for each socket, delay
    BenchFanout(FanoutArgs),
    /// Kill the node that leads most, and see when each of its shards serves claims again
    BenchFailover(FailoverArgs),
    /// How soon a full world serves again after a clean stop, and after every node was killed
    BenchRestart(RestartArgs),
    /// What a continuous backup costs, and the time and memory of a backup and a restore
    BenchBackup(BackupArgs),
    /// How late events arrive, and what the history service and its queries cost
    BenchEvents(EventsArgs),
    /// The rounds of the history service and the archiver in five regions, with few and many shards
    BenchRounds(RoundsArgs),
    /// Move a large replica to another node under load
    BenchRebuild(RebuildArgs),
    /// Exchange all nodes under load: three join, and the first three leave
    BenchGrowth(GrowthArgs),
    /// Players in every region of an emulated network: claims and reads, beside what the distances allow
    BenchRegions(RegionsArgs),
    /// Newcomers settle at suggested sites: their tries, their neighbours, and their towns
    BenchSites(SitesArgs),
    /// What a call adds to the time of the game server and of its change
    BenchCalls(CallsArgs),
    /// Claim, plant, harvest and abandon the same land over and over: do disk and memory level off?
    Soak(SoakArgs),
    /// Fill a world and show the memory it takes
    Fill(FillArgs),
    /// Memory and CPU of a cluster that does nothing
    Idle(IdleArgs),
    /// What a node gains from more workers, measured in this process
    BenchWorkers(WorkersArgs),
    /// The hot pure paths alone: nanoseconds, and instructions compared with the committed ones
    Paths(PathsArgs),
    /// Hash, range and round-robin under the same cities: balance, fan-out, and moves when a node joins
    Partitions(PartitionsArgs),
}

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

#[derive(Debug, Args)]
pub struct RunArgs {
    /// What to do: a TOML file; load/profiles has commented ones
    pub profile: PathBuf,
    /// Number of players, whatever the profile says
    #[arg(long, value_name = "N")]
    pub players: Option<u32>,
    /// How long to measure, for example 30s or 5m
    #[arg(long, value_name = "TIME")]
    pub duration: Option<Period>,
    /// How long to warm up first
    #[arg(long, value_name = "TIME")]
    pub warm_up: Option<Period>,
    /// Actions in flight, of a closed loop
    #[arg(long, value_name = "N")]
    pub in_flight: Option<usize>,
    /// Actions a second, of an open loop; its ramps keep their proportions
    #[arg(long, value_name = "N")]
    pub rate: Option<Rate>,
    /// Look for the highest rate at which p99 stays under this many milliseconds
    #[arg(long, value_name = "MS")]
    pub find_knee: Option<Rate>,
    /// Where the reports go [default: icefarm-report/PROFILE]
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// The cluster's client profile [default: ./icefarm-data/client.toml if it is there; otherwise a cluster is started]
    #[arg(long, value_name = "FILE", env = "ICEFARM_CLUSTER")]
    pub cluster: Option<PathBuf>,
    /// Start a cluster, as the profile says, even if one is at ./icefarm-data
    #[arg(long, conflicts_with = "cluster")]
    pub own_cluster: bool,
    /// Where the data of a cluster that is started goes; must not exist [default: a directory that is deleted afterwards]
    #[arg(long, value_name = "DIR", conflicts_with = "cluster")]
    pub data: Option<PathBuf>,
    /// Seed for chance and for who the players are [default: a new one each time]
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Which of several generators that share a run this is, as 2/3; all need the same --seed
    #[arg(long, value_name = "NTH/OF", value_parser = part, default_value = "1/1")]
    pub part: (u32, u32),
    /// When the players begin, for generators that share a run, as 2030-01-31T18:00:00Z
    #[arg(long, value_name = "MOMENT", value_parser = humantime::parse_rfc3339_weak)]
    pub start_at: Option<SystemTime>,
    /// Print plain lines even on a terminal
    #[arg(long)]
    pub plain: bool,
    /// Print the report as one JSON object on stdout
    #[arg(long)]
    pub json: bool,
}

fn part(text: &str) -> Result<(u32, u32), String> {
    let numbers = text.split_once('/').and_then(|(nth, of)| Some((nth.parse().ok()?, of.parse().ok()?)));
    match numbers {
        Some((nth, of)) if (1..=of).contains(&nth) && of <= 1_000 => Ok((nth, of)),
        _ => Err(format!("'{text}' is not a part: write 1/2 and 2/2, for instance")),
    }
}

#[derive(Debug, Args)]
pub struct MergeArgs {
    /// The folders of the reports, one for each part of the run
    #[arg(required = true, num_args = 2..)]
    pub parts: Vec<PathBuf>,
    /// Where the common report goes
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
}

#[derive(Debug, Args)]
pub struct CompareArgs {
    /// One report: its folder, or its report.json
    pub a: PathBuf,
    /// The other
    pub b: PathBuf,
    /// Fail if the second run answers less than this many times as much a second, for example 0.9
    #[arg(long, value_name = "RATIO")]
    pub min_throughput: Option<Rate>,
    /// Fail if p99 of all actions, or of any kind of them, is more than this many times as long, for example 1.2
    #[arg(long, value_name = "RATIO")]
    pub max_p99: Option<Rate>,
    /// Fail if the servers use more than this many times the CPU for an answer, for example 1.1
    #[arg(long, value_name = "RATIO")]
    pub max_cpu: Option<Rate>,
    /// Fail if more than this share of all actions of the second run went unanswered, for example 0.001
    #[arg(long, value_name = "SHARE")]
    pub max_unanswered: Option<Share>,
    /// Print one JSON object on stdout
    #[arg(long)]
    pub json: bool,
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
    /// Shards, a power of two; three nodes lead a third of them each
    #[arg(long, default_value_t = 4_096)]
    pub shards: u32,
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
