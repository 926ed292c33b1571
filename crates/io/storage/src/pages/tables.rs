//! The pages as redb tables, and the operations that each run in one transaction.
//!
//! | table | key | value |
//! |---|---|---|
//! | `meta` | `format`, `identity` | 4 bytes; cluster, incarnation and node |
//! | `heads` | shard | xxh3, slot, generation, head |
//! | `pages` | shard (4 bytes, big-endian), generation, key | xxh3, page |
//! | `staged` | shard | slot of a checkpoint that is being received from another node |
//! | `members` | shard | 0 (left) or 1 (joined), and the number of the configuration |
//! | `merged` | shard | the first and the last slot at which the log of a merged shard can only hold chosen values |
//! | `splits` | parent shard | the generation with its [undivided](super::undivided) pages, the child, and the rule; from feature level 5 |
//!
//! The first merge creates `merged`. Versions up to 0.4 never open it, and nothing but archivers depends on it.
//!
//! A shard's pages have one of two generations. A checkpoint from another node is gathered in the unused generation,
//! and becomes the shard's own when its head is changed.
//!
//! Each value carries a checksum of itself and its key. Commits also save redb's allocator state, so that no repair is
//! needed after a crash.

use super::split::SplitRules;
use super::undivided::{PendingSplit, Undivided};
use super::{CheckpointDelta, CheckpointPart, PageSplit, PagesError, ends_at};
use crate::MergedLogs;
use bytes::Bytes;
use paxos::Slot;
use placement::{Membership, ShardId};
use redb::{Database, Durability, ReadTransaction, ReadableDatabase, ReadableTable, TableDefinition, WriteTransaction};
use std::cell::Cell;
use std::ops::Bound;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

pub(super) const META: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("meta");
pub(super) const HEADS: TableDefinition<'_, u32, &[u8]> = TableDefinition::new("heads");
pub(super) const PAGES: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("pages");
pub(super) const STAGED: TableDefinition<'_, u32, u64> = TableDefinition::new("staged");
pub(super) const MEMBERS: TableDefinition<'_, u32, (u8, u64)> = TableDefinition::new("members");
pub(super) const MERGED: TableDefinition<'_, u32, (u64, u64)> = TableDefinition::new("merged");
/// The version of the layout described above.
pub(super) const FORMAT: u32 = 3;
/// How many pages a merge holds in memory at a time.
const PAGES_PER_STEP: usize = 256;

pub(super) type PageTable<'a> = redb::Table<'a, &'static [u8], &'static [u8]>;

/// A checkpoint's head as it is stored.
pub(super) struct Head {
    pub slot: Slot,
    pub generation: u8,
    /// The slot of the last checkpoint that came from another node, on which this one builds.
    pub base: Slot,
    pub rest: Bytes,
}

impl Head {
    pub fn read(shard: ShardId, stored: &[u8]) -> Option<Self> {
        let (slot, rest) = verified(&shard.0.to_be_bytes(), stored)?.split_first_chunk::<8>()?;
        let (&generation, rest) = rest.split_first()?;
        let (base, head) = rest.split_first_chunk::<8>()?;
        let [slot, base] = [slot, base].map(|slot| Slot(u64::from_le_bytes(*slot)));
        Some(Self { slot, generation, base, rest: Bytes::copy_from_slice(head) })
    }

    pub fn checksummed(&self, shard: ShardId) -> Vec<u8> {
        let (slot, base) = (self.slot.0.to_le_bytes(), self.base.0.to_le_bytes());
        checksummed(&shard.0.to_be_bytes(), &[&slot, &[self.generation], &base, &self.rest])
    }
}

/// A checkpoint as it was at one moment, unaffected by later commits.
pub(super) struct PinnedCheckpoint {
    pub shard: ShardId,
    pub slot: Slot,
    pub head: Bytes,
    pub generation: u8,
    pub transaction: ReadTransaction,
}

