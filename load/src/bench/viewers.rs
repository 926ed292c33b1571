//! Measures viewers that watch busy land through one node's gateway: what they cost the node, and how late they see changes.
//!
//! The land is 512 × 512 fields, and one player owns 64 of them in every chunk. A fixed number of these get a new price each second. The
//! price is the moment at which it was requested, so a viewer that receives it knows how long that took.

use crate::bench::claims::{check_claimed, claim};
use crate::cli::ViewersArgs;
use crate::cluster::{Cluster, Resources, Shape};
use crate::common::stats::figure;
use crate::protocol::frames::{Frame, Land};
use crate::protocol::socket::{Message as ToGateway, PING, encoded};
use crate::{Failure, NoAnswer, closed_loop};
use client::Client;
use futures_util::{SinkExt, StreamExt};
use hdrhistogram::Histogram;
use serde::Serialize;
use std::cell::RefCell;
use std::fmt;
use std::rc::Rc;
use std::time::{Duration, Instant};
use tokio::task::{JoinSet, LocalSet};
use tokio::time::{MissedTickBehavior, interval};
use tokio_tungstenite::tungstenite::{Error as Refused, Message};
use world::{Acorns, ChunkId, Command, FieldId, PlayerName};

/// The number of chunks along each side of the land.
const CHUNKS: u32 = 8;
/// The chunk in its north-west corner.
const FROM: (u32, u32) = (480, 124);
/// The number of fields owned in each chunk: the most that one player may have.
const OWNED: usize = 64;
/// A price counts tenths of milliseconds, and wraps around at this value.
const TIMESTAMP_PERIOD: u64 = 1_000_000;
/// The number of viewers that connect at a time.
const CONNECT_BATCH: usize = 64;
/// How long a viewer waits before it tries again when the gateway refuses it because of the rate limit.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// What all viewers have received since the last measurement.
#[derive(Debug)]
struct Received {
    begun: Instant,
    bytes: u64,
    /// Changes, counted once for each viewer that received them.
    changes: u64,
    /// From the request to its arrival at a viewer, in tenths of milliseconds.
    late: Histogram<u64>,
    problem: Option<String>,
}

#[derive(Debug, Serialize)]
struct Row {
    view: String,
    viewers: usize,
    /// The node's memory per viewer.
    kib_per_viewer: f64,
    /// The size of what a viewer is sent at the beginning.
    first_kib: f64,
    /// The CPU of the node while nothing changes, in cores.
    idle_cores: f64,
    /// The bytes that a viewer is sent per second while nothing changes.
    idle_bytes_per_s: f64,
    /// The changes per second, and how many of them a viewer sees.
    changes_per_s: f64,
    seen_per_s: f64,
    /// The CPU of the node during the changes, in cores.
    busy_cores: f64,
    /// The bytes per change that a viewer sees, without those that it is sent even when nothing changes.
    bytes_per_change: f64,
    /// From the request, including the time until a majority has it, to its arrival at a viewer.
    p50_ms: f64,
    p99_ms: f64,
    /// From applying a change on the node to handing it to the network: 99 of 100 took at most this long (rounded up to the histogram's
    /// next bound).
    delivered_p99_ms: Option<f64>,
}

/// Measures the viewers and prints the result.
pub async fn bench(args: &ViewersArgs) -> Result<(), Failure> {
    let mut rows = Vec::new();
    for scale in [1, 2] {
        let view = (args.width * scale, args.height * scale);
        eprintln!("viewers: {} of {} x {} fields", args.viewers, view.0, view.1);
        // Each view gets a cluster of its own, because a process does not return memory that it has used.
        rows.push(LocalSet::new().run_until(measure(args, view)).await?);
    }
    if args.common.json {
        say!("{}", serde_json::to_string(&rows)?);
    } else {
        print(&rows);
    }
    Ok(())
}

