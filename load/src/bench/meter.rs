//! The CPU time and the memory of processes. They are read from `/proc`, which costs the servers nothing.

use generator::Failure;
use harness::procfs;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio::time::sleep;

/// The ids of the processes that are measured.
#[derive(Clone, Debug, Default)]
pub struct Meter {
    /// Usually the nodes. Their threads are also measured by name.
    pub servers: Vec<u32>,
    pub gateways: Vec<u32>,
    /// The history service or the archiver.
    pub service: Option<u32>,
    /// Its descendants count too, including those that have exited.
    pub database: Option<u32>,
}

/// The CPU of each part of a [`Meter`], and of this process.
#[derive(Debug)]
pub struct Cpu {
    pub servers: f64,
    pub threads: BTreeMap<String, f64>,
    pub gateways: f64,
    pub service: f64,
    pub database: f64,
    pub generator: f64,
}

/// The mean use of the machine over some time.
#[derive(Debug)]
pub struct Used {
    pub seconds: f64,
    pub cores: Cpu,
    /// The share of this machine's CPU time in use. Near 1, latencies are those of its scheduler.
    pub machine_busy: f64,
    /// All cores of the machine, also those that this process may not use.
    pub machine_cores: f64,
}

/// The counters at one moment.
pub struct Reading {
    meter: Meter,
    at: Instant,
    seconds: Cpu,
    machine_busy_s: f64,
    machine_total_s: f64,
}

impl Meter {
    pub fn of(servers: &[u32]) -> Self {
        Self { servers: servers.to_vec(), ..Self::default() }
    }

    pub fn read(&self) -> Result<Reading, Failure> {
        let mut threads = BTreeMap::new();
        for pid in &self.servers {
            for (name, seconds) in procfs::thread_cpu_seconds(*pid)? {
                *threads.entry(name).or_default() += seconds;
            }
        }

        let sum = |pids: &[u32]| pids.iter().try_fold(0.0, |sum, pid| procfs::cpu_seconds(*pid).map(|used| sum + used));
        let seconds = Cpu {
            servers: sum(&self.servers)?,
            threads,
            gateways: sum(&self.gateways)?,
            service: sum(self.service.as_slice())?,
            database: self.database.map_or(Ok(0.0), |pid| procfs::tree_cpu_seconds(&[pid]))?,
            generator: sum(&[std::process::id()])?,
        };
        let (machine_busy_s, machine_total_s) = procfs::machine_cpu_seconds()?;
        Ok(Reading { meter: self.clone(), at: Instant::now(), seconds, machine_busy_s, machine_total_s })
    }

    /// Measures from now on for this long.
    pub async fn over(&self, time: Duration) -> Result<Used, Failure> {
        let before = self.read()?;
        sleep(time).await;
        before.used_since()
    }
}

impl Reading {
    pub fn used_since(&self) -> Result<Used, Failure> {
        let now = self.meter.read()?;
        let seconds = (now.at - self.at).as_secs_f64();
        // A thread that has ended takes its time with it, so a counter may fall.
        let rate = |of: &dyn Fn(&Cpu) -> f64| (of(&now.seconds) - of(&self.seconds)).max(0.0) / seconds;
        let thread = |name: &String| (name.clone(), rate(&|cpu| cpu.threads.get(name).copied().unwrap_or(0.0)));

        let cores = Cpu {
            servers: rate(&|cpu| cpu.servers),
            threads: now.seconds.threads.keys().map(thread).collect(),
            gateways: rate(&|cpu| cpu.gateways),
            service: rate(&|cpu| cpu.service),
            database: rate(&|cpu| cpu.database),
            generator: rate(&|cpu| cpu.generator),
        };
        let machine_s = now.machine_total_s - self.machine_total_s;
        let machine_busy = (now.machine_busy_s - self.machine_busy_s) / machine_s;
        Ok(Used { seconds, cores, machine_busy, machine_cores: (machine_s / seconds).round() })
    }
}

/// The resident memory of these processes, without the program's file, which they share.
pub fn private_bytes(pids: &[u32]) -> Result<u64, harness::Error> {
    pids.iter().map(|pid| procfs::memory_bytes(*pid, "RssAnon")).sum()
}
