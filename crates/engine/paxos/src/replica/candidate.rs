//! Elections: pre-vote, phase 1, and what a new leader proposes first.

use super::{Leadership, NotLeader, Replica, Role, Token, TransferError};
use crate::{Accepted, Ballot, Liveness, Message, NodeId, Record, Slot, Value};
use std::collections::{BTreeMap, BTreeSet};

/// A pre-vote that a voter declined is repeated this many times.
const PRE_VOTE_RETRIES: u32 = 4;

/// A pre-vote under way: the node asks the voters before it raises its ballot.
#[derive(Clone, Debug)]
pub(super) struct PreVote {
    ballot: Ballot,
    yes: BTreeSet<NodeId>,
    /// Whether a voter has declined because it follows a healthy leader.
    declined: bool,
    /// How often the pre-vote was repeated.
    repeated: u32,
}

/// Phase 1 under way.
#[derive(Clone, Debug)]
pub(super) struct Candidacy {
    ballot: Ballot,
    /// The ballot whose leader handed over to this candidate.
    released: Option<Ballot>,
    /// The candidate's own promise counts once this token is durable.
    durable_at: Token,
    promises: BTreeMap<NodeId, PromiseSeen>,
}

#[derive(Clone, Debug)]
struct PromiseSeen {
    chosen: Slot,
    accepted: Vec<Accepted>,
}

impl Replica {
    /// Stands for election, unless this replica leads already: it asks the voters whether they would join, and raises
    /// its ballot only then. Calling this again starts over.
    pub fn campaign(&mut self, liveness: &mut dyn Liveness) {
        if self.is_leader() || !self.is_member() {
            return;
        }
        let ballot = self.highest.next_in(self.configuration.number, self.me);
        if self.votes() {
            let yes = BTreeSet::from([self.me]);
            self.role = Role::PreVoting(PreVote { ballot, yes, declined: false, repeated: 0 });
        }

        // A replica that does not vote asks all the same: the leader then introduces itself, and if this replica's
        // configuration is history, a voter tells it so.
        self.send_to_voters(&Message::PreVote { ballot }, &|_| true);
        self.count_pre_vote(liveness);
        self.check_invariants();
    }

    /// Stops leading without naming a successor (the host saw that this leader has no quorum). No node will ever lead
    /// under the returned ballot again, so the voters may be told ([`Replica::handle_release`]).
    pub fn resign(&mut self) -> Result<Ballot, NotLeader> {
        let Role::Leader(leadership) = &self.role else { return Err(NotLeader) };
        let ballot = leadership.ballot;
        self.step_down();
        Ok(ballot)
    }

    /// Hands the leadership over to `to`, which must hold everything proposed so far. From here on this replica no longer leads.
    pub fn transfer(&mut self, to: NodeId) -> Result<(), TransferError> {
        let Role::Leader(leadership) = &self.role else { return Err(TransferError::NotLeader) };
        let ballot = leadership.ballot;
        if to == self.me || !self.quorum().contains(to) {
            return Err(TransferError::NotAVoter);
        }
        match leadership.lag(to) {
            None => return Err(TransferError::Unheard),
            Some(slots @ 1..) => return Err(TransferError::Behind { slots }),
            Some(0) => {}
        }
        // What the successor holds is chosen. If it did not know that, it would have to ask before it can lead.
        self.send_watermark(to);
        self.step_down();
        self.send(to, Message::TakeOver { ballot });
        self.check_invariants();
        Ok(())
    }

    /// Notes that `node` has restarted (its boot count changed), so that it no longer leads what it led before. This
    /// replica stops following it. But the news may be late, and the ballot that is forgotten here may be one under
    /// which `node` has led since its restart. So an embedder that makes leases of acknowledgements voids those given so
    /// far, and goes on protecting ([`Liveness::protects`]) while any of them may be used. Returns whether this replica
    /// followed `node`: if not, it has acknowledged nothing to `node` since it last forgot it.
    ///
    /// If this replica leads, [`Replica::lag`] knows nothing of `node` until that acknowledges something again: its disk
    /// may be an older copy, or empty.
    pub fn forget_leader(&mut self, node: NodeId) -> bool {
        self.mark_restarted(node);
        let followed = self.following.is_some_and(|following| following.ballot.node == node);
        if followed {
            self.following = None;
        }
        followed
    }

