//! The rankings: each player's scores, in an order-statistic tree for each ranking and span of time.

use crate::row::Row;
use crate::scoring::{Points, Span, day_of};
use archive::{Workers, parallel_map};
use indexset::BTreeSet as RankedSet;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use wire::history::{Board, MAX_ENTRIES, RankingEntry, RankingPart, ScoreQuery};
use world::{EventKind, Millis, PlayerName, RankingName};

/// No score is 0. A gain within a week or a day can be negative.
pub type Scores = BTreeMap<PlayerName, i64>;

/// All rankings.
#[derive(Debug, Default)]
pub struct Rankings {
    /// All time, today and yesterday, and the current week and the one before. After a jump of the clock, also the two weeks that it has left.
    spans: BTreeMap<Span, Tables>,
    week: u64,
    hidden: BTreeSet<PlayerName>,
    filled: Filled,
}

/// The declared rankings whose scores of all time were read from the world. Events bring only gains. This type is stored data.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename = "FilledRankings")]
pub struct Filled {
    /// The version of the rules that the world had then; 0 if events were lost since.
    pub rules: u64,
    /// The rankings.
    pub names: BTreeSet<RankingName>,
}

pub(crate) type Tables = BTreeMap<RankingName, Table>;

#[derive(Debug, Default)]
pub(crate) struct Table {
    scores: Scores,
    /// The positive scores, best first. The key without a name precedes all players with its score.
    order: RankedSet<Key>,
}

type Key = (Reverse<i64>, Option<PlayerName>);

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

    fn restore_order(&mut self, hidden: &BTreeSet<PlayerName>) {
        let shown = self.scores.iter().filter(|(player, score)| **score > 0 && !hidden.contains(player));
        let mut keys: Vec<Key> = shown.map(|(player, score)| (Reverse(*score), Some(*player))).collect();
        keys.sort_unstable();
        self.order = keys.into_iter().collect();
    }

    fn entries(&self, part: &RankingPart, limit: usize) -> Vec<RankingEntry> {
        let first = match part {
            RankingPart::Around(player) => {
                let Some(key) = self.key_of(*player) else { return Vec::new() };
                self.order.rank(&key).saturating_sub(limit / 2).min(self.order.len().saturating_sub(limit))
            }
            RankingPart::Among(players) => {
                let named = players.iter().take(MAX_ENTRIES as usize);
                let keys: BTreeSet<Key> = named.filter_map(|player| self.key_of(*player)).collect();
                return keys.into_iter().take(limit).filter_map(|key| self.entry(key)).collect();
            }
            _ => 0,
        };

        let indexes = first..self.order.len().min(first + limit);
        indexes.filter_map(|index| self.entry(*self.order.get_index(index)?)).collect()
    }

    /// The key of a player who is in the order.
    fn key_of(&self, player: PlayerName) -> Option<Key> {
        self.scores.get(&player).map(|score| (Reverse(*score), Some(player))).filter(|key| self.order.contains(key))
    }

    fn entry(&self, (Reverse(score), player): Key) -> Option<RankingEntry> {
        let rank = self.order.rank(&(Reverse(score), None)) as u64 + 1;
        Some(RankingEntry { rank, player: player?, score: score.unsigned_abs() })
    }
}

impl Rankings {
    /// Rankings without scores.
    pub fn new(week: u64, hidden: BTreeSet<PlayerName>, filled: Filled) -> Self {
        Self { spans: BTreeMap::new(), week, hidden, filled }
    }

    /// The current week, counted from the one of the Unix epoch.
    pub fn week(&self) -> u64 {
        self.week
    }

    /// Banned and deleted players, who are in no order.
    pub fn hidden(&self) -> &BTreeSet<PlayerName> {
        &self.hidden
    }

    /// The declared rankings that can be read.
    pub fn filled(&self) -> &Filled {
        &self.filled
    }

    /// The spans that are kept, perhaps without any score.
    pub(crate) fn spans(&self) -> impl Iterator<Item = Span> {
        self.spans.keys().copied()
    }

    /// The scores of each ranking in each span.
    pub fn scores(&self) -> impl Iterator<Item = (Span, RankingName, &Scores)> {
        self.spans.iter().flat_map(|(span, tables)| tables.iter().map(|(name, table)| (*span, *name, &table.scores)))
    }

    /// For a store that loads the rankings: adds to a score.
    pub fn restore(&mut self, Points { span, ranking, player, amount }: Points) {
        self.table(span, ranking).add(player, amount, true);
    }

    /// For a store that loads the rankings: sets all scores of one table.
    pub(crate) fn restore_table(&mut self, span: Span, ranking: RankingName, scores: Scores) {
        self.table(span, ranking).scores = scores;
    }

    /// Builds the orders, which are not stored.
    pub(crate) fn restore_order(&mut self) {
        for table in self.spans.values_mut().flat_map(Tables::values_mut) {
            table.restore_order(&self.hidden);
        }
    }

