//! Catch-up: fetches chosen values that this replica lacks from peers, and serves them to peers.
//!
//! Chosen values are the same in every configuration, so replicas exchange them across configurations. A replica fetches when it has heard
//! that more is chosen than it holds (a *catch-up*), or when it is not a member, or not yet (an *inquiry*, which polls the known members in
//! turn). After a snapshot, its source is asked first and retried longer: its log continues where the snapshot ends, while another peer's
//! may begin later and cost a second snapshot.

use super::{Effect, Entry, Replica};
use crate::{Ballot, Message, NodeId, Record, Slot, Value};

/// One message of a catch-up carries about this many bytes.
const LEARN_BYTES: usize = 256 << 10;
/// How often a snapshot's source is retried without progress before another peer is asked. It may be reading from disk.
const SNAPSHOT_SOURCE_RETRIES: u32 = 8;

/// A catch-up under way.
#[derive(Clone, Copy, Debug)]
pub(super) struct Catchup {
    /// The peer that is asked.
    from: NodeId,
    /// The peer that last said that there is more. It may belong to a configuration that is not known here.
    informant: NodeId,
    /// The last slot that is known to be chosen somewhere.
    pub target: Slot,
    stalls: StallCounter,
}

/// The inquiries of a replica that no longer takes part, or not yet.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Inquiry {
    /// How many there were: the members are asked in turn.
    turn: usize,
    stalls: StallCounter,
}

/// Counts consecutive checks without progress.
#[derive(Clone, Copy, Debug, Default)]
struct StallCounter {
    chosen: Slot,
    stalled_checks: u32,
}

impl StallCounter {
    fn new(chosen: Slot) -> Self {
        Self { chosen, stalled_checks: 0 }
    }

    /// Returns how many consecutive checks, including this one, found no progress.
    fn check(&mut self, chosen: Slot) -> u32 {
        self.stalled_checks = if self.chosen == chosen { self.stalled_checks + 1 } else { 0 };
        self.chosen = chosen;
        self.stalled_checks
    }
}

impl Replica {
    /// Whether there is anything to ask for at the next retry.
    pub(super) fn wants_more(&self) -> bool {
        self.catchup.is_some() || self.needs_inquiry()
    }

    /// Asks `from` for what is chosen up to `target`, unless that is here or a peer was already asked for it.
    pub(super) fn fetch(&mut self, from: NodeId, target: Slot) {
        if target <= self.chosen {
            return;
        }
        if let Some(catchup) = self.catchup.as_mut().filter(|catchup| target <= catchup.target) {
            catchup.informant = from;
            return;
        }
        let asked = self.source.unwrap_or(from);
        let stalls = StallCounter::new(self.chosen);
        let before = self.catchup.replace(Catchup { from: asked, informant: from, target, stalls });
        if before.is_none() {
            self.ask(asked);
        }
    }

    /// Asks again for what is missing: the same peer or, if that has brought nothing since the last check, the next
    /// living member or the peer that said there is more.
    pub(super) fn retry_catchup(&mut self, alive: &dyn Fn(NodeId) -> bool) {
        let Some(mut catchup) = self.catchup else { return };
        let stalled = catchup.stalls.check(self.chosen);
        let allowed = if self.source == Some(catchup.from) { SNAPSHOT_SOURCE_RETRIES } else { 0 };
        if stalled > allowed || !alive(catchup.from) {
            self.source = None;
            let mut members: Vec<NodeId> = self.configuration.members().collect();
            if !members.contains(&catchup.informant) {
                members.push(catchup.informant);
            }
            let at = members.iter().position(|&node| node == catchup.from).unwrap_or(0);
            let mut others = members.iter().cycle().skip(at + 1).take(members.len());
            match others.find(|&&node| node != self.me && alive(node)) {
                Some(&node) => catchup.from = node,
                // The next peer that sends a watermark is asked instead.
                None => return self.catchup = None,
            }
        }
        self.catchup = Some(catchup);
        self.ask(catchup.from);
    }

    /// A former member asks whether it is still needed, a future one for the slots it lacks. Every second fetch goes to the source of its
    /// snapshot, if there is one, and the rest to the members.
    pub(super) fn inquire(&mut self, alive: &dyn Fn(NodeId) -> bool) {
        if !self.needs_inquiry() {
            return;
        }
        let turn = self.inquiry.turn;
        self.inquiry.turn = turn.wrapping_add(1);
        // Give up on the source eventually: it may have left.
        let stalled = self.inquiry.stalls.check(self.chosen);
        if stalled > 2 * SNAPSHOT_SOURCE_RETRIES || self.source.is_some_and(|source_peer| !alive(source_peer)) {
            self.source = None;
        }
        let nth = match self.source {
            Some(source_peer) if turn.is_multiple_of(2) => return self.ask(source_peer),
            Some(_) => turn / 2,
            None => turn,
        };
        let mut members: Vec<NodeId> = self.configuration.members().collect();
        members.retain(|&node| node != self.me && alive(node));
        if !members.is_empty() {
            // Each member in its turn: one of them may have left too.
            self.ask(members[nth % members.len()]);
        }
    }

