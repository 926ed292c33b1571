//! The supervisor of `icefarm up`: starts the node processes, waits until they are ready, reports those that exit, and stops them.

use super::files::ClusterFile;
use super::local_gateways::LocalGateways;
use super::processes::{ChildProcess, MemoryShares, describe};
use super::public_address::PublicAddress;
use super::{bots, files, processes};
use crate::output::{Exit, Failure, log, stdout};
use crate::runtime::StopSignals;
use client::{Client, Profile};
use paxos::NodeId;
use rustix::process::Signal;
use settings::NodeConfig;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::{Instant, MissedTickBehavior, interval};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// `up` exits when this many polls in a row find no node, which takes five seconds. By the clock, one poll after a stall would suffice.
const ALL_DOWN_POLLS: u32 = 100;

const START_TIMEOUT: Duration = Duration::from_mins(1);
/// `up` says `ready` after this time, even if the history service is still catching up.
const HISTORY_TIMEOUT: Duration = Duration::from_secs(20);

/// The time between SIGTERM and SIGKILL.
const STOP_TIMEOUT: Duration = Duration::from_secs(8);

/// How long to wait for killed processes to exit.
const KILL_TIMEOUT: Duration = Duration::from_secs(1);

/// The nodes to start: those that the cluster was founded with and those added since, without those removed.
fn nodes_to_start(data: &Path, founded: &ClusterFile) -> Result<Vec<String>, Failure> {
    let mut nodes = files::node_dirs(data)?;
    nodes.extend((1..=founded.nodes).map(NodeId));
    nodes.sort_unstable();
    nodes.dedup();
    // A folder without this file was never finished.
    let (here, gone): (Vec<NodeId>, Vec<NodeId>) =
        nodes.into_iter().partition(|node| data.join(node.to_string()).join("node.toml").is_file());
    if here.is_empty() {
        return Err(Failure::machine(format!("{} has no node's folder left", data.display())));
    }
    for node in gone {
        let folder = if data.join(node.to_string()).is_dir() { "no finished folder" } else { "no folder" };
        stdout::note(format_args!("node {node} has {folder} in {}, so it is not started", data.display()));
    }
    Ok(here.into_iter().filter(|node| !files::was_removed(data, *node)).map(|node| node.to_string()).collect())
}

async fn connect(profile: &Path) -> Result<Client, Failure> {
    let profile = Profile::load(profile).map_err(|error| Failure::cannot("read the profile", error))?;
    let connected = Client::connect(profile, client::Options::default()).await;
    connected.map_err(|error| Failure::new(Exit::Unavailable, format!("cannot connect to the cluster: {error}")))
}

/// Reports the exit of the history service, once. Returns whether it has exited.
fn report_history_exit(process: &mut ChildProcess, data: &Path) -> bool {
    if let Some(status) = process.poll_exit() {
        let (stderr, data) = (process.stderr_tail(), data.display());
        stdout::note(format_args!("the history service has ended: {}\n{stderr}", describe(status)));
        process.print_restart_hint(format_args!("history --data {data}/history --cluster {data}/client.toml"));
    }
    process.has_exited()
}

/// What runs beside the nodes.
pub struct Extras {
    pub bots: usize,
    pub history: bool,
    /// The names of the gateways' folders.
    pub gateways: Vec<String>,
}

/// The processes of a local cluster.
pub struct Supervisor {
    data: PathBuf,
    nodes: Vec<ChildProcess>,
    gateways: LocalGateways,
    history: Option<ChildProcess>,
    stop: StopSignals,
}

impl Supervisor {
    pub async fn run(data: &Path, founded: &ClusterFile, extras: Extras) -> Result<(), Failure> {
        let mut cluster = Self {
            data: data.to_owned(),
            nodes: Vec::new(),
            gateways: LocalGateways::default(),
            history: None,
            stop: StopSignals::install()?,
        };
        let result = cluster.serve(founded, extras).await;
        cluster.stop().await;
        result
    }

    async fn serve(
        &mut self,
        founded: &ClusterFile,
        Extras { bots, history, gateways }: Extras,
    ) -> Result<(), Failure> {
        let nodes = nodes_to_start(&self.data, founded)?;
        let shares = MemoryShares::among(nodes.len() + gateways.len() + usize::from(history));
        for name in nodes {
            let process = ChildProcess::start("node", &self.data.join(&name), &name, shares)?;
            self.nodes.push(process);
        }
        let addresses = self.configs()?.iter().map(PublicAddress::of).collect::<Result<Vec<_>, _>>()?;
        if !self.until_ready(&addresses).await? {
            return Ok(());
        }
        // Nodes that have exited by now were removed from the cluster.
        let first = self.nodes.iter().position(|node| !node.has_exited());
        self.nodes.retain(|node| !node.has_exited());
        let Some(first) = first.map(|first| addresses[first].url()) else {
            return Err(Failure::machine("all nodes were removed from the cluster"));
        };
        let profile = self.data.join("client.toml");
        if history && !self.start_history(&profile, shares).await? {
            return Ok(());
        }
        let gateways = tokio::select! {
            rows = self.gateways.start(&self.data, &gateways, shares, connect(&profile)) => rows?,
            () = self.stop.recv() => return Ok(()),
        };
        if log::is_json() {
            tracing::info!(url = %first, profile = %profile.display(), "ready");
        } else {
            stdout::text(&format!("{}{gateways}\n\nready\n\n{}", self.table(founded)?, self.next_steps(&first)))?;
        }
        let bots = self.start_bots(bots, &profile).await?;
        let result = self.watch().await;
        if let Some(bots) = bots {
            bots.abort();
        }
        result
    }