    pub(super) fn on_pre_vote(&mut self, from: NodeId, ballot: Ballot, liveness: &dyn Liveness) {
        if !self.quorum().contains(from) {
            return self.send_watermark(from);
        }
        let leader = self.leader().filter(|leader| leader.node != from && liveness.healthy(leader.node, self.quorum()));
        let leader = leader.or_else(|| (!self.may_leave(from, liveness)).then_some(self.promised));
        self.send(from, Message::PreVoted { ballot, promised: self.promised, leader });
        if leader.is_some_and(|leader| leader.node == self.me) {
            // The asker does not know this leader: perhaps it has just started, and an idle leader would never send it a message.
            self.send_watermark(from);
        }
    }

    pub(super) fn on_pre_voted(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        promised: Ballot,
        leader: Option<Ballot>,
        liveness: &mut dyn Liveness,
    ) {
        self.highest = self.highest.max(promised);
        let Role::PreVoting(pre_vote) = &mut self.role else { return };
        if pre_vote.ballot != ballot {
            return;
        }
        if leader.is_some() {
            pre_vote.declined = true;
        } else {
            pre_vote.yes.insert(from);
            self.count_pre_vote(liveness);
        }
    }

    /// Stands for election, because the leader has chosen this replica as its successor.
    pub(super) fn on_take_over(&mut self, from: NodeId, ballot: Ballot, liveness: &mut dyn Liveness) {
        // The message may be late: if its sender or another node was elected since, there is nothing to take over.
        if ballot.node == from && ballot == self.promised && self.is_following() {
            self.handle_release(ballot);
            self.stand(Some(ballot), liveness);
        }
    }

    pub(super) fn on_promise(&mut self, from: NodeId, ballot: Ballot, chosen: Slot, accepted: Vec<Accepted>) {
        let Role::Candidate(candidacy) = &mut self.role else { return };
        if candidacy.ballot == ballot {
            candidacy.promises.insert(from, PromiseSeen { chosen, accepted });
            self.count_promises();
        }
    }

    /// Handles the news that a voter has promised a higher ballot. A leader's followers would join it again, so it goes
    /// through phase 1 with a still higher ballot at once, which costs it two round trips. A candidate leaves the next
    /// attempt to the host's back-off.
    pub(super) fn on_refuse(&mut self, ballot: Ballot, promised: Ballot) {
        self.highest = self.highest.max(promised);
        match &self.role {
            Role::Candidate(candidacy) if candidacy.ballot == ballot => self.step_down(),
            Role::Leader(leadership) if leadership.ballot == ballot => self.stand_again(),
            Role::Follower | Role::PreVoting(_) | Role::Candidate(_) | Role::Leader(_) => {}
        }
    }

    /// Sends messages again that may not have reached the voters.
    pub(super) fn retry_candidacy(&mut self, alive: &dyn Fn(NodeId) -> bool) {
        let peers = self.voters();
        let (ballot, released, missing): (Ballot, Option<Ballot>, Vec<NodeId>) = match &mut self.role {
            // A voter that declines may simply not have noticed yet that the leader is gone. After a while the candidate
            // believes it, and the host's back-off decides when to ask again.
            Role::PreVoting(pre_vote) if pre_vote.declined && pre_vote.repeated >= PRE_VOTE_RETRIES => {
                self.role = Role::Follower;
                return;
            }
            Role::PreVoting(pre_vote) => {
                pre_vote.repeated += 1;
                let ballot = pre_vote.ballot;
                return self.send_to_voters(&Message::PreVote { ballot }, alive);
            }
            Role::Candidate(candidacy) => {
                let missing = peers.into_iter().filter(|peer| !candidacy.promises.contains_key(peer));
                (candidacy.ballot, candidacy.released, missing.collect())
            }
            Role::Follower | Role::Leader(_) => return,
        };
        for peer in missing.into_iter().filter(|&peer| alive(peer)) {
            self.send_after(peer, Message::Prepare { ballot, chosen: self.chosen, released });
        }
    }

