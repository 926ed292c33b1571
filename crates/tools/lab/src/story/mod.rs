//! Stories: the requests and faults of a run, and the outcome expected of each protocol.
//!
//! | module | job |
//! |---|---|
//! | [`file`](mod@file) | reads and checks a story file |
//! | [`players`] | the players of a story file |

mod file;
mod players;

pub use file::StoryError;

use crate::{
    model::{Cluster, NodeId, NodeSet, Player, list},
    protocols::Entry,
    trace::Envelope,
};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A time or a duration, in thousandths of a message delay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Delays(pub u64);

impl Delays {
    pub const ONE: Self = Self(1000);
}

/// How a run ends, from the best outcome to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// In the largest group of connected nodes, every node that knows of a request also knows its outcome.
    Decide,
    /// The run was stopped before the nodes had time to decide.
    Unfinished,
    /// Nodes wait for one that has failed or is unreachable, and further retries would not help.
    Block,
    /// The nodes retry again and again without a decision, although no failed node blocks them.
    Livelock,
    /// Nodes wait for each other or for a lost message, and no timer runs.
    Deadlock,
    /// Two honest nodes disagree.
    Diverge,
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Decide => "decide",
            Self::Unfinished => "unfinished",
            Self::Block => "block",
            Self::Livelock => "livelock",
            Self::Deadlock => "deadlock",
            Self::Diverge => "diverge",
        })
    }
}

/// How a node's time-out changes from one attempt to the next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Backoff {
    /// Every time-out has the same length.
    None,
    /// Higher nodes and later attempts wait longer. The seed plays no part.
    #[default]
    Staggered,
    /// A random time is added, from a range that doubles with each attempt.
    Random,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Timing {
    pub timeout: Delays,
    pub retries: u32,
    pub backoff: Backoff,
    pub jitter: Delays,
}

impl Timing {
    pub const DEFAULT: Self =
        Self { timeout: Delays(10_000), retries: 5, backoff: Backoff::Staggered, jitter: Delays(0) };

