//! A world outside any node: the state of every shard, driven by the production state machine. Lazy pages stay in a scratch store until
//! a batch needs them, as in a node.

use crate::error::Error;
use crate::parallel::parallel_map;
use crate::world_store::{WorldStore, delta_of};
use bytes::Bytes;
use host::Workers;
use land::{Land, LazyPage, PageError, PageKey, WorldPart};
use paxos::{Configuration, Slot, Value};
use placement::{MergedShards, ShardId};
use shard::game::Game;
use shard::state::{RangeOperation, State};
use shard::{Batch, CheckpointDelta, FrozenShard, Item, RangeChange, Restored, StoredCheckpoint};
use std::collections::BTreeMap;
use std::fmt::{self, Display};
use storage::{MemoryPages, PageSplit};
use wire::peer::SnapshotPart;
use world::{Bucket, ChunkId, Document, FeatureLevel, FieldId, FieldView, PlayerName};

/// Pages are committed in transactions of about this size.
const COMMIT_BYTES: usize = 16 << 20;
/// Changed pages are written after this much log, or a quarter of the memory budget, so that their chunks can be evicted.
const CHECKPOINT_BYTES: usize = 64 << 20;
/// The workers encode the deltas of this many shards at a time.
const DELTAS_AT_ONCE: usize = 16;
/// A world is opened in this many reads, which bounds both the round trips to a database and the pages in transit.
const READS_PER_WORLD: usize = 64;
/// The most pages that are read from the store at a time.
const PAGES_PER_READ: usize = 1_024;

/// The shards of a world, each at its own slot. Together they cover every bucket once.
pub struct Replay {
    pages: Box<dyn WorldStore>,
    shards: BTreeMap<ShardId, Restored>,
    ended: MergedShards,
    /// The memory budget for chunks; `None` if only ranges and causes are tracked, and the game is left out.
    memory_bytes: Option<usize>,
    /// The shards that have changed since their last delta, each with the bytes of log that changed it; and the sum of those.
    changed: BTreeMap<ShardId, usize>,
    log_bytes: usize,
    uncommitted: Vec<storage::CheckpointDelta>,
    uncommitted_bytes: usize,
}

impl fmt::Debug for Replay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.shards().map(|(shard, slot, _)| (shard, slot))).finish()
    }
}

pub(crate) fn inconsistent(shard: ShardId, what: impl Display) -> Error {
    Error::Inconsistent(format!("shard {shard}: {what}"))
}

impl Replay {
    /// An empty world in the empty store `pages`, which keeps about `memory_bytes` of chunks in memory.
    pub fn new(pages: Box<dyn WorldStore>, memory_bytes: usize) -> Self {
        let (shards, ended, changed, uncommitted) = Default::default();
        Self {
            pages,
            shards,
            ended,
            memory_bytes: Some(memory_bytes),
            changed,
            log_bytes: 0,
            uncommitted,
            uncommitted_bytes: 0,
        }
    }

    /// A world that tracks only the shards' ranges and causes.
    pub(crate) fn skeleton() -> Self {
        Self { memory_bytes: None, ..Self::new(Box::new(MemoryPages::new()), 0) }
    }

    /// Each shard with its last slot and its state.
    pub fn shards(&self) -> impl Iterator<Item = (ShardId, Slot, &State)> {
        self.shards.iter().map(|(shard, restored)| (*shard, restored.slot, &restored.state))
    }

    /// The shards in the order of their buckets, each with its first and last bucket.
    pub fn ranges(&self) -> Vec<(ShardId, (Bucket, Bucket))> {
        let mut ranges: Vec<_> =
            self.shards().filter_map(|(shard, _, state)| Some((shard, state.genesis()?.buckets))).collect();
        ranges.sort_by_key(|(_, buckets)| *buckets);
        ranges
    }

    /// The land of each shard.
    pub fn lands(&self) -> Vec<&Land> {
        self.shards().filter_map(|(.., state)| state.game().map(Game::land)).collect()
    }

    /// The shards that were merged.
    pub fn ended(&self) -> &MergedShards {
        &self.ended
    }

    /// A field, with its shard and that shard's slot.
    pub fn field(&mut self, field: FieldId) -> Result<(ShardId, Slot, FieldView), Error> {
        let holds =
            |state: &State| state.genesis().is_some_and(|it| state.holds(Bucket::of_chunk(it.seed, field.chunk())));
        let holder = self.shards().find(|(.., state)| holds(state));
        let (shard, slot, _) = holder.ok_or_else(|| Error::Inconsistent(format!("no shard has the field {field}")))?;
        self.load_chunk(shard, field.chunk())?;
        let game = self.get_mut(shard)?.state.game().ok_or_else(|| inconsistent(shard, "it has no land"))?;
        Ok((shard, slot, game.land().field(field)))
    }

