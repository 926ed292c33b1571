//! `bench-slow-disk`: plays the profile `slow-disk` without and with its delay, in turn.

use super::args::SlowDiskArgs;
use super::report::figures;
use super::testbed::Testbed;
use client::Client;
use generator::cluster::Shape;
use generator::common::stats::{Summary, median};
use generator::profile::{Changes, Period, Profile, SlowDisk};
use generator::progress::Progress;
use generator::run::{Plan, servers, slow_disk};
use generator::{Failure, NoAnswer, Usage, WrongAnswer, run};
use std::time::Duration;

const PROFILE: &str = include_str!("../../profiles/slow-disk.toml");

/// Measures the pairs of runs and prints the result.
pub async fn bench(args: &SlowDiskArgs) -> Result<(), Failure> {
    let (duration, in_flight) = (Some(Period::seconds(args.seconds)), Some(args.in_flight.max(1)));
    let changes = Changes { duration, in_flight, ..Changes::default() };
    let profile = Profile::parse("slow-disk", PROFILE)?.changed(&changes).map_err(Usage)?;
    let node = profile.cluster.slow_disk.ok_or("the profile has no slow disk")?.node;

    let mut bed = Testbed::start(args.common.data.clone(), Shape::from(&profile.cluster)).await?;
    let mut plan = Plan::new(profile, 0);
    let mut run = async |delay_ms| {
        // The node is restarted for both runs, so that it leads nothing in either. A new seed gives new land.
        let sync_delay = Period(Duration::from_millis(delay_ms));
        slow_disk::install(&mut bed.cluster, &bed.client, SlowDisk { node, sync_delay }).await?;
        plan.seed += 1;
        Box::pin(play(&plan, &bed.client)).await
    };

    let mut rounds = Vec::new();
    let mut ratios = Vec::new();
    for round in 1..=args.rounds {
        let Summary { p99_ms: plain_p99_ms, per_s: plain_claims_per_s, .. } = run(0).await?;
        let Summary { p99_ms: slow_p99_ms, per_s: slow_claims_per_s, .. } = run(args.delay_ms).await?;
        let ratio = slow_p99_ms / plain_p99_ms;
        eprintln!("round {round}: p99 {plain_p99_ms:.2} ms, with a slow disk {slow_p99_ms:.2} ms: {ratio:.2} times");
        rounds.push(figures!(plain_p99_ms, slow_p99_ms, ratio, plain_claims_per_s, slow_claims_per_s));
        ratios.push(ratio);
    }
    bed.finish().await?;

    let median_ratio = median(ratios.into_iter());
    args.common.print(&figures!(in_flight = args.in_flight, sync_delay_ms = args.delay_ms, rounds, median_ratio))
}

async fn play(plan: &Plan, client: &Client) -> Result<Summary, Failure> {
    let servers = servers::after_faults(client).await?;
    let outcome =
        run::play(plan, std::slice::from_ref(client), &servers, &mut Progress::Nowhere, std::future::pending()).await?;

    let results = outcome.results;
    if results.wrong > 0 {
        return Err(WrongAnswer(results.violations.join("; ")).into());
    }
    if !results.errors.is_empty() {
        return Err(NoAnswer(format!("claims were not answered: {:?}", results.errors)).into());
    }
    outcome.unchecked.map_or(Ok(Summary::new(&results.all, outcome.time)), |why| Err(NoAnswer(why).into()))
}
