//! Projects the slices onto a whole cluster. `docs/sizing.md` lists the assumptions.
//!
//! A server's cost is a line through its runs. A slice has fewer links than the cluster, on which more messages share a packet, so the
//! packets that it lacks are added at their measured price.

use super::habits::{COMMANDS, FEED_READS, PAN_CHUNKS, PANS, RETURNS, SCREEN_CHUNKS, count};
use super::sample::{ALL, Cores, MAIN, Measurements, POSTGRES, Sample, Series, WRITER};

/// No thread and no machine is planned to be busier.
pub const BUSY: f64 = 0.6;
pub const MACHINE_CORES: f64 = 16.0;
/// The busiest node's load, relative to the mean. The planner tolerates a tenth.
const SKEW: f64 = 1.1;
const GATEWAY_THREADS: f64 = 2.0;
const SOCKETS: f64 = 16_384.0;
const MIN_NODES: u32 = 3;
const MAX_NODES: u32 = 1_000;
const MAX_GATEWAYS: u32 = 2_048;
const MAX_HISTORY_PROCESSES: u32 = 64;

/// From the simulator. `costs.txt` has the frames between nodes for each verb, here weighted by the crowd's mix. `bench nodes` has the
/// frames of a node at rest: to its close peers, and to each further node.
const FRAMES_PER_COMMAND: f64 = 0.4 * 4.0 + 0.4 * 8.8 + 0.1 * 14.4 + 0.05 * 4.1 + 0.05 * 32.3;
const FRAMES_AT_REST: (f64, f64) = (130.0, 0.4);
/// A node's exchanges in a second with each other process at rest: QUIC's pings on up to four connections, and a gateway's lease.
const EXCHANGES_PER_PROCESS: f64 = 4.0;
/// Among many busy streams, each has eight asks and as many pushes in a second, and its heartbeat.
const EXCHANGES_PER_STREAM: f64 = 9.0;

/// At least ten for each node, so that the planner can balance them.
pub fn shards_for(nodes: u32) -> u32 {
    (10 * nodes).next_power_of_two().max(64)
}

pub fn of(cores: &Cores, name: &str) -> f64 {
    cores.get(name).copied().unwrap_or_default()
}

impl Series {
    /// The least-squares line through `figure` in the fitted runs, at this many players.
    pub fn predict(&self, players: f64, figure: impl Fn(&Sample) -> f64) -> f64 {
        let mean = |of: &dyn Fn(&Sample) -> f64| self.fitted.iter().map(of).sum::<f64>() / self.fitted.len() as f64;
        let (x, y) = (mean(&|it| it.players.into()), mean(&figure));
        let offset = |sample: &Sample| f64::from(sample.players) - x;

        let slope = mean(&|it| offset(it) * figure(it)) / mean(&|it| offset(it).powi(2));
        (y + slope.max(0.0) * (players - x)).max(0.0)
    }
}

/// The processes for some number of players.
#[derive(Clone, Copy, Debug)]
pub struct Plan<'a> {
    measured: &'a Measurements,
    pub players: u32,
    pub nodes: u32,
    pub gateways: u32,
    pub history_processes: u32,
}

impl<'a> Plan<'a> {
    /// The fewest processes whose threads are at most [`BUSY`]. Each node adds links to all others, so no number of nodes may suffice.
    /// The plan then has the least busy consensus threads.
    pub fn new(measured: &'a Measurements, players: u32) -> Self {
        let mut best = Self::with_nodes(measured, players, MIN_NODES);
        let mut next = best;
        while best.consensus_thread() > BUSY && next.nodes < MAX_NODES {
            next = Self { nodes: next.nodes + 1, ..next }.with_enough_services();
            if next.consensus_thread() < best.consensus_thread() {
                best = next;
            }
        }
        best
    }

    /// The plan for the same players with half as many nodes.
    pub fn halved(&self) -> Self {
        Self::with_nodes(self.measured, self.players, (self.nodes / 2).max(MIN_NODES))
    }

    fn with_nodes(measured: &'a Measurements, players: u32, nodes: u32) -> Self {
        Self { measured, players, nodes, gateways: 2, history_processes: 2 }.with_enough_services()
    }

    fn with_enough_services(mut self) -> Self {
        while self.gateways < MAX_GATEWAYS && (self.gateway_thread() > BUSY || self.sockets() > SOCKETS) {
            self.gateways += 1;
        }
        while self.history_processes < MAX_HISTORY_PROCESSES && self.query_thread() > BUSY {
            self.history_processes += 1;
        }
        self
    }

