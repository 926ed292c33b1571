//! What holds after every step of a replica. Only builds with debug assertions check it.
//!
//! ```text
//! released  <=  checkpointed  <=  applied  <=  chosen  <=  last proposed
//! ```
//!
//! The chain's left end says that the log drops only what a checkpoint holds, and its middle that only a chosen slot changes the state.
//! This module relates the parts to each other; each part checks its own fields. No check walks a queue or the state.

use super::Replica;
use crate::reads::MAX_READS;
use paxos::Slot;

impl Replica {
    /// Panics if an invariant is broken. `budget` is what the step has left of the turn's read budget.
    pub(super) fn check_invariants(&self, budget: usize) {
        self.check_slots();
        self.check_leadership();

        assert!(self.waiting_reads() <= MAX_READS, "{} reads wait", self.waiting_reads());
        assert!(!self.is_over_read_budget() || budget == 0, "reads were put off with {budget} fields to spare");
    }

    fn check_slots(&self) {
        let shard = self.machine.shard();
        let (released, checkpointed) = (self.released(), self.checkpointed());
        let (applied, chosen) = (self.applied(), self.paxos.chosen());
        assert!(released <= checkpointed, "{shard}: released {released} but checkpointed {checkpointed}");
        assert!(checkpointed <= applied, "{shard}: checkpointed {checkpointed} but applied {applied}");
        assert!(applied <= chosen, "{shard}: applied {applied} but chosen {chosen}");

        // A lagging peer gets the checkpoint and then the log, so there must be no gap between them.
        let first = self.paxos.first();
        assert!(first <= checkpointed.next(), "{shard}: the log begins at {first} but checkpointed {checkpointed}");

        // A chosen slot may stay unapplied only while the replica waits for something that will wake it, or is about to fail.
        let may_lag = self.is_installing() || self.machine.is_halted();
        assert!(applied == chosen || may_lag, "{shard}: stopped applying at {applied} but chosen {chosen}");

        self.checkpoint.check_invariants(applied);
        self.machine.check_invariants();
    }

    fn check_leadership(&self) {
        let shard = self.machine.shard();
        assert!(!self.has_new_ballot(), "{shard}: the step has missed a change of leader");
        assert!(self.leadership.leads() || !self.is_handing_over(), "{shard}: hands over but does not lead");

        // A replica that no longer leads has refused the clients of its batches in flight, so that they try the new leader.
        let last_proposed = self.leadership.leads().then(|| Slot(self.paxos.chosen().0 + self.paxos.in_flight()));
        self.proposals.check_invariants(last_proposed);
    }
}

#[cfg(all(test, debug_assertions))]
mod tests {
    use super::*;
    use crate::replica::checkpoint::CheckpointProgress;
    use crate::tests::Solo;

    #[test]
    #[should_panic(expected = "but applied")]
    fn step_with_checkpoint_ahead_of_state_panics() {
        let mut solo = Solo::leading();
        solo.replica.checkpoint = CheckpointProgress::at(Slot(1_000));
        solo.run();
    }
}
