//! Raft (Ongaro and Ousterhout, *In Search of an Understandable Consensus Algorithm*, 2014, figure 2).
//!
//! A run starts with n1 as the leader of term 1. There are no periodic heartbeats: a follower's election timer runs while
//! it waits for a claim or knows no leader. An append from the leader, or a vote that the follower grants, restarts the timer.

use super::claims;
use crate::model;
use crate::model::{
    Cluster, Context, Decision, FIRST, NodeId, NodeSet, Player, Protocol, Status, Timer, Variables, View, list,
    optional,
};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

type Term = usize;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry {
    term: Term,
    /// `None` is the no-op with which a new leader commits the entries of earlier terms (section 8).
    claim: Option<Player>,
}

/// The end of a log or of a prefix. The order is that of "at least as up to date" (section 5.4.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    term: Term,
    index: usize,
}

#[derive(Clone, Copy, Debug)]
struct Progress {
    next: usize,
    matched: usize,
}

#[derive(Clone, Debug)]
enum Role {
    Follower { leader: Option<NodeId> },
    Candidate { votes: NodeSet },
    Leader { followers: BTreeMap<NodeId, Progress> },
}

#[derive(Clone, Debug)]
pub struct Raft {
    term: Term,
    voted_for: Option<NodeId>,
    log: Vec<Entry>,
    commit: usize,
    role: Role,
    pending: BTreeSet<Player>,
}

#[derive(Clone, Debug)]
pub enum Message {
    Claim(Player),
    Rpc(Term, Rpc),
}

#[derive(Clone, Debug)]
pub enum Rpc {
    RequestVote {
        last: Position,
    },
    Vote {
        granted: bool,
    },
    Append {
        previous: Position,
        entries: Vec<Entry>,
        commit: usize,
    },
    /// The follower's log matches the leader's through this index.
    Appended(usize),
    /// The follower's log does not have the leader's entry at this index.
    Rejected(usize),
}

impl Raft {
    pub fn new(me: NodeId, cluster: &Cluster) -> Self {
        let role =
            if me == FIRST { leader(cluster.nodes.without(me), 0) } else { Role::Follower { leader: Some(FIRST) } };
        Self { term: 1, voted_for: Some(FIRST), log: Vec::new(), commit: 0, role, pending: BTreeSet::new() }
    }

    fn position(&self, index: usize) -> Position {
        Position { term: self.log[..index].last().map_or(0, |entry| entry.term), index }
    }

    /// The first claim to each field in the log up to this index.
    fn first_claims(&self, through: usize) -> Vec<Player> {
        claims::owners(self.log[..through].iter().filter_map(|entry| entry.claim))
    }

    /// As the leader, appends a pending claim for each free field. As a follower, forwards the pending claims to the
    /// leader: all, or only those to the field that `asking` wants.
    fn submit_pending(&mut self, asking: Option<Player>, cx: &mut Context<Message>) {
        match self.role {
            Role::Leader { .. } => {
                let mut claimed = self.first_claims(self.log.len());
                let new = self.pending.iter().copied().filter(|&player| claims::apply(&mut claimed, player));
                let new: Vec<_> = new.map(Some).collect();
                if !new.is_empty() {
                    self.append(&new, cx);
                }
            }
            Role::Follower { leader: Some(leader) } => {
                for &player in self.pending.iter().filter(|&&it| asking.is_none_or(|asking| asking.is_rival_of(it))) {
                    cx.send(leader, Message::Claim(player));
                }
            }
            Role::Follower { leader: None } | Role::Candidate { .. } => {}
        }
    }

    fn append(&mut self, claims: &[Option<Player>], cx: &mut Context<Message>) {
        self.log.extend(claims.iter().map(|&claim| Entry { term: self.term, claim }));
        cx.sync();
        self.record_vote(self.log.len(), cx);
        self.replicate(cx.peers(), cx);
    }

    /// A claim is committed once a majority has it below an entry of the current term (section 5.4.2).
    fn record_vote(&self, through: usize, cx: &mut Context<Message>) {
        if self.position(through).term == self.term {
            for player in self.first_claims(through) {
                cx.vote((self.term as u64, 0), player, cx.majority());
            }
        }
    }

