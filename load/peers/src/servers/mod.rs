//! Starts each peer's server processes, with the settings that suit it best.

mod etcd;
mod postgres;
mod redis;
mod zookeeper;

use crate::Failure;
use crate::subprocess::Measurement;
use crate::work::{Peer, REDIS_REPLICAS, Work, word};
use harness::{Cluster, Ports, Process, Signal, Size, TempDir};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// How long a server may take to stop before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);

/// Running servers. When dropped, they are stopped and their data is deleted.
#[derive(Debug)]
pub struct Servers {
    peer: Peer,
    /// Our own cluster, or else the processes of another peer.
    cluster: Option<Cluster>,
    children: Vec<Process>,
    ports: Ports,
    folder: TempDir,
    /// The address for clients, in the peer's own notation.
    address: String,
    /// The number of clients that were started. Each has keys of its own.
    clients: u64,
}

impl Servers {
    /// Starts a peer's servers, with their data in `parent`. They may not be ready yet, so clients have to wait.
    pub fn start(peer: Peer, parent: &Path, icefarm: &Path) -> Result<Self, Failure> {
        let (ports, folder) = (Ports::lease()?, TempDir::new_in(parent, &format!("race-{peer}"))?);
        let mut servers =
            Self { peer, cluster: None, children: Vec::new(), ports, folder, address: String::new(), clients: 0 };
        servers.address = match peer {
            Peer::Ours => {
                let cluster = Cluster::new(icefarm.to_owned(), servers.folder().join("data"), Size::default())?;
                let cluster = servers.cluster.insert(cluster);
                cluster.up::<&str>(&[])?;
                cluster.profile_file().display().to_string()
            }
            Peer::Etcd => etcd::start(&mut servers)?,
            Peer::Zookeeper => zookeeper::start(&mut servers)?,
            Peer::RedisReplicated => redis::start(&mut servers, REDIS_REPLICAS)?,
            Peer::Redis => redis::start(&mut servers, 0)?,
            Peer::Postgres => postgres::start(&mut servers)?,
        };
        Ok(servers)
    }

    /// The directory with the servers' files.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// The cluster, if the peer is ours.
    pub fn cluster(&self) -> Option<&Cluster> {
        self.cluster.as_ref()
    }

    /// Starts a client that gives these servers some work.
    pub fn drive(&mut self, work: Work, in_flight: usize, seconds: u64) -> Result<Measurement, Failure> {
        self.clients += 1;
        let pids: Vec<String> = self.processes().map(|process| process.pid().to_string()).collect();
        let flags = [
            ("peer", word(self.peer)),
            ("work", word(work)),
            ("at", self.address.clone()),
            ("servers", pids.join(",")),
            ("nth", self.clients.to_string()),
        ];
        Measurement::start("drive", in_flight, seconds, &flags)
    }

    /// Fails if a server has ended; the error includes its last output.
    pub fn check(&mut self) -> Result<(), Failure> {
        Ok(self.processes().try_for_each(Process::check_running)?)
    }

    fn processes(&mut self) -> impl Iterator<Item = &mut Process> {
        self.children.iter_mut().chain(self.cluster.as_mut().and_then(|cluster| cluster.supervisor().ok()))
    }

    fn spawn(&mut self, command: &mut Command) -> Result<(), Failure> {
        self.children.push(Process::spawn(self.peer.title(), command)?);
        Ok(())
    }

    fn ports<const N: usize>(&self) -> Result<[u16; N], Failure> {
        let mut ports = [0; N];
        for port in &mut ports {
            *port = self.ports.spare()?.port();
        }
        Ok(ports)
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        // SIGINT is PostgreSQL's fast shutdown, which does not wait for clients to disconnect.
        let stop = if self.peer == Peer::Postgres { Signal::INT } else { Signal::TERM };
        self.processes().for_each(|process| process.signal(stop));
        self.processes().for_each(|process| drop(process.wait(STOP_TIMEOUT)));
    }
}

/// The path of a program on `PATH`.
fn program(name: &str) -> Result<PathBuf, Failure> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&path).map(|folder| folder.join(name)).find(|path| path.is_file());
    found.ok_or_else(|| format!("{name} is not on this machine: `cargo xtask race` installs it").into())
}
