//! One row of a story's table.

use crate::Outcome;
use serde::Serialize;

/// What a run achieved and what it cost.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Report {
    /// The protocol's name.
    pub protocol: &'static str,
    /// The size of the cluster.
    pub nodes: usize,
    /// The three flags below in one word.
    pub outcome: Outcome,
    /// The outcome that the story expects, if it names the protocol.
    pub expected: Option<Outcome>,
    /// See [`Outcome::Decide`]. A run can decide and still break agreement.
    pub decided: bool,
    /// Whether no two honest nodes have disagreed, dead nodes included.
    pub agreement: bool,
    /// Whether the nodes cannot finish until a failed one returns.
    pub blocked: bool,
    /// Whether the story's `until` or the limit on steps has stopped the run.
    pub cut_off: bool,
    /// The first player or node that a decision favoured, or "nobody". `None` if the run did not decide.
    pub winner: Option<String>,
    /// The longest causal chain of messages before that decision. If the run did not decide, the longest of the run.
    pub delays: usize,
    /// The same before the last decision of any node.
    pub delays_to_all: usize,
    /// The messages sent between nodes, lost ones included.
    pub messages: usize,
    /// The steps that synced a disk.
    pub syncs: usize,
    /// With latencies, the time from the first request to the winner's decision.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_ms: Option<f64>,
    /// If a fault has `after = "each"` and has started: after how many actions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<usize>,
    /// All runs of such a fault, unless one run was asked for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sweep: Option<Sweep>,
}

/// The runs of a story whose fault starts after each possible number of actions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Sweep {
    /// The outcome after 0, 1, 2 and more actions.
    pub outcomes: Vec<Outcome>,
    /// The runs that decided to give the field to nobody.
    pub aborts: usize,
    /// Whether the node has more actions than were tried.
    pub truncated: bool,
}

impl Report {
    /// Whether the story expects another outcome.
    pub fn is_surprising(&self) -> bool {
        self.expected.is_some_and(|expected| expected != self.outcome)
    }
}
