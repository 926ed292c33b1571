//! The figures of the race, as JSON and as a Markdown table.

use super::land::GROUPS;
use super::measure::Run;
use super::{Contestant, FanoutArgs};
use crate::bench::table::Table;
use generator::common::stats::{figure, median};
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;

struct Row {
    /// The name in JSON, and the one in the table.
    key: &'static str,
    title: &'static str,
    decimals: usize,
    of: fn(&Run) -> f64,
}

const fn row(key: &'static str, title: &'static str, decimals: usize, of: fn(&Run) -> f64) -> Row {
    Row { key, title, decimals, of }
}

/// Less is better, and we are compared with the peers.
const COSTS: &[Row] = &[
    row("cpu_us_per_change", "CPU for a delivered change, µs", 2, |run| per_change(run, run.busy.server * 1e6)),
    row("cpu_us_per_message", "CPU for a WebSocket message with changes, µs", 2, |run| {
        run.busy.server * 1e6 / figure(run.received.change_messages)
    }),
    row("idle_cores", "cores at rest", 3, |run| run.idle.server / run.idle.elapsed),
    row("bytes_per_socket", "memory for a socket, bytes", 0, |run| {
        (figure(run.loaded_bytes) - figure(run.empty_bytes)) / f64::from(run.sockets)
    }),
    row("memory_mb", "memory in all, MB", 1, |run| figure(run.loaded_bytes) / 1e6),
    row("p50_ms", "delay p50, ms", 1, |run| run.received.delay.ms(0.5)),
    row("p99_ms", "delay p99, ms", 1, |run| run.received.delay.ms(0.99)),
];

const CONTEXT: &[Row] = &[
    row("delivered_share", "delivered share", 4, |run| figure(run.received.changes) / figure(run.expected)),
    row("changes", "delivered changes", 0, |run| figure(run.received.changes)),
    row("change_messages", "WebSocket messages with changes", 0, |run| figure(run.received.change_messages)),
    row("messages", "all WebSocket messages", 0, |run| figure(run.received.messages)),
    row("bytes_per_change", "bytes for a change", 1, |run| per_change(run, figure(run.received.change_bytes))),
    row("busy_cores", "cores with changes", 3, |run| run.busy.server / run.busy.elapsed),
    row("nodes_idle_cores", "nodes' cores at rest", 3, |run| run.idle.nodes / run.idle.elapsed),
    row("nodes_busy_cores", "nodes' cores with changes", 3, |run| run.busy.nodes / run.busy.elapsed),
    row("generator_cores", "generator's cores", 3, |run| run.busy.generator / run.busy.elapsed),
];

fn per_change(run: &Run, total: f64) -> f64 {
    total / figure(run.received.changes)
}

/// A value for the key of each row.
type Figures = BTreeMap<&'static str, f64>;

#[derive(Debug, Serialize)]
struct Results {
    median: Figures,
    rounds: Vec<Figures>,
}

#[derive(Debug, Serialize)]
pub struct Report {
    sockets: u32,
    view: (u32, u32),
    groups: u32,
    rate: u32,
    contestants: BTreeMap<Contestant, Results>,
    /// Our median of each cost to the lowest of the peers; missing if that is too small to measure.
    ratios: Figures,
}

impl Report {
    pub fn new(args: &FanoutArgs, runs: BTreeMap<Contestant, Vec<Run>>) -> Self {
        let rows = || COSTS.iter().chain(CONTEXT);
        let results = |runs: &[Run]| Results {
            median: rows().map(|row| (row.key, median(runs.iter().map(row.of)))).collect(),
            rounds: runs.iter().map(|run| rows().map(|row| (row.key, (row.of)(run))).collect()).collect(),
        };
        let contestants: BTreeMap<_, _> = runs.into_iter().map(|(who, runs)| (who, results(&runs))).collect();

        let ratio = |row: &Row| {
            let peers = contestants.iter().filter(|(who, _)| **who != Contestant::Icefarm);
            let best = peers.map(|(_, results)| results.median[row.key]).reduce(f64::min).filter(|best| *best > 0.0)?;
            Some((row.key, contestants.get(&Contestant::Icefarm)?.median[row.key] / best))
        };
        let (view, ratios) = ((args.width, args.height), COSTS.iter().filter_map(ratio).collect());
        Self { sockets: args.sockets, view, groups: GROUPS, rate: args.rate, contestants, ratios }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { sockets, view: (w, h), groups, rate, contestants, ratios } = self;
        let names: Vec<_> = contestants.keys().map(|who| who.name()).collect();
        writeln!(f, "{sockets} sockets with views of {w} x {h} fields, {groups} groups, {rate} changes a second\n")?;

        let mut table = Table::new([&[""], &names[..], &["to the better peer"]].concat());
        for Row { key, title, decimals, .. } in COSTS.iter().chain(CONTEXT) {
            let cells: Vec<_> = contestants.values().map(|of| format!("{:.decimals$}", of.median[key])).collect();
            let ratio = ratios.get(key).map_or_else(|| "-".to_owned(), |ratio| format!("{ratio:.2}"));
            table.row(title, cells.into_iter().chain([ratio]));
        }
        table.fmt(f)
    }
}
