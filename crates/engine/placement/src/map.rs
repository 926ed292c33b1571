//! Shard ids and the shard map. The map is a routing hint that every client and node caches; each shard's replicated state is
//! authoritative.

use crate::membership::Membership;
use crate::merged_shards::MergedShards;
use crate::policy::ReadLevels;
use crate::read_level::Level;
use paxos::NodeId;
use primitives::Bucket;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::fmt;

/// A shard: a contiguous range of buckets and the Paxos group that replicates it. Ids are never used twice.
///
/// The initial shards are numbered from 1. The id of a child shard encodes its first bucket and its generation (how many merged shards
/// began there before), so the id alone locates it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ShardId(pub u32);

impl ShardId {
    /// The child shard of this generation that begins at `first`. There are ids for about 65,000 generations.
    pub fn split_off(first: Bucket, generation: u32) -> Self {
        Self((Bucket::COUNT + 1 + u32::from(first.0)).saturating_add(generation.saturating_mul(Bucket::COUNT)))
    }

    /// The first bucket of a child shard; `None` for an initial shard.
    pub fn begins(self) -> Option<Bucket> {
        let first = self.0.checked_sub(Bucket::COUNT + 1)? % Bucket::COUNT;
        u16::try_from(first).ok().filter(|first| *first > 0).map(Bucket)
    }

    /// All generations of child shards at this shard's first bucket, up to this one.
    pub fn up_to(self) -> impl Iterator<Item = Self> {
        (0..=self.generation()).filter_map(move |generation| Some(Self::split_off(self.begins()?, generation)))
    }

    /// The generation: how many earlier child shards began at the same bucket.
    pub fn generation(self) -> u32 {
        self.0.checked_sub(Bucket::COUNT + 1).map_or(0, |name| name / Bucket::COUNT)
    }

    /// The former name of [`Self::generation`].
    pub fn before(self) -> u32 {
        self.generation()
    }
}

impl primitives::seeded_map::Key for ShardId {
    /// No user chooses a shard's id, so one multiplication suffices. The fold brings a child's generation into the low bits.
    #[inline]
    fn hash(&self, seed: u64) -> u64 {
        let product = (u64::from(self.0) ^ seed).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        product ^ (product >> 32)
    }
}

impl fmt::Display for ShardId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

impl fmt::Debug for ShardId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "s{}", self.0)
    }
}

/// One row of the map.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardInfo {
    /// The shard.
    pub shard: ShardId,
    /// Its first bucket.
    pub first: Bucket,
    /// Its last bucket (inclusive).
    pub last: Bucket,
    /// Its voters; the one that should lead comes first.
    pub voters: Vec<NodeId>,
    /// The number of the configuration these voters belong to: how often the shard's members had changed.
    #[serde(default)]
    pub configuration: u64,
    /// The default read level, if the policy sets one.
    #[serde(default)]
    pub read: Option<Level>,
}

/// Why a layout was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LayoutError {
    /// The number of shards is not a power of two in the allowed range.
    #[error("{0} shards: a world starts with a power of two of them, from 1 to 65536")]
    Shards(u32),
    /// There are more voters than nodes, none at all, or an even number.
    #[error("{voters} voters of {nodes} nodes: the number of voters must be odd and at most that of the nodes")]
    Voters {
        /// The number of voters asked for.
        voters: usize,
        /// The number of nodes.
        nodes: usize,
    },
}

/// All shards, in the order of their buckets; together they cover every bucket exactly once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardMap {
    version: u64,
    shards: Vec<ShardInfo>,
    #[serde(skip)]
    ended: MergedShards,
}

/// A recovery without a majority raises its shards' configuration numbers this far above any other. That exceeds the changes of members in
/// a lost history, and tells clients that splits and merges may have been lost.
pub const RECOVERY_CONFIGURATION_STEP: u64 = 1 << 16;
/// A restore or a recovery advances its shards' logs by this many slots, which is more than a lost history can have had.
pub const SKIPPED_SLOTS: u64 = 1 << 32;

/// The version increment for a split or merge. It outweighs membership changes, so the map that knows more splits and merges is the newer
/// one.
const SPLIT_OR_MERGE_STEP: u64 = 1 << 32;

