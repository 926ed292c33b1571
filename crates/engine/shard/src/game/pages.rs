//! The game's checkpoint pages: restoring and writing them, loading and evicting them, and dividing them when shards split and merge.

use super::{Game, Input};
use bytes::Bytes;
use land::{Land, LazyPage, PageError, PageKey, Readiness};
use primitives::part::Size;
use primitives::{Bucket, ChunkId, FeatureLevel, WorldSeed};
use std::collections::BTreeSet;
use wire::Envelope;
use world::{RuleBook, Target};

/// The shard to which a page of the game belongs after a split.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PageHome {
    /// The shard that holds this bucket.
    Bucket(Bucket),
    /// Both shards, which then rewrite it.
    Both,
    /// The shard that was split.
    Parent,
    /// Each shard gets a part; see [`PageHome::cut`].
    Cut,
}

impl PageHome {
    pub fn of(seed: WorldSeed, key: &[u8]) -> Self {
        match PageKey::from_bytes(key) {
            Ok(PageKey::Estate(_) | PageKey::RequestKeys(_)) => Self::Both,
            Ok(PageKey::JournalSegment(_)) => Self::Cut,
            Ok(key) => key.bucket(seed).map_or(Self::Parent, Self::Bucket),
            Err(_) => Self::Parent,
        }
    }

    /// The parent's and the child's part of a page, each with its key. The parent keeps a malformed page, and reports it when it is loaded.
    pub fn cut(key: &[u8], page: &[u8], first: Bucket) -> [Option<(Bytes, Bytes)>; 2] {
        if let Ok(PageKey::JournalSegment(id)) = PageKey::from_bytes(key)
            && let Ok(halves) = id.cut(page, first)
        {
            return halves
                .map(|half| half.map(|(id, page)| (PageKey::JournalSegment(id).to_bytes().into(), page.into())));
        }
        [Some((Bytes::copy_from_slice(key), Bytes::copy_from_slice(page))), None]
    }

    /// Whether the page summarizes a whole shard, so that a merge rewrites it instead of moving it.
    pub fn is_summary(key: &[u8]) -> bool {
        matches!(
            PageKey::from_bytes(key),
            Ok(PageKey::Head | PageKey::Estate(_) | PageKey::EstateGroup(_) | PageKey::RequestKeys(_))
        )
    }
}

impl Game {
    /// Restores the game from its `pages` and the prefixes of its `lazy` pages, whose bodies stay on disk.
    pub(crate) fn restore(
        (seed, rules, level): (WorldSeed, RuleBook, FeatureLevel),
        pages: &[&(Bytes, Bytes)],
        lazy: &[(Bytes, Bytes)],
    ) -> Result<Self, PageError> {
        let pages = pages.iter().map(|(key, page)| Ok((PageKey::from_bytes(key)?, &page[..])));
        let mut pages = pages.collect::<Result<Vec<_>, PageError>>()?;
        let mut prefixes = Vec::with_capacity(lazy.len());
        for (key, prefix) in lazy {
            match LazyPage::of(PageKey::from_bytes(key)?) {
                Some(LazyPage::Chunk(chunk)) => prefixes.push((chunk, &prefix[..])),
                Some(page) => pages.push((page.key(), &prefix[..])),
                None => {}
            }
        }
        let mut game = Self(Land::restore(seed, rules, pages, prefixes)?);
        game.raise(level);
        Ok(game)
    }

    /// Passes each page that changed since the last call to `take`, with a writer of its key. `None` is a deleted page.
    pub(crate) fn drain_changes(&mut self, mut take: impl FnMut(&dyn Fn(&mut Vec<u8>), Option<&[u8]>)) {
        self.0.drain_changes(|key, page| take(&|bytes| key.write(bytes), page));
    }

    pub(crate) fn sizes(&self) -> Vec<(&'static str, Size)> {
        self.0.sizes()
    }

