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
/// A plan has this many equal zones, and holds while one of them is down.
const ZONES: u32 = 3;
/// Newcomers may raise the load of a gateway's threads to this.
const BUSY_WITH_ARRIVALS: f64 = 0.8;
/// A standby in each of two other regions joins a shard's three voters. It is counted at the mean cost of a voter, which is more than its own.
const WITH_STANDBYS: f64 = 5.0 / 3.0;
/// The CPU time of all servers for a player who returns. The gateway is charged all of it.
const RETURN_S: f64 = 0.0007;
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
    /// The run with the most players for a whole core that a node has held.
    pub capacity: &'a Sample,
}

impl<'a> Model<'a> {
    pub fn new(measured: &'a Measurements) -> Self {
        let check = &measured.node.check;
        let held = measured.node.fitted.iter().chain([check]).chain(&measured.node.throttled).filter(|run| run.is_held);
        let capacity = held.max_by_key(|run| run.players_per_core()).unwrap_or(check);
        Self { measured, node: measured.node.prices(ALL), gateway: measured.gateway.prices(ALL), capacity }
    }

    /// The load at a node's capacity. A core that is twice as fast is taken to carry twice the commands and twice the packets.
    fn full_load(&self) -> Load {
        self.measured.size.scaled(self.capacity.share).node_load().times(self.capacity.slowdown())
    }

    /// The CPU of that load. A busy node batches more than the prices expect, so they may give more than the one core that it has.
    fn full_cores(&self) -> f64 {
        self.node.cores(self.full_load()).min(1.0)
    }

    /// The plan for one region.
    pub fn plan(&self, players: u32) -> Plan<'_> {
        self.plan_with(players, 1)
    }

    /// The plan for three equal regions, each with three zones and with a standby of the other regions' shards.
    pub fn plan_for_regions(&self, players: u32) -> Plan<'_> {
        self.plan_with(players, 3)
    }

    /// The plan with the fewest nodes that suffice, which also has the fewest links and machines. Each node adds links to all others, so
    /// no number may suffice. The plan then has the least loaded nodes.
    fn plan_with(&self, players: u32, regions: u32) -> Plan<'_> {
        let step = regions * (ZONES - 1);
        let size = Size { players, nodes: step, gateways: step };
        let mut next = Plan { model: self, size, history_processes: ZONES - 1, regions };
        next.add_services();
        let mut best = next;
        while best.of_capacity() > OF_CAPACITY && in_all_zones(next.size.nodes + step) <= MAX_NODES {
            next.size.nodes += step;
            next.add_services();
            if next.of_capacity() < best.of_capacity() {
                best = next;
            }
        }
        best
    }
}

/// The processes or machines of all zones, given those that are left while one is down.
fn in_all_zones(left: u32) -> u32 {
    left.div_ceil(ZONES - 1) * ZONES
}

/// The processes for some number of players. All loads are those while a zone is down.
#[derive(Clone, Copy, Debug)]
pub struct Plan<'a> {
    model: &'a Model<'a>,
    /// The processes of the zones that are up.
    size: Size,
    history_processes: u32,
    regions: u32,
}

