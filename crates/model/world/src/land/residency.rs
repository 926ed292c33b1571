//! Persistence of a [`Land`]: recovery from pages, the changed pages for a checkpoint, and loading and evicting chunks and
//! segments of the journal.

use super::{
    Backfill, Changes, Chunk, ErrandHistory, Land, LazyPage, PageError, PageKey, Totals,
    documents::DocumentSet,
    errand_sender::PlayerActivity,
    estate::EstatesBuilder,
    estate_reports::ChunkReports,
    journal,
    ledger::{Channel, Wallet, plus},
    page::{Page, PageFault},
};
use crate::{Acorns, ChunkId, FeatureLevel, PlayerName, RuleBook, WorldSeed};
use primitives::AccessRecord;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

/// Whether a chunk can be read and changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readiness {
    /// The chunk is in memory, or was never touched.
    Ready,
    /// The chunk is in the store: load it first.
    Stored,
}

/// What a map's node costs per entry beyond the entry itself, in bytes, when the node is three quarters full.
pub(super) const BTREE_OVERHEAD: usize = 16;
/// About the size of a profile, a binding, a tenure or a record of the access list, with its index.
const RECORD_BYTES: usize = 200;

/// The most chunks, and the most segments, that one call of [`Land::evict_cold`] looks at.
pub(super) const MAX_SCANNED: usize = 4_096;

/// Appends a page to a buffer.
type Write<'a> = &'a dyn Fn(&mut Vec<u8>);

/// The page of [`PageKey::Head`]: what no other page holds.
#[derive(Serialize, Deserialize)]
#[serde(rename = "LandHead")]
pub(super) struct Head {
    granted: Acorns,
    received: Acorns,
    harvested: Acorns,
    settled: Acorns,
    /// `spent`, `brought` and `gone`. Omitted while they are zero, so that the first release can read the page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    spending: Option<(Acorns, Acorns, Acorns)>,
    /// `surplus`, `missing` and the version floor. Omitted until a recovery, which takes feature level 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    recovery: Option<(Acorns, Acorns, u32)>,
    /// The journal's ticks. Omitted until the first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ticks: Option<u64>,
    /// The highest version of a report to the estate index, and the progress of the backfill. Omitted below feature level 4.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    reports: Option<(u64, Backfill)>,
    /// Omitted until the journal has had a segment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    journal: Option<journal::LatestEntry>,
}

/// What [`Land::audit_chunk`] has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChunkAudit {
    /// How many fields have an owner.
    pub owned: u64,
    /// The highest version of any field.
    pub highest_version: u32,
}

/// The ownership data collected during recovery.
#[derive(Default)]
struct Owners {
    /// The chunks whose own pages list their owners.
    listed: BTreeSet<ChunkId>,
    estates: EstatesBuilder,
}

impl Owners {
    /// Reads the page of a chunk, or what is [needed](PageKey::needed) of it.
    fn read(&mut self, chunk: ChunkId, page: &[u8]) -> Result<(), PageError> {
        let key = PageKey::Chunk(chunk);
        if let Some(list) = Page::owners(page).map_err(refused(key))?
            && self.listed.insert(chunk)
        {
            self.estates.add_chunk(chunk, &list).ok_or_else(|| invalid_ownership(key))?;
        }
        Ok(())
    }
}

fn invalid_ownership(key: PageKey) -> PageError {
    refused(key)(PageFault::Invalid("an impossible list of owners"))
}