impl ShardMap {
    /// The map that a world starts with: shards of equal size, with the voters distributed over the nodes in turn so
    /// that each node should lead the same number of shards.
    pub fn initial(shards: u32, nodes: &[NodeId], voters: usize) -> Result<Self, LayoutError> {
        if !shards.is_power_of_two() || shards > Bucket::COUNT {
            return Err(LayoutError::Shards(shards));
        }
        if voters == 0 || voters.is_multiple_of(2) || voters > nodes.len() {
            return Err(LayoutError::Voters { voters, nodes: nodes.len() });
        }
        let width = Bucket::COUNT / shards;
        let bucket = |at: u32| Bucket(u16::try_from(at).expect("below 65,536"));
        let shards = (0..shards)
            .map(|index| ShardInfo {
                shard: ShardId(index + 1),
                first: bucket(index * width),
                last: bucket((index + 1) * width - 1),
                voters: (0..voters).map(|v| nodes[(index as usize + v) % nodes.len()]).collect(),
                configuration: 0,
                read: None,
            })
            .collect();
        Ok(Self { version: 1, shards, ended: MergedShards::default() })
    }

    /// Grows with every change of the map.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// The shard that holds `bucket`.
    pub fn shard_of(&self, bucket: Bucket) -> &ShardInfo {
        let after = self.shards.partition_point(|info| info.first <= bucket);
        &self.shards[after - 1]
    }

    /// The row of `shard`, if the map has one.
    pub fn get(&self, shard: ShardId) -> Option<&ShardInfo> {
        self.index_of(shard).map(|at| &self.shards[at])
    }

    /// Sets the voters of `shard` as of the configuration with this number. New voters take the places of those that
    /// left, so that the node that should lead stays the same if possible. Returns whether the map changed.
    pub fn set_members(&mut self, shard: ShardId, configuration: u64, voters: &[NodeId]) -> bool {
        let Some(at) = self.index_of(shard).filter(|&at| self.shards[at].configuration < configuration) else {
            return false;
        };
        let info = &mut self.shards[at];
        info.configuration = configuration;
        let mut new: VecDeque<NodeId> = voters.iter().copied().filter(|node| !info.voters.contains(node)).collect();
        let places = info.voters.iter().map(|old| if voters.contains(old) { Some(*old) } else { new.pop_front() });
        let placed: Vec<NodeId> = places.flatten().collect();
        info.voters = placed.into_iter().chain(new).collect();
        self.version += 1;
        true
    }

    /// Records that `shard` exists. A new child shard takes the end of the range in which it begins, and is assumed to have its parent's
    /// members and read level. Returns whether it is new.
    ///
    /// A shard's first bucket never changes, so the map depends only on the ids of existing and merged shards, not on the order in which
    /// they are learned.
    pub fn learn(&mut self, shard: ShardId) -> bool {
        let Some(first) = shard.begins() else { return false };
        let at = self.shards.partition_point(|info| info.first <= first) - 1;
        let here = &mut self.shards[at];
        if self.ended.has(shard) || here.first == first && here.shard.generation() >= shard.generation() {
            return false;
        }
        self.version += SPLIT_OR_MERGE_STEP;
        if here.first == first {
            // It replaces a merged shard of an earlier generation.
            (here.shard, here.configuration) = (shard, 0);
            return true;
        }
        let child = ShardInfo { shard, first, configuration: 0, ..here.clone() };
        here.last = Bucket(first.0 - 1);
        self.shards.insert(at + 1, child);
        true
    }

    /// Records that `shard` was merged into its left neighbour. Returns whether that was not known yet.
    pub fn end(&mut self, shard: ShardId) -> bool {
        let Some(first) = shard.begins() else { return false };
        if !self.ended.add(shard) {
            return false;
        }
        self.version += SPLIT_OR_MERGE_STEP;
        let at = self.shards.partition_point(|info| info.first < first);
        if self.shards.get(at).is_some_and(|info| info.first == first && info.shard.generation() <= shard.generation())
        {
            let ended = self.shards.remove(at);
            self.shards[at - 1].last = ended.last;
        }
        true
    }

    /// The merged shards.
    pub fn ended(&self) -> &MergedShards {
        &self.ended
    }

    /// Updates the map from a membership stored on disk.
    pub fn recall(&mut self, shard: ShardId, membership: Membership) {
        if membership == Membership::ENDED {
            self.end(shard);
        } else {
            self.learn(shard);
        }
    }

    /// The id of the next shard that is split off at `first`, as far as this map knows.
    pub fn next_at(&self, first: Bucket) -> ShardId {
        self.ended.next_at(first)
    }

    /// The bucket that splits `shard` into equal ranges. `None` if it has a single bucket, or is unknown.
    pub fn middle(&self, shard: ShardId) -> Option<Bucket> {
        let info = self.get(shard).filter(|info| info.first < info.last)?;
        Some(Bucket(u16::midpoint(info.first.0, info.last.0) + 1))
    }

