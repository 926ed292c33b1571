//! Splits a [`Land`] at a bucket, and merges two.
//!
//! All state belongs to a bucket: fields to their chunk's, wallets and outgoing errands to their player's, payments and incoming errands to
//! the bucket in which they arose. So a split only moves entries. The running totals are divided so that each part balances and their sum
//! is unchanged.

use super::{
    Chunk, Land, PageKey, Totals, audit,
    errand_receiver::ErrandHistory,
    ledger::{minus, plus},
    trades::Intent,
};
use crate::action::ACCESS_BUCKET;
use crate::{Acorns, Bucket, WorldSeed};
use std::collections::BTreeMap;

impl PageKey {
    /// The bucket that a page belongs to; `None` if the page describes the whole land. A segment of the journal has entries of other
    /// buckets too, so a split must [cut](super::SegmentId::cut) it.
    pub fn bucket(&self, seed: WorldSeed) -> Option<Bucket> {
        match self {
            Self::Head | Self::Estate(_) | Self::RequestKeys(_) | Self::EstateGroup(_) => None,
            Self::Chunk(chunk) | Self::Tenure(chunk, _) | Self::EstateReports(chunk) => {
                Some(Bucket::of_chunk(seed, *chunk))
            }
            Self::Player(player)
            | Self::Affairs(player)
            | Self::Profile(player)
            | Self::EstateIndex(player)
            | Self::Documents(player) => Some(Bucket::of_player(seed, player)),
            Self::Channel(bucket, _) | Self::Ran(bucket, _) => Some(*bucket),
            Self::Binding(id) => Some(id.bucket()),
            Self::Journal(id) => Some(id.bucket),
            Self::JournalSegment(id) => Some(id.bucket()),
            Self::Access(_) => Some(ACCESS_BUCKET),
        }
    }
}

impl Land {
    /// Moves out the buckets from `first` on. All changes must have been taken with [`Land::take_changes`].
    #[must_use]
    pub fn split_off(&mut self, first: Bucket) -> Self {
        debug_assert!(self.changes.is_empty(), "a checkpoint of the whole comes first");
        let seed = self.seed;
        let moves = |bucket: Bucket| bucket >= first;
        let chunks: BTreeMap<_, Chunk> =
            self.chunks.extract_if(.., |chunk, _| moves(Bucket::of_chunk(seed, *chunk))).collect();
        let mut child = Self {
            stored: self.stored.extract_if(.., |chunk| moves(Bucket::of_chunk(seed, *chunk))).collect(),
            chunk_bytes: chunks.values().map(Chunk::counted_bytes).sum(),
            chunks,
            wallets: self.wallets.split_off(|player| moves(Bucket::of_player(seed, player))),
            outbox: self.outbox.split_off(moves),
            profiles: self.profiles.extract_if(.., |player, _| moves(Bucket::of_player(seed, player))).collect(),
            documents: self.documents.extract_if(.., |player, _| moves(Bucket::of_player(seed, player))).collect(),
            bindings: self.bindings.split_off(moves),
            request_keys: self.request_keys.copy(),
            journal: self.journal.split_off(first),
            activities: self.activities.split_off(|player| moves(Bucket::of_player(seed, player))),
            histories: self.histories.extract_if(.., |(bucket, _), _| moves(*bucket)).collect(),
            intents: self.intents.split_off(seed, moves),
            entry: self.entry,
            estates: self.estates.split_off(|chunk| moves(Bucket::of_chunk(seed, chunk))),
            tenures: self.tenures.split_off(|chunk| moves(Bucket::of_chunk(seed, chunk))),
            reports: self.reports.split_off(|chunk| moves(Bucket::of_chunk(seed, chunk))),
            index: self.index.split_off(|player| moves(Bucket::of_player(seed, player))),
            version_floor: self.version_floor,
            level: self.level,
            lists_owners: self.lists_owners,
            lists_estates: self.lists_estates,
            ..Self::new(seed, self.rules.clone())
        };
        self.chunk_bytes -= child.chunk_bytes;
        self.hand = None;
        for ((_, player), channel) in child.outbox.channels() {
            self.estates.owe(player, |pending| minus(pending, channel.owed()));
            child.estates.owe(player, |pending| plus(pending, channel.owed()));
        }
        child.totals = child.take_totals(&mut self.totals);
        (self.changes.head, child.changes.head) = (true, true);
        child
    }

    /// Merges a land with disjoint buckets, all of whose changes must have been taken with [`Land::take_changes`].
    pub fn absorb(&mut self, other: Self) {
        debug_assert!(other.changes.is_empty(), "a last checkpoint of it comes first");
        if other.rules.version > self.rules.version {
            self.rules = other.rules;
        }
        self.chunks.extend(other.chunks);
        self.stored.extend(other.stored);
        self.chunk_bytes += other.chunk_bytes;
        self.wallets.absorb(other.wallets);
        self.outbox.absorb(other.outbox);
        self.profiles.extend(other.profiles);
        self.documents.extend(other.documents);
        self.bindings.absorb(other.bindings);
        self.request_keys.absorb(other.request_keys);
        let tenures =
            [(std::mem::take(&mut self.tenures), self.journal.ticks()), (other.tenures, other.journal.ticks())];
        self.journal.absorb(other.journal);
        for (tenures, ticks) in tenures {
            self.insert_tenures(tenures, ticks);
        }
        self.activities.absorb(other.activities);
        self.histories.extend(other.histories);
        self.intents.absorb(other.intents);
        if other.lists_estates {
            // Both checkpoints may have such a page for the same player, and may have come from different nodes.
            self.changes.estates.extend(other.estates.players());
            self.lists_estates = true;
        }
        self.estates.absorb(other.estates);
        self.reports.absorb(other.reports);
        self.index.absorb(other.index);
        self.align_tenures();
        self.totals = audit::add(&self.totals, &other.totals);
        self.version_floor = self.version_floor.max(other.version_floor);
        self.changes.head = true;
    }

    /// Moves this child's share out of the totals of the whole.
    fn take_totals(&self, whole: &mut Totals) -> Totals {
        let wallets = self.wallets.sum();
        let intents = self.histories.values().flat_map(ErrandHistory::intents);
        let set_aside = intents.map(Intent::acorns).fold(self.activities.escrowed(), plus);
        let in_flight = self.outbox.channels().map(|(_, channel)| channel.in_flight).fold(Acorns::ZERO, plus);
        let accruing = self.outbox.channels().map(|(_, channel)| channel.accruing).fold(Acorns::ZERO, plus);
        let mut take = |from: fn(&mut Totals) -> &mut Acorns, most: Acorns| {
            let amount = most.min(*from(whole));
            *from(whole) = minus(*from(whole), amount);
            amount
        };
        let (held, owed) = (plus(wallets, set_aside), plus(in_flight, accruing));
        let (granted, harvested) = (take(|all| &mut all.granted, held), take(|all| &mut all.harvested, owed));
        Totals {
            wallets: take(|all| &mut all.wallets, wallets),
            set_aside: take(|all| &mut all.set_aside, set_aside),
            in_flight: take(|all| &mut all.in_flight, in_flight),
            accruing: take(|all| &mut all.accruing, accruing),
            granted,
            received: take(|all| &mut all.received, minus(held, granted)),
            harvested,
            brought: take(|all| &mut all.brought, minus(owed, harvested)),
            ..Totals::default()
        }
    }
}
