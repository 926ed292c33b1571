//! `bench-gateway --sustain`: whether HTTP commands with idempotency keys hold their rate while the keys accumulate and expire.
//!
//! The players farm a fixed set of fields, so land does not add to the nodes' memory.
//!
//! The memory for each key and replica is the nodes' growth since the warm-up, divided by the commands of the last ten minutes and by three.
//! It includes whatever else has grown, so subtract the figure of a run with `--no-idempotency-key`.

use super::args::GatewayArgs;
use super::connection::Headers;
use super::measure::shape;
use super::players::{OPERATIONS_PER_REFUSAL, Played, Players};
use super::retries::{Checked, Retries};
use super::workload::{Operation, Path, Workload};
use crate::bench::drive::Until;
use crate::bench::report::Figures;
use crate::bench::testbed::Testbed;
use generator::cluster::Cluster;
use generator::common::stats::{Summary, figure};
use generator::{Failure, Missed};
use harness::procfs;
use serde::Serialize;
use std::time::{Duration, Instant};

/// For how many seconds the cluster must remember a key.
const KEY_LIFETIME_S: f64 = 600.0;
/// The commands of each interval that are retried.
const SAMPLES: usize = 32;
/// The rate holds if no interval falls below this share of the first one's.
const MIN_RATE_KEPT: f64 = 0.9;

/// Plays whole intervals for at least `time`, and prints each one.
pub async fn bench(args: &GatewayArgs, program: &std::path::Path, time: Duration) -> Result<(), Failure> {
    let print = |interval: &Interval| eprintln!("{}", Figures::of(interval).line());
    let (headers, step) = (args.headers(), Duration::from_secs(args.interval));
    let shape = shape(Workload::Players(Path::Http, Operation::Farm), program);
    let replicas = shape.voters;
    let bed = Testbed::start(args.common.data.clone(), shape).await?;

    // Buffers and caches grow during a warm-up without keys, so that they are not charged to the keys.
    let keyless = Headers { idempotency_key: false, ..headers };
    let mut players = Players::enter(&bed, args.players, Path::Http, Operation::Farm, keyless).await?;
    let played = players.play_at(Some(args.rate), Until::Time(step)).await?;
    let warm_up = Interval::new(Duration::ZERO, &played, &bed.cluster)?;
    print(&warm_up);
    players.set_headers(headers);

    let mut retries = Retries::new(bed.client.known_nodes().iter().map(|node| node.http.clone()).collect());
    let (begin, mut left, mut intervals) = (Instant::now(), time.max(step), Vec::new());
    while !left.is_zero() {
        if headers.idempotency_key {
            retries.schedule(players.sample(SAMPLES).await?, left)?;
        }
        let played = tokio::select! {
            played = players.play_at(Some(args.rate), Until::Time(step)) => played?,
            Err(failure) = retries.finish() => return Err(failure),
        };

        let interval = Interval::new(begin.elapsed(), &played, &bed.cluster)?;
        print(&interval);
        intervals.push(interval);
        left = left.saturating_sub(step);
    }

    let report = Report::new(warm_up, intervals, replicas, retries.finish().await?);
    bed.discard().await?;
    args.common.print(&Figures::of(&report))?;
    if headers.idempotency_key && report.retried.keys == 0 {
        return Err(Missed("no key was checked, because all sampled commands were refused".to_owned()).into());
    }
    Ok(report.verdict()?)
}

#[derive(Debug, Serialize)]
struct Interval {
    /// When it ended, from the end of the warm-up.
    until_s: f64,
    #[serde(flatten)]
    summary: Summary,
    succeeded: u64,
    refused: u64,
    first_refusal: Option<String>,
    /// Of each node, at the end.
    resident_mb: Vec<f64>,
}

impl Interval {
    fn new(until: Duration, played: &Played, cluster: &Cluster) -> Result<Self, Failure> {
        let resident = |node| Ok(figure(procfs::memory_bytes(cluster.pid(node)?, "VmRSS")?) / 1e6);
        Ok(Self {
            until_s: until.as_secs_f64(),
            summary: played.summary(),
            succeeded: played.succeeded(),
            refused: played.refused(),
            first_refusal: played.first_refusal().map(str::to_owned),
            resident_mb: cluster.nodes().map(resident).collect::<Result<_, Failure>>()?,
        })
    }
}

#[derive(Debug, Serialize)]
struct Report {
    warm_up: Interval,
    intervals: Vec<Interval>,
    /// The slowest interval's rate divided by the first one's.
    rate_kept: f64,
    /// The commands that succeeded within a key's lifetime before the end.
    remembered_keys: f64,
    bytes_per_key_and_replica: f64,
    retried: Checked,
}

impl Report {
    fn new(warm_up: Interval, intervals: Vec<Interval>, replicas: u32, retried: Checked) -> Self {
        let (first, last) = (intervals.first().unwrap_or(&warm_up), intervals.last().unwrap_or(&warm_up));
        let slowest = intervals.iter().map(|interval| interval.summary.per_s).fold(f64::INFINITY, f64::min);
        let rate_kept = slowest / first.summary.per_s;

        // The interval in which the oldest key was sent counts in part.
        let remembered = |interval: &Interval| {
            let seconds = interval.until_s - (last.until_s - KEY_LIFETIME_S);
            (seconds * interval.summary.per_s).clamp(0.0, figure(interval.succeeded))
        };
        let remembered_keys = intervals.iter().map(remembered).sum::<f64>().round();
        let grown_mb = last.resident_mb.iter().sum::<f64>() - warm_up.resident_mb.iter().sum::<f64>();
        let bytes_per_key_and_replica = grown_mb * 1e6 / remembered_keys.max(1.0) / f64::from(replicas);

        Self { warm_up, intervals, rate_kept, remembered_keys, bytes_per_key_and_replica, retried }
    }

    fn verdict(&self) -> Result<(), Missed> {
        for Interval { until_s, succeeded, refused, first_refusal, .. } in &self.intervals {
            if let Some(first) = first_refusal
                && refused * OPERATIONS_PER_REFUSAL > succeeded + refused
            {
                return Err(Missed(format!(
                    "{refused} refusals in the interval to {until_s:.0} s; the first: {first}"
                )));
            }
        }
        if self.rate_kept < MIN_RATE_KEPT {
            return Err(Missed(format!("the rate fell to {:.2} of the first interval's", self.rate_kept)));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 15 minutes at 1,000 commands a second, except for the second one. Each node grows by 60 MB.
    fn report(second_rate: u64, refused: u64) -> Report {
        let minute = |nth: u32| {
            let (rate, refused) = if nth == 2 { (second_rate, refused) } else { (1_000, 0) };
            Interval {
                until_s: f64::from(nth * 60),
                summary: Summary { per_s: figure(rate), p50_ms: 1.0, p99_ms: 2.0 },
                succeeded: rate * 60,
                refused,
                first_refusal: (refused > 0).then(String::new),
                resident_mb: vec![f64::from(100 + nth * 4); 3],
            }
        };
        Report::new(minute(0), (1..=15).map(minute).collect(), 3, Checked::default())
    }

    #[test]
    fn memory_is_divided_by_the_keys_of_the_last_ten_minutes() {
        let report = report(1_000, 0);
        assert_eq!((report.remembered_keys, report.bytes_per_key_and_replica), (600_000.0, 100.0));
    }

    #[test]
    fn one_bad_interval_fails_the_run() {
        assert!(report(950, 50).verdict().is_ok());
        assert!(report(850, 0).verdict().is_err());
        assert!(report(1_000, 70).verdict().is_err());
    }
}
