//! The simulator is deterministic: a seed determines its run.

use host::{Job, Workers};
use sim::campaign::{Campaign, run_campaign};
use sim::plan::Plan;
use sim::run::run;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

const CAMPAIGN: Campaign =
    Campaign { seeds: 8, time_limit: None, from: 100, jobs: 1, traced: false, with_splits: true, workers: None };

fn assert_repeats(seed: u64) {
    let first = run(Plan::of_seed(seed), false);
    let second = run(Plan::of_seed(seed), true);
    assert_eq!(first.failure, None, "seed {seed}");
    assert_eq!((first.digest, &first.stats), (second.digest, &second.stats), "seed {seed}");
    assert!(first.stats.commands >= 200 && first.stats.simulated >= 30_000_000, "seed {seed}: {}", first.stats);
}

#[test]
fn a_seed_played_twice_has_the_same_digest() {
    // Seed 99 sends its frames as bytes.
    [1, 2, 3, 4, 5, 99].into_iter().for_each(assert_repeats);
    assert_ne!(run(Plan::of_seed(1), false).digest, run(Plan::of_seed(2), false).digest);
}

#[test]
fn a_campaign_has_one_digest_on_any_number_of_threads() {
    let on = |jobs| run_campaign(&Campaign { jobs, ..CAMPAIGN }, |_| ());
    let (one, three) = (on(1), on(3));
    assert_eq!((one.digest, one.stats, one.completed), (three.digest, three.stats, CAMPAIGN.seeds));
    assert!(one.failures.is_empty(), "{:?}", one.failures);
}

/// Runs jobs in the opposite order of a single worker, and counts them.
#[derive(Debug, Default)]
struct Backwards(AtomicUsize);

impl Workers for Backwards {
    fn min_bytes(&self) -> usize {
        0
    }

    fn run(&self, jobs: Vec<Job<'_>>) {
        self.0.fetch_add(jobs.len(), Ordering::Relaxed);
        jobs.into_iter().rev().for_each(|job| job());
    }
}

#[test]
#[ignore = "takes a long time"]
fn a_seed_has_the_same_trace_with_any_number_of_workers() {
    let backwards = Arc::new(Backwards::default());
    let threads = |count: usize| pool::start(count.try_into().unwrap(), 0).unwrap();
    for seed in [1, 2, 3, 4, 5, 99] {
        let with = |workers| run(Plan { workers, ..Plan::of_seed(seed).with_splits() }, true);
        let alone = with(None);
        for workers in [threads(2), threads(5), Some(backwards.clone())] {
            let report = with(workers.clone());
            assert!(report.digest == alone.digest && report.lines == alone.lines, "seed {seed} with {workers:?}");
        }
    }
    assert!(backwards.0.load(Ordering::Relaxed) > 250, "the workers had little to do: {backwards:?}");
}

#[test]
fn a_time_limited_campaign_runs_consecutive_seeds_and_can_be_repeated() {
    let mut seeds = Vec::new();
    let limited = Campaign { seeds: u64::MAX, time_limit: Some(Duration::ZERO), jobs: 3, ..CAMPAIGN };
    let timed = run_campaign(&limited, |report| seeds.push(report.seed));
    seeds.sort_unstable();
    assert_eq!(seeds, [100, 101, 102], "each thread finishes the seed that it has started");
    assert_eq!(timed.digest, run_campaign(&Campaign { seeds: timed.completed, ..CAMPAIGN }, |_| ()).digest);
}

mod extended {
    use super::*;

    #[test]
    #[ignore = "takes a long time"]
    fn a_large_cluster_played_twice_has_the_same_digest() {
        assert_repeats(999);
    }
}
