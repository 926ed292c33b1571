//! How replicas come and go.
//!
//! * A node joins a shard of which it has no replica when it gets a message in a later configuration than the one in which it left. It
//!   marks in its log that nothing earlier counts, then durably notes the configuration in which it joined. Only then does it have a
//!   replica, which takes part in no earlier configuration.
//! * A replica that is no longer a member stays until an accept quorum of the others has gone on without it. Then everything stored of it
//!   is removed, and the node notes that it has left.
//!
//! Invariant: a node that is leaving a shard does not join it again before everything stored of it has been removed.

use placement::{Membership, ShardId};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// How many shards are joined or left in one durable write: there may be much data to remove for each one that is left.
const MOVES: usize = 256;

/// How far the node has come in joining a shard.
#[derive(Clone, Copy, Debug)]
struct Joining {
    /// The number of the configuration in which it joins.
    number: u64,
    /// The write that marks in the log that nothing earlier counts.
    write: Option<u64>,
}

/// See the module.
#[derive(Clone, Debug, Default)]
pub(crate) struct Transitions {
    /// The shards that the node has left, and the configuration in which it left each.
    left: BTreeMap<ShardId, u64>,
    joining: BTreeMap<ShardId, Joining>,
    /// Shards whose stored data is being removed.
    leaving: BTreeSet<ShardId>,
    /// Joins and departures to be noted, in order, once those being noted are durable.
    waiting: VecDeque<(ShardId, Membership)>,
    /// Whether joins or departures are being noted.
    noting: bool,
}

impl Transitions {
    /// `left` are the shards that the node had left when it started.
    pub fn new(left: BTreeMap<ShardId, u64>) -> Self {
        Self { left, ..Self::default() }
    }

    /// `shard` has a leader that names this node among its members, in the configuration with this number.
    pub fn join(&mut self, shard: ShardId, number: u64) {
        let left = self.left.get(&shard).copied().unwrap_or(0);
        if number > left && !self.leaving.contains(&shard) {
            self.joining.entry(shard).or_insert(Joining { number, write: None });
        }
    }

    /// Whether the node is about to join `shard`.
    pub fn is_joining(&self, shard: ShardId) -> bool {
        self.joining.contains_key(&shard)
    }

    /// Marks in the log, for every shard that is being joined, that nothing earlier counts.
    pub fn mark(&mut self, mut retire: impl FnMut(ShardId) -> u64) {
        for (shard, joining) in self.joining.iter_mut().filter(|(_, joining)| joining.write.is_none()) {
            joining.write = Some(retire(*shard));
        }
    }

    /// Writes up to `id` are durable, so the shards that they marked can be joined.
    pub fn note_written(&mut self, id: u64) {
        for (&shard, joining) in &mut self.joining {
            if joining.write.is_some_and(|write| write <= id) {
                // This keeps it from being noted twice.
                joining.write = Some(u64::MAX);
                self.waiting.push_back((shard, Membership::Joined(joining.number)));
            }
        }
    }

    /// Takes what must be noted next. Changes are gathered while the previous ones become durable, since a node may join thousands of
    /// shards at once.
    pub fn take(&mut self) -> Vec<(ShardId, Membership)> {
        if self.noting || self.waiting.is_empty() {
            return Vec::new();
        }
        self.noting = true;
        self.waiting.drain(..self.waiting.len().min(MOVES)).collect()
    }

    /// What was taken last is durable.
    pub fn noted(&mut self) {
        self.noting = false;
    }

    /// It is durable that the node joins `shard` in the configuration with this number. An error names a later configuration, reported in
    /// the meantime, of which the node is not a member. It must leave then: the leader will not tell it again, and the members of the
    /// earlier configuration may be gone, so no node would answer it.
    pub fn joined(&mut self, shard: ShardId, number: u64) -> Result<(), u64> {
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

    /// The node leaves `shard` in the configuration with this number.
    pub fn leave(&mut self, shard: ShardId, number: u64) {
        self.left.insert(shard, number);
        self.leaving.insert(shard);
        self.waiting.push_back((shard, Membership::Left(number)));
    }

    /// Everything stored of `shard` has been durably removed.
    pub fn gone(&mut self, shard: ShardId) {
        self.leaving.remove(&shard);
    }

    /// The node has no replica of `shard`, and is no member in the configuration with this number: a message that names it as one there,
    /// or earlier, is late.
    pub fn stay_away(&mut self, shard: ShardId, number: u64) {
        let left = self.left.entry(shard).or_default();
        *left = number.max(*left);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHARD: ShardId = ShardId(1);

    #[test]
    fn only_a_later_part_than_the_one_it_left_makes_a_node_join() {
        let joins = |moves: &Transitions, number| {
            let mut moves = moves.clone();
            moves.join(SHARD, number);
            moves.mark(|_| 1);
            moves.note_written(1);
            moves.take() == [(SHARD, Membership::Joined(number))]
        };
        let mut moves = Transitions::new([(SHARD, 4)].into());
        assert!(!joins(&moves, 4) && joins(&moves, 5));
        moves.leave(SHARD, 4);
        assert!(!joins(&moves, 5), "what it had of it must go first");
    }

    #[test]
    fn new_moves_wait_until_the_earlier_ones_are_noted() {
        let mut moves = Transitions::default();
        let left = [1, 2, 3].map(|shard| (ShardId(shard), Membership::Left(1)));
        assert_eq!(moves.take(), []);
        moves.leave(ShardId(1), 1);
        moves.leave(ShardId(2), 1);
        assert_eq!(moves.take(), left[..2]);
        moves.leave(ShardId(3), 1);
        assert_eq!(moves.take(), []);
        moves.noted();
        assert_eq!(moves.take(), left[2..]);
    }

    #[test]
    fn a_node_that_is_told_meanwhile_that_it_left_does_not_join() {
        let mut moves = Transitions::default();
        moves.join(SHARD, 2);
        moves.stay_away(SHARD, 3);
        assert_eq!((moves.joined(SHARD, 2), moves.joined(SHARD, 4)), (Err(3), Ok(())));
    }
}