impl PinnedCheckpoint {
    /// See [`super::Pages::part`]; `None` if a page is damaged.
    pub fn part(&self, after: Option<&[u8]>, max_bytes: usize) -> Result<Option<CheckpointPart>, redb::Error> {
        let (first, end) = key_range(self.shard, self.generation);
        let from = after.map(|key| full_key(self.shard, self.generation, key));
        let from = from.as_ref().map_or(Bound::Included(first.as_slice()), |from| Bound::Excluded(from.as_slice()));
        let table = self.transaction.open_table(PAGES)?;
        let (mut pages, mut bytes) = (Vec::new(), 0);
        for entry in table.range::<&[u8]>((from, Bound::Excluded(end.as_slice())))? {
            let (key, value) = entry?;
            let Some(page) = verified(key.value(), value.value()) else { return Ok(None) };
            let size = key.value().len() + page.len();
            if !pages.is_empty() && bytes + size > max_bytes {
                return Ok(Some(CheckpointPart { head: self.head.clone(), pages, last: false }));
            }
            bytes += size;
            let key = Bytes::copy_from_slice(key.value().get(5..).unwrap_or_default());
            pages.push((key, Bytes::copy_from_slice(page)));
        }
        Ok(Some(CheckpointPart { head: self.head.clone(), pages, last: true }))
    }
}

/// Commits the deltas, or returns why they are refused.
pub(super) fn commit(
    database: &Database,
    deltas: &[CheckpointDelta],
    splits: &[PendingSplit],
) -> Result<Option<PagesError>, redb::Error> {
    let mut transaction = database.begin_write()?;
    transaction.set_quick_repair(true);
    for split in splits {
        let mut pages = transaction.open_table(PAGES)?;
        for (key, _) in deltas.iter().filter(|delta| split.concerns(delta.shard)).flat_map(|delta| &delta.pages) {
            split.divide_sources_of(&mut pages, key)?;
        }
    }

    if let Some(refusal) = write(&transaction, deltas)? {
        return Ok(Some(refusal));
    }
    transaction.commit()?;
    Ok(None)
}

/// Writes the deltas, or returns why they are refused.
fn write(transaction: &WriteTransaction, deltas: &[CheckpointDelta]) -> Result<Option<PagesError>, redb::Error> {
    let mut heads = transaction.open_table(HEADS)?;
    let mut pages = transaction.open_table(PAGES)?;
    let mut staged = transaction.open_table(STAGED)?;
    for delta in deltas {
        let shard = delta.shard;
        let stored = heads.get(shard.0)?.and_then(|head| Head::read(shard, head.value()));
        let is_ahead = |stored: &Slot| *stored > delta.slot && !ends_at(deltas, shard, *stored);
        if let Some(stored) = stored.as_ref().map(|head| head.slot).filter(is_ahead) {
            return Ok(Some(PagesError::Backwards { shard, stored, offered: delta.slot }));
        }
        let (generation, base) = stored.map_or((0, Slot::ZERO), |head| (head.generation, head.base));
        let head = Head { slot: delta.slot, generation, base, rest: delta.head.clone() };
        heads.insert(shard.0, head.checksummed(shard).as_slice())?;
        let superseded = staged.get(shard.0)?.is_some_and(|slot| slot.value() <= delta.slot.0);
        if superseded {
            staged.remove(shard.0)?;
            clear(&mut pages, shard, 1 - generation.min(1))?;
        }
        for (key, value) in &delta.pages {
            let key = full_key(shard, generation, key);
            match value {
                Some(value) => pages.insert(key.as_slice(), checksummed(&key, &[value]).as_slice())?,
                None => pages.remove(key.as_slice())?,
            };
        }
    }
    Ok(None)
}