async fn measure(args: &ViewersArgs, view: (u32, u32)) -> Result<Row, Failure> {
    let data = args.common.data.as_ref().map(|data| data.join(format!("{}x{}", view.0, view.1)));
    let (cluster, client, _) = Cluster::launch(data, Shape::default()).await?;
    let (player, fields) = claim_land(&client).await?;
    let http = client.nodes().await?.into_iter().next().ok_or("a cluster without nodes")?.entry.http;
    let received = Rc::new(RefCell::new(Received::new(Instant::now())?));
    let before = Resources::of(&client).await?;
    let mut viewers = JoinSet::new();
    for first in (0..args.viewers).step_by(CONNECT_BATCH) {
        let many = CONNECT_BATCH.min(args.viewers - first);
        let mut coming = JoinSet::new();
        for nth in first..first + many {
            coming.spawn_local(open(http.clone(), nth, view));
        }
        while let Some(socket) = coming.join_next().await {
            viewers.spawn_local(watch(socket??, received.clone()));
        }
    }
    wait_first_views(&received, args.viewers).await?;
    let first = take(&received)?;
    let with = Resources::of(&client).await?;
    let memory = |usage: &Resources| usage.nodes.first().map_or(0, |(_, bytes, _)| *bytes);
    let cpu = |usage: &Resources| usage.nodes.first().map_or(0.0, |(_, _, seconds)| *seconds);

    let time = Duration::from_secs(args.seconds);
    tokio::time::sleep(time).await;
    let idle = take(&received)?;
    let rested = Resources::of(&client).await?;

    let delivered = delivery(&http).await?;
    let (changing, begun) = (Instant::now(), received.borrow().begun);
    let changed = change(&client, player, &fields, args.rate, time, begun).await?;
    let busy = take(&received)?;
    let worked = Resources::of(&client).await?;
    // A slow cluster answers the last changes long after they were due.
    let busy_s = changing.elapsed().as_secs_f64();
    let delivered = quantile(&delivered, &delivery(&http).await?, 0.99);
    viewers.shutdown().await;
    cluster.finish(client).await?;

    let (many, seconds) = (figure(args.viewers as u64), time.as_secs_f64());
    let idle_bytes_per_s = figure(idle.bytes) / many / seconds;
    let at_rest = idle_bytes_per_s * many * busy_s;
    Ok(Row {
        view: format!("{}x{}", view.0, view.1),
        viewers: args.viewers,
        kib_per_viewer: figure(memory(&with).saturating_sub(memory(&before))) / 1024.0 / many,
        first_kib: figure(first.bytes) / 1024.0 / many,
        idle_cores: (cpu(&rested) - cpu(&with)) / seconds,
        idle_bytes_per_s,
        changes_per_s: figure(changed) / busy_s,
        seen_per_s: figure(busy.changes) / many / busy_s,
        busy_cores: (cpu(&worked) - cpu(&rested)) / busy_s,
        bytes_per_change: (figure(busy.bytes) - at_rest) / figure(busy.changes.max(1)),
        p50_ms: figure(busy.late.value_at_quantile(0.5)) / 10.0,
        p99_ms: figure(busy.late.value_at_quantile(0.99)) / 10.0,
        delivered_p99_ms: delivered.map(|seconds| seconds * 1e3),
    })
}

/// Has one player claim fields all over the land.
async fn claim_land(client: &Client) -> Result<(PlayerName, Vec<FieldId>), Failure> {
    let player: PlayerName = "painter".parse()?;
    client.player(player.as_str())?.submit(Command::Register).await?;
    let mut fields = Vec::new();
    for (cx, cy) in (0..CHUNKS * CHUNKS).map(|nth| (FROM.0 + nth % CHUNKS, FROM.1 + nth / CHUNKS)) {
        let chunk = ChunkId::new(cx, cy)?;
        let here = (0..4_096).filter_map(|offset| chunk.field(offset));
        fields.extend(here.filter(|field| client.terrain().at(*field).claimable()).step_by(13).take(OWNED));
    }
    let claims = fields.iter().map(|field| (claim(player, *field), *field));
    closed_loop::run(client, 256, claims, |field, success, _| check_claimed(player, field, success)).await?;
    Ok((player, fields))
}

/// A viewer's socket, after it has sent the view that it wants.
type Socket = tokio_tungstenite::WebSocketStream<tokio::net::TcpStream>;

