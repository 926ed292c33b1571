//! A hash map for pure code. The positions of its entries follow from the order of insertions and removals, so replicas
//! with different seeds behave alike.
//!
//! It is for the few maps that are large and on the path of every command, where a B-tree takes several cache misses per lookup and leaves
//! half of its memory unused.

use crate::PlayerName;
use hashbrown::HashTable;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The entries per block. Growing by blocks moves no entry, and wastes little.
const BLOCK: usize = 256;
/// About as many cache misses as a core can have in flight.
const PREFETCH_GROUP: usize = 16;
/// The most values that an estimate of the memory visits.
const SAMPLES: usize = 256;

/// A key of a [`SeededMap`].
pub trait Key: Copy + Ord {
    /// The key's hash under `seed`.
    fn hash(&self, seed: u64) -> u64;
}

impl Key for PlayerName {
    #[inline]
    fn hash(&self, seed: u64) -> u64 {
        xxh3_64_with_seed(self.as_bytes(), seed)
    }
}

impl Key for u128 {
    #[inline]
    fn hash(&self, seed: u64) -> u64 {
        xxh3_64_with_seed(&self.to_le_bytes(), seed)
    }
}

impl Key for [u8; 16] {
    #[inline]
    fn hash(&self, seed: u64) -> u64 {
        xxh3_64_with_seed(self, seed)
    }
}

/// A map with dense entries and a hash index of their positions.
///
/// Users choose the keys, so they must not know the seed, or they could make keys collide. The owner supplies a secret with
/// [`SeededMap::reseed`]. Until then, as while a checkpoint is restored, the seed depends on all keys at the last growth of the index.
#[derive(Clone, Debug)]
pub struct SeededMap<K, V> {
    seed: u64,
    entries: Blocks<(K, V)>,
    has_secret: bool,
    index: HashTable<u32>,
    /// The number of entries at which the index is rebuilt.
    limit: usize,
}

impl<K, V> Default for SeededMap<K, V> {
    fn default() -> Self {
        Self { seed: 0, has_secret: false, entries: Blocks(Vec::new()), index: HashTable::new(), limit: 0 }
    }
}

impl<K: Key, V> SeededMap<K, V> {
    /// Mixes `secret` into the seed, unless that has one already.
    pub fn reseed(&mut self, secret: u64) {
        if self.has_secret {
            return;
        }
        self.seed ^= secret;
        self.has_secret = true;
        self.rebuild_index();
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.index.len()
    }

    /// Whether there is no entry.
    pub fn is_empty(&self) -> bool {
        self.index.is_empty()
    }

    /// The value of `key`.
    pub fn get(&self, key: &K) -> Option<&V> {
        self.find(key, key.hash(self.seed)).map(|at| &self.entries.get(at).1)
    }

