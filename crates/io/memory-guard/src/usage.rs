//! How much of a memory limit is in use, and the thread that measures the process's control groups.

use crate::MemoryLimit;
use crate::control_group::{ControlGroup, read_file};
use std::sync::LazyLock;
use std::time::Duration;
use tokio::sync::watch;

const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);

const STATM: &str = "/proc/self/statm";
const RESIDENT_COLUMN: usize = 1;
const SHARED_COLUMN: usize = 2;

/// Bytes of memory, and the limit that they count against.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    pub used: u64,
    pub limit: u64,
}

impl Usage {
    pub fn percent(self) -> u64 {
        self.used.saturating_mul(100) / self.limit.max(1)
    }

    /// The last sample of the control group that is nearest to its limit.
    pub fn of_fullest_group() -> Option<Self> {
        static LATEST: LazyLock<watch::Receiver<Option<Usage>>> = LazyLock::new(start_sampling);
        *LATEST.borrow()
    }
}

/// A read of `memory.stat` makes the kernel add up the counters of all cores, for which no turn should wait.
fn start_sampling() -> watch::Receiver<Option<Usage>> {
    let (samples, latest) = watch::channel(None);
    let sample = move || {
        let measure = |group: &ControlGroup| Usage { used: group.unreclaimable(&read_file), limit: group.limit };
        loop {
            let groups = ControlGroup::limited(&read_file);
            MemoryLimit::refresh(&groups);
            samples.send_replace(groups.iter().map(measure).max_by_key(|usage| usage.percent()));
            std::thread::sleep(SAMPLE_INTERVAL);
        }
    };

    if let Err(error) = std::thread::Builder::new().name("memory".to_owned()).spawn(sample) {
        tracing::warn!(%error, "cannot watch the control group: only this process's own memory counts");
    }
    latest
}

/// The resident memory of this process; 0 if there is no `/proc`.
pub fn resident_bytes() -> u64 {
    bytes_at(&read_file(STATM.as_ref()), RESIDENT_COLUMN)
}

/// The resident memory that no file backs, and that the kernel therefore cannot reclaim.
pub fn anonymous_bytes() -> u64 {
    let statm = read_file(STATM.as_ref());
    bytes_at(&statm, RESIDENT_COLUMN).saturating_sub(bytes_at(&statm, SHARED_COLUMN))
}

fn bytes_at(statm: &str, column: usize) -> u64 {
    let pages: u64 = statm.split(' ').nth(column).and_then(|pages| pages.parse().ok()).unwrap_or(0);
    pages * rustix::param::page_size() as u64
}
