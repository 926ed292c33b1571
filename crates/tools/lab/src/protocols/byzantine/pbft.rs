//! PBFT (Castro and Liskov, *Practical Byzantine Fault Tolerance*, 1999, sections 4.2 and 4.4) for one sequence number.
//!
//! Certificates are signed in the paper. Here a liar can withhold a certificate but not invent one. As in the paper,
//! replicas keep their state in memory, so a restart counts as one of the f faults. Backups do not check a
//! request's signature, so a story is faithful only if its liars name players who have asked.

use crate::model;
use crate::model::{
    Context, Decision, FIRST, NodeId, NodeSet, Player, Protocol, Status, Timer, Variables, View, optional,
};
use std::collections::BTreeMap;
use std::fmt;

/// A request in a view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Proposal {
    view: usize,
    player: Player,
}

/// A proposal that a replica has prepared, with the signatures that prove it.
type Certificate = Option<Proposal>;

#[derive(Clone, Debug, Default)]
pub struct Pbft {
    view: usize,
    /// Whether the replica has left the previous view and waits for the new-view message.
    changing: bool,
    request: Option<Player>,
    pre_prepared: Option<Player>,
    prepares: BTreeMap<NodeId, Player>,
    commits: BTreeMap<NodeId, Player>,
    prepared: Certificate,
    /// The latest view-change message of each replica.
    view_changes: BTreeMap<NodeId, (usize, Certificate)>,
    /// The results that other replicas report to one that is left behind.
    results: BTreeMap<NodeId, Player>,
    owner: Option<Player>,
}

#[derive(Clone, Debug)]
pub enum Message {
    Request(Player),
    PrePrepare(Proposal),
    Prepare(Proposal),
    Commit(Proposal),
    ViewChange(usize, Certificate),
    /// The pre-prepare of a new view, with the highest certificate in a quorum of view-change messages.
    NewView(Proposal, Certificate),
    /// Stands in for state transfer.
    Executed(Player),
}

fn primary(view: usize, nodes: NodeSet) -> NodeId {
    nodes.iter().nth(view % nodes.len()).unwrap_or(FIRST)
}

/// 2f + 1 of 3f + 1. In general, so many that two quorums share f + 1 replicas.
fn quorum(view: &View) -> usize {
    (view.nodes.len() + view.f + 1).div_ceil(2)
}

fn count(votes: &BTreeMap<NodeId, Player>, player: Player) -> usize {
    votes.values().filter(|&&vote| vote == player).count()
}

impl Pbft {
    fn is_prepared(&self) -> bool {
        self.prepared.is_some_and(|prepared| prepared.view == self.view)
    }

    fn pre_prepare(&mut self, proposal: Proposal, cx: &mut Context<Message>) {
        (self.changing, self.pre_prepared) = (false, Some(proposal.player));
        self.request = Some(proposal.player);
        self.view_changes.retain(|_, (wanted, _)| *wanted > proposal.view);
        if primary(self.view, cx.nodes) != cx.me {
            cx.broadcast(Message::Prepare(proposal));
        }
    }

    /// Checks the predicates *prepared* and *committed-local*.
    fn advance(&mut self, cx: &mut Context<Message>) {
        let Some(player) = self.pre_prepared else { return };
        // The pre-prepare is the primary's vote.
        if !self.is_prepared() && count(&self.prepares, player) + 1 >= quorum(cx) {
            let proposal = Proposal { view: self.view, player };
            self.prepared = Some(proposal);
            self.prepares.clear();
            cx.vote((self.view as u64, 0), player, quorum(cx));
            cx.broadcast(Message::Commit(proposal));
        }
        if self.is_prepared() && count(&self.commits, player) >= quorum(cx) {
            self.execute(player, cx);
        }
    }

    fn execute(&mut self, player: Player, cx: &mut Context<Message>) {
        self.owner = Some(player);
        self.commits.clear();
        self.results.clear();
        cx.decide(Decision::owner(player));
    }

    fn enter(&mut self, view: usize) {
        (self.view, self.changing, self.pre_prepared) = (view, true, None);
        self.prepares.clear();
        self.commits.clear();
        self.view_changes.retain(|_, (wanted, _)| *wanted >= view);
    }

    fn change_view(&mut self, view: usize, cx: &mut Context<Message>) {
        self.enter(view);
        cx.broadcast(Message::ViewChange(view, self.prepared));
    }

    /// The certificates in the view-change messages for the current view, if a quorum has sent one.
    fn certificates(&self, view: &View) -> Option<Vec<Certificate>> {
        let current = self.view_changes.values().filter(|(wanted, _)| *wanted == self.view);
        Some(current.map(|&(_, certificate)| certificate).collect::<Vec<_>>()).filter(|all| all.len() >= quorum(view))
    }

    fn on_view_change(&mut self, from: NodeId, view: usize, certificate: Certificate, cx: &mut Context<Message>) {
        if let Some(owner) = self.owner.filter(|_| from != cx.me) {
            cx.send(from, Message::Executed(owner));
        }
        let wanted = view > self.view || view == self.view && self.changing;
        if wanted && self.view_changes.get(&from).is_none_or(|&(known, _)| known < view) {
            self.view_changes.insert(from, (view, certificate));
        }
        // Of f + 1 replicas that want a later view, one is honest (section 4.5.2).
        let later = || self.view_changes.values().map(|&(wanted, _)| wanted).filter(|&wanted| wanted > self.view);
        if let Some(view) = later().min().filter(|_| later().count() > cx.f) {
            self.change_view(view, cx);
        }
    }

