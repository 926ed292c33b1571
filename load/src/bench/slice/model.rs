//! Projects the slices onto a whole cluster. `docs/sizing.md` lists the assumptions.

use super::fit::{Load, Prices};
use super::habits::{COMMANDS, count};
use super::sample::{ALL, MAIN, Measurements, POSTGRES, Sample, Size, WRITER, of};

/// No gateway's thread and no machine is planned to be busier.
pub const BUSY: f64 = 0.6;
/// No node is planned above this part of its capacity.
pub const OF_CAPACITY: f64 = 2.0 / 3.0;
pub const MACHINE_CORES: f64 = 16.0;
pub const GATEWAY_THREADS: f64 = 4.0;
/// As many as `bench large-gateway` has held.
const MAX_SOCKETS: f64 = 100_000.0;
/// The load of the busiest node and of the fullest gateway, relative to the mean. The planner and the routing by area tolerate so much.
const NODE_SKEW: f64 = 1.1;
const GATEWAY_SKEW: f64 = 1.2;
/// Newcomers may add this part to the load of a node or a gateway.
const FOR_ARRIVALS: f64 = 0.25;
const MAX_NODES: u32 = 1_000;
const MAX_GATEWAYS: u32 = 2_048;
const MAX_HISTORY_PROCESSES: u32 = 64;

/// Eight to sixteen for each node, as `cluster init` suggests.
pub fn shards_for(nodes: u32) -> u32 {
    (8 * nodes).next_power_of_two().max(64)
}

impl Size {
    pub fn node_load(self) -> Load {
        Load { commands: COMMANDS * self.node_players(), sockets: 0.0, packets: self.node_packets() }
    }

    pub fn gateway_load(self) -> Load {
        let sockets = self.gateway_players();
        Load { commands: COMMANDS * sockets, sockets, packets: self.gateway_packets() }
    }
}

#[derive(Debug)]
pub struct Model<'a> {
    pub measured: &'a Measurements,
    pub node: Prices,
    pub gateway: Prices,
    /// The run with the most players that a node has held, which is a lower bound of its capacity.
    pub capacity: &'a Sample,
}

impl<'a> Model<'a> {
    pub fn new(measured: &'a Measurements) -> Self {
        let check = &measured.node.check;
        let held = measured.node.fitted.iter().chain([check]).filter(|run| run.is_held);
        let capacity = held.max_by_key(|run| run.players).unwrap_or(check);
        Self { measured, node: measured.node.prices(ALL), gateway: measured.gateway.prices(ALL), capacity }
    }

    /// The plan with the fewest nodes that suffice, which also has the fewest links and machines. Each node adds links to all others, so
    /// no number may suffice. The plan then has the least loaded nodes.
    pub fn plan(&self, players: u32) -> Plan<'_> {
        let mut next = Plan { model: self, size: Size { players, nodes: 3, gateways: 2 }, history_processes: 2 };
        next.add_services();
        let mut best = next;
        while best.of_capacity() > OF_CAPACITY && next.size.nodes < MAX_NODES {
            next.size.nodes += 1;
            next.add_services();
            if next.of_capacity() < best.of_capacity() {
                best = next;
            }
        }
        best
    }
}

/// The processes for some number of players.
#[derive(Clone, Copy, Debug)]
pub struct Plan<'a> {
    model: &'a Model<'a>,
    size: Size,
    history_processes: u32,
}

