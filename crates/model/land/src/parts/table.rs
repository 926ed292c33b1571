//! A part with one page for each row. It tracks changes and maintains the rows' index, so that no caller can forget either.

use super::dirty_set::DirtySet;
use crate::page;
use crate::page::{Checkpoint, PageError, PageFault, PageKey};
use primitives::part::{Cut, PageWriter, Part, Size, btree_bytes};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::ops::Bound;

/// The declaration of a [`Table`]: a row is the content of a page.
pub trait Row: Serialize + DeserializeOwned {
    type Key: Copy + Ord;
    /// What is derived from the rows, or `()`.
    type Index: Index<Self>;

    /// The key of the row's page. Its [bucket](PageKey::bucket) decides where the row goes in a split.
    fn page_key(key: Self::Key) -> PageKey;

    /// The inverse; `None` for a page of another kind.
    fn key_of(page: PageKey) -> Option<Self::Key>;

    /// Checks a row that was decoded from a page.
    fn check(&self) -> Result<(), PageFault> {
        Ok(())
    }

    /// The memory that the row has on the heap and in the index.
    fn extra_bytes(&self) -> usize;

    fn from_page(key: Self::Key, page: &[u8]) -> Result<Self, PageError> {
        let row = page::decode(page).and_then(|row: Self| row.check().map(|()| row));
        row.map_err(|fault| fault.at(Self::page_key(key)))
    }

    /// Whether the child shard gets the row.
    fn moves(key: Self::Key, cut: Cut) -> bool {
        Self::page_key(key).bucket(cut.seed).is_some_and(|bucket| cut.moves(bucket))
    }
}

/// Implements [`Row::page_key`] and its inverse from the variant of [`PageKey`], so that they cannot disagree.
macro_rules! keyed_by {
    ($variant:ident($key:ident)) => { keyed_by!($key => $variant($key)); };
    ($variant:ident $fields:tt) => { keyed_by!($fields => $variant $fields); };
    ($key:tt => $variant:ident $fields:tt) => {
        fn page_key($key: Self::Key) -> $crate::PageKey {
            $crate::PageKey::$variant $fields
        }

        fn key_of(page: $crate::PageKey) -> Option<Self::Key> {
            if let $crate::PageKey::$variant $fields = page { Some($key) } else { None }
        }
    };
}
pub(super) use keyed_by;

/// A secondary index or a sum. A row is removed from it before each change, and added again afterwards.
pub trait Index<R: Row>: Default {
    fn add(&mut self, key: &R::Key, row: &R);

    fn remove(&mut self, key: &R::Key, row: &R);
}

impl<R: Row> Index<R> for () {
    fn add(&mut self, _: &R::Key, _: &R) {}

    fn remove(&mut self, _: &R::Key, _: &R) {}
}

/// The declared index, and the sum of [`Row::extra_bytes`].
#[derive(Clone, Debug, Default)]
struct Derived<I> {
    declared: I,
    extra_bytes: usize,
}

impl<R: Row, I: Index<R>> Index<R> for Derived<I> {
    fn add(&mut self, key: &R::Key, row: &R) {
        self.declared.add(key, row);
        self.extra_bytes += row.extra_bytes();
    }

    fn remove(&mut self, key: &R::Key, row: &R) {
        self.declared.remove(key, row);
        self.extra_bytes = self.extra_bytes.saturating_sub(row.extra_bytes());
    }
}

#[derive(Clone, Debug)]
pub struct Table<R: Row> {
    rows: BTreeMap<R::Key, R>,
    index: Derived<R::Index>,
    dirty: DirtySet<R::Key>,
}

impl<R: Row> Default for Table<R> {
    fn default() -> Self {
        Self::of_stored(BTreeMap::new())
    }
}

impl<R: Row> Table<R> {
    fn of_stored(rows: BTreeMap<R::Key, R>) -> Self {
        let mut index = Derived::<R::Index>::default();
        for (key, row) in &rows {
            index.add(key, row);
        }
        Self { rows, index, dirty: DirtySet::default() }
    }

    pub fn len(&self) -> usize {
        self.rows.len()
    }

    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub fn get(&self, key: &R::Key) -> Option<&R> {
        self.rows.get(key)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&R::Key, &R)> {
        self.rows.iter()
    }

    /// The rows after the key `after`, in order.
    pub fn iter_after(&self, after: Option<R::Key>) -> impl Iterator<Item = (&R::Key, &R)> {
        self.rows.range((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded))
    }

    pub fn index(&self) -> &R::Index {
        &self.index.declared
    }

    /// Changes a row, which is created if it is missing.
    pub fn update<T>(&mut self, key: R::Key, change: impl FnOnce(&mut R) -> T) -> T
    where
        R: Default,
    {
        let row = self.rows.entry(key).and_modify(|row| self.index.remove(&key, row)).or_default();
        let result = change(row);

        self.index.add(&key, row);
        self.dirty.insert(key);
        result
    }

    /// Adds or replaces a row.
    pub fn insert(&mut self, key: R::Key, row: R) {
        let entry = self.rows.entry(key).and_modify(|former| self.index.remove(&key, former));
        self.index.add(&key, &row);
        entry.insert_entry(row);
        self.dirty.insert(key);
    }

    pub fn remove(&mut self, key: R::Key) {
        if let Some(row) = self.rows.remove(&key) {
            self.index.remove(&key, &row);
            self.dirty.insert(key);
        }
    }
}

impl<R: Row> Part<PageKey> for Table<R> {
    fn restore(checkpoint: &Checkpoint<'_>) -> Result<Self, PageError> {
        let rows = checkpoint.pages(R::key_of).map(|(key, page)| Ok((key, R::from_page(key, page)?)));
        rows.collect::<Result<_, _>>().map(Self::of_stored)
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        for key in std::mem::take(&mut self.dirty) {
            page::write(pages, R::page_key(key), self.rows.get(&key));
        }
    }

    fn size(&self) -> Size {
        Size { pages: self.rows.len(), bytes: btree_bytes::<(R::Key, R)>(self.rows.len()) + self.index.extra_bytes }
    }

    fn split_off(&mut self, cut: Cut) -> Self {
        debug_assert!(self.dirty.is_empty(), "a checkpoint of the whole comes first");
        let moved = self.rows.extract_if(.., |key, _| R::moves(*key, cut));
        Self::of_stored(moved.inspect(|(key, row)| self.index.remove(key, row)).collect())
    }

    fn absorb(&mut self, other: Self) {
        self.rows.extend(other.rows.into_iter().inspect(|(key, row)| self.index.add(key, row)));
        self.dirty.extend(other.dirty);
    }
}
