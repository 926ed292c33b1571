//! Baselines ("floors") that no system can beat on this machine: an echo over the same transport, and an append and sync of the same bytes.

use generator::Failure;
use generator::common::log_floor;
use generator::common::log_floor::Batch;
use serde::Serialize;
use std::path::Path;
use std::time::Duration;
use transport::echo_baseline::echo_floor;

/// How long each floor is measured.
const TIME: Duration = Duration::from_secs(2);
/// The approximate size of a claim in the log.
const CLAIM_BYTES: usize = 100;

/// A floor at one depth.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Floor {
    /// Messages in flight, or records in one write.
    pub depth: usize,
    /// Messages or records per second.
    pub per_second: f64,
    /// The median of one round trip, or of one write and sync.
    pub p50_ms: f64,
    /// The 99th percentile of the same.
    pub p99_ms: f64,
}

/// Sends messages of 128 bytes over the nodes' own transport and back.
pub async fn echo(depth: usize) -> Result<Floor, Failure> {
    let report = echo_floor(depth, TIME).await?;
    let ms = |time: Duration| time.as_secs_f64() * 1e3;
    Ok(Floor { depth, per_second: report.per_second, p50_ms: ms(report.p50), p99_ms: ms(report.p99) })
}

/// Appends the bytes of `depth` claims to a log of our own in `parent` as one write, and syncs it.
pub fn append_sync(parent: &Path, depth: usize) -> Result<Floor, Failure> {
    let (per_second, latency) =
        log_floor::measure(parent, Batch { commands: depth, command_bytes: CLAIM_BYTES }, false, TIME)?;
    let ms = |quantile| latency.value_at_quantile(quantile) as f64 / 1e6;
    Ok(Floor { depth, per_second, p50_ms: ms(0.5), p99_ms: ms(0.99) })
}
