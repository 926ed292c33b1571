//! What an event counts for in the rankings.

use crate::row::Row;
use wire::history::Board;
use world::{EventKind, Millis, PlayerName};

const DAY_MS: u64 = 86_400_000;

/// Counts weeks that begin on Monday. The Unix epoch was a Thursday.
pub(crate) fn week_of(time: Millis) -> u64 {
    (time.0 / DAY_MS + 3) / 7
}

/// A change of a score.
#[derive(Clone, Copy, Debug)]
pub struct Points {
    /// The ranking.
    pub board: Board,
    /// The player.
    pub player: PlayerName,
    /// What is added.
    pub amount: i64,
}

impl Row {
    /// The week in which the event counts. A shard whose clock is ahead must not begin a new week.
    pub fn week(&self) -> u64 {
        week_of(self.time.min(self.stored))
    }

    /// The scores that the event changes.
    pub fn points(&self) -> impl Iterator<Item = Points> {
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
        [(gainer, amount), (loser, -1)]
            .into_iter()
            .filter_map(move |(player, amount)| Some(Points { board, player: player?, amount }))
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
