//! `bench-slow-disk`: plays the profile `slow-disk` without and with its delay, in turn.

use crate::bench::args::SlowDiskArgs;
use client::Client;
use generator::cluster::{Cluster, Shape};
use generator::common::stats::{Summary, median};
use generator::profile::{Changes, Period, Profile, SlowDisk};
use generator::progress::Progress;
use generator::run::{Plan, servers, slow_disk};
use generator::{Failure, NoAnswer, Usage, WrongAnswer, run, say};
use serde::Serialize;
use std::time::Duration;

const PROFILE: &str = include_str!("../../profiles/slow-disk.toml");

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
    let (duration, in_flight) = (Some(Period::seconds(args.seconds)), Some(args.in_flight.max(1)));
    let changes = Changes { duration, in_flight, ..Changes::default() };
    let profile = Profile::parse("slow-disk", PROFILE)?.changed(&changes).map_err(Usage)?;
    let node = profile.cluster.slow_disk.ok_or("the profile has no slow disk")?.node;

    let (mut cluster, client, _) = Cluster::launch(args.common.data.clone(), Shape::from(&profile.cluster)).await?;
    let mut plan = Plan::new(profile, 0);
    let mut run = async |delay_ms| {
        // The node is restarted for both runs, so that it leads nothing in either. A new seed gives new land.
        let sync_delay = Period(Duration::from_millis(delay_ms));
        slow_disk::install(&mut cluster, &client, SlowDisk { node, sync_delay }).await?;
        plan.seed += 1;
        Box::pin(play(&plan, &client)).await
    };

    let mut rounds = Vec::new();
    for round in 1..=args.rounds {
        let Summary { p99_ms: plain_p99_ms, per_s: plain_claims_per_s, .. } = run(0).await?;
        let Summary { p99_ms: slow_p99_ms, per_s: slow_claims_per_s, .. } = run(args.delay_ms).await?;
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

async fn play(plan: &Plan, client: &Client) -> Result<Summary, Failure> {
    let (servers, mut progress) = (servers::after_faults(client).await?, Progress::new("slow-disk", 0, true)?);
    progress.quiet();
    let outcome =
        run::play(plan, std::slice::from_ref(client), &servers, &mut progress, std::future::pending()).await?;

    let results = outcome.results;
    if results.wrong > 0 {
        return Err(WrongAnswer(results.violations.join("; ")).into());
    }
    if !results.errors.is_empty() {
        return Err(NoAnswer(format!("claims were not answered: {:?}", results.errors)).into());
    }
    outcome.unchecked.map_or(Ok(Summary::new(&results.all, outcome.time)), |why| Err(NoAnswer(why).into()))
}

fn print(report: &Report) {
    let Report { in_flight, sync_delay_ms, .. } = report;
    say!("claims, {in_flight} in flight; each sync of one follower as it is, and then {sync_delay_ms} ms longer");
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
