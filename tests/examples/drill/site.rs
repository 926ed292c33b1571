//! One cluster with its archiver, its history service and a standalone gateway in each region. A restore creates a new site.

use crate::gateway::Gateway;
use crate::history::{History, Store};
use crate::topology::{Place, Region, Topology};
use crate::wan;
use cluster_tests::{Cli, LONG, Program, Signal, Size, clock, copy, http, must, until};
use paxos::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

/// The number of shards at founding.
pub const SHARDS: u32 = 4;

/// What is wrong with a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    Lost,
    Wiped,
}

#[derive(Clone, Copy, Debug)]
struct Machine {
    place: Place,
    /// QUIC uses the UDP port, and HTTP the TCP port.
    address: SocketAddr,
}

impl Machine {
    /// The value of `--node`.
    fn argument(&self) -> String {
        format!("{},{},{}", self.address, self.address.port(), self.place)
    }
}

pub struct Site {
    /// Holds `data`, `archive`, the history's directories, and in `first-keys` a copy of `data` from before the first start.
    folder: PathBuf,
    cluster: harness::Cluster,
    cli: Cli,
    topology: Topology,
    /// Every node that the site has ever had.
    machines: BTreeMap<NodeId, Machine>,
    /// The nodes that are neither lost nor removed.
    running: BTreeSet<NodeId>,
    /// At most one node is damaged at a time, so that every shard keeps its quorum.
    damaged: Option<(NodeId, Damage)>,
    archiver: Option<Program>,
    /// The files with the archive's keys, the current one first; none if the archive is not encrypted.
    backup_keys: Vec<String>,
    history: History,
    gateways: BTreeMap<Region, Gateway>,
    /// The keys whose rotation has begun and not finished.
    rotating: BTreeSet<String>,
}

