//! Adds generations to the keys of a `slab`: indices are reused, but a stale key finds nothing.

/// The index and generation of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Key {
    pub index: u32,
    pub generation: u32,
}

#[derive(Debug)]
pub(crate) struct Slab<T> {
    entries: slab::Slab<(Key, T)>,
    /// The number of insertions.
    generation: u32,
}

impl<T> Slab<T> {
    pub fn new() -> Self {
        Self { entries: slab::Slab::new(), generation: 0 }
    }

    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// The key that the next value will get.
    #[inline]
    pub fn next_key(&self) -> Key {
        let index = u32::try_from(self.entries.vacant_key()).expect("the caller bounds how many there are");
        Key { index, generation: self.generation }
    }

    #[inline]
    pub fn insert(&mut self, value: T) -> Key {
        let key = self.next_key();
        self.entries.insert((key, value));
        self.generation = self.generation.wrapping_add(1);
        key
    }

    pub fn remove(&mut self, key: Key) -> Option<T> {
        self.get(key)?;
        Some(self.entries.remove(key.index as usize).1)
    }

    pub fn get(&self, key: Key) -> Option<&T> {
        self.at(key.index).filter(|(current, _)| *current == key).map(|(_, value)| value)
    }

    pub fn get_mut(&mut self, key: Key) -> Option<&mut T> {
        self.at_mut(key.index).filter(|(current, _)| *current == key).map(|(_, value)| value)
    }

    /// The value that is at `index` now.
    pub fn at(&self, index: u32) -> Option<(Key, &T)> {
        self.entries.get(index as usize).map(|(key, value)| (*key, value))
    }

    pub fn at_mut(&mut self, index: u32) -> Option<(Key, &mut T)> {
        self.entries.get_mut(index as usize).map(|(key, value)| (*key, value))
    }

    /// All values, ordered by index.
    pub fn iter(&self) -> impl Iterator<Item = (Key, &T)> {
        self.entries.iter().map(|(_, (key, value))| (*key, value))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_key_finds_nothing_where_something_new_lives() {
        let mut slab = Slab::new();
        let next = slab.next_key();
        let old = slab.insert("mammoth");
        assert_eq!(old, next);
        assert_eq!(slab.remove(old), Some("mammoth"));
        let next = slab.next_key();
        let new = slab.insert("sloth");
        assert_eq!(new, next);
        assert_eq!(new.index, old.index);
        assert_eq!(slab.remove(old), None);
        assert_eq!((slab.get(old), slab.get(new), slab.len()), (None, Some(&"sloth"), 1));
    }
}