/// See [`super::Pages::split`]. Sets `created` before the commit, since a commit that fails may be durable.
pub(super) fn split(
    database: &Database,
    delta: &CheckpointDelta,
    child: &CheckpointDelta,
    number: u64,
    (share, rules): (PageSplit<'_>, Option<SplitRules>),
    created: &Cell<bool>,
) -> Result<Option<PagesError>, redb::Error> {
    let mut transaction = database.begin_write()?;
    transaction.set_quick_repair(true);
    // The caller has finished earlier splits, so a pending one is this commit, which was durable although it failed.
    if PendingSplit::list(&database.begin_read()?, rules)?.iter().flatten().any(|split| split.concerns(delta.shard)) {
        transaction.commit()?;
        return Ok(None);
    }
    if let Some(refusal) = write(&transaction, std::slice::from_ref(delta))? {
        return Ok(Some(refusal));
    }

    let source = begin_generations(&transaction, delta.shard, child, number)?;
    created.set(created.get() || source.child.is_some());
    {
        // A repeat creates no child. It has written pages whose parts are stored already, so no read may see it half done.
        let rule = share.rule.filter(|_| source.child.is_some());
        let (mut pages, mut pending) = (transaction.open_table(PAGES)?, None);
        while pending.is_none() && source.step(&mut pages, &|key, page| share.divide(key, page))? {
            pending = rule.zip(rules).map(|(rule, rules)| source.defer(&transaction, rule, rules)).transpose()?;
        }

        for (key, page) in child.pages.iter().filter(|_| source.child.is_some()) {
            let Some(page) = page else { continue };
            if let Some(split) = &pending {
                split.divide_sources_of(&mut pages, key)?;
            }
            let key = full_key(child.shard, 0, key);
            pages.insert(key.as_slice(), checksummed(&key, &[page]).as_slice())?;
        }
    }
    transaction.commit()?;
    Ok(None)
}

/// Gives `parent` an empty generation, and the child too unless this node has a record of it.
fn begin_generations(
    transaction: &WriteTransaction,
    parent: ShardId,
    child: &CheckpointDelta,
    number: u64,
) -> Result<Undivided, redb::Error> {
    let (mut heads, mut members) = (transaction.open_table(HEADS)?, transaction.open_table(MEMBERS)?);
    let (mut pages, mut staged) = (transaction.open_table(PAGES)?, transaction.open_table(STAGED)?);

    let generation = other_generation(parent, &heads)?;
    let head = heads.get(parent.0)?.and_then(|head| Head::read(parent, head.value()));
    let head = Head { generation, ..head.expect("this transaction has written it") };
    heads.insert(parent.0, head.checksummed(parent).as_slice())?;
    staged.remove(parent.0)?;
    clear(&mut pages, parent, generation)?;

    let creates = heads.get(child.shard.0)?.is_none() && members.get(child.shard.0)?.is_none();
    if creates {
        let head = Head { slot: child.slot, generation: 0, base: child.slot, rest: child.head.clone() };
        heads.insert(child.shard.0, head.checksummed(child.shard).as_slice())?;
        members.insert(child.shard.0, encode_membership(Membership::Joined(number)))?;
        staged.remove(child.shard.0)?;
        clear(&mut pages, child.shard, 1)?;
    }
    Ok(Undivided { parent, generation: 1 - generation, child: creates.then_some(child.shard) })
}

/// See [`super::Pages::advance_splits`].
pub(super) fn advance(database: &Database, split: &PendingSplit) -> Result<(), redb::Error> {
    let mut transaction = database.begin_write()?;
    transaction.set_quick_repair(true);
    split.step(&transaction, &mut transaction.open_table(PAGES)?)?;
    Ok(transaction.commit()?)
}

/// See [`super::Pages::merge`].
pub(super) fn merge(
    database: &Database,
    delta: &CheckpointDelta,
    child: &CheckpointDelta,
    goes: &dyn Fn(&[u8]) -> bool,
) -> Result<Option<PagesError>, redb::Error> {
    let mut transaction = database.begin_write()?;
    transaction.set_quick_repair(true);
    note_merged(&transaction, child)?;
    if let Some(refusal) = write(&transaction, std::slice::from_ref(child))? {
        return Ok(Some(refusal));
    }
    {
        let (mut heads, mut pages) = (transaction.open_table(HEADS)?, transaction.open_table(PAGES)?);
        let (theirs, ours) = (1 - other_generation(child.shard, &heads)?, 1 - other_generation(delta.shard, &heads)?);
        for_each_page(&mut pages, key_range(child.shard, theirs), |pages, (key, value)| {
            let short = key.get(5..).unwrap_or_default();
            let new = full_key(delta.shard, ours, short);
            if goes(short) && pages.get(new.as_slice())?.is_none() {
                let (key, page) = rekeyed((key, value), new);
                pages.insert(key.as_slice(), page.as_slice())?;
            }
            Ok(())
        })?;
        clear(&mut pages, child.shard, 0)?;
        clear(&mut pages, child.shard, 1)?;
        heads.remove(child.shard.0)?;
        transaction.open_table(STAGED)?.remove(child.shard.0)?;
        transaction.open_table(MEMBERS)?.insert(child.shard.0, encode_membership(Membership::ENDED))?;
    }
    if let Some(refusal) = write(&transaction, std::slice::from_ref(delta))? {
        return Ok(Some(refusal));
    }
    transaction.commit()?;
    Ok(None)
}

/// Keeps what the head of `child` says about its log. The retry of a merge that is durable finds no head, and changes nothing.
fn note_merged(transaction: &WriteTransaction, child: &CheckpointDelta) -> Result<(), redb::Error> {
    let heads = transaction.open_table(HEADS)?;
    if let Some(head) = heads.get(child.shard.0)?.and_then(|head| Head::read(child.shard, head.value())) {
        transaction.open_table(MERGED)?.insert(child.shard.0, (head.base.next().0, child.slot.0))?;
    }
    Ok(())
}

/// See [`super::Pages::merged`].
pub(super) fn merged(transaction: &ReadTransaction) -> Result<MergedLogs, redb::Error> {
    let table = match transaction.open_table(MERGED) {
        Err(redb::TableError::TableDoesNotExist(_)) => return Ok(MergedLogs::new()),
        table => table?,
    };

    let mut found = MergedLogs::new();
    for entry in table.iter()? {
        let (shard, slots) = entry?;
        let (first, last) = slots.value();
        found.insert(ShardId(shard.value()), Slot(first)..=Slot(last));
    }
    Ok(found)
}

/// Passes each key and value of a [range](key_range) to `visit`, which may change the table. A shard need not fit into memory.
fn for_each_page(
    pages: &mut PageTable<'_>,
    (first, end): ([u8; 5], [u8; 5]),
    mut visit: impl FnMut(&mut PageTable<'_>, (&[u8], &[u8])) -> Result<(), redb::Error>,
) -> Result<(), redb::Error> {
    let mut from = Bound::Included(first.to_vec());
    loop {
        let range = pages.range::<&[u8]>((from.as_ref().map(Vec::as_slice), Bound::Excluded(end.as_slice())))?;
        let copy = range
            .take(PAGES_PER_STEP)
            .map(|entry| entry.map(|(key, value)| (key.value().to_vec(), value.value().to_vec())));
        let mut step = copy.collect::<Result<Vec<_>, _>>()?;

        step.iter().try_for_each(|(key, value)| visit(pages, (key, value)))?;
        let Some((last, _)) = step.pop() else { return Ok(()) };
        from = Bound::Excluded(last);
    }
}

/// A membership as it is stored.
pub(super) fn encode_membership(membership: Membership) -> (u8, u64) {
    match membership {
        Membership::Left(number) => (0, number),
        Membership::Joined(number) => (1, number),
    }
}

/// Recomputes a page's checksum for a new key. A damaged page keeps its wrong checksum.
fn rekeyed((key, value): (&[u8], &[u8]), new: Vec<u8>) -> (Vec<u8>, Vec<u8>) {
    let page = verified(key, value).map_or_else(|| value.to_vec(), |page| checksummed(&new, &[page]));
    (new, page)
}

pub(super) fn stage(
    database: &Database,
    shard: ShardId,
    slot: Slot,
    after: Option<&[u8]>,
    pages: &[(Bytes, Bytes)],
    durable: bool,
) -> Result<bool, redb::Error> {
    let mut transaction = database.begin_write()?;
    if durable {
        transaction.set_quick_repair(true);
    } else {
        transaction.set_durability(Durability::None)?;
    }
    if is_installed(shard, slot, &transaction.open_table(HEADS)?)? {
        return Ok(true);
    }
    {
        let generation = other_generation(shard, &transaction.open_table(HEADS)?)?;
        let mut table = transaction.open_table(PAGES)?;
        let before = transaction.open_table(STAGED)?.insert(shard.0, slot.0)?.map(|slot| slot.value());
        if after.is_none() {
            clear(&mut table, shard, generation)?;
        } else {
            let (first, end) = key_range(shard, generation);
            let mut range =
                table.range::<&[u8]>((Bound::Included(first.as_slice()), Bound::Excluded(end.as_slice())))?;
            let last = range.next_back().transpose()?.map(|(key, _)| key.value().to_vec());
            let last = last.as_deref().and_then(|key| key.get(5..));
            if before != Some(slot.0) {
                return Ok(false);
            }
            if last != after {
                return Ok(pages.last().is_some_and(|(key, _)| last == Some(key)));
            }
        }
        for (key, value) in pages {
            let key = full_key(shard, generation, key);
            table.insert(key.as_slice(), checksummed(&key, &[value]).as_slice())?;
        }
    }
    transaction.commit()?;
    Ok(true)
}

pub(super) fn install(
    database: &Database,
    shard: ShardId,
    slot: Slot,
    head: &Bytes,
) -> Result<Option<PagesError>, redb::Error> {
    let mut transaction = database.begin_write()?;
    transaction.set_quick_repair(true);
    {
        let mut heads = transaction.open_table(HEADS)?;
        let stored = heads.get(shard.0)?.and_then(|head| Head::read(shard, head.value()));
        if let Some(stored) = stored.map(|head| head.slot).filter(|stored| *stored > slot) {
            return Ok(Some(PagesError::Backwards { shard, stored, offered: slot }));
        }
        if is_installed(shard, slot, &heads)? {
            return Ok(None);
        }
        let generation = other_generation(shard, &heads)?;
        let mut pages = transaction.open_table(PAGES)?;
        if transaction.open_table(STAGED)?.remove(shard.0)?.map(|slot| slot.value()) != Some(slot.0) {
            // Nothing was staged for this slot, so the checkpoint has no pages.
            clear(&mut pages, shard, generation)?;
        }
        let head = Head { slot, generation, base: slot, rest: head.clone() };
        heads.insert(shard.0, head.checksummed(shard).as_slice())?;
        clear(&mut pages, shard, 1 - generation)?;
    }
    transaction.commit()?;
    Ok(None)
}

/// Whether the checkpoint of `shard` is the one that was installed at `slot`.
fn is_installed(
    shard: ShardId,
    slot: Slot,
    heads: &impl ReadableTable<u32, &'static [u8]>,
) -> Result<bool, redb::Error> {
    let head = heads.get(shard.0)?.and_then(|head| Head::read(shard, head.value()));
    Ok(head.is_some_and(|head| head.slot == slot && head.base == slot))
}

/// The generation that the pages of `shard` do not use now.
pub(super) fn other_generation(
    shard: ShardId,
    heads: &impl ReadableTable<u32, &'static [u8]>,
) -> Result<u8, redb::Error> {
    let head = heads.get(shard.0)?.and_then(|head| Head::read(shard, head.value()));
    Ok(head.map_or(1, |head| 1 - head.generation.min(1)))
}

pub(super) fn clear(
    pages: &mut redb::Table<'_, &[u8], &[u8]>,
    shard: ShardId,
    generation: u8,
) -> Result<(), redb::Error> {
    let (first, end) = key_range(shard, generation);
    pages.retain_in::<&[u8], _>((Bound::Included(first.as_slice()), Bound::Excluded(end.as_slice())), |_, _| false)?;
    Ok(())
}

pub(super) fn full_key(shard: ShardId, generation: u8, key: &[u8]) -> Vec<u8> {
    [&shard.0.to_be_bytes()[..], &[generation], key].concat()
}

/// The key range of a shard's generation: from the first key up to, but not including, the second.
pub(super) fn key_range(shard: ShardId, generation: u8) -> ([u8; 5], [u8; 5]) {
    let [a, b, c, d] = shard.0.to_be_bytes();
    ([a, b, c, d, generation], [a, b, c, d, generation + 1])
}

/// Joins `parts` into one value and puts their checksum in front.
pub(super) fn checksummed(key: &[u8], parts: &[&[u8]]) -> Vec<u8> {
    let mut value = vec![0; 8];
    for part in parts {
        value.extend_from_slice(part);
    }
    let checksum = xxh3_64_with_seed(&value[8..], xxh3_64(key));
    value[..8].copy_from_slice(&checksum.to_le_bytes());
    value
}

/// The value behind the checksum; `None` if the checksum is wrong.
pub(super) fn verified<'a>(key: &[u8], value: &'a [u8]) -> Option<&'a [u8]> {
    let (checksum, value) = value.split_first_chunk::<8>()?;
    (xxh3_64_with_seed(value, xxh3_64(key)).to_le_bytes() == *checksum).then_some(value)
}