    /// Writes a checkpoint, and passes every player's documents and tombstones to `visit`, without keeping them in memory.
    pub fn for_each_player_document(&mut self, mut visit: impl FnMut(PlayerName, &Document)) -> Result<(), Error> {
        self.checkpoint()?;
        for shard in self.shards.keys().copied() {
            let pages = self.stored_pages(shard)?.filter(|page| matches!(page, LazyPage::Documents(_)));
            self.read_pages(shard, pages, |key, page| {
                if let LazyPage::Documents(player) = key {
                    land::documents_in_page(player, page)?.iter().for_each(|document| visit(player, document));
                }
                Ok(())
            })?;
        }
        Ok(())
    }

    pub(crate) fn get(&self, shard: ShardId) -> Option<&Restored> {
        self.shards.get(&shard)
    }

    /// A shard, for changes that no log item makes.
    pub(crate) fn get_mut(&mut self, shard: ShardId) -> Result<&mut Restored, Error> {
        self.changed.entry(shard).or_default();
        self.shards.get_mut(&shard).ok_or_else(|| inconsistent(shard, "it does not exist"))
    }

    /// All lands by bucket, for a reconciliation.
    pub(crate) fn parts(&mut self, is_recovered: impl Fn(ShardId) -> bool) -> Vec<WorldPart<'_>> {
        let mut parts = Vec::new();
        for (shard, state) in self.states_mut() {
            let (first, is_recovered) =
                (state.genesis().map_or(Bucket(0), |genesis| genesis.buckets.0), is_recovered(shard));
            parts.extend(state.game_mut().map(|game| WorldPart { land: game.land_mut(), first, is_recovered }));
        }
        parts.sort_by_key(|part| part.first);
        parts
    }

    pub(crate) fn states_mut(&mut self) -> impl Iterator<Item = (ShardId, &mut State)> {
        for shard in self.shards.keys() {
            self.changed.entry(*shard).or_default();
        }
        self.shards.iter_mut().map(|(shard, restored)| (*shard, &mut restored.state))
    }

    /// Adds pages to the checkpoint of a shard that is not open yet.
    pub(crate) fn write(&mut self, part: SnapshotPart) -> Result<(), Error> {
        self.queue(delta_of(part))
    }

    /// Restores every shard that the store has a checkpoint of.
    pub(crate) fn open_all(&mut self) -> Result<(), Error> {
        let shards = self.pages.shards()?;
        shards.chunks(shards.len() / READS_PER_WORLD + 1).try_for_each(|some| self.open_some(some))
    }

    /// The store, without what is not written yet.
    pub fn into_pages(self) -> Box<dyn WorldStore> {
        self.pages
    }

    /// Restores the state of a shard whose pages are all written.
    pub(crate) fn open(&mut self, shard: ShardId) -> Result<(), Error> {
        self.open_some(&[shard])
    }

    fn open_some(&mut self, shards: &[ShardId]) -> Result<(), Error> {
        self.commit()?;
        for (&shard, found) in shards.iter().zip(self.pages.load(shards)?) {
            let found = found.ok_or_else(|| inconsistent(shard, "it has no checkpoint"))?;
            shard::checkpoint::stored_level(&found.head).map_or(Ok(()), check_level)?;
            let stored =
                StoredCheckpoint { slot: found.slot, head: found.head, pages: found.pages, chunks: found.prefixes };
            let restored = Restored::new(&stored).map_err(|error| inconsistent(shard, error))?;
            self.ended.extend(restored.state.ended().shards());
            self.shards.insert(shard, restored);
        }
        Ok(())
    }

    /// Applies the value of the shard's next slot. If it merges in a shard that is not frozen here yet, nothing is applied, and that shard
    /// is returned with the slot of its freeze.
    pub(crate) fn apply(&mut self, shard: ShardId, value: &Value) -> Result<Option<(ShardId, Slot)>, Error> {
        let mut batch = decode(shard, self.get_mut(shard)?.slot, value)?;
        if let Some(batch) = batch.as_mut().filter(|_| self.memory_bytes.is_none()) {
            batch.items.retain(|item| item.input().is_none() && !matches!(item, Item::Order(_)));
        }
        if let Some(awaited) = batch.as_ref().and_then(|batch| self.awaited_merge(shard, batch)) {
            return Ok(Some(awaited));
        }

        batch.iter().try_for_each(|batch| self.load_pages_of(shard, batch))?;
        self.count_log(shard, value.len());
        apply_in_memory(shard, self.get_mut(shard)?, value, batch.as_ref());
        self.finish_slot(shard).map(|()| None)
    }

    /// Loads the pages that a batch needs.
    pub(crate) fn load_pages_of(&mut self, shard: ShardId, batch: &Batch) -> Result<(), Error> {
        let missing = self.get_mut(shard)?.state.missing(batch);
        self.load_missing(missing.into_iter().map(|page| (shard, page)).collect())
    }

    /// Loads pages of any shards, several with one read. They stay in memory until their shard's next checkpoint.
    pub(crate) fn load_missing(&mut self, mut missing: Vec<(ShardId, LazyPage)>) -> Result<(), Error> {
        missing.sort_unstable();
        missing.dedup();
        missing.chunks(PAGES_PER_READ).try_for_each(|wanted| self.load_pages(wanted))
    }

    /// Loads rows of paged tables, each into the shard that has it.
    pub(crate) fn load_rows(&mut self, rows: impl IntoIterator<Item = LazyPage>) -> Result<(), Error> {
        let Some(seed) = self.lands().first().map(|land| land.seed()) else { return Ok(()) };
        let ranges = self.ranges();
        let holder = |bucket| Some(ranges.get(ranges.partition_point(|(_, (_, last))| *last < bucket))?.0);
        self.load_missing(rows.into_iter().filter_map(|row| Some((holder(row.key().bucket(seed)?)?, row))).collect())
    }

    /// The rows that the pending errands need at both ends.
    pub(crate) fn rows_of_errands(&self) -> Vec<LazyPage> {
        let mut rows = Vec::new();
        for land in self.lands() {
            for errand in land.parts().activities.errands_after(None) {
                rows.extend(land.rows_for_errand(&errand));
                rows.extend([LazyPage::Documents(errand.id.player), land.timers().row_of(&errand.id.player)]);
            }
        }
        rows
    }

    /// The lazy pages in the shard's last checkpoint.
    pub(crate) fn stored_pages(&self, shard: ShardId) -> Result<impl Iterator<Item = LazyPage> + use<>, Error> {
        let stored = self.pages.load(&[shard])?.into_iter().flatten().flat_map(|found| found.prefixes);
        Ok(stored.filter_map(|(key, _)| LazyPage::of(PageKey::from_bytes(&key).ok()?)))
    }

    /// Passes pages of the shard's last checkpoint to `read`, without keeping them in memory.
    pub(crate) fn read_pages(
        &self,
        shard: ShardId,
        pages: impl Iterator<Item = LazyPage>,
        mut read: impl FnMut(LazyPage, &[u8]) -> Result<(), PageError>,
    ) -> Result<(), Error> {
        for wanted in pages.map(|page| (shard, page)).collect::<Vec<_>>().chunks(PAGES_PER_READ) {
            for (&(_, key), page) in wanted.iter().zip(self.pages.lazy_pages(wanted)?) {
                page.map_or(Ok(()), |page| read(key, &page)).map_err(|error| inconsistent(shard, error))?;
            }
        }
        Ok(())
    }

    /// Marks the shard as changed by this much log.
    pub(crate) fn count_log(&mut self, shard: ShardId, bytes: usize) {
        *self.changed.entry(shard).or_default() += bytes;
        self.log_bytes += bytes;
    }

    /// All shards, for [`apply_in_memory`]. The caller [counts](Replay::count_log) what it applies.
    pub(crate) fn lend(&mut self) -> impl Iterator<Item = (&ShardId, &mut Restored)> {
        self.shards.iter_mut()
    }

    /// Whether [`Replay::finish_slot`] will write a checkpoint.
    pub(crate) fn is_checkpoint_due(&self) -> bool {
        self.log_bytes >= CHECKPOINT_BYTES.max(self.memory_bytes.unwrap_or(0) / 4)
    }

    /// The second half of [`Replay::apply`]: the split, freeze or merge that is due, and a checkpoint if there is enough log.
    pub(crate) fn finish_slot(&mut self, shard: ShardId) -> Result<(), Error> {
        let slot = self.get_mut(shard)?.slot;
        match self.get_mut(shard)?.state.take_due() {
            None => {}
            Some(RangeOperation::Freeze) => self.get_mut(shard)?.state.freeze(slot),
            Some(RangeOperation::Split(first, configuration)) => _ = self.split(shard, slot, first, *configuration)?,
            Some(RangeOperation::Absorb(source)) => self.absorb(shard, slot, source)?,
        }
        if self.is_checkpoint_due() { self.checkpoint() } else { Ok(()) }
    }

    /// The shard that `batch` merges in and the slot of its freeze, unless it is frozen here.
    pub(crate) fn awaited_merge(&self, shard: ShardId, batch: &Batch) -> Option<(ShardId, Slot)> {
        let is_frozen = |source: &ShardId| self.get(*source).is_some_and(|source| source.state.frozen().is_some());
        let source = self.get(shard)?.state.merge_source(batch).filter(|source| !is_frozen(source))?;
        batch.items.iter().find_map(|item| match item {
            Item::Absorb(absorbed, at) if *absorbed == source => Some((source, *at)),
            _ => None,
        })
    }

    /// Brings a chunk into memory, unless it is there.
    pub(crate) fn load_chunk(&mut self, shard: ShardId, chunk: ChunkId) -> Result<(), Error> {
        self.load_pages(&[(shard, LazyPage::Chunk(chunk))])
    }

    fn load_pages(&mut self, wanted: &[(ShardId, LazyPage)]) -> Result<(), Error> {
        for (&(shard, key), page) in wanted.iter().zip(self.pages.lazy_pages(wanted)?) {
            self.get_mut(shard)?.state.load_page(key, page.as_deref()).map_err(|error| inconsistent(shard, error))?;
        }
        Ok(())
    }

    /// Splits off the buckets from `first` on. Returns the child.
    fn split(&mut self, shard: ShardId, slot: Slot, first: Bucket, members: Configuration) -> Result<ShardId, Error> {
        self.commit()?;
        let split = self.get_mut(shard)?.state.split(slot, first, members);
        let (child, mut delta) = split.ok_or_else(|| inconsistent(shard, "it is split before its genesis"))?;
        if let Some(RangeChange::Split(of_child)) = delta.range_change.take() {
            let (head, pages) = (of_child.head.clone(), of_child.pages.clone());
            let child_delta = storage::CheckpointDelta { shard: child.shard, slot, head, pages };
            let share = PageSplit {
                rule: None,
                homes: &|key| of_child.division.page_homes(key),
                cut: &|key, page| of_child.division.cut(key, page),
            };
            self.pages.split(&stored(shard, delta), &child_delta, child.number, share)?;
        }
        self.shards.insert(child.shard, child.restored);
        Ok(child.shard)
    }

    /// Drops the buckets from `first` on, because a later split has given them to a shard that survives.
    pub(crate) fn truncate(&mut self, shard: ShardId, first: Bucket, members: Configuration) -> Result<(), Error> {
        let slot = self.get_mut(shard)?.slot;
        let child = self.split(shard, slot, first, members)?;
        self.shards.remove(&child);
        self.pages.remove(child)
    }

    /// Merges `right` into `left`, without a log item.
    pub(crate) fn merge(&mut self, left: ShardId, right: ShardId) -> Result<(), Error> {
        let slot = self.get_mut(left)?.slot;
        self.absorb(left, slot, right)
    }

    /// Records that `child`, which began within the range of `shard`, was merged.
    pub(crate) fn end(&mut self, shard: ShardId, child: ShardId) -> Result<(), Error> {
        self.ended.add(child);
        self.get_mut(shard)?.state.note_ended(child);
        Ok(())
    }

    fn absorb(&mut self, shard: ShardId, slot: Slot, source: ShardId) -> Result<(), Error> {
        self.commit()?;
        let Restored { slot: last, mut state } =
            self.shards.remove(&source).ok_or_else(|| inconsistent(source, "it does not exist"))?;
        self.log_bytes -= self.changed.remove(&source).unwrap_or(0);
        self.ended.add(source);
        let frozen = FrozenShard { shard: source, delta: state.take_delta(last), state };
        let mut delta = self.get_mut(shard)?.state.absorb(slot, frozen);
        if let Some(RangeChange::Merged(_, last)) = delta.range_change.take() {
            self.pages.merge(&stored(shard, delta), &stored(source, *last), &shard::checkpoint::moves_in_merge)?;
        }
        Ok(())
    }

    /// Writes all changes to the store, and evicts the chunks that exceed the budget.
    pub(crate) fn checkpoint(&mut self) -> Result<(), Error> {
        let all: Vec<ShardId> = self.shards.keys().copied().collect();
        self.checkpoint_shards(&all, None)
    }

    /// Like [`Replay::checkpoint`], for some shards.
    pub(crate) fn checkpoint_shards(&mut self, shards: &[ShardId], workers: Option<&dyn Workers>) -> Result<(), Error> {
        for group in shards.chunks(if workers.is_some() { DELTAS_AT_ONCE } else { 1 }) {
            let changed: Vec<(ShardId, usize)> =
                group.iter().filter_map(|shard| self.changed.remove_entry(shard)).collect();
            let bytes: usize = changed.iter().map(|(_, bytes)| bytes).sum();
            self.log_bytes -= bytes;

            let mut lent: Vec<_> = changed.iter().filter_map(|(shard, _)| self.shards.remove_entry(shard)).collect();
            let encode = |(shard, it): &mut (ShardId, Restored)| stored(*shard, it.state.take_delta(it.slot));
            let deltas = parallel_map(workers, bytes, None, lent.iter_mut().collect(), encode);
            self.shards.extend(lent);
            deltas.into_iter().try_for_each(|delta| self.queue(delta))?;
        }
        self.commit()?;

        let share = self.memory_bytes.unwrap_or(0) / self.shards.len().max(1);
        for shard in shards {
            let Some(game) = self.shards.get_mut(shard).and_then(|restored| restored.state.game_mut()) else {
                continue;
            };
            // The first sweep only clears the pages' reference bits.
            for _ in 0..2 * game.land().loaded_pages().div_ceil(1_024) {
                game.evict_cold(game.loaded_bytes().saturating_sub(share));
            }
        }
        Ok(())
    }

    /// The part of the shard's last checkpoint that follows the part `before`; `None` after the last.
    pub(crate) fn part(
        &mut self,
        shard: ShardId,
        before: Option<&SnapshotPart>,
    ) -> Result<Option<SnapshotPart>, Error> {
        if before.is_some_and(|part| part.last) {
            return Ok(None);
        }
        self.pages.part(shard, before)?.map(Some).ok_or_else(|| inconsistent(shard, "it has no checkpoint"))
    }

    fn queue(&mut self, delta: storage::CheckpointDelta) -> Result<(), Error> {
        let pages = delta.pages.iter().map(|(key, page)| key.len() + page.as_ref().map_or(0, Bytes::len));
        self.uncommitted_bytes += delta.head.len() + pages.sum::<usize>();
        self.uncommitted.push(delta);
        if self.uncommitted_bytes >= COMMIT_BYTES { self.commit() } else { Ok(()) }
    }

    fn commit(&mut self) -> Result<(), Error> {
        self.uncommitted_bytes = 0;
        let deltas = std::mem::take(&mut self.uncommitted);
        if deltas.is_empty() { Ok(()) } else { self.pages.commit(&deltas) }
    }
}

