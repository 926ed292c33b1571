//! Runs a range of seeds on several threads and reports the results. Runs are independent and their digests are combined in seed order, so
//! the results do not depend on the number of threads.

use crate::coverage;
use crate::digest::Digest;
use crate::plan::Plan;
use crate::run::{Report, run};
use crate::stats::Stats;
use host::Workers;
use std::collections::BTreeMap;
use std::io::{self, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

/// A campaign stops after this many failures.
const MAX_REPORTED_FAILURES: usize = 10;
/// How many trace lines a failure report shows.
const TRACE_EXCERPT_LINES: usize = 45;

/// Which seeds to run, and how.
#[derive(Clone, Debug)]
pub struct Campaign {
    /// The maximum number of seeds.
    pub seeds: u64,
    /// No seed starts after this much wall-clock time. Seeds that have started finish, so the range has no gaps.
    pub time_limit: Option<Duration>,
    /// The first seed.
    pub from: u64,
    /// How many threads to use.
    pub jobs: usize,
    /// Whether to print the traces.
    pub traced: bool,
    /// Whether shards are split and merged throughout each run.
    pub with_splits: bool,
    /// See [`Plan::workers`].
    pub workers: Option<Arc<dyn Workers>>,
}

impl Campaign {
    fn plan(&self, seed: u64) -> Plan {
        let plan = Plan { workers: self.workers.clone(), ..Plan::of_seed(seed) };
        if self.with_splits { plan.with_splits() } else { plan }
    }

    /// The seed with this index, unless the campaign ends before it.
    fn seed(&self, index: u64) -> Option<u64> {
        self.from.checked_add(index).filter(|_| index < self.seeds)
    }

    /// The command-line flags that reproduce this campaign's plans.
    fn flags(&self) -> &'static str {
        if self.with_splits { " --reshape" } else { "" }
    }

    fn is_out_of_time(&self, elapsed: Duration) -> bool {
        self.time_limit.is_some_and(|limit| elapsed >= limit)
    }
}

/// The outcome of a campaign.
#[derive(Clone, Debug)]
pub struct Summary {
    /// The counters of all runs together.
    pub stats: Stats,
    /// The digests of all runs, mixed in order.
    pub digest: u64,
    /// How many seeds were run.
    pub completed: u64,
    /// The failures, by seed.
    pub failures: BTreeMap<u64, String>,
}

/// Runs a campaign, and calls `on_report` as each run ends, in any order.
pub fn run_campaign(campaign: &Campaign, mut on_report: impl FnMut(&Report)) -> Summary {
    let began = Instant::now();
    let next = AtomicU64::new(0);
    let stop = AtomicBool::new(false);
    let (sender, receiver) = mpsc::sync_channel::<Report>(64);
    let mut stats = Stats::default();
    let mut digests: BTreeMap<u64, u64> = BTreeMap::new();
    let mut failures = BTreeMap::new();
    std::thread::scope(|scope| {
        for _ in 0..campaign.jobs.max(1) {
            let (sender, next, stop) = (sender.clone(), &next, &stop);
            scope.spawn(move || {
                while !stop.load(Ordering::Relaxed) {
                    let Some(seed) = campaign.seed(next.fetch_add(1, Ordering::Relaxed)) else { return };
                    let report = run(campaign.plan(seed), campaign.traced);
                    // Checked after a seed, so that a campaign cannot pass without running one.
                    if sender.send(report).is_err() || campaign.is_out_of_time(began.elapsed()) {
                        return;
                    }
                }
            });
        }
        drop(sender);
        for report in receiver {
            on_report(&report);
            stats = stats.plus(&report.stats);
            digests.insert(report.seed, report.digest);
            if let Some(failure) = &report.failure {
                failures.insert(report.seed, failure.clone());
                if failures.len() >= MAX_REPORTED_FAILURES {
                    stop.store(true, Ordering::Relaxed);
                }
            }
        }
    });
    let mut digest = Digest::EMPTY;
    for &of_seed in digests.values() {
        digest.mix(of_seed);
    }
    Summary { stats, digest: digest.value(), completed: digests.len() as u64, failures }
}

