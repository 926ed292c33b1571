//! A leader's sweeps, which find the data that the game must erase. The host paces them, and reads the store for them.
//!
//! Replicas have different copies of the access list, so `apply` never reads one: the log names what the leader has found.

use super::Replica;
use crate::game::Sweep;
use crate::log::Item;
use crate::log::proposals::Waiter;
use bytes::Bytes;
use primitives::{AccessList, Millis};

impl Replica {
    /// Whether this replica leads a shard that has anything to sweep.
    pub fn sweeps(&self) -> bool {
        self.sweep_epoch().is_some()
    }

    /// Whether a sweep has become due since the last call: by an election, a tick, new rules, a split or a merge.
    #[inline]
    pub fn poll_sweep(&mut self) -> bool {
        let epoch = self.sweep_epoch().map(|epoch| (epoch, self.machine.buckets().1));
        std::mem::replace(&mut self.leadership.swept, epoch) != epoch && epoch.is_some()
    }

    /// Takes a step of `sweep` at the world's time `now`, and returns its cost in bytes; `None` if the step must wait. `stored` has the
    /// pages that follow [`Sweep::stored_after`].
    pub fn sweep(
        &mut self,
        sweep: &mut Sweep,
        stored: &[(Bytes, Bytes)],
        now: Millis,
        access: &AccessList,
    ) -> Option<usize> {
        // Until then, the state may lack a former leader's slots, and the store the pages of a merged shard.
        let is_complete = self.paxos.inherited().is_some_and(|slot| slot <= self.applied()) && !self.are_pages_moving();
        let game = self.machine.game().filter(|_| is_complete && self.proposals.has_background_room())?;

        let (actions, cost) = game.sweep(sweep, stored, now.max(self.state().log_time()), access);
        for request in actions {
            self.proposals.queue(Item::Write(request.into()), Waiter::Nobody);
        }
        Some(cost)
    }

    #[inline]
    fn sweep_epoch(&self) -> Option<(u64, u32)> {
        self.machine.game().filter(|_| self.leadership.leads() && self.state().frozen().is_none())?.sweep_epoch()
    }
}