    /// Waits until every node is ready; returns `false` on a stop signal. A node that exits is a failure, unless it was removed from the
    /// cluster.
    async fn until_ready(&mut self, addresses: &[PublicAddress]) -> Result<bool, Failure> {
        let deadline = Instant::now() + START_TIMEOUT;
        let mut poll = interval(POLL_INTERVAL);
        loop {
            tokio::select! {
                _ = poll.tick() => {}
                () = self.stop.recv() => return Ok(false),
            }
            for node in &mut self.nodes {
                if let Some(status) = node.poll_exit() {
                    let stderr = node.stderr_tail();
                    if node.name().parse().is_ok_and(|node| files::was_removed(&self.data, node)) {
                        stdout::note(stderr);
                        continue;
                    }
                    let status = match status.code() {
                        Some(2) => Exit::Usage,
                        Some(6) => Exit::Machine,
                        _ => Exit::Bug,
                    };
                    return Err(Failure::new(status, format!("node {} did not start: {stderr}", node.name())));
                }
            }
            let mut waiting = None;
            for (node, address) in self.nodes.iter().zip(addresses).filter(|(node, _)| !node.has_exited()) {
                // Another program may answer at the node's address. A node that has written its process id has bound its ports.
                let began = processes::running(&self.data.join(node.name())) == Some(node.pid());
                let why = if began { address.not_ready().await } else { Some("it has not started".to_owned()) };
                if let Some(why) = why {
                    waiting = Some((node.name().to_owned(), why));
                    break;
                }
            }
            match waiting {
                None => return Ok(true),
                Some((name, why)) if Instant::now() >= deadline => {
                    let logs = self.data.join(&name).join("logs");
                    return Err(Failure::new(
                        Exit::Unavailable,
                        format!("node {name} is not ready after {} s: {why}", START_TIMEOUT.as_secs()),
                    )
                    .hint(format!("its log is in {}", logs.display())));
                }
                Some(_) => {}
            }
        }
    }

    fn table(&self, founded: &ClusterFile) -> Result<String, Failure> {
        let (shards, voters, world) = (founded.shards, founded.voters, &founded.world);
        let mut rows = vec![
            format!("{shards} shards with {voters} voters each, world '{world}'"),
            String::new(),
            format!("{:<6}{:<10}{:<23}{:<23}log", "node", "process", "QUIC", "HTTP"),
        ];
        for (node, config) in self.nodes.iter().zip(self.configs()?) {
            let (pid, logs) = (node.pid(), self.data.join(node.name()).join("logs"));
            let (quic, http) = (config.quic.to_string(), config.http.to_string());
            rows.push(format!("{:<6}{pid:<10}{quic:<23}{http:<23}{}", node.name(), logs.display()));
        }
        Ok(rows.join("\n"))
    }

    fn configs(&self) -> Result<Vec<NodeConfig>, Failure> {
        let load = |node: &ChildProcess| {
            let config = NodeConfig::load(&self.data.join(node.name()).join("node.toml"));
            config.map_err(Failure::machine)
        };
        self.nodes.iter().map(load).collect()
    }

    fn next_steps(&self, page: &str) -> String {
        let program = std::env::args().next().unwrap_or_else(|| "icefarm".into());
        let data = self.data.display();
        let export = if self.data == Path::new("./icefarm-data") {
            String::new()
        } else {
            format!("  export ICEFARM_CLUSTER={data}/client.toml\n")
        };
        format!(
            "Play in a browser:        {page}/\n\
Watch the cluster there:  {page}/console\n\n\
Or from another terminal:\n{export}\
  \x20 {program} claim 694220,481620 --as scrat    # take a field\n\
  \x20 {program} view 694200,481610                # look around\n\
  \x20 {program} sites                             # free land beside other players\n\
  \x20 {program} admin nodes                       # who leads what\n\
  \x20 kill -9 $(cat {data}/n2/pid)                # and see the others carry on\n\
Ctrl-C stops everything; `icefarm up` continues from {data}.\n"
        )
    }