impl Land {
    /// Restores the land from a checkpoint: `pages` in any order (chunks among them are in memory at once), and in
    /// `stored` the chunks that are only in the store, each with what is [needed](PageKey::needed) of its page. That much
    /// suffices for a segment of the journal too, which stays in the store.
    pub fn restore<B: AsRef<[u8]>, C: AsRef<[u8]>>(
        seed: WorldSeed,
        rules: RuleBook,
        pages: impl IntoIterator<Item = (PageKey, B)>,
        stored: impl IntoIterator<Item = (ChunkId, C)>,
    ) -> Result<Self, PageError> {
        let mut land = Self::new(seed, rules);
        let mut has_head = false;
        let mut groups = BTreeMap::new();
        let (mut estates, mut owners) = (BTreeMap::new(), Owners::default());
        for (key, page) in pages {
            let page = page.as_ref();
            let new = match key {
                PageKey::Head => {
                    land.restore_head(page).map_err(refused(key))?;
                    !std::mem::replace(&mut has_head, true)
                }
                PageKey::Chunk(id) => {
                    let chunk = Chunk::from_page(id, page, &land.rules).map_err(refused(key))?;
                    owners.read(id, page)?;
                    land.insert_chunk(id, chunk)
                }
                PageKey::Player(player) => {
                    let wallet: Wallet = Page::decode(page).map_err(refused(key))?;
                    if !wallet.is_sorted() {
                        return Err(refused(key)(PageFault::Invalid("payments out of order")));
                    }
                    land.totals.wallets = plus(land.totals.wallets, wallet.balance);
                    land.wallets.restore(player, wallet)
                }
                PageKey::Channel(from, player) => {
                    let channel: Channel = Page::decode(page).map_err(refused(key))?;
                    if channel.seq == 0 || channel.is_stuck() {
                        return Err(refused(key)(PageFault::Invalid("acorns outside any payment")));
                    }
                    land.totals.in_flight = plus(land.totals.in_flight, channel.in_flight);
                    land.totals.accruing = plus(land.totals.accruing, channel.accruing);
                    land.estates.owe(&player, |pending| plus(pending, channel.owed()));
                    land.outbox.restore(from, player, channel)
                }
                PageKey::Affairs(player) => {
                    let activity: PlayerActivity = Page::decode(page).map_err(refused(key))?;
                    let fault = PageFault::Invalid("inconsistent errand numbers");
                    let set_aside = activity.escrowed().ok_or_else(|| refused(key)(fault))?;
                    land.totals.set_aside = plus(land.totals.set_aside, set_aside);
                    land.activities.restore(player, activity)
                }
                PageKey::Ran(from, player) => {
                    let history: ErrandHistory = Page::decode(page).map_err(refused(key))?;
                    for intent in history.intents() {
                        land.totals.set_aside = plus(land.totals.set_aside, intent.acorns());
                        land.intents.add(intent, player, 0);
                    }
                    land.histories.insert((from, player), history).is_none()
                }
                PageKey::Profile(player) => {
                    land.profiles.insert(player, Page::decode(page).map_err(refused(key))?).is_none()
                }
                PageKey::Documents(player) => land.restore_documents(player, page).map_err(refused(key))?,
                PageKey::Binding(id) => land.bindings.insert(id, Page::decode(page).map_err(refused(key))?),
                PageKey::Journal(id) => {
                    let stored: journal::Stored = Page::decode(page).map_err(refused(key))?;
                    if stored.0.id != id {
                        return Err(refused(key)(PageFault::Invalid("the entry of another key")));
                    }
                    land.journal.restore_entry(stored)
                }
                PageKey::JournalSegment(id) => land.journal.segments_mut().restore(id, page).map_err(refused(key))?,
                PageKey::Access(_) => land.access.insert(Self::access_record(key, page)?),
                PageKey::Tenure(chunk, player) => {
                    land.tenures.set((chunk, player), Some(Page::decode(page).map_err(refused(key))?)).is_none()
                }
                PageKey::EstateReports(chunk) => land.restore_reports(chunk, page).map_err(refused(key))?,
                PageKey::EstateIndex(player) => land.index.restore_single(player, page).map_err(refused(key))?,
                PageKey::EstateGroup(nth) => groups.insert(nth, Page::decode(page).map_err(refused(key))?).is_none(),
                PageKey::RequestKeys(number) => {
                    let restored = land.request_keys.restore(number, page);
                    restored.map(|()| true).map_err(|_| refused(key)(PageFault::Invalid("a malformed segment")))?
                }
                PageKey::Estate(player) => {
                    let chunks: Vec<(ChunkId, u16)> = Page::decode(page).map_err(refused(key))?;
                    estates.insert(player, chunks).is_none()
                }
            };
            if !new {
                return Err(PageError::Twice(key));
            }
        }
        for (id, begin) in stored {
            owners.read(id, begin.as_ref())?;
            if !land.chunks.contains_key(&id) {
                land.stored.insert(id);
            }
        }
        land.journal.segments_mut().finish_restore();
        land.index.restore_groups(groups)?;
        land.lists_estates = !estates.is_empty();
        for (player, chunks) in estates {
            // A chunk without a page has moved to another shard in a split.
            let is_here = |chunk: &ChunkId| land.chunks.contains_key(chunk) || land.stored.contains(chunk);
            let skip = |chunk: &ChunkId| owners.listed.contains(chunk) || !is_here(chunk);
            let added = owners.estates.add_player(player, chunks, skip);
            added.ok_or_else(|| invalid_ownership(PageKey::Estate(player)))?;
        }
        owners.estates.build(&mut land.estates).map_err(|chunk| invalid_ownership(PageKey::Chunk(chunk)))?;
        land.totals.check()?;
        land.changes = Changes::default();
        Ok(land)
    }