    /// The value of `key`.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.find(key, key.hash(self.seed)).map(|at| &mut self.entries.get_mut(at).1)
    }

    /// Brings what the lookups of `keys` will read into the CPU's cache. In this tight loop the cache misses overlap, whereas the
    /// lookups of a batch would wait for them one by one.
    pub fn prefetch<'a>(&self, keys: impl Iterator<Item = &'a K>)
    where
        K: 'a,
    {
        let mut keys = keys.peekable();
        while let Some(&first) = keys.peek() {
            let mut group = [(first, 0); PREFETCH_GROUP];
            let mut len = 0;
            for key in keys.by_ref().take(PREFETCH_GROUP) {
                group[len] = (key, key.hash(self.seed));
                len += 1;
            }

            for &(key, hash) in &group[..len] {
                std::hint::black_box(self.find(key, hash));
            }
        }
    }

    /// The value of `key`, which is added if it is missing.
    pub fn get_or_insert_with(&mut self, key: K, new: impl FnOnce() -> V) -> &mut V {
        self.locate_or_insert_with(key, new).1
    }

    /// Sets the value of `key`, and returns the one that it had.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        let mut value = Some(value);
        let stored = self.get_or_insert_with(key, || value.take().expect("this is called once"));
        value.map(|value| std::mem::replace(stored, value))
    }

    /// Like [`SeededMap::get_or_insert_with`], with the entry's position. A new entry is the last.
    pub fn locate_or_insert_with(&mut self, key: K, new: impl FnOnce() -> V) -> (u32, &mut V) {
        let hash = key.hash(self.seed);
        let at = self.find(&key, hash).unwrap_or_else(|| {
            let at = self.entries.push((key, new()));
            if self.index.len() >= self.limit.min(self.index.capacity()) {
                self.rebuild_index();
            } else {
                self.index_entry(at, hash);
            }
            at
        });
        (at, &mut self.entries.get_mut(at).1)
    }

    /// The entries at these positions.
    pub fn at(&self, positions: std::ops::Range<u32>) -> impl Iterator<Item = &(K, V)> {
        (positions.start..positions.end.min(self.entries.len())).map(|at| self.entries.get(at))
    }

    /// All entries, in the order of their positions.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.entries.0.iter_mut().flatten().map(|(key, value)| (&*key, value))
    }

    /// Removes `key`, if it is there. Returns its position, which the last entry takes.
    pub fn remove(&mut self, key: &K) -> Option<u32> {
        self.remove_entry(key).map(|(at, _)| at)
    }

    /// Like [`SeededMap::remove`], but returns the value.
    pub fn take(&mut self, key: &K) -> Option<V> {
        self.remove_entry(key).map(|(_, value)| value)
    }

    fn remove_entry(&mut self, key: &K) -> Option<(u32, V)> {
        let Self { seed, entries, index, .. } = self;
        let found = index.find_entry(key.hash(*seed), |at| entries.get(*at).0 == *key).ok()?;
        let (at, _) = found.remove();
        let (_, value) = entries.swap_remove(at)?;
        let from = entries.len();
        if at < from {
            *index.find_mut(entries.get(at).0.hash(*seed), |at| *at == from).expect("every entry is indexed") = at;
        }
        if self.index.len() < self.index.capacity() / 8 {
            self.rebuild_index();
        }
        Some((at, value))
    }

    /// Removes all entries.
    pub fn clear(&mut self) {
        self.entries.0.clear();
        self.rebuild_index();
    }

    /// Moves out the entries with these keys. Both maps keep their order.
    #[must_use]
    pub fn split_off(&mut self, moves: impl Fn(&K) -> bool) -> Self {
        self.divide(|key, value| if moves(key) { [None, Some(value)] } else { [Some(value), None] })
    }

    /// Like [`SeededMap::split_off`]. `halves` divides each value into what stays and what moves.
    #[must_use]
    pub fn divide(&mut self, mut halves: impl FnMut(&K, V) -> [Option<V>; 2]) -> Self {
        let mut moved = Self { seed: self.seed, has_secret: self.has_secret, ..Self::default() };
        for (key, value) in std::mem::take(&mut self.entries.0).into_iter().flatten() {
            let [stays, moves] = halves(&key, value);
            stays.map(|value| self.entries.push((key, value)));
            moves.map(|value| moved.entries.push((key, value)));
        }

        self.rebuild_index();
        moved.rebuild_index();
        moved
    }

    /// The entries, in key order.
    pub fn sorted(&self) -> impl Iterator<Item = (&K, &V)> {
        let mut entries: Vec<_> = self.entries.iter().map(|(key, value)| (key, value)).collect();
        entries.sort_unstable_by_key(|(key, _)| *key);
        entries.into_iter()
    }

    /// The entries, in key order.
    pub fn into_sorted(self) -> Vec<(K, V)> {
        self.entries.into_sorted()
    }

    /// About how much memory the map takes, given what each value has on the heap. A large map is sampled.
    pub fn heap_bytes(&self, of_value: impl Fn(&V) -> usize) -> usize {
        let stride = self.len() / SAMPLES + 1;
        let sampled: usize = (0..self.entries.len()).step_by(stride).map(|at| of_value(&self.entries.get(at).1)).sum();
        self.index.allocation_size() + self.len() * size_of::<(K, V)>() + sampled * stride
    }

    /// A map of `entries`, whose keys must differ.
    pub fn of_distinct(entries: impl IntoIterator<Item = (K, V)>) -> Self {
        let mut map = Self::default();
        map.fill(entries);
        map
    }

    fn fill(&mut self, entries: impl IntoIterator<Item = (K, V)>) {
        for entry in entries {
            self.entries.push(entry);
        }
        self.rebuild_index();
    }

    #[inline]
    fn find(&self, key: &K, hash: u64) -> Option<u32> {
        self.index.find(hash, |at| self.entries.get(*at).0 == *key).copied()
    }

    fn index_entry(&mut self, at: u32, hash: u64) {
        let Self { seed, entries, index, .. } = self;
        index.insert_unique(hash, at, |at| entries.get(*at).0.hash(*seed));
    }

    /// Builds an index with room for at least half as many entries again, under a new seed.
    fn rebuild_index(&mut self) {
        let mixed = if self.has_secret { 1 } else { usize::MAX };
        self.seed =
            self.entries.iter().take(mixed).fold(self.seed, |seed, (key, _)| seed.wrapping_add(key.hash(self.seed)));
        let len = self.entries.len();
        self.index = HashTable::with_capacity(len as usize * 3 / 2);
        // The maps of all shards fill equally fast, and must not all stall at the same time.
        let capacity = self.index.capacity();
        self.limit = capacity - capacity / 1_024 * usize::from(self.seed.to_le_bytes()[0]);
        for at in 0..len {
            self.index_entry(at, self.entries.get(at).0.hash(self.seed));
        }
    }
}

