//! Reads a page of events. A query's work is bounded, so a rare filter yields an empty page with a cursor that has moved.

use crate::epochs::Epochs;
use crate::error::Error;
use crate::feed::Feed;
use crate::store::{Found, Lookup, MAX_FOUND, Row, Segment, StoredRow, Term};
use std::ops::Range;
use wire::history::{Audience, EventPage, EventQuery, FeedEvent, HistoryFailure, MAX_EVENTS, PageStart};
use world::document::Reader;
use world::rules::logic::GameLogic;
use world::{PlayerName, WorldEvent};

/// The most events that a query decodes, and index entries and ranges that it visits.
const MAX_WORK: usize = 16_384;
/// The same for players and anonymous callers, who must not be able to occupy the service.
const MAX_UNTRUSTED_WORK: usize = 1_024;
/// A page must fit into a client's frame.
const MAX_BYTES: usize = 128 << 10;
/// What an event adds to a page beside its row.
const EVENT_OVERHEAD: usize = 16;
/// How often a page is read if the feed changes under it.
const ATTEMPTS: usize = 3;

/// The event as `audience` may see it, if at all.
fn redacted(mut event: WorldEvent, audience: Audience, logic: &GameLogic) -> Option<WorldEvent> {
    event.gains.clear();
    let may_read = match audience {
        Audience::Trusted => return Some(event),
        Audience::Player(player) => event.is_shown_to(player) || is_readable_write(&event, player, logic),
        Audience::Public => event.kind.is_public(),
    };
    if let Some(origin) = &mut event.origin {
        origin.name.clear();
        origin.key.clear();
    }
    event.call = None;
    if let Some(document) = &mut event.document {
        document.value = None;
    }
    may_read.then_some(event)
}

/// Whether another player's change has written a document of `player` in a collection that `player` may read.
fn is_readable_write(event: &WorldEvent, player: PlayerName, logic: &GameLogic) -> bool {
    let collection = event.document.as_ref().and_then(|document| logic.collection(document.collection));
    event.recipient() == Some(player) && collection.is_some_and(|it| it.read.admits(Reader::Player(player), &[player]))
}

/// A page that is being read.
struct Scan<'a> {
    feed: &'a Feed,
    epochs: &'a Epochs,
    query: &'a EventQuery,
    audience: Audience,
    logic: &'a GameLogic,
    /// The positions that it has yet to look at.
    left: Range<u64>,
    events: Vec<FeedEvent>,
    bytes: usize,
    work: usize,
    has_read_store: bool,
}

impl Scan<'_> {
    fn run(&mut self) -> Result<(), Error> {
        let (terms, limit) = (Term::of_filter(&self.query.filter), self.query.limit.clamp(1, MAX_EVENTS) as usize);
        let max_work = if self.audience == Audience::Trusted { MAX_WORK } else { MAX_UNTRUSTED_WORK };

        while !self.left.is_empty() && self.work < max_work {
            let (mut candidates, covered) = self.candidates(terms.as_deref())?;
            while !candidates.is_empty() {
                // Usually every candidate matches. The more do not, the more are read at a time.
                let count = (limit - self.events.len()).max(self.work / 4).min(candidates.len());
                for row in self.read(candidates.drain(..count).collect())? {
                    self.consider(row);
                    if self.events.len() == limit || self.bytes >= MAX_BYTES {
                        return Ok(());
                    }
                }
            }
            self.pass(covered);
        }
        Ok(())
    }

    /// The next candidates in order, and the last position that they cover.
    fn candidates(&mut self, terms: Option<&[Term]>) -> Result<(Vec<u64>, u64), Error> {
        let is_backwards = self.query.start.is_backwards();
        let (searched, mut positions, most) = if let Some(terms) = terms {
            let Found { searched, positions, probes } =
                self.find(Lookup { terms, positions: self.left.clone(), is_backwards })?;
            self.work += probes + positions.len() / 8;
            (searched, positions, MAX_FOUND)
        } else {
            let (all, most) = (self.left.clone(), MAX_UNTRUSTED_WORK);
            (all.clone(), if is_backwards { all.rev().take(most).collect() } else { all.take(most).collect() }, most)
        };

        positions.sort_unstable();
        positions.dedup();
        if is_backwards {
            positions.reverse();
        }
        positions.truncate(most);
        let covered =
            positions.get(most - 1).copied().unwrap_or(if is_backwards { searched.start } else { searched.end - 1 });
        Ok((positions, covered))
    }

    /// Searches the last segment or the store, whichever comes first.
    fn find(&mut self, mut lookup: Lookup<'_>) -> Result<Found, Error> {
        let state = self.feed.read();
        if let Some(segment) = state.last_segment() {
            let (unindexed, nearest) = (Segment::start_of(state.tip().next), lookup.first_segments(Segment::EVENTS, 1));
            if nearest.start >= unindexed {
                return Ok(segment.find(&Lookup { positions: nearest, ..lookup }));
            }
            lookup.positions.end = lookup.positions.end.min(unindexed);
        }
        drop(state);

        self.has_read_store = true;
        self.feed.store().find(&lookup)
    }

    /// The events, in the page's direction.
    fn read(&mut self, mut positions: Vec<u64>) -> Result<Vec<StoredRow>, Error> {
        (self.has_read_store, self.work) = (true, self.work + positions.len());
        positions.sort_unstable();

        let mut rows = self.feed.store().rows(&positions)?;
        if self.query.start.is_backwards() {
            rows.reverse();
        }
        Ok(rows)
    }

    fn consider(&mut self, StoredRow { position, row: Row { id, time, event, .. }, bytes }: StoredRow) {
        self.pass(position);
        let selected = Some(event).filter(|event| self.query.filter.matches(event));
        // A studio's backend may pass an inbox on to its owner, so the writes in it are always as that player sees them.
        let audience = |event: &WorldEvent| match (self.audience, self.query.filter.inbox) {
            (Audience::Trusted, Some(owner)) if event.document.is_some() => Audience::Player(owner),
            (audience, _) => audience,
        };
        if let Some(event) = selected.and_then(|event| {
            let audience = audience(&event);
            redacted(event, audience, self.logic)
        }) {
            self.events.push(FeedEvent { id, cursor: self.epochs.cursor(position + 1), time, event });
            self.bytes += bytes + EVENT_OVERHEAD;
        }
    }

    /// Marks everything up to `position` as seen.
    fn pass(&mut self, position: u64) {
        if self.query.start.is_backwards() { self.left.end = position } else { self.left.start = position + 1 }
    }
}

