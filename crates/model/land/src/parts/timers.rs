//! The timers of players. They are paged, and only a twelve-byte entry for each player with timers stays in memory.

use super::paged_table::{Paged, PagedRow, PagedTable};
use super::table::{Row, keyed_by};
use crate::page::{Checkpoint, PageError, PageFault, PageKey};
use primitives::part::{Cut, PageWriter, Part, Size};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::Bound;
use world::Millis;
use world::timer::{DueCursor, Timer, TimersId};

/// The memory of one entry in an index, with its share of the B-tree's nodes.
const ENTRY_BYTES: usize = 27;

/// The timers of one [`TimersId`]. They are of one player, unless hashes collide.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct TimerRow {
    /// It comes first, so that a restore needs only a prefix of the page.
    summary: Summary,
    /// By their next attempts.
    timers: Vec<Timer>,
}

/// What the indexes hold of a row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "TimerSummary")]
struct Summary {
    next_attempt: Millis,
    /// Since when the oldest timer with a failed attempt is due.
    failing_since: Option<Millis>,
}

impl Summary {
    fn of(timers: &[Timer]) -> Option<Self> {
        let failing_since = timers.iter().filter(|timer| timer.attempts > 0).map(Timer::due_since).min();
        Some(Self { next_attempt: timers.first()?.next_attempt, failing_since })
    }

    /// Decodes the beginning of a row's page, after its format byte and the header of its array.
    fn of_page(page: &[u8]) -> Result<Self, PageFault> {
        let mut rest = page.get(2..).unwrap_or_default();
        primitives::compact::decode(&mut rest).map_err(|refused| PageFault::Decode(refused.to_string()))
    }
}

impl Row for TimerRow {
    type Key = TimersId;
    type Index = ();

    keyed_by!(Timers(id));

    fn check(&self) -> Result<(), PageFault> {
        let is_sorted = self.timers.is_sorted_by_key(|timer| timer.next_attempt);
        let is_valid = is_sorted && Summary::of(&self.timers) == Some(self.summary);
        is_valid.then_some(()).ok_or(PageFault::Invalid("an impossible list of timers"))
    }

    fn extra_bytes(&self) -> usize {
        self.timers.iter().map(Timer::bytes).sum()
    }
}

impl PagedRow for TimerRow {
    const TAG: u8 = PageKey::TIMERS_TAG;
    /// The format byte, the headers of two arrays, and two integers.
    const SUMMARY_BYTES: usize = 21;

    fn is_idle(&self) -> bool {
        true
    }

    fn needed_len(page: &[u8]) -> usize {
        page.len().min(Self::SUMMARY_BYTES)
    }
}

/// A time and a row in 96 bits, most significant first. A time beyond the year 2527 counts as that year.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Entry([u32; 3]);

impl Entry {
    const LAST_MS: u64 = (1 << (96 - TimersId::BITS)) - 1;
    const ID_MASK: u64 = (1 << TimersId::BITS) - 1;

    #[expect(clippy::cast_possible_truncation, reason = "each cast takes one word")]
    fn new((time, id): DueCursor) -> Self {
        let bits = u128::from(time.0.min(Self::LAST_MS)) << TimersId::BITS | u128::from(id.0 & Self::ID_MASK);
        Self([(bits >> 64) as u32, (bits >> 32) as u32, bits as u32])
    }

    fn unpack(&self) -> DueCursor {
        let [high, middle, low] = self.0.map(u64::from);
        let id = (middle << 32 | low) & Self::ID_MASK;
        (Millis((high << 32 | middle) >> (TimersId::BITS - 32)), TimersId(id))
    }
}

#[derive(Clone, Debug, Default)]
pub struct Timers {
    rows: PagedTable<TimerRow>,
    /// Every row, by its next attempt.
    due: BTreeSet<Entry>,
    /// The rows that have a timer with a failed attempt, by that timer's time.
    failing: BTreeSet<Entry>,
    /// Whether no timer fires, because the land is a restored copy.
    is_held: bool,
}

impl Timers {
    pub fn is_empty(&self) -> bool {
        self.due.is_empty()
    }

    /// The timers of a row that is in memory, by their next attempts.
    pub fn get(&self, id: TimersId) -> &[Timer] {
        self.rows.get(&id).map_or(&[], |row| &row.timers)
    }

