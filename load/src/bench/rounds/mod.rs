//! Whether the rounds of the history service and the archiver grow with the number of shards, in five emulated regions.
//!
//! `deployment` starts the cluster. `timing` observes the services from outside, so the benchmark also runs earlier releases.

mod deployment;
mod timing;

use super::claims::{Claimants, Until, claim_fresh_land};
use super::open_loop::OpenLoop;
use super::program::Program;
use crate::bench::args::RoundsArgs;
use generator::cluster::{Shape, icefarm};
use generator::common::stats::{figure, median};
use generator::{Failure, say};
use harness::procfs;
use serde::Serialize;
use serde_json::json;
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

/// The times with `--shards`, to those with `--against-shards`.
#[derive(Debug, Serialize)]
struct Ratio {
    service: &'static str,
    first_load: f64,
    round: f64,
}

pub async fn bench(args: &RoundsArgs) -> Result<(), Failure> {
    let program = Program::open(&args.program.clone().map_or_else(icefarm, Ok)?)?;
    let few = measure(args, program.path(), args.against_shards).await?;
    let many = measure(args, program.path(), args.shards).await?;

    let ratio = |(few, many): (&Row, &Row)| Ratio {
        service: few.service,
        first_load: many.first_load_s / few.first_load_s,
        round: many.round_ms / few.round_ms,
    };
    let ratios: Vec<Ratio> = few.iter().zip(&many).map(ratio).collect();
    let rows: Vec<&Row> = few.iter().chain(&many).collect();
    if args.common.json {
        say!("{}", json!({ "region": REGION, "rows": rows, "ratios": ratios }));
        return Ok(());
    }

    say!("from {REGION}   shards  first load s  round ms  claims/s  cores  machine busy");
    for Row { service, shards, first_load_s, round_ms, claims_per_s, service_cores, machine_busy } in rows {
        say!(
            "{service:<8}{shards:8}{first_load_s:14.1}{round_ms:10.0}{claims_per_s:10.0}{service_cores:7.2}{machine_busy:14.2}"
        );
    }
    say!("{} shards to {}", args.shards, args.against_shards);
    for Ratio { service, first_load, round } in ratios {
        say!("{service:<16}{first_load:14.2}{round:10.2}");
    }
    Ok(())
}

/// Runs one service after the other, so that they do not compete for the CPU.
async fn measure(args: &RoundsArgs, program: &Path, shards: u32) -> Result<Vec<Row>, Failure> {
    eprintln!("{shards} shards: placing the replicas");
    let shape = Shape { shards, program: Some(program.to_owned()), ..Shape::default() };
    let data = args.common.data.as_ref().map(|data| data.join(format!("{shards}-shards")));
    let (cluster, client, mut land) = deployment::launch(data, shape).await?;

    let claimants = Claimants::new(PLAYERS);
    claim_fresh_land(&client, &mut land, &claimants, PER_CHUNK, FIRST_IN_FLIGHT, FIRST_CLAIMS).await?;

    let mut rows = Vec::new();
    for service in SERVICES {
        eprintln!("{shards} shards: {}", service.name());
        let started = Instant::now();
        let mut process = service.load(program, &cluster).await?;
        let first_load_s = started.elapsed().as_secs_f64();

        // A claim takes about 200 ms. More in flight would only queue at the nodes.
        let load = OpenLoop::new(&client, args.rate.into(), args.rate as usize / 3);
        let ((busy_before, total_before), cpu_before) =
            (procfs::machine_cpu_seconds()?, procfs::cpu_seconds(process.pid())?);
        let begun = Instant::now();
        let timing = service.rounds_ms(&client, &mut process, WARM_UP_ROUNDS + usize::from(args.rounds));
        let rounds = load.during(&mut land, PER_CHUNK, &claimants, timing).await?;

        let ((busy, total), seconds) = (procfs::machine_cpu_seconds()?, begun.elapsed().as_secs_f64());
        rows.push(Row {
            service: service.name(),
            shards,
            first_load_s,
            round_ms: median(rounds.into_iter().skip(WARM_UP_ROUNDS)),
            claims_per_s: figure(load.answered()) / seconds,
            service_cores: (procfs::cpu_seconds(process.pid())? - cpu_before) / seconds,
            machine_busy: (busy - busy_before) / (total - total_before),
        });
    }

    cluster.discard(client).await?;
    Ok(rows)
}
