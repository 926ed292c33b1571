//! The report of `bench-claims`, as a table and as JSON.

use crate::bench::claims::{Outcomes, wire_bytes};
use crate::bench::floors::Floor;
use crate::bench::table::Table;
use generator::cluster::Resources;
use serde::Serialize;
use std::fmt;

/// One run of the closed loop.
#[derive(Debug, Serialize)]
pub struct Run {
    players: u32,
    in_flight: usize,
    per_chunk: u32,
    claims_per_s: f64,
    p50_ms: f64,
    p99_ms: f64,
    p999_ms: f64,
    cpu_s_per_1000: Cpu,
    syncs_per_claim: f64,
    log_bytes_per_claim: f64,
    resident_mb: Vec<f64>,
}

#[derive(Debug, Serialize)]
struct Cpu {
    servers: f64,
    client: f64,
}

impl Run {
    /// Computes a run from the counters before and after it. (Usage covers the warm-up too, so it is divided by all claims.)
    pub fn new(
        players: u32,
        in_flight: usize,
        per_chunk: u32,
        outcome: &Outcomes,
        before: &Resources,
        after: &Resources,
    ) -> Self {
        let all = outcome.all_claims.max(1) as f64;
        Self {
            players,
            in_flight,
            per_chunk,
            claims_per_s: outcome.per_s(),
            p50_ms: outcome.latency.ms(0.5),
            p99_ms: outcome.latency.ms(0.99),
            p999_ms: outcome.latency.ms(0.999),
            cpu_s_per_1000: Cpu {
                servers: (after.server_cpu() - before.server_cpu()) * 1e3 / all,
                client: (after.client_cpu - before.client_cpu) * 1e3 / all,
            },
            syncs_per_claim: after.syncs.saturating_sub(before.syncs) as f64 / all,
            log_bytes_per_claim: after.log_bytes.saturating_sub(before.log_bytes) as f64
                / all
                / after.nodes.len().max(1) as f64,
            resident_mb: after.nodes.iter().map(|(_, bytes, _)| *bytes as f64 / 1e6).collect(),
        }
    }
}

/// All results of one `bench-claims`.
#[derive(Debug, Serialize)]
pub struct ClaimsReport {
    claims: Vec<Run>,
    echo: Vec<Floor>,
    append_sync: Vec<Floor>,
    request_bytes: usize,
    /// The median latency of one claim at a time, relative to the medians of one echo and one sync.
    one_at_a_time_over_floor: Option<f64>,
    /// The fraction of this machine's CPU that other programs used in the meantime, 0 to 1.
    others_cpu: f64,
}

/// If other programs use more of the CPU than this, waiting for the scheduler distorts what is measured.
const QUIET: f64 = 0.1;

impl ClaimsReport {
    /// Builds the report.
    pub fn new(claims: Vec<Run>, echo: Vec<Floor>, append_sync: Vec<Floor>, others_cpu: f64) -> Self {
        let one = claims.iter().find(|run| run.in_flight == 1).map(|run| run.p50_ms);
        let floor = |floors: &[Floor]| floors.iter().find(|floor| floor.depth == 1).map(|floor| floor.p50_ms);
        let one_at_a_time_over_floor = match (one, floor(&echo), floor(&append_sync)) {
            (Some(one), Some(echo), Some(sync)) => Some(one / (echo + sync)),
            _ => None,
        };
        Self { claims, echo, append_sync, request_bytes: wire_bytes(), one_at_a_time_over_floor, others_cpu }
    }
}

impl fmt::Display for ClaimsReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "durable claims, three node processes, one client process, TLS")?;
        let mut table = Table::new([
            "players",
            "in flight",
            "per chunk",
            "claims/s",
            "p50 ms",
            "p99 ms",
            "p99.9 ms",
            "CPU s/1000",
            "client",
            "syncs/claim",
            "log B",
            "MB/node",
        ]);
        for run in &self.claims {
            let memory = run.resident_mb.iter().copied().fold(0.0, f64::max);
            let load = [run.in_flight.to_string(), run.per_chunk.to_string(), format!("{:.0}", run.claims_per_s)];
            let times = [run.p50_ms, run.p99_ms, run.p999_ms].map(|ms| format!("{ms:.2}"));
            let costs = [run.cpu_s_per_1000.servers, run.cpu_s_per_1000.client, run.syncs_per_claim]
                .map(|it| format!("{it:.4}"));
            let sizes = [run.log_bytes_per_claim, memory].map(|size| format!("{size:.0}"));
            table.row(run.players, load.into_iter().chain(times).chain(costs).chain(sizes));
        }
        writeln!(f, "{table}")?;

        writeln!(
            f,
            "a claim's request has {} bytes; log B: bytes written to one node's log for each claim",
            self.request_bytes
        )?;
        for (title, floors) in
            [("coalesced QUIC echo, 128 B", &self.echo), ("append + sync, 100 B each", &self.append_sync)]
        {
            writeln!(f, "\n{title}")?;
            for floor in floors {
                writeln!(
                    f,
                    "{:>9} {:>20.0}/s {:>8.3} {:>8.3}",
                    floor.depth, floor.per_second, floor.p50_ms, floor.p99_ms
                )?;
            }
        }
        if let Some(ratio) = self.one_at_a_time_over_floor {
            writeln!(f, "\none claim at a time: its p50 is {ratio:.2} times that of (one echo + one sync)")?;
        }
        let others = self.others_cpu * 1e2;
        writeln!(f, "other programs used {others:.0} % of this machine's CPU meanwhile")?;
        if self.others_cpu > QUIET {
            writeln!(
                f,
                "that is too much: floors and latencies are mostly waiting for a turn; measure again when it is quiet"
            )?;
        }
        Ok(())
    }
}