    /// As the primary, proposes a request once the view allows it.
    fn propose(&mut self, cx: &mut Context<Message>) {
        if primary(self.view, cx.nodes) != cx.me || self.pre_prepared.is_some() {
            return;
        }
        let certificate = if self.changing {
            let Some(certificates) = self.certificates(cx) else { return };
            certificates.into_iter().max().flatten()
        } else {
            None
        };
        let Some(player) = certificate.map(|prepared| prepared.player).or(self.request) else { return };
        let proposal = Proposal { view: self.view, player };
        let message =
            if self.changing { Message::NewView(proposal, certificate) } else { Message::PrePrepare(proposal) };
        cx.send_to_peers(message);
        self.pre_prepare(proposal, cx);
    }
}

impl Protocol for Pbft {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        if self.request.is_none() {
            self.request = Some(player);
            cx.send(primary(self.view, cx.nodes), Message::Request(player));
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        let from_primary = |view: usize| from == primary(view, cx.nodes);
        match message {
            Message::Request(player) => self.request = self.request.or(Some(player)),
            Message::PrePrepare(proposal) => {
                let expected = proposal.view == self.view && !self.changing && self.pre_prepared.is_none();
                if expected && from_primary(proposal.view) {
                    self.pre_prepare(proposal, cx);
                }
            }
            Message::Prepare(Proposal { view, player }) => {
                if view == self.view && !from_primary(view) && !self.is_prepared() {
                    self.prepares.entry(from).or_insert(player);
                }
            }
            Message::Commit(Proposal { view, player }) => {
                if view == self.view && self.owner.is_none() {
                    self.commits.entry(from).or_insert(player);
                }
            }
            Message::ViewChange(view, certificate) => self.on_view_change(from, view, certificate, cx),
            Message::NewView(proposal, certificate) => {
                let expected = proposal.view > self.view || proposal.view == self.view && self.changing;
                let justified = certificate.is_none_or(|prepared| prepared.player == proposal.player);
                if expected && justified && from_primary(proposal.view) {
                    if proposal.view > self.view {
                        self.enter(proposal.view);
                    }
                    self.pre_prepare(proposal, cx);
                }
            }
            Message::Executed(player) => {
                if self.owner.is_none() {
                    self.results.entry(from).or_insert(player);
                    if count(&self.results, player) > cx.f {
                        self.execute(player, cx);
                    }
                }
            }
        }
        self.propose(cx);
        self.advance(cx);
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        (self.status() == Status::Waiting).then_some(Timer::Retry { epoch: self.view })
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        // A client that times out sends its request to all replicas, which starts their timers (section 4.1).
        if let Some(player) = self.request.filter(|_| self.pre_prepared.is_none()) {
            cx.send_to_peers(Message::Request(player));
        }
        // A replica gives up on a new view only once a quorum has asked for it, so it cannot run ahead alone.
        let joined = self.view_changes.values().filter(|(wanted, _)| *wanted >= self.view).count();
        if self.changing && joined < quorum(cx) {
            cx.send_to_peers(Message::ViewChange(self.view, self.prepared));
        } else {
            self.change_view(self.view + 1, cx);
        }
    }

    fn status(&self) -> Status {
        Status::of(self.owner.is_some(), self.request.is_some())
    }

    fn variables(&self) -> Variables {
        let senders = |votes: &BTreeMap<NodeId, Player>| {
            model::list(votes.iter().map(|(node, player)| format!("{node}: {player}")))
        };
        vec![
            ("view", format!("{}{}", self.view, if self.changing { " (changing)" } else { "" })),
            ("pre-prepared", optional(self.pre_prepared)),
            ("prepares", senders(&self.prepares)),
            ("prepared", optional(self.prepared)),
            ("commits", senders(&self.commits)),
        ]
    }
}

impl model::Message for Message {
    fn forge(&self, player: Player) -> Option<Self> {
        let forge = |proposal: Proposal| Proposal { player, ..proposal };
        Some(match *self {
            Self::Request(_) => return None,
            Self::PrePrepare(proposal) => Self::PrePrepare(forge(proposal)),
            Self::Prepare(proposal) => Self::Prepare(forge(proposal)),
            Self::Commit(proposal) => Self::Commit(forge(proposal)),
            Self::ViewChange(view, certificate) => Self::ViewChange(view, certificate.filter(|it| it.player == player)),
            Self::NewView(proposal, certificate) => Self::NewView(forge(proposal), certificate),
            Self::Executed(_) => Self::Executed(player),
        })
    }
}

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in view {}", self.player, self.view)
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(player) => write!(f, "request {player}"),
            Self::PrePrepare(proposal) => write!(f, "pre-prepare {proposal}"),
            Self::Prepare(proposal) => write!(f, "prepare {proposal}"),
            Self::Commit(proposal) => write!(f, "commit {proposal}"),
            Self::ViewChange(view, certificate) => {
                write!(f, "view-change to {view}, prepared {}", optional(*certificate))
            }
            Self::NewView(proposal, _) => write!(f, "new-view with {proposal}"),
            Self::Executed(player) => write!(f, "executed {player}"),
        }
    }
}