    /// Changes the timers of a row that is in memory.
    pub fn update<T>(&mut self, id: TimersId, change: impl FnOnce(&mut Vec<Timer>) -> T) -> T {
        let (before, result, after) = self.rows.update(id, |row| {
            let before = Summary::of(&row.timers);
            let result = change(&mut row.timers);
            row.timers.sort_by_key(|timer| timer.next_attempt);
            row.timers.shrink_to_fit();

            let after = Summary::of(&row.timers);
            row.summary = after.unwrap_or_default();
            (before, result, after)
        });

        if let Some(Summary { next_attempt, failing_since }) = before {
            self.due.remove(&Entry::new((next_attempt, id)));
            failing_since.inspect(|since| _ = self.failing.remove(&Entry::new((*since, id))));
        }
        match after {
            Some(summary) => self.index(id, summary),
            None => self.rows.remove(id),
        }
        result
    }

    fn index(&mut self, id: TimersId, Summary { next_attempt, failing_since }: Summary) {
        self.due.insert(Entry::new((next_attempt, id)));
        self.failing.extend(failing_since.map(|since| Entry::new((since, id))));
    }

    /// The time of the next attempt, unless the timers are held.
    #[inline]
    pub fn next_attempt(&self) -> Option<Millis> {
        self.due.first().filter(|_| !self.is_held).map(|entry| entry.unpack().0)
    }

    /// The rows after `after` whose next attempts are due at `time`, oldest first.
    pub fn due(&self, time: Millis, after: Option<DueCursor>) -> impl Iterator<Item = DueCursor> {
        let start = after.map_or(Bound::Unbounded, |cursor| Bound::Excluded(Entry::new(cursor)));
        let rows = self.due.range((start, Bound::Unbounded)).map(Entry::unpack);
        rows.take_while(move |(next_attempt, _)| *next_attempt <= time && !self.is_held)
    }

    /// Since when the oldest timer is due, and that timer if its row is in memory. The time may be in the future.
    pub fn oldest(&self) -> Option<(Millis, Option<&Timer>)> {
        let (since, id) = self.due.first().into_iter().chain(self.failing.first()).min()?.unpack();
        Some((since, self.rows.peek(&id).and_then(|row| row.timers.iter().min_by_key(|timer| timer.due_since()))))
    }

    pub fn is_held(&self) -> bool {
        self.is_held
    }

    pub fn set_held(&mut self, is_held: bool) {
        self.is_held = is_held;
    }
}

impl Paged for Timers {
    type Row = TimerRow;

    fn rows(&self) -> &PagedTable<TimerRow> {
        &self.rows
    }

    fn rows_mut(&mut self) -> &mut PagedTable<TimerRow> {
        &mut self.rows
    }
}

impl Part<PageKey> for Timers {
    fn restore(checkpoint: &Checkpoint<'_>) -> Result<Self, PageError> {
        let is_held = checkpoint.counters().holds_timers;
        let mut part = Self { rows: PagedTable::restore(checkpoint)?, is_held, ..Self::default() };
        for (id, prefix) in checkpoint.pages(TimerRow::key_of) {
            part.index(id, Summary::of_page(prefix).map_err(|fault| fault.at(PageKey::Timers(id)))?);
        }
        Ok(part)
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        self.rows.drain_changes(pages);
    }

    fn size(&self) -> Size {
        let rows = self.rows.size();
        Size { bytes: rows.bytes + ENTRY_BYTES * (self.due.len() + self.failing.len()), ..rows }
    }

    fn split_off(&mut self, cut: Cut) -> Self {
        let moves = |entry: &Entry| cut.moves(entry.unpack().1.bucket());
        Self {
            rows: self.rows.split_off(cut),
            due: self.due.extract_if(.., moves).collect(),
            failing: self.failing.extract_if(.., moves).collect(),
            is_held: self.is_held,
        }
    }

    fn absorb(&mut self, mut other: Self) {
        self.rows.absorb(other.rows);
        self.due.append(&mut other.due);
        self.failing.append(&mut other.failing);
        self.is_held |= other.is_held;
    }
}

#[test]
fn an_entry_keeps_its_time_and_its_row_and_sorts_by_time() {
    let cursors = [(0, Entry::ID_MASK), (1, 0), (world::timer::MAX_TIME.0, 0xa_bcde_f012_3456)];
    let cursors = cursors.map(|(time, id)| (Millis(time), TimersId(id)));
    assert_eq!(cursors.map(|cursor| Entry::new(cursor).unpack()), cursors);
    assert!(cursors.map(Entry::new).is_sorted());
}