    /// Decodes the page of a [`PageKey::Access`].
    pub fn access_record(key: PageKey, page: &[u8]) -> Result<AccessRecord, PageError> {
        let record: AccessRecord = Page::decode(page).map_err(refused(key))?;
        let is_own = PageKey::Access(record.entry.key()) == key;
        is_own.then_some(record).ok_or_else(|| refused(key)(PageFault::Invalid("the record of another key")))
    }

    /// Sets the log's feature level. From level 2 on, checkpoints list the owners of each chunk instead of the land of each player. From
    /// level 3 on, the fields of new offers are appraised. From level 4 on, owners are reported to the estate index.
    pub fn raise(&mut self, level: FeatureLevel) {
        self.level = level;
        self.lists_owners = level >= FeatureLevel::LEVELLED;
        if self.lists_owners {
            // Each of these players' chunks has changed too.
            self.changes.estates.clear();
        }
        if level >= FeatureLevel::FOURTH && !self.reports.is_enabled() {
            self.backfill_after(None);
        }
    }

    /// Whether a chunk can be read and changed.
    pub fn readiness(&self, chunk: ChunkId) -> Readiness {
        if self.stored.contains(&chunk) { Readiness::Stored } else { Readiness::Ready }
    }

    /// Marks a resident chunk as used, so that it is not evicted while a command or read waits for other chunks.
    pub fn keep(&self, chunk: ChunkId) {
        if let Some(chunk) = self.chunks.get(&chunk) {
            chunk.touch();
        }
    }

    /// Brings a stored chunk into memory. A page that arrives twice or late changes nothing.
    pub fn load_chunk(&mut self, chunk: ChunkId, page: &[u8]) -> Result<(), PageError> {
        if self.chunks.contains_key(&chunk) {
            return Ok(());
        }
        if !self.stored.contains(&chunk) {
            return Err(PageError::NotStored(chunk));
        }
        let loaded = Chunk::from_page(chunk, page, &self.rules).map_err(refused(PageKey::Chunk(chunk)))?;
        self.stored.remove(&chunk);
        self.insert_chunk(chunk, loaded);
        Ok(())
    }

    /// Whether a page must be loaded before it is used. If not, it is [kept](Land::keep).
    pub fn lacks_page(&self, page: LazyPage) -> bool {
        match page {
            LazyPage::Chunk(chunk) => {
                self.keep(chunk);
                self.stored.contains(&chunk)
            }
            LazyPage::Journal(id) => self.journal.segments().is_stored(id),
        }
    }

