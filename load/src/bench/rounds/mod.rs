//! Whether the rounds of the history service and the archiver grow with the number of shards, in five emulated regions.
//!
//! `deployment` starts the cluster. `timing` observes the services from outside, so the benchmark also runs earlier releases.
//!
//! A round of the history service is the interval between two batches of events, with checkpoints and a pause of 25 ms.
//! The archiver's is from `began_ms` to `ended_ms` of a restore point. If *machine busy* is near 1, lower `--rate`.

mod deployment;
mod timing;

use super::program::Program;
use crate::bench::args::RoundsArgs;
use crate::bench::drive::{Claimants, Claims, Until};
use crate::bench::meter::{Meter, Used};
use crate::bench::report::figures;
use generator::Failure;
use generator::cluster::Shape;
use generator::common::stats::{figure, median};
use serde::Serialize;
use std::path::Path;
use std::time::Instant;
use timing::{REGION, Service};

const SERVICES: [Service; 2] = [Service::History, Service::Archiver];
const PLAYERS: u32 = 10_000;
/// These give the first load some land in nearly every shard.
const FIRST_CLAIMS: Until = Until::Count(4_096);
/// A burst in all shards at once would overload five nodes on a small machine.
const FIRST_IN_FLIGHT: usize = 128;
/// Each claim is in another chunk, and so in a random shard.
const PER_CHUNK: u32 = 1;
/// The first rounds are left out, while the load and the congestion windows grow.
const WARM_UP_ROUNDS: usize = 3;

#[derive(Debug, Serialize)]
struct Row {
    service: &'static str,
    shards: u32,
    /// From the start of the process until it has every shard's checkpoint.
    first_load_s: f64,
    /// The median.
    round_ms: f64,
    claims_per_s: f64,
    service_cores: f64,
    /// The busy share of this machine's CPU. Near 1, rounds wait for the CPU as well as for the network.
    machine_busy: f64,
}

pub async fn bench(args: &RoundsArgs) -> Result<(), Failure> {
    let program = Program::tested(args.program.as_deref())?;
    let few = measure(args, program.path(), args.against_shards).await?;
    let many = measure(args, program.path(), args.shards).await?;

    let ratio = |(few, many): (&Row, &Row)| {
        figures!(
            service = few.service,
            first_load = many.first_load_s / few.first_load_s,
            round = many.round_ms / few.round_ms,
        )
    };
    let ratios: Vec<_> = few.iter().zip(&many).map(ratio).collect();
    let rows: Vec<&Row> = few.iter().chain(&many).collect();
    args.common.print(&figures!(region = REGION, rows, ratios))
}

/// Runs one service after the other, so that they do not compete for the CPU.
async fn measure(args: &RoundsArgs, program: &Path, shards: u32) -> Result<Vec<Row>, Failure> {
    eprintln!("{shards} shards: placing the replicas");
    let shape = Shape { shards, program: Some(program.to_owned()), ..Shape::default() };
    let data = args.common.data_of(&format!("{shards}-shards"));
    let bed = deployment::launch(data, shape).await?;

    let mut claims = Claims { per_chunk: PER_CHUNK, in_flight: FIRST_IN_FLIGHT, ..bed.claims(Claimants::new(PLAYERS)) };
    claims.run(FIRST_CLAIMS).await?;

    let mut rows = Vec::new();
    for service in SERVICES {
        eprintln!("{shards} shards: {service}");
        let started = Instant::now();
        let mut process = service.load(program, &bed.cluster).await?;
        let first_load_s = started.elapsed().as_secs_f64();

        // A claim takes about 200 ms. More in flight would only queue at the nodes.
        claims.in_flight = args.rate as usize / 3;
        let load = claims.at(args.rate.into());
        let before = Meter { service: Some(process.pid()), ..Meter::default() }.read()?;
        let timing = service.rounds_ms(&bed.client, &mut process, WARM_UP_ROUNDS + usize::from(args.rounds));
        let rounds = load.during(timing).await?;

        let Used { seconds, cores, machine_busy, .. } = before.used_since()?;
        rows.push(Row {
            service: service.into(),
            shards,
            first_load_s,
            round_ms: median(rounds.into_iter().skip(WARM_UP_ROUNDS)),
            claims_per_s: figure(load.answered()) / seconds,
            service_cores: cores.service,
            machine_busy,
        });
    }

    bed.discard().await?;
    Ok(rows)
}
