//! Measures the latency and rate of claims while one follower's disk alternates between normal and delayed syncs.

use crate::Failure;
use crate::bench::claims::{self, Claimants, PLAYERS, Until};
use crate::bench::wait_until;
use crate::cli::SlowDiskArgs;
use crate::cluster::{Cluster, Shape};
use crate::common::fresh_land::FreshLand;
use crate::common::stats::median;
use client::Client;
use harness::Signal;
use paxos::NodeId;
use serde::Serialize;
use std::time::Duration;

/// The node that gets the slow disk.
const NODE: NodeId = NodeId(3);
/// How long that node may take to stop, or to catch up as a follower.
const TIMEOUT: Duration = Duration::from_secs(30);

/// One round: the same load with and without the slow disk.
#[derive(Debug, Serialize)]
struct Round {
    plain_p99_ms: f64,
    slow_p99_ms: f64,
    ratio: f64,
    plain_claims_per_s: f64,
    slow_claims_per_s: f64,
}

#[derive(Debug, Serialize)]
struct Report {
    in_flight: usize,
    sync_delay_ms: u64,
    rounds: Vec<Round>,
    median_ratio: f64,
}

/// Measures the pairs of runs and prints the result.
pub async fn bench(args: &SlowDiskArgs) -> Result<(), Failure> {
    let (mut cluster, client, mut land) = Cluster::launch(args.common.data.clone(), Shape::default()).await?;
    let mut rounds = Vec::new();
    for round in 1..=args.rounds {
        // A node that has just started leads nothing; both runs begin in that state.
        let (plain_p99_ms, plain_claims_per_s) = run(&mut cluster, &client, &mut land, 0, args).await?;
        let (slow_p99_ms, slow_claims_per_s) = run(&mut cluster, &client, &mut land, args.delay_ms, args).await?;
        let ratio = slow_p99_ms / plain_p99_ms;
        eprintln!("round {round}: p99 {plain_p99_ms:.2} ms, with a slow disk {slow_p99_ms:.2} ms: {ratio:.2} times");
        rounds.push(Round { plain_p99_ms, slow_p99_ms, ratio, plain_claims_per_s, slow_claims_per_s });
    }
    cluster.finish(client).await?;
    let median_ratio = median(rounds.iter().map(|round| round.ratio));
    let report = Report { in_flight: args.in_flight, sync_delay_ms: args.delay_ms, rounds, median_ratio };
    if args.common.json {
        say!("{}", serde_json::to_string(&report)?);
    } else {
        print(&report);
    }
    Ok(())
}

async fn run(
    cluster: &mut Cluster,
    client: &Client,
    land: &mut FreshLand,
    delay_ms: u64,
    args: &SlowDiskArgs,
) -> Result<(f64, f64), Failure> {
    let pid = cluster.pid(NODE)?;
    harness::signal(pid, Signal::TERM)?;
    wait_until(&format!("{NODE} has stopped"), TIMEOUT, async || Ok(!harness::procfs::is_running(pid))).await?;
    cluster.configure(NODE, Some("[storage]"), &format!("sync_delay_ms = {delay_ms}"))?;
    let command = cluster.node_command(NODE);
    cluster.start_node(NODE, command)?;
    let follows = |shard: &client::ShardStatus| {
        let caught_up = shard.replicas.get(&NODE).is_some_and(|replica| replica.applied == shard.chosen);
        caught_up && shard.leader.is_some_and(|leader| leader != NODE)
    };
    wait_until(&format!("{NODE} follows the others"), TIMEOUT, async || {
        let shards = client.shards().await?.shards;
        Ok(!shards.is_empty() && shards.iter().all(follows))
    })
    .await?;
    let time = Until::Time(Duration::from_secs(args.seconds));
    let claimants = Claimants::new(PLAYERS);
    let outcome = claims::claim_fresh_land(client, land, &claimants, 32, args.in_flight.max(1), time).await?;
    Ok((outcome.latency.ms(0.99), outcome.per_s()))
}

fn print(report: &Report) {
    say!(
        "claims, {} in flight; each sync of {NODE}, which leads nothing, as it is and then {} ms longer",
        report.in_flight,
        report.sync_delay_ms
    );
    say!("{:>6} {:>12} {:>12} {:>8} {:>12} {:>12}", "round", "p99 ms", "slow p99 ms", "times", "claims/s", "slow");
    for (nth, round) in report.rounds.iter().enumerate() {
        say!(
            "{:>6} {:>12.2} {:>12.2} {:>8.2} {:>12.0} {:>12.0}",
            nth + 1,
            round.plain_p99_ms,
            round.slow_p99_ms,
            round.ratio,
            round.plain_claims_per_s,
            round.slow_claims_per_s
        );
    }
    say!("median: {:.2} times", report.median_ratio);
}
