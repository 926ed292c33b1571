//! Measures viewers that watch busy land through one node's gateway: what they cost the node, and how late they see changes.

use super::args::ViewersArgs;
use super::fanout::Contestant;
use super::fanout::audience::{Audience, Seating};
use super::fanout::land::{Painter, Schedule};
use super::report::{Figures, figures};
use super::testbed::Testbed;
use generator::Failure;
use generator::cluster::{Resources, Shape};
use generator::common::stats::figure;
use generator::protocol::socket::PING;
use std::time::{Duration, Instant};

/// Measures the viewers and prints the result.
pub async fn bench(args: &ViewersArgs) -> Result<(), Failure> {
    let mut rows = Vec::new();
    for scale in [1, 2] {
        let view = (args.width * scale, args.height * scale);
        eprintln!("viewers: {} of {} x {} fields", args.viewers, view.0, view.1);
        // Each view gets a cluster of its own, because a process does not return memory that it has used.
        rows.push(measure(args, view).await?);
    }
    args.common.print(&Figures::List(rows))
}

async fn measure(args: &ViewersArgs, view: (u32, u32)) -> Result<Figures, Failure> {
    let data = args.common.data_of(&format!("{}x{}", view.0, view.1));
    let bed = Testbed::start(data, Shape::default()).await?;
    let painter = Painter::claim(&bed.client).await?;
    let http = bed.client.nodes().await?.into_iter().next().ok_or("a cluster without nodes")?.entry.http;

    let before = Resources::of(&bed.client).await?;
    let viewers = args.viewers.try_into()?;
    let seating = Seating { server: Contestant::Icefarm, host: &http, viewers, size: view, ping: PING };
    let audience = Audience::seat(seating).await?;
    let first = audience.take()?;
    let with = Resources::of(&bed.client).await?;
    let memory = |usage: &Resources| usage.nodes.first().map_or(0, |(_, bytes, _)| *bytes);
    let cpu = |usage: &Resources| usage.nodes.first().map_or(0.0, |(_, _, seconds)| *seconds);

    let time = Duration::from_secs(args.seconds);
    tokio::time::sleep(time).await;
    let idle = audience.take()?;
    let rested = Resources::of(&bed.client).await?;

    let delivered = delivery(&http).await?;
    let (changing, schedule) =
        (Instant::now(), Schedule { clock: audience.clock, rate: args.rate, seconds: args.seconds });
    painter.publish(schedule).await?;
    let busy = audience.take()?;
    let worked = Resources::of(&bed.client).await?;
    // A slow cluster answers the last changes long after they were due.
    let busy_s = changing.elapsed().as_secs_f64();
    let delivered = quantile(&delivered, &delivery(&http).await?, 0.99);
    audience.leave().await;
    bed.finish().await?;

    let (many, seconds) = (figure(args.viewers as u64), time.as_secs_f64());
    let idle_bytes_per_s = figure(idle.bytes) / many / seconds;
    let at_rest = idle_bytes_per_s * many * busy_s;
    Ok(figures!(
        view = format!("{}x{}", view.0, view.1),
        viewers = args.viewers,
        kib_per_viewer = figure(memory(&with).saturating_sub(memory(&before))) / 1024.0 / many,
        // What a viewer is sent at the beginning.
        first_kib = figure(first.bytes) / 1024.0 / many,
        idle_cores = (cpu(&rested) - cpu(&with)) / seconds,
        idle_bytes_per_s,
        changes_per_s = figure(schedule.changes()) / busy_s,
        seen_per_s = figure(busy.changes) / many / busy_s,
        busy_cores = (cpu(&worked) - cpu(&rested)) / busy_s,
        // Without the bytes that a viewer is sent even when nothing changes.
        bytes_per_change = (figure(busy.bytes) - at_rest) / figure(busy.changes.max(1)),
        // From the request, including the time until a majority has it, to its arrival at a viewer.
        p50_ms = busy.delay.ms(0.5),
        p99_ms = busy.delay.ms(0.99),
        // From applying a change to handing it to the network, rounded up to the histogram's next bound.
        delivered_p99_ms = delivered.map(|seconds| seconds * 1e3),
    ))
}

/// How many deliveries took at most a given number of seconds, by bound, as the node counts them.
async fn delivery(http: &str) -> Result<Vec<(f64, f64)>, Failure> {
    let buckets = generator::run::servers::by_label(http, "icefarm_gateway_delivery_seconds_bucket").await?;
    buckets.into_iter().map(|(bound, count)| Ok((bound.parse()?, count))).collect()
}

/// The smallest bound that this part of the deliveries between two measurements stayed within.
fn quantile(before: &[(f64, f64)], after: &[(f64, f64)], part: f64) -> Option<f64> {
    let since = |nth: usize| after[nth].1 - before.get(nth).map_or(0.0, |(_, count)| *count);
    let all = since(after.len().checked_sub(1)?);
    (0..after.len()).find(|nth| all > 0.0 && since(*nth) >= all * part).map(|nth| after[nth].0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quantile_covers_only_the_time_between_two_scrapes() {
        let before = [(0.01, 100.0), (0.03, 100.0), (f64::INFINITY, 100.0)];
        let after = [(0.01, 150.0), (0.03, 199.0), (f64::INFINITY, 200.0)];
        assert_eq!(quantile(&before, &after, 0.5), Some(0.01));
        assert_eq!(quantile(&before, &after, 0.99), Some(0.03));
        assert_eq!(quantile(&before, &before, 0.99), None);
    }
}
