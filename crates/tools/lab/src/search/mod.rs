//! The exhaustive search, and the instances that it checks.
//!
//! The network is the set of all messages ever sent. Any of them can arrive at any time, or never, which covers delay,
//! loss, reordering and duplication. Timers fire at any time, except that a synchronous round lasts until its messages
//! have arrived. The failure detector suspects only nodes that are dead or cut off. A liar runs the protocol, but can
//! withhold any message, or change the player that it names, for each receiver.
//!
//! | module | job |
//! |---|---|
//! | [`checks`] | the famous mistakes, and the bounds within which the sound protocols are checked |
//! | [`explorer`] | the two orders in which the search visits the global states |
//! | [`moves`] | what one node can do next, without the interleavings that make no difference |
//! | [`replay`] | turns a path into a trace |
//! | [`space`] | the global states within a bound, the edges between them, and the faults in them |

mod checks;
mod explorer;
mod moves;
mod replay;
mod space;

use crate::{
    Outcome, Trace,
    model::{Cluster, NodeId, Player, list, machine::Machine},
    protocols::Entry,
};
use explorer::{rule_out_divergence, shortest_violation};
use serde::Serialize;
use space::{Reduction, Space};
use std::fmt;

/// The size of an instance that is configured to tolerate one failure, and the faults that the search may inject.
#[derive(Clone, Copy, Debug)]
struct Bound {
    nodes: usize,
    /// The numbers of the nodes that anna, ben and so on ask.
    asked: &'static [u32],
    /// Whether the requests are the first steps, in that order.
    requests_first: bool,
    /// Counts retries and idle timers over all nodes.
    timeouts: u8,
    /// The numbers of the nodes whose timers may fire. Empty means all.
    timers_at: &'static [u32],
    /// See [`crate::model::Protocol::ballot`].
    ballots: u8,
    crashes: u8,
    restarts: u8,
    partitions: u8,
    liars: usize,
    /// Whether a liar must send something in each synchronous round, so that a fault needs a lie and not just silence.
    liars_speak: bool,
    /// Whether it is a fault, too, if a node waits for ever although the messages of live nodes arrive.
    progress: bool,
    /// Whether the decisions of nodes that have crashed count.
    uniform: bool,
}

impl Bound {
    fn requests(&self) -> impl Iterator<Item = (Player, NodeId)> + use<> {
        Player::STANDARD.into_iter().zip(self.asked.iter().copied().map(NodeId))
    }
}

impl fmt::Display for Bound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} nodes", self.nodes)?;
        for (count, one, many) in [
            (self.asked.len(), "player", "players"),
            (self.timeouts.into(), "time-out", "time-outs"),
            (self.ballots.into(), "ballot", "ballots"),
            (self.crashes.into(), "crash", "crashes"),
            (self.restarts.into(), "restart", "restarts"),
            (self.partitions.into(), "partition", "partitions"),
            (self.liars, "liar", "liars"),
        ] {
            if count > 0 {
                write!(f, ", {count} {}", if count == 1 { one } else { many })?;
            }
        }
        if self.liars_speak {
            f.write_str(" who is never silent")?;
        }
        if self.requests_first {
            f.write_str(", requests first")?;
        }
        if !self.timers_at.is_empty() {
            write!(f, ", timers only at {}", list(self.timers_at.iter().copied().map(NodeId)))?;
        }
        f.write_str(if self.uniform { "; agreement" } else { "; agreement among survivors" })?;
        f.write_str(if self.progress { " and progress" } else { "" })
    }
}

/// An instance to search exhaustively.
#[derive(Debug)]
pub struct Check {
    /// A mistake's own name, or the name of a sound protocol. A protocol can have several checks.
    pub name: &'static str,
    /// For a famous mistake, the fault that the search must find, and its lesson.
    pub mistake: Option<(Outcome, &'static str)>,
    protocol: &'static str,
    bound: Bound,
}

/// The result of a search.
#[derive(Clone, Debug, Serialize)]
pub struct Finding {
    /// The name of the check.
    pub name: &'static str,
    /// The protocol that was searched.
    pub protocol: &'static str,
    /// The bound in words.
    pub bound: String,
    /// The global states visited.
    pub states: usize,
    /// The fault that the check should find.
    pub expected: Option<Outcome>,
    /// The fault found, if there is one within the bound.
    pub fault: Option<Outcome>,
    /// The fault in words.
    pub explanation: Option<String>,
    /// A shortest run that shows the fault.
    pub trace: Option<Trace>,
}

impl Check {
    /// The famous mistakes, and then the sound protocols.
    pub fn all() -> &'static [Self] {
        checks::CHECKS
    }

    /// Searches until the first fault, or until every state within the bound has been visited.
    pub fn run(&self) -> Finding {
        let mut machine = self.machine();
        // The faster search gives no trace and cannot judge progress.
        let is_enough = self.mistake.is_none() && !self.bound.progress;
        let ruled_out =
            is_enough.then(|| rule_out_divergence(Space::new(&mut machine, self.bound, Reduction::Replies)));
        let (states, violation) = match ruled_out.flatten() {
            Some(states) => (states, None),
            None => shortest_violation(Space::new(&mut machine, self.bound, Reduction::Moves)),
        };
        Finding {
            name: self.name,
            protocol: self.protocol,
            bound: self.bound.to_string(),
            states,
            expected: self.mistake.map(|(fault, _)| fault),
            fault: violation.as_ref().map(|violation| violation.fault),
            trace: violation.as_ref().map(|violation| replay::trace(&mut machine, violation)),
            explanation: violation.map(|violation| violation.explanation),
        }
    }

    fn machine(&self) -> Machine {
        let protocol = Entry::find(self.protocol).expect("a test runs every check");
        (protocol.build)(&Cluster::new(self.bound.nodes, 1, &[]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mistakes() -> impl Iterator<Item = &'static Check> {
        Check::all().iter().filter(|check| check.mistake.is_some())
    }

    #[test]
    fn the_faster_search_rules_out_divergence_only_where_there_is_none() {
        for check in mistakes() {
            let ruled_out = rule_out_divergence(Space::new(
                &mut check.machine(),
                Bound { progress: false, ..check.bound },
                Reduction::Replies,
            ));
            assert_eq!(ruled_out.is_none(), matches!(check.mistake, Some((Outcome::Diverge, _))), "{}", check.name);
        }
    }

    mod extended {
        use super::*;

        #[test]
        #[ignore = "takes a long time"]
        fn merging_steps_into_moves_keeps_each_fault_and_the_length_of_its_shortest_trace() {
            for check in mistakes() {
                let search = |reduction| {
                    let violation =
                        shortest_violation(Space::new(&mut check.machine(), check.bound, reduction)).1.unwrap();
                    (violation.fault, violation.path.iter().map(space::Edge::length).sum::<usize>())
                };
                assert_eq!(search(Reduction::Moves), search(Reduction::None), "{}", check.name);
            }
        }
    }
}