async fn open(http: String, nth: usize, (w, h): (u32, u32)) -> Result<Socket, String> {
    let words = |error: &dyn fmt::Display| format!("viewer {nth} of {http}: {error}");
    let mut socket = loop {
        let stream = tokio::net::TcpStream::connect(&http).await.map_err(|error| words(&error))?;
        stream.set_nodelay(true).map_err(|error| words(&error))?;
        match tokio_tungstenite::client_async(format!("ws://{http}/v1/ws"), stream).await {
            Ok((socket, _)) => break socket,
            // All viewers share one address, and a gateway limits how often it accepts a new connection from one address.
            Err(Refused::Http(answer)) if answer.status().as_u16() == 429 => tokio::time::sleep(RETRY_INTERVAL).await,
            Err(error) => return Err(words(&error)),
        }
    };
    // The views are spread evenly over the land and lie entirely within it.
    let place = u32::try_from(nth).unwrap_or(u32::MAX);
    let (free_x, free_y) = (CHUNKS * 64 - w.min(CHUNKS * 64 - 1), CHUNKS * 64 - h.min(CHUNKS * 64 - 1));
    let (dx, dy) = (place.wrapping_mul(7_919) % free_x, place.wrapping_mul(104_729) % free_y);
    let hello = ToGateway::Hello {
        protocol: 1,
        client: format!("viewer-{nth:012}"),
        token: None,
        follows: &[],
        resumes: false,
    };
    let look = ToGateway::Look {
        id: 1,
        level: 0,
        x: FROM.0 * 64 + dx,
        y: FROM.1 * 64 + dy,
        w,
        h,
        read: None,
        have: Vec::new(),
    };
    for message in [hello, look] {
        socket.send(encoded(&message)).await.map_err(|error| words(&error))?;
    }
    Ok(socket)
}

/// Reads messages until the socket ends.
async fn watch(socket: Socket, received: Rc<RefCell<Received>>) {
    let (mut out, mut coming) = socket.split();
    let mut ping = interval(PING);
    ping.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let message = tokio::select! {
            message = coming.next() => message,
            _ = ping.tick() => {
                if out.send(encoded(&ToGateway::Ping { id: 1 })).await.is_err() {
                    return;
                }
                continue;
            }
        };
        let mut received = received.borrow_mut();
        match message {
            Some(Ok(Message::Binary(bytes))) => {
                let now = received.begun.elapsed();
                received.bytes += bytes.len() as u64;
                // Maps are control messages; lists are frames.
                if bytes.first().is_some_and(|first| first & 0xf0 == 0x90 || matches!(first, 0xdc | 0xdd)) {
                    match rmp_serde::from_slice::<Vec<Frame>>(&bytes) {
                        Ok(frames) => frames.iter().for_each(|frame| received.note(frame, now)),
                        Err(error) => received.problem = Some(format!("a frame cannot be read: {error}")),
                    }
                }
            }
            Some(Ok(Message::Close(why))) => received.problem = Some(format!("a viewer was sent away: {why:?}")),
            Some(Ok(_)) => {}
            Some(Err(error)) => received.problem = Some(format!("a viewer lost its connection: {error}")),
            None => return,
        }
    }
}

impl Received {
    fn new(begun: Instant) -> Result<Self, Failure> {
        Ok(Self { begun, bytes: 0, changes: 0, late: Histogram::new(3)?, problem: None })
    }

    fn note(&mut self, frame: &Frame, now: Duration) {
        let Frame::Land(Land { whole: false, rows, .. }) = frame else { return };
        let now = u64::try_from(now.as_micros() / 100).unwrap_or(u64::MAX) % TIMESTAMP_PERIOD;
        for price in rows.iter().filter_map(|row| row.price) {
            self.changes += 1;
            self.late.saturating_record((now + TIMESTAMP_PERIOD - price) % TIMESTAMP_PERIOD);
        }
    }
}

/// Waits until the viewers have received their first view.
async fn wait_first_views(received: &Rc<RefCell<Received>>, viewers: usize) -> Result<(), Failure> {
    let mut before = 0;
    let few = (4 << 20).max(viewers as u64 * 2_048);
    loop {
        tokio::time::sleep(Duration::from_secs(2)).await;
        let bytes = received.borrow().bytes;
        let problem = received.borrow().problem.clone();
        if let Some(problem) = problem {
            return Err(NoAnswer(problem).into());
        }
        // Updates about how fresh the land is keep coming, but they are small.
        if bytes - before < few {
            return Ok(());
        }
        before = bytes;
    }
}

/// Takes what has been received so far and starts counting from zero.
fn take(received: &Rc<RefCell<Received>>) -> Result<Received, Failure> {
    let mut now = received.borrow_mut();
    if let Some(problem) = &now.problem {
        return Err(NoAnswer(problem.clone()).into());
    }
    let fresh = Received::new(now.begun)?;
    Ok(std::mem::replace(&mut *now, fresh))
}

