//! The driver's threads, as the host sees them.
//!
//! The workers get only work that is large enough and spans two or more shards. A shard is never divided among them,
//! and the store commits checkpoints on one thread. Effects are collected in shard order, so they are the same with any
//! number of workers.

use std::fmt::Debug;

/// Work on one replica. Jobs share nothing, so their order and their threads cannot change a result.
pub type Job<'a> = Box<dyn FnOnce() + Send + 'a>;

/// Runs the parts of a turn that concern one replica each: applying chosen slots, and encoding checkpoints.
pub trait Workers: Debug + Send + Sync {
    /// Work that covers fewer bytes of log than this is not worth waking a thread, and the host does it inline.
    fn min_bytes(&self) -> usize;

    /// Runs every job, and returns when all have finished.
    fn run(&self, jobs: Vec<Job<'_>>);

    /// Like [`Workers::run`], but the calling thread takes only `own` if there are others for the `jobs`.
    fn run_beside(&self, own: Job<'_>, jobs: Vec<Job<'_>>) {
        own();
        self.run(jobs);
    }
}