    /// Takes what the store has for `wanted`. A page that arrives twice or late changes nothing.
    pub fn load_page(&mut self, wanted: LazyPage, page: Option<&[u8]>) -> Result<(), PageError> {
        match (wanted, page) {
            (LazyPage::Chunk(chunk), _) if !self.stored.contains(&chunk) => Ok(()),
            (LazyPage::Chunk(chunk), page) => self.load_chunk(chunk, page.ok_or(PageError::NotStored(chunk))?),
            (LazyPage::Journal(id), page) => {
                self.journal.segments_mut().load(id, page.unwrap_or_default()).map_err(refused(wanted.key()))
            }
        }
    }

    /// Checks a chunk's page without keeping it: its fields must be valid, and the ownership index must agree with them.
    pub fn audit_chunk(&self, id: ChunkId, page: &[u8]) -> Result<ChunkAudit, PageError> {
        let key = PageKey::Chunk(id);
        let chunk = Chunk::from_page(id, page, &self.rules).map_err(refused(key))?;
        let is_indexed = |(owner, fields): (&PlayerName, u16)| self.estate(owner).binary_search(&(id, fields)).is_ok();
        if !chunk.owners().all(is_indexed) {
            return Err(refused(key)(PageFault::Invalid("owners that the ownership index lacks")));
        }
        Ok(ChunkAudit {
            owned: chunk.owners().map(|(_, fields)| u64::from(fields)).sum(),
            highest_version: chunk.highest_version(),
        })
    }

    /// The owners in a chunk's page who have no camp there, if the rules ask for one.
    pub fn owners_without_camp(&self, id: ChunkId, page: &[u8]) -> Result<Vec<PlayerName>, PageError> {
        let Some(camps) = &self.rules.mechanics.camps else { return Ok(Vec::new()) };
        let chunk = Chunk::from_page(id, page, &self.rules).map_err(refused(PageKey::Chunk(id)))?;
        let campers: Vec<PlayerName> = chunk.sites_of(camps.building).map(|(_, owner)| owner).collect();
        Ok(chunk.owners().map(|(owner, _)| *owner).filter(|owner| !campers.contains(owner)).collect())
    }

    /// Evicts a chunk from memory, if it is there and has not changed since [`Land::take_changes`]; returns whether it did.
    ///
    /// Call this only when those changes are durable, since the store's page is all that is left.
    pub fn evict(&mut self, chunk: ChunkId) -> bool {
        if self.changes.chunks.contains(&chunk) {
            return false;
        }
        let Some(evicted) = self.chunks.remove(&chunk) else { return false };
        self.chunk_bytes -= evicted.counted_bytes();
        self.stored.insert(chunk);
        true
    }

    /// Frees about `bytes` bytes with the clock (second-chance) algorithm. Scans a few thousand pages at most, and returns how many it
    /// evicted.
    ///
    /// Call this only when all changes ever taken are durable.
    pub fn evict_cold(&mut self, bytes: usize) -> usize {
        // Segments go first: most are never read again.
        let target = self.loaded_bytes().saturating_sub(bytes);
        let mut evicted = self.journal.segments_mut().evict_cold(bytes);

        let enough = target.saturating_sub(self.journal.segments().loaded_bytes());
        for _ in 0..self.chunks.len().min(MAX_SCANNED) {
            let after_hand = (self.hand.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded);
            let next = self.chunks.range(after_hand).next().or_else(|| self.chunks.first_key_value());
            let Some((&id, chunk)) = next.filter(|_| self.chunk_bytes > enough) else { break };
            self.hand = Some(id);
            if !chunk.take_used() && self.evict(id) {
                evicted += 1;
            }
        }
        evicted
    }

    /// The size of the chunks in memory, in bytes; a chunk that has changed since the last checkpoint counts as it was then.
    pub fn chunk_bytes(&self) -> usize {
        self.chunk_bytes
    }

    /// The size of the [lazy pages](LazyPage) that eviction can free, in bytes.
    pub fn loaded_bytes(&self) -> usize {
        self.chunk_bytes + self.journal.segments().loaded_bytes()
    }

    /// How many they are.
    pub fn loaded_pages(&self) -> usize {
        self.chunks.len() + self.journal.segments().loaded()
    }

