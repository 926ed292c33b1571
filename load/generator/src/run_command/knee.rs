//! `--find-knee`: the highest rate at which p99 stays under a bound.

use super::command;
use crate::args::RunArgs;
use crate::common::grouped;
use crate::common::signals::Signals;
use crate::profile::{Period, Rate};
use crate::progress::Progress;
use crate::report::Report;
use crate::run::results::{Results, RunOutcome};
use crate::run::servers::Server;
use crate::run::{Plan, servers};
use crate::{Failure, Missed, Usage, run};
use client::Client;
use std::time::Duration;

/// The most steps that a search for the knee takes.
const MAX_STEPS: u32 = 16;
/// The search ends when the highest rate that passes and the lowest that fails differ by no more than this factor.
const PRECISION: f64 = 1.05;
/// A step passes only if at least this share of what was due in it was answered in it.
const MIN_ANSWERED: f64 = 0.95;
/// The longest that a step of the search takes; the profile may say less.
const MAX_STEP_TIME: Duration = Duration::from_secs(10);
/// The pause after a step that failed, in which the cluster works off its backlog.
const COOL_DOWN: Duration = Duration::from_secs(3);

/// What one step of the search for the knee has measured.
#[derive(Clone, Copy, Debug)]
struct Step {
    /// Turns that were due, a second. A profile whose rate changes, or whose players join later, asks for another rate than it begins with.
    asked: f64,
    answered: f64,
    p99_ms: f64,
}

impl Step {
    fn new(outcome: &RunOutcome) -> Self {
        let per_s = |count: u64| count as f64 / outcome.time.as_secs_f64().max(f64::MIN_POSITIVE);
        let Results { due, done, all, .. } = &outcome.results;
        Self { asked: per_s(*due), answered: per_s(*done), p99_ms: all.ms(0.99) }
    }

    /// Whether the cluster answered nearly all that it was asked, and in time.
    fn keeps_up(self, bound: Rate) -> bool {
        self.asked > 0.0 && self.answered >= MIN_ANSWERED * self.asked && self.p99_ms <= bound.0
    }
}

/// Finds the highest rate at which p99 stays under a bound: it doubles the rate until that fails, then narrows down the range between the
/// last success and the first failure.
pub async fn search(
    plan: &mut Plan,
    clients: &[Client],
    servers: &[Server],
    args: &RunArgs,
    bound: Rate,
    signals: &mut Signals,
) -> Result<RunOutcome, Failure> {
    let own = plan.profile.rate().unwrap_or(1.0);
    plan.profile.run.duration = Period(plan.profile.run.duration.0.min(MAX_STEP_TIME));
    // Of the last step that passed: its rate, its seed, and what it has found.
    let (mut good, mut bad): (Option<(f64, u64, RunOutcome)>, Option<f64>) = (None, None);
    // Whether the lowest rate that failed was too much for the generator, and not for the cluster.
    let mut own_limit = false;
    let mut rate = own * plan.times;
    let mut servers = servers.to_vec();
    // With --json, stdout has nothing but the report.
    let print = |line: String| if args.json { eprintln!("{line}") } else { say!("{line}") };
    print(format!("{:>12} {:>12} {:>10} {:>10} {:>10}", "asked/s", "answered/s", "p50 ms", "p99 ms", "unanswered"));
    for step in 0..MAX_STEPS {
        // Each step has new players, because those of the step before already own land.
        plan.seed = plan.seed.wrapping_add(u64::from(step > 0));
        plan.times = rate / own;
        if step > 0 && !plan.profile.faults.is_empty() {
            // The step before may have restarted nodes.
            servers = tokio::select! {
                signal = signals.next() => return Err(signal.into()),
                present = servers::after_faults(&clients[0]) => present?,
            };
        }
        let outcome = run::play(plan, clients, &servers, &mut Progress::Nowhere, signals.next()).await?;
        // Only the first step waits for that moment.
        plan.start_at = None;
        let report = Report::new("knee", plan, &outcome, &servers, command(args, plan.seed));
        let all = report.latency_ms["all"];
        let errors: u64 = report.errors.values().sum();
        let measured = Step::new(&outcome);
        let Step { asked, answered, p99_ms } = measured;
        let answers = errors == 0 && outcome.unchecked.is_none();
        let fits = measured.keeps_up(bound) && answers && !outcome.saturated;
        let verdict = match (fits, outcome.saturated) {
            (true, _) => "",
            (false, true) => "  the generator cannot keep up",
            (false, false) => "  too much",
        };
        let figures = format!("{:>10.2} {p99_ms:>10.2} {:>10}", all.p50, grouped(errors));
        print(format!("{asked:>12.0} {answered:>12.0} {figures}{verdict}"));
        let (stop, wrong) = (outcome.interrupted.is_some(), outcome.results.wrong > 0);
        if outcome.results.due == 0 && bad.is_none() && !stop {
            let time = plan.profile.run.duration;
            return Err(Usage(format!("--find-knee measures {time}, and nobody was due to act in that time")).into());
        }
        if fits {
            good = Some((rate, plan.seed, outcome));
        } else {
            (bad, own_limit) = (Some(rate), outcome.saturated);
            if stop || wrong {
                return Ok(outcome);
            }
            tokio::time::sleep(COOL_DOWN).await;
        }
        rate = match (&good, bad) {
            _ if stop => break,
            (Some((good, ..)), Some(bad)) if bad / good <= PRECISION => break,
            (Some((good, ..)), Some(bad)) => (good * bad).sqrt(),
            (Some((good, ..)), None) => good * 2.0,
            (None, Some(bad)) => bad / 2.0,
            (None, None) => break,
        };
    }
    match good {
        Some((rate, seed, mut outcome)) => {
            let asked = Step::new(&outcome).asked;
            print(format!(
                "the knee: {asked:.0} a second, with p99 under {} ms; --rate {rate:.0} asks for that",
                bound.0
            ));
            if own_limit {
                print("more was too much for the generator: the cluster may take it".to_owned());
                outcome.saturated = true;
            }
            (plan.times, plan.seed) = (rate / own, seed);
            Ok(outcome)
        }
        None => Err(Missed(format!("at no rate that was tried p99 stayed under {} ms", bound.0)).into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_passes_if_what_was_due_was_answered_whatever_rate_the_profile_begins_with() {
        let bound = Rate(20.0);
        let step = Step { asked: 1_000.0, answered: 960.0, p99_ms: 20.0 };
        assert!(step.keeps_up(bound));
        assert!(!Step { asked: 1_100.0, ..step }.keeps_up(bound), "the cluster falls behind");
        assert!(!Step { p99_ms: 20.1, ..step }.keeps_up(bound), "it is slow");
        assert!(!Step { asked: 0.0, answered: 0.0, p99_ms: 0.0 }.keeps_up(bound), "nothing was asked of it");
    }
}
