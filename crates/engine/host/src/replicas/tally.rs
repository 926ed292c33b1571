//! A count per replica, and the sum of all counts.

use placement::ShardId;
use std::collections::BTreeMap;

/// Counts of zero are not stored.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    counts: BTreeMap<ShardId, usize>,
    total: usize,
}

impl Tally {
    pub fn set(&mut self, shard: ShardId, count: usize) {
        let before = if count == 0 { self.counts.remove(&shard) } else { self.counts.insert(shard, count) };
        self.total = self.total - before.unwrap_or(0) + count;
    }

    pub fn total(&self) -> usize {
        self.total
    }

    /// The number of replicas with a nonzero count.
    pub fn len(&self) -> usize {
        self.counts.len()
    }

    /// The replicas with this count or a higher one.
    pub fn at_least(&self, least: usize) -> impl Iterator<Item = ShardId> {
        self.counts.iter().filter(move |(_, count)| **count >= least).map(|(shard, _)| *shard)
    }

    /// The first such replica at or after `shard`, wrapping around.
    pub fn next_from(&self, shard: ShardId) -> Option<ShardId> {
        let next = self.counts.range(shard..).next().or_else(|| self.counts.first_key_value());
        next.map(|(&shard, _)| shard)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_total_is_the_sum_of_the_latest_counts() {
        let mut tally = Tally::default();
        for (shard, count) in [(1, 40), (5, 30), (9, 50), (5, 60), (9, 0)] {
            tally.set(ShardId(shard), count);
        }
        assert_eq!((tally.total(), tally.len()), (100, 2));
        let next = |shard| tally.next_from(ShardId(shard)).map(|shard| shard.0);
        assert_eq!((next(0), next(2), next(6)), (Some(1), Some(5), Some(1)));
    }
}