impl<K: Key, V: PartialEq> PartialEq for SeededMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.sorted().eq(other.sorted())
    }
}

/// A list in blocks of [`BLOCK`] elements. Only the last block may be shorter, and none is empty.
#[derive(Clone, Debug)]
struct Blocks<T>(Vec<Vec<T>>);

impl<T> Blocks<T> {
    fn len(&self) -> u32 {
        let len = self.0.last().map_or(0, |last| (self.0.len() - 1) * BLOCK + last.len());
        u32::try_from(len).expect("memory ends long before")
    }

    fn get(&self, at: u32) -> &T {
        &self.0[at as usize / BLOCK][at as usize % BLOCK]
    }

    fn get_mut(&mut self, at: u32) -> &mut T {
        &mut self.0[at as usize / BLOCK][at as usize % BLOCK]
    }

    fn iter(&self) -> impl Iterator<Item = &T> {
        self.0.iter().flatten()
    }

    /// Returns the element's position.
    fn push(&mut self, element: T) -> u32 {
        let at = self.len();
        if let Some(last) = self.0.last_mut().filter(|last| last.len() < BLOCK) {
            last.push(element);
        } else {
            // A node may have thousands of maps with only a few entries.
            let mut block = Vec::with_capacity(if at == 0 { 1 } else { BLOCK });
            block.push(element);
            self.0.push(block);
        }
        at
    }

    /// Removes the element at `at`. The last one takes its place.
    fn swap_remove(&mut self, at: u32) -> Option<T> {
        let last = self.0.last_mut()?.pop()?;
        self.0.pop_if(|block| block.is_empty());
        Some(if at < self.len() { std::mem::replace(self.get_mut(at), last) } else { last })
    }
}

impl<K: Key, V> Blocks<(K, V)> {
    fn into_sorted(self) -> Vec<(K, V)> {
        let mut entries: Vec<_> = self.0.into_iter().flatten().collect();
        entries.sort_unstable_by_key(|&(key, _)| key);
        entries
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn it_agrees_with_a_b_tree_while_it_grows_and_shrinks_under_any_seed() {
        for secret in [0, 7] {
            let (mut map, mut model) = (SeededMap::default(), BTreeMap::new());
            for step in 0..40_000_u128 {
                let (key, dice) = (u128::from(step.hash(1) % 2_000), step.hash(2) % 100);
                // Phases that mostly insert alternate with phases that only remove.
                if step / 10_000 % 2 == 0 && dice < 20 {
                    assert_eq!(map.insert(key, step), model.insert(key, step));
                } else if step / 10_000 % 2 == 0 && dice < 80 {
                    *map.get_or_insert_with(key, || 0) += step;
                    *model.entry(key).or_insert(0) += step;
                } else {
                    assert_eq!(map.take(&key), model.remove(&key));
                }
                assert_eq!((map.len(), map.get(&key)), (model.len(), model.get(&key)));
                if step % 1_500 == 0 {
                    map.reseed(secret);
                    let moved = map.split_off(|key| key % 97 == 0);
                    assert!(moved.into_sorted().into_iter().eq(model.extract_if(.., |key, _| key % 97 == 0)));
                    assert!(map.sorted().eq(&model) && model.iter().all(|(key, value)| map.get(key) == Some(value)));
                }
            }
            assert!(map.heap_bytes(|_| 0) < 2_000, "the memory of removed entries is returned");
            assert!(map.into_sorted().into_iter().eq(model));
        }
    }
}
