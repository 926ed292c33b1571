//! The checkpoints of the replay.
//!
//! Only [lazy pages](LazyPage) are read one by one, so only they have a row each, in the table `chunks`. Their rows name no shard. All other
//! pages, and the prefix of each lazy one, are in a shard's *layers*: a delta appends one, and they are compacted once their size has doubled.
//!
//! Version 0.4 knows fewer lazy pages. The others stay whole in the layers, and get their rows once the shard reaches the
//! level at which they are evicted.

use crate::lease::Lease;
use crate::statement::{Record, Statement, altered, sql};
use archive::{Error, WorldStore, evicts_rows};
use bytes::Bytes;
use history::DatabaseError;
use land::{LazyPage, PageKey};
use paxos::Slot;
use placement::ShardId;
use std::collections::BTreeMap;
use std::sync::Arc;
use storage::{CheckpointDelta, NeededPrefix, PageSplit, ShardPages};
use wire::codec;
use wire::peer::SnapshotPart;

const PAGES_PER_LAYER: usize = 16_384;
/// The server refuses a message or a value of 1 GiB.
const STATEMENT_BYTES: usize = 16 << 20;
/// A smaller layer counts as this large, for the cost of its row.
const MIN_LAYER_BYTES: usize = 4 << 10;
/// The room of even the smallest shard.
const MIN_ROOM: usize = 64 << 10;

/// Changed pages by key; `None` removes a page.
type Layer = Vec<(Bytes, Option<Bytes>)>;

pub(crate) struct World(pub Arc<Lease>);

/// A shard's head and the sum of its layers.
#[derive(Default)]
struct Outline {
    slot: Slot,
    head: Bytes,
    pages: BTreeMap<Bytes, Bytes>,
}

impl Outline {
    fn add(&mut self, layer: Layer) {
        for (key, page) in layer {
            match page {
                Some(page) => self.pages.insert(key, page),
                None => self.pages.remove(&key),
            };
        }
    }

    fn with(mut self, delta: &CheckpointDelta) -> Self {
        self.add(layer_of(delta, PageKey::needed));
        Self { slot: delta.slot, head: delta.head.clone(), ..self }
    }

    /// Replaces what is stored of `shard`.
    fn store(self, shard: ShardId, needed: NeededPrefix) -> Vec<Statement> {
        let mut layer: Layer = self.pages.into_iter().map(|(key, page)| (key, Some(page))).collect();
        let is_whole = |(key, page): &&(Bytes, Option<Bytes>)| page.as_ref().is_some_and(|page| !is_prefix(key, page));
        let mut statements = store_pages(layer.iter().filter(is_whole), needed);
        for (key, page) in layer.iter_mut().filter_map(|(key, page)| Some((key, page.as_mut()?))) {
            if !is_prefix(key, page) {
                page.truncate(needed(key, page).unwrap_or(page.len()));
            }
        }

        let head =
            sql("INSERT INTO icefarm_store.shards VALUES ($1, $2, $3, $4)").number(shard.0.into()).number(self.slot.0);
        let head = head.bind(self.head.to_vec()).number(size(&layer).max(MIN_ROOM) as u64);
        statements.extend([forget(shard), head].into_iter().chain(append(shard, &layer)));
        statements
    }
}

impl World {
    pub fn clear(&self) -> Result<(), DatabaseError> {
        self.0.write(vec![sql("SELECT icefarm_store.clear_world()")]).map(drop)
    }

