//! Plays a story through one protocol.
//!
//! | module | job |
//! |---|---|
//! | [`execution`] | applies steps to the nodes, and records them |
//! | [`faults`] | the faults in force, and who can reach whom |
//! | [`latencies`] | how long a message takes |
//! | [`report`] | one row of a story's table |
//! | [`scheduler`] | orders a story's events in virtual time |
//! | [`script`] | finds the single messages that a story delivers, delays or drops |
//! | [`timers`] | the nodes' timers and their back-off |

pub mod execution;
mod faults;
mod latencies;
mod report;
mod scheduler;
mod script;
mod timers;

pub use latencies::Latencies;
pub use report::{Report, Sweep};

use crate::{
    Story, StoryError, Trace,
    model::{NodeId, Owner, machine::Machine},
    protocols::Entry,
};
use scheduler::{Played, Scheduler};
use std::str::FromStr;

/// Virtual time, in microseconds.
type Micros = u64;

/// Everything that determines a run, apart from the protocol.
#[derive(Clone, Debug)]
pub struct Experiment<'a> {
    /// The requests and faults.
    pub story: &'a Story,
    /// Determines losses, jitter and random back-off.
    pub seed: u64,
    /// Without them, every message takes the same time.
    pub latencies: Option<&'a Latencies>,
    /// For a fault with `after = "each"`: play only the run with this number of actions.
    pub after: Option<usize>,
    /// Faults made by hand, in the order of their steps.
    pub edits: Vec<Edit>,
}

/// A fault made by hand, just after a step. Its text form is `7.kill.2`, `7.restart.2` or `7.drop.5`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Edit {
    step: usize,
    action: Action,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Action {
    Kill(NodeId),
    Restart(NodeId),
    /// Loses the message at this index of [`Trace::messages`].
    Drop(usize),
}

impl FromStr for Edit {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = || {
            let [step, verb, object] = text.split('.').collect::<Vec<_>>().try_into().ok()?;
            let action = match verb {
                "kill" => Action::Kill(NodeId(object.parse().ok()?)),
                "restart" => Action::Restart(NodeId(object.parse().ok()?)),
                "drop" => Action::Drop(object.parse().ok()?),
                _ => return None,
            };
            Some(Self { step: step.parse().ok()?, action })
        };
        parse().ok_or_else(|| format!("'{text}' is not an edit such as 7.kill.2, 7.restart.2 or 7.drop.5"))
    }
}

/// A finished run.
#[derive(Clone, Debug, PartialEq)]
pub struct Run {
    /// Its row in the story's table.
    pub report: Report,
    /// Its steps.
    pub trace: Trace,
}

/// A sweep tries at most this many starts, since a node that retries for ever has no last action.
const MAX_SWEEP: usize = 200;

impl<'a> Experiment<'a> {
    /// The story as it is written, with seed 1.
    pub fn new(story: &'a Story) -> Self {
        Self { story, seed: 1, latencies: None, after: None, edits: Vec::new() }
    }

    /// Plays the story. If a fault has `after = "each"` and [`Self::after`] names no run, this is the run with the worst
    /// outcome and, among those, the most delays.
    ///
    /// Fails if the protocol cannot decide several fields and the story has them, or never sends a message that the story
    /// names.
    pub fn play(&self, protocol: &'static Entry) -> Result<Run, StoryError> {
        self.story.check_fields(protocol)?;
        let mut machine = (protocol.build)(&self.story.cluster(protocol));
        self.check_messages(protocol, &mut machine)?;
        if self.story.swept_node().is_none() {
            return Ok(Scheduler::new(self, &mut machine, 0).run(protocol).run);
        }

        let reports: Option<Vec<Report>> = self.after.is_none().then(|| {
            let unedited = Self { edits: Vec::new(), ..*self };
            unedited.sweep(protocol, &mut machine).map(|played| played.run.report).collect()
        });
        let worst = reports.iter().flat_map(|reports| reports.iter().enumerate().rev());
        let worst = worst.max_by_key(|(_, report)| (report.outcome, report.delays, report.messages));
        let after = self.after.or(worst.map(|(after, _)| after)).unwrap_or(0);
        let Played { mut run, started, .. } = Scheduler::new(self, &mut machine, after).run(protocol);
        run.report.after = started.then_some(after);
        // A story states the worst outcome of the sweep, which says nothing about one chosen run.
        run.report.expected = run.report.expected.filter(|_| reports.is_some());
        run.report.sweep = reports.map(|reports| Sweep {
            outcomes: reports.iter().map(|report| report.outcome).collect(),
            aborts: reports.iter().filter(|report| report.winner == Some(Owner::Nobody.to_string())).count(),
            truncated: reports.len() == MAX_SWEEP,
        });
        Ok(run)
    }

    /// One run for each number of actions after which the swept fault can start.
    fn sweep(&self, protocol: &'static Entry, machine: &mut Machine) -> impl Iterator<Item = Played> {
        let runs = (0..MAX_SWEEP).map(move |after| Scheduler::new(self, machine, after).run(protocol));
        runs.take_while(|played| played.started)
    }

    /// Checks that each of the story's messages occurs in one of its runs. Edits and latencies are left out: if they
    /// prevent a message, that is no mistake of the story.
    fn check_messages(&self, protocol: &'static Entry, machine: &mut Machine) -> Result<(), StoryError> {
        if self.story.messages.is_empty() {
            return Ok(());
        }
        let as_written = Self { seed: self.seed, ..Self::new(self.story) };
        let mut misses = Scheduler::new(&as_written, machine, usize::MAX).run(protocol).misses;
        if self.story.swept_node().is_some() {
            for played in as_written.sweep(protocol, machine) {
                for (miss, again) in misses.iter_mut().zip(played.misses) {
                    miss.take_if(|_| again.is_none());
                }
            }
        }

        let first = self.story.messages.iter().zip(misses).find_map(|(rule, miss)| Some((rule.line, miss?)));
        first.map_or(Ok(()), |(line, problem)| Err(self.story.error(line, problem)))
    }
}
