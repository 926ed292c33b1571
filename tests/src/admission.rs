//! Decides which clusters of a test process run at the same time.
//!
//! Most tests wait for elections, leases and disks, so their clusters share the machine. A test that saturates the processor or asserts a
//! tight time limit runs exclusively. It lets the others go first, because draining the machine for each such test would idle it.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

const CLUSTERS_PER_CORE: usize = 3;
/// All clusters sync to one disk, however many cores there are.
const MAX_CLUSTERS: usize = 8;

static MACHINE: Mutex<Machine> = Mutex::new(Machine { running: 0, is_exclusive: false });
static VACATED: Condvar = Condvar::new();

struct Machine {
    running: usize,
    is_exclusive: bool,
}

/// Permission to run one cluster. A thread must not ask for a second one while it holds the first.
#[derive(Debug)]
pub struct Admission(());

impl Admission {
    /// Waits until there is room beside the clusters that run.
    pub fn shared() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self::enter(MAX_CLUSTERS.min(CLUSTERS_PER_CORE * cores), false)
    }

    /// Waits until no other cluster runs.
    pub fn exclusive() -> Self {
        Self::enter(1, true)
    }

    fn enter(capacity: usize, is_exclusive: bool) -> Self {
        let is_full = |machine: &mut Machine| machine.is_exclusive || machine.running >= capacity;
        let mut machine = lock();
        if is_full(&mut machine) {
            let queued = Instant::now();
            machine = VACATED.wait_while(machine, is_full).unwrap_or_else(PoisonError::into_inner);
            // `cargo xtask test slowest` subtracts this from the test's time.
            println!("seconds in the queue for a cluster: {:.1}", queued.elapsed().as_secs_f64());
        }
        *machine = Machine { running: machine.running + 1, is_exclusive };
        Self(())
    }
}

impl Drop for Admission {
    fn drop(&mut self) {
        let mut machine = lock();
        *machine = Machine { running: machine.running - 1, is_exclusive: false };
        VACATED.notify_all();
    }
}

fn lock() -> MutexGuard<'static, Machine> {
    MACHINE.lock().unwrap_or_else(PoisonError::into_inner)
}
