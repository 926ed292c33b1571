//! Loads and evicts chunks, segments of the journal, and the rows of paged tables.

use super::Land;
use super::Parts;
use super::channels::{channels_on, list_of_readers};
use super::deletion::forgotten_buckets;
use crate::page::{LazyPage, PageError, PageKey};
use crate::parts::paged_table::Paged;
use intershard::{Errand, Report, Site};
use world::rules::logic::GameLogic;
use world::{ChannelAddress, ChunkId, Outcome, PlayerPage, Target};

/// Whether a chunk can be read and changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readiness {
    /// The chunk is in memory, or was never touched.
    Ready,
    /// The chunk is in the store: load it first.
    Stored,
}

impl LazyPage {
    /// The page with this key, if it is lazy.
    pub fn of(key: PageKey) -> Option<Self> {
        match key {
            PageKey::Chunk(chunk) => Some(Self::Chunk(chunk)),
            PageKey::JournalSegment(id) => Some(Self::Journal(id)),
            _ => Parts::lazy_row(key),
        }
    }

    /// The length of the prefix of a lazy page that a restore needs; `None` for any other page.
    pub fn needed(key: &[u8], page: &[u8]) -> Option<usize> {
        Parts::needed_of_row(*key.first()?, page).or_else(|| PageKey::needed(key, page))
    }

    /// Whether `bytes` are only the summary of a paged row, and not its whole page.
    pub fn is_row_summary(key: &[u8], bytes: &[u8]) -> bool {
        key.first().and_then(|tag| Parts::summary_bytes(*tag)).is_some_and(|most| bytes.len() <= most)
    }
}

impl Land {
    /// Whether a chunk can be read and changed.
    #[inline]
    pub fn readiness(&self, chunk: ChunkId) -> Readiness {
        if self.parts.chunks.is_stored(chunk) { Readiness::Stored } else { Readiness::Ready }
    }

    /// Brings a stored chunk into memory. A page that arrives twice or late changes nothing.
    pub fn load_chunk(&mut self, chunk: ChunkId, page: &[u8]) -> Result<(), PageError> {
        self.parts.chunks.load(chunk, page, &self.env.rules)
    }

    /// Whether a page must be loaded before it is used. If not, it is marked as used, so that it stays while the others are loaded.
    pub fn lacks_page(&self, page: LazyPage) -> bool {
        match page {
            LazyPage::Chunk(chunk) => self.parts.chunks.lacks(chunk),
            LazyPage::Journal(id) => self.parts.journal.segments().is_stored(id),
            row => self.parts.lacks_row(row),
        }
    }

    /// Takes what the store has for `wanted`. A page that arrives twice or late changes nothing.
    pub fn load_page(&mut self, wanted: LazyPage, page: Option<&[u8]>) -> Result<(), PageError> {
        match (wanted, page) {
            (LazyPage::Chunk(chunk), _) if !self.parts.chunks.is_stored(chunk) => Ok(()),
            (LazyPage::Chunk(chunk), page) => self.load_chunk(chunk, page.ok_or(PageError::NotStored(chunk))?),
            (LazyPage::Journal(id), page) => self
                .parts
                .journal
                .segments_mut()
                .load(id, page.unwrap_or_default())
                .map_err(|fault| fault.at(wanted.key())),
            (row, page) => self.parts.load_row(row, page),
        }
    }

    /// Evicts a chunk from memory, if it is there and has not changed since [`Land::take_changes`]; returns whether it did.
    ///
    /// Call this only when those changes are durable, since the store's page is all that is left.
    pub fn evict(&mut self, chunk: ChunkId) -> bool {
        self.parts.chunks.evict(chunk)
    }

    /// Frees about `bytes` bytes with the clock (second-chance) algorithm. Scans a few thousand pages at most, and returns how many it
    /// evicted.
    ///
    /// Call this only when all changes ever taken are durable.
    pub fn evict_cold(&mut self, bytes: usize) -> usize {
        // Segments go first: most are never read again.
        let target = self.loaded_bytes().saturating_sub(bytes);
        let mut evicted = self.parts.journal.segments_mut().evict_cold(bytes);

        // All other kinds give up the same fraction.
        let excess = self.loaded_bytes().saturating_sub(target);
        let total = (self.parts.chunks.resident_bytes() + self.parts.row_bytes(self.env.level)).max(1);
        let share = |loaded: usize| {
            usize::try_from((loaded as u128 * excess as u128).div_ceil(total as u128)).unwrap_or(loaded)
        };
        evicted += self.parts.evict_rows(share, self.env.level);
        let chunks = &mut self.parts.chunks;
        evicted + chunks.evict_down_to(chunks.resident_bytes().saturating_sub(share(chunks.resident_bytes())))
    }

    /// The size of the [lazy pages](LazyPage) that eviction can free, in bytes.
    pub fn loaded_bytes(&self) -> usize {
        self.parts.chunks.resident_bytes()
            + self.parts.journal.segments().loaded_bytes()
            + self.parts.row_bytes(self.env.level)
    }

    /// How many they are.
    pub fn loaded_pages(&self) -> usize {
        self.parts.chunks.resident().len() + self.parts.journal.segments().loaded() + self.parts.loaded_rows()
    }

    /// The pages for a request with this `target`, if the rules then have this `logic`.
    pub fn pages_for(&self, target: Target<'_>, logic: &GameLogic) -> Vec<LazyPage> {
        let lines = |channel: ChannelAddress| LazyPage::Lines(channel.id(self.env.seed));
        match target {
            Target::Player(player, wanted) => {
                let mut pages = Vec::new();
                for page in wanted {
                    match page {
                        PlayerPage::Activity => pages.push(LazyPage::Activity(player)),
                        PlayerPage::Documents => pages.push(LazyPage::Documents(player)),
                        PlayerPage::Timers => pages.push(self.timers().row_of(&player)),
                        PlayerPage::All => {
                            pages.push(self.timers().row_of(&player));
                            pages.extend(Parts::rows_of(player).chain(channels_on(player, logic).map(lines)));
                        }
                    }
                }
                pages
            }
            Target::Chunk(chunk) => vec![LazyPage::Chunk(chunk)],
            Target::Channel(channel) => {
                std::iter::once(lines(*channel)).chain(list_of_readers(channel, logic).map(LazyPage::Shared)).collect()
            }
            Target::Shared(id) => vec![LazyPage::Shared(id)],
            Target::Part(part) => {
                part.documents.iter().map(|edit| LazyPage::of_document(part.holder, edit.collection)).collect()
            }
            Target::ReceivedErrands(player, first) => {
                forgotten_buckets(first).map(|bucket| LazyPage::Inbox(bucket, player)).collect()
            }
            Target::Bucket(_) => Vec::new(),
        }
    }

    /// The rows for [`Land::run`].
    pub fn rows_for_errand(&self, errand: &Errand) -> impl Iterator<Item = LazyPage> + use<> {
        let site = errand.chore.site();
        let activity = if let Site::Home(player) = site { Some(LazyPage::Activity(player)) } else { None };
        std::iter::once(LazyPage::Inbox(site.bucket(self.env.seed), errand.id.player)).chain(activity)
    }

    /// The rows for [`Land::conclude`]. An activity that waits for a report is never evicted.
    pub fn rows_for_report(&self, report: &Report) -> impl Iterator<Item = LazyPage> + use<> {
        let player = report.id.player;
        let documents = matches!(report.outcome, Outcome::Changed(_)).then_some(LazyPage::Documents(player));
        let timers = self.parts.timers.rows().has_evicted().then(|| self.timers().row_of(&player));
        documents.into_iter().chain(timers)
    }
}
