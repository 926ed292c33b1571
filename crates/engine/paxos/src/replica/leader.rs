//! The leader role: proposals, votes, watermarks, retransmission, and reads confirmed by a quorum.

use super::{Effect, Entry, NotLeader, ReadTicket, Replica, Role, Token};
use crate::{Ballot, Message, NodeId, QuorumSystem, Record, Run, Slot, Value};
use std::collections::{BTreeMap, VecDeque};

/// A message that sends values again carries about this many bytes.
const RESEND_BYTES: usize = 1 << 20;

/// What a leader keeps while it leads.
#[derive(Clone, Debug)]
pub(super) struct Leadership {
    pub ballot: Ballot,
    /// The first slot proposed under this ballot.
    pub start: Slot,
    /// The next slot to propose at.
    pub next: Slot,
    /// The slot of the no-op behind everything that phase 1 reported. Until the no-op is chosen, the leader answers no read.
    first_noop: Slot,
    /// Whether the last value proposed ends the configuration.
    pub reconfiguring: bool,
    /// The slot of that value.
    pub change_at: Slot,
    peers: BTreeMap<NodeId, Peer>,
    /// The leader's own accepts on their way to the disk.
    unsynced: VecDeque<(Token, Slot)>,
    /// The leader's own vote is durable through this slot.
    synced: Slot,
    reads: Reads,
}

/// What a leader knows of another voter.
#[derive(Clone, Copy, Debug)]
pub(super) struct Peer {
    /// Whether the voter has acknowledged anything of this leader since it last started. Only then is it known what it has.
    heard: bool,
    /// The voter has accepted everything from `start` through this slot.
    acked: Slot,
    /// The voter holds everything chosen up to this slot.
    chosen: Slot,
    /// The voter would still know after a crash that everything up to this slot is chosen.
    safe: Slot,
    /// The watermark that the voter was last told.
    pub sent_watermark: Slot,
    /// The value of `acked` at the last retry.
    seen: Option<Slot>,
    /// After the voter reported a gap, everything after this slot was sent again (so that a run of gaps costs one repetition).
    rewound: Option<Slot>,
    /// Whether the latest chosen slot was chosen without the voter.
    is_spare: bool,
}

/// What an acknowledgement says about the chosen part of the log: how far its sender holds it, and how far its sender
/// would still know after a crash that it is chosen.
#[derive(Clone, Copy, Debug)]
pub(super) struct AckedPrefix {
    pub chosen: Slot,
    pub safe: Slot,
}

/// Reads that wait for a quorum to confirm the ballot.
#[derive(Clone, Debug, Default)]
struct Reads {
    /// The last round that a read asked for.
    asked: u64,
    /// The last round that was sent to the voters.
    sent: u64,
    confirmed: u64,
    answers: BTreeMap<NodeId, u64>,
}

impl Leadership {
    pub fn new(ballot: Ballot, start: Slot, peers: &[NodeId]) -> Self {
        let peer = Peer {
            heard: false,
            acked: start.prev(),
            chosen: Slot::ZERO,
            safe: Slot::ZERO,
            sent_watermark: Slot::ZERO,
            seen: None,
            rewound: None,
            is_spare: false,
        };
        Self {
            ballot,
            start,
            next: start,
            first_noop: start,
            reconfiguring: false,
            change_at: Slot::ZERO,
            peers: peers.iter().map(|&node| (node, peer)).collect(),
            unsynced: VecDeque::new(),
            synced: start.prev(),
            reads: Reads::default(),
        }
    }

    pub fn lag(&self, node: NodeId) -> Option<u64> {
        let peer = self.peers.get(&node).filter(|peer| peer.heard)?;
        // The voter's acknowledgements say nothing about what was chosen before this leader's first slot.
        let held = if peer.chosen < self.start.prev() { peer.chosen } else { peer.acked.max(peer.chosen) };
        Some(self.last().0.saturating_sub(held.0))
    }

    pub fn last(&self) -> Slot {
        self.next.prev()
    }

    /// The slot through which the votes of `node` are known to be durable.
    fn voted_through(&self, node: NodeId) -> Slot {
        if node == self.ballot.node { self.synced } else { self.peers.get(&node).map_or(Slot::ZERO, |peer| peer.acked) }
    }

