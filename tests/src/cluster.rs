//! The harness's cluster for tests: it has a temporary directory, shares the machine with other tests, and panics on every failure.

use crate::admission::Admission;
use crate::{Cli, Network, Operator, Program, Signal, Size, TempDir, http, must, program, until};
use client::Profile;
use harness::procfs;
use paxos::NodeId;
use std::fs;
use std::net::SocketAddr;
use std::ops::{Deref, DerefMut};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

/// The limit for a node's start, which takes about two seconds.
const START_TIMEOUT: Duration = Duration::from_secs(70);
/// The time that the command line's contract allows for a stop of the whole cluster.
const DOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// A test's cluster. No node outlives it, and its files are kept if the test fails.
#[derive(Debug)]
pub struct Cluster {
    // Fields are dropped in order: the processes end before their network and files are removed.
    inner: harness::Cluster,
    network: Option<Network>,
    folder: TempDir,
    _admission: Admission,
}

impl Deref for Cluster {
    type Target = harness::Cluster;

    fn deref(&self) -> &Self::Target {
        &self.inner
    }
}

impl DerefMut for Cluster {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.inner
    }
}

/// The default world's file with more top-level keys, and without its own collections and channels, so that `keys` may list them all.
pub fn world_with(keys: &str) -> String {
    extend_world(include_str!("../../maps/worlds/ice-age.toml"), keys)
}

/// Like [`world_with`], for the text of another world file.
pub fn extend_world(world: &str, keys: &str) -> String {
    let kept = world
        .split("\n\n")
        .filter(|paragraph| !["[[collections]]", "[[channels]]"].iter().any(|table| paragraph.starts_with(table)));
    [keys].into_iter().chain(kept).collect::<Vec<_>>().join("\n\n")
}

impl Cluster {
    /// Founds a cluster and waits until it is ready. `name` becomes part of its directory's name.
    pub fn start(name: &str, size: Size) -> Self {
        Self::prepare(name, size).started()
    }

    /// Reserves a directory and ports for a cluster that may run beside others, and starts nothing.
    pub fn prepare(name: &str, size: Size) -> Self {
        Self::admitted(name, size, Admission::shared())
    }

    /// Like [`Cluster::prepare`], for a test that saturates the processor or asserts a tight time limit: no other cluster runs meanwhile.
    pub fn prepare_exclusive(name: &str, size: Size) -> Self {
        Self::admitted(name, size, Admission::exclusive())
    }

    fn admitted(name: &str, size: Size, admission: Admission) -> Self {
        let folder = must(TempDir::new(name));
        let inner = must(harness::Cluster::new(program::icefarm(), folder.path().join("data"), size));
        Self { inner, network: None, folder, _admission: admission }
    }

    /// Founds the prepared cluster and waits until it is ready.
    #[must_use]
    pub fn started(mut self) -> Self {
        self.found();
        for node in self.nodes() {
            // A node fills each segment with zeros, and reads it whole at a start.
            self.configure(node, &["segment_mib = 4"]);
        }
        self.up();
        self
    }

    /// Creates the cluster's files without starting anything.
    pub fn found(&self) {
        must(self.init(&self.nodes().map(|node| must(self.site(node))).collect::<Vec<_>>(), &[]));
    }

    /// Like [`Cluster::found`], with the file of [`world_with`].
    pub fn found_with(&self, keys: &str) {
        let world = self.folder().join("world.toml");
        must(std::fs::write(&world, world_with(keys)));

        let sites: Vec<String> = self.nodes().map(|node| must(self.site(node))).collect();
        must(self.init(&sites, &["--world", &world.display().to_string()]));
    }

    /// Lets the nodes send calls and guards to `url` from their next start on.
    pub fn use_game_server(&self, url: &str) {
        for node in self.nodes() {
            let path = self.home(node).join("live.toml");
            let table = format!("[game_server]\nurl = '{url}'\nsecret_file = 'game.secret'\n");
            must(std::fs::write(path.with_file_name("game.secret"), "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw\r\n"));
            must(std::fs::write(&path, std::fs::read_to_string(&path).unwrap_or_default() + &table));
        }
    }

    /// Like [`Cluster::found`], with a region for each node.
    pub fn found_in(&self, regions: &[&str]) {
        let sites = self.nodes().zip(regions).map(|(node, region)| format!("{},{region}", must(self.site(node))));
        must(self.init(&sites.collect::<Vec<_>>(), &[]));
    }

    /// Like [`Cluster::found`], with nodes that are on this network and vote in every shard. [`Cluster::restart`] starts them.
    pub fn found_on(&mut self, network: Network) {
        must(self.init(&network.sites(), &["--voters", &self.nodes().count().to_string()]));
        self.network = Some(network);
    }

    /// The network that the cluster was founded on.
    pub fn network(&self) -> &Network {
        self.network.as_ref().expect("the cluster is on a network of its own")
    }

    /// A loopback address that is reserved for this test, and that no node uses.
    pub fn spare_address(&self) -> SocketAddr {
        must(self.ports().spare())
    }

    /// Replaces the lines of a node's `node.toml` that have the keys of these settings.
    pub fn configure(&self, node: NodeId, settings: &[&str]) {
        must(settings.iter().try_for_each(|setting| self.inner.configure(node, None, setting)));
    }

