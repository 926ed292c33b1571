//! The lines of [channels](world::channel). Each channel has a page of its own, and nothing of it stays in memory while it is not used.

use super::paged_table::{PagedRow, PagedTable};
use super::table::Row;
use crate::page::{LazyPage, PageFault, PageKey};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use world::channel::{ChannelAddress, ChannelId, Line, Stamp};
use world::rules::channels::ChannelRules;
use world::{Json, Millis, PlayerName};

const HOUR_MS: u64 = 3_600_000;

pub type Channels = PagedTable<ChannelRow>;

/// One channel. The row outlives its lines, so that no number is used twice.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ChannelRow {
    /// `None` only until the first line is appended.
    address: Option<ChannelAddress>,
    /// The highest number that is no longer kept.
    dropped: u64,
    entries: VecDeque<LineEntry>,
}

/// A line, or the tombstone that tells followers of its removal.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LineEntry {
    pub stamp: Stamp,
    /// The [journal's ticks](super::journal) at the post.
    tick: u64,
    pub player: Option<PlayerName>,
    /// `None` in a tombstone.
    pub value: Option<Json>,
    pub is_reported: bool,
}

/// The present by both of a shard's clocks. A line is old only if they agree, so a wall clock that jumps ahead expires nothing.
#[derive(Clone, Copy, Debug)]
pub struct Moment {
    pub time: Millis,
    pub ticks: u64,
}

impl LineEntry {
    pub fn line(&self) -> Option<Line> {
        Some(Line::new(self.stamp, self.player, self.value.clone()?))
    }

    fn has_expired(&self, rules: &ChannelRules, now: Moment) -> bool {
        let hours = u64::from(rules.max_age_h);
        now.time.0.saturating_sub(self.stamp.time.0) >= hours * HOUR_MS && now.ticks.saturating_sub(self.tick) >= hours
    }
}

impl ChannelRow {
    pub fn address(&self) -> Option<&ChannelAddress> {
        self.address.as_ref()
    }

    /// The highest number that the rules do not keep at `now`, and the entries above it. Only a post erases the others.
    pub fn kept(&self, rules: &ChannelRules, now: Moment) -> (u64, impl Iterator<Item = &LineEntry>) {
        let surplus = self.entries.len().saturating_sub(rules.keep.into());
        let expired = self.entries.iter().take_while(|entry| entry.has_expired(rules, now)).count();
        let first = surplus.max(expired);

        let dropped = self.entries.range(..first).next_back().map_or(self.dropped, |entry| entry.stamp.number);
        (dropped, self.entries.range(first..))
    }

    /// Appends a line whose number is above `floor`.
    pub fn append(&mut self, post: NewLine, rules: &ChannelRules, now: Moment, floor: u64) -> Stamp {
        let last = self.entries.back().map_or(self.dropped, |entry| entry.stamp.number);
        let stamp = Stamp { number: last.max(floor) + 1, time: now.time };
        let NewLine { channel, player, value } = post;

        self.address = Some(channel);
        self.entries.push_back(LineEntry { stamp, tick: now.ticks, player, value: Some(value), is_reported: false });

        let (dropped, _) = self.kept(rules, now);
        self.dropped = dropped;
        while self.entries.pop_front_if(|entry| entry.stamp.number <= dropped).is_some() {}
        stamp
    }

    pub fn entry_mut(&mut self, number: u64) -> Option<&mut LineEntry> {
        self.entries.iter_mut().find(|entry| entry.stamp.number == number)
    }
}

/// A line that has no stamp yet.
pub struct NewLine {
    pub channel: ChannelAddress,
    pub player: Option<PlayerName>,
    pub value: Json,
}

impl Row for ChannelRow {
    type Key = ChannelId;
    type Index = ();

    fn page_key(id: Self::Key) -> PageKey {
        PageKey::Lines(id)
    }

    fn key_of(page: PageKey) -> Option<Self::Key> {
        if let PageKey::Lines(id) = page { Some(id) } else { None }
    }

    fn check(&self) -> Result<(), PageFault> {
        let numbers = std::iter::once(self.dropped).chain(self.entries.iter().map(|entry| entry.stamp.number));
        let is_valid = self.address.is_some() && numbers.is_sorted_by(|one, next| one < next);
        is_valid.then_some(()).ok_or(PageFault::Invalid("an impossible list of lines"))
    }

    fn extra_bytes(&self) -> usize {
        let values: usize = self.entries.iter().filter_map(|entry| entry.value.as_ref()).map(Json::bytes).sum();
        self.entries.len() * size_of::<LineEntry>() + values
    }
}

impl PagedRow for ChannelRow {
    const TAG: u8 = PageKey::LINES_TAG;

    fn lazy_page(id: Self::Key) -> LazyPage {
        LazyPage::Lines(id)
    }

    fn is_idle(&self) -> bool {
        true
    }

    /// Every row is idle, so a restore need not decode it.
    fn needed_len(_: &[u8]) -> usize {
        0
    }
}
