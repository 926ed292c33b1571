//! The durable steps by which a node joins or leaves a shard.
//!
//! * A node joins when it gets a message in a later configuration than the one in which it left. It writes a retire record, which voids
//!   its earlier log, and then stores the configuration's number. Only then does it start a replica, which ignores earlier configurations.
//! * A removed member stays until an accept quorum has moved on without it. Then the node deletes its data and stores the departure.
//!
//! Invariant: a node does not rejoin a shard before its old data is deleted.

use placement::{Membership, ShardId};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The most joins and departures per write, since each departure may delete much data.
const MAX_PER_WRITE: usize = 256;

#[derive(Clone, Copy, Debug)]
struct Joining {
    /// The number of the configuration in which it joins.
    number: u64,
    /// The write with the retire record; `u64::MAX` once the join is queued for storing.
    write: Option<u64>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Transitions {
    /// The shards that the node has left, and the configuration in which it left each.
    left: BTreeMap<ShardId, u64>,
    joining: BTreeMap<ShardId, Joining>,
    /// Shards whose stored data is being removed.
    leaving: BTreeSet<ShardId>,
    /// Joins and departures to store next, in order.
    waiting: VecDeque<(ShardId, Membership)>,
    /// Whether the previous ones are still being stored.
    is_storing: bool,
}

impl Transitions {
    pub fn new(left: BTreeMap<ShardId, u64>) -> Self {
        Self { left, ..Self::default() }
    }

    /// Begins to join `shard` in configuration `number`, unless the node has left it since or is still leaving.
    pub fn join(&mut self, shard: ShardId, number: u64) {
        let left = self.left.get(&shard).copied().unwrap_or(0);
        if number > left && !self.leaving.contains(&shard) {
            self.joining.entry(shard).or_insert(Joining { number, write: None });
        }
    }

    pub fn is_joining(&self, shard: ShardId) -> bool {
        self.joining.contains_key(&shard)
    }

    /// Calls `retire` once for each new join. It returns the id of the write with the retire record.
    pub fn write_retire_records(&mut self, mut retire: impl FnMut(ShardId) -> u64) {
        for (shard, joining) in self.joining.iter_mut().filter(|(_, joining)| joining.write.is_none()) {
            joining.write = Some(retire(*shard));
        }
    }

    /// Queues the joins whose retire records are durable with write `id`.
    pub fn note_written(&mut self, id: u64) {
        for (&shard, joining) in &mut self.joining {
            if joining.write.is_some_and(|write| write <= id) {
                joining.write = Some(u64::MAX);
                self.waiting.push_back((shard, Membership::Joined(joining.number)));
            }
        }
    }

    /// Takes the next batch to store, unless one is in flight. A node may join thousands of shards at once.
    pub fn take(&mut self) -> Vec<(ShardId, Membership)> {
        if self.is_storing || self.waiting.is_empty() {
            return Vec::new();
        }
        self.is_storing = true;
        self.waiting.drain(..self.waiting.len().min(MAX_PER_WRITE)).collect()
    }

    /// The last batch is durable.
    pub fn handle_stored(&mut self) {
        self.is_storing = false;
    }

    /// The join in configuration `number` is durable. Fails with the number of a later configuration that has excluded the node
    /// meanwhile. The node must then leave by itself: the leader will not repeat the announcement, and the earlier members may be gone.
    pub fn finish_join(&mut self, shard: ShardId, number: u64) -> Result<(), u64> {
        debug_assert!(!self.leaving.contains(&shard), "{shard} is joined while its data is being removed");
        self.joining.remove(&shard);
        match self.left.get(&shard) {
            Some(&left) if left >= number => Err(left),
            _ => {
                self.left.remove(&shard);
                Ok(())
            }
        }
    }

    pub fn leave(&mut self, shard: ShardId, number: u64) {
        self.left.insert(shard, number);
        self.leaving.insert(shard);
        self.waiting.push_back((shard, Membership::Left(number)));
    }

    pub fn handle_deleted(&mut self, shard: ShardId) {
        self.leaving.remove(&shard);
    }

    /// The shards that the node has left, each with the configuration in which it was no member.
    pub fn left(&self) -> impl Iterator<Item = (ShardId, u64)> {
        self.left.iter().map(|(shard, number)| (*shard, *number))
    }

    /// Records that the node is no member in configuration `number`, so that stale messages up to that number do not make it join.
    pub fn exclude(&mut self, shard: ShardId, number: u64) {
        let left = self.left.entry(shard).or_default();
        *left = number.max(*left);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHARD: ShardId = ShardId(1);

    #[test]
    fn a_node_rejoins_only_in_a_later_configuration() {
        let joins = |transitions: &Transitions, number| {
            let mut transitions = transitions.clone();
            transitions.join(SHARD, number);
            transitions.write_retire_records(|_| 1);
            transitions.note_written(1);
            transitions.take() == [(SHARD, Membership::Joined(number))]
        };
        let mut transitions = Transitions::new([(SHARD, 4)].into());
        assert!(!joins(&transitions, 4) && joins(&transitions, 5));
        transitions.leave(SHARD, 4);
        assert!(!joins(&transitions, 5), "its old data must be deleted first");
    }

    #[test]
    fn transitions_are_stored_one_batch_at_a_time() {
        let mut transitions = Transitions::default();
        let left = [1, 2, 3].map(|shard| (ShardId(shard), Membership::Left(1)));
        assert_eq!(transitions.take(), []);
        transitions.leave(ShardId(1), 1);
        transitions.leave(ShardId(2), 1);
        assert_eq!(transitions.take(), left[..2]);
        transitions.leave(ShardId(3), 1);
        assert_eq!(transitions.take(), []);
        transitions.handle_stored();
        assert_eq!(transitions.take(), left[2..]);
    }

    #[test]
    fn a_join_fails_if_the_node_was_excluded_meanwhile() {
        let mut transitions = Transitions::default();
        transitions.join(SHARD, 2);
        transitions.exclude(SHARD, 3);
        assert_eq!((transitions.finish_join(SHARD, 2), transitions.finish_join(SHARD, 4)), (Err(3), Ok(())));
    }
}