    /// The left neighbour into which `shard` can be merged; `None` unless it is a child shard.
    pub fn left_neighbour(&self, shard: ShardId) -> Option<ShardId> {
        let at = self.index_of(shard).filter(|_| shard.begins().is_some())?;
        Some(self.shards[at - 1].shard)
    }

    /// Resets the voters of all shards still in their first configuration to those in `first`, the initial map.
    pub fn correct_founding(&mut self, first: &Self) {
        for info in self.shards.iter_mut().filter(|info| info.configuration == 0) {
            info.voters.clone_from(&first.shard_of(info.first).voters);
        }
    }

    /// Sets the default read levels. Returns whether any has changed.
    pub fn set_read_levels(&mut self, levels: &ReadLevels) -> bool {
        let mut changed = false;
        for info in &mut self.shards {
            let level = levels.of(info.first);
            changed |= std::mem::replace(&mut info.read, level) != level;
        }
        self.version += u64::from(changed);
        changed
    }

    /// Sets each shard's default read level.
    pub(crate) fn set_default_reads(&mut self, level: impl Fn(ShardId) -> Option<Level>) {
        for info in &mut self.shards {
            info.read = level(info.shard);
        }
    }

    /// The map's version without any row, for messages that carry a [`Layout`](crate::Layout) instead.
    #[must_use]
    pub fn without_rows(&self) -> Self {
        Self { version: self.version, shards: Vec::new(), ended: MergedShards::default() }
    }

    /// The index of `shard` in the map. Initial shards are numbered in order, and shift by one for each child shard to their left.
    fn index_of(&self, shard: ShardId) -> Option<usize> {
        if let Some(first) = shard.begins() {
            let at = self.shards.partition_point(|info| info.first < first);
            return (self.shards.get(at)?.shard == shard).then_some(at);
        }
        let from = shard.0.checked_sub(1)? as usize;
        let found = self.shards.get(from..)?.iter().position(|info| info.shard == shard)?;
        Some(from + found)
    }

