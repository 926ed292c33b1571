//! Tombstones of shards that were merged into their left neighbour.

use crate::map::ShardId;
use primitives::Bucket;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The merged shards, by first bucket. Only the latest generation at each bucket is kept, since it implies all earlier ones.
///
/// Serialized as a list of shard ids.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<ShardId>", into = "Vec<ShardId>")]
pub struct MergedShards(BTreeMap<Bucket, ShardId>);

impl MergedShards {
    /// Whether `shard` was merged.
    pub fn has(&self, shard: ShardId) -> bool {
        let last = shard.begins().and_then(|first| self.0.get(&first));
        last.is_some_and(|last| last.generation() >= shard.generation())
    }

    /// Whether any merged shard began at `first`.
    pub fn began_at(&self, first: Bucket) -> bool {
        self.0.contains_key(&first)
    }

    /// Records that `shard` was merged. Returns whether that was not known yet.
    pub fn add(&mut self, shard: ShardId) -> bool {
        let Some(first) = shard.begins().filter(|_| !self.has(shard)) else { return false };
        self.0.insert(first, shard);
        true
    }

    /// The id of the next shard that is split off at `first`.
    pub fn next_at(&self, first: Bucket) -> ShardId {
        ShardId::split_off(first, self.0.get(&first).map_or(0, |last| last.generation() + 1))
    }

    /// Whether no shard was merged.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The shards, in the order of their buckets.
    pub fn shards(&self) -> impl Iterator<Item = ShardId> + '_ {
        self.0.values().copied()
    }

    /// The merged shards that began within `range`.
    pub fn within(&self, range: RangeInclusive<Bucket>) -> impl Iterator<Item = ShardId> + '_ {
        self.0.range(range).map(|(_, shard)| *shard)
    }

    /// Removes and returns the merged shards that began at `first` or later.
    #[must_use]
    pub fn split_off(&mut self, first: Bucket) -> Self {
        Self(self.0.split_off(&first))
    }
}

impl Extend<ShardId> for MergedShards {
    fn extend<T: IntoIterator<Item = ShardId>>(&mut self, shards: T) {
        for shard in shards {
            self.add(shard);
        }
    }
}

impl FromIterator<ShardId> for MergedShards {
    fn from_iter<T: IntoIterator<Item = ShardId>>(shards: T) -> Self {
        let mut ended = Self::default();
        ended.extend(shards);
        ended
    }
}

impl From<Vec<ShardId>> for MergedShards {
    fn from(shards: Vec<ShardId>) -> Self {
        shards.into_iter().collect()
    }
}

impl From<MergedShards> for Vec<ShardId> {
    fn from(ended: MergedShards) -> Self {
        ended.shards().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_merged_shard_at_a_bucket_implies_earlier_generations() {
        let (mut ended, at) = (MergedShards::default(), Bucket(7));
        let [first, second, third] = [0, 1, 2].map(|before| ShardId::split_off(at, before));
        assert_eq!(ended.next_at(at), first);
        assert!(ended.add(second) && !ended.add(first) && !ended.add(ShardId(3)));
        assert_eq!([first, second, third, ShardId(3)].map(|shard| ended.has(shard)), [true, true, false, false]);
        assert_eq!((ended.next_at(at), ended.began_at(at), ended.began_at(Bucket(8))), (third, true, false));
    }

    #[test]
    fn shards_are_written_as_a_list_and_divided_where_one_is_split() {
        let shards = [2, 5, 9].map(|at| ShardId::split_off(Bucket(at), 0));
        let mut ended: MergedShards = shards.into_iter().rev().collect();
        assert_eq!(Vec::from(ended.clone()), shards);
        assert_eq!(ended.within(Bucket(3)..=Bucket(9)).collect::<Vec<_>>(), shards[1..]);
        assert_eq!(ended.split_off(Bucket(5)), MergedShards::from(shards[1..].to_vec()));
        assert_eq!(ended, MergedShards::from(vec![shards[0]]));
    }
}
