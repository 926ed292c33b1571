//! What holds after every step of a replica.
//!
//! ```text
//! slots      first - 1, kept, safe, delivered  <=  chosen  <=  last voted or proposed
//! ballots    accepted, followed  <=  promised  <=  highest
//! records    durable  <=  appended
//! ```
//!
//! These relations concern one replica's own state, so they hold whatever its peers send. Agreement between replicas is asserted where two
//! values for one slot meet. No check allocates, or walks the log.

use super::{Following, Replica, Role};
use crate::{Ballot, Slot};

impl Replica {
    /// Panics if an invariant is broken. A release build checks only the comparisons that are nearly free.
    pub(super) fn check_invariants(&self) {
        assert!(self.delivered <= self.chosen, "delivered {} but chosen {}", self.delivered, self.chosen);
        assert!(self.safe <= self.chosen, "would know {} chosen after a crash, now {}", self.safe, self.chosen);
        assert!(self.kept <= self.chosen, "kept {} but chosen {}", self.kept, self.chosen);
        assert!(self.durable <= self.appended, "a record is durable that was never appended");
        if let Some(following) = &self.following {
            assert!(following.ballot <= self.promised, "follows {} but promised {}", following.ballot, self.promised);
        }
        if let Role::Leader(leader) = &self.role {
            assert!(leader.ballot == self.promised, "leads {} but promised {}", leader.ballot, self.promised);
            assert!(leader.start <= self.chosen.next(), "leads from {} but chosen {}", leader.start, self.chosen);
            assert!(!leader.reconfiguring || leader.next == leader.change_at.next(), "proposed after a change");
            assert!(self.chosen < leader.next, "chosen {} beyond the last proposal", self.chosen);
        }

        if cfg!(debug_assertions) {
            self.check_log();
            self.check_role();
        }
    }

    fn check_log(&self) {
        let Self { first, delivered, chosen, promised, .. } = *self;
        assert!(first <= chosen.next(), "trimmed the log before {first} but chosen {chosen}");
        assert!(
            self.tail.holds_all(delivered, chosen),
            "lost a value between delivered {delivered} and chosen {chosen}"
        );
        assert!(promised <= self.highest, "promised {promised} but the highest known ballot is {}", self.highest);
        if let Some((slot, entry)) = self.tail.after(chosen).next() {
            assert!(entry.ballot <= promised, "accepted {slot} under {} but promised {promised}", entry.ballot);
        }
        if let Some(catchup) = self.catchup {
            assert!(chosen < catchup.target, "fetches up to {} but chosen {chosen}", catchup.target);
        }

        let unsynced = self.appended.0 - self.durable.0;
        assert_eq!(self.unsynced_watermarks.len() as u64, unsynced, "each unsynced record has a watermark");
    }

    fn check_role(&self) {
        match &self.role {
            Role::Follower => {}
            Role::PreVoting(_) => assert!(self.votes(), "campaigns but does not vote"),
            Role::Candidate(_) | Role::Leader(_) => {
                assert!(self.votes(), "holds a ballot but does not vote");
                assert_eq!(self.promised.node, self.me, "kept its role after it promised {}", self.promised);
                assert!(self.following.is_none(), "holds a ballot but has {:?}", self.following);
            }
        }

        if let Some(leadership) = self.leadership() {
            self.check_votes(leadership.ballot, leadership.start, leadership.last());
            leadership.check_invariants(self.quorum(), self.chosen, self.durable);
        }
        if let Some(Following { ballot, start, through }) = self.following {
            assert_ne!(ballot.node, self.me, "follows its own ballot {ballot}");
            assert!(self.chosen <= through, "acknowledges only {through} but chosen {}", self.chosen);
            self.check_votes(ballot, start, through);
        }
    }

    /// Checks that this replica holds the votes that it claims under `ballot`, as far as their slots are open.
    fn check_votes(&self, ballot: Ballot, start: Slot, through: Slot) {
        let before = self.chosen.max(start.prev());
        if before < through {
            assert!(self.tail.holds_all(before, through), "lost a vote between {before} and {through}");
            for slot in [before.next(), through] {
                assert_eq!(self.tail.get(slot).map(|entry| entry.ballot), Some(ballot), "the vote for slot {slot}");
            }
        }
    }
}

#[cfg(all(test, debug_assertions))]
mod tests {
    use super::*;
    use crate::liveness::nobody;
    use crate::{Configuration, NodeId, QuorumSystem, Recovered};

    /// A shard's only voter, which has proposed its first no-op. That vote is not durable yet.
    fn new_leader() -> Replica {
        let configuration = Configuration::first(QuorumSystem::majority([NodeId(1)]).expect("one voter"));
        let mut replica = Replica::new(NodeId(1), configuration, Recovered::fresh());
        replica.campaign(&mut nobody);
        replica.handle_persisted(replica.appended);
        replica
    }

    #[test]
    #[should_panic(expected = "no accept quorum has voted for slot 1")]
    fn slot_chosen_before_its_vote_is_durable_panics() {
        let mut leader = new_leader();
        leader.advance_chosen(Slot(1));
        leader.check_invariants();
    }

    #[test]
    #[should_panic(expected = "lost a vote between 0 and 1")]
    fn open_slot_dropped_from_memory_panics() {
        let mut leader = new_leader();
        leader.tail.truncate_through(Slot(1));
        leader.check_invariants();
    }
}
