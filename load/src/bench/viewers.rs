//! Measures viewers that watch busy land through one node's gateway: what they cost the node, and how late they see changes.

use super::fanout::Contestant;
use super::fanout::audience::{Audience, Seating};
use super::fanout::land::{Painter, Schedule};
use crate::bench::args::ViewersArgs;
use generator::cluster::{Cluster, Resources, Shape};
use generator::common::stats::figure;
use generator::protocol::socket::PING;
use generator::{Failure, say};
use serde::Serialize;
use std::time::{Duration, Instant};
use tokio::task::LocalSet;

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
    let painter = Painter::claim(&client).await?;
    let http = client.nodes().await?.into_iter().next().ok_or("a cluster without nodes")?.entry.http;

    let before = Resources::of(&client).await?;
    let viewers = args.viewers.try_into()?;
    let seating = Seating { server: Contestant::Icefarm, host: &http, viewers, size: view, ping: PING };
    let audience = Audience::seat(seating).await?;
    let first = audience.take()?;
    let with = Resources::of(&client).await?;
    let memory = |usage: &Resources| usage.nodes.first().map_or(0, |(_, bytes, _)| *bytes);
    let cpu = |usage: &Resources| usage.nodes.first().map_or(0.0, |(_, _, seconds)| *seconds);

    let time = Duration::from_secs(args.seconds);
    tokio::time::sleep(time).await;
    let idle = audience.take()?;
    let rested = Resources::of(&client).await?;

    let delivered = delivery(&http).await?;
    let (changing, schedule) =
        (Instant::now(), Schedule { clock: audience.clock, rate: args.rate, seconds: args.seconds });
    painter.publish(schedule).await?;
    let busy = audience.take()?;
    let worked = Resources::of(&client).await?;
    // A slow cluster answers the last changes long after they were due.
    let busy_s = changing.elapsed().as_secs_f64();
    let delivered = quantile(&delivered, &delivery(&http).await?, 0.99);
    audience.leave().await;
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
        changes_per_s: figure(schedule.changes()) / busy_s,
        seen_per_s: figure(busy.changes) / many / busy_s,
        busy_cores: (cpu(&worked) - cpu(&rested)) / busy_s,
        bytes_per_change: (figure(busy.bytes) - at_rest) / figure(busy.changes.max(1)),
        p50_ms: busy.delay.ms(0.5),
        p99_ms: busy.delay.ms(0.99),
        delivered_p99_ms: delivered.map(|seconds| seconds * 1e3),
    })
}

/// How many deliveries took at most a given number of seconds, by bound, as the node counts them.
async fn delivery(http: &str) -> Result<Vec<(f64, u64)>, Failure> {
    let page = generator::run::servers::page(http).await?;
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