    fn count_pre_vote(&mut self, liveness: &mut dyn Liveness) {
        let Role::PreVoting(pre_vote) = &self.role else { return };
        if self.configuration.quorum.is_prepare_quorum(&pre_vote.yes) {
            self.stand(None, liveness);
        }
    }

    /// Stands for election, unless this voter is still bound by a lease grant to a leader.
    fn stand(&mut self, released: Option<Ballot>, liveness: &mut dyn Liveness) {
        if self.may_leave(self.me, liveness) {
            self.leave(self.me, liveness);
            self.prepare(released);
        }
    }

    /// Stands for election again, as a leader whose ballot was outbid: its own voters follow no other leader, and it
    /// protects none but itself.
    pub(super) fn stand_again(&mut self) {
        self.prepare(None);
    }

    /// Starts phase 1 under a ballot above every ballot that this replica has heard of.
    fn prepare(&mut self, released: Option<Ballot>) {
        let ballot = self.highest.next_in(self.configuration.number, self.me);
        self.promise(ballot);
        let durable_at = self.persist(Record::Promise { ballot });
        self.following = None;
        self.role = Role::Candidate(Candidacy { ballot, released, durable_at, promises: BTreeMap::new() });
        for peer in self.voters() {
            self.send_after(peer, Message::Prepare { ballot, chosen: self.chosen, released });
        }
    }

    /// Begins to lead once a prepare quorum has promised and this replica holds everything that the quorum knows to be chosen.
    pub(super) fn count_promises(&mut self) {
        let Role::Candidate(candidacy) = &self.role else { return };
        let mut promised: BTreeSet<NodeId> = candidacy.promises.keys().copied().collect();
        if self.durable >= candidacy.durable_at {
            promised.insert(self.me);
        }
        if !self.configuration.quorum.is_prepare_quorum(&promised) {
            return;
        }
        let furthest = candidacy.promises.iter().max_by_key(|(_, promise)| promise.chosen);
        if let Some((&node, promise)) = furthest
            && promise.chosen > self.chosen
        {
            return self.fetch(node, promise.chosen);
        }
        self.begin_leading(candidacy.ballot, self.open_slots(candidacy));
    }

    /// Ends phase 1, which has reported the `open` values, and begins phase 2.
    fn begin_leading(&mut self, ballot: Ballot, mut open: Vec<Value>) {
        debug_assert_eq!(ballot, self.promised, "a later promise ends a candidacy");
        if let Some(change) = open.iter().position(|value| matches!(value, Value::Reconfigure(_))) {
            open.truncate(change + 1);
        }
        self.role = Role::Leader(Leadership::new(ballot, self.chosen.next(), &self.peers()));
        self.catchup = None;
        // The leader proposes what phase 1 reported, with the gaps filled, and then a no-op of its own: once that is chosen, everything
        // before it is chosen too. After a configuration change nothing may be proposed, and nothing needs to be.
        if let Some(Value::Reconfigure(_)) = open.last() {
            self.propose_all(open);
            self.mark_reconfiguring();
        } else {
            open.push(Value::Noop);
            self.propose_all(open);
        }
        self.open_leadership();
    }

    /// The values that must be proposed again, from the first open slot on: for each slot the value accepted under the
    /// highest ballot (Paxos Made Simple, P2c), or a no-op where no voter reported a value.
    fn open_slots(&self, candidacy: &Candidacy) -> Vec<Value> {
        let mut best: BTreeMap<Slot, Accepted> = BTreeMap::new();
        let own = self.accepted_after(self.chosen);
        let reported = candidacy.promises.values().flat_map(|promise| promise.accepted.iter().cloned());
        for accepted in own.into_iter().chain(reported) {
            let slot = accepted.slot;
            match best.get(&slot) {
                Some(held) if held.ballot >= accepted.ballot => {
                    assert!(
                        held.ballot != accepted.ballot || held.value == accepted.value,
                        "two values for slot {slot} under ballot {}",
                        held.ballot
                    );
                }
                _ => {
                    best.insert(slot, accepted);
                }
            }
        }
        let Some((&last, _)) = best.last_key_value() else { return Vec::new() };
        (self.chosen.0 + 1..=last.0)
            .map(|slot| best.remove(&Slot(slot)).map_or(Value::Noop, |accepted| accepted.value))
            .collect()
    }
}
