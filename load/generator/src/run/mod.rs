//! A run: drives a profile's players against a cluster through warm-up, measurement, drain and audit.
//!
//! | module | what it holds |
//! |---|---|
//! | `runner`, `timer` | the event loop |
//! | `crowd`, `scripted` | the two kinds of players in it |
//! | `recorder`, `results`, `sla_ranks` | counts and latencies |
//! | `servers`, `scraper`, `server_usage` | the nodes, and their metrics |
//! | `faults`, `slow_disk` | what is broken on purpose |

pub mod crowd;
pub mod faults;
mod recorder;
pub mod results;
mod runner;
mod scraper;
mod scripted;
pub mod server_usage;
pub mod servers;
pub mod sla_ranks;
pub mod slow_disk;
mod timer;

pub use scripted::room;

use crate::population::Part;
use crate::profile::Profile;
use crate::progress::Progress;
use crate::protocol::dialer::Dialer;
use crate::{Failure, Interrupted};
use client::Client;
use results::RunOutcome;
use runner::Runner;
use servers::Server;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

/// The time between two updates of the display and the nodes' figures.
const SECOND: Duration = Duration::from_secs(1);

/// The input of a run.
#[derive(Clone, Debug)]
pub struct Plan {
    /// What the players do.
    pub profile: Profile,
    /// The seed of all random choices and of the players' names.
    pub seed: u64,
    /// Which of several generators this is.
    pub part: Part,
    /// A factor for the rates of all open loops.
    pub times: f64,
    /// The operator's token, which gives players theirs if they come through gateways; empty if there is none.
    pub token: String,
    /// When the players begin, so that several generators do so together.
    pub start_at: Option<SystemTime>,
    /// The only gateways that players use; empty if they use those of the cluster.
    pub gateways: Vec<String>,
    pub dialer: Arc<Dialer>,
}

impl Plan {
    /// The whole of a run that begins at once.
    pub fn new(profile: Profile, seed: u64) -> Self {
        Self {
            profile,
            seed,
            part: Part { nth: 0, of: 1 },
            times: 1.0,
            token: String::new(),
            start_at: None,
            gateways: Vec::new(),
            dialer: Arc::default(),
        }
    }
}

/// Plays `plan` on the cluster, with a connection for each of `clients`, until the run is over or `stop` completes. If that happens before
/// anything is measured, there is nothing to report.
pub async fn play(
    plan: &Plan,
    clients: &[Client],
    servers: &[Server],
    progress: &mut Progress,
    stop: impl Future<Output = Interrupted>,
) -> Result<RunOutcome, Failure> {
    let runner = Runner { plan, clients, servers };
    match &plan.profile.crowd {
        Some(habits) => {
            Box::pin(tokio::task::LocalSet::new().run_until(crowd::play(runner, habits, progress, stop))).await
        }
        None => Box::pin(scripted::play(runner, progress, stop)).await,
    }
}
