//! Multi-Paxos: one replica of a log of decisions.
//!
//! A replica is acceptor, learner and, at times, candidate or leader in one. It follows *Paxos Made Simple*, section 3:
//! phase 1 runs once for all open slots, phase 2 runs per slot, pipelined. The replica adds the following:
//!
//! * **Pre-vote** (Ongaro 2014, section 9.6): no replica raises its ballot before a prepare quorum would join it, and a
//!   voter that hears a quorum-connected leader would not join. So a node that comes back disturbs nobody.
//! * **Promises tell what is chosen.** A candidate proposes nothing at or below the highest watermark that its promises
//!   show: it fetches those slots first.
//! * **Acks are cumulative and name their ballot**: each slot from the ballot's first through `through` is durably
//!   accepted here under this ballot, or durably known here to be chosen. (The second case cannot mislead a leader that
//!   counts acks to find out what is chosen: what is chosen is chosen. It spares a lagging voter from voting again on
//!   history.)
//! * **Watermarks name their ballot**: a replica counts a slot below the watermark as chosen only if it accepted the
//!   slot's value under that ballot; it fetches the rest.
//!
//! # Invariants
//!
//! A slot has one value per ballot, and a chosen slot never changes its value. `invariants.rs` has the relations that are asserted after
//! every step.

mod acceptor;
mod candidate;
mod catchup;
mod invariants;
mod leader;
mod membership;
mod tail;

use crate::{Ballot, Configuration, Liveness, Message, NodeId, QuorumSystem, Record, Recovered, Slot, Value};
use acceptor::Marks;
use candidate::{Candidacy, PreVote};
use catchup::{Catchup, Inquiry};
use leader::{AckedPrefix, Leadership};
use std::collections::VecDeque;
use tail::{Entry, Tail};

/// Counts a replica's records: record number n is durable once token n is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Token(pub u64);

/// What the embedder has to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Append this to the log; report the token when it is durable.
    Persist {
        /// The record to write.
        record: Record,
        /// The record's number.
        token: Token,
    },
    /// Send this, not before `after` is durable.
    Send {
        /// The receiver.
        to: NodeId,
        /// The number of the sender's configuration.
        configuration: u64,
        /// The message.
        message: Message,
        /// The record that must be durable first; `None` if there is none.
        after: Option<Token>,
    },
    /// Read chosen values after this slot from the log for a peer that lags, and hand them to
    /// [`Replica::handle_log_read`].
    ReadLog {
        /// The peer that asked.
        to: NodeId,
        /// The peer holds everything up to here.
        after: Slot,
        /// What the log holds beyond this is not known to be chosen.
        through: Slot,
    },
    /// `from` no longer has in its log what is missing here: fetch a snapshot, and call [`Replica::install`].
    WantSnapshot {
        /// A peer that has a snapshot.
        from: NodeId,
    },
    /// All reads of this round and before may be answered once their slot is applied.
    ReadsConfirmed {
        /// The round that [`Replica::begin_read`] gave.
        round: u64,
    },
}

/// A read that waits for its confirmation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadTicket {
    /// Confirmed once [`Effect::ReadsConfirmed`] names this round or a later one.
    pub round: u64,
    /// The state must hold everything up to this slot.
    pub index: Slot,
}

/// This replica does not lead, or not any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this replica does not lead")]
pub struct NotLeader;

pub use membership::ReconfigureError;

/// Why a leader cannot hand over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TransferError {
    /// This replica does not lead.
    #[error("this replica does not lead")]
    NotLeader,
    /// The successor does not vote, so it could not lead.
    #[error("it does not vote in this shard")]
    NotAVoter,
    /// It has acknowledged nothing under this leadership yet.
    #[error("it has not been heard since this leader was elected")]
    Unheard,
    /// The successor lacks slots that were proposed.
    #[error("it is {slots} slots behind")]
    Behind {
        /// How many slots it lacks.
        slots: u64,
    },
}

/// What a replica does besides accepting.
#[derive(Clone, Debug)]
enum Role {
    Follower,
    PreVoting(PreVote),
    Candidate(Candidacy),
    Leader(Leadership),
}

/// The ballot under which this acceptor last accepted anything, and how far it has accepted.
#[derive(Clone, Copy, Debug)]
struct Following {
    ballot: Ballot,
    /// The first slot the ballot proposed anything at.
    start: Slot,
    /// Every slot from `start` through here is accepted here under `ballot`, or known here to be chosen.
    through: Slot,
}

