//! The keys of the pages that have changed since the last checkpoint.

use std::collections::{BTreeSet, btree_set};

#[derive(Clone, Debug)]
pub struct DirtySet<K> {
    keys: BTreeSet<K>,
    /// A member of `keys`. Successive commands often change the same page, and then skip the search.
    latest: Option<K>,
}

impl<K> Default for DirtySet<K> {
    fn default() -> Self {
        Self { keys: BTreeSet::new(), latest: None }
    }
}

impl<K: Copy + Ord> DirtySet<K> {
    #[inline]
    pub fn insert(&mut self, key: K) {
        if self.latest.replace(key) != Some(key) {
            self.keys.insert(key);
        }
    }

    pub fn remove(&mut self, key: &K) {
        self.latest = None;
        self.keys.remove(key);
    }

    pub fn contains(&self, key: &K) -> bool {
        self.keys.contains(key)
    }

    pub fn iter(&self) -> impl Iterator<Item = &K> {
        self.keys.iter()
    }

    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }
}

impl<K: Ord> Extend<K> for DirtySet<K> {
    fn extend<I: IntoIterator<Item = K>>(&mut self, keys: I) {
        self.keys.extend(keys);
    }
}

impl<K> IntoIterator for DirtySet<K> {
    type Item = K;
    type IntoIter = btree_set::IntoIter<K>;

    fn into_iter(self) -> Self::IntoIter {
        self.keys.into_iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_key_is_inserted_again_after_its_removal() {
        let mut dirty = DirtySet::default();
        for key in [2, 2, 1] {
            dirty.insert(key);
        }
        dirty.remove(&1);
        assert!(!dirty.contains(&1));

        dirty.insert(1);
        assert!(dirty.into_iter().eq([1, 2]));
    }
}
