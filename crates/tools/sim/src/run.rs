//! Runs one plan to its end and reports the result, turning panics into failures.

use crate::cluster::Cluster;
use crate::gateways;
use crate::oracle::Violation;
use crate::plan::Plan;
use crate::stats::Stats;
use std::cell::{Cell, RefCell};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

/// The outcome of a run.
#[derive(Clone, Debug)]
pub struct Report {
    /// The run's seed.
    pub seed: u64,
    /// A digest of everything that happened.
    pub digest: u64,
    /// The run's counters.
    pub stats: Stats,
    /// The violated property or failed assertion, if any.
    pub failure: Option<String>,
    /// The trace, if it was enabled.
    pub lines: Vec<String>,
}

thread_local! {
    /// Whether this thread is in a run, so that its panics belong in the run's report.
    static RUNNING: Cell<bool> = const { Cell::new(false) };
    static PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Runs `plan` to its end, and then its seed's [`gateways`]. A panic in the code under test is a failure like any other.
pub fn run(plan: Plan, traced: bool) -> Report {
    quiet_panics();
    let seed = plan.seed;
    let mut cluster = Cluster::new(plan, traced);
    RUNNING.set(true);
    let result = panic::catch_unwind(AssertUnwindSafe(|| {
        cluster.run_to_end();
        gateways::run(seed)
    }));
    RUNNING.set(false);
    let failure = if result.is_ok() {
        cluster.oracle().violation().map(Violation::to_string)
    } else {
        let what = PANIC.take();
        Some(format!("an assertion failed at {}: {}", cluster.now(), what.unwrap_or_default()))
    };
    let digest = cluster.digest();
    let (stats, lines) = cluster.into_results();
    let (more, broken) = result.unwrap_or_default();
    let (failure, lines) = match (failure, broken) {
        (None, Some((violation, trace))) => (Some(format!("gateways, {violation}")), trace),
        (failure, _) => (failure, lines),
    };
    Report { seed, digest, stats: stats.plus(&more), failure, lines }
}

/// Captures a run's panic messages for its report, instead of printing them.
fn quiet_panics() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let others = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if RUNNING.get() {
                PANIC.set(Some(info.to_string()));
            } else {
                others(info);
            }
        }));
    });
}
