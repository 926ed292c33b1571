//! The rankings: each player's scores, in an order-statistic tree for each board and period.

use crate::row::Row;
use crate::scoring::{Points, week_of};
use archive::{Workers, parallel_map};
use indexset::BTreeSet as RankedSet;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use wire::history::{Board, MAX_ENTRIES, Period, RankingEntry, RankingQuery};
use world::{EventKind, Millis, PlayerName};

/// All rankings.
#[derive(Debug, Default)]
pub struct Rankings {
    all_time: Boards,
    /// The current week and the one before. After a jump of the clock, also the two that it has left.
    weeks: BTreeMap<u64, Boards>,
    week: u64,
    hidden: BTreeSet<PlayerName>,
}

/// This type is stored data.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Boards([Table; Board::ALL.len()]);

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
struct Table {
    /// No score is 0. A week's gain of land can be negative.
    scores: BTreeMap<PlayerName, i64>,
    /// The positive scores, best first. The key without a name precedes all players with its score.
    #[serde(skip)]
    order: RankedSet<(Reverse<i64>, Option<PlayerName>)>,
}

impl Table {
    fn hide(&mut self, player: PlayerName) {
        if let Some(score) = self.scores.get(&player) {
            self.order.remove(&(Reverse(*score), Some(player)));
        }
    }

    fn show(&mut self, player: PlayerName) {
        if let Some(score) = self.scores.get(&player).filter(|score| **score > 0) {
            self.order.insert((Reverse(*score), Some(player)));
        }
    }

    fn add(&mut self, player: PlayerName, amount: i64, is_hidden: bool) {
        let score = self.scores.entry(player).or_default();
        if *score > 0 {
            self.order.remove(&(Reverse(*score), Some(player)));
        }

        *score = score.saturating_add(amount);
        if *score == 0 {
            self.scores.remove(&player);
        } else if *score > 0 && !is_hidden {
            self.order.insert((Reverse(*score), Some(player)));
        }
    }

    fn page(&self, around: Option<PlayerName>, limit: usize) -> Vec<RankingEntry> {
        let first = match around {
            None => 0,
            Some(player) => {
                let key = self.scores.get(&player).map(|score| (Reverse(*score), Some(player)));
                let Some(key) = key.filter(|key| self.order.contains(key)) else { return Vec::new() };
                self.order.rank(&key).saturating_sub(limit / 2).min(self.order.len().saturating_sub(limit))
            }
        };
        let entry = |index| {
            let &(Reverse(score), player) = self.order.get_index(index)?;
            let rank = self.order.rank(&(Reverse(score), None)) as u64 + 1;
            Some(RankingEntry { rank, player: player?, score: score.unsigned_abs() })
        };
        (first..self.order.len().min(first + limit)).filter_map(entry).collect()
    }
}

impl Rankings {
    /// Rankings without scores.
    pub fn new(week: u64, hidden: BTreeSet<PlayerName>) -> Self {
        Self { week, hidden, ..Self::default() }
    }

    /// The current week, counted from the one of the Unix epoch.
    pub fn week(&self) -> u64 {
        self.week
    }

    /// Banned and deleted players, who are in no order.
    pub fn hidden(&self) -> &BTreeSet<PlayerName> {
        &self.hidden
    }

    pub(crate) fn with_boards(self, all_time: Boards, weeks: BTreeMap<u64, Boards>) -> Self {
        Self { all_time, weeks, ..self }
    }

    /// The boards of all time, and of each week.
    pub(crate) fn boards(&self) -> (&Boards, &BTreeMap<u64, Boards>) {
        (&self.all_time, &self.weeks)
    }

    /// The scores of each board in each week. The week `None` is all time.
    pub fn scores(&self) -> impl Iterator<Item = (Option<u64>, Board, &BTreeMap<PlayerName, i64>)> {
        let periods = self.weeks.iter().map(|(week, boards)| (Some(*week), boards)).chain([(None, &self.all_time)]);
        periods.flat_map(|(week, boards)| Board::ALL.map(|board| (week, board, &boards.0[board as usize].scores)))
    }

    /// For a store that loads the rankings: adds to a score.
    pub fn restore(&mut self, week: Option<u64>, Points { board, player, amount }: Points) {
        let boards = week.map_or(&mut self.all_time, |week| self.weeks.entry(week).or_default());
        boards.0[board as usize].add(player, amount, true);
    }

