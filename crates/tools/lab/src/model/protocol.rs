//! The trait that a protocol implements, and the context of a step.

use super::{Decision, NodeId, NodeSet, Player, index};
use std::{
    fmt::{Debug, Display},
    ops::Deref,
};

/// One node of a protocol: a deterministic state machine.
///
/// Each `&mut self` method is one atomic step. Messages may be lost, duplicated and reordered, so handlers must be
/// idempotent. The `Debug` text identifies a state, so it must show every field.
pub trait Protocol: Clone + Debug + 'static {
    type Message: Message;

    /// A player asks this node for the field.
    fn request(&mut self, player: Player, cx: &mut Context<Self::Message>);

    /// A player whose first node has failed asks this one.
    fn retry(&mut self, player: Player, cx: &mut Context<Self::Message>) {
        self.request(player, cx);
    }

    fn receive(&mut self, from: NodeId, message: Self::Message, cx: &mut Context<Self::Message>);

    /// The timer that runs in this state. A step that changes the result restarts the timer.
    fn timer(&self, _view: &View) -> Option<Timer> {
        None
    }

    fn timeout(&mut self, _cx: &mut Context<Self::Message>) {}

    /// The failure detector has changed [`View::suspects`].
    fn suspects_changed(&mut self, _cx: &mut Context<Self::Message>) {}

    /// This state without its volatile parts. The disk holds the result for the initial state, and then for the state at
    /// the end of the last step that called [`Context::sync`].
    fn durable(&self) -> Self {
        self.clone()
    }

    /// The first step after a restart from the disk.
    fn recover(&mut self, _cx: &mut Context<Self::Message>) {}

    fn status(&self) -> Status;

    /// Whether this node has a role that no other live node may have at the same time: leader, or holder of the lock.
    fn is_exclusive(&self) -> bool {
        false
    }

    /// The highest ballot number, in a protocol whose ballots can rise without a time-out. The search must bound it.
    fn ballot(&self) -> u64 {
        0
    }

    /// The state as a reader sees it.
    fn variables(&self) -> Variables;
}

/// Names and values of a node's variables.
pub type Variables = Vec<(&'static str, String)>;

/// A message. `Display` gives its label in diagrams, which starts with its kind.
pub trait Message: Clone + Debug + Display + 'static {
    /// The same message from a liar who favours `player`. `None` if it names no value, or others have signed the value.
    fn forge(&self, _player: Player) -> Option<Self> {
        None
    }
}

/// How far a node has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// The node knows of no request.
    Idle,
    /// The node knows of a request, but not its outcome.
    Waiting,
    Done,
}

impl Status {
    /// The status of a node whose work ends with its first decision.
    pub fn of(decided: bool, involved: bool) -> Self {
        match (decided, involved) {
            (true, _) => Self::Done,
            (false, true) => Self::Waiting,
            (false, false) => Self::Idle,
        }
    }
}

/// Why a node wants [`Protocol::timeout`] to be called.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timer {
    /// An answer is overdue. The story sets the duration and the back-off. A new `epoch` restarts the timer.
    Retry { epoch: usize },
    /// The synchronous round of this number ends. Round 0 ends as soon as the first requests have arrived.
    Round(usize),
    /// This player leaves the critical section.
    Exit(Player),
    /// Background work that never ends. It runs only while some node waits, so that a run is finite.
    Idle,
}

impl Timer {
    pub const RETRY: Self = Self::Retry { epoch: 0 };
}

/// The nodes that run a protocol.
#[derive(Clone, Debug)]
pub struct Cluster {
    pub nodes: NodeSet,
    /// How many failures the protocol is configured to tolerate.
    pub f: usize,
    /// Each node's weight, for weighted quorums.
    pub weights: Vec<u32>,
    pub has_liars: bool,
}

impl Cluster {
    /// The nodes n1 to n`size`. Unless `weights` says otherwise, n1 weighs 2 and every other node 1.
    pub fn new(size: usize, f: usize, weights: &[u32]) -> Self {
        let nodes = NodeSet::first_n(size);
        let weight = |node| weights.get(index(node)).copied().unwrap_or(if node == FIRST { 2 } else { 1 });
        Self { nodes, f, weights: nodes.iter().map(weight).collect(), has_liars: false }
    }
}

