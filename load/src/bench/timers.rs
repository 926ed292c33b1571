//! `bench timers`: the memory of timers that wait, how a backlog drains beside a crowd, and how late a single timer takes effect.

use super::args::Common;
use super::crowd::measure::all_arrive;
use super::game_server::GameServer;
use super::meter::private_bytes;
use super::report::{Figures, figures};
use super::testbed::Testbed;
use clap::{Args, value_parser};
use client::{Client, Job};
use futures_util::future::try_join_all;
use futures_util::{StreamExt, TryFutureExt, TryStreamExt, stream};
use generator::cluster::{LIVE_TOML, Shape};
use generator::common::stats::{Summary, figure, percentile};
use generator::crowd::{Crowd, Options};
use generator::wait::wait_until;
use generator::{Failure, Missed, closed_loop};
use std::time::{Duration, Instant};
use tokio::time::sleep;
use world::timer::Schedule;
use world::{Change, Command, Json, PlayerName, TimerEdit, counters};

const COLLECTION: &str =
    "[[collections]]\nname = 'pack'\non = 'player'\nread = 'owner'\nwrite = 'service'\nmax_bytes = 64\n\n[rules]\n";
/// Each timer counts itself, so a lost or doubled one shows.
const ANSWER: &str = r#""documents":{"pack":{"add":{"n":1}}}"#;
const IN_FLIGHT: usize = 512;
const DAY_MS: u64 = 86_400_000;
const DRAIN_TIMEOUT: Duration = Duration::from_mins(10);
/// The players who set one timer after the other, and watch each take effect.
const PROBES: u32 = 50;
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The allocator returns the memory of a start within this time.
const SETTLING: Duration = Duration::from_secs(12);

#[derive(Debug, Args)]
pub struct TimersArgs {
    #[command(flatten)]
    common: Common,
    /// The players who have timers
    #[arg(long, value_name = "N", default_value_t = 100_000, value_parser = value_parser!(u32).range(100..=10_000_000))]
    owners: u32,
    /// The waiting timers of each of them
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = value_parser!(u32).range(1..=60))]
    each: u32,
    /// How many of them have a further timer that is due at the same moment
    #[arg(long, value_name = "N", default_value_t = 100_000, value_parser = value_parser!(u32).range(1..))]
    due: u32,
    /// The players of the crowd
    #[arg(long, value_name = "N", default_value_t = 5_000)]
    players: u32,
    /// How long the crowd alone and the single timers are measured
    #[arg(long, value_name = "S", default_value_t = 20, value_parser = value_parser!(u64).range(1..=3_600))]
    seconds: u64,
    /// Shards, a power of two
    #[arg(long, value_name = "N", default_value_t = 64)]
    shards: u32,
}

/// Measures the three in one cluster, and prints the figures.
pub async fn bench(args: &TimersArgs) -> Result<(), Failure> {
    let world_edit = Some(("[rules]\n", COLLECTION.to_owned()));
    let shape = Shape { shards: args.shards, world_edit, history: true, ..Shape::default() };
    let mut bed = Testbed::start(args.common.data.clone(), shape).await?;
    let server = GameServer::start(ANSWER).await?;
    let live = format!("{LIVE_TOML}{}", server.table());

    eprintln!("registering {} players", args.owners);
    let jobs = (0..args.owners).map(|nth| (Job::Do(name(nth), Command::Register), nth));
    closed_loop::run(&bed.client, IN_FLIGHT, jobs, |_, _, _| Ok(())).await?;
    let without = bytes_after_restart(&mut bed, &live).await?;

    let waiting = u64::from(args.owners) * u64::from(args.each);
    eprintln!("setting {waiting} timers");
    let began = Instant::now();
    let later = |nth| TimerEdit::set(timer(&format!("later.{nth}")), Schedule::In(DAY_MS), Json::null());
    set_timers(&bed.client, args.owners, (0..args.each).map(later).collect()).await?;
    let per_change = began.elapsed() / args.owners;
    let bytes_each = (bytes_after_restart(&mut bed, &live).await? - without) / figure(waiting);

    eprintln!("{} players arrive", args.players);
    let gateways = bed.node_gateways().await?.into_iter().map(|gateway| gateway.http).collect();
    let crowd = Crowd::new(Options { gateways, players: args.players, ..Options::default() }).await?;
    let mut tasks = crowd.spawn(false);
    all_arrive(&crowd, args.players).await?;
    crowd.begin_play();

    let time = Duration::from_secs(args.seconds);
    let due = args.due.min(args.owners);
    let backlog = drain(&bed.client, &crowd, &server, due, 2 * per_change * due + time, time).await?;
    eprintln!("watching single timers");
    let delays = try_join_all((0..PROBES).map(|nth| probe(&bed.client, nth, time))).await?.concat();
    let [p50_ms, p99_ms] = [50, 99].map(|percent| percentile(delays.iter().copied(), percent));

    tasks.shutdown().await;
    bed.discard().await?;
    figures!(waiting, bytes_each, backlog, delay = figures!(timers = delays.len(), p50_ms, p99_ms))
        .print(args.common.json)
}

