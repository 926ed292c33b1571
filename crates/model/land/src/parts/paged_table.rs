//! A [table](super::table) whose rows are a cache of the store's pages. Not even the key of an evicted row stays in memory.
//!
//! Invariant: a row that is not [idle](PagedRow::is_idle) is resident. So the index, and a scan for unfinished work, are complete.

use super::MAX_SCANNED;
use super::clock_hand::ClockHand;
use super::dirty_set::DirtySet;
use super::key_filter::KeyFilter;
use super::table::{Index, Row};
use crate::page::{self, Checkpoint, PageError, PageKey};
use primitives::part::{Cut, PageWriter, Part, Size, btree_bytes};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::ops::Bound;
use world::FeatureLevel;
use xxhash_rust::xxh3::xxh3_64;

/// Below this level, the history's database must stay readable for version 0.4, whose layout cannot load a single row.
pub const ROWS_EVICTED_SINCE: FeatureLevel = FeatureLevel::FIFTH;

/// A prefix of a row's page has nothing of the row up to this length.
pub const FORMAT_BYTES: usize = 1;

/// A part that is a [`PagedTable`], or has one.
pub trait Paged {
    type Row: PagedRow;

    fn rows(&self) -> &PagedTable<Self::Row>;

    /// Only for loading and evicting rows: a change must go through the part.
    fn rows_mut(&mut self) -> &mut PagedTable<Self::Row>;
}

impl<R: PagedRow> Paged for PagedTable<R> {
    type Row = R;

    fn rows(&self) -> &PagedTable<R> {
        self
    }

    fn rows_mut(&mut self) -> &mut PagedTable<R> {
        self
    }
}

/// The declaration of a [`PagedTable`].
pub trait PagedRow: Row + Default {
    /// The first byte of the keys of the rows' pages.
    const TAG: u8;
    /// A prefix of a row's page up to this length leaves the row in the store. The part may index the row by it.
    const SUMMARY_BYTES: usize = FORMAT_BYTES;

    /// Whether only an input or a query that names the row can need it. The index ignores such a row.
    fn is_idle(&self) -> bool;

    /// What a restore needs of the row's page: all of it, or at most [`PagedRow::SUMMARY_BYTES`].
    fn needed_len(page: &[u8]) -> usize {
        if page::decode(page).is_ok_and(|row: Self| row.is_idle()) { 0 } else { page.len() }
    }
}

#[derive(Clone, Debug)]
struct Cached<R> {
    /// `None` if the row is known not to exist.
    row: Option<R>,
    bytes: usize,
    /// The reference bit of the clock algorithm.
    is_used: Cell<bool>,
}

impl<R> Cached<R> {
    fn absent_bytes(&self) -> usize {
        if self.row.is_none() { self.bytes } else { 0 }
    }
}

#[derive(Clone, Debug)]
pub struct PagedTable<R: Row> {
    resident: BTreeMap<R::Key, Cached<R>>,
    resident_bytes: usize,
    /// The part of them for rows that do not exist.
    absent_bytes: usize,
    /// Has the key of every row that is only in the store.
    stored: KeyFilter,
    index: R::Index,
    dirty: DirtySet<R::Key>,
    hand: ClockHand<R::Key>,
}

impl<R: Row> Default for PagedTable<R> {
    fn default() -> Self {
        Self {
            resident: BTreeMap::new(),
            resident_bytes: 0,
            absent_bytes: 0,
            stored: KeyFilter::default(),
            index: R::Index::default(),
            dirty: DirtySet::default(),
            hand: ClockHand::default(),
        }
    }
}

impl<R: PagedRow> PagedTable<R> {
    /// The row, if it exists. The table must not [lack](PagedTable::lacks) it.
    pub fn get(&self, key: &R::Key) -> Option<&R> {
        self.assert_loaded(key);
        self.peek(key)
    }

    /// The row, if it is resident. This suits a question to which an idle row has the same answer as none.
    pub fn peek(&self, key: &R::Key) -> Option<&R> {
        self.resident.get(key)?.row.as_ref()
    }

    pub fn resident(&self) -> impl Iterator<Item = (&R::Key, &R)> {
        self.resident_after(None)
    }

