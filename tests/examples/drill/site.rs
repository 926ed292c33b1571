//! One cluster with its archiver, its history service and a standalone gateway. A restore creates a new site.

use crate::history::{History, Store};
use cluster_tests::StandaloneGateway;
use cluster_tests::{Cli, LONG, Program, Signal, Size, clock, copy, http, must, until};
use paxos::NodeId;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

pub const SIZE: Size = Size { nodes: 3, shards: 4 };

/// What is wrong with a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    Lost,
    Wiped,
}

pub struct Site {
    /// Holds `data`, `archive`, the history's directories, and in `first-keys` a copy of `data` from before the first start.
    folder: PathBuf,
    cluster: harness::Cluster,
    cli: Cli,
    /// The nodes that are neither lost nor removed.
    running: BTreeSet<NodeId>,
    /// At most one node is damaged at a time, so that every shard keeps its quorum.
    damaged: Option<(NodeId, Damage)>,
    archiver: Option<Program>,
    history: History,
    gateway: Option<StandaloneGateway>,
    /// The keys whose rotation has begun and not finished.
    rotating: BTreeSet<String>,
}

impl Site {
    /// Reserves a folder and ports.
    pub fn new(program: &Path, folder: PathBuf, store: Store) -> Self {
        must(fs::create_dir(&folder));
        let cluster = must(harness::Cluster::new(program.to_owned(), folder.join("data"), SIZE));
        let cli = Cli::new(&cluster.profile_file(), &folder).with(program);
        Self {
            running: cluster.nodes().collect(),
            damaged: None,
            archiver: None,
            history: History::new(cli.clone(), &folder, store),
            gateway: None,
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

    /// Shifts the wall clock of the operator's machine.
    pub fn set_clock(&mut self, offset: Option<&str>) {
        self.cli = self.cli.clone().with_environment(offset.map(clock::shifted).unwrap_or_default());
    }

    /// The value of `--node` for each founder.
    pub fn addresses(&self) -> Vec<String> {
        self.cluster.nodes().map(|node| must(self.cluster.site(node))).collect()
    }

    /// Starts everything, once the cluster's files exist.
    pub fn open(&mut self) {
        copy(self.cluster.data(), &self.folder.join("first-keys"));
        self.start_nodes(None);
        self.start_archiver();
        self.history.start();
        self.replace_gateway();
    }

    /// Kills the standalone gateway, and starts one from a new folder.
    pub fn replace_gateway(&mut self) {
        let data = self.cluster.data();
        let old = self.gateway.take();
        let address = old.map_or_else(|| must(self.cluster.ports().spare()), |old| must(old.http.parse()));
        let _ = fs::remove_dir_all(data.join("g1"));
        self.gateway = Some(StandaloneGateway::spawn_in(&self.cli, data, address));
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
        // The checks ask faster than people do.
        let limits = "[http]\ncommands_per_s = 100000\nrequests_per_s = 100000\n";
        must(fs::write(self.cluster.home(node).join("live.toml"), limits));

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

    pub fn add_node(&mut self) {
        let node = must(self.cluster.add_node());
        self.start_node(node, None);
        self.await_ready();
    }

    fn await_ready(&self) {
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

    /// The HTTP addresses of the undamaged nodes, and then of the standalone gateway.
    pub fn gateways(&self) -> Vec<String> {
        let sound = self.running.iter().filter(|node| self.damaged.is_none_or(|(damaged, _)| damaged != **node));
        let standalone = self.gateway.iter().map(|gateway| gateway.http.clone());
        sound.map(|node| must(self.cluster.ports().of(*node)).to_string()).chain(standalone).collect()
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
        let gateway = self.gateway.as_mut().map(|gateway| &mut gateway.process);
        for service in self.archiver.iter_mut().chain(gateway) {
            must(service.check_running());
        }
    }
}

/// Keeps the services' output beside the nodes' logs.
impl Drop for Site {
    fn drop(&mut self) {
        let gateway = self.gateway.take().map(|gateway| gateway.process);
        for (name, service) in [("archiver.log", &self.archiver), ("gateway.log", &gateway)] {
            if let Some(service) = service {
                let _ = fs::write(self.folder.join(name), service.stderr());
            }
        }
    }
}