    /// All rows, by bucket.
    pub fn shards(&self) -> &[ShardInfo] {
        &self.shards
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    fn nodes(count: u64) -> Vec<NodeId> {
        (1..=count).map(|n| NodeId(n.try_into().unwrap())).collect()
    }

    #[test]
    fn a_fresh_map_covers_every_bucket_exactly_once_in_order() {
        for shards in [1, 2, 64, 65_536] {
            let map = ShardMap::initial(shards, &nodes(3), 3).unwrap();
            assert_eq!(map.shards().len(), shards as usize);
            let mut next = 0;
            for info in map.shards() {
                assert_eq!(u32::from(info.first.0), next, "no gap and no overlap before {:?}", info.shard);
                assert!(info.first <= info.last);
                next = u32::from(info.last.0) + 1;
            }
            assert_eq!(next, Bucket::COUNT);
        }
    }

    #[test]
    fn a_bucket_belongs_to_the_shard_whose_range_holds_it_to_the_very_edges() {
        let map = ShardMap::initial(64, &nodes(3), 3).unwrap();
        for info in map.shards() {
            for bucket in [info.first, Bucket(u16::midpoint(info.first.0, info.last.0)), info.last] {
                assert_eq!(map.shard_of(bucket).shard, info.shard, "{bucket:?}");
            }
        }
    }

    #[test]
    fn a_row_is_found_by_its_shard_and_an_unknown_shard_has_none() {
        let map = ShardMap::initial(4, &nodes(3), 1).unwrap();
        for info in map.shards() {
            assert_eq!(map.get(info.shard), Some(info));
        }
        assert_eq!((map.get(ShardId(0)), map.get(ShardId(5))), (None, None));
    }

    #[test]
    fn a_map_is_the_same_in_whatever_order_its_shards_are_heard_of() {
        let first = ShardMap::initial(4, &nodes(3), 3).unwrap();
        let mut split = first.clone();
        let mut names = Vec::new();
        for shard in [ShardId(2), ShardId(2), ShardId(4)] {
            names.push(split.next_at(split.middle(shard).unwrap()));
            assert!(split.learn(names[names.len() - 1]));
        }
        names.push(split.next_at(split.middle(names[0]).unwrap()));
        assert!(split.learn(names[3]) && !split.learn(names[3]) && !split.learn(ShardId(3)));
        // One ends, and another begins in its place.
        assert_eq!(split.left_neighbour(names[1]), Some(ShardId(2)));
        assert!(split.end(names[1]) && !split.end(names[1]) && !split.learn(names[1]));
        assert_eq!(split.shard_of(names[1].begins().unwrap()).shard, ShardId(2));
        names.push(split.next_at(names[1].begins().unwrap()));
        assert!(split.learn(names[4]) && names[4] != names[1] && names[4].begins() == names[1].begins());
        for turn in 0..10 {
            let by = turn % names.len();
            names.rotate_left(by);
            let mut other = first.clone();
            for (nth, name) in names.iter().enumerate() {
                if nth == turn / 2 {
                    split.ended().shards().for_each(|ended| _ = other.end(ended));
                }
                other.learn(*name);
            }
            assert_eq!(other.shards(), split.shards());
        }
        let mut next = 0;
        for info in split.shards() {
            assert_eq!(u32::from(info.first.0), next, "no gap and no overlap");
            next = u32::from(info.last.0) + 1;
            assert_eq!(split.get(info.shard), Some(info));
            assert!(info.shard.begins().is_none_or(|first| first == info.first));
        }
        assert_eq!((next, split.shards().len()), (Bucket::COUNT, 8));
    }

    #[test]
    fn a_shard_with_a_single_bucket_is_not_split() {
        let map = ShardMap::initial(Bucket::COUNT, &nodes(1), 1).unwrap();
        assert_eq!(
            (map.middle(ShardId(7)), map.middle(ShardId(70_000)), map.left_neighbour(ShardId(7))),
            (None, None, None)
        );
        let two = ShardMap::initial(Bucket::COUNT / 2, &nodes(1), 1).unwrap();
        assert_eq!(two.middle(ShardId(1)), Some(Bucket(1)));
    }

    #[test]
    fn every_node_should_lead_as_many_shards_as_any_other_and_no_shard_has_a_voter_twice() {
        let map = ShardMap::initial(64, &nodes(4), 3).unwrap();
        let (mut first, mut seats) = (BTreeMap::new(), BTreeMap::new());
        for info in map.shards() {
            assert_eq!(info.voters.len(), 3);
            *first.entry(info.voters[0]).or_insert(0) += 1;
            for &voter in &info.voters {
                assert_eq!(info.voters.iter().filter(|&&other| other == voter).count(), 1, "{info:?}");
                *seats.entry(voter).or_insert(0) += 1;
            }
        }
        assert!(first.len() == 4 && first.values().all(|&count| count == 16), "{first:?}");
        assert!(seats.values().all(|&count| count == 48), "{seats:?}");
    }

    #[test]
    fn new_voters_take_the_places_of_those_who_went_and_old_news_changes_nothing() {
        let mut map = ShardMap::initial(4, &nodes(5), 3).unwrap();
        let voters = |map: &ShardMap| map.get(ShardId(1)).unwrap().voters.iter().map(|node| node.0).collect::<Vec<_>>();
        let set = |map: &mut ShardMap, number, voters: &[u32]| {
            map.set_members(ShardId(1), number, &voters.iter().copied().map(NodeId).collect::<Vec<_>>())
        };
        assert!(set(&mut map, 2, &[1, 3, 4]));
        assert_eq!((voters(&map), map.version), (vec![1, 4, 3], 2));
        assert!(!set(&mut map, 2, &[1, 2, 3]) && !set(&mut map, 1, &[1, 2, 3]));
        assert!(set(&mut map, 3, &[5, 3, 4, 2, 1]));
        assert_eq!(voters(&map), [1, 4, 3, 5, 2]);
        assert!(set(&mut map, 4, &[3]));
        assert_eq!(voters(&map), [3]);
        assert!(!map.set_members(ShardId(99), 9, &nodes(3)));
    }

    #[test]
    fn numbers_of_shards_that_are_no_power_of_two_in_range_are_refused() {
        for shards in [0, 3, 63, 65_537, 131_072] {
            assert_eq!(ShardMap::initial(shards, &nodes(3), 3), Err(LayoutError::Shards(shards)));
        }
    }

    #[test]
    fn no_voters_an_even_number_or_more_than_nodes_are_refused() {
        for (voters, count) in [(0, 3), (2, 3), (4, 5), (5, 3), (1, 0)] {
            let expected = LayoutError::Voters { voters, nodes: count };
            assert_eq!(ShardMap::initial(64, &nodes(count as u64), voters), Err(expected));
        }
    }

    #[test]
    fn errors_say_what_was_asked_and_what_is_allowed() {
        assert_eq!(
            ShardMap::initial(48, &nodes(3), 3).unwrap_err().to_string(),
            "48 shards: a world starts with a power of two of them, from 1 to 65536"
        );
        assert_eq!(
            ShardMap::initial(64, &nodes(3), 5).unwrap_err().to_string(),
            "5 voters of 3 nodes: the number of voters must be odd and at most that of the nodes"
        );
    }
}
