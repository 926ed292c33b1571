//! `bench-crowd --claims`: claims a second through the SDK, counted until the estate index lists all of them.

use super::args::CrowdArgs;
use crate::bench::claims::{Claimants, Until, claim_fresh_land};
use crate::bench::wait_until;
use generator::cluster::{Cluster, Shape};
use generator::common::grouped_rate;
use generator::common::stats::{median, ratio};
use generator::run::servers;
use generator::run::servers::Server;
use generator::{Failure, say};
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

#[derive(Debug, Serialize)]
struct Row {
    #[serde(flatten)]
    work: Work,
    tested: Vec<Run>,
    baseline: Vec<Run>,
    /// The median of the rounds' ratios, tested to baseline.
    ratio: Option<f64>,
}

/// Measures both sizes of farm, and prints the result.
pub async fn bench(args: &CrowdArgs, tested: &Shape, baseline: Option<&Shape>) -> Result<(), Failure> {
    let large = Work { fields_per_farm: PER_CHUNK, claims: args.fields };
    let small = Work { fields_per_farm: 1, claims: args.fields / 4 };
    let rows = [rounds(args, large, tested, baseline).await?, rounds(args, small, tested, baseline).await?];
    if args.common.json {
        say!("{}", serde_json::json!({ "farms": serde_json::to_value(&rows)? }));
        return Ok(());
    }

    say!("| fields of a farm | claims/s | index complete after | baseline | ratio |\n|---|---|---|---|---|");
    let rate = |runs: &[Run]| grouped_rate(median(runs.iter().map(|run| run.claims_per_s)));
    for Row { work, tested, baseline, ratio } in rows {
        let lags: Option<Vec<f64>> = tested.iter().map(|run| run.index_lag_s).collect();
        let lag = lags.map_or_else(|| "no index".to_owned(), |lags| format!("{:.2} s", median(lags.into_iter())));
        let compared = ratio.map_or_else(|| "- | -".to_owned(), |ratio| format!("{} | {ratio:.3}", rate(&baseline)));
        say!("| {} | {} | {lag} | {compared} |", work.fields_per_farm, rate(&tested));
    }
    Ok(())
}

async fn rounds(args: &CrowdArgs, work: Work, tested: &Shape, baseline: Option<&Shape>) -> Result<Row, Failure> {
    let mut row = Row { work, tested: Vec::new(), baseline: Vec::new(), ratio: None };
    for round in 1..=args.rounds {
        let mut order = vec![("tested", tested, &mut row.tested)];
        order.extend(baseline.map(|shape| ("baseline", shape, &mut row.baseline)));
        // Neither cluster always runs on a disk that is still busy with the other's files.
        if round.is_multiple_of(2) {
            order.reverse();
        }

        for (role, shape, runs) in order {
            let farm = work.fields_per_farm;
            let run = Box::pin(run(work, shape.clone(), args.data(&format!("{farm}-{round}-{role}")))).await?;
            eprintln!("farms of {farm}, round {round}, {role}: {} claims/s", grouped_rate(run.claims_per_s));
            runs.push(run);
        }
    }
    row.ratio = baseline.map(|_| ratio(&row.tested, &row.baseline, |run| run.claims_per_s));
    Ok(row)
}

async fn run(Work { fields_per_farm, claims }: Work, shape: Shape, data: Option<PathBuf>) -> Result<Run, Failure> {
    let claimants = Claimants::with_farms(claims.div_ceil(fields_per_farm), fields_per_farm as usize);
    let (cluster, client, mut land) = Cluster::launch(data, shape).await?;
    let servers = servers::servers(&client).await?;

    let until = Until::Count(claims.into());
    let claimed = claim_fresh_land(&client, &mut land, &claimants, PER_CHUNK, IN_FLIGHT, until).await?;
    let lag = index_lag(&servers).await?;

    cluster.discard(client).await?;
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
