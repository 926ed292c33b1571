//! Measures reads under a lease, reads confirmed by a quorum, and eventual reads, beside an echo over the same transport.

use crate::bench::args::ReadsArgs;
use crate::bench::claims::{self, Claimants, PLAYERS, Until};
use crate::bench::floors;
use client::{Client, Job, Read, ReadOptions, Success};
use generator::cluster::{Cluster, Shape, total};
use generator::common::fresh_land::FreshLand;
use generator::common::stats::{Distribution, Summary, figure, median, ratio};
use generator::{Failure, WrongAnswer, closed_loop, say};
use serde::Serialize;
use std::time::{Duration, Instant};
use world::FieldId;

/// The number of fields that are read in turn.
const FIELDS: u64 = 4_096;
/// The warm-up of each run, which is not counted.
const WARM_UP: Duration = Duration::from_millis(500);

/// The results for one kind of read.
#[derive(Clone, Copy, Debug, Serialize)]
struct Figures {
    #[serde(flatten)]
    summary: Summary,
    /// Frames between the nodes per 1,000 reads.
    frames_per_1000: f64,
}

#[derive(Debug, Serialize)]
struct Row {
    in_flight: usize,
    lease: Figures,
    confirmed: Figures,
    eventual: Figures,
    echo: Figures,
    /// The p50 under a lease, relative to the p50 of confirmed reads.
    p50_to_confirmed: f64,
    /// The rate under a lease, relative to the rate of the echo.
    rate_to_echo: f64,
}

/// One cluster, the fields that are owned there, and the client that reads them.
struct Fixture {
    cluster: Cluster,
    client: Client,
    fields: Vec<FieldId>,
}

impl Fixture {
    async fn prepare(mut cluster: Cluster, leases: bool) -> Result<Self, Failure> {
        if !leases {
            cluster.shut_down()?;
            cluster.nodes().try_for_each(|node| cluster.configure(node, None, "leases = false"))?;
            cluster.up()?;
        }
        let client = cluster.connect().await?;
        let mut land = FreshLand::new(client.terrain(), 0);
        let claimants = Claimants::new(PLAYERS);
        let fields = land.take(usize::try_from(FIELDS)?);
        let mut land = FreshLand::new(client.terrain(), 0);
        claims::claim_fresh_land(&client, &mut land, &claimants, 32, 256, Until::Count(FIELDS)).await?;
        Ok(Self { cluster, client, fields })
    }

    async fn read(&self, options: ReadOptions, depth: usize, time: Duration) -> Result<Figures, Failure> {
        let begin = Instant::now();
        let (warm, end) = (begin + WARM_UP, begin + WARM_UP + time);
        // (Reading the clock costs a good part of what a read costs.)
        let open = |(nth, _): &(usize, &FieldId)| !nth.is_multiple_of(32) || Instant::now() < end;
        let jobs = self.fields.iter().cycle().enumerate().take_while(open);
        let jobs = jobs.map(|(_, field)| (Job::Ask(Read::Field(*field), options), *field));
        let mut latency = Distribution::of_times();
        let before = total(&self.client, |node| node.peer_frames).await?;
        let mut all = 0_u64;
        closed_loop::run(&self.client, depth, jobs, |expected, success, took| {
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
        let frames = total(&self.client, |node| node.peer_frames).await? - before;
        Ok(Figures {
            summary: Summary::new(&latency, time),
            frames_per_1000: figure(frames) * 1e3 / figure(all.max(1)),
        })
    }
}

/// Runs the rounds and prints the result.
pub async fn bench(args: &ReadsArgs) -> Result<(), Failure> {
    let name = |word: &str| args.common.data.as_ref().map(|data| data.join(word));
    let leased = Fixture::prepare(Cluster::start(name("leases"), Shape::default())?, true).await?;
    let unleased = Fixture::prepare(Cluster::start(name("no-leases"), Shape::default())?, false).await?;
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
            echo.push(Figures { summary, frames_per_1000: 0.0 });
        }
        let p50_to_confirmed = ratio(&lease, &confirmed, |figures| figures.summary.p50_ms);
        let rate_to_echo = ratio(&lease, &echo, |figures| figures.summary.per_s);
        let [lease, confirmed, eventual, echo] = [lease, confirmed, eventual, echo].map(|runs| medians(&runs));
        rows.push(Row { in_flight: depth, lease, confirmed, eventual, echo, p50_to_confirmed, rate_to_echo });
    }
    for fixture in [leased, unleased] {
        fixture.cluster.finish(fixture.client).await?;
    }
    if args.common.json {
        say!("{}", serde_json::json!({ "rounds": args.rounds, "reads": serde_json::to_value(&rows)? }));
    } else {
        print(&rows);
    }
    Ok(())
}

fn medians(runs: &[Figures]) -> Figures {
    let summary = Summary::median(&runs.iter().map(|run| run.summary).collect::<Vec<_>>());
    Figures { summary, frames_per_1000: median(runs.iter().map(|run| run.frames_per_1000)) }
}

fn print(rows: &[Row]) {
    say!("one field a read; medians");
    say!(
        "{:>9} {:>10} {:>10} {:>9} {:>9} {:>22}",
        "in flight",
        "reads",
        "a second",
        "p50 ms",
        "p99 ms",
        "peer frames per 1,000"
    );
    for row in rows {
        let kinds =
            [("lease", row.lease), ("confirmed", row.confirmed), ("eventual", row.eventual), ("echo", row.echo)];
        for (kind, figures) in kinds {
            let Figures { summary: Summary { per_s, p50_ms, p99_ms }, frames_per_1000 } = figures;
            say!("{:>9} {kind:>10} {per_s:>10.0} {p50_ms:>9.3} {p99_ms:>9.3} {frames_per_1000:>22.2}", row.in_flight);
        }
        say!(
            "{:>9} under a lease: p50 {:.2} times that of a confirmed read, {:.2} times the echo's rate",
            row.in_flight,
            row.p50_to_confirmed,
            row.rate_to_echo
        );
    }
}