    /// Checks the count of votes against what the replica takes to be `chosen` and `durable`.
    pub fn check_invariants(&self, quorum: &QuorumSystem, chosen: Slot, durable: Token) {
        let has_quorum = |slot| quorum.accept_quorum_where(|node| self.voted_through(node) >= slot);
        assert!(has_quorum(chosen), "no accept quorum has voted for slot {chosen}");
        assert!(!has_quorum(chosen.next()), "the votes for the slot after {chosen} were not counted");

        let last = self.last();
        assert!((self.start..=last).contains(&self.first_noop), "reads wait for {}, not proposed", self.first_noop);
        assert_eq!(self.synced.0 + self.unsynced.len() as u64, last.0, "each own vote is synced or unsynced");
        assert!(self.unsynced.front().is_none_or(|&(token, _)| token > durable), "a durable vote was not counted");
        for (node, peer) in &self.peers {
            assert!(peer.acked <= last, "{node} acknowledged {} but the last proposal is {last}", peer.acked);
            assert!(peer.sent_watermark <= chosen, "told {node} of {} but chosen {chosen}", peer.sent_watermark);
        }
        assert!((self.reads.sent..=self.reads.sent + 1).contains(&self.reads.asked), "{:?} skip a round", self.reads);
    }
}

impl Replica {
    /// Proposes `value` at the next slot. The leader sends the Accept at once, before its own write is durable; its own
    /// vote counts only after that.
    pub fn propose(&mut self, value: Value) -> Result<Slot, NotLeader> {
        if !self.accepts_proposals() {
            return Err(NotLeader);
        }
        let slot = self.propose_all(Run::One([value]));
        self.check_invariants();
        Ok(slot)
    }

    /// How many slots are proposed and not yet chosen.
    pub fn in_flight(&self) -> u64 {
        self.leadership().map_or(0, |leadership| leadership.last().0 - self.chosen.0)
    }

    /// The size of the entries in memory.
    pub fn tail_bytes(&self) -> usize {
        self.tail.bytes()
    }

    /// How many bytes lie in slots that are not known to be chosen. Whoever asks for this replica's promise gets all of them in one message.
    pub fn open_bytes(&self) -> usize {
        self.tail.after(self.chosen).map(|(_, entry)| entry.value.len()).sum()
    }

    /// How many of the slots that this leader has proposed `node` lacks; `None` if `node` has not acknowledged anything
    /// yet, or this replica does not lead.
    pub fn lag(&self, node: NodeId) -> Option<u64> {
        self.leadership()?.lag(node)
    }

    /// Whether `node` is a voter without which this leader has chosen its latest slot. The other voters were a quorum, so Accepts to
    /// `node` are not urgent while those keep answering.
    pub fn is_spare(&self, node: NodeId) -> bool {
        let Role::Leader(leadership) = &self.role else { return false };
        leadership.peers.get(&node).is_some_and(|peer| peer.heard && peer.is_spare) && self.quorum().contains(node)
    }

    /// The slot that must be applied before a linearizable read that arrives now is answered, if this replica leads. It
    /// covers everything known to be chosen, and everything that former leaders may have left. The read still needs a
    /// lease or a confirmation.
    pub fn read_index(&self) -> Option<Slot> {
        self.leadership().map(|leadership| self.chosen.max(leadership.first_noop))
    }

    /// The slot up to which former leaders may have left something, if this replica leads.
    pub fn inherited(&self) -> Option<Slot> {
        self.leadership().map(|leadership| leadership.first_noop)
    }

    /// How far the log is chosen, if this replica leads and the values that former leaders left are chosen too.
    pub fn settled(&self) -> Option<Slot> {
        self.inherited().filter(|&slot| slot <= self.chosen).map(|_| self.chosen)
    }

    /// Tells `node` who leads; `node` answers with an acknowledgement.
    pub fn remind(&mut self, node: NodeId) {
        self.send_watermark(node);
    }

    /// Begins a linearizable read: it may be answered once its round is confirmed and its slot is applied. Nothing is
    /// sent before [`Replica::ask_confirmation`], so that all reads of one turn share one round.
    pub fn begin_read(&mut self) -> Result<ReadTicket, NotLeader> {
        let chosen = self.chosen;
        let Role::Leader(leadership) = &mut self.role else { return Err(NotLeader) };
        leadership.reads.asked = leadership.reads.sent + 1;
        Ok(ReadTicket { round: leadership.reads.asked, index: chosen.max(leadership.first_noop) })
    }

    /// Asks the voters to confirm the ballot, if a read began since the last round; returns whether it asked them.
    pub fn ask_confirmation(&mut self) -> bool {
        let Role::Leader(leadership) = &mut self.role else { return false };
        let asks = leadership.reads.asked > leadership.reads.sent;
        if asks {
            leadership.reads.sent = leadership.reads.asked;
            self.send_confirms(&|_| true);
            // A single voter is a quorum by itself.
            self.count_confirmations();
        }
        asks
    }

    /// Whether some living voter has not been told the watermark.
    pub fn wants_flush(&self, alive: &dyn Fn(NodeId) -> bool) -> bool {
        let Role::Leader(leadership) = &self.role else { return false };
        leadership.peers.iter().any(|(&node, peer)| peer.sent_watermark < self.chosen && alive(node))
    }