/// One replica of a Multi-Paxos log. The crate documentation lists what it needs from its embedder.
#[derive(Clone, Debug)]
pub struct Replica {
    me: NodeId,
    configuration: Configuration,
    promised: Ballot,
    /// The highest ballot heard of, promised or not: this replica's next one is above it.
    highest: Ballot,
    tail: Tail,
    chosen: Slot,
    delivered: Slot,
    /// Every voter holds everything up to here.
    kept: Slot,
    /// After a restart, this replica would still know that everything up to here is chosen.
    safe: Slot,
    /// Records on their way to the disk, each with the slot up to which a restart would then know everything to be chosen.
    unsynced_watermarks: VecDeque<(Token, Slot)>,
    /// Peers cannot be served slots before this one, not even from the disk.
    first: Slot,
    /// This replica takes part in no configuration before the one of this number.
    floor: u64,
    /// Whether any slot is chosen after the change that began this configuration.
    chosen_past_change: bool,
    /// The source of the last installed snapshot, until the slots after it have arrived. Its log continues from the snapshot, while other
    /// peers' logs may not.
    source: Option<NodeId>,
    /// The highest configuration number heard of.
    highest_configuration: u64,
    inquiry: Inquiry,
    following: Option<Following>,
    /// A ballot whose leader has said that it no longer holds it.
    released: Option<Ballot>,
    catchup: Option<Catchup>,
    role: Role,
    appended: Token,
    durable: Token,
    effects: VecDeque<Effect>,
}

impl Replica {
    /// Starts a replica from what its log holds; `Recovered::fresh()` for a new one. `configuration` is the one that
    /// governs the slot after `recovered.applied`.
    pub fn new(me: NodeId, mut configuration: Configuration, recovered: Recovered) -> Self {
        let mut tail = Tail::default();
        for (slot, (ballot, value)) in recovered.entries {
            tail.insert(slot, Entry { ballot, value });
        }
        // What the log calls chosen counts only up to the first gap.
        let (mut chosen, mut since) = (recovered.applied, recovered.since);
        while chosen < recovered.chosen && tail.get(chosen.next()).is_some() {
            chosen = chosen.next();
            if let Some(Entry { value: Value::Reconfigure(next), .. }) = tail.get(chosen) {
                (configuration, since) = ((**next).clone(), chosen);
            }
        }
        tail.forget_earlier(configuration.number, chosen);
        Self {
            me,
            configuration,
            promised: recovered.promised,
            highest: recovered.promised,
            tail,
            chosen,
            delivered: recovered.applied,
            kept: Slot::ZERO,
            safe: chosen,
            unsynced_watermarks: VecDeque::new(),
            first: recovered.first,
            floor: recovered.floor,
            chosen_past_change: chosen > since,
            source: None,
            highest_configuration: 0,
            inquiry: Inquiry::default(),
            following: None,
            released: None,
            catchup: None,
            role: Role::Follower,
            appended: Token(0),
            durable: Token(0),
            effects: VecDeque::new(),
        }
    }

    /// Handles a peer's message, sent in the configuration of this number.
    pub fn handle_message(&mut self, from: NodeId, configuration: u64, message: Message, liveness: &mut dyn Liveness) {
        if self.admits(from, configuration, &message) {
            self.dispatch(from, configuration, message, liveness);
        }
        self.check_invariants();
    }

    fn dispatch(&mut self, from: NodeId, configuration: u64, message: Message, liveness: &mut dyn Liveness) {
        match message {
            Message::PreVote { ballot } => self.on_pre_vote(from, ballot, liveness),
            Message::PreVoted { ballot, promised, leader } => {
                self.on_pre_voted(from, ballot, promised, leader, liveness);
            }
            Message::TakeOver { ballot } => self.on_take_over(from, ballot, liveness),
            Message::Prepare { ballot, chosen, released } => {
                self.on_prepare(from, ballot, chosen, released, liveness);
            }
            Message::Promise { ballot, chosen, first: _, accepted } => self.on_promise(from, ballot, chosen, accepted),
            Message::Accept { ballot, start, at, values, chosen, kept } => {
                self.on_accept(from, ballot, start, at, values, Marks { chosen, kept });
            }
            Message::Ack { ballot, through, chosen, safe, gap } => {
                self.on_ack(from, ballot, through, AckedPrefix { chosen, safe }, gap);
            }
            Message::Refuse { ballot, promised } => self.on_refuse(ballot, promised),
            Message::Watermark { ballot, start, chosen, kept } => {
                self.on_watermark(from, ballot, start, Marks { chosen, kept });
            }
            Message::Fetch { after } => self.on_fetch(from, after),
            Message::Learn { at, values, chosen } => self.on_learn(from, at, values, chosen),
            Message::Ahead { chosen } => self.on_ahead(from, configuration, chosen),
            Message::Trimmed { first } => self.on_trimmed(from, first),
            Message::Confirm { ballot, round } => self.on_confirm(from, ballot, round),
            Message::Confirmed { ballot, round } => self.on_confirmed(from, ballot, round),
        }
    }

