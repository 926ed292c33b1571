//! What a run measures, and all runs together.

use super::fit::Load;
use super::habits::{COMMANDS, LINGER, count};
use super::throttle::SLOWDOWN;
use crate::bench::meter::{Meter, private_bytes};
use crate::bench::packets::{Capture, Flow, Route};
use clap::{Args, value_parser};
use generator::Failure;
use generator::common::hardware::{Hardware, hardware};
use harness::procfs;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use tokio::time::sleep;

/// Keys of [`Sample::cores`]. The others are names of threads.
pub const ALL: &str = "all";
pub const POSTGRES: &str = "PostgreSQL";
/// A node's first thread runs its turns.
pub const MAIN: &str = "main";
pub const WRITER: &str = "writer";

/// A share is held if this part of its work is done.
pub const MIN_DONE: f64 = 0.97;

/// A core that is this busy delays commands.
const FULL: f64 = 0.85;

/// The side of a run that has run out of CPU. The driver is the load and all stand-ins, so a full one says nothing about the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bottleneck {
    Server,
    Driver,
}

/// The world that is sliced.
#[derive(Clone, Copy, Debug, Args, Serialize, Deserialize)]
pub struct Size {
    /// Simultaneous players; there are ten times as many accounts
    #[arg(long, value_name = "N", default_value_t = 10_000_000, value_parser = value_parser!(u32).range(1_000..=20_000_000))]
    pub players: u32,
    /// The nodes that share them, without those of a zone that is down
    #[arg(long, value_name = "N", default_value_t = 400, value_parser = value_parser!(u32).range(3..=1_000))]
    pub nodes: u32,
    /// The gateways that share them
    #[arg(long, value_name = "N", default_value_t = 120, value_parser = value_parser!(u32).range(2..=2_048))]
    pub gateways: u32,
}

impl Size {
    pub fn node_players(self) -> f64 {
        f64::from(self.players) / f64::from(self.nodes)
    }

    pub fn gateway_players(self) -> f64 {
        f64::from(self.players) / f64::from(self.gateways)
    }

    /// The same links with a part of the players.
    pub fn scaled(self, share: f64) -> Self {
        Self { players: count(share * f64::from(self.players)), ..self }
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Measurements {
    pub hardware: Hardware,
    pub size: Size,
    /// The CPU time of a consensus thread for one frame in and one out, each in a packet of its own.
    pub exchange_s: f64,
    pub node: Series,
    pub gateway: Series,
    pub history: Series,
    pub whole: Option<Whole>,
}

/// A real cluster under the crowd. No price is fitted to it.
#[derive(Debug, Serialize, Deserialize)]
pub struct Whole {
    pub size: Size,
    /// The means.
    pub node: Sample,
    pub gateway: Sample,
    /// The CPU seconds of all nodes, and of all gateways, for a newcomer.
    pub arrival_s: [f64; 2],
}

impl Measurements {
    pub fn read(file: &Path) -> Result<Self, Failure> {
        let mut this: Self = serde_json::from_str(&world::text::decode(std::fs::read(file)?)?)?;
        let has_line = |series: &&Series| series.fitted.windows(2).any(|pair| pair[0].players != pair[1].players);
        if ![&this.node, &this.gateway, &this.history].iter().all(has_line) {
            return Err("each kind of server needs runs of two sizes".into());
        }

        // Version 0.5 counted no packets. Its node had two peers, and its gateway one node.
        for run in uncounted(&mut this.node) {
            run.packets = Size { players: run.players.saturating_mul(3), nodes: 3, ..this.size }.node_packets();
        }
        for run in uncounted(&mut this.gateway) {
            run.packets = Size { players: run.players, nodes: 1, gateways: 1 }.gateway_packets();
        }
        Ok(this)
    }
}

/// The runs of one kind of server.
#[derive(Debug, Serialize, Deserialize)]
pub struct Series {
    /// With the plan's links, ascending.
    pub fitted: Vec<Sample>,
    /// With fewer links, or with idle players. They tell the prices apart.
    #[serde(default)]
    pub others: Vec<Sample>,
    /// No price is fitted to this run.
    pub check: Sample,
    /// Of a node: the runs that held their share on a part of a core, ascending. They give its capacity, and no price.
    #[serde(default)]
    pub throttled: Vec<Sample>,
    /// The runs that did not hold their share, in the order in which they ran.
    #[serde(default)]
    pub failed: Vec<Sample>,
}

/// The runs of a series whose packets were not counted.
fn uncounted(series: &mut Series) -> impl Iterator<Item = &mut Sample> {
    series.fitted.iter_mut().chain([&mut series.check]).filter(|run| run.packets == 0.0)
}

pub type Cores = BTreeMap<String, f64>;

/// One server in one run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Sample {
    /// The part of its share that it had, and the players that this is.
    pub share: f64,
    pub players: u32,
    /// Whether the server had only [a part](SLOWDOWN) of its core.
    pub is_throttled: bool,
    /// Of a gateway. Its players act faster or more slowly if there are not as many.
    pub sockets: u32,
    /// The servers to which it has links.
    pub links: u32,
    /// To and from those, in a second. Without `CAP_NET_RAW`, it is what the model expects.
    pub packets: f64,
    /// Of those packets, with the headers of IP and UDP; zero without `CAP_NET_RAW`.
    pub packet_bytes: f64,
    /// Of a gateway: its reads and its new subscriptions for each command.
    pub per_command: BTreeMap<String, f64>,
    pub cores: Cores,
    /// Of the history service: the same while pages also read the feed.
    pub cores_with_reads: Cores,
    pub memory_bytes: u64,
    /// Of a node, in a second.
    pub peer_frames: f64,
    pub syncs: f64,
    pub log_bytes: f64,
    /// Of the commands.
    pub p99_ms: f64,
    pub is_held: bool,
    /// Why the share was not held.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failures: Vec<String>,
    pub machine_busy: f64,
    /// The mean load of the cores that the measured server does not have to itself.
    pub driver_busy: f64,
    /// Whether the machine has the memory for twice the share.
    pub leaves_memory: bool,
}

impl Sample {
    /// Waits until as many looks end as begin.
    pub async fn warm_up(time: Duration) {
        sleep((LINGER + Duration::from_secs(3)).min(3 * time)).await;
    }