    /// The default retries, with room for this jitter. Under them no two nodes duel.
    pub fn well_spaced(self) -> Self {
        Self { timeout: Delays(Self::DEFAULT.timeout.0 + 10 * self.jitter.0), jitter: self.jitter, ..Self::DEFAULT }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Request {
    pub player: Player,
    pub node: NodeId,
    pub at: Delays,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Fault {
    pub kind: FaultKind,
    pub start: Start,
    /// `None` means for ever.
    pub lasts: Option<Delays>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FaultKind {
    Crash(NodeId),
    Pause(NodeId),
    /// These nodes are cut off from the rest.
    Partition(NodeSet),
    Loss {
        percent: u8,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Start {
    At(Delays),
    /// After the node has taken so many actions. Handling an event is one action, and sending a message is another, so
    /// a fault can strike in the middle of a broadcast.
    After(NodeId, usize),
    /// One run for each possible number of actions.
    AfterEach(NodeId),
}

/// A node that tells some nodes that its messages name another player.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Liar {
    pub node: NodeId,
    pub deceives: NodeSet,
    pub says: Player,
}

/// One message that the story delivers, delays or drops.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MessageRule {
    pub from: NodeId,
    pub to: NodeId,
    /// The first words of the message's label. Empty matches every message.
    pub label: String,
    /// Which of the matching messages is meant, counted from 1.
    pub nth: usize,
    pub treatment: Treatment,
    pub line: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Treatment {
    /// It arrives at this time, in spite of losses and partitions.
    DeliverAt(Delays),
    /// It takes this much longer than it would.
    Delay(Delays),
    Drop,
}

impl MessageRule {
    /// Only whole words match, so "accept" does not match "accepted anna", but "prepare 1" matches "prepare 1.n2".
    pub fn matches(&self, message: &Envelope) -> bool {
        let ends_word = |rest: &str| !rest.starts_with(|next: char| next.is_alphanumeric() || next == '-');
        (message.from, message.to) == (self.from, self.to)
            && (self.label.is_empty()
                || message.label.to_lowercase().strip_prefix(&self.label.to_lowercase()).is_some_and(ends_word))
    }
}

impl fmt::Display for MessageRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.label.is_empty() {
            write!(f, "'{}' ", self.label)?;
        }
        write!(f, "message from {} to {}", self.from, self.to)
    }
}

/// Requests and faults to put protocols through.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Story {
    /// The name of its file, without the extension.
    pub name: String,
    /// One line.
    pub title: String,
    /// What to look for in the results.
    pub about: String,
    /// Whether it is one of the built-in runs that courses teach. Their point is the diagram, not the table.
    pub textbook: bool,
    /// For the mistakes that show only when the story is played.
    file: String,
    /// If the players want several fields, the line of the first request that differs.
    second_field_line: Option<usize>,
    pub(crate) nodes: Option<usize>,
    pub(crate) f: usize,
    pub(crate) weights: Vec<u32>,
    pub(crate) timing: Timing,
    /// When the run is cut off, if it has not ended.
    pub(crate) until: Option<Delays>,
    pub(crate) requests: Vec<Request>,
    pub(crate) faults: Vec<Fault>,
    pub(crate) messages: Vec<MessageRule>,
    pub(crate) liars: Vec<Liar>,
    pub(crate) expected: Vec<(&'static str, Outcome)>,
}

macro_rules! stories {
    ($folder:literal: $($name:literal),* $(,)?) => {
        &[$(($name, include_str!(concat!("../../", $folder, "/", $name, ".toml")))),*]
    };
}

const COMPARISONS: &[(&str, &str)] = stories!["stories":
    "one-player",
    "two-players",
    "lock-deadlock",
    "participant-dies",
    "proposer-dies",
    "coordinator-dies",
    "coordinator-returns",
    "duel",
    "duel-with-backoff",
    "lossy-rounds",
    "partition",
    "even-split",
    "slow-node",
    "slow-leader",
    "liar",
];

const TEXTBOOK: &[(&str, &str)] = stories!["stories/textbook":
    "first-come",
    "sid-and-scrat",
    "lost-accepts",
    "higher-ballot-wins",
    "acceptor-away",
    "promise-survives",
    "vote-survives",
    "two-of-five-down",
    "three-of-five-down",
    "dies-in-phase-1",
    "dies-between-phases",
    "orphan-found",
    "orphan-missed",
    "chosen-unawares",
    "proposer-restarts",
    "learner-away",
    "learner-forgets",
    "heavy-quorum",
    "light-quorum",
    "flexible-quorums",
    "several-decisions",
    "log-repair",
    "crash-in-mid-send",
];

impl Story {
    /// The stories that ship with the lab.
    pub fn builtins() -> impl Iterator<Item = Self> {
        COMPARISONS.iter().chain(TEXTBOOK).filter_map(|(name, _)| Self::builtin(name))
    }

    /// The story of this name that ships with the lab.
    pub fn builtin(name: &str) -> Option<Self> {
        let (name, text) = COMPARISONS.iter().chain(TEXTBOOK).find(|(known, _)| known.eq_ignore_ascii_case(name))?;
        let story = Self::parse(name, name, text).expect("a test parses every built-in story");
        Some(Self { textbook: TEXTBOOK.iter().any(|(known, _)| known == name), ..story })
    }

    /// The outcome that the story expects of `protocol`, if it names one.
    pub fn expects(&self, protocol: &Entry) -> Option<Outcome> {
        self.expected.iter().find(|(name, _)| *name == protocol.name).map(|&(_, outcome)| outcome)
    }

    /// The protocols of the story's table: those that it names, or else all that can decide its fields, but for the
    /// mistakes.
    pub fn protocols(&self) -> Vec<&'static Entry> {
        let shown = |entry: &&Entry| match self.expected[..] {
            [] => entry.family != crate::Family::Mistake && (entry.has_log || self.second_field_line.is_none()),
            _ => self.expects(entry).is_some(),
        };
        Entry::all().iter().filter(shown).collect()
    }

    /// The node whose every action is tried as the start of a fault, if the story has such a fault.
    pub fn swept_node(&self) -> Option<NodeId> {
        self.faults.iter().find_map(|fault| match fault.start {
            Start::AfterEach(node) => Some(node),
            Start::At(_) | Start::After(..) => None,
        })
    }

    /// Only a protocol with a log can decide several fields.
    pub(crate) fn check_fields(&self, protocol: &Entry) -> Result<(), StoryError> {
        let Some(line) = self.second_field_line.filter(|_| !protocol.has_log) else { return Ok(()) };
        let able = list(Entry::all().iter().filter(|entry| entry.has_log).map(|entry| entry.name));
        Err(self.error(line, format!("{} decides only one field; these decide several: {able}", protocol.name)))
    }

    pub(crate) fn error(&self, line: usize, problem: String) -> StoryError {
        StoryError { file: self.file.clone(), line, problem }
    }

    pub(crate) fn cluster(&self, protocol: &Entry) -> Cluster {
        let cluster = Cluster::new(self.nodes.unwrap_or((protocol.size)(self.f)), self.f, &self.weights);
        Cluster { has_liars: !self.liars.is_empty(), ..cluster }
    }
}
