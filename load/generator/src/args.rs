//! The arguments of the verbs `run`, `merge` and `compare`.

use crate::profile::{Period, Rate, Share};
use crate::protocol::dialer::Address;
use api_json::times::{TimeError, parse_moment};
use clap::Args;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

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
    /// The gateways or the load balancer that players use, as `https://farm.example` or HOST:PORT [default: the cluster's gateways]
    #[arg(long, value_name = "ADDRESS", value_delimiter = ',', conflicts_with_all = ["own_cluster", "data"])]
    pub gateway: Vec<Address>,
    /// Also trust the authorities in this PEM file
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
    /// Connect to gateways from these addresses of this machine, in turn
    #[arg(long, value_name = "IP", value_delimiter = ',')]
    pub source: Vec<IpAddr>,
    /// Only give the players of a crowd their accounts and land, so that a later run starts sooner
    #[arg(long, conflicts_with_all = ["own_cluster", "start_at"])]
    pub prepare_only: bool,
    /// Seed for chance and for who the players are [default: a new one each time; a prepared crowd keeps its own]
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Which of several generators that share a run this is, as 2/3; all need the same --seed
    #[arg(long, value_name = "NTH/OF", value_parser = part, default_value = "1/1")]
    pub part: (u32, u32),
    /// When the players begin, for generators that share a run, as 2030-01-31T18:00:00Z
    #[arg(long, value_name = "MOMENT", value_parser = moment)]
    pub start_at: Option<SystemTime>,
    /// Print plain lines even on a terminal
    #[arg(long)]
    pub plain: bool,
    /// Print the report as one JSON object on stdout
    #[arg(long)]
    pub json: bool,
}

/// Earlier releases take a moment without a zone for UTC.
fn moment(text: &str) -> Result<SystemTime, TimeError> {
    match parse_moment(text) {
        Ok(moment) => Ok(SystemTime::UNIX_EPOCH + Duration::from_millis(moment.0)),
        Err(error) => humantime::parse_rfc3339_weak(text).map_err(|_| error),
    }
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
    /// The reports of all parts: folders, or files with the output of `run --json`
    #[arg(required = true)]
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