    /// Makes `week` the current one, and drops the weeks that no query can ask for.
    pub(crate) fn enter_week(&mut self, week: u64) {
        let left = std::mem::replace(&mut self.week, week);
        let is_jump = left.abs_diff(week) > 1;

        // The clock was ahead, and is right again: what was scored meanwhile belongs to this week.
        let recent = Span::Week(week.saturating_sub(1))..=Span::Week(week);
        if is_jump && week < left && self.spans.range(recent).next().is_some() {
            for (ranking, later) in self.spans.split_off(&Span::Week(week + 1)).into_values().flatten() {
                let table = self.spans.entry(Span::Week(week)).or_default().entry(ranking).or_default();
                for (player, score) in later.scores {
                    table.add(player, score, self.hidden.contains(&player));
                }
            }
        }

        // A clock that has jumped may be wrong, and return.
        self.spans.retain(|span, _| match *span {
            Span::Week(kept) => kept.abs_diff(week) <= 1 || is_jump && kept.abs_diff(left) <= 1,
            Span::AllTime | Span::Day(_) => true,
        });
        self.spans.entry(Span::Week(week)).or_default();
    }

    /// Replaces what a base shows: everybody's land, and who is banned or deleted.
    pub(crate) fn rebase(&mut self, owners: impl Iterator<Item = (PlayerName, u64)>, hidden: BTreeSet<PlayerName>) {
        let land = &mut self.table(Span::AllTime, Board::Land.into()).scores;
        land.clear();
        for (player, fields) in owners {
            *land.entry(player).or_default() += fields.cast_signed();
        }

        self.filled.rules = 0;
        self.hidden = hidden;
        self.restore_order();
    }

    /// Orders `scores` for [`Rankings::fill`]. That takes long, and readers need not wait for it.
    pub(crate) fn ordered(&self, scores: BTreeMap<RankingName, Scores>) -> Tables {
        let table = |scores| {
            let mut table = Table { scores, order: RankedSet::new() };
            table.restore_order(&self.hidden);
            table
        };
        scores.into_iter().map(|(name, scores)| (name, table(scores))).collect()
    }

    /// Replaces the scores of all time in the rankings that version `rules` declares, and drops the other declared rankings.
    pub(crate) fn fill(&mut self, rules: u64, declared: Tables) {
        self.filled = Filled { rules, names: declared.keys().copied().collect() };
        for tables in self.spans.values_mut() {
            tables.retain(|name, _| name.is_built_in() || declared.contains_key(name));
        }
        self.spans.entry(Span::AllTime).or_default().extend(declared);
    }

    /// Counts events.
    pub(crate) fn count(&mut self, rows: &[Row], workers: Option<&dyn Workers>) {
        for run in rows.split_inclusive(|row| row.hides().is_some()) {
            self.add_points(run, workers);
            if let Some(last) = run.last() {
                self.follow_standing(last);
            }
        }

        if let Some(today) = rows.last().map(|row| day_of(row.stored)) {
            self.spans.retain(|span, _| !matches!(*span, Span::Day(day) if day.abs_diff(today) > 1));
        }
    }

    /// Each table is a job of its own. In a large world, nearly all the time goes into their cache misses.
    fn add_points(&mut self, rows: &[Row], workers: Option<&dyn Workers>) {
        let by_table = Points::by_table(rows);
        for (span, ranking) in by_table.keys() {
            self.table(*span, *ranking);
        }

        let tables = self.spans.iter_mut().flat_map(|(span, tables)| tables.iter_mut().map(|it| (*span, it)));
        let jobs = tables.filter_map(|(span, (name, table))| Some((table, by_table.get(&(span, *name))?))).collect();
        let work = by_table.values().map(Vec::len).sum::<usize>() / 2 * Row::WORK_BYTES;
        parallel_map(workers, work, None, jobs, |(table, points): (&mut Table, &Vec<_>)| {
            for &(player, amount) in points {
                table.add(player, amount, self.hidden.contains(&player));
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

    fn table(&mut self, span: Span, ranking: RankingName) -> &mut Table {
        self.spans.entry(span).or_default().entry(ranking).or_default()
    }

    fn tables(&mut self) -> impl Iterator<Item = &mut Table> {
        self.spans.values_mut().flat_map(Tables::values_mut)
    }

    /// The entries that `query` asks for, and the number of players in that ranking; `None` until the ranking is filled.
    pub(crate) fn page(&self, query: &ScoreQuery, now: Millis) -> Option<(Vec<RankingEntry>, u64)> {
        if !query.ranking.is_built_in() && !self.filled.names.contains(&query.ranking) {
            return None;
        }

        let table = self.spans.get(&Span::of(query.period, now)).and_then(|tables| tables.get(&query.ranking));
        let limit = query.limit.min(MAX_ENTRIES) as usize;
        Some(table.map(|table| (table.entries(&query.part, limit), table.order.len() as u64)).unwrap_or_default())
    }
}