    /// Tells the watermark to every living voter that has not learned it from an Accept.
    pub fn flush_watermark(&mut self, alive: &dyn Fn(NodeId) -> bool) {
        self.broadcast_watermark(|peer, chosen| peer.sent_watermark < chosen, alive);
    }

    /// Whether [`Replica::handle_retry`] has anything to repeat to a living voter.
    pub fn wants_retry(&self, alive: &dyn Fn(NodeId) -> bool) -> bool {
        match &self.role {
            Role::Follower => self.wants_more(),
            Role::PreVoting(_) | Role::Candidate(_) => true,
            Role::Leader(leadership) => {
                leadership.reads.confirmed < leadership.reads.sent
                    || leadership.peers.iter().any(|(&node, peer)| {
                        let lacks = peer.acked < leadership.last() || peer.chosen < self.chosen;
                        (lacks || !peer.heard) && alive(node)
                    })
            }
        }
    }

    /// Repeats messages that may have been lost, to the voters that are `alive`. The host calls this now and then, not
    /// faster than a round trip.
    pub fn handle_retry(&mut self, alive: &dyn Fn(NodeId) -> bool) {
        self.retry_catchup(alive);
        self.inquire(alive);
        self.retry_candidacy(alive);
        self.count_promises();
        self.retry_accepts(alive);
        self.send_confirms(alive);
        self.check_invariants();
    }

    pub(super) fn leadership(&self) -> Option<&Leadership> {
        if let Role::Leader(leadership) = &self.role { Some(leadership) } else { None }
    }

    /// Sends each living member the open slots and the watermark that it seems to have lost.
    fn retry_accepts(&mut self, alive: &dyn Fn(NodeId) -> bool) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let last = leadership.last();
        let mut behind = Vec::new();
        for (&node, peer) in leadership.peers.iter_mut().filter(|(node, _)| alive(**node)) {
            peer.rewound = None;
            // Recent messages are still under way: only a voter that has not moved since the last retry has lost something.
            let moved = peer.seen.replace(peer.acked) != Some(peer.acked);
            if peer.acked < last && !moved {
                behind.push((node, peer.acked));
            }
        }
        for (node, acked) in behind {
            self.resend(node, acked);
        }

