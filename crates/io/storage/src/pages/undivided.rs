//! The pages of a split that have yet to be divided between its two shards.
//!
//! A split moves the parent to its other generation, which is empty. The old generation is *undivided*: no delta changes it, and its pages
//! leave it step by step. So the commit of a split takes the same time for a shard of any size.
//!
//! Meanwhile, both shards read through to the undivided pages. A snapshot waits for the last step. A second split, a
//! merge or a departure takes all remaining steps at once.
//!
//! Invariant: a page is either undivided or in its shard's own generation. A write first divides the page that it replaces.

use super::split::{KeyedPage, SplitRules};
use super::tables::{PageTable, checksummed, full_key, key_range, verified};
use bytes::Bytes;
use placement::ShardId;
use redb::{ReadTransaction, ReadableTable, TableDefinition, WriteTransaction};

/// The undivided generation, the child, and the rule.
type Record = (u8, Option<u32>, &'static [u8]);

const SPLITS: TableDefinition<'_, u32, Record> = TableDefinition::new("splits");

/// A step divides this many bytes. Each page also counts for the work of moving an entry of the B-tree.
const STEP_BYTES: usize = 2 << 20;
const BYTES_PER_PAGE: usize = 1 << 10;

/// A page as the table has it: the full key, and the value with its checksum.
pub(super) type Entry = (Vec<u8>, Vec<u8>);

/// What the parent and the child get of a page.
pub(super) type Divide<'a> = &'a dyn Fn(&Bytes, &Bytes) -> [Option<KeyedPage>; 2];

/// The generation that a split divides.
#[derive(Clone, Copy, Debug)]
pub(super) struct Undivided {
    pub parent: ShardId,
    pub generation: u8,
    /// `None` if this node takes no pages for the child.
    pub child: Option<ShardId>,
}

impl Undivided {
    /// Divides the next pages. Returns whether any are left.
    pub fn step(self, pages: &mut PageTable<'_>, divide: Divide<'_>) -> Result<bool, redb::Error> {
        let (first, end) = key_range(self.parent, self.generation);
        let (mut entries, mut bytes) = (Vec::new(), 0);
        for entry in pages.range(first.as_slice()..end.as_slice())? {
            let (key, value) = entry?;
            entries.push((key.value().to_vec(), value.value().to_vec()));
            bytes += value.value().len() + BYTES_PER_PAGE;
            if bytes >= STEP_BYTES {
                break;
            }
        }

        self.move_out(pages, &entries, divide)?;
        Ok(bytes >= STEP_BYTES)
    }

    /// Leaves the remaining pages to later transactions.
    pub fn defer(
        self,
        transaction: &WriteTransaction,
        rule: &[u8],
        rules: SplitRules,
    ) -> Result<PendingSplit, redb::Error> {
        transaction.open_table(SPLITS)?.insert(self.parent.0, (self.generation, self.child.map(|it| it.0), rule))?;
        Ok(PendingSplit { source: self, rule: rule.to_vec(), rules })
    }

    fn move_out(self, pages: &mut PageTable<'_>, entries: &[Entry], divide: Divide<'_>) -> Result<(), redb::Error> {
        for (key, value) in entries {
            pages.remove(key.as_slice())?;
            for (key, value) in self.successors(key, value, divide) {
                pages.insert(key.as_slice(), value.as_slice())?;
            }
        }
        Ok(())
    }

    /// The entries that replace an undivided one.
    fn successors(self, key: &[u8], value: &[u8], divide: Divide<'_>) -> Vec<Entry> {
        let short = Bytes::copy_from_slice(key.get(5..).unwrap_or_default());
        let homes = [(self.parent, 1 - self.generation)].into_iter().chain(self.child.map(|child| (child, 0)));
        let Some(page) = verified(key, value) else {
            // A damaged page keeps a wrong checksum, and both shards report it when they read their checkpoints.
            return homes.map(|(shard, generation)| (full_key(shard, generation, &short), value.to_vec())).collect();
        };

        let entry = |((shard, generation), half): (_, Option<KeyedPage>)| {
            let (key, page) = half?;
            let key = full_key(shard, generation, &key);
            let value = checksummed(&key, &[&page]);
            Some((key, value))
        };
        homes.zip(divide(&short, &Bytes::copy_from_slice(page))).filter_map(entry).collect()
    }
}

/// A split that has undivided pages after its commit.
#[derive(Debug)]
pub(super) struct PendingSplit {
    source: Undivided,
    rule: Vec<u8>,
    rules: SplitRules,
}

impl PendingSplit {
    /// All of them; `None` if there is one, and no `rules` to go on with.
    pub fn list(transaction: &ReadTransaction, rules: Option<SplitRules>) -> Result<Option<Vec<Self>>, redb::Error> {
        let table = match transaction.open_table(SPLITS) {
            Err(redb::TableError::TableDoesNotExist(_)) => return Ok(Some(Vec::new())),
            table => table?,
        };

        let mut found = Vec::new();
        for entry in table.iter()? {
            let ((parent, record), Some(rules)) = (entry?, rules) else { return Ok(None) };
            let (generation, child, rule) = record.value();
            let source =
                Undivided { parent: ShardId(parent.value()), generation: generation.min(1), child: child.map(ShardId) };
            found.push(Self { source, rule: rule.to_vec(), rules });
        }
        Ok(Some(found))
    }

    pub fn concerns(&self, shard: ShardId) -> bool {
        self.source.parent == shard || self.source.child == Some(shard)
    }

    /// Divides the next pages, and ends the split after the last.
    pub fn step(&self, transaction: &WriteTransaction, pages: &mut PageTable<'_>) -> Result<(), redb::Error> {
        if !self.source.step(pages, &self.divide())? {
            transaction.open_table(SPLITS)?.remove(self.source.parent.0)?;
        }
        Ok(())
    }

    /// Divides the pages from which one with `key` may come.
    pub fn divide_sources_of(&self, pages: &mut PageTable<'_>, key: &[u8]) -> Result<(), redb::Error> {
        let sources = self.sources_of(pages, key)?;
        self.source.move_out(pages, &sources, &self.divide())
    }

    /// The value that the `full` key will get, if its page is undivided.
    pub fn find(
        &self,
        pages: &impl ReadableTable<&'static [u8], &'static [u8]>,
        full: &[u8],
    ) -> Result<Option<Vec<u8>>, redb::Error> {
        for (key, value) in self.sources_of(pages, full.get(5..).unwrap_or_default())? {
            if verified(&key, &value).is_none() {
                // The caller reports the damage.
                return Ok(Some(value));
            }
            let mut successors = self.source.successors(&key, &value, &self.divide()).into_iter();
            if let Some((_, value)) = successors.find(|(key, _)| key == full) {
                return Ok(Some(value));
            }
        }
        Ok(None)
    }

    /// Passes the entries that `shard` has yet to get to `visit`.
    pub fn for_each_of(
        &self,
        shard: ShardId,
        pages: &impl ReadableTable<&'static [u8], &'static [u8]>,
        mut visit: impl FnMut(&[u8], &[u8]),
    ) -> Result<(), redb::Error> {
        let (first, end) = key_range(self.source.parent, self.source.generation);
        for entry in pages.range(first.as_slice()..end.as_slice())? {
            let (key, value) = entry?;
            for (key, value) in self.source.successors(key.value(), value.value(), &self.divide()) {
                if key.starts_with(&shard.0.to_be_bytes()) {
                    visit(&key, &value);
                }
            }
        }
        Ok(())
    }

    fn sources_of(
        &self,
        pages: &impl ReadableTable<&'static [u8], &'static [u8]>,
        key: &[u8],
    ) -> Result<Vec<Entry>, redb::Error> {
        let stem = (self.rules.stem)(key);
        let first = full_key(self.source.parent, self.source.generation, stem.unwrap_or(key));
        if stem.is_none() {
            let value = pages.get(first.as_slice())?.map(|value| value.value().to_vec());
            return Ok(value.map(|value| (first, value)).into_iter().collect());
        }

        let mut sources = Vec::new();
        for entry in pages.range(first.as_slice()..)? {
            let (key, value) = entry?;
            if !key.value().starts_with(&first) {
                break;
            }
            sources.push((key.value().to_vec(), value.value().to_vec()));
        }
        Ok(sources)
    }

    fn divide(&self) -> impl Fn(&Bytes, &Bytes) -> [Option<KeyedPage>; 2] {
        |key, page| (self.rules.divide)(&self.rule, key, page)
    }
}