    /// Measures the mean of the meter's servers.
    pub async fn take(meter: Meter, time: Duration) -> Result<Self, Failure> {
        let used = meter.over(time).await?;
        let mut cores = used.cores.threads;
        cores.extend([(ALL.to_owned(), used.cores.servers), (POSTGRES.to_owned(), used.cores.database)]);
        cores.retain(|_, used| *used > 0.0);
        for used in cores.values_mut() {
            *used /= meter.servers.len() as f64;
        }

        let memory_bytes = private_bytes(&meter.servers)? / meter.servers.len() as u64;
        // The other processes of a run take about three times as much.
        let leaves_memory = 8 * memory_bytes < hardware().memory_bytes;
        let driver_busy =
            (used.machine_busy * used.machine_cores - of(&cores, ALL)) / (used.machine_cores - 1.0).max(1.0);
        Ok(Self {
            cores,
            memory_bytes,
            is_held: true,
            machine_busy: used.machine_busy,
            driver_busy,
            leaves_memory,
            ..Self::default()
        })
    }

    /// Records the p99 of the commands, which must not exceed `limit_ms`.
    pub fn with_p99(self, p99_ms: f64, limit_ms: f64) -> Self {
        Self { p99_ms, ..self }.require(p99_ms <= limit_ms, || format!("the p99 was {p99_ms:.0} ms"))
    }

    /// Unless `holds`, the run has failed for this reason.
    pub fn require(mut self, holds: bool, otherwise: impl FnOnce() -> String) -> Self {
        if !holds {
            self.is_held = false;
            self.failures.push(otherwise());
        }
        self
    }

    /// Which side of a run has used up its cores, if either has.
    pub fn bottleneck(&self) -> Option<Bottleneck> {
        if self.slowdown() * self.cores_of(ALL) >= FULL {
            Some(Bottleneck::Server)
        } else {
            (self.driver_busy >= FULL).then_some(Bottleneck::Driver)
        }
    }

    /// How many times as much work the server could have done with all of its core.
    pub fn slowdown(&self) -> f64 {
        if self.is_throttled { SLOWDOWN.into() } else { 1.0 }
    }

    /// The players for whom the run stands on a whole core.
    pub fn players_per_core(&self) -> u32 {
        count(self.slowdown() * f64::from(self.players))
    }

    /// Why the run has failed, for people.
    pub fn verdict(&self) -> String {
        let side = match self.bottleneck() {
            Some(Bottleneck::Server) => "the server is full",
            Some(Bottleneck::Driver) => "the driver is full",
            None if self.cores.is_empty() => "nothing was measured",
            None => "neither side is full",
        };
        format!("{side}: {}", self.failures.join("; "))
    }

    /// Sets the packets that were counted, or else those that the model `expects`.
    pub fn with_packets(self, counted: Option<Flow>, expects: f64) -> Self {
        let Flow { packets, bytes } = counted.unwrap_or(Flow { packets: expects, bytes: 0.0 });
        Self { packets, packet_bytes: bytes, ..self }
    }

    pub fn cores_of(&self, threads: &str) -> f64 {
        of(&self.cores, threads)
    }

    pub fn load(&self) -> Load {
        Load { commands: COMMANDS * f64::from(self.players), sockets: self.sockets.into(), packets: self.packets }
    }
}

pub fn of(cores: &Cores, name: &str) -> f64 {
    cores.get(name).copied().unwrap_or_default()
}

/// The mean packets of these processes in a second; `None` without `CAP_NET_RAW`. Counting costs the senders CPU, so it follows a sample.
pub async fn count_packets(pids: &[u32], time: Duration) -> Result<Option<Flow>, Failure> {
    let ports = pids.iter().map(|pid| procfs::udp_ports(*pid)).collect::<Result<Vec<_>, _>>()?.concat();
    let Some(capture) = Capture::open(&ports, &[])? else { return Ok(None) };

    let mut total = Flow::default();
    for (route, flow) in capture.over(time / 5).await? {
        let (Route::Udp { from, to } | Route::Tcp { from, to }) = route;
        let weight = [from, to].iter().filter(|port| ports.contains(port)).count() as f64 / pids.len() as f64;
        total.packets += weight * flow.packets;
        total.bytes += weight * flow.bytes;
    }
    Ok(Some(total))
}

/// Runs `work` beside a `load` that ends only with a failure.
pub async fn beside<L, T>(
    load: impl Future<Output = Result<L, Failure>>,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    tokio::select! {
        Err(failure) = load => Err(failure),
        result = work => result,
    }
}

#[test]
fn a_failed_run_names_the_side_that_was_full() {
    let verdict = |server, driver_busy| {
        let run = Sample { cores: [(ALL.to_owned(), server)].into(), driver_busy, ..Sample::default() };
        run.require(false, || "late".to_owned()).verdict()
    };
    assert_eq!(
        [verdict(0.95, 0.5), verdict(0.4, 0.97), verdict(0.4, 0.5)],
        ["the server is full: late", "the driver is full: late", "neither side is full: late"]
    );

    let throttled = Sample { cores: [(ALL.to_owned(), 0.47)].into(), is_throttled: true, ..Sample::default() };
    assert_eq!(throttled.bottleneck(), Some(Bottleneck::Server));
}
