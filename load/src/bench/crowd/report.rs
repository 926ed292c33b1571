//! The figures of the crowd's runs, as JSON and as a Markdown table.

use super::footprint::Footprint;
use super::meter::Load;
use super::outage::Outage;
use super::surge::Surge;
use crate::bench::table::Table;
use generator::common::stats::{Summary, figure};
use generator::common::{grouped, grouped_rate};
use generator::crowd::Layout;
use generator::crowd::tally::{Counts, Tally};
use generator::{Failure, Missed};
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// What was observed in a run.
#[derive(Debug)]
pub struct Measured {
    pub players: u32,
    pub nodes: u32,
    /// The standalone ones.
    pub gateways: usize,
    pub shards: u32,
    pub polls: bool,
    pub layout: Layout,
    /// How long it took until all players had land.
    pub arrival: Duration,
    pub time: Duration,
    pub empty: Load,
    pub loaded: Load,
    /// What happened before the measured time, and in it.
    pub before: Tally,
    pub tally: Tally,
}

/// The figures of a run. Those for each player and each core are without the cost of the empty cluster.
#[derive(Debug, Serialize)]
pub struct Run {
    players: u32,
    nodes: u32,
    gateways: usize,
    shards: u32,
    mode: &'static str,
    pub layout: Layout,
    arrival_s: f64,
    seconds: f64,
    /// `None` if the players' cost is lost in the noise of the empty cluster.
    players_per_core: Option<f64>,
    bytes_per_player: f64,
    answer: Summary,
    neighbour: Summary,
    pub viewers_per_change: Option<f64>,
    /// The other players who live in the chunk of a change.
    neighbours_per_change: Option<f64>,
    requests: Counts,
    /// The outcomes of the commands.
    outcomes: BTreeMap<String, u64>,
    errors: BTreeMap<String, u64>,
    errors_before: BTreeMap<String, u64>,
    empty: Load,
    loaded: Load,
    pub outage: Option<Outage>,
    pub surge: Option<Surge>,
    pub footprint: Option<Footprint>,
}

impl Run {
    pub fn new(measured: Measured) -> Self {
        let Measured { players, nodes, gateways, shards, polls, layout, arrival, time, empty, loaded, before, tally } =
            measured;
        let cores = loaded.server_cores - empty.server_cores;
        let sightings = figure(tally.neighbour.histogram().len());
        Self {
            players,
            nodes,
            gateways,
            shards,
            mode: if polls { "poll" } else { "push" },
            layout,
            arrival_s: arrival.as_secs_f64(),
            seconds: time.as_secs_f64(),
            players_per_core: (cores > 0.0).then(|| f64::from(players) / cores),
            bytes_per_player: (figure(loaded.server_bytes) - figure(empty.server_bytes)) / f64::from(players),
            answer: Summary::new(&tally.answer, time),
            neighbour: Summary::new(&tally.neighbour, time),
            viewers_per_change: (tally.changes > 0).then(|| sightings / figure(tally.changes)),
            neighbours_per_change: (tally.changes > 0).then(|| figure(tally.audience) / figure(tally.changes)),
            requests: tally.requests,
            outcomes: tally.outcomes,
            errors: tally.errors,
            errors_before: before.errors,
            empty,
            loaded,
            outage: None,
            surge: None,
            footprint: None,
        }
    }

    /// Fails if a disturbance has done harm, or if more than one in a thousand requests of the measured time have failed.
    pub fn verdict(&self) -> Result<(), Failure> {
        self.outage.as_ref().map_or(Ok(()), Outage::verdict)?;
        self.surge.as_ref().map_or(Ok(()), Surge::verdict)?;
        if self.errors.values().sum::<u64>() * 1_000 > self.requests.values().sum() {
            return Err(Missed("more than 0.1% of the crowd's requests failed".to_owned()).into());
        }
        Ok(())
    }

    fn per_player_minute(&self, count: u64) -> String {
        format!("{:.2}", figure(count) * 60.0 / self.seconds / f64::from(self.players))
    }

    /// The cores that the players add to each kind of thread.
    fn added_cores(&self) -> String {
        let empty = |name| self.empty.cores_by_thread.get(name).unwrap_or(&0.0);
        let added = self.loaded.cores_by_thread.iter().map(|(name, cores)| (name, cores - empty(name)));
        list(added.filter(|(_, cores)| cores.abs() >= 0.001).map(|(name, cores)| (name, format!("{cores:.3}"))))
    }
}

/// The result of the benchmark.
#[derive(Debug, Serialize)]
pub struct Report {
    tested: Run,
    baseline: Option<Run>,
    /// The servers' CPU for a player, tested to baseline.
    cpu_ratio: Option<f64>,
}