    /// Sends each of these followers the log from its next index.
    fn replicate(&self, to: NodeSet, cx: &mut Context<Message>) {
        let Role::Leader { followers } = &self.role else { return };
        for node in to.iter() {
            let kept = followers[&node].next - 1;
            let append =
                Rpc::Append { previous: self.position(kept), entries: self.log[kept..].to_vec(), commit: self.commit };
            cx.send(node, Message::Rpc(self.term, append));
        }
    }

    fn lagging(&self, view: &View) -> NodeSet {
        let Role::Leader { followers } = &self.role else { return NodeSet::EMPTY };
        let lagging = followers.iter().filter(|(_, progress)| progress.matched < self.log.len());
        lagging.map(|(&node, _)| node).collect::<NodeSet>().minus(view.suspects)
    }

    fn commit_through(&mut self, index: usize, cx: &mut Context<Message>) {
        self.commit = self.commit.max(index);
        for owner in self.first_claims(self.commit) {
            self.pending.retain(|player| !player.is_rival_of(owner));
            cx.decide(Decision::owner(owner));
        }
    }

    fn on_request_vote(&mut self, from: NodeId, term: Term, last: Position, cx: &mut Context<Message>) {
        let granted = term == self.term
            && self.voted_for.is_none_or(|node| node == from)
            && last >= self.position(self.log.len());
        if granted && self.voted_for.replace(from).is_none() {
            cx.sync();
            cx.restart_timer();
        }
        cx.send(from, Message::Rpc(self.term, Rpc::Vote { granted }));
    }

    fn on_vote(&mut self, from: NodeId, cx: &mut Context<Message>) {
        let Role::Candidate { votes } = &mut self.role else { return };
        votes.insert(from);
        if votes.len() >= cx.majority() {
            self.role = leader(cx.peers(), self.log.len());
            cx.note(format!("leads term {}", self.term));
            self.append(&[None], cx);
            self.submit_pending(None, cx);
        }
    }

    fn on_append(&mut self, previous: Position, entries: &[Entry], commit: usize, cx: &mut Context<Message>) -> Rpc {
        if previous.index > self.log.len() || self.position(previous.index) != previous {
            return Rpc::Rejected(previous.index);
        }
        for (at, entry) in (previous.index..).zip(entries) {
            // An entry that is already here stays, so that a delayed message cannot shorten the log.
            if self.log.get(at).is_none_or(|known| known.term != entry.term) {
                if at < self.log.len() {
                    cx.note(format!("discards {}", list(&self.log[at..])));
                }
                self.log.truncate(at);
                self.log.push(*entry);
                cx.sync();
            }
        }
        let matched = previous.index + entries.len();
        self.record_vote(matched, cx);
        self.commit_through(commit.min(matched), cx);
        Rpc::Appended(matched)
    }

    fn on_appended(&mut self, from: NodeId, matched: usize, cx: &mut Context<Message>) {
        let Role::Leader { followers } = &mut self.role else { return };
        let matched = matched.max(followers[&from].matched);
        followers.insert(from, Progress { next: matched + 1, matched });
        let replicas = 1 + followers.values().filter(|progress| progress.matched >= matched).count();
        if matched > self.commit && replicas >= cx.majority() && self.position(matched).term == self.term {
            self.commit_through(matched, cx);
            self.replicate(cx.peers(), cx);
        }
    }

    /// Log repair (section 5.3): steps back until the logs match.
    fn on_rejected(&mut self, from: NodeId, index: usize, cx: &mut Context<Message>) {
        let Role::Leader { followers } = &mut self.role else { return };
        if let Some(progress) = followers.get_mut(&from).filter(|it| index + 1 == it.next && index > it.matched) {
            progress.next = index;
            self.replicate(NodeSet::EMPTY.with(from), cx);
        }
    }
}

fn leader(peers: NodeSet, last: usize) -> Role {
    Role::Leader { followers: peers.iter().map(|node| (node, Progress { next: last + 1, matched: 0 })).collect() }
}

