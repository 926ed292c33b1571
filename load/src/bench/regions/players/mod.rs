//! `bench-regions --at-once` and `--cut`: settled players in three regions, who play through gateways.
//!
//! | module | what it holds |
//! |---|---|
//! | `stage` | a cluster, and who uses which gateway |
//! | `at_once` | the measurement of each variant |
//! | `traffic` | the bytes between regions |
//! | `report` | the variants side by side, and the thresholds |
//! | `cut` | playing in a region that is cut off |

pub mod at_once;
pub mod cut;
mod report;
mod stage;
mod traffic;

use crate::bench::deployment::Variant;
use clap::{ArgGroup, Args, value_parser};
use std::path::PathBuf;

#[derive(Debug, Args)]
#[command(next_help_heading = "Through gateways, with nine nodes in IR, TO and VA")]
#[command(group(ArgGroup::new("through_gateways").conflicts_with_all(["regions", "voters", "rounds", "day", "lose"])))]
pub struct PlayersArgs {
    /// All regions play at once: what their players wait for, and the bytes between regions
    #[arg(long, group = "through_gateways")]
    pub at_once: bool,
    /// Cut this region off while its players farm, build and trade, heal it, and check every wallet
    #[arg(long, value_name = "REGION", group = "through_gateways")]
    pub cut: Option<String>,
    /// The variants [default: all with --at-once, zone with --cut]
    #[arg(long, value_enum, value_name = "VARIANT", value_delimiter = ',', requires = "through_gateways")]
    only: Vec<Variant>,
    /// The `icefarm` of the variant `baseline`, or an .xz file of it
    #[arg(long, value_name = "PROGRAM", requires = "through_gateways")]
    against: Option<PathBuf>,
    /// The `icefarm` of the other variants, instead of this tree's
    #[arg(long, value_name = "PROGRAM", requires = "through_gateways")]
    program: Option<PathBuf>,
    /// Register the players without `local_wallets`, as with --program; with --cut, they then only farm
    #[arg(long, requires = "through_gateways")]
    far_wallets: bool,
    /// Players in each region
    #[arg(long, value_name = "N", default_value_t = 24, requires = "through_gateways", value_parser = value_parser!(u32).range(2..=1_000))]
    players: u32,
    /// The measured time, and again the time for which land is watched before the looks; with --cut, the time until players reconnect
    #[arg(long, value_name = "S", default_value_t = 20, requires = "through_gateways", value_parser = value_parser!(u64).range(1..=60))]
    seconds: u64,
}