    /// The resident rows after the key `after`, in order.
    pub fn resident_after(&self, after: Option<R::Key>) -> impl Iterator<Item = (&R::Key, &R)> {
        let rows = self.resident.range((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
        rows.filter_map(|(key, cached)| Some((key, cached.row.as_ref()?)))
    }

    /// Whether a row may be only in the store.
    pub fn has_evicted(&self) -> bool {
        !self.stored.is_empty()
    }

    /// Whether the table has never had a row, as far as it knows.
    pub fn is_unused(&self) -> bool {
        self.resident_bytes == self.absent_bytes && self.stored.is_empty()
    }

    pub fn index(&self) -> &R::Index {
        &self.index
    }

    /// Changes a row, which is created if it does not exist.
    pub fn update<T>(&mut self, key: R::Key, change: impl FnOnce(&mut R) -> T) -> T {
        self.assert_loaded(&key);
        self.dirty.insert(key);
        self.change_cached(key, |row| change(row.get_or_insert_default()))
    }

    pub fn remove(&mut self, key: R::Key) {
        if self.get(&key).is_some() {
            self.dirty.insert(key);
            self.change_cached(key, |row| *row = None);
        }
    }

    fn assert_loaded(&self, key: &R::Key) {
        assert!(!self.lacks(key), "{:?} must be loaded before it is used", R::page_key(*key));
    }

    fn change_cached<T>(&mut self, key: R::Key, change: impl FnOnce(&mut Option<R>) -> T) -> T {
        let cached = self.resident.entry(key).or_insert(Cached { row: None, bytes: 0, is_used: Cell::new(true) });
        cached.row.iter().for_each(|row| self.index.remove(&key, row));
        self.resident_bytes -= cached.bytes;
        self.absent_bytes -= cached.absent_bytes();

        let result = change(&mut cached.row);

        cached.row.iter().for_each(|row| self.index.add(&key, row));
        cached.bytes = btree_bytes::<(R::Key, Cached<R>)>(1) + cached.row.as_ref().map_or(0, R::extra_bytes);
        self.resident_bytes += cached.bytes;
        self.absent_bytes += cached.absent_bytes();
        result
    }
}

/// The cache.
impl<R: PagedRow> PagedTable<R> {
    /// Whether the store must be asked for the row. Otherwise the row counts as used.
    pub fn lacks(&self, key: &R::Key) -> bool {
        // Until the first eviction, a command pays nothing for the cache.
        !self.stored.is_empty()
            && self.resident.get(key).inspect(|cached| cached.is_used.set(true)).is_none()
            && self.stored.may_contain(hash::<R>(*key))
    }

    /// Takes what the store has for `key`. A page that arrives twice or late changes nothing.
    pub fn load(&mut self, key: R::Key, page: Option<&[u8]>) -> Result<(), PageError> {
        if !self.resident.contains_key(&key) {
            let loaded = page.map(|page| R::from_page(key, page)).transpose()?;
            self.change_cached(key, |row| *row = loaded);
        }
        Ok(())
    }

    pub fn loaded(&self) -> usize {
        self.resident.len()
    }

    /// The bytes that eviction can free at this `level`.
    pub fn loaded_bytes(&self, level: FeatureLevel) -> usize {
        if level >= ROWS_EVICTED_SINCE { self.resident_bytes } else { self.absent_bytes }
    }

    /// Like [`Land::evict_cold`](crate::Land::evict_cold).
    pub fn evict_cold(&mut self, bytes: usize, level: FeatureLevel) -> usize {
        let target = self.resident_bytes.saturating_sub(bytes);
        let before = self.resident.len();

        for _ in 0..before.min(MAX_SCANNED) {
            if self.resident_bytes <= target {
                break;
            }
            let Some((key, cached)) = self.hand.advance(&self.resident) else { break };

            let must_stay = |row: &R| level < ROWS_EVICTED_SINCE || !row.is_idle();
            if cached.is_used.take() || self.dirty.contains(&key) || cached.row.as_ref().is_some_and(must_stay) {
                continue;
            }
            if cached.row.is_some() {
                self.stored.insert(hash::<R>(key));
            }
            self.resident_bytes -= cached.bytes;
            self.absent_bytes -= cached.absent_bytes();
            self.resident.remove(&key);
        }
        before - self.resident.len()
    }
}

fn hash<R: Row>(key: R::Key) -> u64 {
    xxh3_64(&R::page_key(key).to_bytes())
}

impl<R: PagedRow> Part<PageKey> for PagedTable<R> {
    fn restore(checkpoint: &Checkpoint<'_>) -> Result<Self, PageError> {
        let mut table = Self::default();
        for (key, needed) in checkpoint.pages(R::key_of) {
            if needed.len() <= R::SUMMARY_BYTES {
                table.stored.insert(hash::<R>(key));
            } else {
                table.load(key, Some(needed))?;
            }
        }
        Ok(table)
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        for key in std::mem::take(&mut self.dirty) {
            page::write(pages, R::page_key(key), self.peek(&key));
        }
    }

    fn size(&self) -> Size {
        Size { pages: self.resident.len(), bytes: self.resident_bytes + self.stored.bytes() }
    }

    fn split_off(&mut self, cut: Cut) -> Self {
        debug_assert!(self.dirty.is_empty(), "a checkpoint of the whole comes first");
        let mut child = Self { stored: self.stored.clone(), ..Self::default() };
        for (key, cached) in self.resident.extract_if(.., |key, _| R::moves(*key, cut)) {
            cached.row.iter().for_each(|row| self.index.remove(&key, row));
            self.resident_bytes -= cached.bytes;
            self.absent_bytes -= cached.absent_bytes();
            child.change_cached(key, |row| *row = cached.row);
        }
        child
    }

    fn absorb(&mut self, other: Self) {
        for (key, cached) in other.resident {
            self.change_cached(key, |row| *row = cached.row);
        }
        self.stored.absorb(other.stored);
        self.dirty.extend(other.dirty);
    }
}
