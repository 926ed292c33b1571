//! A priority queue with at most one deadline per shard.

use crate::clock::Mono;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub(crate) struct Timers<T = Mono> {
    at: BTreeMap<ShardId, T>,
    due: BTreeSet<(T, ShardId)>,
}

impl<T: Copy + Ord> Timers<T> {
    /// Sets when `shard` is due, replacing any earlier time; `None` means never.
    pub fn set(&mut self, shard: ShardId, at: Option<T>) {
        let before = match at {
            Some(at) => self.at.insert(shard, at),
            None => self.at.remove(&shard),
        };
        if before == at {
            return;
        }
        if let Some(before) = before {
            self.due.remove(&(before, shard));
        }
        if let Some(at) = at {
            self.due.insert((at, shard));
        }
        debug_assert_eq!(self.due.len(), self.at.len(), "each deadline is in both indexes");
    }

    pub fn contains(&self, shard: ShardId) -> bool {
        self.at.contains_key(&shard)
    }

    pub fn next(&self) -> Option<T> {
        self.due.first().map(|&(at, _)| at)
    }

    /// Takes one shard whose deadline has passed.
    pub fn poll_due(&mut self, now: T) -> Option<ShardId> {
        let &(at, shard) = self.due.first()?;
        if at > now {
            return None;
        }
        self.set(shard, None);
        Some(shard)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_shard_is_due_once_at_the_last_moment_set() {
        let mut timers = Timers::default();
        timers.set(ShardId(1), Some(Mono(10)));
        timers.set(ShardId(2), Some(Mono(5)));
        timers.set(ShardId(1), Some(Mono(20)));
        timers.set(ShardId(3), Some(Mono(7)));
        timers.set(ShardId(3), None);
        assert_eq!((timers.next(), timers.poll_due(Mono(4))), (Some(Mono(5)), None));
        assert_eq!((timers.poll_due(Mono(5)), timers.poll_due(Mono(30))), (Some(ShardId(2)), Some(ShardId(1))));
        assert_eq!((timers.poll_due(Mono(30)), timers.next()), (None, None));
    }
}
