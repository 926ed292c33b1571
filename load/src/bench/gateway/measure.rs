//! One run of one workload: a new cluster, a warm-up, and the measurement.

use super::args::GatewayArgs;
use super::players::Players;
use super::report::Run;
use super::workload::{Length, Operation, Path, Workload};
use crate::bench::claims::{self, Claimants, Until, claim_fresh_land};
use crate::bench::soak::FAST_CROPS;
use crate::bench::trades::{self, Buyers};
use client::Client;
use generator::Failure;
use generator::cluster::{Cluster, Shape};
use generator::common::fresh_land::FreshLand;
use generator::common::stats::{Summary, figure};
use harness::procfs;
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
    let (cluster, client, land) = Cluster::launch(data, shape(workload, program)).await?;
    let meter = CpuMeter { nodes: cluster.nodes().map(|node| cluster.pid(node)).collect::<Result<_, _>>()? };
    let run = match workload {
        Workload::Players(path, operation) => {
            cluster.raise_rate_limits()?;
            players(args, &client, land, (path, operation), &meter).await?
        }
        Workload::SdkMillion => million(args, &client, land, &meter).await?,
        Workload::Purchases => purchases(args, &client, land, &meter).await?,
    };
    cluster.discard(client).await?;
    Ok(run)
}

/// The cluster that `workload` needs.
pub fn shape(workload: Workload, program: &std::path::Path) -> Shape {
    let farms = matches!(workload, Workload::Players(_, Operation::Farm));
    let world_edit = farms.then(|| (FAST_CROPS.0, FAST_CROPS.1.to_owned()));
    Shape { world_edit, program: Some(program.to_owned()), ..Shape::default() }
}

async fn players(
    args: &GatewayArgs,
    client: &Client,
    land: FreshLand,
    (path, operation): (Path, Operation),
    meter: &CpuMeter,
) -> Result<Run, Failure> {
    let mut players = Players::enter(client, land, args.players, path, operation, args.headers()).await?;
    players.play(Length::Count(WARM_UP_PER_PLAYER * u64::from(args.players))).await?;
    let before = meter.read()?;
    let played = players.play(args.length(path.operations(operation))).await?;
    Ok(meter.read()?.since(before).run(played.summary(), figure(played.succeeded()), played.refused()))
}

async fn million(args: &GatewayArgs, client: &Client, mut land: FreshLand, meter: &CpuMeter) -> Result<Run, Failure> {
    let (warm_up, until) = match args.length(MILLION_CLAIMS) {
        Length::Count(count) => (count / 10, Until::Count(count)),
        // This loop has a warm-up of its own.
        Length::Time(time) => (0, Until::Time(time)),
    };
    let mut claimants = Claimants::new(claims::PLAYERS);
    claim_fresh_land(client, &mut land, &claimants, 32, MILLION_IN_FLIGHT, Until::Count(warm_up)).await?;
    claimants.skip(usize::try_from(warm_up)?);
    let before = meter.read()?;
    let claimed = claim_fresh_land(client, &mut land, &claimants, 32, MILLION_IN_FLIGHT, until).await?;
    Ok(meter.read()?.since(before).run(Summary::new(&claimed.latency, claimed.time), figure(claimed.all_claims), 0))
}

async fn purchases(args: &GatewayArgs, client: &Client, land: FreshLand, meter: &CpuMeter) -> Result<Run, Failure> {
    let time = args.time().unwrap_or(PURCHASE_TIME);
    let mut buyers = Buyers::enter(client, land, args.players as usize / 4).await?;
    let cpu = async {
        sleep(trades::WARM_UP).await;
        let before = meter.read()?;
        sleep(time).await;
        Ok::<_, Failure>(meter.read()?.since(before))
    };
    let (summary, cpu) = tokio::try_join!(buyers.purchase(time), cpu)?;
    buyers.check_wallets(client).await?;
    Ok(cpu.run(summary, summary.per_s * time.as_secs_f64(), 0))
}

/// Reads CPU times from `/proc`, which costs the nodes nothing.
#[derive(Debug)]
struct CpuMeter {
    /// The process ids of the nodes.
    nodes: Vec<u32>,
}

impl CpuMeter {
    fn read(&self) -> Result<CpuSeconds, Failure> {
        let servers = self.nodes.iter().map(|pid| procfs::cpu_seconds(*pid)).sum::<Result<f64, _>>()?;
        Ok(CpuSeconds { servers, client: procfs::cpu_seconds(std::process::id())? })
    }
}

#[derive(Clone, Copy, Debug)]
struct CpuSeconds {
    servers: f64,
    client: f64,
}

impl CpuSeconds {
    fn since(self, before: Self) -> Self {
        Self { servers: self.servers - before.servers, client: self.client - before.client }
    }

    /// The figures of a run that used this CPU time for so many successful operations.
    fn run(self, summary: Summary, operations: f64, refused: u64) -> Run {
        let each = |seconds: f64| seconds * 1e6 / operations.max(1.0);
        Run { summary, server_cpu_us: each(self.servers), client_cpu_us: each(self.client), refused }
    }
}