impl Plan<'_> {
    pub fn size(&self) -> Size {
        self.size
    }

    pub fn history_processes(&self) -> u32 {
        self.history_processes
    }

    fn add_services(&mut self) {
        while self.size.gateways < MAX_GATEWAYS && (self.gateway_thread() > BUSY || self.sockets() > MAX_SOCKETS) {
            self.size.gateways += 1;
        }
        while self.history_processes < MAX_HISTORY_PROCESSES && self.query_thread() > BUSY {
            self.history_processes += 1;
        }
    }

    /// A figure of the busiest node.
    pub fn node(&self, figure: impl Fn(&Sample) -> f64) -> f64 {
        self.model.measured.node.predict(NODE_SKEW * self.size.node_players(), figure)
    }

    pub fn history(&self, figure: impl Fn(&Sample) -> f64) -> f64 {
        self.model.measured.history.predict(self.size.players.into(), figure)
    }

    pub fn node_cores(&self) -> f64 {
        self.model.node.cores(self.size.scaled(NODE_SKEW).node_load())
    }

    /// The busiest node's load, as a part of its capacity. More links than the slice has lower that capacity: the node is taken to be
    /// full when it needs as much CPU as in the largest run.
    pub fn of_capacity(&self) -> f64 {
        let Model { measured, node, capacity, .. } = self.model;
        let full = self.size.scaled(NODE_SKEW / OF_CAPACITY);
        let held = measured.size.scaled(capacity.share);

        let by_players = full.node_players() / held.node_players();
        let by_cores = node.cores(full.node_load()) / node.cores(held.node_load());
        OF_CAPACITY * by_players.max(by_cores)
    }

    /// Of the fullest gateway.
    pub fn sockets(&self) -> f64 {
        GATEWAY_SKEW * self.size.gateway_players()
    }

    pub fn gateway_bytes(&self) -> f64 {
        let per_socket =
            |run: &Sample| run.memory_bytes as f64 / f64::from(if run.sockets > 0 { run.sockets } else { run.players });
        self.sockets() * self.model.measured.gateway.fitted.last().map_or(0.0, per_socket)
    }

    pub fn gateway_thread(&self) -> f64 {
        self.model.gateway.cores(self.size.scaled(GATEWAY_SKEW).gateway_load()) / GATEWAY_THREADS
    }

    pub fn packets_per_command(&self) -> f64 {
        let size = self.size;
        // Each packet has two ends.
        let ends = f64::from(size.nodes) * size.node_packets() + f64::from(size.gateways) * size.gateway_packets();
        ends / 2.0 / (COMMANDS * f64::from(size.players))
    }

    /// The newcomers in a second for whom both nodes and gateways have CPU.
    pub fn arrivals(&self) -> Option<f64> {
        let [node_s, gateway_s] = self.model.measured.whole.as_ref()?.arrival_s;
        let [nodes, gateways] = self.total_cores();
        Some(FOR_ARRIVALS * (nodes / node_s).min(gateways / gateway_s))
    }

    /// Of all nodes, and of all gateways.
    fn total_cores(&self) -> [f64; 2] {
        let Self { model, size, .. } = self;
        [
            f64::from(size.nodes) * model.node.cores(size.node_load()),
            f64::from(size.gateways) * model.gateway.cores(size.gateway_load()),
        ]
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
        // Only the holder follows the cluster. The other processes serve reads, and one has room to take over.
        let history = self.history(|it| of(&it.cores_with_reads, ALL) + of(&it.cores, ALL)) + self.database_cores();
        let [nodes, gateways] = self.total_cores();
        // A node was measured on a core of its own, so it gets one.
        let nodes = nodes.max(BUSY * f64::from(self.size.nodes));
        [machines(nodes).max(3), machines(gateways).max(2), machines(history).max(2)]
    }
}

#[test]
fn the_committed_measurements_predict_their_whole_cluster_within_a_quarter() {
    let measured = Measurements::read(concat!(env!("CARGO_MANIFEST_DIR"), "/slice.json").as_ref()).unwrap();
    let model = Model::new(&measured);
    let whole = measured.whole.as_ref().unwrap();

    let nodes = (model.node, whole.size.node_load(), &whole.node);
    let gateways = (model.gateway, whole.size.gateway_load(), &whole.gateway);
    for (prices, load, real) in [nodes, gateways] {
        let ratios = [prices.cores(load) / real.cores_of(ALL), load.packets / real.packets];
        assert!(ratios.iter().all(|ratio| (0.75..=1.25).contains(ratio)), "{ratios:?}");
    }
}