/// Runs a campaign, shows its progress and writes the summary to `out`. Returns whether it passed.
pub fn run_and_report(campaign: &Campaign, out: &mut impl Write) -> io::Result<bool> {
    let began = Instant::now();
    let mut progress =
        Progress { began, shown_at: began, completed: 0, failed: 0, on_terminal: io::stderr().is_terminal() };
    let mut written = Ok(());
    let summary = run_campaign(campaign, |report| {
        for line in &report.lines {
            if written.is_ok() {
                written = writeln!(out, "{line}");
            }
        }
        progress.update(campaign, report);
    });
    progress.clear_line();
    written?;
    for (seed, failure) in summary.failures.iter().take(MAX_REPORTED_FAILURES) {
        describe(campaign, *seed, failure, out)?;
    }
    let (completed, failed) = (summary.completed, summary.failures.len());
    if failed >= MAX_REPORTED_FAILURES {
        writeln!(out, "stopped after {failed} failures")?;
    }
    write!(out, "{}", summary.stats)?;
    let seconds = began.elapsed().as_secs_f64();
    #[allow(clippy::cast_precision_loss, reason = "shown with one digit")]
    let rate = completed as f64 / seconds.max(1e-9);
    writeln!(out, "{completed} seeds in {seconds:.1} s ({rate:.1} a second), {failed} failed")?;
    if campaign.time_limit.is_some() {
        let (from, next) = (campaign.from, campaign.from.saturating_add(completed));
        let flags = campaign.flags();
        writeln!(out, "repeat with --from {from} --seeds {completed}{flags}, or continue with --from {next}")?;
    }
    let missing = coverage::missing(&summary.stats, completed);
    if !missing.is_empty() {
        writeln!(out, "NEVER MET, though {completed} seeds should have: {}", missing.join(", "))?;
    }
    writeln!(out, "digest {:016x}", summary.digest)?;
    out.flush()?;
    Ok(summary.failures.is_empty() && missing.is_empty())
}

/// Describes one failure: the violation, the end of the trace, and the command that reproduces it.
fn describe(campaign: &Campaign, seed: u64, failure: &str, out: &mut impl Write) -> io::Result<()> {
    let plan = campaign.plan(seed);
    let (nodes, voters, shards, network_faults) = (plan.nodes, plan.voters, plan.shards, plan.network.faults);
    let lines = run(plan, true).lines;
    writeln!(out, "seed {seed} FAILED: {failure}")?;
    writeln!(out, "  {nodes} nodes, {voters} voters, {shards} shards, {network_faults:?}")?;
    writeln!(out, "  the last of {} lines (seconds, from -> to, message; then its effects):", lines.len())?;
    for line in lines.iter().skip(lines.len().saturating_sub(TRACE_EXCERPT_LINES)) {
        writeln!(out, "    {}", shorten(line))?;
    }
    writeln!(out, "  faults until then:")?;
    for line in lines.iter().filter(|line| line.contains("**")) {
        writeln!(out, "    {line}")?;
    }
    writeln!(out, "  see it again: cargo xtask sim --from {seed} --seeds 1 --trace{}", campaign.flags())?;
    writeln!(out)
}

fn shorten(line: &str) -> String {
    const WIDTH: usize = 220;
    if line.chars().count() <= WIDTH {
        line.to_owned()
    } else {
        line.chars().take(WIDTH).chain("...".chars()).collect()
    }
}

/// The progress line on stderr.
struct Progress {
    began: Instant,
    shown_at: Instant,
    completed: u64,
    failed: u64,
    on_terminal: bool,
}

impl Progress {
    fn update(&mut self, campaign: &Campaign, report: &Report) {
        self.completed += 1;
        if let Some(failure) = &report.failure {
            self.failed += 1;
            // Reported immediately, because a campaign may run for hours.
            self.clear_line();
            eprintln!("seed {} failed: {failure}", report.seed);
        }
        let every = if self.on_terminal { Duration::from_millis(200) } else { Duration::from_secs(5) };
        if self.shown_at.elapsed() < every {
            return;
        }
        self.shown_at = Instant::now();
        #[allow(clippy::cast_precision_loss, reason = "shown with one digit")]
        let rate = self.completed as f64 / self.began.elapsed().as_secs_f64().max(1e-9);
        let done = match campaign.time_limit {
            Some(limit) => {
                format!("{} seeds in {} of {} s", self.completed, self.began.elapsed().as_secs(), limit.as_secs())
            }
            None => format!("{} of {} seeds", self.completed, campaign.seeds),
        };
        let line = format!("{done}, {rate:.1} a second, {} failed", self.failed);
        if self.on_terminal {
            eprint!("\r{line}\x1b[K");
            // If progress cannot be shown, no harm is done.
            let _ = io::stderr().flush();
        } else {
            eprintln!("{line}");
        }
    }

    fn clear_line(&self) {
        if self.on_terminal {
            eprint!("\r\x1b[K");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_with_crashes_partitions_and_splits_violate_nothing() {
        let campaign =
            Campaign { seeds: 6, time_limit: None, from: 1, jobs: 6, traced: false, with_splits: true, workers: None };
        let Summary { stats, failures, .. } = run_campaign(&campaign, |_| ());
        assert!(failures.is_empty(), "{failures:?}");
        assert!(stats.crashes > 0 && stats.partitions > 0 && stats.splits > 0, "{stats}");
    }
}
