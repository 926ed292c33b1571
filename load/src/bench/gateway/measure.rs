//! One run of one workload: a new cluster, a warm-up, and the measurement.

use super::args::GatewayArgs;
use super::players::Players;
use super::report::Run;
use super::workload::{Operation, Path, Workload};
use crate::bench::drive::{Claimants, Claims, PLAYERS, Until};
use crate::bench::meter::Used;
use crate::bench::testbed::Testbed;
use crate::bench::trades::{self, Traders};
use generator::Failure;
use generator::cluster::Shape;
use generator::common::stats::{Summary, figure};
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::sleep;

/// The operations of each player before the measurement, on average.
const WARM_UP_PER_PLAYER: u64 = 4;
/// The claims of `sdk-million` that are in flight.
const MILLION_IN_FLIGHT: usize = 8_192;
/// Its measured claims: enough that every shard takes checkpoints. A tenth as many come before them.
const MILLION_CLAIMS: u64 = 1_000_000;
/// The measured time of purchases. They do not add land, so a fixed time is fair.
const PURCHASE_TIME: Duration = Duration::from_secs(2);

/// Starts a cluster of `program`, measures `workload` on it, and stops it.
pub async fn run(
    args: &GatewayArgs,
    workload: Workload,
    program: &std::path::Path,
    data: Option<PathBuf>,
) -> Result<Run, Failure> {
    let bed = Testbed::start(data, Shape { shards: args.shards, ..shape(workload, program) }).await?;
    let run = match workload {
        Workload::Players(path, operation) => players(args, &bed, path, operation).await?,
        Workload::SdkMillion => million(args, &bed).await?,
        Workload::Purchases => purchases(args, &bed).await?,
    };
    bed.discard().await?;
    Ok(run)
}

/// The cluster that `workload` needs.
pub fn shape(workload: Workload, program: &std::path::Path) -> Shape {
    let farms = matches!(workload, Workload::Players(_, Operation::Farm));
    let shape = if farms { Shape::fast_crops() } else { Shape::default() };
    Shape { program: Some(program.to_owned()), ..shape }
}

async fn players(args: &GatewayArgs, bed: &Testbed, path: Path, operation: Operation) -> Result<Run, Failure> {
    let mut players = Players::enter(bed, args.players, path, operation, args.headers()).await?;
    players.play(Until::Count(WARM_UP_PER_PLAYER * u64::from(args.players))).await?;
    let before = bed.meter()?.read()?;
    let played = players.play(args.length(path.operations(operation))).await?;
    Ok(run_of(&before.used_since()?, played.summary(), figure(played.succeeded()), played.refused()))
}

async fn million(args: &GatewayArgs, bed: &Testbed) -> Result<Run, Failure> {
    let mut claims = Claims { in_flight: MILLION_IN_FLIGHT, ..bed.claims(Claimants::new(PLAYERS)) };
    let until = args.length(MILLION_CLAIMS);
    // A loop that ends after some time has a warm-up of its own.
    if let Until::Count(count) = until {
        claims.run(Until::Count(count / 10)).await?;
        claims.players.skip(usize::try_from(count / 10)?);
    }

    let before = bed.meter()?.read()?;
    let claimed = claims.run(until).await?;
    Ok(run_of(&before.used_since()?, Summary::new(&claimed.latency, claimed.time), figure(claimed.all_claims), 0))
}

async fn purchases(args: &GatewayArgs, bed: &Testbed) -> Result<Run, Failure> {
    let time = args.time().unwrap_or(PURCHASE_TIME);
    let mut buyers = Traders::enter(&bed.client, args.players as usize / 4).await?;
    let cpu = async {
        sleep(trades::WARM_UP).await;
        bed.meter()?.over(time).await
    };
    let (summary, cpu) = tokio::try_join!(buyers.measure(trades::Kind::Purchase, time), cpu)?;
    buyers.check_wallets(&bed.client).await?;
    Ok(run_of(&cpu, summary, summary.per_s * time.as_secs_f64(), 0))
}

/// The figures of a run that has `used` this for so many successful operations.
fn run_of(used: &Used, summary: Summary, operations: f64, refused: u64) -> Run {
    let each = |cores: f64| cores * used.seconds * 1e6 / operations.max(1.0);
    Run { summary, server_cpu_us: each(used.cores.servers), client_cpu_us: each(used.cores.generator), refused }
}
