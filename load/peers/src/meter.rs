//! Measures a closed loop: the operations that end after the warm-up and before the end.

use crate::Failure;
use crate::cli::Task;
use crate::common::stats::{Distribution, Summary};
use harness::procfs::tree_cpu_seconds;
use serde::{Deserialize, Serialize};
use std::cell::{Cell, RefCell};
use std::ops::Range;
use std::time::{Duration, Instant};

/// How long measuring waits while connections and batches reach their final size.
const WARM_UP: Duration = Duration::from_secs(1);

/// What one peer did at one depth.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Measured {
    /// Operations a second.
    pub per_s: f64,
    /// The median latency in milliseconds.
    pub p50_ms: f64,
    /// The 99th percentile of the latency, in milliseconds.
    pub p99_ms: f64,
    /// CPU seconds of all servers per 1,000 operations.
    pub servers_cpu: f64,
    /// CPU seconds of the client per 1,000 operations.
    pub client_cpu: f64,
    /// The size of one answer in bytes, where that matters.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub answer_bytes: Option<u64>,
}

impl Measured {
    /// A measurement of the rate alone.
    pub fn rate(per_s: f64) -> Self {
        Self { per_s, p50_ms: 0.0, p99_ms: 0.0, servers_cpu: 0.0, client_cpu: 0.0, answer_bytes: None }
    }
}

/// Counts the operations of a closed loop.
#[derive(Debug)]
pub struct Meter {
    from: Instant,
    to: Instant,
    next: Cell<u64>,
    done: Cell<u64>,
    latency: RefCell<Distribution>,
    /// CPU seconds per 1,000 operations: of the servers, and of the client.
    cpu: Cell<(f64, f64)>,
}

impl Meter {
    /// Starts measuring now.
    pub fn new(seconds: u64) -> Self {
        let from = Instant::now() + WARM_UP;
        let to = from + Duration::from_secs(seconds);
        Self { from, to, next: Cell::new(0), done: Cell::new(0), latency: RefCell::default(), cpu: Cell::default() }
    }

    /// Whether new operations may still begin.
    pub fn is_open(&self) -> bool {
        Instant::now() < self.to
    }

    /// Hands out numbers for `count` operations; no number is handed out twice.
    pub fn take(&self, count: u64) -> Range<u64> {
        let first = self.next.get();
        self.next.set(first + count);
        first..first + count
    }

    /// Records that `count` operations that began at `begun` have been answered now.
    pub fn done(&self, begun: Instant, now: Instant, count: u64) {
        if (self.from..self.to).contains(&now) {
            self.done.set(self.done.get() + count);
            self.latency.borrow_mut().note_many(now - begun, count);
        }
    }

    /// Measures the CPU of the servers and the client while operations are counted.
    pub async fn watch(&self, task: &Task) -> Result<(), Failure> {
        let own = [std::process::id()];
        tokio::time::sleep_until(self.from.into()).await;
        let (servers, client, done) = (tree_cpu_seconds(&task.servers)?, tree_cpu_seconds(&own)?, self.done.get());
        tokio::time::sleep_until(self.to.into()).await;
        let thousands = (self.done.get() - done).max(1) as f64 / 1e3;
        let cpu = |roots: &[u32], before: f64| Ok::<f64, Failure>((tree_cpu_seconds(roots)? - before) / thousands);
        self.cpu.set((cpu(&task.servers, servers)?, cpu(&own, client)?));
        Ok(())
    }

    /// The result.
    pub fn measured(&self) -> Measured {
        let Summary { per_s, p50_ms, p99_ms } = Summary::new(&self.latency.borrow(), self.to - self.from);
        let (servers_cpu, client_cpu) = self.cpu.get();
        Measured { per_s, p50_ms, p99_ms, servers_cpu, client_cpu, answer_bytes: None }
    }
}
