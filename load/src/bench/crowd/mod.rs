//! `bench-crowd`: what a player of the web page costs the servers and how long it waits, optionally as a ratio to a baseline.
//!
//! The baseline is another build, another number of shards, or both. Only one cluster runs at a time.
//!
//! | module | what it holds |
//! |---|---|
//! | `args` | the command line |
//! | `measure` | one run of the crowd on a new cluster |
//! | `meter` | the CPU time and the memory of the servers |
//! | `footprint` | `--footprint`: what each kind of server uses, its disk and its traffic |
//! | `survey` | how that is measured |
//! | `report` | the figures of a run, and their table |
//! | `outage` | `--kill-gateway` and `--stop-gateway` |
//! | `surge`, `newcomers` | `--surge`, and those who come with it |
//! | `service` | what settled players notice of these disturbances |
//! | `claims` | `--claims`: claims through the SDK, until the estate index is complete |

mod args;
mod claims;
pub(super) mod footprint;
pub(super) mod measure;
mod meter;
mod newcomers;
mod outage;
mod report;
mod service;
mod surge;
mod survey;

pub use args::CrowdArgs;
pub(super) use report::list;

use super::program::Program;
use generator::cluster::{Shape, icefarm};
use generator::{Failure, say};
use report::Report;
use tokio::task::LocalSet;

/// Measures the tested cluster and the baseline, and prints the result.
pub async fn bench(args: &CrowdArgs) -> Result<(), Failure> {
    super::raise_open_file_limit();
    let program = Program::open(&args.program.clone().map_or_else(icefarm, Ok)?)?;
    let against = args.against.as_deref().map(Program::open).transpose()?;
    let tested = args.shape(&program);
    let baseline = (against.is_some() || args.against_shards.is_some()).then(|| Shape {
        shards: args.against_shards.unwrap_or(args.shards),
        ..args.shape(against.as_ref().unwrap_or(&program))
    });
    if args.claims {
        return claims::bench(args, &tested, baseline.as_ref()).await;
    }

    let run = async |role, shape, players, layout| {
        LocalSet::new().run_until(Box::pin(measure::run(args, role, shape, players, layout))).await
    };
    // The baseline comes first, because the tested crowd must settle as that one could.
    let baseline = match baseline {
        Some(shape) => Some(run("baseline", shape, args.against_players.unwrap_or(args.players), args.layout).await?),
        None => None,
    };
    let layout = baseline.as_ref().map_or(args.layout, |baseline| baseline.layout);
    let tested = run("tested", tested, args.players, layout).await?;

    let verdict = tested.verdict();
    let report = Report::new(tested, baseline);
    if args.common.json {
        say!("{}", serde_json::to_string(&report)?);
    } else {
        say!("{}", report.to_string().trim_end());
    }
    verdict
}
