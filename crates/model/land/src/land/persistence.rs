//! Checkpoints, restores, splits and merges of a [`Land`]. The parts do the work; this file adds the head page, and what ties two parts.

use super::notices::Notices;
use super::{Land, Parts};
use crate::page;
use crate::page::{Checkpoint, Counters, Head, PageError, PageKey};
use primitives::part::{Cut, PageWriter, Part, Size};
use world::{Acorns, Bucket, ChunkId, RuleBook, WorldSeed};

/// The head page in the store.
#[derive(Clone, Copy, Debug)]
pub(super) struct StoredHead {
    /// `None` while there is no page.
    counters: Option<Counters>,
    /// Whether the page is written even if every counter is zero.
    is_required: bool,
}

impl StoredHead {
    pub const NONE: Self = Self { counters: None, is_required: false };
    const REWRITE: Self = Self { counters: None, is_required: true };

    fn is_outdated(&self, now: &Counters) -> bool {
        self.is_required || self.counters.unwrap_or_default() != *now
    }
}

impl Land {
    /// Restores the land from a checkpoint: `pages` in any order (chunks among them are in memory at once), and in
    /// `stored` the chunks that are only in the store, each with what is [needed](crate::LazyPage::needed) of its page. That much
    /// suffices for any other lazy page too, which then stays in the store.
    pub fn restore<B: AsRef<[u8]>, C: AsRef<[u8]>>(
        seed: WorldSeed,
        rules: RuleBook,
        pages: impl IntoIterator<Item = (PageKey, B)>,
        stored: impl IntoIterator<Item = (ChunkId, C)>,
    ) -> Result<Self, PageError> {
        let pages: Vec<(PageKey, B)> = pages.into_iter().collect();
        let stored: Vec<(ChunkId, C)> = stored.into_iter().collect();

        let stored: Vec<_> = stored.iter().map(|(id, prefix)| (*id, prefix.as_ref())).collect();
        Self::of_checkpoint(seed, rules, pages.iter().map(|(key, page)| (*key, page.as_ref())).collect(), &stored)
    }

    /// Everything that has changed since the last call, by key; `None` means that the page is to be deleted.
    pub fn take_changes(&mut self) -> Vec<(PageKey, Option<Vec<u8>>)> {
        let mut pages = Vec::new();
        self.drain_changes(|key, page| pages.push((key, page.map(<[u8]>::to_vec))));
        pages
    }

    /// Like [`Land::take_changes`], but passes each page in a buffer that is reused.
    pub fn drain_changes(&mut self, mut take: impl FnMut(PageKey, Option<&[u8]>)) {
        self.write_changes(&mut PageWriter::new(&mut take));
    }

    fn write_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        let counters = self.counters();
        if self.head.is_outdated(&counters) {
            page::write(pages, PageKey::Head, Some(Head::from(counters)));
            self.head = StoredHead { counters: Some(counters), is_required: false };
        }
        self.parts.drain_changes(pages);
    }

    /// The name and the size of each part.
    pub fn sizes(&self) -> Vec<(&'static str, Size)> {
        let has_head = self.head.counters.is_some() || self.head.is_outdated(&self.counters());
        // The names are labels of a metric, so the inbox keeps its released one.
        let label = |(name, size)| (if name == "inbox" { "histories" } else { name }, size);
        let mut sizes: Vec<_> = self.parts.sizes().into_iter().map(label).collect();
        sizes.push(("head", Size { pages: has_head.into(), bytes: size_of::<Self>() }));
        sizes
    }

    /// About how much memory all parts take, in bytes.
    pub fn heap_bytes(&self) -> usize {
        self.parts.size().bytes
    }

    /// Moves out the buckets from `first` on. All changes must have been taken with [`Land::take_changes`].
    #[must_use]
    pub fn split_off(&mut self, first: Bucket) -> Self {
        self.head = StoredHead::REWRITE;
        let parts = self.parts.split_off(Cut { seed: self.env.seed, first });
        let mut child = Self { env: self.env.clone(), parts, head: StoredHead::REWRITE, notices: Notices::default() };

        let escrowed = child.escrowed();
        self.parts.ledger.move_escrow(&mut child.parts.ledger, escrowed);
        child
    }

    /// Merges a land with disjoint buckets, all of whose changes must have been taken with [`Land::take_changes`].
    pub fn absorb(&mut self, mut other: Self) {
        if other.env.rules.version > self.env.rules.version {
            self.env.rules = other.env.rules;
        }

        // Tenures age by the journal's ticks, which each land has counted for itself.
        let ticks = self.parts.journal.merged_ticks(&other.parts.journal);
        for parts in [&mut self.parts, &mut other.parts] {
            parts.tenures.rebase(parts.journal.ticks(), ticks);
        }

        self.parts.absorb(other.parts);
        self.fields_mut().align_tenures();
        self.head = StoredHead::REWRITE;
    }

    fn of_checkpoint(
        seed: WorldSeed,
        rules: RuleBook,
        mut pages: Vec<(PageKey, &[u8])>,
        stored: &[(ChunkId, &[u8])],
    ) -> Result<Self, PageError> {
        pages.sort_unstable_by_key(|(key, _)| *key);
        let checkpoint = Checkpoint::new(&rules, &pages, stored)?;
        let head = StoredHead { counters: checkpoint.head, is_required: false };
        let parts = Parts::restore(&checkpoint)?;

        let mut land = Self { parts, head, ..Self::new(seed, rules) };
        land.parts.ledger.restore_escrow(land.escrowed());
        land.parts.ledger.totals().check()?;
        Ok(land)
    }

    fn counters(&self) -> Counters {
        Counters {
            totals: self.parts.ledger.flows(),
            version_floor: self.parts.chunks.version_floor(),
            ticks: self.parts.journal.ticks(),
            latest_entry: self.parts.journal.latest_entry(),
            report_version: self.parts.estate_reports.version(),
            payment_floor: self.parts.ledger.payment_floor(),
            holds_timers: self.parts.timers.is_held(),
            backfill: self.parts.estate_reports.backfill(),
        }
    }

    fn escrowed(&self) -> Acorns {
        self.parts.activities.escrowed().plus(self.parts.inbox.escrowed())
    }
}
