//! The figures of the crowd's runs.

use super::footprint::Footprint;
use super::outage::Outage;
use super::surge::Surge;
use super::traffic::Traffic;
use crate::bench::meter::{Meter, Used, private_bytes};
use crate::bench::report::{Figures, figures};
use generator::cluster::Shape;
use generator::common::stats::{Summary, figure};
use generator::crowd::Layout;
use generator::crowd::tally::Tally;
use generator::{Failure, Missed};
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Duration;

/// Keys of [`Load::cores_by_thread`]. A node's first thread runs its turns.
pub const CONSENSUS: &str = "main";
pub const GATEWAYS: &str = "standalone gateways";
pub const HISTORY: &str = "history";

/// The mean use of the machine over some time.
#[derive(Debug, Default, Serialize)]
pub struct Load {
    /// The nodes, the standalone gateways and the history service.
    pub server_cores: f64,
    /// The same by the names of the nodes' threads, and `history` and `standalone gateways`.
    pub cores_by_thread: BTreeMap<String, f64>,
    pub generator_cores: f64,
    /// The servers' resident memory at the end. It leaves out the program's file, which they share.
    pub server_bytes: u64,
    /// The parts of it that belong to the standalone gateways and to the history service.
    pub gateway_bytes: u64,
    pub history_bytes: u64,
    #[serde(flatten)]
    pub traffic: Traffic,
}

impl Load {
    pub fn new(meter: &Meter, Used { cores, .. }: Used) -> Result<Self, Failure> {
        let mut cores_by_thread = cores.threads;
        *cores_by_thread.entry(HISTORY.to_owned()).or_default() += cores.service;
        if !meter.gateways.is_empty() {
            cores_by_thread.insert(GATEWAYS.to_owned(), cores.gateways);
        }

        let gateway_bytes = private_bytes(&meter.gateways)?;
        let history_bytes = private_bytes(meter.service.as_slice())?;
        Ok(Self {
            server_cores: cores.servers + cores.gateways + cores.service,
            cores_by_thread,
            generator_cores: cores.generator,
            server_bytes: private_bytes(&meter.servers)? + gateway_bytes + history_bytes,
            gateway_bytes,
            history_bytes,
            traffic: Traffic::default(),
        })
    }
}

/// What was observed in a run.
#[derive(Debug, Default)]
pub struct Run {
    pub players: u32,
    pub shape: Shape,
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
    /// By all gateways together.
    pub received_changes: Option<u64>,
    /// Its players, relative to the mean.
    pub fullest_gateway: f64,
    pub outage: Option<Outage>,
    pub surge: Option<Surge>,
    pub footprint: Option<Footprint>,
}

impl Run {
    /// Those for each player and each core are without the cost of the empty cluster.
    pub fn figures(&self) -> Figures {
        let Self { players, shape, layout, time, empty, loaded, tally, outage, surge, footprint, .. } = self;
        figures!(
            players,
            nodes = shape.nodes,
            gateways = shape.gateways,
            shards = shape.shards,
            mode = if self.polls { "poll" } else { "push" },
            layout,
            arrival_s = self.arrival.as_secs_f64(),
            seconds = time.as_secs_f64(),
            players_per_core = self.players_per_core(),
            bytes_per_player = (figure(loaded.server_bytes) - figure(empty.server_bytes)) / f64::from(*players),
            answer = Summary::new(&tally.answer, *time),
            neighbour = Summary::new(&tally.neighbour, *time),
            on_screen = Summary::new(&tally.on_screen, *time),
            messages_per_command = self.per_command(figure(tally.bulk_messages)),
            per_command = self.costs(),
            viewers_per_change = self.viewers_per_change(),
            // The other players who live in the chunk of a change.
            neighbours_per_change = self.per_change(tally.audience),
            gateways_per_change = self.received_changes.and_then(|received| self.per_change(received)),
            fullest_gateway = self.fullest_gateway,
            requests = tally.requests,
            outcomes = tally.outcomes,
            errors = tally.errors,
            errors_before = self.before.errors,
            empty,
            loaded,
            outage,
            surge,
            footprint,
        )
    }

    pub fn viewers_per_change(&self) -> Option<f64> {
        self.per_change(self.tally.neighbour.histogram().len())
    }

    /// The servers' CPU for a player, relative to the `baseline`.
    pub fn cpu_ratio(&self, baseline: &Self) -> Option<f64> {
        Some(baseline.players_per_core()? / self.players_per_core()?)
    }

    /// Fails if a disturbance has done harm, or if more than one in a thousand requests of the measured time have failed.
    pub fn verdict(&self) -> Result<(), Failure> {
        self.outage.as_ref().map_or(Ok(()), Outage::verdict)?;
        self.surge.as_ref().map_or(Ok(()), Surge::verdict)?;
        if self.tally.errors.values().sum::<u64>() * 1_000 > self.tally.requests.values().sum() {
            return Err(Missed("more than 0.1% of the crowd's requests failed".to_owned()).into());
        }
        Ok(())
    }

    /// `None` if the players' cost is lost in the noise of the empty cluster.
    fn players_per_core(&self) -> Option<f64> {
        let cores = self.loaded.server_cores - self.empty.server_cores;
        (cores > 0.0).then(|| f64::from(self.players) / cores)
    }

    /// What is sent and written for each command, beyond the traffic of the empty cluster.
    fn costs(&self) -> Figures {
        let Self { tally, empty, loaded, .. } = self;
        let counted = |count| self.per_command(figure(count));
        let added = |rate: fn(&Traffic) -> Option<f64>| {
            self.per_command((rate(&loaded.traffic)? - rate(&empty.traffic)?) * self.time.as_secs_f64())
        };
        figures!(
            socket_messages = counted(tally.bulk_messages + tally.control_messages),
            http_requests = counted(tally.http_requests),
            pings = counted(tally.requests.get("ping").copied().unwrap_or(0)),
            packets = added(|traffic| traffic.packets_per_s),
            syncs = added(|traffic| Some(traffic.syncs_per_s)),
        )
    }

    fn per_command(&self, count: f64) -> Option<f64> {
        let commands = self.tally.answer.histogram().len();
        (commands > 0).then(|| count / figure(commands))
    }

    fn per_change(&self, count: u64) -> Option<f64> {
        (self.tally.changes > 0).then(|| figure(count) / figure(self.tally.changes))
    }
}

/// How well the settled players were served during a disturbance.
pub fn service(tally: &Tally, time: Duration) -> Figures {
    figures!(
        answer = Summary::new(&tally.answer, time),
        neighbour = Summary::new(&tally.neighbour, time),
        on_screen = Summary::new(&tally.on_screen, time),
        lost_sockets = tally.lost_sockets,
        errors = tally.errors
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A run on a cluster that takes a quarter of a core while it is empty.
    fn run(players: u32, cores: f64) -> Run {
        let load = |server_cores| Load { server_cores, ..Load::default() };
        Run { players, empty: load(0.25), loaded: load(cores), ..Run::default() }
    }

    #[test]
    fn the_ratio_is_for_one_player_and_without_the_empty_cluster() {
        assert_eq!(run(400, 0.5).cpu_ratio(&run(100, 0.75)), Some(0.125));
    }

    #[test]
    fn a_cost_below_the_noise_gives_no_ratio() {
        assert_eq!(run(400, 0.2).cpu_ratio(&run(100, 0.75)), None);
    }
}
