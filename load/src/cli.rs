//! The command line of `icefarm-load`.

use crate::bench::Benchmark;
use clap::{Parser, Subcommand};
use generator::args::{CompareArgs, MergeArgs, RunArgs};

/// Put a cluster of Ice Age Farmland under load, or run a benchmark.
#[derive(Debug, Parser)]
#[command(
    name = "icefarm-load",
    version,
    after_help = "\
Examples:
  icefarm-load run load/profiles/crowd.toml                      players of the web page, on a new cluster
  icefarm-load run load/profiles/crowd.toml --cluster farm/client.toml --gateway https://farm.example
  icefarm-load run load/profiles/village.toml --find-knee 20     the highest rate with p99 under 20 ms
  icefarm-load compare before after --max-p99 1.2                status 3 if the second run is worse
  icefarm-load bench --help                                      the list of benchmarks

Exit status: 0 done; 1 wrong answers; 2 wrong usage; 3 less than was asked for, or the generator could not keep up;
4 the cluster does not answer; 6 a problem on this machine; 130 or 143 ended early by Ctrl-C or SIGTERM."
)]
pub struct Cli {
    #[command(subcommand)]
    pub verb: Verb,
}

#[derive(Debug, Subcommand)]
pub enum Verb {
    /// Run a load profile against a cluster; write report.json and report.html
    Run(Box<RunArgs>),
    /// Merge the reports of generators that shared a run
    Merge(MergeArgs),
    /// Show two reports side by side
    Compare(CompareArgs),
    /// Measure one thing on this machine
    #[command(subcommand)]
    Bench(Box<Benchmark>),
}
