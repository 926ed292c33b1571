//! The threads that apply chosen slots and encode checkpoints for a [`host::Host`].
//!
//! The thread that runs the turn is one of the workers. All of them take jobs from one queue, so a large job delays only itself. A job that
//! panics makes the turn panic, after the other jobs have ended.

use host::{Job, Workers};
use rayon_core::{ThreadPool, ThreadPoolBuilder};
use std::io;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, PoisonError};

/// About two milliseconds of applying. Turns grow that large when one thread cannot keep up. For smaller ones, waking a thread and moving
/// the replicas to its cache would cost a noticeable share of the work.
pub const MIN_BYTES: usize = 128 << 10;

#[derive(Debug)]
struct Pool {
    helpers: ThreadPool,
    min_bytes: usize,
}

/// Starts `workers - 1` threads, which share all work that covers at least `min_bytes` of log. A single worker needs no pool.
pub fn start(workers: NonZeroUsize, min_bytes: usize) -> io::Result<Option<Arc<dyn Workers>>> {
    let helpers @ 1.. = workers.get() - 1 else { return Ok(None) };
    let helpers = ThreadPoolBuilder::new().num_threads(helpers).thread_name(|_| "worker".to_owned()).build();
    Ok(Some(Arc::new(Pool { helpers: helpers.map_err(io::Error::other)?, min_bytes })))
}

impl Workers for Pool {
    fn min_bytes(&self) -> usize {
        self.min_bytes
    }

    fn run(&self, jobs: Vec<Job<'_>>) {
        self.share(None, jobs);
    }

    fn run_beside(&self, own: Job<'_>, jobs: Vec<Job<'_>>) {
        self.share(Some(own), jobs);
    }
}

impl Pool {
    /// Without a job of its `own`, the calling thread takes part in the `jobs`.
    fn share(&self, own: Option<Job<'_>>, jobs: Vec<Job<'_>>) {
        let helpers = self.helpers.current_num_threads().min(jobs.len().saturating_sub(own.is_none().into()));
        let queue = Mutex::new(jobs.into_iter());
        let next = || queue.lock().unwrap_or_else(PoisonError::into_inner).next();
        let drain = || {
            while let Some(job) = next() {
                job();
                // The caller's own job may have shared further work, and waits for it.
                self.helpers.yield_now();
            }
        };

        self.helpers.in_place_scope(|scope| {
            for _ in 0..helpers {
                scope.spawn(|_| drain());
            }
            own.map_or_else(drain, |job| job());
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::panic::{AssertUnwindSafe, catch_unwind};
    use std::sync::Barrier;

    fn pool(workers: usize) -> Arc<dyn Workers> {
        start(NonZeroUsize::new(workers).unwrap(), 0).unwrap().unwrap()
    }

    #[test]
    fn every_job_runs_once_whatever_their_number() {
        let pool = pool(3);
        for count in [0, 1, 2, 1_000] {
            let mut runs = vec![0; count];
            pool.run(runs.iter_mut().map(|runs| Box::new(move || *runs += 1) as Job<'_>).collect());
            assert_eq!(runs, vec![1; count]);
        }
    }

    #[test]
    fn as_many_jobs_as_there_are_workers_run_at_the_same_time() {
        let all = Barrier::new(4);
        let mut leaders = [false; 4];
        let jobs = leaders.iter_mut().map(|leader| Box::new(|| *leader = all.wait().is_leader()) as Job<'_>);
        pool(4).run(jobs.collect());
        assert_eq!(leaders.iter().filter(|leader| **leader).count(), 1);
    }

    #[test]
    fn a_panic_on_another_thread_reaches_the_caller() {
        let (both, caller) = (Barrier::new(2), std::thread::current().id());
        let job = || {
            both.wait();
            assert_eq!(std::thread::current().id(), caller, "a broken invariant");
        };
        assert!(catch_unwind(AssertUnwindSafe(|| pool(2).run(vec![Box::new(job), Box::new(job)]))).is_err());
    }

    #[test]
    fn a_single_worker_starts_no_thread() {
        assert!(start(NonZeroUsize::MIN, 0).unwrap().is_none());
    }
}
