//! The acceptor and learner roles: promises, votes and watermarks.

use super::{Entry, Following, Replica, Role};
use crate::{Accepted, Ballot, Liveness, Message, NodeId, Record, Run, Slot, Value};

/// What a leader says about the whole log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Marks {
    /// All slots up to here are chosen.
    pub chosen: Slot,
    /// Every voter holds everything up to here.
    pub kept: Slot,
}

impl Replica {
    pub(super) fn on_prepare(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        chosen: Slot,
        released: Option<Ballot>,
        liveness: &mut dyn Liveness,
    ) {
        if ballot.node != from || ballot < self.promised {
            return self.refuse(from, ballot);
        }
        if let Some(released) = released {
            self.handle_release(released);
        }
        if ballot > self.promised {
            if !self.may_leave(from, liveness) {
                // As if the request had been lost: a candidate that needs this promise asks again.
                return;
            }
            self.leave(from, liveness);
            self.promise(ballot);
            self.persist(Record::Promise { ballot });
        }
        let above = chosen.max(self.chosen);
        let accepted = self.accepted_after(above).collect();
        let promise = Message::Promise { ballot, chosen: self.chosen, first: self.first, accepted };
        self.send_after(from, promise);
    }

    /// Phase 2 at an acceptor: follows the ballot, votes, learns what is chosen, and acknowledges.
    pub(super) fn on_accept(&mut self, from: NodeId, ballot: Ballot, start: Slot, at: Slot, values: Run, marks: Marks) {
        let Some(following) = self.follow(from, ballot, start) else { return };

        // Acknowledgements are cumulative, so none could report a vote behind a gap. The leader sends those values again.
        let gap = at > following.through.next();
        if !gap {
            for (slot, value) in (at.0..).map(Slot).zip(values) {
                if !self.tail.has_room(slot) {
                    break;
                }
                self.accept(slot, ballot, value);
            }
        }

        // The watermark counts only as far as this replica has voted, so it follows the votes. The acknowledgement comes last, because it
        // waits for the records that precede it.
        self.learn_watermark(from, marks);
        self.acknowledge(gap);
    }

    pub(super) fn on_watermark(&mut self, from: NodeId, ballot: Ballot, start: Slot, marks: Marks) {
        if self.follow(from, ballot, start).is_some() {
            self.learn_watermark(from, marks);
            self.acknowledge(false);
        }
    }

    pub(super) fn on_confirm(&mut self, from: NodeId, ballot: Ballot, round: u64) {
        if ballot >= self.promised && ballot.node == from {
            self.send(from, Message::Confirmed { ballot, round });
        } else {
            self.refuse(from, ballot);
        }
    }

    /// Joins `ballot`: nothing lower is promised or accepted from here on.
    pub(super) fn promise(&mut self, ballot: Ballot) {
        assert!(ballot > self.promised, "promised {} already, not {ballot}", self.promised);
        self.promised = ballot;
        self.highest = self.highest.max(ballot);
        self.role = Role::Follower;
    }

    /// Everything accepted above `slot`, as phase 1 reports it.
    pub fn accepted_after(&self, slot: Slot) -> impl Iterator<Item = Accepted> {
        self.tail.after(slot).map(|(slot, entry)| Accepted { slot, ballot: entry.ballot, value: entry.value.clone() })
    }

    pub(super) fn refuse(&mut self, to: NodeId, ballot: Ballot) {
        self.send(to, Message::Refuse { ballot, promised: self.promised });
    }

    /// Follows `ballot` if it is the highest promised, or higher. What was accepted under it before a restart counts.
    fn follow(&mut self, from: NodeId, ballot: Ballot, start: Slot) -> Option<Following> {
        if ballot < self.promised || ballot.node != from || from == self.me {
            self.refuse(from, ballot);
            return None;
        }
        if ballot > self.promised {
            // The promise becomes durable with the first accept, or with this record where none comes.
            self.promise(ballot);
            self.persist(Record::Promise { ballot });
        } else if self.is_campaigning() {
            self.role = Role::Follower;
        }
        if self.following.is_none_or(|following| following.ballot != ballot) {
            let mut through = start.prev().max(self.chosen);
            while self.tail.get(through.next()).is_some_and(|entry| entry.ballot == ballot) {
                through = through.next();
            }
            self.following = Some(Following { ballot, start, through });
        }
        self.following
    }

    /// Votes for `value` at `slot`, unless this replica has already done so or knows the slot to be chosen.
    fn accept(&mut self, slot: Slot, ballot: Ballot, value: Value) {
        let following = self.following.as_mut().expect("follows the ballot it accepts");
        if slot <= following.through {
            // A learned value may have been chosen under a later ballot than this one. Only a value that was accepted
            // under this very ballot must be the same.
            if let Some(held) = self.tail.get(slot).filter(|held| held.ballot == ballot) {
                assert!(held.value == value, "two values for slot {slot} under ballot {ballot}");
            }
            return;
        }
        debug_assert_eq!(ballot, self.promised, "a vote for slot {slot} outside the promised ballot");
        debug_assert!(slot > self.chosen, "a vote for slot {slot}, which is chosen");
        debug_assert_eq!(slot, following.through.next(), "a vote behind a gap");
        following.through = slot;
        self.persist(Record::Accept { slot, ballot, value: value.clone(), chosen: self.chosen });
        self.tail.insert(slot, Entry { ballot, value });
    }

    /// Counts what a leader says is chosen, as far as this replica has accepted it under that leader's ballot.
    fn learn_watermark(&mut self, from: NodeId, Marks { chosen, kept }: Marks) {
        let following = self.following.expect("follows whoever tells it a watermark");
        // Before the ballot's first slot, this replica may hold values of earlier ballots that were never chosen. It fetches those slots.
        if following.start <= self.chosen.next() {
            self.advance_chosen(chosen.min(following.through));
        }
        self.advance_kept(kept);
        self.fetch(from, chosen);
    }

    /// Tells the leader how far this voter has come, once that is durable.
    pub(super) fn acknowledge(&mut self, gap: bool) {
        // After the watermark of a configuration change, this replica no longer follows a leader.
        let Some(Following { ballot, through, .. }) = self.following else { return };
        if ballot == self.promised {
            let ack = Message::Ack { ballot, through, chosen: self.chosen, safe: self.safe, gap };
            self.send_after(ballot.node, ack);
        }
    }
}
