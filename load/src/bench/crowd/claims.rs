//! `bench-crowd --claims`: claims a second through the SDK, counted until the estate index lists all of them.

use super::args::CrowdArgs;
use crate::bench::drive::{Claimants, Claims, Until};
use crate::bench::report::{Figures, figures};
use crate::bench::testbed::{ROLES, Testbed, alternate};
use generator::Failure;
use generator::cluster::Shape;
use generator::common::grouped_rate;
use generator::common::stats::ratio;
use generator::run::servers;
use generator::run::servers::Server;
use generator::wait::wait_until;
use serde::Serialize;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// The claims in each chunk: one large farm, or as many small ones.
const PER_CHUNK: u32 = 32;
const IN_FLIGHT: usize = 8_192;
/// The nodes are not read at the same instant, so the index is complete only if no report shows for this long. This wait is not counted.
const QUIET: Duration = Duration::from_millis(300);
const INDEX_TIMEOUT: Duration = Duration::from_mins(2);

#[derive(Clone, Copy, Debug, Serialize)]
struct Work {
    fields_per_farm: u32,
    claims: u32,
}

#[derive(Debug, Serialize)]
struct Run {
    claims_per_s: f64,
    /// From the last answer until the index was complete; `None` if the program has none.
    index_lag_s: Option<f64>,
}

/// Measures both sizes of farm, and prints the result.
pub async fn bench(args: &CrowdArgs, tested: &Shape, baseline: Option<&Shape>) -> Result<(), Failure> {
    let large = Work { fields_per_farm: PER_CHUNK, claims: args.fields };
    let small = Work { fields_per_farm: 1, claims: args.fields / 4 };
    let rows = [rounds(args, large, tested, baseline).await?, rounds(args, small, tested, baseline).await?];
    args.common.print(&figures!(farms = rows))
}

async fn rounds(args: &CrowdArgs, work: Work, tested: &Shape, baseline: Option<&Shape>) -> Result<Figures, Failure> {
    let shapes: Vec<_> = [tested].into_iter().chain(baseline).collect();
    let mut runs = [Vec::new(), Vec::new()];
    for (round, nth) in alternate(args.rounds, shapes.len()) {
        let name = format!("{}-{round}-{}", work.fields_per_farm, ROLES[nth]);
        let run = run(work, shapes[nth].clone(), args.common.data_of(&name)).await?;
        eprintln!("farms of {name}: {} claims/s", grouped_rate(run.claims_per_s));
        runs[nth].push(run);
    }

    let ratio = baseline.map(|_| ratio(&runs[0], &runs[1], |run| run.claims_per_s));
    Ok(Figures::of(&work).and(figures!(tested = runs[0], baseline = runs[1], ratio)))
}

async fn run(Work { fields_per_farm, claims }: Work, shape: Shape, data: Option<PathBuf>) -> Result<Run, Failure> {
    let claimants = Claimants::with_farms(claims.div_ceil(fields_per_farm), fields_per_farm as usize);
    let bed = Testbed::start(data, shape).await?;
    let servers = servers::servers(&bed.client).await?;

    let load = Claims { per_chunk: PER_CHUNK, in_flight: IN_FLIGHT, ..bed.claims(claimants) };
    let claimed = load.run(Until::Count(claims.into())).await?;
    let lag = index_lag(&servers).await?;

    bed.discard().await?;
    let time = claimed.time + lag.unwrap_or_default();
    Ok(Run { claims_per_s: f64::from(claims) / time.as_secs_f64(), index_lag_s: lag.map(|lag| lag.as_secs_f64()) })
}

/// Waits until no node has a report pending, and returns how long that took; `None` if the nodes keep no index.
async fn index_lag(servers: &[Server]) -> Result<Option<Duration>, Failure> {
    let (begun, mut complete_since) = (Instant::now(), None);
    wait_until("the estate index is complete", INDEX_TIMEOUT, async || {
        let nodes = servers::all(servers).await;
        let all_have = |reports| nodes.iter().all(|node| node.is_some_and(|node| node.estate_reports == reports));
        complete_since = all_have(Some(0.0)).then(|| complete_since.unwrap_or_else(Instant::now));
        Ok(all_have(None) || complete_since.is_some_and(|since| since.elapsed() > QUIET))
    })
    .await?;
    Ok(complete_since.map(|since| since - begun))
}