    /// Notes that everything up to `token` is durable.
    pub fn handle_persisted(&mut self, token: Token) {
        assert!(token <= self.appended, "token {token:?} was never given out");
        self.durable = self.durable.max(token);
        while let Some((_, safe)) = self.unsynced_watermarks.pop_front_if(|&mut (token, _)| token <= self.durable) {
            self.safe = self.safe.max(safe);
        }
        self.update_kept();

        // A replica's own promise and its own votes count only once they are durable, so this write may complete a quorum.
        match self.role {
            Role::Candidate(_) => self.count_promises(),
            Role::Leader(_) => self.count_votes(),
            Role::Follower | Role::PreVoting(_) => {}
        }
        self.check_invariants();
    }

    /// Notes that a checkpoint with everything up to `slot` is durable.
    pub fn handle_checkpointed(&mut self, slot: Slot) {
        assert!(slot <= self.delivered, "checkpointed {slot} but delivered {}", self.delivered);
        self.safe = self.safe.max(slot);
        self.update_kept();
        self.check_invariants();
    }

    /// The next effect to carry out, if any.
    pub fn poll_effect(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    /// The next chosen value, in order, if it is here.
    pub fn poll_chosen(&mut self) -> Option<(Slot, Value)> {
        if self.delivered >= self.chosen {
            return None;
        }
        let slot = self.delivered.next();
        let value = self.tail.get(slot).expect("what is chosen here and not delivered is in memory").value.clone();
        self.delivered = slot;
        self.tail.forget(self.delivered, self.kept);
        Some((slot, value))
    }

    /// The values that [`Replica::poll_chosen`] would return, in order.
    pub fn undelivered(&self) -> impl Iterator<Item = &Value> {
        // Most calls find nothing, and need no search.
        let entries = (self.delivered < self.chosen).then(|| self.tail.after(self.delivered));
        entries.into_iter().flatten().take_while(|(slot, _)| *slot <= self.chosen).map(|(_, entry)| &entry.value)
    }

    /// The node of this replica.
    pub fn me(&self) -> NodeId {
        self.me
    }

    /// The quorum system, and with it the voters.
    pub fn quorum(&self) -> &QuorumSystem {
        &self.configuration.quorum
    }

    /// The configuration that this replica is in.
    pub fn configuration(&self) -> &Configuration {
        &self.configuration
    }

    /// The highest ballot promised.
    pub fn promised(&self) -> Ballot {
        self.promised
    }

    /// All slots up to here are chosen, and their values are here.
    pub fn chosen(&self) -> Slot {
        self.chosen
    }

    /// The first slot that the log can still serve.
    pub fn first(&self) -> Slot {
        self.first
    }

    /// Every member holds everything up to here and will never forget that it is chosen: no member will ask for it again.
    pub fn kept(&self) -> Slot {
        self.kept
    }

    /// The ballot of the leader that this replica is, or follows, if any.
    pub fn leader(&self) -> Option<Ballot> {
        match &self.role {
            Role::Leader(leadership) => Some(leadership.ballot),
            Role::Follower | Role::PreVoting(_) => {
                self.following.map(|f| f.ballot).filter(|&ballot| ballot == self.promised)
            }
            Role::Candidate(_) => None,
        }
    }

    /// Whether this replica may leave the ballot it has promised for one of `candidate`'s.
    fn may_leave(&self, candidate: NodeId, liveness: &dyn Liveness) -> bool {
        let owner = self.promised.node;
        self.promised == Ballot::ZERO
            || owner == candidate
            || owner == self.me
            || self.released == Some(self.promised)
            || !liveness.protects(self.promised, self.is_following())
    }

    /// Revokes this node's lease grant to the owner of the promised ballot, now that it joins another node's.
    fn leave(&self, candidate: NodeId, liveness: &mut dyn Liveness) {
        let owner = self.promised.node;
        if self.is_following() && owner != candidate && self.released_by().is_none() {
            liveness.leave(self.promised);
        }
    }

    /// Whether this replica has taken anything from the leader of the ballot it has promised.
    fn is_following(&self) -> bool {
        self.follows(self.promised)
    }

    /// Whether `ballot` is the promised one, this replica has taken something from its leader since it started, and
    /// that leader has neither released the ballot nor been forgotten.
    pub fn follows(&self, ballot: Ballot) -> bool {
        self.promised == ballot && self.following.is_some_and(|following| following.ballot == ballot)
    }

    /// Notes that the leader under `ballot` no longer leads, and never will again under this ballot.
    pub fn handle_release(&mut self, ballot: Ballot) {
        if self.promised == ballot && ballot.node != self.me {
            self.released = Some(ballot);
            self.following = None;
        }
    }

    /// The node that led under the ballot promised here, if it has said that it no longer leads.
    pub fn released_by(&self) -> Option<NodeId> {
        self.released.filter(|&ballot| ballot == self.promised).map(|ballot| ballot.node)
    }

    /// Whether this replica leads.
    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Whether an election of this replica's own is under way.
    pub fn is_campaigning(&self) -> bool {
        matches!(self.role, Role::PreVoting(_) | Role::Candidate(_))
    }

    /// Gives up the role that this replica has or seeks, and follows no leader until it hears from one.
    fn step_down(&mut self) {
        self.role = Role::Follower;
        self.following = None;
    }

    fn persist(&mut self, record: Record) -> Token {
        self.appended.0 += 1;
        let token = self.appended;
        // A restart learns from the records what is chosen, so `safe` advances only as they become durable.
        let chosen = match &record {
            Record::Promise { .. } | Record::Retire => Slot::ZERO,
            Record::Accept { chosen, .. } => *chosen,
            Record::Learn { slot, .. } => *slot,
        };
        self.unsynced_watermarks.push_back((token, chosen));
        self.effects.push_back(Effect::Persist { record, token });
        token
    }

    /// Sends `message` at once, so it must not vouch for anything on this replica's disk.
    fn send(&mut self, to: NodeId, message: Message) {
        debug_assert!(
            !matches!(message, Message::Prepare { .. } | Message::Promise { .. } | Message::Ack { .. }),
            "{message:?} must wait for the disk"
        );
        let configuration = self.configuration.number;
        self.effects.push_back(Effect::Send { to, configuration, message, after: None });
    }

    fn send_to_voters(&mut self, message: &Message, alive: &dyn Fn(NodeId) -> bool) {
        for voter in self.voters().into_iter().filter(|&voter| alive(voter)) {
            self.send(voter, message.clone());
        }
    }

    /// Sends `message` once everything appended so far is durable.
    fn send_after(&mut self, to: NodeId, message: Message) {
        let after = (self.appended > self.durable).then_some(self.appended);
        let configuration = self.configuration.number;
        self.effects.push_back(Effect::Send { to, configuration, message, after });
    }

    /// The other voters.
    fn voters(&self) -> Vec<NodeId> {
        self.quorum().voters().iter().copied().filter(|&node| node != self.me).collect()
    }

    /// All other members: standbys get what voters get.
    fn peers(&self) -> Vec<NodeId> {
        self.configuration.members().filter(|&node| node != self.me).collect()
    }

    /// Counts everything through `to` as chosen; the caller knows that the values are here.
    fn advance_chosen(&mut self, to: Slot) {
        if to > self.chosen {
            debug_assert!(self.tail.holds_all(self.chosen, to), "slot {to} is chosen without the values up to it");
            let before = std::mem::replace(&mut self.chosen, to);
            let change = self.tail.change_between(before, to);
            self.chosen_past_change = true;
            if let Some(following) = &mut self.following {
                following.through = following.through.max(to);
            }
            if self.catchup.is_some_and(|catchup| catchup.target <= to) {
                (self.catchup, self.source) = (None, None);
            }
            if let Some((slot, learned, next)) = change {
                if !learned {
                    // This comes before anything of the next configuration: a voter that promises there must know, even
                    // after a crash, that it has entered it.
                    self.persist(Record::Learn { slot, value: Value::Reconfigure(next.clone()) });
                }
                self.enter(*next);
            }
        }
    }

    fn advance_kept(&mut self, kept: Slot) {
        self.kept = self.kept.max(kept.min(self.chosen));
        self.tail.forget(self.delivered, self.kept);
    }
}
