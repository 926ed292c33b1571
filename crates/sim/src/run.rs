//! One seed, from its plan to the verdict.

use crate::cluster::Cluster;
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
    /// What happened, counted.
    pub stats: Stats,
    /// What was broken: a promise, or an assertion of the product.
    pub failure: Option<String>,
    /// The diagram, if it was wanted.
    pub lines: Vec<String>,
}

thread_local! {
    /// Whether this thread is playing a run, so that its panics belong in the run's report.
    static RUNNING: Cell<bool> = const { Cell::new(false) };
    static PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Plays `plan` to its end. A panic in the product is a failure like any other.
pub fn run(plan: Plan, traced: bool) -> Report {
    quiet_panics();
    let seed = plan.seed;
    let mut cluster = Cluster::new(plan, traced);
    RUNNING.set(true);
    let result = panic::catch_unwind(AssertUnwindSafe(|| cluster.run_to_end()));
    RUNNING.set(false);
    let failure = if result.is_ok() {
        cluster.oracle().violation().map(Violation::to_string)
    } else {
        let what = PANIC.with(|panic| panic.borrow_mut().take());
        Some(format!("an assertion failed at {}: {}", cluster.now(), what.unwrap_or_default()))
    };
    let digest = cluster.digest();
    let (stats, lines) = cluster.into_results();
    Report { seed, digest, stats, failure, lines }
}

/// Keeps a run's panics off the terminal: its report tells of them.
fn quiet_panics() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let others = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if RUNNING.get() {
                PANIC.with(|panic| *panic.borrow_mut() = Some(info.to_string()));
            } else {
                others(info);
            }
        }));
    });
}