/// The positions that a page from `start` can have.
fn positions(start: PageStart, kept: Range<u64>, epochs: &Epochs) -> Result<Range<u64>, HistoryFailure> {
    match start {
        PageStart::After(cursor) | PageStart::Before(cursor)
            if !epochs.has_issued(cursor, kept.start) || cursor.position > kept.end =>
        {
            Err(HistoryFailure::OtherFeed(epochs.cursor(kept.start)))
        }
        PageStart::After(cursor) if cursor.position < kept.start => {
            Err(HistoryFailure::Expired(epochs.cursor(kept.start)))
        }
        PageStart::After(cursor) => Ok(cursor.position..kept.end),
        PageStart::Before(cursor) => Ok(kept.start..cursor.position),
        PageStart::Oldest | PageStart::Latest => Ok(kept),
        PageStart::Now => Ok(kept.end..kept.end),
    }
}

impl Feed {
    /// The page that `query` asks for. It does not wait. [Refresh](Feed::refresh) first if the cursor may be from another process.
    pub fn page(&self, query: &EventQuery, audience: Audience) -> Result<Result<EventPage, HistoryFailure>, Error> {
        self.page_under(query, audience, &GameLogic::default())
    }

    /// Like [`Feed::page`], in a world with this `logic`. It says which writes of their documents players may see.
    pub fn page_under(
        &self,
        query: &EventQuery,
        audience: Audience,
        logic: &GameLogic,
    ) -> Result<Result<EventPage, HistoryFailure>, Error> {
        let is_backwards = query.start.is_backwards();
        for _ in 0..ATTEMPTS {
            let state = self.read();
            let (before, epochs) = (state.tip(), state.epochs().clone());
            drop(state);
            let left = match positions(query.start, before.first..before.next, &epochs) {
                Ok(left) => left,
                Err(failure) => return Ok(Err(failure)),
            };

            let (start, events) = (left.start, Vec::new());
            let mut scan = Scan {
                feed: self,
                epochs: &epochs,
                query,
                audience,
                logic,
                left,
                events,
                bytes: 0,
                work: 0,
                has_read_store: false,
            };
            scan.run()?;

            // The reads share no snapshot. Meanwhile events may have expired, or the store may have gone back in time.
            if scan.has_read_store {
                self.refresh()?;
            }
            let after = self.read().tip();
            if after.extends(before) && (is_backwards || after.first <= start) {
                let next = epochs.cursor(if is_backwards { scan.left.end } else { scan.left.start });
                return Ok(Ok(EventPage { events: scan.events, next, has_more: !scan.left.is_empty() }));
            }
        }
        Ok(Err(HistoryFailure::Busy))
    }
}