/// The mean memory of a node. The restart empties its cache of pages.
async fn bytes_after_restart(bed: &mut Testbed, live: &str) -> Result<f64, Failure> {
    bed.client.clone().close().await;
    bed.cluster.restart_with(live)?;
    bed.client = bed.cluster.connect().await?;
    sleep(SETTLING).await;

    let nodes = bed.meter()?.servers;
    Ok(figure(private_bytes(&nodes)?) / figure(nodes.len() as u64))
}

/// Lets `due` timers be due at once, after `lead`. The crowd plays alone for `calm` before that moment.
async fn drain(
    client: &Client,
    crowd: &Crowd,
    server: &GameServer,
    due: u32,
    lead: Duration,
    calm: Duration,
) -> Result<Figures, Failure> {
    let midnight = Instant::now() + lead + calm;
    let at = client.time().plus(u64::try_from((lead + calm).as_millis())?);
    eprintln!("setting {due} timers that are due in {} s", (lead + calm).as_secs());
    set_timers(client, due, vec![TimerEdit::set(timer("midnight"), Schedule::At(at), Json::null())]).await?;

    let left = midnight.saturating_duration_since(Instant::now()).checked_sub(calm);
    sleep(left.ok_or_else(|| Missed("setting the timers took too long: raise --seconds".to_owned()))?).await;
    crowd.take_tally();
    sleep(calm).await;
    let before = crowd.take_tally();

    wait_until("the timers have drained", DRAIN_TIMEOUT, async || Ok(server.answers() >= due.into())).await?;
    let took = midnight.elapsed();
    let during = crowd.take_tally();
    let all_counted = async || Ok(counts(client).await? == vec![1; due as usize]);
    wait_until("each timer has taken effect once", Duration::from_mins(1), all_counted).await?;

    Ok(figures!(
        due,
        per_s = f64::from(due) / took.as_secs_f64(),
        asked = server.answers(),
        crowd_before = Summary::new(&before.answer, calm),
        crowd_during = Summary::new(&during.answer, took),
        p99_ratio = during.answer.ms(0.99) / before.answer.ms(0.99),
        crowd_errors = during.errors
    ))
}

/// The counter of each player who has one.
async fn counts(client: &Client) -> Result<Vec<i64>, Failure> {
    let (mut counts, mut after) = (Vec::new(), None);
    loop {
        let page = client.list_player_documents("pack".parse()?, after, 200).await?;
        let values = page.players.iter().filter_map(|(_, document)| document.as_ref()?.value.as_ref());
        counts.extend(values.map(|value| counters::count(value, "n")));
        after = page.next;
        if after.is_none() {
            return Ok(counts);
        }
    }
}

/// The milliseconds from each timer's time until a strong read has shown its end.
async fn probe(client: &Client, nth: u32, time: Duration) -> Result<Vec<f64>, Failure> {
    let began = Instant::now();
    let service = client.service();
    let mut delays = Vec::new();
    while began.elapsed() < time {
        let pause = 500 + 10 * u64::from(nth);
        let due = Instant::now() + Duration::from_millis(pause);
        let at = client.time().plus(pause);
        let mut change = Change::default();
        change.timers.push(TimerEdit::set(timer("probe"), Schedule::At(at), Json::null()));
        service.change(name(nth), change, None).await?;

        tokio::time::sleep_until(due.into()).await;
        while service.timers(name(nth)).await?.iter().any(|timer| timer.at == at) {
            sleep(POLL_INTERVAL).await;
        }
        delays.push(due.elapsed().as_secs_f64() * 1e3);
    }
    Ok(delays)
}

async fn set_timers(client: &Client, owners: u32, edits: Vec<TimerEdit>) -> Result<(), Failure> {
    let service = client.service();
    let mut change = Change::default();
    change.timers = edits;
    let set = |nth| service.change(name(nth), change.clone(), None).map_ok(drop);
    Ok(stream::iter(0..owners).map(set).buffer_unordered(IN_FLIGHT).try_collect().await?)
}

fn name(nth: u32) -> PlayerName {
    format!("owner-{nth}").parse().expect("letters and digits make a name")
}

fn timer(name: &str) -> world::TimerName {
    name.parse().expect("the benchmark's names are valid")
}