impl Report {
    pub fn new(tested: Run, baseline: Option<Run>) -> Self {
        let cpu_ratio =
            baseline.as_ref().and_then(|baseline| Some(baseline.players_per_core? / tested.players_per_core?));
        Self { tested, baseline, cpu_ratio }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let has_baseline = self.baseline.is_some();
        let mut table = Table::new(["", "tested"].into_iter().chain(has_baseline.then_some("baseline")));
        let mut row = |name: &str, cell: fn(&Run) -> String| {
            table.row(name, [&self.tested].into_iter().chain(&self.baseline).map(cell));
        };

        row("cluster", |run| format!("{} nodes, {} shards", run.nodes, grouped(run.shards.into())));
        row("standalone gateways", |run| run.gateways.to_string());
        row("players", |run| {
            format!("{} ({}), arrived in {:.0} s", grouped(run.players.into()), run.mode, run.arrival_s)
        });
        row("layout", |run| run.layout.name().to_owned());
        row("players for each server core", |run| or_dash(run.players_per_core.map(grouped_rate)));
        row("memory for each player", |run| format!("{:.1} kB", run.bytes_per_player / 1e3));
        row("command to answer, p50 / p99", |run| latency(run.answer));
        row("command to a neighbour's screen, p50 / p99", |run| latency(run.neighbour));
        row("others who see a change", |run| or_dash(run.viewers_per_change.map(|viewers| format!("{viewers:.1}"))));
        row("others who live in its chunk", |run| or_dash(run.neighbours_per_change.map(|all| format!("{all:.1}"))));
        row("commands a second", |run| grouped_rate(run.answer.per_s));
        row("their outcomes", |run| list(&run.outcomes));
        row("requests of a player in a minute", |run| run.per_player_minute(run.requests.values().sum()));
        row("by kind", |run| list(run.requests.iter().map(|(kind, count)| (kind, run.per_player_minute(*count)))));
        row("servers' cores, empty / with players", |run| {
            format!("{:.3} / {:.3}", run.empty.server_cores, run.loaded.server_cores)
        });
        row("added cores by thread", Run::added_cores);
        row("generator's cores", |run| format!("{:.3}", run.loaded.generator_cores));
        row("errors", |run| list(&run.errors));
        row("errors before the measured time", |run| list(&run.errors_before));
        write!(f, "{table}")?;

        if let Some(outage) = &self.tested.outage {
            write!(f, "\n{outage}")?;
        }
        if let Some(surge) = &self.tested.surge {
            write!(f, "\n{surge}")?;
        }
        if let Some(footprint) = &self.tested.footprint {
            write!(f, "\n{footprint}")?;
        }
        match self.cpu_ratio {
            Some(ratio) => writeln!(f, "\nservers' CPU for a player, tested to baseline: {ratio:.3}"),
            None if has_baseline => writeln!(f, "\nno ratio: these players cost less than the empty cluster varies"),
            None => Ok(()),
        }
    }
}

fn or_dash(text: Option<String>) -> String {
    text.unwrap_or_else(|| "-".to_owned())
}

pub fn latency(Summary { per_s, p50_ms, p99_ms }: Summary) -> String {
    or_dash((per_s > 0.0).then(|| format!("{p50_ms:.1} / {p99_ms:.1} ms")))
}

pub fn list(entries: impl IntoIterator<Item = (impl fmt::Display, impl fmt::Display)>) -> String {
    let entries: Vec<_> = entries.into_iter().map(|(name, value)| format!("{name} {value}")).collect();
    if entries.is_empty() { "none".to_owned() } else { entries.join(", ") }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A run on a cluster that takes a quarter of a core while it is empty.
    fn run(players: u32, cores: f64) -> Run {
        let load = |server_cores| Load {
            server_cores,
            cores_by_thread: BTreeMap::new(),
            generator_cores: 0.0,
            server_bytes: 0,
            gateway_bytes: 0,
            history_bytes: 0,
        };
        let (time, empty, loaded) = (Duration::from_secs(1), load(0.25), load(cores));
        let (before, tally) = Default::default();
        Run::new(Measured {
            players,
            nodes: 6,
            gateways: 0,
            shards: 64,
            polls: false,
            layout: Layout::Sites,
            arrival: time,
            time,
            empty,
            loaded,
            before,
            tally,
        })
    }

    #[test]
    fn the_ratio_is_for_one_player_and_without_the_empty_cluster() {
        assert_eq!(Report::new(run(400, 0.5), Some(run(100, 0.75))).cpu_ratio, Some(0.125));
    }

    #[test]
    fn a_cost_below_the_noise_gives_no_ratio() {
        assert_eq!(Report::new(run(400, 0.2), Some(run(100, 0.75))).cpu_ratio, None);
    }
}