    fn outlines(&self, shards: &[ShardId]) -> Result<BTreeMap<ShardId, Outline>, DatabaseError> {
        let query = sql("
            SELECT shard, 0::bigint AS number, slot, head AS content FROM icefarm_store.shards WHERE shard = ANY ($1)
            UNION ALL SELECT shard, number, NULL, pages FROM icefarm_store.layers WHERE shard = ANY ($1) ORDER BY shard, number");

        let mut outlines = BTreeMap::<ShardId, Outline>::new();
        for record in self.0.read(query.numbers(shards.iter().map(|shard| shard.0.into())))? {
            let (outline, content) = (outlines.entry(shard_of(&record)?).or_default(), record.get("content")?);
            if record.number("number")? == 0 {
                (outline.slot, outline.head) = (Slot(record.number("slot")?), Bytes::copy_from_slice(content));
            } else {
                outline.add(codec::decode("layer", content).map_err(altered)?);
            }
        }
        Ok(outlines)
    }

    fn outline(&self, shard: ShardId) -> Result<Option<Outline>, DatabaseError> {
        Ok(self.outlines(&[shard])?.remove(&shard))
    }

    fn outline_with(&self, delta: &CheckpointDelta) -> Result<Outline, DatabaseError> {
        Ok(self.outline(delta.shard)?.unwrap_or_default().with(delta))
    }

    /// Gives their rows to the shards whose stored checkpoint is below the level of eviction.
    fn upgrade(&self, deltas: &[CheckpointDelta]) -> Result<(), Error> {
        let heads = sql("SELECT shard, head FROM icefarm_store.shards WHERE shard = ANY ($1)");
        for record in self.0.read(heads.numbers(deltas.iter().map(|delta| delta.shard.0.into())))? {
            if !evicts_rows(record.get("head")?) {
                self.compact(shard_of(&record)?, LazyPage::needed)?;
            }
        }
        Ok(())
    }

    fn compact(&self, shard: ShardId, needed: NeededPrefix) -> Result<(), Error> {
        self.write([self.outline(shard)?.unwrap_or_default().store(shard, needed)])
    }

    fn read_chunks(&self, keys: Vec<Vec<u8>>) -> Result<BTreeMap<Bytes, Bytes>, DatabaseError> {
        let records = self.0.read(sql("SELECT key, page FROM icefarm_store.chunks WHERE key = ANY ($1)").bind(keys))?;
        records
            .iter()
            .map(|it| Ok((Bytes::copy_from_slice(it.get("key")?), Bytes::copy_from_slice(it.get("page")?))))
            .collect()
    }

    fn write<const N: usize>(&self, statements: [Vec<Statement>; N]) -> Result<(), Error> {
        Ok(self.0.write(statements.into_iter().flatten().collect()).map(drop)?)
    }
}

impl WorldStore for World {
    fn commit(&mut self, deltas: &[CheckpointDelta]) -> Result<(), Error> {
        let is_upgraded = deltas.iter().any(|delta| evicts_rows(&delta.head));
        if is_upgraded {
            self.upgrade(deltas)?;
        }

        let needed = layout(is_upgraded);
        let mut statements = store_pages(deltas.iter().flat_map(|delta| &delta.pages), needed);
        let mut layers = Vec::new();
        for delta in deltas {
            let (layer, head) =
                (layer_of(delta, needed), sql(ADVANCE).number(delta.shard.0.into()).number(delta.slot.0));
            statements.push(head.bind(delta.head.to_vec()).number(size(&layer).max(MIN_LAYER_BYTES) as u64));
            layers.extend(append(delta.shard, &layer));
        }
        statements.extend(layers);
        let without_room = sql("SELECT shard FROM icefarm_store.shards WHERE shard = ANY ($1) AND room < 0");
        statements.push(without_room.numbers(deltas.iter().map(|delta| delta.shard.0.into())));

        for record in self.0.write(statements)? {
            self.compact(shard_of(&record)?, needed)?;
        }
        Ok(())
    }

    fn split(
        &mut self,
        delta: &CheckpointDelta,
        child: &CheckpointDelta,
        _: u64,
        share: PageSplit<'_>,
    ) -> Result<(), Error> {
        let (mut left, mut right) = (self.outline_with(delta)?, Outline::default());
        let mut uncut = Vec::new();
        left.pages.retain(|key, page| {
            let homes = (share.homes)(key);
            uncut.extend(homes.is_none().then(|| key.to_vec()));
            let (stays, goes) = homes.unwrap_or_default();
            right.pages.extend(goes.then(|| (key.clone(), page.clone())));
            stays
        });

        // The rows do not have `delta` yet.
        let mut whole = self.read_chunks(uncut)?;
        let changed = delta.pages.iter().filter(|(key, _)| (share.homes)(key).is_none());
        for (key, page) in changed.cloned().collect::<BTreeMap<_, _>>() {
            whole.extend(page.map(|page| (key, page)));
        }
        let mut halves = [delta, child].map(|it| CheckpointDelta { pages: Vec::new(), head: it.head.clone(), ..*it });
        for (key, page) in whole {
            let cut = (share.cut)(&key, &page);
            halves[0].pages.push((key, None));
            for (half, page) in halves.iter_mut().zip(cut) {
                half.pages.extend(page.map(|(key, page)| (key, Some(page))));
            }
        }

        let [kept, moved] = &halves;
        let (left, right) = (left.with(kept), right.with(moved).with(child));
        let needed = layout(evicts_rows(&delta.head));
        self.write([
            store_chunks(&[delta, kept, moved, child]),
            left.store(delta.shard, needed),
            right.store(child.shard, needed),
        ])
    }