    /// Runs `icefarm up` until it is ready; returns how long that took.
    pub fn up(&mut self) -> Duration {
        self.up_with(&[])
    }

    /// Like [`Cluster::up`], with more arguments.
    pub fn up_with(&mut self, arguments: &[&str]) -> Duration {
        // Ports that `icefarm up` picks are not leased, so another test could take one before the node binds it.
        let founds = arguments.contains(&"--fresh") || !self.data().join("cluster.toml").exists();
        let port = must(self.ports().of(NodeId(1))).port().to_string();
        let leased = if founds { &["--quic-port", &port][..] } else { &[] };
        must(self.inner.up(&[arguments, leased].concat()))
    }

    /// The process of `icefarm up`.
    pub fn up_process(&mut self) -> &mut harness::Process {
        must(self.supervisor())
    }

    /// Sends SIGTERM to `icefarm up` alone, which must stop all nodes and succeed in time; returns how long that took.
    pub fn down(&mut self) -> Duration {
        let pids: Vec<u32> = self.nodes().filter_map(|node| self.running(node)).collect();
        let (begin, up) = (Instant::now(), self.up_process());
        up.signal(Signal::TERM);
        let status = must(up.wait(DOWN_TIMEOUT));
        let took = begin.elapsed();
        assert!(status.success(), "up ended with {status}: {}", up.stderr());
        let left: Vec<u32> = pids.into_iter().filter(|pid| procfs::is_running(*pid)).collect();
        assert!(left.is_empty(), "up has ended, the node processes {left:?} have not");
        self.kill_all();
        took
    }

    /// Like [`Cluster::down`], as the last step of a test.
    pub fn end(mut self) {
        self.down();
    }

    /// The process id of a running node.
    pub fn pid(&self, node: NodeId) -> u32 {
        must(self.inner.pid(node))
    }

    /// Sends a signal to a running node; returns at once.
    pub fn signal(&self, node: NodeId, with: Signal) {
        must(self.inner.signal(node, with));
    }

    /// Sends SIGKILL to a node and waits until it has ended.
    pub fn kill(&self, node: NodeId) {
        self.kill_together(&[node]);
    }

    /// Sends SIGKILL to several nodes at once and waits until they have ended.
    pub fn kill_together(&self, nodes: &[NodeId]) {
        must(self.stop_nodes(nodes, Signal::KILL));
    }

    /// Sends SIGTERM to a node and waits until it has ended.
    pub fn stop(&self, node: NodeId) {
        must(self.stop_nodes(&[node], Signal::TERM));
    }

    /// Deletes the data directory of a node that has ended.
    pub fn wipe(&self, node: NodeId) {
        must(fs::remove_dir_all(self.home(node).join("data")));
    }

    /// Adds a node to the running cluster and starts it; returns at once.
    pub fn add_node(&mut self) -> NodeId {
        let node = must(self.inner.add_node());
        self.restart(node);
        node
    }

    /// Starts a node that is not running; returns at once.
    pub fn restart(&mut self, node: NodeId) {
        self.restart_with(node, &[]);
    }

    /// Like [`Cluster::restart`], with more arguments.
    pub fn restart_with(&mut self, node: NodeId, arguments: &[&str]) {
        let mut command = self.command_on_network(node);
        command.args(arguments);
        must(self.start_node(node, command));
    }

    /// Starts these nodes, and waits until they are ready.
    pub fn run_nodes(&mut self, nodes: &[NodeId]) {
        for node in nodes {
            self.restart(*node);
        }
        self.wait_ready(nodes, START_TIMEOUT);
    }

    /// Starts a node that must refuse to run, with the exit status for a problem of this machine; returns its stderr.
    pub fn refused_start(&self, node: NodeId) -> String {
        let mut process = Program::start("icefarm node", &mut self.command_on_network(node));
        assert_eq!(process.wait_ended(crate::LONG).code(), Some(6), "{}", process.stderr());
        process.stderr()
    }

    fn command_on_network(&self, node: NodeId) -> Command {
        let command = self.node_command(node);
        if let Some(network) = &self.network { network.enter(node, &command) } else { command }
    }

    /// Waits until `/readyz` reports each node as ready.
    pub fn wait_ready(&mut self, nodes: &[NodeId], timeout: Duration) {
        for node in nodes {
            until(&format!("{node} is ready"), timeout, || {
                self.check_started(*node).map_err(|error| error.to_string())?;
                match http::get(&self.http(*node), "/readyz")? {
                    (200, _) => Ok(()),
                    (status, body) => Err(format!("{status} {body}")),
                }
            });
        }
    }

    /// Turns balancing off.
    pub fn pin_leaders(&self) {
        self.cli().retry("admin balancing pause");
    }

    /// A directory for files next to the data.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// The cluster's client profile.
    pub fn profile(&self) -> Profile {
        must(Profile::load(&self.profile_file()))
    }

    /// The address of a node's HTTP endpoint.
    pub fn http(&self, node: NodeId) -> String {
        self.profile().node(node).map(|entry| entry.http.clone()).expect("the profile has every node")
    }

    /// The command line for this cluster.
    pub fn cli(&self) -> Cli {
        Cli::new(&self.profile_file(), self.folder())
    }

    /// The SDK for this cluster.
    pub fn operator(&self) -> Operator {
        Operator::connect(self.profile())
    }
}
