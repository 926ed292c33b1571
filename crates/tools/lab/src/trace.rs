//! The record of a run: what diagrams and the page show.

use paxos::NodeId;
use serde::Serialize;

/// A run, step by step. Steps are numbered from 1, and position 0 is the initial state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Trace {
    /// The initial state of n1, n2 and so on.
    pub initial: Vec<NodeState>,
    /// The nodes that lie.
    pub liars: Vec<NodeId>,
    /// The steps in order.
    pub steps: Vec<Step>,
    /// The messages in the order in which they were sent.
    pub messages: Vec<Envelope>,
}

/// One event, and what its node did in response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Step {
    /// `None` for an event of the network.
    pub node: Option<NodeId>,
    /// The kind of event.
    pub kind: Kind,
    /// The event in words.
    pub text: String,
    /// What the node did that its messages do not show.
    pub notes: Vec<String>,
    /// Whether the node synced its disk before it sent anything.
    pub synced: bool,
    /// The node's new decisions.
    pub decisions: Vec<String>,
    /// The value that this step makes final, or "each of" several. No node may know that yet.
    pub chosen: Option<String>,
    /// The violation of agreement that this step causes.
    pub conflict: Option<String>,
    /// Whether the step comes from an [`crate::Edit`].
    pub by_hand: bool,
    /// The node's state afterwards.
    pub state: Option<NodeState>,
}

/// The kind of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A player asks the node.
    Request,
    /// A message arrives.
    Receive,
    /// A timer fires.
    Timeout,
    /// The failure detector changes its mind.
    Detector,
    /// The node crashes or pauses, or the network fails.
    Fault,
    /// A fault ends.
    Repair,
}

/// A node as a reader sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct NodeState {
    /// Whether the node runs.
    pub condition: Condition,
    /// Names and values.
    pub variables: Vec<(&'static str, String)>,
    /// All decisions so far.
    pub decisions: Vec<String>,
}

/// Whether a node runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Condition {
    /// The node takes steps.
    Up,
    /// The node keeps its memory, and its messages wait.
    Paused,
    /// The node has crashed.
    Down,
}

/// A message and its fate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Envelope {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The content. The first word is the kind of message.
    pub label: String,
    /// Whether a liar has changed the content.
    pub forged: bool,
    /// Whether the story has set the time of its arrival.
    pub rescheduled: bool,
    /// The step that sent it.
    pub sent: usize,
    /// What became of it.
    pub fate: Fate,
}

/// What became of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "is", content = "step", rename_all = "kebab-case")]
pub enum Fate {
    /// The run ended first.
    InFlight,
    /// It arrived in this step.
    Delivered(usize),
    /// It was lost in or just after this step.
    Lost(usize),
}

impl Step {
    /// What the node did, such as "syncs, decides anna".
    pub fn effects(&self) -> String {
        let sync = self.synced.then_some("syncs");
        let (notes, decisions) = (self.notes.iter().map(String::as_str), self.decisions.iter().map(String::as_str));
        notes.chain(sync).chain(decisions).collect::<Vec<_>>().join(", ")
    }
}
