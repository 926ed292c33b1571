//! The CPU time and the memory of a cluster's servers. They are read from `/proc`, which costs the servers nothing.

use futures_util::FutureExt;
use generator::Failure;
use generator::cluster::Cluster;
use harness::procfs;
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Keys of [`Load::cores_by_thread`]. A node's first thread runs its turns.
pub const CONSENSUS: &str = "main";
pub const GATEWAYS: &str = "standalone gateways";
pub const HISTORY: &str = "history";

/// The process ids of the servers.
#[derive(Debug)]
pub struct Meter {
    nodes: Vec<u32>,
    gateways: Vec<u32>,
    history: u32,
}

/// The mean use of the machine over some time.
#[derive(Debug, Serialize)]
pub struct Load {
    /// The nodes, the standalone gateways and the history service.
    pub server_cores: f64,
    /// The same by the names of the nodes' threads, and `history` and `standalone gateways`.
    pub cores_by_thread: BTreeMap<String, f64>,
    pub generator_cores: f64,
    /// The servers' resident memory at the end. It leaves out the program's file, which they share.
    pub server_bytes: u64,
    /// The parts of it that belong to the standalone gateways and to the history service.
    pub gateway_bytes: u64,
    pub history_bytes: u64,
}

/// CPU seconds since the processes began.
struct Reading {
    servers: f64,
    threads: BTreeMap<String, f64>,
    generator: f64,
}

impl Meter {
    pub fn new(cluster: &Cluster) -> Result<Self, Failure> {
        let nodes = cluster.nodes().map(|node| cluster.pid(node)).collect::<Result<_, _>>()?;
        let gateways = cluster.gateways().iter().map(|gateway| gateway.pid).collect();
        Ok(Self { nodes, gateways, history: cluster.history_pid()? })
    }

    /// Measures from now on for this long.
    pub async fn over(&self, time: Duration) -> Result<Load, Failure> {
        self.during(tokio::time::sleep(time).map(Ok)).await
    }

    /// Measures until `work` has ended.
    pub async fn during(&self, work: impl Future<Output = Result<(), Failure>>) -> Result<Load, Failure> {
        let (begun, first) = (Instant::now(), self.read()?);
        work.await?;
        let (seconds, last) = (begun.elapsed().as_secs_f64(), self.read()?);

        let mut cores_by_thread = last.threads;
        for (name, used) in &mut cores_by_thread {
            // A thread that has ended takes its time with it.
            *used = (*used - first.threads.get(name).unwrap_or(&0.0)).max(0.0) / seconds;
        }

        let memory =
            |pids: &[u32]| pids.iter().map(|pid| procfs::memory_bytes(*pid, "RssAnon")).sum::<Result<u64, _>>();
        let (gateway_bytes, history_bytes) = (memory(&self.gateways)?, memory(&[self.history])?);
        Ok(Load {
            server_cores: (last.servers - first.servers) / seconds,
            cores_by_thread,
            generator_cores: (last.generator - first.generator) / seconds,
            server_bytes: memory(&self.nodes)? + gateway_bytes + history_bytes,
            gateway_bytes,
            history_bytes,
        })
    }

    fn read(&self) -> Result<Reading, Failure> {
        let mut servers = procfs::cpu_seconds(self.history)?;
        let mut threads = BTreeMap::from([(HISTORY.to_owned(), servers)]);
        for pid in &self.nodes {
            servers += procfs::cpu_seconds(*pid)?;
            for (name, seconds) in procfs::thread_cpu_seconds(*pid)? {
                *threads.entry(name).or_default() += seconds;
            }
        }
        for pid in &self.gateways {
            let seconds = procfs::cpu_seconds(*pid)?;
            servers += seconds;
            *threads.entry(GATEWAYS.to_owned()).or_default() += seconds;
        }
        Ok(Reading { servers, threads, generator: procfs::cpu_seconds(std::process::id())? })
    }
}
