//! The rankings: each player's scores, in an order-statistic tree for each board and period.

use indexset::BTreeSet as RankedSet;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use wire::history::{Board, MAX_ENTRIES, Period, RankingEntry, RankingQuery};
use world::{EventKind, Millis, PlayerName, WorldEvent};

const DAY_MS: u64 = 86_400_000;

/// Counts weeks that begin on Monday. The Unix epoch was a Thursday.
pub(crate) fn week_of(time: Millis) -> u64 {
    (time.0 / DAY_MS + 3) / 7
}

/// All rankings.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Rankings {
    all_time: Boards,
    /// The current week, and its boards.
    week: u64,
    weekly: Boards,
    /// Banned and deleted players, who are in no order.
    hidden: BTreeSet<PlayerName>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Boards([Table; Board::ALL.len()]);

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
        self.hide(player);
        let score = self.scores.entry(player).or_default();
        *score = score.saturating_add(amount);
        if *score == 0 {
            self.scores.remove(&player);
        } else if !is_hidden {
            self.show(player);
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
    /// Empty rankings.
    pub fn of_week(week: u64) -> Self {
        Self { week, ..Self::default() }
    }

    pub fn week(&self) -> u64 {
        self.week
    }

    /// Takes the weekly boards of `other`.
    pub fn replace_week(&mut self, other: Self) {
        (self.week, self.weekly) = (other.week, other.weekly);
        for table in &mut self.weekly.0 {
            self.hidden.iter().for_each(|player| table.hide(*player));
        }
    }

    /// Builds the orders, which are not stored.
    pub fn restore_order(&mut self) {
        for table in self.all_time.0.iter_mut().chain(&mut self.weekly.0) {
            let shown = table.scores.iter().filter(|(player, score)| **score > 0 && !self.hidden.contains(player));
            let mut keys: Vec<_> = shown.map(|(player, score)| (Reverse(*score), Some(*player))).collect();
            keys.sort_unstable();
            table.order = keys.into_iter().collect();
        }
    }

    /// Replaces what a base shows: everybody's land, and who is banned or deleted.
    pub fn rebase(&mut self, owners: impl Iterator<Item = (PlayerName, u64)>, hidden: BTreeSet<PlayerName>) {
        let land = &mut self.all_time.0[Board::Land as usize].scores;
        land.clear();
        for (player, fields) in owners {
            *land.entry(player).or_default() += fields.cast_signed();
        }
        self.hidden = hidden;
        self.restore_order();
    }

    /// Counts an event that has happened at `time`.
    pub fn count(&mut self, event: &WorldEvent, time: Millis) {
        if week_of(time) > self.week {
            (self.week, self.weekly) = (week_of(time), Boards::default());
        }
        let Some(player) = event.player else { return };
        let mut add = |board, player, amount| self.add((board, week_of(time)), player, amount);
        match (event.kind, event.other) {
            (EventKind::Claimed, _) => add(Board::Land, player, 1),
            (EventKind::Abandoned | EventKind::Taken | EventKind::Released | EventKind::Lapsed, _) => {
                add(Board::Land, player, -1);
            }
            (EventKind::Bought | EventKind::Transferred, Some(other)) => {
                add(Board::Land, player, 1);
                add(Board::Land, other, -1);
            }
            (EventKind::Harvested, _) => {
                add(Board::Harvest, player, event.acorns.map_or(0, |acorns| acorns.0.cast_signed()));
            }
            (EventKind::Cheered, Some(owner)) if owner != player => add(Board::Cheers, owner, 1),
            (EventKind::Banned | EventKind::Deleted, _) => {
                self.hidden.insert(player);
                self.tables().for_each(|table| table.hide(player));
            }
            (EventKind::Unbanned, _) => {
                self.hidden.remove(&player);
                self.tables().for_each(|table| table.show(player));
            }
            _ => {}
        }
        if event.kind == EventKind::Deleted {
            self.tables().for_each(|table| _ = table.scores.remove(&player));
        }
    }

    fn tables(&mut self) -> impl Iterator<Item = &mut Table> {
        self.all_time.0.iter_mut().chain(&mut self.weekly.0)
    }

    fn add(&mut self, (board, week): (Board, u64), player: PlayerName, amount: i64) {
        let is_hidden = self.hidden.contains(&player);
        self.all_time.0[board as usize].add(player, amount, is_hidden);
        if week == self.week {
            self.weekly.0[board as usize].add(player, amount, is_hidden);
        }
    }

    /// The entries that `query` asks for, and the number of players in that ranking.
    pub fn page(&self, query: RankingQuery, now: Millis) -> (Vec<RankingEntry>, u64) {
        let boards = match query.period {
            Period::AllTime => &self.all_time,
            Period::ThisWeek if self.week >= week_of(now) => &self.weekly,
            Period::ThisWeek => return (Vec::new(), 0),
        };
        let table = &boards.0[query.board as usize];
        (table.page(query.around, query.limit.min(MAX_ENTRIES) as usize), table.order.len() as u64)
    }
}