impl Protocol for Raft {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        if !claims::is_claimed(&self.first_claims(self.commit), player) && self.pending.insert(player) {
            self.submit_pending(Some(player), cx);
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        let (term, rpc) = match message {
            Message::Claim(player) => return self.request(player, cx),
            Message::Rpc(term, rpc) => (term, rpc),
        };
        if term > self.term {
            (self.term, self.voted_for, self.role) = (term, None, Role::Follower { leader: None });
            cx.sync();
        }
        match rpc {
            Rpc::RequestVote { last } => self.on_request_vote(from, term, last, cx),
            // The reply only tells the stale leader the term. Index 0 always matches, so it cannot start a repair.
            Rpc::Append { .. } if term < self.term => cx.send(from, Message::Rpc(self.term, Rpc::Rejected(0))),
            Rpc::Append { previous, entries, commit } => {
                let known = matches!(self.role, Role::Follower { leader: Some(_) });
                self.role = Role::Follower { leader: Some(from) };
                cx.restart_timer();
                let reply = self.on_append(previous, &entries, commit, cx);
                cx.send(from, Message::Rpc(self.term, reply));
                if !known {
                    self.submit_pending(None, cx);
                }
            }
            _ if term < self.term => {}
            Rpc::Vote { granted: true } => self.on_vote(from, cx),
            Rpc::Vote { granted: false } => {}
            Rpc::Appended(matched) => self.on_appended(from, matched, cx),
            Rpc::Rejected(index) => self.on_rejected(from, index, cx),
        }
    }

    fn timer(&self, view: &View) -> Option<Timer> {
        let runs = match self.role {
            Role::Leader { .. } => !self.lagging(view).is_empty(),
            Role::Follower { leader: Some(_) } => self.status() == Status::Waiting,
            Role::Follower { leader: None } | Role::Candidate { .. } => true,
        };
        runs.then_some(Timer::Retry { epoch: self.term })
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        if matches!(self.role, Role::Leader { .. }) {
            return self.replicate(self.lagging(cx), cx);
        }
        (self.term, self.voted_for, self.role) = (self.term + 1, None, Role::Candidate { votes: NodeSet::EMPTY });
        cx.broadcast(Message::Rpc(self.term, Rpc::RequestVote { last: self.position(self.log.len()) }));
    }

    fn durable(&self) -> Self {
        Self { commit: 0, role: Role::Follower { leader: None }, pending: BTreeSet::new(), ..self.clone() }
    }

    fn status(&self) -> Status {
        let known = self.pending.iter().copied().chain(self.first_claims(self.log.len()));
        claims::status(&self.first_claims(self.commit), known)
    }

    fn variables(&self) -> Variables {
        let role = match &self.role {
            Role::Follower { leader } => format!("follower of {}", optional(*leader)),
            Role::Candidate { votes } => format!("candidate with {votes}"),
            Role::Leader { .. } => "leader".to_owned(),
        };
        vec![
            ("role", role),
            ("term", self.term.to_string()),
            ("voted for", optional(self.voted_for)),
            ("log", list(&self.log)),
            ("commit index", self.commit.to_string()),
            ("pending", list(&self.pending)),
        ]
    }
}

impl model::Message for Message {
    fn forge(&self, player: Player) -> Option<Self> {
        let mut forged = self.clone();
        let Self::Rpc(_, Rpc::Append { entries, .. }) = &mut forged else { return None };
        for entry in entries {
            entry.claim = entry.claim.and(Some(player));
        }
        Some(forged)
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.claim.as_ref().map_or("no-op", Player::name), self.term)
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Claim(player) => write!(f, "claim {player}"),
            Self::Rpc(term, Rpc::RequestVote { .. }) => write!(f, "request-vote for term {term}"),
            Self::Rpc(term, Rpc::Vote { granted }) => {
                write!(f, "vote {} in term {term}", if *granted { "granted" } else { "denied" })
            }
            Self::Rpc(_, Rpc::Append { previous, entries, commit }) => {
                write!(f, "append {} after {}, commit {commit}", list(entries), previous.index)
            }
            Self::Rpc(_, Rpc::Appended(index)) => write!(f, "appended through {index}"),
            Self::Rpc(term, Rpc::Rejected(0)) => write!(f, "rejected: the term is {term}"),
            Self::Rpc(_, Rpc::Rejected(index)) => write!(f, "rejected: no match at {index}"),
        }
    }
}
