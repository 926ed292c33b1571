//! `bench-gateway`: claims, farming and reads over HTTP and WebSocket beside the SDK, optionally as ratios to another build.
//!
//! Every run gets a new cluster and a fixed number of operations, so that a faster build is not measured with more owned land. Only one
//! cluster runs at a time.
//!
//! | module | what it holds |
//! |---|---|
//! | `args` | the command line |
//! | `workload` | the workloads, their names and their sizes |
//! | `measure` | one run of one workload on a new cluster |
//! | `players` | the closed loop of players with a connection each |
//! | `script` | what a player does next |
//! | `connection` | an action through the SDK, a WebSocket or HTTP |
//! | `sustain`, `retries` | `--sustain`: one long run, and its checks of idempotency keys |
//! | `report` | medians, ratios and their tables |

mod args;
mod connection;
mod measure;
mod players;
mod report;
mod retries;
mod script;
mod sustain;
mod workload;

pub use args::GatewayArgs;

use super::program::Program;
use crate::bench::report::{Figures, figures};
use crate::bench::testbed::{ROLES, alternate};
use generator::Failure;
use report::Row;

/// Runs the rounds of each workload and prints the result.
pub async fn bench(args: &GatewayArgs) -> Result<(), Failure> {
    let tested = Program::tested(args.program.as_deref())?;
    if let Some(time) = args.sustain {
        return sustain::bench(args, tested.path(), time.0).await;
    }

    let baseline = args.against.as_deref().map(Program::open).transpose()?;
    let programs: Vec<_> = [&tested].into_iter().chain(&baseline).collect();
    let rounds = args.rounds();
    let mut workloads = Vec::new();
    for workload in args.workloads() {
        let mut runs = [Vec::new(), Vec::new()];
        for (round, nth) in alternate(rounds, programs.len()) {
            let name = format!("{workload}-{round}-{}", ROLES[nth]);
            let run = measure::run(args, workload, programs[nth].path(), args.common.data_of(&name)).await?;
            // A later run may fail, so each is printed as soon as it is complete.
            eprintln!("gateway: {name}: {}", Figures::of(&run).line());
            runs[nth].push(run);
        }
        let [tested, baseline] = runs;
        workloads.push(Row::new(workload, tested, baseline));
    }
    args.common.print_summary(&figures!(rounds, workloads), &report::table(&workloads))
}
