//! The command line of `bench-gateway`.

use super::connection::Headers;
use super::workload::Workload;
use crate::bench::args::Common;
use crate::bench::drive::Until;
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use generator::profile::Period;
use std::path::PathBuf;
use std::time::Duration;

#[derive(Debug, Args)]
pub struct GatewayArgs {
    #[command(flatten)]
    pub common: Common,
    /// Only these workloads [default: all]
    #[arg(long, value_name = "NAME", value_delimiter = ',', num_args = 1.., value_parser = workload_names())]
    only: Vec<Workload>,
    /// The `icefarm` to measure, or an .xz file of it [default: the one beside this program]
    #[arg(long, value_name = "PROGRAM")]
    pub program: Option<PathBuf>,
    /// Another `icefarm`, or an .xz file of it, that is measured in turn as the baseline
    #[arg(long, value_name = "PROGRAM")]
    pub against: Option<PathBuf>,
    /// Runs of each workload and program; medians count [default: 9 with --against, else 3]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    rounds: Option<u32>,
    /// Operations measured in each run, except of purchases [default: depends on the workload]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    operations: Option<u64>,
    /// Measure each run for this long instead; a faster program then ends with more owned land
    #[arg(long, value_name = "S", conflicts_with = "operations", value_parser = clap::value_parser!(u64).range(1..=3_600))]
    seconds: Option<u64>,
    /// Players, each with one operation in flight; purchases have a quarter as many pairs
    #[arg(long, value_name = "N", default_value_t = 1_024, value_parser = clap::value_parser!(u32).range(4..=16_384))]
    pub players: u32,
    /// Shards, a power of two
    #[arg(long, value_name = "N", default_value_t = 64, conflicts_with = "sustain")]
    pub shards: u32,
    /// Send no Accept-Encoding over HTTP
    #[arg(long)]
    pub no_compression: bool,
    /// Send no Idempotency-Key over HTTP
    #[arg(long)]
    pub no_idempotency_key: bool,
    /// Run http-farm once for this long, such as 15m: report each interval, and check retries of idempotency keys
    #[arg(long, value_name = "TIME", conflicts_with_all = ["only", "against", "rounds", "operations", "seconds"])]
    pub sustain: Option<Period>,
    /// The most commands a second of --sustain
    #[arg(long, value_name = "N", requires = "sustain", default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(100..))]
    pub rate: u32,
    /// The seconds of each interval of --sustain, and of its warm-up
    #[arg(long, value_name = "S", requires = "sustain", default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=600))]
    pub interval: u64,
}

impl GatewayArgs {
    /// The workloads to run, in order.
    pub fn workloads(&self) -> Vec<Workload> {
        if self.only.is_empty() { Workload::ALL.map(|(_, workload)| workload).into() } else { self.only.clone() }
    }

    /// The number of runs of each workload and program.
    pub fn rounds(&self) -> u32 {
        self.rounds.unwrap_or(if self.against.is_some() { 9 } else { 3 })
    }

    /// The optional headers of HTTP requests.
    pub fn headers(&self) -> Headers {
        Headers { accept_encoding: !self.no_compression, idempotency_key: !self.no_idempotency_key }
    }

    /// The measured time, if the command line sets one.
    pub fn time(&self) -> Option<Duration> {
        self.seconds.map(Duration::from_secs)
    }

    /// The length of a measurement that has `default` operations unless the command line says otherwise.
    pub fn length(&self, default: u64) -> Until {
        self.time().map_or(Until::Count(self.operations.unwrap_or(default)), Until::Time)
    }
}

/// Accepts the names of the workloads.
fn workload_names() -> impl TypedValueParser<Value = Workload> {
    PossibleValuesParser::new(Workload::ALL.map(|(name, _)| name))
        .try_map(|name| Workload::named(&name).ok_or("there is no such workload"))
}