/// The batch in a value that follows slot `after`, if it has one.
pub(crate) fn decode(shard: ShardId, after: Slot, value: &Value) -> Result<Option<Batch>, Error> {
    let Value::Command(bytes) = value else { return Ok(None) };
    let batch =
        Batch::decode(bytes).map_err(|error| inconsistent(shard, format_args!("after slot {after}: {error}")))?;
    for item in &batch.items {
        if let Item::Raise(level) = item {
            check_level(*level)?;
        }
    }
    Ok(Some(batch))
}

/// At a later level, even the items that this version can decode may have another effect.
pub(crate) fn check_level(level: FeatureLevel) -> Result<(), Error> {
    if level > FeatureLevel::NEWEST { Err(Error::LaterLevel(level)) } else { Ok(()) }
}

/// The first half of [`Replay::apply`], which touches nothing but the shard. `batch` is that of `value`, and its pages are loaded.
pub(crate) fn apply_in_memory(
    shard: ShardId,
    Restored { slot, state }: &mut Restored,
    value: &Value,
    batch: Option<&Batch>,
) {
    *slot = slot.next();
    if let Value::Reconfigure(next) = value {
        state.configure(*slot, next.clone());
    }
    if let Some(batch) = batch {
        state.apply_as(shard, *slot, batch);
    }
}

fn stored(shard: ShardId, CheckpointDelta { slot, head, pages, .. }: CheckpointDelta) -> storage::CheckpointDelta {
    storage::CheckpointDelta { shard, slot, head, pages }
}