    /// Whether `chunk` is on disk and not in memory.
    pub(crate) fn is_evicted(&self, chunk: ChunkId) -> bool {
        self.0.readiness(chunk) == Readiness::Stored
    }

    /// Which of `chunks`, all needed at once, must be loaded. The others are pinned until those have arrived.
    pub(crate) fn missing(&self, chunks: impl Iterator<Item = ChunkId>) -> BTreeSet<LazyPage> {
        chunks.map(LazyPage::Chunk).filter(|page| self.0.lacks_page(*page)).collect()
    }

    /// Whether applying `input` may need a page that is not in memory. A false answer pins no chunk.
    #[inline]
    pub(crate) fn may_lack(&self, input: Input<'_>) -> bool {
        match (input, input.chunk()) {
            (Input::Write(Envelope::Action(_)), _) => true,
            (Input::Write(_), Some(chunk)) => self.is_evicted(chunk),
            // The batch may bring rules under which the channel needs another page.
            (Input::Write(envelope), None) if envelope.channel().is_some() => true,
            (Input::Errand(errand), _) if errand.chore.other_part().is_some() => true,
            (_, chunk) => {
                chunk.is_some_and(|it| self.is_evicted(it))
                    || self.rows_for(input, self.rules()).into_iter().any(|page| self.0.lacks_page(page))
            }
        }
    }

    /// The pages to load before `input` is applied under these `rules`. Its other pages are pinned until those have arrived.
    pub(crate) fn missing_to_apply(&self, input: Input<'_>, rules: &RuleBook) -> impl Iterator<Item = LazyPage> {
        let pages = input.chunk().map(LazyPage::Chunk).into_iter().chain(self.rows_for(input, rules));
        pages.filter(|page| self.0.lacks_page(*page))
    }

    /// The pages to load before a query with this `target` is answered.
    pub(super) fn missing_at(&self, target: Target<'_>) -> BTreeSet<LazyPage> {
        let pages = self.0.pages_for(target, &self.rules().mechanics.logic);
        pages.into_iter().filter(|page| self.0.lacks_page(*page)).collect()
    }

    /// The pages that `input` needs besides the chunk of an errand or a backfill.
    fn rows_for(&self, input: Input<'_>, rules: &RuleBook) -> Vec<LazyPage> {
        let pages_for = |target| self.0.pages_for(target, &rules.mechanics.logic);
        match input {
            Input::Write(envelope) => {
                let mut pages = pages_for(envelope.target());
                if let Envelope::Action(call) = envelope {
                    pages.extend(self.0.journal().segments_for(&call.request));
                }
                pages
            }
            Input::Errand(errand) => {
                let documents = errand.chore.other_part().map(Target::Part).into_iter().flat_map(pages_for);
                self.0.rows_for_errand(errand).chain(documents).collect()
            }
            Input::Report(report, _) => self.0.rows_for_report(report).collect(),
            Input::Payment(_)
            | Input::PaymentAck(..)
            | Input::Abort(_)
            | Input::Estate(_)
            | Input::EstateAck(_)
            | Input::Backfill(_)
            | Input::Estates(_)
            | Input::EstateAcks(_) => Vec::new(),
        }
    }

    /// Takes what the store has for `wanted`.
    pub(crate) fn load_page(&mut self, wanted: LazyPage, page: Option<&[u8]>) -> Result<(), PageError> {
        self.0.load_page(wanted, page)
    }

    /// Evicts cold pages until about `bytes` are free; returns their number.
    pub fn evict_cold(&mut self, bytes: usize) -> usize {
        self.0.evict_cold(bytes)
    }

    /// The size of the pages that eviction can free.
    pub fn loaded_bytes(&self) -> usize {
        self.0.loaded_bytes()
    }

    /// Removes and returns the buckets from `first` on.
    pub(crate) fn split_off(&mut self, first: Bucket) -> Self {
        Self(self.0.split_off(first))
    }

    pub(crate) fn absorb(&mut self, other: Self) {
        self.0.absorb(other.0);
    }
}