    /// Starts the history service, and waits until it follows the cluster; returns `false` on a stop signal. Play does not need the
    /// service, so its failure is only reported.
    async fn start_history(&mut self, profile: &Path, shares: MemoryShares) -> Result<bool, Failure> {
        let process = self.history.insert(ChildProcess::start_history(&self.data, shares)?);
        let client = connect(profile).await?;
        let follows = async {
            let mut poll = interval(POLL_INTERVAL);
            while !report_history_exit(process, &self.data) && client.history().synced().end().await.is_err() {
                poll.tick().await;
            }
        };
        let goes_on = tokio::select! {
            waited = tokio::time::timeout(HISTORY_TIMEOUT, follows) => {
                if waited.is_err() {
                    stdout::note(format_args!("the history service is not ready yet: its log is in {}/history/logs", self.data.display()));
                }
                true
            }
            () = self.stop.recv() => false,
        };
        client.close().await;
        Ok(goes_on)
    }

    async fn start_bots(&self, count: usize, profile: &Path) -> Result<Option<tokio::task::JoinHandle<()>>, Failure> {
        if count == 0 {
            return Ok(None);
        }
        let client = connect(profile).await?;
        stdout::status(bots::announcement(&client.rules(), count))?;
        let profile = profile.to_owned();
        Ok(Some(tokio::spawn(async move {
            tokio::select! {
                () = bots::run(client.clone(), count) => {}
                never = super::renewal::follow_profile(&client, &profile) => match never {},
            }
        })))
    }

    /// Reports nodes that exit, until a stop signal arrives or no node is left.
    async fn watch(&mut self) -> Result<(), Failure> {
        let mut poll = interval(POLL_INTERVAL);
        poll.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut polls_without_node = 0;
        loop {
            tokio::select! {
                _ = poll.tick() => {}
                () = self.stop.recv() => return Ok(()),
            }
            let runs =
                |node: &ChildProcess| !node.has_exited() || processes::running(&self.data.join(node.name())).is_some();
            // A node writes its pid file only after it has recovered its data, which can take longer than the time-out.
            let starts = |node: &ChildProcess| processes::started_from(&self.data.join(node.name())).is_some();
            let has_node = self.nodes.iter().any(runs) || self.nodes.iter().any(starts);
            polls_without_node = if has_node { 0 } else { polls_without_node + 1 };
            if polls_without_node >= ALL_DOWN_POLLS {
                return Err(Failure::machine("all nodes have ended, and none was started again")
                    .hint("the lines above say why; `icefarm up` continues with the same data"));
            }
            self.gateways.report_exits(&self.data);
            if let Some(history) = &mut self.history {
                report_history_exit(history, &self.data);
            }
            for node in &mut self.nodes {
                if let Some(status) = node.poll_exit() {
                    let stderr = node.stderr_tail();
                    stdout::note(format_args!("node {} has ended: {}", node.name(), describe(status)));
                    if !stderr.is_empty() {
                        stdout::note(stderr);
                    }
                    let config = self.data.join(node.name()).join("node.toml");
                    node.print_restart_hint(format_args!("node --config {}", config.display()));
                }
            }
        }
    }

    /// Stops every node with SIGTERM, and after a time-out with SIGKILL.
    async fn stop(&mut self) {
        self.nodes.extend(self.gateways.kill());
        self.nodes.extend(self.history.take());
        for node in &self.nodes {
            node.terminate();
        }
        let homes: Vec<PathBuf> = self.nodes.iter().map(|node| self.data.join(node.name())).collect();
        let ours: Vec<u32> = self.nodes.iter().map(ChildProcess::pid).collect();
        // Nodes that a user has restarted by hand.
        let others = homes.iter().filter_map(|home| processes::running(home)).filter(|pid| !ours.contains(pid));
        let others: Vec<u32> = others.collect();
        for &pid in &others {
            processes::signal(pid, Signal::TERM);
        }
        let deadline = Instant::now() + STOP_TIMEOUT;
        let mut poll = interval(POLL_INTERVAL);
        while self.any_alive(&others) && Instant::now() < deadline {
            poll.tick().await;
        }
        if !self.any_alive(&others) {
            return;
        }
        for node in self.nodes.iter_mut().filter(|node| !node.has_exited()) {
            stdout::note(format_args!(
                "node {} did not stop and was killed (nothing acknowledged is lost)",
                node.name()
            ));
            node.kill();
        }
        for &pid in &others {
            processes::signal(pid, Signal::KILL);
        }
        // The processes take a moment to end, and only then is their data free.
        let deadline = Instant::now() + KILL_TIMEOUT;
        while self.any_alive(&others) && Instant::now() < deadline {
            poll.tick().await;
        }
    }

    /// Reaps all child processes that have exited. Returns whether any child, or any of the processes `others`, is still alive.
    fn any_alive(&mut self, others: &[u32]) -> bool {
        for node in &mut self.nodes {
            node.poll_exit();
        }
        self.nodes.iter().any(|node| !node.has_exited()) || others.iter().any(|&pid| processes::is_alive(pid))
    }
}
