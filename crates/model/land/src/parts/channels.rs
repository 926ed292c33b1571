//! The lines of [channels](world::channel). Each channel has a page of its own, and nothing of it stays in memory while it is not used.

use super::paged_table::{PagedRow, PagedTable};
use super::table::{Row, keyed_by};
use crate::page::{PageFault, PageKey};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use world::channel::{ChannelAddress, ChannelId, Line, Purge, Stamp};
use world::rules::channels::ChannelRules;
use world::{Json, Millis, PlayerName};

const HOUR_MS: u64 = 3_600_000;
/// The displaced lines that a row remembers for its subscribers. One who lacks more posts gets the whole channel.
const MAX_DISPLACED: usize = 64;

pub type Channels = PagedTable<ChannelRow>;

/// One channel. The row outlives its lines, so that no number is used twice.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ChannelRow {
    /// `None` only until the first line is appended.
    address: Option<ChannelAddress>,
    /// The highest number that is no longer kept.
    dropped: u64,
    entries: VecDeque<LineEntry>,
    /// The numbers of the latest lines that their own authors have displaced, in the order of that. Omitted below feature level 7.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    displaced: VecDeque<u64>,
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

    /// The time at which the line expires; `None` while it also waits for a tick.
    pub fn expiry(&self, rules: &ChannelRules, ticks: u64) -> Option<Millis> {
        let hours = u64::from(rules.max_age_h);
        (ticks.saturating_sub(self.tick) >= hours).then(|| self.stamp.time.plus(hours * HOUR_MS))
    }

    fn has_expired(&self, rules: &ChannelRules, now: Moment) -> bool {
        self.expiry(rules, now.ticks).is_some_and(|expiry| expiry <= now.time)
    }
}

impl ChannelRow {
    pub fn address(&self) -> Option<&ChannelAddress> {
        self.address.as_ref()
    }

    /// The highest number that the row no longer has.
    pub fn dropped(&self) -> u64 {
        self.dropped
    }

    /// The number of the latest line.
    pub fn last(&self) -> u64 {
        self.entries.back().map_or(self.dropped, |entry| entry.stamp.number)
    }

    pub fn displaced(&self) -> impl Iterator<Item = u64> {
        self.displaced.iter().copied()
    }

    /// Whether the row can tell a subscriber who has the lines up to `after` all that has changed since.
    pub fn can_resume(&self, after: u64) -> bool {
        let missed = self.last().checked_sub(after);
        missed.is_some_and(|posts| self.displaced.len() < MAX_DISPLACED || posts <= MAX_DISPLACED as u64)
    }

    /// The highest number that the rules do not keep at `now`, and the entries above it. A post or a purge erases the others.
    pub fn kept<'a>(
        &'a self,
        rules: &ChannelRules,
        now: Moment,
    ) -> (u64, impl Iterator<Item = &'a LineEntry> + use<'a>) {
        let surplus = self.entries.len().saturating_sub(rules.keep.into());
        let expired = self.entries.iter().take_while(|entry| entry.has_expired(rules, now)).count();
        let first = surplus.max(expired);

        let dropped = self.entries.range(..first).next_back().map_or(self.dropped, |entry| entry.stamp.number);
        (dropped, self.entries.range(first..))
    }

    /// Appends a line whose number is above `floor`.
    pub fn append(&mut self, post: NewLine, rules: &ChannelRules, now: Moment, floor: u64) -> Stamp {
        let stamp = Stamp { number: self.last().max(floor) + 1, time: now.time };
        let NewLine { channel, player, value, has_quota } = post;
        if has_quota {
            self.displace(player, rules, now);
        }

        self.address = Some(channel);
        self.entries.push_back(LineEntry { stamp, tick: now.ticks, player, value: Some(value), is_reported: false });

        let (dropped, _) = self.kept(rules, now);
        self.drop_through(dropped);
        stamp
    }

    /// Makes room in a full channel at the expense of a player who would hold more than a quarter of it: `poster`, or else the heaviest.
    fn displace(&mut self, poster: Option<PlayerName>, rules: &ChannelRules, now: Moment) {
        let keep = usize::from(rules.keep);
        if self.kept(rules, now).1.count() < keep {
            return;
        }

        let mut held = BTreeMap::<PlayerName, usize>::new();
        for author in self.entries.iter().filter_map(|entry| entry.player).chain(poster) {
            *held.entry(author).or_default() += 1;
        }
        let over_share = held.into_iter().filter(|(_, lines)| *lines > keep.div_ceil(4));
        let Some((author, _)) = over_share.max_by_key(|&(author, lines)| (Some(author) == poster, lines)) else {
            return;
        };

        // The channel's oldest line is dropped as usual.
        let oldest = self.entries.iter().position(|entry| entry.player == Some(author)).filter(|at| *at > 0);
        self.displaced.extend(oldest.and_then(|at| self.entries.remove(at)).map(|entry| entry.stamp.number));
        if self.displaced.len() > MAX_DISPLACED {
            self.displaced.pop_front();
        }
    }

    /// Drops the purge's old lines, and leaves tombstones of its hidden ones.
    pub fn purge(&mut self, purge: &Purge) {
        self.drop_through(purge.through);
        for entry in self.entries.iter_mut().filter(|entry| purge.hidden.binary_search(&entry.stamp.number).is_ok()) {
            entry.value = None;
        }
    }

    fn drop_through(&mut self, number: u64) {
        while let Some(entry) = self.entries.pop_front_if(|entry| entry.stamp.number <= number) {
            self.dropped = entry.stamp.number;
        }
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
    /// Whether a full channel drops a line of a player with more than a quarter of it, and not its oldest line.
    pub has_quota: bool,
}

impl Row for ChannelRow {
    type Key = ChannelId;
    type Index = ();

    keyed_by!(Lines(id));

    fn check(&self) -> Result<(), PageFault> {
        let numbers = std::iter::once(self.dropped).chain(self.entries.iter().map(|entry| entry.stamp.number));
        let is_valid = self.address.is_some() && numbers.is_sorted_by(|one, next| one < next);
        is_valid.then_some(()).ok_or(PageFault::Invalid("an impossible list of lines"))
    }

    fn extra_bytes(&self) -> usize {
        let values: usize = self.entries.iter().filter_map(|entry| entry.value.as_ref()).map(Json::bytes).sum();
        self.entries.len() * size_of::<LineEntry>() + values + self.displaced.len() * size_of::<u64>()
    }
}

impl PagedRow for ChannelRow {
    const TAG: u8 = PageKey::LINES_TAG;

    fn is_idle(&self) -> bool {
        true
    }

    /// Every row is idle, so a restore need not decode it.
    fn needed_len(_: &[u8]) -> usize {
        0
    }
}
