//! The command line of `bench-fanout`.

use crate::bench::args::Common;
use clap::{Args, ValueEnum, value_parser};
use serde::Serialize;
use std::path::PathBuf;

#[derive(Debug, Args)]
pub struct FanoutArgs {
    #[command(flatten)]
    pub common: Common,
    /// The contestants
    #[arg(long, value_name = "NAMES", value_enum, value_delimiter = ',', default_value = "icefarm,nats,nchan")]
    pub only: Vec<Contestant>,
    /// WebSockets
    #[arg(long, value_name = "N", default_value_t = 2_000, value_parser = value_parser!(u32).range(1..=16_000))]
    pub sockets: u32,
    /// Fields that each socket sees, from west to east. It joins the group of each chunk in view
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = value_parser!(u32).range(1..=256))]
    pub width: u32,
    /// The same from north to south
    #[arg(long, value_name = "N", default_value_t = 60, value_parser = value_parser!(u32).range(1..=256))]
    pub height: u32,
    /// Changes a second, in all 64 groups together
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = value_parser!(u32).range(1..=10_000))]
    pub rate: u32,
    /// The measured time with changes; half as much is measured at rest
    #[arg(long, value_name = "S", default_value_t = 6, value_parser = value_parser!(u64).range(1..=60))]
    pub seconds: u64,
    /// Runs of each contestant; medians count
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(u32).range(1..))]
    pub rounds: u32,
    /// The `icefarm` to measure, or an .xz file of it [default: the one beside this program]
    #[arg(long, value_name = "PROGRAM")]
    pub program: Option<PathBuf>,
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ValueEnum, strum::Display, strum::IntoStaticStr,
)]
#[strum(serialize_all = "lowercase")]
#[serde(rename_all = "lowercase")]
pub enum Contestant {
    Icefarm,
    Nats,
    Nchan,
}