/// The initial leader, primary, commander or token holder.
pub const FIRST: NodeId = NodeId(1);

/// What a node knows about the cluster.
#[derive(Clone, Copy, Debug)]
pub struct View {
    pub me: NodeId,
    pub nodes: NodeSet,
    pub f: usize,
    /// The nodes that the failure detector takes for dead, rightly or not.
    pub suspects: NodeSet,
}

impl View {
    pub fn peers(&self) -> NodeSet {
        self.nodes.without(self.me)
    }

    /// The nodes that are not suspected, this one included.
    pub fn trusted(&self) -> NodeSet {
        self.nodes.minus(self.suspects)
    }

    pub fn majority(&self) -> usize {
        self.nodes.len() / 2 + 1
    }
}

/// A vote that counts towards choosing a value. Votes only tell diagrams where to put the mark.
#[derive(Clone, Debug)]
pub struct Vote {
    /// The ballot, term or view. Only votes of the same round add up.
    pub round: (u64, u32),
    pub player: Player,
    pub weight: u64,
    /// The total weight that chooses the value.
    pub quorum: u64,
}

/// What a step does apart from sending messages.
#[derive(Clone, Debug, Default)]
pub struct Effects {
    pub synced: bool,
    pub restarts_timer: bool,
    pub decisions: Vec<Decision>,
    pub votes: Vec<Vote>,
    pub notes: Vec<String>,
}

/// Collects the output of one step.
#[derive(Debug)]
pub struct Context<M> {
    view: View,
    pub(super) sent: Vec<(NodeId, M)>,
    pub(super) effects: Effects,
}

impl<M> Deref for Context<M> {
    type Target = View;

    fn deref(&self) -> &View {
        &self.view
    }
}

impl<M: Clone> Context<M> {
    pub(super) fn new(view: View) -> Self {
        Self { view, sent: Vec::new(), effects: Effects::default() }
    }

    /// A message to the node itself is handled within the same step, and is not counted.
    pub fn send(&mut self, to: NodeId, message: M) {
        self.sent.push((to, message));
    }

    pub fn multicast(&mut self, to: NodeSet, message: M) {
        self.sent.extend(to.iter().zip(std::iter::repeat(message)));
    }

    /// Sends to every node, this one included.
    pub fn broadcast(&mut self, message: M) {
        self.multicast(self.nodes, message);
    }

    pub fn send_to_peers(&mut self, message: M) {
        self.multicast(self.peers(), message);
    }

    /// Makes [`Protocol::durable`] durable before any message of this step leaves. All writes of a step share one sync.
    pub fn sync(&mut self) {
        self.effects.synced = true;
    }

    /// Restarts the timer although [`Protocol::timer`] is unchanged. Unlike a new epoch, this adds no states to a search.
    pub fn restart_timer(&mut self) {
        self.effects.restarts_timer = true;
    }

    pub fn decide(&mut self, decision: Decision) {
        self.effects.decisions.push(decision);
    }

    /// Tells the reader of a diagram what the step's messages do not show, such as a node's answer to itself.
    pub fn note(&mut self, text: String) {
        self.effects.notes.push(text);
    }

    /// Records that this node has voted for `player` in `round`, and that `quorum` such votes choose the player.
    pub fn vote(&mut self, round: (u64, u32), player: Player, quorum: usize) {
        self.weighted_vote(Vote { round, player, weight: 1, quorum: quorum as u64 });
    }

    pub fn weighted_vote(&mut self, vote: Vote) {
        self.effects.votes.push(vote);
    }
}

/// The items with commas between them, or "none".
pub fn list<T: Display>(items: impl IntoIterator<Item = T>) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    if items.is_empty() { "none".to_owned() } else { items.join(", ") }
}

/// The value, or "none".
pub fn optional<T: Display>(value: Option<T>) -> String {
    list(value)
}