    /// Asks `member` for whatever is chosen by now. A replica that cannot hear its leader learns of new slots only in this way.
    pub fn poll_member(&mut self, member: NodeId) {
        if self.catchup.is_none() && !self.is_leader() && self.configuration.contains(member) {
            self.ask(member);
        }
    }

    fn ask(&mut self, node: NodeId) {
        self.send(node, Message::Fetch { after: self.chosen });
    }

    /// Whether this replica no longer takes part, or not yet, and must ask for what follows.
    fn needs_inquiry(&self) -> bool {
        !self.has_joined() || !self.is_member() && !self.chosen_past_change
    }

    pub(super) fn on_fetch(&mut self, from: NodeId, after: Slot) {
        if after >= self.chosen {
            // A peer that asks from there on holds everything before.
            return self.fetch(from, after);
        }
        let chosen = self.chosen;
        if after.next() < self.first {
            return self.send(from, Message::Trimmed { first: self.first });
        }
        if let Some(values) = self.tail.run(after.next(), chosen, LEARN_BYTES) {
            self.send(from, Message::Learn { at: after.next(), values, chosen });
        } else {
            self.effects.push_back(Effect::ReadLog { to: from, after, through: chosen });
        }
    }

    /// Takes the values read for [`Effect::ReadLog`], with its `after` and `through`. Only what was chosen *when the
    /// read was requested* counts, not what is chosen now: the log may have held another ballot's value then.
    pub fn handle_log_read(&mut self, to: NodeId, after: Slot, through: Slot, values: Vec<Value>) {
        let known = usize::try_from(through.0.saturating_sub(after.0)).unwrap_or(usize::MAX);
        let values: Vec<Value> = values.into_iter().take(known).collect();
        if !values.is_empty() {
            self.send(to, Message::Learn { at: after.next(), values, chosen: self.chosen });
        }
    }

    pub(super) fn on_learn(&mut self, from: NodeId, at: Slot, values: Vec<Value>, chosen: Slot) {
        // A leader already holds everything that it may count as chosen; what lies beyond its own proposals is a successor's.
        if at > self.chosen.next() || self.is_leader() {
            return;
        }
        let before = self.chosen;
        for (slot, value) in (at.0..).map(Slot).zip(values) {
            if slot <= self.chosen {
                self.assert_same(slot, &value);
                continue;
            }
            // What is already chosen can be delivered without any of these values, and that makes room.
            if self.tail.is_full() && self.chosen > self.delivered {
                break;
            }
            self.persist(Record::Learn { slot, value: value.clone() });
            self.tail.insert(slot, Entry { ballot: Ballot::ZERO, value });
            self.advance_chosen(slot);
        }
        if self.chosen == before {
            // A repetition: the first copy has already led to the next fetch.
            return;
        }
        if chosen > self.chosen {
            self.catchup = None;
            self.fetch(from, chosen);
        }
        if self.following.is_some() {
            self.acknowledge(false);
        }
        self.count_promises();
    }

    /// A chosen slot never changes: `slot` is chosen here, and `value` was chosen at the sender.
    fn assert_same(&self, slot: Slot, value: &Value) {
        if let Some(entry) = self.tail.get(slot) {
            assert!(entry.value == *value, "two values for slot {slot}: agreement is broken");
        }
    }

    pub(super) fn on_trimmed(&mut self, from: NodeId, first: Slot) {
        if first <= self.chosen.next() {
            return;
        }
        // A replica trims only what is chosen, so more is chosen than this one holds.
        self.chosen_past_change = true;
        // Only the peer that is being asked now counts. An answer from one that was asked before may arrive when
        // another peer's log is already filling the gap.
        let asked = match self.catchup {
            Some(catchup) => catchup.from == from,
            None => !self.has_joined() && self.source.is_none_or(|source_peer| source_peer == from),
        };
        if asked {
            self.effects.push_back(Effect::WantSnapshot { from });
        }
    }

    /// Notes that `from` is in the configuration of this number. If that is later than this replica's, `from` is asked
    /// for what is missing here.
    pub fn hear_of_configuration(&mut self, from: NodeId, number: u64) {
        if number > self.configuration.number {
            self.hear_of(from, number);
        }
        self.check_invariants();
    }

    pub(super) fn hear_of(&mut self, from: NodeId, number: u64) {
        self.highest_configuration = self.highest_configuration.max(number);
        self.fall_behind(from, self.chosen.next());
    }

    /// Handles the answer that `from`, in the configuration of this number, gives to a message from an earlier
    /// configuration: everything up to `chosen` is chosen.
    pub(super) fn on_ahead(&mut self, from: NodeId, configuration: u64, chosen: Slot) {
        if configuration > self.configuration.number {
            self.highest_configuration = self.highest_configuration.max(configuration);
            self.fall_behind(from, chosen);
        } else if !self.is_leader() {
            // A late answer: this replica has entered that configuration since. What it has promised there stands.
            self.fetch(from, chosen);
        }
    }

    /// Gives up the role that this replica had or sought in its configuration: `from`, which holds everything up to
    /// `target`, says that the configuration is history.
    fn fall_behind(&mut self, from: NodeId, target: Slot) {
        self.step_down();
        self.fetch(from, target);
    }
}
