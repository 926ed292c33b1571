//! Measures reads under a lease, reads confirmed by a quorum, and eventual reads, beside an echo over the same transport.

use super::args::ReadsArgs;
use super::floors;
use super::report::figures;
use super::testbed::Testbed;
use client::{Job, Read, ReadOptions, Success};
use generator::cluster::{Cluster, Shape, total};
use generator::common::fresh_land::FreshLand;
use generator::common::stats::{Distribution, Summary, figure, median, ratio};
use generator::{Failure, WrongAnswer, closed_loop};
use serde::Serialize;
use std::time::{Duration, Instant};
use world::FieldId;

/// The number of fields that are read in turn.
const FIELDS: u64 = 4_096;
/// The warm-up of each run, which is not counted.
const WARM_UP: Duration = Duration::from_millis(500);

/// The results for one kind of read.
#[derive(Clone, Copy, Debug, Serialize)]
struct Reads {
    #[serde(flatten)]
    summary: Summary,
    /// Frames between the nodes per 1,000 reads.
    frames_per_1000: f64,
}

/// One cluster, the fields that are owned there, and the client that reads them.
struct Fixture {
    bed: Testbed,
    fields: Vec<FieldId>,
}

impl Fixture {
    async fn prepare(mut cluster: Cluster, leases: bool) -> Result<Self, Failure> {
        if !leases {
            cluster.shut_down()?;
            cluster.nodes().try_for_each(|node| cluster.configure(node, None, "leases = false"))?;
            cluster.up()?;
        }
        let bed = Testbed::connect(cluster).await?;
        bed.fill(FIELDS).await?;
        let fields = FreshLand::new(bed.client.terrain(), 0).take(usize::try_from(FIELDS)?);
        Ok(Self { bed, fields })
    }

    async fn read(&self, options: ReadOptions, depth: usize, time: Duration) -> Result<Reads, Failure> {
        let begin = Instant::now();
        let (warm, end) = (begin + WARM_UP, begin + WARM_UP + time);
        // (Reading the clock costs a good part of what a read costs.)
        let open = |(nth, _): &(usize, &FieldId)| !nth.is_multiple_of(32) || Instant::now() < end;
        let jobs = self.fields.iter().cycle().enumerate().take_while(open);
        let jobs = jobs.map(|(_, field)| (Job::Ask(Read::Field(*field), options), *field));
        let mut latency = Distribution::of_times();
        let before = total(&self.bed.client, |node| node.peer_frames).await?;
        let mut all = 0_u64;
        closed_loop::run(&self.bed.client, depth, jobs, |expected, success, took| {
            match success {
                Success::Field { field, .. } if field.field == expected && field.owner.is_some() => {}
                other => return Err(WrongAnswer(format!("{expected} is owned, and was read as {other:?}")).into()),
            }
            all += 1;
            if (warm..end).contains(&took.ended) {
                latency.note(took.time());
            }
            Ok(())
        })
        .await?;
        let frames = total(&self.bed.client, |node| node.peer_frames).await? - before;
        Ok(Reads { summary: Summary::new(&latency, time), frames_per_1000: figure(frames) * 1e3 / figure(all.max(1)) })
    }
}

/// Runs the rounds and prints the result.
pub async fn bench(args: &ReadsArgs) -> Result<(), Failure> {
    let leased = Fixture::prepare(Cluster::start(args.common.data_of("leases"), Shape::default())?, true).await?;
    let unleased = Fixture::prepare(Cluster::start(args.common.data_of("no-leases"), Shape::default())?, false).await?;
    let time = Duration::from_secs(args.seconds);
    let mut rows = Vec::new();
    for &depth in &args.in_flight {
        let depth = depth.max(1);
        let (mut lease, mut confirmed, mut eventual, mut echo) = (vec![], vec![], vec![], vec![]);
        for round in 1..=args.rounds {
            eprintln!("reads: {depth} in flight, round {round} of {}", args.rounds);
            lease.push(leased.read(ReadOptions::strong(), depth, time).await?);
            confirmed.push(unleased.read(ReadOptions::strong(), depth, time).await?);
            eventual.push(leased.read(ReadOptions::eventual(), depth, time).await?);
            let floor = floors::echo(depth).await?;
            let summary = Summary { per_s: floor.per_second, p50_ms: floor.p50_ms, p99_ms: floor.p99_ms };
            echo.push(Reads { summary, frames_per_1000: 0.0 });
        }
        let p50_to_confirmed = ratio(&lease, &confirmed, |figures| figures.summary.p50_ms);
        let rate_to_echo = ratio(&lease, &echo, |figures| figures.summary.per_s);
        let [lease, confirmed, eventual, echo] = [lease, confirmed, eventual, echo].map(|runs| medians(&runs));
        rows.push(figures!(in_flight = depth, lease, confirmed, eventual, echo, p50_to_confirmed, rate_to_echo));
    }
    leased.bed.finish().await?;
    unleased.bed.finish().await?;
    args.common.print(&figures!(rounds = args.rounds, reads = rows))
}

fn medians(runs: &[Reads]) -> Reads {
    let summary = Summary::median(&runs.iter().map(|run| run.summary).collect::<Vec<_>>());
    Reads { summary, frames_per_1000: median(runs.iter().map(|run| run.frames_per_1000)) }
}
