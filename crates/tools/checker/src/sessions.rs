//! The four session guarantees (Terry et al. 1994), expressed in slots: a session never loses sight of what it has seen
//! and written.
//!
//! A session's operations may overlap; each one must respect what was known when it *began*.

use paxos::Slot;
use placement::ShardId;
use std::collections::BTreeMap;

/// A session guarantee.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guarantee {
    /// A read shows the session's own earlier writes.
    ReadYourWrites,
    /// A read never shows less than an earlier read.
    MonotonicReads,
    /// Writes take effect in the session's order.
    MonotonicWrites,
    /// A write takes effect after everything that the session had read.
    WritesFollowReads,
}

/// A session guarantee was broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{guarantee:?}: session {session} had reached slot {reached} of shard {shard}, and then was answered from slot {found}"
)]
pub struct SessionViolation {
    /// The guarantee.
    pub guarantee: Guarantee,
    /// The session.
    pub session: u64,
    /// The shard.
    pub shard: ShardId,
    /// The slot up to which the session had read or written.
    pub reached: Slot,
    /// The slot from which it was answered.
    pub found: Slot,
}

/// The slot that a session had reached in each shard at some moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reached {
    read: BTreeMap<ShardId, Slot>,
    written: BTreeMap<ShardId, Slot>,
}

/// What all sessions have read and written.
#[derive(Clone, Debug, Default)]
pub struct Sessions {
    sessions: BTreeMap<u64, Reached>,
}

impl Sessions {
    /// Begins an operation of `session`, and returns what it must respect.
    pub fn begin(&self, session: u64) -> Reached {
        self.sessions.get(&session).cloned().unwrap_or_default()
    }

    /// Checks a read that began after `reached` and was answered from `slot` of `shard`.
    pub fn read(
        &mut self,
        session: u64,
        reached: &Reached,
        shard: ShardId,
        slot: Slot,
    ) -> Result<(), SessionViolation> {
        let known = self.sessions.entry(session).or_default();
        raise(&mut known.read, shard, slot);
        let violation = |guarantee, reached| SessionViolation { guarantee, session, shard, reached, found: slot };
        check(&reached.written, shard, slot).map_err(|at| violation(Guarantee::ReadYourWrites, at))?;
        check(&reached.read, shard, slot).map_err(|at| violation(Guarantee::MonotonicReads, at))
    }

    /// Checks a write that began after `reached` and took effect at `slot` of `shard`, or earlier.
    pub fn write(
        &mut self,
        session: u64,
        reached: &Reached,
        shard: ShardId,
        slot: Slot,
    ) -> Result<(), SessionViolation> {
        let known = self.sessions.entry(session).or_default();
        raise(&mut known.written, shard, slot);
        let violation = |guarantee, reached| SessionViolation { guarantee, session, shard, reached, found: slot };
        check(&reached.written, shard, slot).map_err(|at| violation(Guarantee::MonotonicWrites, at))?;
        check(&reached.read, shard, slot).map_err(|at| violation(Guarantee::WritesFollowReads, at))
    }
}

fn raise(slots: &mut BTreeMap<ShardId, Slot>, shard: ShardId, slot: Slot) {
    let known = slots.entry(shard).or_default();
    *known = slot.max(*known);
}

fn check(slots: &BTreeMap<ShardId, Slot>, shard: ShardId, slot: Slot) -> Result<(), Slot> {
    slots.get(&shard).filter(|reached| **reached > slot).map_or(Ok(()), |reached| Err(*reached))
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: ShardId = ShardId(1);
    const B: ShardId = ShardId(2);

    #[test]
    fn each_guarantee_is_named_when_it_is_broken() {
        let mut sessions = Sessions::default();
        let start = sessions.begin(1);
        assert_eq!(sessions.write(1, &start, A, Slot(5)), Ok(()));
        assert_eq!(sessions.read(1, &start, B, Slot(7)), Ok(()));
        let now = sessions.begin(1);
        let guarantee = |result: Result<(), SessionViolation>| result.unwrap_err().guarantee;
        assert_eq!(guarantee(sessions.read(1, &now, A, Slot(4))), Guarantee::ReadYourWrites);
        assert_eq!(guarantee(sessions.read(1, &now, B, Slot(6))), Guarantee::MonotonicReads);
        assert_eq!(guarantee(sessions.write(1, &now, A, Slot(4))), Guarantee::MonotonicWrites);
        assert_eq!(guarantee(sessions.write(1, &now, B, Slot(6))), Guarantee::WritesFollowReads);
    }

    #[test]
    fn overlapping_reads_and_the_reads_of_other_sessions_bind_nobody() {
        let mut sessions = Sessions::default();
        let start = sessions.begin(1);
        assert_eq!(sessions.read(1, &start, A, Slot(9)), Ok(()));
        assert_eq!(sessions.read(1, &start, A, Slot(3)), Ok(()), "it began before the other was answered");
        let other = sessions.begin(2);
        assert_eq!(sessions.read(2, &other, A, Slot(1)), Ok(()));
        let now = sessions.begin(1);
        assert_eq!(sessions.read(1, &now, A, Slot(9)), Ok(()));
    }
}
