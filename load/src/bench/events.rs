//! The history service: how late events arrive, what the service costs, and what its queries cost as the players multiply.

use super::open_loop::OpenLoop;
use super::wait_until;
use crate::Failure;
use crate::bench::claims::{Claimants, Until, claim_fresh_land};
use crate::cli::EventsArgs;
use crate::cluster::{Cluster, Resources, Shape, icefarm};
use crate::common::fresh_land::FreshLand;
use crate::common::stats::{Distribution, figure};
use client::Client;
use harness::{Process, procfs};
use serde::Serialize;
use std::process::Command;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use wire::history::{Board, EventFilter, PageStart, Period};
use world::Rect;

const IN_FLIGHT: usize = 4_096;
const PER_CHUNK: u32 = 32;
const TIMEOUT: Duration = Duration::from_mins(10);
/// How often each query is timed.
const QUERIES: usize = 300;

#[derive(Debug, Serialize)]
struct Delivery {
    events_per_s: f64,
    /// From the time of a claim's slot until a consumer has its event.
    p50_ms: f64,
    p99_ms: f64,
    service_cores: f64,
    /// The mean of the nodes, each of which leads a third of the shards.
    node_cores: f64,
}

/// The median round trips through a node, in milliseconds, and the size of the service.
#[derive(Debug, Serialize)]
struct Queries {
    players: u64,
    top_ms: f64,
    around_ms: f64,
    player_ms: f64,
    inbox_ms: f64,
    area_ms: f64,
    resident_mb: f64,
    file_mb: f64,
}

pub async fn bench(args: &EventsArgs) -> Result<(), Failure> {
    let (cluster, client, mut land) = Cluster::launch(args.common.data.clone(), Shape::default()).await?;
    let (data, mut command) = (cluster.data().join("history"), Command::new(icefarm()?));
    command.arg("history").arg("--data").arg(&data).arg("--cluster").arg(cluster.profile_file());
    let service = Process::spawn("the history service", &mut command)?;
    let catch_up = async || {
        wait_until("the feed has caught up", TIMEOUT, async || Ok(client.history().synced().end().await.is_ok())).await
    };
    catch_up().await?;
    let (mut claimants, mut queries, mut claimed) = (Claimants::new(args.players), Vec::new(), 0);
    for players in [args.players / 1_000, args.players / 10, args.players].map(|players| players.max(1)) {
        claim_fresh_land(
            &client,
            &mut land,
            &claimants,
            PER_CHUNK,
            IN_FLIGHT,
            Until::Count((players - claimed).into()),
        )
        .await?;
        claimants.skip((players - claimed) as usize);
        claimed = players;
        catch_up().await?;
        let sizes = (procfs::memory_bytes(service.pid(), "VmRSS")?, data.join("events.redb").metadata()?.len());
        queries.push(time_queries(&client, &Claimants::new(players), sizes).await?);
    }
    let delivery = deliver(&client, (&mut land, &claimants), service.pid(), args).await?;
    drop(service);
    cluster.finish(client).await?;
    if args.common.json {
        say!("{}", serde_json::json!({ "delivery": delivery, "queries": queries }));
        return Ok(());
    }
    say!("  players  top ms  around  player   inbox    area  resident MB  file MB");
    for Queries { players, top_ms, around_ms, player_ms, inbox_ms, area_ms, resident_mb, file_mb } in queries {
        say!(
            "{players:9}{top_ms:8.2}{around_ms:8.2}{player_ms:8.2}{inbox_ms:8.2}{area_ms:8.2}{resident_mb:13.0}{file_mb:9.0}"
        );
    }
    let Delivery { events_per_s, p50_ms, p99_ms, service_cores, node_cores } = delivery;
    say!("{events_per_s:.0} events a second arrive after {p50_ms:.0} ms (p50) and {p99_ms:.0} ms (p99)");
    say!("the service takes {service_cores:.2} cores, a node {node_cores:.2}");
    Ok(())
}

async fn time_queries(client: &Client, players: &Claimants, (resident, file): (u64, u64)) -> Result<Queries, Failure> {
    let (history, player) = (client.history(), |nth: usize| players.nth(nth * 7_919));
    let oldest = history.events(EventFilter::default(), PageStart::Oldest, 1).await?.events;
    let area = Rect::new(oldest.first().and_then(|it| it.event.field).ok_or("the feed has no claim")?, 64, 32)?;
    let of_player = |nth| history.events(EventFilter::default().player(player(nth)), PageStart::Latest, 10);
    Ok(Queries {
        players: history.top(Board::Land, Period::AllTime, 1).await?.players,
        top_ms: median_ms(async |_| history.top(Board::Land, Period::AllTime, 10).await).await?,
        around_ms: median_ms(async |nth| history.around(player(nth), Board::Land, Period::ThisWeek, 10).await).await?,
        player_ms: median_ms(async |nth| of_player(nth).await).await?,
        inbox_ms: median_ms(async |nth| history.inbox(player(nth), None, 10).await).await?,
        area_ms: median_ms(async |_| history.area(area, None, 10).await).await?,
        resident_mb: figure(resident) / 1e6,
        file_mb: figure(file) / 1e6,
    })
}

async fn median_ms<T>(query: impl AsyncFn(usize) -> Result<T, client::Error>) -> Result<f64, Failure> {
    let mut times = Distribution::of_times();
    for nth in 0..QUERIES {
        let begun = Instant::now();
        query(nth).await?;
        times.note(begun.elapsed());
    }
    Ok(times.ms(0.5))
}

async fn deliver(
    client: &Client,
    (land, claimants): (&mut FreshLand, &Claimants),
    service: u32,
    args: &EventsArgs,
) -> Result<Delivery, Failure> {
    let start = PageStart::After(client.history().end().await?);
    let (mut events, mut delays) = (client.history().follow(EventFilter::default(), start), Distribution::of_times());
    let (nodes_before, service_before, begun) =
        (Resources::of(client).await?, procfs::cpu_seconds(service)?, Instant::now());
    let consume = async {
        while begun.elapsed() < Duration::from_secs(args.seconds) {
            let decided = Duration::from_millis(events.next().await?.time.0);
            delays.note(SystemTime::now().duration_since(UNIX_EPOCH)?.saturating_sub(decided));
        }
        Ok(())
    };
    OpenLoop::new(client, args.rate.into(), IN_FLIGHT).during(land, PER_CHUNK, claimants, consume).await?;
    let (nodes, seconds) = (Resources::of(client).await?, begun.elapsed().as_secs_f64());
    Ok(Delivery {
        events_per_s: figure(delays.histogram().len()) / seconds,
        p50_ms: delays.ms(0.5),
        p99_ms: delays.ms(0.99),
        service_cores: (procfs::cpu_seconds(service)? - service_before) / seconds,
        node_cores: (nodes.server_cpu() - nodes_before.server_cpu()) / figure(nodes.nodes.len() as u64) / seconds,
    })
}
