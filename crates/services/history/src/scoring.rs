//! What an event counts for in the rankings.

use crate::row::Row;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::history::{Board, Period};
use world::{EventKind, Millis, PlayerName, RankingName};

const DAY_MS: u64 = 86_400_000;

/// Counts days since the Unix epoch.
pub(crate) fn day_of(time: Millis) -> u64 {
    time.0 / DAY_MS
}

/// Counts weeks that begin on Monday. The Unix epoch was a Thursday.
pub(crate) fn week_of(time: Millis) -> u64 {
    (day_of(time) + 3) / 7
}

/// The time that a score covers. This type is stored data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename = "ScoreSpan")]
pub enum Span {
    /// All time.
    AllTime,
    /// A day, counted from the Unix epoch. Only declared rankings have days.
    Day(u64),
    /// A week, counted from the one of the Unix epoch.
    Week(u64),
}

impl Span {
    pub(crate) fn of(period: Period, now: Millis) -> Self {
        match period {
            Period::ThisWeek => Self::Week(week_of(now)),
            Period::LastWeek => Self::Week(week_of(now).wrapping_sub(1)),
            Period::Today => Self::Day(day_of(now)),
            Period::Yesterday => Self::Day(day_of(now).wrapping_sub(1)),
            _ => Self::AllTime,
        }
    }
}

/// A change of a score.
#[derive(Clone, Copy, Debug)]
pub struct Points {
    /// The time.
    pub span: Span,
    /// The ranking.
    pub ranking: RankingName,
    /// The player.
    pub player: PlayerName,
    /// What is added.
    pub amount: i64,
}

impl Points {
    /// What `rows` add to the scores of each ranking in each span.
    pub fn by_table(rows: &[Row]) -> BTreeMap<(Span, RankingName), Vec<(PlayerName, i64)>> {
        let mut tables = BTreeMap::<_, Vec<_>>::new();
        for Self { span, ranking, player, amount } in rows.iter().flat_map(Row::points) {
            tables.entry((span, ranking)).or_default().push((player, amount));
        }
        tables
    }
}

impl Row {
    /// The scores that the event changes.
    fn points(&self) -> impl Iterator<Item = Points> {
        // A shard whose clock is ahead must not begin a new week.
        let time = self.time.min(self.stored);
        let (week, day) = (Span::Week(week_of(time)), Span::Day(day_of(time)));

        let built_in = self.built_in_gains().flat_map(move |(board, player, amount)| {
            let ranking = board.into();
            [Span::AllTime, week].map(|span| Points { span, ranking, player, amount })
        });
        let declared = self.event.player.into_iter().flat_map(move |player| {
            self.event.gains.iter().flat_map(move |&(ranking, amount)| {
                [Span::AllTime, week, day].map(|span| Points { span, ranking, player, amount })
            })
        });
        built_in.chain(declared)
    }

    fn built_in_gains(&self) -> impl Iterator<Item = (Board, PlayerName, i64)> {
        let (player, other) = (self.event.player, self.event.other);
        let (board, gainer, loser) = match self.event.kind {
            EventKind::Claimed => (Board::Land, player, None),
            EventKind::Abandoned | EventKind::Taken | EventKind::Released | EventKind::Lapsed => {
                (Board::Land, None, player)
            }
            EventKind::Bought | EventKind::Transferred if other.is_some() => (Board::Land, player, other),
            EventKind::Harvested => (Board::Harvest, player, None),
            EventKind::Cheered if other != player => (Board::Cheers, other, None),
            _ => (Board::Land, None, None),
        };

        let amount = if board == Board::Harvest { self.event.acorns.map_or(0, |it| it.0.cast_signed()) } else { 1 };
        [(gainer, amount), (loser, -1)].into_iter().filter_map(move |(player, amount)| Some((board, player?, amount)))
    }

    /// The player whom the event hides from the rankings (`true`), or shows again.
    pub fn hides(&self) -> Option<(PlayerName, bool)> {
        match self.event.kind {
            EventKind::Banned | EventKind::Deleted => Some((self.event.player?, true)),
            EventKind::Unbanned => Some((self.event.player?, false)),
            _ => None,
        }
    }
}