    /// Makes a chunk resident; returns whether it is new.
    fn insert_chunk(&mut self, id: ChunkId, chunk: Chunk) -> bool {
        let new = self.chunks.insert(id, chunk).is_none();
        self.recount(id);
        new
    }

    fn recount(&mut self, id: ChunkId) {
        if let Some(chunk) = self.chunks.get_mut(&id) {
            chunk.touch();
            self.chunk_bytes -= chunk.counted_bytes();
            self.chunk_bytes += chunk.recount();
        }
    }

    /// The chunks in memory.
    pub fn resident(&self) -> impl Iterator<Item = ChunkId> {
        self.chunks.keys().copied()
    }

    /// Everything that has changed since the last call, by key; `None` means that the page is to be deleted.
    pub fn take_changes(&mut self) -> Vec<(PageKey, Option<Vec<u8>>)> {
        let mut pages = Vec::new();
        self.drain_changes(|key, page| pages.push((key, page.map(<[u8]>::to_vec))));
        pages
    }

    /// Like [`Land::take_changes`], but passes each page in a buffer that is reused.
    pub fn drain_changes(&mut self, mut take: impl FnMut(PageKey, Option<&[u8]>)) {
        let Changes {
            head,
            chunks,
            players,
            channels,
            estates,
            activities,
            histories,
            profiles,
            bindings,
            access,
            tenures,
            documents,
        } = std::mem::take(&mut self.changes);
        for (number, segment) in self.request_keys.take_changes() {
            take(PageKey::RequestKeys(number), segment);
        }
        self.journal.drain_changes(&mut take);
        self.reports.drain_changes(&mut take);
        self.index.drain_changes(&mut take);

        let mut page = Vec::new();
        let mut take = |key, write: Option<Write<'_>>| {
            page.clear();
            if let Some(write) = write {
                write(&mut page);
            }
            take(key, write.map(|_| &page[..]));
        };
        if head {
            let Totals { granted, received, harvested, settled, spent, brought, gone, surplus, missing, .. } =
                self.totals;
            // Fields are encoded by position, so only trailing ones can be omitted.
            let journal = self.journal.latest_entry();
            let reports = self.reports.head().or(journal.map(|_| Default::default()));
            let ticks = Some(self.journal.ticks()).filter(|ticks| reports.is_some() || *ticks > 0);
            let recovery = Some((surplus, missing, self.version_floor))
                .filter(|recovery| ticks.is_some() || *recovery != Default::default());
            let spending =
                Some((spent, brought, gone)).filter(|spending| recovery.is_some() || *spending != Default::default());
            let head = Head { granted, received, harvested, settled, spending, recovery, ticks, reports, journal };
            take(PageKey::Head, Some(&|page| Page::encode(page, &head)));
        }
        for id in chunks {
            self.recount(id);
            let chunk = self.chunks.get(&id).expect("a changed chunk is never evicted");
            take(PageKey::Chunk(id), Some(&|page| chunk.to_page(self.lists_owners, page)));
        }
        for player in players {
            take_page(&mut take, PageKey::Player(player), self.wallets.get(&player));
        }
        for (from, player) in channels {
            take_page(&mut take, PageKey::Channel(from, player), self.outbox.channel(from, player));
        }
        for player in activities {
            if let Some(activity) = self.activities.get(&player) {
                take(PageKey::Affairs(player), Some(&|page| Page::encode(page, activity)));
            }
        }
        for (from, player) in histories {
            take(PageKey::Ran(from, player), Some(&|page| Page::encode(page, &self.histories[&(from, player)])));
        }
        for player in profiles {
            take_page(&mut take, PageKey::Profile(player), self.profiles.get(&player));
        }
        for id in bindings {
            take_page(&mut take, PageKey::Binding(id), self.bindings.get(&id));
        }
        for key in access {
            take_page(&mut take, PageKey::Access(key), self.access.get(&key).as_ref());
        }
        for key in tenures {
            take_page(&mut take, PageKey::Tenure(key.0, key.1), self.tenures.get(&key));
        }
        for player in documents {
            take_page(&mut take, PageKey::Documents(player), self.documents.get(&player));
        }
        self.lists_estates |= !estates.is_empty();
        for player in estates {
            match self.estates.chunks_of(&player) {
                [] => take(PageKey::Estate(player), None),
                chunks => take(PageKey::Estate(player), Some(&|page| Page::encode(page, &chunks))),
            }
        }
    }

    /// About how much memory it takes, in bytes: for reports, since it looks at every chunk.
    pub fn heap_bytes(&self) -> usize {
        self.chunks.values().map(Chunk::bytes).sum::<usize>()
            + self.stored.len() * (size_of::<ChunkId>() + BTREE_OVERHEAD)
            + self.wallets.entries() * (size_of::<(PlayerName, Wallet)>() * 4 / 3 + BTREE_OVERHEAD)
            + self.outbox.entries() * (size_of::<(PlayerName, Channel)>() * 4 / 3 + BTREE_OVERHEAD)
            + self.activities.entries() * (size_of::<(PlayerName, PlayerActivity)>() * 4 / 3 + BTREE_OVERHEAD)
            + self.histories.len()
                * (size_of::<(PlayerName, ErrandHistory)>() * 4 / 3 + BTREE_OVERHEAD + ErrandHistory::USUAL_BYTES)
            + (self.profiles.len() + self.bindings.len() + self.access.len() + self.tenures.len()) * RECORD_BYTES
            + self.documents.values().map(|set| size_of::<PlayerName>() + BTREE_OVERHEAD + set.bytes()).sum::<usize>()
            + self.journal.fixed_bytes()
            + self.journal.segments().loaded_bytes()
            + self.reports.len() * (size_of::<(PlayerName, u64)>() * 4 / 3 + BTREE_OVERHEAD)
            + self.request_keys.heap_bytes()
            + self.index.heap_bytes()
            + self.estates.heap_bytes()
    }

    /// The chunk, unless it was never touched.
    pub(super) fn chunk(&self, id: ChunkId) -> Option<&Chunk> {
        let chunk = self.chunks.get(&id);
        assert!(chunk.is_some() || self.readiness(id) == Readiness::Ready, "{id:?} must be loaded before it is read");
        chunk.inspect(|chunk| chunk.touch())
    }

    fn restore_reports(&mut self, chunk: ChunkId, page: &[u8]) -> Result<bool, PageFault> {
        let reports: ChunkReports = Page::decode(page)?;
        if reports.is_empty() {
            return Err(PageFault::Invalid("no reports"));
        }
        Ok(self.reports.restore(chunk, reports))
    }

    fn restore_documents(&mut self, player: PlayerName, page: &[u8]) -> Result<bool, PageFault> {
        Ok(self.documents.insert(player, Page::decode::<DocumentSet>(page)?.check(None)?).is_none())
    }

    fn restore_head(&mut self, page: &[u8]) -> Result<(), PageFault> {
        let Head { granted, received, harvested, settled, spending, recovery, ticks, reports, journal } =
            Page::decode(page)?;
        self.reports.restore_head(reports);
        self.journal.restore_head(ticks.unwrap_or(0), journal);
        let ((spent, brought, gone), (surplus, missing, version_floor)) =
            (spending.unwrap_or_default(), recovery.unwrap_or_default());
        self.totals =
            Totals { granted, received, harvested, settled, spent, brought, gone, surplus, missing, ..self.totals };
        self.version_floor = version_floor;
        Ok(())
    }
}

/// Passes the page of `value` to `take`, or its deletion.
fn take_page(take: &mut impl FnMut(PageKey, Option<Write<'_>>), key: PageKey, value: Option<&impl Serialize>) {
    match value {
        Some(value) => take(key, Some(&|page| Page::encode(page, value))),
        None => take(key, None),
    }
}

fn refused(key: PageKey) -> impl Fn(PageFault) -> PageError {
    move |fault| PageError::Refused { key, fault }
}