/// Gives fields new prices at `rate` per second for `time`; returns how many there were.
async fn change(
    client: &Client,
    player: PlayerName,
    fields: &[FieldId],
    rate: u32,
    time: Duration,
    begun: Instant,
) -> Result<u64, Failure> {
    let mut due = interval(Duration::from_secs(1) / rate.max(1));
    due.set_missed_tick_behavior(MissedTickBehavior::Burst);
    let end = Instant::now() + time;
    let mut under_way = JoinSet::new();
    let mut done = 0;
    for nth in 0.. {
        let asked = due.tick().await.into_std();
        if Instant::now() >= end {
            break;
        }
        // Coprime to the number of fields, so that neighbours do not change together.
        let field = fields[nth * 1_237 % fields.len()];
        let client = client.clone();
        under_way.spawn_local(async move {
            // From when the change was due: this process may be late.
            let price = u64::try_from((asked - begun).as_micros() / 100).unwrap_or(0) % TIMESTAMP_PERIOD;
            client.player(player.as_str())?.submit(Command::Offer { field, price: Some(Acorns(price)) }).await
        });
        while let Some(answer) = under_way.try_join_next() {
            answer??;
            done += 1;
        }
    }
    while let Some(answer) = under_way.join_next().await {
        answer??;
        done += 1;
    }
    Ok(done)
}

/// How many deliveries took at most a given number of seconds, by bound, as the node counts them.
async fn delivery(http: &str) -> Result<Vec<(f64, u64)>, Failure> {
    let page = crate::run::servers::page(http).await?;
    let buckets = page.lines().filter_map(|line| line.strip_prefix("icefarm_gateway_delivery_seconds_bucket{le=\""));
    let bucket = |line: &str| {
        let (bound, count) = line.split_once("\"} ")?;
        Some((if bound == "+Inf" { f64::INFINITY } else { bound.parse().ok()? }, count.parse().ok()?))
    };
    Ok(buckets.filter_map(bucket).collect())
}

/// The smallest bound that this part of the deliveries between two measurements stayed within.
fn quantile(before: &[(f64, u64)], after: &[(f64, u64)], part: f64) -> Option<f64> {
    let since = |bound: f64, count: u64| {
        let old = before.iter().find(|(known, _)| known.total_cmp(&bound).is_eq()).map_or(0, |(_, count)| *count);
        count.saturating_sub(old)
    };
    let all = after.last().map(|(bound, count)| since(*bound, *count))?;
    let enough = figure(all) * part;
    after.iter().find(|(bound, count)| all > 0 && figure(since(*bound, *count)) >= enough).map(|(bound, _)| *bound)
}

fn print(rows: &[Row]) {
    say!("viewers of one node's gateway, over 512 x 512 fields");
    for row in rows {
        say!("");
        say!("{} viewers, {} fields each", row.viewers, row.view);
        say!("  memory of the node              {:>9.1} KiB a viewer", row.kib_per_viewer);
        say!("  sent to begin with              {:>9.1} KiB a viewer", row.first_kib);
        say!(
            "  while nothing changes           {:>9.2} cores, {:.0} bytes/s a viewer",
            row.idle_cores,
            row.idle_bytes_per_s
        );
        say!(
            "  with {:>5.0} changes/s            {:>9.2} cores, a viewer sees {:.1} of them a second, {:.0} bytes each",
            row.changes_per_s,
            row.busy_cores,
            row.seen_per_s,
            row.bytes_per_change
        );
        say!("  from asked for to seen          {:>9.1} ms (median), {:.1} ms (p99)", row.p50_ms, row.p99_ms);
        if let Some(ms) = row.delivered_p99_ms {
            say!("  from applied to the network     {ms:>9.1} ms at most (p99)");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quantile_covers_only_the_time_between_two_scrapes() {
        let before = [(0.01, 100), (0.03, 100), (f64::INFINITY, 100)];
        let after = [(0.01, 150), (0.03, 199), (f64::INFINITY, 200)];
        assert_eq!(quantile(&before, &after, 0.5), Some(0.01));
        assert_eq!(quantile(&before, &after, 0.99), Some(0.03));
        assert_eq!(quantile(&before, &before, 0.99), None);
    }
}