impl Site {
    /// Reserves a folder and ports.
    pub fn new(program: &Path, folder: PathBuf, seed: u64) -> Self {
        let topology = Topology::of_seed(seed);
        let places = topology.places();
        let size = Size { nodes: must(places.len().try_into()), shards: SHARDS };

        must(fs::create_dir(&folder));
        let cluster = must(harness::Cluster::new(program.to_owned(), folder.join("data"), size));
        let cli = Cli::new(&cluster.profile_file(), &folder).with(program);

        let machine = |node, place| Machine { place, address: must(cluster.ports().of(node)) };
        let gateway = |region| Gateway::new(cli.clone(), cluster.data(), region, must(cluster.ports().spare()));
        Self {
            running: cluster.nodes().collect(),
            damaged: None,
            archiver: None,
            backup_keys: Vec::new(),
            history: History::new(cli.clone(), &folder, Store::of_seed(seed)),
            machines: cluster.nodes().zip(places).map(|(node, place)| (node, machine(node, place))).collect(),
            gateways: topology.regions().into_iter().map(|region| (region, gateway(region))).collect(),
            topology,
            rotating: BTreeSet::new(),
            folder,
            cluster,
            cli,
        }
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    pub fn cluster(&self) -> &harness::Cluster {
        &self.cluster
    }

    pub fn cli(&self) -> &Cli {
        &self.cli
    }

    pub fn running(&self) -> &BTreeSet<NodeId> {
        &self.running
    }

    pub fn running_at(&self, is_wanted: impl Fn(Place) -> bool) -> Vec<NodeId> {
        self.running.iter().copied().filter(|node| is_wanted(self.place(*node))).collect()
    }

    pub fn topology(&self) -> Topology {
        self.topology
    }

    pub fn place(&self, node: NodeId) -> Place {
        self.machines[&node].place
    }

    pub fn address(&self, node: NodeId) -> SocketAddr {
        self.machines[&node].address
    }

    pub fn operator_token(&self) -> String {
        must(client::Profile::load(&self.cluster.profile_file())).token.to_hex()
    }

    pub fn damaged(&self) -> Option<(NodeId, Damage)> {
        self.damaged
    }

    pub fn set_damaged(&mut self, damaged: Option<(NodeId, Damage)>) {
        self.damaged = damaged;
    }

    pub fn is_rotating(&self, key: &str) -> bool {
        self.rotating.contains(key)
    }

    pub fn set_rotating(&mut self, key: &str, is_rotating: bool) {
        if is_rotating {
            self.rotating.insert(key.to_owned())
        } else {
            self.rotating.remove(key)
        };
    }

    /// Installs another program. Each process runs the old one until it is restarted.
    pub fn set_program(&mut self, program: &Path) {
        self.cluster.set_program(program);
        self.cli = self.cli.clone().with(program);
        self.history.set_program(program);
        self.gateways.values_mut().for_each(|gateway| gateway.set_program(program));
    }

    /// Shifts the wall clock of the operator's machine.
    pub fn set_clock(&mut self, offset: Option<&str>) {
        let keys = (!self.backup_keys.is_empty()).then(|| ("ICEFARM_KEY_FILE", self.backup_keys.join(":")));
        self.cli = self.cli.clone().with_environment(offset.into_iter().flat_map(clock::shifted).chain(keys).collect());
    }

    pub fn backup_keys(&self) -> &[String] {
        &self.backup_keys
    }

    /// Gives all later commands these keys. A release that cannot encrypt ignores them.
    pub fn set_backup_keys(&mut self, files: Vec<String>) {
        self.backup_keys = files;
        self.set_clock(None);
    }

    /// The value of `--node` for each founder.
    pub fn addresses(&self) -> Vec<String> {
        self.machines.values().map(Machine::argument).collect()
    }

    /// Starts everything, once the cluster's files exist.
    pub fn open(&mut self) {
        if self.topology == Topology::Regions {
            wan::install(self);
        }
        copy(self.cluster.data(), &self.folder.join("first-keys"));

        self.start_nodes(None);
        self.start_archiver();
        self.history.start();
        self.gateways.values_mut().for_each(Gateway::start);
        self.await_ready();
    }

    pub fn gateway(&self, region: Region) -> &Gateway {
        &self.gateways[region]
    }

    pub fn gateway_mut(&mut self, region: Region) -> &mut Gateway {
        self.gateways.get_mut(region).expect("every region has a gateway")
    }

    /// Whether a node runs at an address in the gateway's file.
    pub fn gateway_has_seed(&self, region: Region) -> bool {
        self.running.iter().any(|node| self.gateway(region).has_seed(self.address(*node)))
    }

    /// Kills a gateway, and starts it again. It needs a new folder only if it has no seed.
    pub fn restart_gateway(&mut self, region: Region) {
        let has_seed = self.gateway_has_seed(region);
        let gateway = self.gateway_mut(region);
        if has_seed {
            gateway.kill();
        } else {
            gateway.lose();
        }

        gateway.start();
        self.await_ready();
    }

    pub fn has_archiver(&self) -> bool {
        self.archiver.is_some()
    }

    pub fn kill_archiver(&mut self) {
        self.archiver = None;
    }

    pub fn start_archiver(&mut self) {
        self.archiver = Some(self.cli.spawn("admin backup create archive --follow"));
    }

    pub fn history(&self) -> &History {
        &self.history
    }

    pub fn history_mut(&mut self) -> &mut History {
        &mut self.history
    }

    /// Starts a node, with its wall clock shifted by `offset`.
    pub fn start_node(&mut self, node: NodeId, offset: Option<&str>) {
        let mut command = self.cluster.node_command(node);
        command.envs(offset.into_iter().flat_map(clock::shifted));
        must(self.cluster.start_node(node, command));
        self.running.insert(node);
    }

    pub fn start_nodes(&mut self, offset: Option<&str>) {
        for node in self.running.clone() {
            self.start_node(node, offset);
        }
        self.await_ready();
    }

    /// Kills a node, and starts it again.
    pub fn crash(&mut self, node: NodeId) {
        self.kill(&[node]);
        self.start_node(node, None);
        self.await_ready();
    }

    pub fn add_node(&mut self, place: Place) {
        self.join(place, None);
        self.await_ready();
    }

    /// Adds a node at each place of the topology that lacks one. It takes the address of one of `reused`, if that stood there.
    pub fn fill_vacancies(&mut self, reused: &[NodeId]) {
        let mut reused = reused.to_vec();
        let places = self.topology.places();
        for &place in &places {
            let wanted = places.iter().filter(|other| **other == place).count();
            if self.running_at(|other| other == place).len() < wanted {
                let predecessor = reused.iter().position(|node| self.place(*node) == place);
                self.join(place, predecessor.map(|nth| reused.remove(nth)));
            }
        }
        self.await_ready();
    }

    fn join(&mut self, place: Place, predecessor: Option<NodeId>) {
        let node = NodeId(must((self.machines.len() + 1).try_into()));
        let address = predecessor.map_or_else(|| must(self.cluster.ports().of(node)), |lost| self.address(lost));
        let machine = Machine { place, address };

        let replaces = predecessor.map(|lost| format!("--replaces {lost}")).unwrap_or_default();
        self.cli.json(&format!("cluster add-node data --node {} {replaces}", machine.argument()), 0);
        self.cluster.set_nodes(node.0);
        self.machines.insert(node, machine);
        self.start_node(node, None);
    }

    /// Stops a node that was removed, unless it has stopped by itself.
    pub fn dismiss(&mut self, node: NodeId) {
        let _ = self.cluster.stop_nodes(&[node], Signal::KILL);
        self.running.remove(&node);
    }

    pub fn await_ready(&self) {
        for gateway in self.gateways() {
            until(&format!("{gateway} is ready"), LONG, || match http::get(&gateway, "/readyz")? {
                (200, _) => Ok(()),
                (_, body) => Err(body),
            });
        }
    }

    pub fn stop_nodes(&self, with: Signal) {
        must(self.cluster.stop_nodes(&Vec::from_iter(self.running.clone()), with));
    }

    pub fn kill(&mut self, nodes: &[NodeId]) {
        must(self.cluster.stop_nodes(nodes, Signal::KILL));
        self.running.retain(|node| !nodes.contains(node));
    }

    /// The HTTP addresses of the undamaged nodes, and then of the running standalone gateways.
    pub fn gateways(&self) -> Vec<String> {
        let sound = self.running.iter().filter(|node| self.damaged.is_none_or(|(damaged, _)| damaged != **node));
        let standalone = self.gateways.values().filter(|gateway| gateway.is_running()).map(Gateway::address);
        sound.map(|node| self.address(*node).to_string()).chain(standalone).collect()
    }

    pub fn is_well(&self) -> bool {
        self.damaged.is_none() && self.archiver.is_some() && self.history.is_running() && self.rotating.is_empty()
    }

    /// Fails if a process has ended that the drill has not stopped.
    pub fn check_processes(&mut self) {
        for node in &self.running {
            must(self.cluster.check_started(*node));
        }
        self.history.check_running();
        self.gateways.values_mut().for_each(Gateway::check_running);
        if let Some(archiver) = &mut self.archiver {
            must(archiver.check_running());
        }
    }
}

/// Keeps the archiver's output beside the nodes' logs.
impl Drop for Site {
    fn drop(&mut self) {
        if let Some(archiver) = &self.archiver {
            let _ = fs::write(self.folder.join("archiver.log"), archiver.stderr());
        }
    }
}
