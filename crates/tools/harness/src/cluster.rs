//! A cluster of real node processes on this machine, supervised by `icefarm up` or started one by one.

use crate::process::deliver;
use crate::{Error, Ports, Process, Signal, poll, procfs, read, signal};
use paxos::NodeId;
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

/// `icefarm up` gives up after a minute, stops its nodes, and says what was missing. That message is worth waiting for.
const UP_TIMEOUT: Duration = Duration::from_secs(90);
/// The time that a node's service file allows for a stop: the disk may have much to write.
const STOP_TIMEOUT: Duration = Duration::from_mins(1);

/// The size of a cluster.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    /// The number of nodes.
    pub nodes: u32,
    /// The number of shards, a power of two.
    pub shards: u32,
}

impl Default for Size {
    fn default() -> Self {
        Self { nodes: 3, shards: 64 }
    }
}

/// A cluster's files, ports and processes. Dropping it kills every process that is left, and keeps the files.
#[derive(Debug)]
pub struct Cluster {
    program: PathBuf,
    data: PathBuf,
    size: Size,
    up: Option<Process>,
    /// The nodes that were started here, and not by `icefarm up`.
    started: BTreeMap<NodeId, Process>,
    ports: Ports,
}

impl Cluster {
    /// Leases ports for a cluster of `program` with its files in `data`. Starts nothing.
    pub fn new(program: PathBuf, data: PathBuf, size: Size) -> Result<Self, Error> {
        Ok(Self { program, data, size, up: None, started: BTreeMap::new(), ports: Ports::lease()? })
    }

    /// Uses `program` for everything that is started from now on.
    pub fn set_program(&mut self, program: &Path) {
        program.clone_into(&mut self.program);
    }

    /// Sets the number of nodes, after the cluster's files were replaced.
    pub fn set_nodes(&mut self, nodes: u32) {
        self.size.nodes = nodes;
    }