    /// A figure of the busiest node.
    pub fn node(&self, figure: impl Fn(&Sample) -> f64) -> f64 {
        self.measured.node.predict(self.node_players(), figure)
    }

    pub fn gateway(&self, figure: impl Fn(&Sample) -> f64) -> f64 {
        self.measured.gateway.predict(self.sockets(), figure)
    }

    pub fn history(&self, figure: impl Fn(&Sample) -> f64) -> f64 {
        self.measured.history.predict(self.players.into(), figure)
    }

    pub fn sockets(&self) -> f64 {
        f64::from(self.players) / f64::from(self.gateways)
    }

    pub fn consensus_thread(&self) -> f64 {
        self.node(|it| of(&it.cores, MAIN)) + self.node_links()
    }

    /// The part of that which the slice's missing links add.
    pub fn node_links(&self) -> f64 {
        let to_peers = FRAMES_PER_COMMAND * COMMANDS * self.node_players() - self.node(|it| it.peer_frames);
        let relayed = 2.0 * FEED_READS * self.node_players();
        let streams = EXCHANGES_PER_STREAM * f64::from(self.gateways.saturating_sub(self.measured.size.gateways));
        (to_peers.max(0.0) + relayed + streams) * self.measured.exchange_s + self.node_at_rest()
    }

    /// The part of a consensus thread that probes, pings and gateways' leases take.
    pub fn node_at_rest(&self) -> f64 {
        let probes = FRAMES_AT_REST.0 + FRAMES_AT_REST.1 * f64::from(self.nodes);
        (probes + EXCHANGES_PER_PROCESS * f64::from(self.nodes + self.gateways)) * self.measured.exchange_s
    }

    pub fn node_cores(&self) -> f64 {
        self.node(|it| of(&it.cores, ALL)) + self.node_links()
    }

    pub fn gateway_cores(&self) -> f64 {
        let nodes = f64::from(self.nodes);
        // In the slice, the reads of one look share an exchange.
        let looks = PANS * (PAN_CHUNKS - 1.0) + RETURNS * (SCREEN_CHUNKS - 1.0);
        let exchanges = nodes * (EXCHANGES_PER_STREAM + EXCHANGES_PER_PROCESS) + looks * self.sockets();
        self.gateway(|it| of(&it.cores, ALL)) + exchanges * self.measured.exchange_s
    }

    pub fn gateway_thread(&self) -> f64 {
        self.gateway_cores() / GATEWAY_THREADS
    }

    pub fn writer_thread(&self) -> f64 {
        self.history(|it| of(&it.cores, WRITER))
    }

    /// The busier of the holder's threads for the nodes and for the database.
    pub fn query_thread(&self) -> f64 {
        self.holder(MAIN).max(self.holder("database"))
    }

    /// The cores of the process that publishes. All processes share the reads.
    pub fn holder(&self, name: &str) -> f64 {
        let reads = self.history(|it| of(&it.cores_with_reads, name) - of(&it.cores, name));
        self.history(|it| of(&it.cores, name)) + reads / f64::from(self.history_processes)
    }

    pub fn database_cores(&self) -> f64 {
        self.history(|it| of(&it.cores_with_reads, POSTGRES))
    }

    /// The machines for nodes, for gateways, and for the history service with its database. One of each kind may fail.
    pub fn machines(&self) -> [u32; 3] {
        let machines = |cores: f64| count((cores / BUSY / MACHINE_CORES).ceil());
        let history = f64::from(self.history_processes) * self.holder(ALL) + self.database_cores();
        [
            machines(f64::from(self.nodes) * self.node_cores() / SKEW).max(3),
            machines(f64::from(self.gateways) * self.gateway_cores()).max(2),
            machines(history).max(2),
        ]
    }

    fn node_players(&self) -> f64 {
        SKEW * f64::from(self.players) / f64::from(self.nodes)
    }
}

#[test]
fn a_line_keeps_its_fixed_cost_and_ignores_the_check() {
    let sample = |players, syncs| Sample { players, syncs, ..Sample::default() };
    let series = Series { fitted: vec![sample(1, 12.0), sample(2, 14.0), sample(4, 18.0)], check: sample(3, 99.0) };
    assert!((series.predict(10.0, |it| it.syncs) - 30.0).abs() < 1e-9);
}