impl Plan<'_> {
    pub fn players(&self) -> u32 {
        self.size.players
    }

    pub fn nodes(&self) -> u32 {
        in_all_zones(self.size.nodes)
    }

    pub fn gateways(&self) -> u32 {
        in_all_zones(self.size.gateways)
    }

    pub fn history_processes(&self) -> u32 {
        in_all_zones(self.history_processes)
    }

    fn add_services(&mut self) {
        while self.gateways() < MAX_GATEWAYS && (self.gateway_thread() > BUSY || self.sockets() > MAX_SOCKETS) {
            self.size.gateways += self.regions * (ZONES - 1);
        }
        while self.history_processes() < MAX_HISTORY_PROCESSES && self.query_thread() > BUSY {
            self.history_processes += ZONES - 1;
        }
    }

    /// The load of a node that has `factor` times the mean.
    fn node_load(&self, factor: f64) -> Load {
        let size = self.size.scaled(factor);
        let load = size.node_load();
        let to_standbys = if self.regions > 1 { size.standby_packets() } else { 0.0 };
        Load { commands: self.replication() * load.commands, packets: load.packets + to_standbys, ..load }
    }

    /// The replicas of a shard, relative to the three of the slice.
    fn replication(&self) -> f64 {
        if self.regions > 1 { WITH_STANDBYS } else { 1.0 }
    }

    /// A figure of the busiest node.
    pub fn node(&self, figure: impl Fn(&Sample) -> f64) -> f64 {
        self.model.measured.node.predict(NODE_SKEW * self.replication() * self.size.node_players(), figure)
    }

    pub fn history(&self, figure: impl Fn(&Sample) -> f64) -> f64 {
        self.model.measured.history.predict(self.size.players.into(), figure)
    }

    pub fn node_cores(&self) -> f64 {
        self.model.node.cores(self.node_load(NODE_SKEW))
    }

    /// The busiest node's load, as a part of its capacity. More links than the slice has lower that capacity: the node is taken to be
    /// full when it needs as much CPU as in the largest run.
    pub fn of_capacity(&self) -> f64 {
        let with_headroom = self.node_load(NODE_SKEW / OF_CAPACITY);
        let by_players = with_headroom.commands / self.model.full_load().commands;
        let by_cores = self.model.node.cores(with_headroom) / self.model.full_cores();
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

    /// The newcomers in a second for whom both nodes and gateways have idle CPU, while the planned players play.
    pub fn arrivals(&self) -> Option<f64> {
        let [node_s, gateway_s] = self.model.measured.whole.as_ref()?.arrival_s;
        let [nodes, gateways] = self.total_cores();
        let idle_in_nodes = f64::from(self.size.nodes) * self.model.full_cores() - nodes;
        let idle_in_gateways = f64::from(self.size.gateways) * GATEWAY_THREADS * BUSY_WITH_ARRIVALS - gateways;
        Some((idle_in_nodes / node_s).min(idle_in_gateways / gateway_s)).filter(|rate| *rate > 0.0)
    }

    /// The seconds until the players of the fullest gateway are back, after all gateways have restarted. Its threads admit them at their
    /// pace, or as fast as the CPU allows that those who are back leave.
    pub fn return_s(&self) -> f64 {
        let pace = GATEWAY_THREADS * pacing::RETURNS_PER_TICK as f64 * 1e3 / pacing::RETURN_TICK_MS as f64;
        let by_cpu = GATEWAY_THREADS * (1.0 - self.gateway_thread()) / RETURN_S;
        self.sockets() / pace.min(by_cpu)
    }

    /// The nodes that share a machine, its disk and its network interface.
    pub fn nodes_per_machine(&self) -> f64 {
        (f64::from(self.nodes()) / f64::from(self.machines()[0])).ceil()
    }

    /// The packets of the busiest node in a second, in both directions.
    pub fn node_packets(&self) -> f64 {
        self.node_load(NODE_SKEW).packets
    }

    /// The bytes of those packets; `None` if the slices could not count them.
    pub fn node_packet_bytes(&self) -> Option<f64> {
        let Sample { packets, packet_bytes, .. } = self.model.capacity;
        (*packet_bytes > 0.0).then(|| self.node_packets() * packet_bytes / packets)
    }

    /// Of all nodes, and of all gateways.
    fn total_cores(&self) -> [f64; 2] {
        let Self { model, size, .. } = self;
        [
            f64::from(size.nodes) * model.node.cores(self.node_load(1.0)),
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

    /// The machines for nodes, for gateways, and for the history service with its database, in all zones.
    pub fn machines(&self) -> [u32; 3] {
        let machines = |cores: f64| count((cores / BUSY / MACHINE_CORES).ceil());
        // Only the holder follows the cluster. The other processes serve reads, and one has room to take over.
        let history = self.history(|it| of(&it.cores_with_reads, ALL) + of(&it.cores, ALL)) + self.database_cores();
        let [nodes, gateways] = self.total_cores();
        // A node was measured on a core of its own, so it gets one.
        let nodes = nodes.max(BUSY * f64::from(self.size.nodes));
        let in_regions = |cores: f64| self.regions * in_all_zones(machines(cores / f64::from(self.regions)));
        [in_regions(nodes), in_regions(gateways), in_all_zones(machines(history))]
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

#[test]
fn by_the_committed_measurements_ten_million_players_fit_while_a_zone_is_down() {
    let measured = Measurements::read(concat!(env!("CARGO_MANIFEST_DIR"), "/slice.json").as_ref()).unwrap();
    let model = Model::new(&measured);

    for plan in [model.plan(10_000_000), model.plan_for_regions(10_000_000)] {
        assert!(plan.of_capacity() <= OF_CAPACITY && plan.nodes() <= MAX_NODES, "{}", plan.of_capacity());
        let threads = [plan.gateway_thread(), plan.writer_thread(), plan.query_thread()];
        assert!(threads.iter().all(|busy| *busy <= BUSY), "{threads:?}");
    }
}