    fn merge(
        &mut self,
        delta: &CheckpointDelta,
        child: &CheckpointDelta,
        goes: &dyn Fn(&[u8]) -> bool,
    ) -> Result<(), Error> {
        let mut merged = self.outline(delta.shard)?.unwrap_or_default();
        for (key, page) in self.outline_with(child)?.pages.into_iter().filter(|(key, _)| goes(key)) {
            merged.pages.entry(key).or_insert(page);
        }
        self.write([
            store_chunks(&[child, delta]),
            vec![forget(child.shard)],
            merged.with(delta).store(delta.shard, layout(evicts_rows(&delta.head))),
        ])
    }

    fn remove(&mut self, shard: ShardId) -> Result<(), Error> {
        let keys = chunk_keys(&self.outline(shard)?.unwrap_or_default());
        self.write([vec![sql(DELETE_CHUNKS).bind(keys), forget(shard)]])
    }

    fn shards(&self) -> Result<Vec<ShardId>, Error> {
        let records = self.0.read(sql("SELECT shard FROM icefarm_store.shards ORDER BY shard"))?;
        records.iter().map(|record| Ok(shard_of(record)?)).collect()
    }

    fn load(&self, shards: &[ShardId]) -> Result<Vec<Option<ShardPages>>, Error> {
        let mut outlines = self.outlines(shards)?;
        let load = |shard| {
            let Outline { slot, head, pages } = outlines.remove(shard)?;
            let (prefixes, pages) = pages.into_iter().partition(|(key, _)| is_lazy(key));
            Some(ShardPages { slot, head, pages, prefixes })
        };
        Ok(shards.iter().map(load).collect())
    }

    fn lazy_pages(&self, wanted: &[(ShardId, LazyPage)]) -> Result<Vec<Option<Bytes>>, Error> {
        let keys: Vec<Vec<u8>> = wanted.iter().map(|(_, page)| page.key().to_bytes()).collect();
        let found = self.read_chunks(keys.clone())?;
        Ok(keys.iter().map(|key| found.get(&key[..]).cloned()).collect())
    }