    /// Builds the orders, which are not stored.
    pub(crate) fn restore_order(&mut self) {
        for table in self.weeks.values_mut().chain([&mut self.all_time]).flat_map(|boards| &mut boards.0) {
            let shown = table.scores.iter().filter(|(player, score)| **score > 0 && !self.hidden.contains(player));
            let mut keys: Vec<_> = shown.map(|(player, score)| (Reverse(*score), Some(*player))).collect();
            keys.sort_unstable();
            table.order = keys.into_iter().collect();
        }
    }

    /// Makes `week` the current one, and drops the weeks that no query can ask for.
    pub(crate) fn enter_week(&mut self, week: u64) {
        let left = std::mem::replace(&mut self.week, week);
        let is_jump = left.abs_diff(week) > 1;

        // The clock was ahead, and is right again: what was scored meanwhile belongs to this week.
        if is_jump && week < left && self.weeks.range(week.saturating_sub(1)..=week).next().is_some() {
            for later in self.weeks.split_off(&(week + 1)).into_values() {
                for (table, later) in self.weeks.entry(week).or_default().0.iter_mut().zip(later.0) {
                    for (player, score) in later.scores {
                        table.add(player, score, self.hidden.contains(&player));
                    }
                }
            }
        }

        // A clock that has jumped may be wrong, and return.
        self.weeks.retain(|kept, _| kept.abs_diff(week) <= 1 || is_jump && kept.abs_diff(left) <= 1);
        self.weeks.entry(week).or_default();
    }

    /// Replaces what a base shows: everybody's land, and who is banned or deleted.
    pub(crate) fn rebase(&mut self, owners: impl Iterator<Item = (PlayerName, u64)>, hidden: BTreeSet<PlayerName>) {
        let land = &mut self.all_time.0[Board::Land as usize].scores;
        land.clear();
        for (player, fields) in owners {
            *land.entry(player).or_default() += fields.cast_signed();
        }
        self.hidden = hidden;
        self.restore_order();
    }

    /// Counts events.
    pub(crate) fn count(&mut self, rows: &[Row], workers: Option<&dyn Workers>) {
        for run in rows.split_inclusive(|row| row.hides().is_some()) {
            self.add_points(run, workers);
            if let Some(last) = run.last() {
                self.follow_standing(last);
            }
        }
    }

    /// Each table is a job of its own. In a large world, nearly all the time goes into their cache misses.
    fn add_points(&mut self, rows: &[Row], workers: Option<&dyn Workers>) {
        let points: Vec<(u64, Points)> = rows.iter().flat_map(|row| row.points().map(|it| (row.week(), it))).collect();
        for (week, _) in &points {
            self.weeks.entry(*week).or_default();
        }

        let periods =
            self.weeks.iter_mut().map(|(week, boards)| (Some(*week), boards)).chain([(None, &mut self.all_time)]);
        let tables = periods.flat_map(|(period, boards)| boards.0.iter_mut().enumerate().map(move |it| (period, it)));
        parallel_map(workers, points.len() * Row::WORK_BYTES, None, tables.collect(), |(period, (nth, table))| {
            for &(week, Points { board, player, amount }) in &points {
                if board as usize == nth && period.is_none_or(|period| period == week) {
                    table.add(player, amount, self.hidden.contains(&player));
                }
            }
        });
    }

    fn follow_standing(&mut self, row: &Row) {
        let Some((player, is_hidden)) = row.hides() else { return };
        if is_hidden {
            self.hidden.insert(player);
            self.tables().for_each(|table| table.hide(player));
        } else {
            self.hidden.remove(&player);
            self.tables().for_each(|table| table.show(player));
        }
        if row.event.kind == EventKind::Deleted {
            self.erase(player);
        }
    }

    pub(crate) fn hides(&self, player: PlayerName) -> bool {
        self.hidden.contains(&player)
    }

    /// Drops the scores of a hidden player.
    pub fn erase(&mut self, player: PlayerName) {
        self.tables().for_each(|table| _ = table.scores.remove(&player));
    }

    fn tables(&mut self) -> impl Iterator<Item = &mut Table> {
        self.weeks.values_mut().chain([&mut self.all_time]).flat_map(|boards| &mut boards.0)
    }

    /// The entries that `query` asks for, and the number of players in that ranking.
    pub(crate) fn page(&self, query: RankingQuery, now: Millis) -> (Vec<RankingEntry>, u64) {
        let boards = match query.period {
            Period::ThisWeek => self.weeks.get(&week_of(now)),
            Period::LastWeek => self.weeks.get(&week_of(now).wrapping_sub(1)),
            _ => Some(&self.all_time),
        };
        let Some(boards) = boards else { return (Vec::new(), 0) };

        let table = &boards.0[query.board as usize];
        (table.page(query.around, query.limit.min(MAX_ENTRIES) as usize), table.order.len() as u64)
    }
}