    /// All nodes, whether they run or not.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.size.nodes).map(NodeId)
    }

    /// The cluster's ports.
    pub fn ports(&self) -> &Ports {
        &self.ports
    }

    /// The `--data` directory.
    pub fn data(&self) -> &Path {
        &self.data
    }

    /// The directory with a node's files.
    pub fn home(&self, node: NodeId) -> PathBuf {
        self.data.join(node.to_string())
    }

    /// The path of the cluster's client profile.
    pub fn profile_file(&self) -> PathBuf {
        self.data.join("client.toml")
    }

    /// A node's leased addresses, as `--node` takes them.
    pub fn site(&self, node: NodeId) -> Result<String, Error> {
        let address = self.ports.of(node)?;
        Ok(format!("{address},{}", address.port()))
    }

    /// Creates the cluster's files with `icefarm cluster init`. `sites` has the value of `--node` for each node.
    pub fn init(&self, sites: &[String], arguments: &[&str]) -> Result<(), Error> {
        let mut command = Command::new(&self.program);
        command.args(["cluster", "init"]).arg(&self.data).args(["--shards", &self.size.shards.to_string()]);
        command.args(arguments).args(sites.iter().flat_map(|site| ["--node", site]));
        Process::run("`icefarm cluster init`", &mut command).map(drop)
    }

    /// Creates the files of one more node, without starting it.
    pub fn add_node(&mut self) -> Result<NodeId, Error> {
        let node = NodeId(self.size.nodes + 1);
        let mut command = Command::new(&self.program);
        command.args(["cluster", "add-node"]).arg(&self.data).args(["--node", &self.site(node)?]);
        Process::run("`icefarm cluster add-node`", &mut command)?;
        self.size.nodes += 1;
        Ok(node)
    }

    /// Runs a client command, such as `admin status`, that must succeed.
    pub fn run(&self, arguments: &[&str]) -> Result<String, Error> {
        let mut command = Command::new(&self.program);
        command.args(arguments).arg("--cluster").arg(self.profile_file());
        Process::run(&format!("`icefarm {}`", arguments.join(" ")), &mut command)
    }

    /// Puts `setting` (`key = value`) into a node's `node.toml`, in place of the first line with that key. If there is none, the
    /// setting is added below the heading `section`.
    pub fn configure(&self, node: NodeId, section: Option<&str>, setting: &str) -> Result<(), Error> {
        let path = self.home(node).join("node.toml");
        let text = read(&path)?;
        let mut lines: Vec<&str> = text.lines().collect();
        let key = setting.split(' ').next();
        if let Some(line) = lines.iter_mut().find(|line| line.split(' ').next() == key) {
            *line = setting;
        } else if let Some(heading) = lines.iter().position(|line| Some(*line) == section) {
            lines.insert(heading + 1, setting);
        } else {
            return Err(Error::Malformed { path, expected: format!("place for '{setting}'") });
        }
        fs::write(&path, lines.join("\n") + "\n").map_err(Error::io(format!("write {}", path.display())))
    }

    /// The command `icefarm up` for this cluster's data and HTTP ports. A cluster that is too large for its lease gets any free ports.
    pub fn up_command(&self) -> Command {
        let leased = self.ports.of(NodeId(self.size.nodes)).and(self.ports.of(NodeId(1)));
        let http = leased.map_or_else(|_| "127.0.0.1:0".to_owned(), |address| address.to_string());
        let mut command = Command::new(&self.program);
        command.arg("up").arg("--data").arg(&self.data).args(["--http", &http]);
        command
    }

    /// Runs `icefarm up` until it prints `ready`, and returns how long that took. Without [`Self::init`], `icefarm up` founds the
    /// cluster on QUIC ports that are not leased.
    pub fn up<S: AsRef<OsStr>>(&mut self, arguments: &[S]) -> Result<Duration, Error> {
        let (begin, mut command) = (Instant::now(), self.up_command());
        command.args(["--nodes", &self.size.nodes.to_string(), "--shards", &self.size.shards.to_string()]);
        self.up.insert(Process::spawn("`icefarm up`", command.args(arguments))?).wait_line("ready", UP_TIMEOUT)?;
        Ok(begin.elapsed())
    }

    /// The process of `icefarm up`, which may have ended.
    pub fn supervisor(&mut self) -> Result<&mut Process, Error> {
        self.up.as_mut().ok_or_else(|| Error::NotRunning("`icefarm up`".to_owned()))
    }

    /// Sends SIGTERM to every process that was started here, and waits until all have ended.
    pub fn shut_down(&mut self) -> Result<(), Error> {
        let mut all: Vec<Process> = std::mem::take(&mut self.started).into_values().chain(self.up.take()).collect();
        for process in &mut all {
            process.signal(Signal::TERM);
        }
        all.iter_mut().try_for_each(|process| process.wait(STOP_TIMEOUT).map(drop))
    }

    /// Sends SIGKILL to all nodes and to `icefarm up`.
    pub fn kill_all(&mut self) {
        // The nodes come first: they would stop cleanly if `icefarm up` ended before them.
        for node in self.nodes() {
            let _ = self.signal(node, Signal::KILL);
        }
        self.up = None;
        self.started.clear();
    }

    /// The command `icefarm node` for one of this cluster's nodes.
    pub fn node_command(&self, node: NodeId) -> Command {
        node_command(&self.program, &self.home(node))
    }

    /// Starts a node with [`Self::node_command`] or a variation of it; returns at once.
    pub fn start_node(&mut self, node: NodeId, mut command: Command) -> Result<(), Error> {
        self.started.insert(node, Process::spawn(&format!("`icefarm node` ({node})"), &mut command)?);
        Ok(())
    }

    /// Fails if a node that [`Self::start_node`] started has ended.
    pub fn check_started(&mut self, node: NodeId) -> Result<(), Error> {
        self.started.get_mut(&node).map_or(Ok(()), Process::check_running)
    }

    /// The process id of a node, if the node is running.
    pub fn running(&self, node: NodeId) -> Option<u32> {
        let pid = fs::read_to_string(self.home(node).join("pid")).ok()?.trim().parse().ok()?;
        // Process ids are reused, so check that the process is this node.
        let (command, config) = (fs::read(format!("/proc/{pid}/cmdline")).ok()?, self.home(node).join("node.toml"));
        let is_node = command.split(|byte| *byte == 0).any(|word| word == config.as_os_str().as_encoded_bytes());
        (is_node && procfs::is_running(pid)).then_some(pid)
    }

    /// The process id of a node that must be running.
    pub fn pid(&self, node: NodeId) -> Result<u32, Error> {
        self.running(node).ok_or_else(|| Error::NotRunning(node.to_string()))
    }

    /// The process id of the history service that `icefarm up --history` has started.
    pub fn history_pid(&self) -> Result<u32, Error> {
        let pid = read(&self.data.join("history/pid"))?.trim().parse().ok();
        pid.filter(|pid| procfs::is_running(*pid)).ok_or_else(|| Error::NotRunning("the history service".to_owned()))
    }

    /// Sends a signal to a running node; returns at once.
    pub fn signal(&self, node: NodeId, with: Signal) -> Result<(), Error> {
        deliver(self.pid(node)?, with)
    }

    /// Sends SIGTERM or SIGKILL to running nodes at once, and waits until they have ended.
    pub fn stop_nodes(&self, nodes: &[NodeId], with: Signal) -> Result<(), Error> {
        let pids = nodes.iter().map(|node| self.pid(*node)).collect::<Result<Vec<u32>, Error>>()?;
        pids.iter().try_for_each(|pid| signal(*pid, with))?;
        poll(&format!("{nodes:?} have ended"), STOP_TIMEOUT, || {
            pids.iter().find(|pid| procfs::is_running(**pid)).map_or(Ok(()), |pid| Err(format!("process {pid} runs")))
        })
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.kill_all();
        // A node may have written its process id only after the first pass.
        self.kill_all();
    }
}

/// The command `icefarm node` for the node whose files are in `home`.
pub fn node_command(program: &Path, home: &Path) -> Command {
    let mut command = Command::new(program);
    command.arg("node").arg("--config").arg(home.join("node.toml")).arg("--log-dir").arg(home.join("logs"));
    command
}
