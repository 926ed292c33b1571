//! The part of an export that comes from the history service. It never fails: it says what it lacks.

use crate::error::Error;
use crate::history::History;
use futures_util::future::try_join_all;
use std::time::Duration;
use tokio::time::timeout;
use wire::history::{Board, EventFilter, FeedEvent, HistoryFailure, MAX_EVENTS, PageStart, Period};
use world::{EventKind, PlayerName};

/// An export is held in memory, and sent as one answer.
const MAX_EXPORTED_EVENTS: usize = 10_000;
/// How long the service may take to catch up, and how long all of it may take. HTTP clients give up after 20 s.
const SYNC_PATIENCE: Duration = Duration::from_secs(6);
const PATIENCE: Duration = Duration::from_secs(12);

/// What the history service holds about a player.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct PlayerHistory {
    /// The latest 10,000 events that name the player, the latest first, without their origins' names and keys. They include the player's
    /// cheers, of which a field keeps only a hash.
    pub events: Vec<FeedEvent>,
    /// The player's place in each ranking that lists the player.
    pub scores: Vec<Score>,
    /// Why something is missing; empty if nothing is.
    pub omissions: Vec<Omission>,
}

/// A player's place in one ranking.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Score {
    /// What is counted.
    pub board: Board,
    /// Since when.
    pub period: Period,
    /// One more than the number of players with a higher score.
    pub rank: u64,
    /// The score.
    pub score: u64,
}

/// Why a [`PlayerHistory`] is incomplete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Omission {
    /// No history service is connected.
    NoHistory,
    /// The token may not read events.
    NotAllowed,
    /// The service has failed to answer in time.
    Unavailable,
    /// The service has not caught up, so the latest events may be missing.
    Behind,
    /// The feed does not reach back to the player's registration.
    Retention,
    /// The feed has a gap since the player's registration.
    Gap,
    /// The player has more events than an export holds.
    Limit,
    /// The rankings show no scores of a banned player.
    Banned,
}

impl From<Error> for Omission {
    fn from(error: Error) -> Self {
        match error {
            Error::History(HistoryFailure::NoService) => Self::NoHistory,
            Error::NotAllowed { .. } => Self::NotAllowed,
            _ => Self::Unavailable,
        }
    }
}

impl PlayerHistory {
    pub(super) async fn read(history: &History, player: PlayerName) -> Self {
        let mut reader = Reader::default();
        let result = timeout(PATIENCE, reader.fill(history, player)).await;

        // What has arrived before a failure stays.
        let Reader { events, scores, mut omissions } = reader;
        omissions.extend(result.unwrap_or(Err(Omission::Unavailable)).err());
        Self { events, scores, omissions }
    }
}

/// A [`PlayerHistory`] that is being read.
#[derive(Default)]
struct Reader {
    events: Vec<FeedEvent>,
    scores: Vec<Score>,
    omissions: Vec<Omission>,
}

impl Reader {
    async fn fill(&mut self, history: &History, player: PlayerName) -> Result<(), Omission> {
        // A feed that lags is still worth exporting.
        match timeout(SYNC_PATIENCE, history.clone().synced().end()).await {
            Ok(Ok(_)) => {}
            Ok(Err(Error::History(HistoryFailure::Behind))) | Err(_) => self.omissions.push(Omission::Behind),
            Ok(Err(error)) => return Err(error.into()),
        }

        let rankings = Board::ALL.into_iter().flat_map(|board| Period::ALL.iter().map(move |period| (board, *period)));
        let scores = rankings.map(|(board, period)| score(history, player, board, period)).collect::<Vec<_>>();
        self.scores = try_join_all(scores).await?.into_iter().flatten().collect();

        let mut start = PageStart::Latest;
        loop {
            let page = history.events(EventFilter::default().player(player), start, MAX_EVENTS).await?;
            let mut own = page.events.into_iter().filter(|it| !it.event.is_foreign_write_of(player));
            own.try_for_each(|event| self.add(event))?;
            if !page.has_more {
                return if self.has_registration() { Ok(()) } else { Err(Omission::Retention) };
            }
            start = PageStart::Before(page.next);
        }
    }

    /// Takes the next earlier event.
    fn add(&mut self, mut next: FeedEvent) -> Result<(), Omission> {
        if next.event.kind == EventKind::Gap {
            // A gap before the registration has lost nothing of this player.
            if !self.omissions.contains(&Omission::Gap) && !self.has_registration() {
                self.omissions.push(Omission::Gap);
            }
            return Ok(());
        }
        // The author of a line must not learn who has reported it.
        if next.event.line.is_some() {
            return Ok(());
        }
        if self.events.len() == MAX_EXPORTED_EVENTS {
            return Err(Omission::Limit);
        }

        // An export is for the player, whoever has asked for it.
        if let Some(origin) = &mut next.event.origin {
            origin.name.clear();
            origin.key.clear();
        }
        next.event.call = None;
        self.events.push(next);
        Ok(())
    }

    fn has_registration(&self) -> bool {
        self.events.iter().rev().any(|it| it.event.kind == EventKind::Registered)
    }
}

async fn score(history: &History, player: PlayerName, board: Board, period: Period) -> Result<Option<Score>, Error> {
    let ranking = history.around(player, board, period, 1).await?;
    Ok(ranking.entries.first().map(|entry| Score { board, period, rank: entry.rank, score: entry.score }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use wire::history::{Cursor, EventId};
    use world::{Millis, WorldEvent};

    fn add(history: &mut Reader, kind: EventKind) -> Result<(), Omission> {
        let cursor = Cursor { feed: 1, position: 1 };
        history.add(FeedEvent { id: EventId(1), cursor, time: Millis(1), event: WorldEvent::new(kind) })
    }

    #[test]
    fn only_a_gap_after_the_registration_is_an_omission() {
        use EventKind::{Gap, Registered};
        for (latest_first, omissions) in
            [([Registered, Gap, Gap], vec![]), ([Gap, Gap, Registered], vec![Omission::Gap])]
        {
            let mut history = Reader::default();
            latest_first.into_iter().try_for_each(|kind| add(&mut history, kind)).unwrap();
            assert_eq!((history.events.len(), history.omissions), (1, omissions));
        }
    }

    #[test]
    fn the_first_event_beyond_the_limit_ends_the_export() {
        let mut history = Reader::default();
        (0..MAX_EXPORTED_EVENTS).try_for_each(|_| add(&mut history, EventKind::Claimed)).unwrap();
        assert_eq!(add(&mut history, EventKind::Claimed), Err(Omission::Limit));
        assert_eq!(history.events.len(), MAX_EXPORTED_EVENTS);
    }
}