    /// The layers can only be read whole, so a checkpoint is one part.
    fn part(&mut self, shard: ShardId, _: Option<&SnapshotPart>) -> Result<Option<SnapshotPart>, Error> {
        let Some(mut outline) = self.outline(shard)? else { return Ok(None) };
        let prefixes = outline.pages.iter().filter(|(key, page)| is_prefix(key, page));
        let whole = self.read_chunks(prefixes.map(|(key, _)| key.to_vec()).collect())?;
        outline.pages.extend(whole);

        let Outline { slot, head, pages } = outline;
        Ok(Some(SnapshotPart { shard, slot, after: None, head, pages: pages.into_iter().collect(), last: true }))
    }
}

const ADVANCE: &str = "
    INSERT INTO icefarm_store.shards VALUES ($1, $2, $3, $4)
    ON CONFLICT (shard) DO UPDATE SET slot = $2, head = $3, room = shards.room - $4";
const DELETE_CHUNKS: &str = "DELETE FROM icefarm_store.chunks WHERE key = ANY ($1)";

fn shard_of(record: &Record) -> Result<ShardId, DatabaseError> {
    record.number("shard")?.try_into().map(ShardId).map_err(altered)
}

fn is_lazy(key: &[u8]) -> bool {
    LazyPage::needed(key, &[]).is_some()
}

/// Whether a layer has less than the whole page.
fn is_prefix(key: &[u8], page: &[u8]) -> bool {
    PageKey::needed(key, &[]).is_some() || LazyPage::is_row_summary(key, page)
}

fn layout(evicts_rows: bool) -> NeededPrefix {
    if evicts_rows { LazyPage::needed } else { PageKey::needed }
}

fn chunk_keys(outline: &Outline) -> Vec<Vec<u8>> {
    outline.pages.keys().filter(|key| is_lazy(key)).map(|key| key.to_vec()).collect()
}

fn layer_of(delta: &CheckpointDelta, needed: NeededPrefix) -> Layer {
    let needed = |key: &Bytes, page: &Bytes| page.slice(..needed(key, page).unwrap_or(page.len()));
    delta.pages.iter().map(|(key, page)| (key.clone(), page.as_ref().map(|page| needed(key, page)))).collect()
}

fn size(layer: &Layer) -> usize {
    layer.iter().map(|(key, page)| key.len() + page.as_ref().map_or(0, Bytes::len)).sum()
}

fn append(shard: ShardId, layer: &Layer) -> impl Iterator<Item = Statement> {
    const APPEND: &str = "
        INSERT INTO icefarm_store.layers
        VALUES ($1, (SELECT coalesce(max(number), 0) + 1 FROM icefarm_store.layers WHERE shard = $1), $2)";
    batches(layer, PAGES_PER_LAYER)
        .map(move |pages| sql(APPEND).number(shard.0.into()).bind(Vec::from(codec::encode(pages))))
}

/// Cuts `pages` into runs of at most `max_pages`. A run also ends with the page that reaches [`STATEMENT_BYTES`].
fn batches(mut pages: &[(Bytes, Option<Bytes>)], max_pages: usize) -> impl Iterator<Item = &[(Bytes, Option<Bytes>)]> {
    std::iter::from_fn(move || {
        let mut bytes = 0;
        let has_room = |(_, page): &&(Bytes, Option<Bytes>)| {
            let before = bytes;
            bytes += page.as_ref().map_or(0, Bytes::len);
            before < STATEMENT_BYTES
        };
        let len = pages.iter().take(max_pages).take_while(has_room).count();
        pages.split_off(..len).filter(|batch| !batch.is_empty())
    })
}

fn forget(shard: ShardId) -> Statement {
    sql("WITH head AS (DELETE FROM icefarm_store.shards WHERE shard = $1) DELETE FROM icefarm_store.layers WHERE shard = $1")
        .number(shard.0.into())
}

fn store_chunks(deltas: &[&CheckpointDelta]) -> Vec<Statement> {
    store_pages(deltas.iter().flat_map(|delta| &delta.pages), PageKey::needed)
}

/// Writes or deletes the rows of the lazy ones among `pages`. A later page wins.
fn store_pages<'a>(pages: impl Iterator<Item = &'a (Bytes, Option<Bytes>)>, needed: NeededPrefix) -> Vec<Statement> {
    const UPSERT: &str = "
        INSERT INTO icefarm_store.chunks SELECT * FROM unnest($1::bytea[], $2::bytea[])
        ON CONFLICT (key) DO UPDATE SET page = excluded.page";
    const CHUNKS_PER_STATEMENT: usize = 1_024;

    let changed: BTreeMap<_, _> =
        pages.filter(|(key, page)| needed(key, &[]).is_some() || page.is_none() && is_lazy(key)).cloned().collect();
    let (written, removed): (Layer, Layer) = changed.into_iter().partition(|(_, page)| page.is_some());
    let keys = |pages: &[(Bytes, Option<Bytes>)]| pages.iter().map(|(key, _)| key.to_vec()).collect::<Vec<_>>();

    let upserts = batches(&written, CHUNKS_PER_STATEMENT).map(|chunks| {
        let pages: Vec<Vec<u8>> = chunks.iter().filter_map(|(_, page)| Some(page.as_ref()?.to_vec())).collect();
        sql(UPSERT).bind(keys(chunks)).bind(pages)
    });
    upserts.chain(removed.chunks(CHUNKS_PER_STATEMENT).map(|chunks| sql(DELETE_CHUNKS).bind(keys(chunks)))).collect()
}

#[test]
fn large_pages_end_a_statement_early() {
    let page = |bytes| (Bytes::new(), Some(Bytes::from(vec![0; bytes])));
    let pages = [1, 1, 1, STATEMENT_BYTES / 2, STATEMENT_BYTES / 2, 2 * STATEMENT_BYTES, 1].map(page);
    assert!(batches(&pages, 3).map(<[_]>::len).eq([3, 2, 1, 1]));
}

#[test]
fn the_summary_of_a_players_timers_is_not_taken_for_their_page() {
    let (key, page) = (PageKey::Timers(world::timer::TimersId(1)).to_bytes(), [1; 100]);
    let summary = &page[..LazyPage::needed(&key, &page).expect("the page is lazy")];
    assert!(is_prefix(&key, summary) && !is_prefix(&key, &page));
}
