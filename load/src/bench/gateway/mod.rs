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
use generator::{Failure, say};
use report::Row;
use tokio::task::LocalSet;

/// Runs the rounds of each workload and prints the result.
pub async fn bench(args: &GatewayArgs) -> Result<(), Failure> {
    super::raise_open_file_limit();
    let tested = Program::open(&args.program.clone().map_or_else(generator::cluster::icefarm, Ok)?)?;
    if let Some(time) = args.sustain {
        return LocalSet::new().run_until(Box::pin(sustain::bench(args, tested.path(), time.0))).await;
    }

    let baseline = args.against.as_deref().map(Program::open).transpose()?;
    let (rounds, mut rows) = (args.rounds(), Vec::new());
    for workload in args.workloads() {
        let (mut tested_runs, mut baseline_runs) = (Vec::new(), Vec::new());
        for round in 1..=rounds {
            let mut order = vec![("tested", &tested, &mut tested_runs)];
            if let Some(baseline) = &baseline {
                order.push(("baseline", baseline, &mut baseline_runs));
            }
            // Neither build always runs on a disk that is still busy with the other's files.
            if round.is_multiple_of(2) {
                order.reverse();
            }
            for (role, program, runs) in order {
                let data = args.common.data.as_ref().map(|data| data.join(format!("{workload}-{round}-{role}")));
                let run = Box::pin(measure::run(args, workload, program.path(), data));
                let run = LocalSet::new().run_until(run).await?;
                eprintln!("gateway: {workload}, round {round} of {rounds}, {role}: {run}");
                runs.push(run);
            }
        }
        let row = Row::new(workload, tested_runs, baseline_runs);
        // A later workload may fail, so print each table as soon as it is complete.
        if !args.common.json {
            say!("{row}");
        }
        rows.push(row);
    }
    if args.common.json {
        say!("{}", serde_json::json!({ "rounds": rounds, "workloads": serde_json::to_value(&rows)? }));
    } else if rows.len() > 1 {
        say!("{}", report::Overview(&rows).to_string().trim_end());
    }
    Ok(())
}