        // A restarted voter with nothing to resend reports its state only in reply to a watermark.
        self.broadcast_watermark(|peer, chosen| peer.chosen < chosen || !peer.heard && peer.acked >= last, alive);
    }

    /// Asks the living voters to confirm the latest round of reads, unless a quorum has done so.
    fn send_confirms(&mut self, alive: &dyn Fn(NodeId) -> bool) {
        let Some(leadership) = self.leadership().filter(|it| it.reads.confirmed < it.reads.sent) else { return };
        self.send_to_voters(&Message::Confirm { ballot: leadership.ballot, round: leadership.reads.sent }, alive);
    }

    /// Phase 2 at the leader: notes how far `from` has voted, and counts the votes.
    pub(super) fn on_ack(&mut self, from: NodeId, ballot: Ballot, through: Slot, held: AckedPrefix, gap: bool) {
        let Role::Leader(leadership) = &mut self.role else { return };
        if leadership.ballot != ballot || through > leadership.last() {
            // An acknowledgement of another ballot counts for nothing here, nor does one of slots that were never proposed.
            return;
        }

        // Acknowledgements may arrive out of order, so a late one must not take anything back.
        let Some(peer) = leadership.peers.get_mut(&from) else { return };
        peer.heard = true;
        peer.acked = peer.acked.max(through);
        peer.chosen = peer.chosen.max(held.chosen);
        peer.safe = peer.safe.max(held.safe);
        let behind = gap && peer.rewound != Some(through);
        if behind {
            peer.rewound = Some(through);
        }

        // Counting comes first, because `kept` cannot pass what is chosen, and chosen slots are not sent again.
        self.count_votes();
        self.update_kept();
        if behind {
            self.resend(from, through);
        }
    }

    pub(super) fn on_confirmed(&mut self, from: NodeId, ballot: Ballot, round: u64) {
        let Role::Leader(leadership) = &mut self.role else { return };
        if leadership.ballot == ballot && leadership.peers.contains_key(&from) {
            let answer = leadership.reads.answers.entry(from).or_default();
            *answer = round.max(*answer);
            self.count_confirmations();
        }
    }

    /// Proposes one value per slot, from the next slot on; returns the last slot.
    pub(super) fn propose_all(&mut self, values: impl Into<Run>) -> Slot {
        let values = values.into();
        let Role::Leader(leadership) = &self.role else { unreachable!("only a leader proposes") };
        let (ballot, start, at) = (leadership.ballot, leadership.start, leadership.next);
        let (chosen, kept) = (self.chosen, self.kept);
        debug_assert!(!values.is_empty() && !leadership.reconfiguring, "nothing may be proposed at slot {at}");

        // The leader votes like any acceptor.
        let mut slot = at;
        for value in values.iter() {
            let token = self.persist(Record::Accept { slot, ballot, value: value.clone(), chosen });
            self.tail.insert(slot, Entry { ballot, value: value.clone() });
            let Role::Leader(leadership) = &mut self.role else { unreachable!("nothing above changes the role") };
            leadership.unsynced.push_back((token, slot));
            slot = slot.next();
            leadership.next = slot;
        }

        // The Accepts do not wait for that vote to be durable, so all members write at the same time. If the leader crashes and forgets the
        // value, it cannot propose another under this ballot: its promise is durable, and its next ballot is higher.
        let configuration = self.configuration.number;
        let Role::Leader(leadership) = &mut self.role else { unreachable!("nothing above changes the role") };
        for (&to, peer) in &mut leadership.peers {
            peer.sent_watermark = chosen;
            let message = Message::Accept { ballot, start, at, values: values.clone(), chosen, kept };
            self.effects.push_back(Effect::Send { to, configuration, message, after: None });
        }
        slot.prev()
    }

    /// Begins to lead: reads wait for the last slot proposed so far.
    pub(super) fn open_leadership(&mut self) {
        if let Role::Leader(leadership) = &mut self.role {
            leadership.first_noop = leadership.last();
        }
        self.count_votes();
    }

    /// Counts the votes; the leader's own vote counts as far as it is durable.
    pub(super) fn count_votes(&mut self) {
        let Role::Leader(leadership) = &mut self.role else { return };
        while let Some((_, slot)) = leadership.unsynced.pop_front_if(|(token, _)| *token <= self.durable) {
            leadership.synced = slot;
        }

        // The quorum need not include the leader, so a slow disk here does not delay the slot.
        let chosen = self.configuration.quorum.highest_accepted(|node| leadership.voted_through(node));
        if chosen > self.chosen {
            leadership.peers.values_mut().for_each(|peer| peer.is_spare = peer.acked < chosen);
        }
        self.advance_chosen(chosen);
    }

    pub(super) fn update_kept(&mut self) {
        if let Role::Leader(leadership) = &self.role {
            let kept = leadership.peers.values().map(|peer| peer.safe).fold(self.safe, Slot::min);
            self.advance_kept(kept);
        }
    }

    fn count_confirmations(&mut self) {
        let me = self.me;
        let Role::Leader(leadership) = &mut self.role else { return };
        let reads = &leadership.reads;
        let confirmed = self.configuration.quorum.highest_accepted(|node| {
            Slot(if node == me { reads.sent } else { reads.answers.get(&node).copied().unwrap_or(0) })
        });
        if confirmed.0 > reads.confirmed {
            leadership.reads.confirmed = confirmed.0;
            self.effects.push_back(Effect::ReadsConfirmed { round: confirmed.0 });
        }
    }

    /// Sends the open slots after `through` again. The voter fetches by itself the slots that are already chosen.
    fn resend(&mut self, to: NodeId, through: Slot) {
        let Role::Leader(leadership) = &self.role else { return };
        let (ballot, start, last) = (leadership.ballot, leadership.start, leadership.last());
        let at = through.max(self.chosen).next();
        let (chosen, kept) = (self.chosen, self.kept);
        let Some(values) = self.tail.run(at, last, RESEND_BYTES) else { return self.send_watermark(to) };
        self.send(to, Message::Accept { ballot, start, at, values: values.into(), chosen, kept });
    }

    /// Forgets what `node` had acknowledged as current, because it has restarted.
    pub(super) fn mark_restarted(&mut self, node: NodeId) {
        if let Role::Leader(leadership) = &mut self.role
            && let Some(peer) = leadership.peers.get_mut(&node)
        {
            peer.heard = false;
        }
    }

    /// Tells one voter who leads.
    pub(super) fn send_watermark(&mut self, to: NodeId) {
        if let Some(&Leadership { ballot, start, .. }) = self.leadership() {
            self.send(to, Message::Watermark { ballot, start, chosen: self.chosen, kept: self.kept });
        }
    }

    pub(super) fn broadcast_watermark(&mut self, needs: impl Fn(&Peer, Slot) -> bool, alive: &dyn Fn(NodeId) -> bool) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let mut recipients = Vec::new();
        for (&node, peer) in leadership.peers.iter_mut().filter(|(node, _)| alive(**node)) {
            if needs(peer, self.chosen) {
                peer.sent_watermark = self.chosen;
                recipients.push(node);
            }
        }
        for node in recipients {
            self.send_watermark(node);
        }
    }
}
