//! Reads a page of events. A query's work is bounded, so a rare filter yields an empty page with a cursor that has moved.

use crate::error::Error;
use crate::feed::Feed;
use crate::schema::{EVENTS, INDEX, Row, SEGMENT, Term};
use redb::{ReadOnlyTable, ReadableDatabase};
use std::ops::Range;
use wire::codec;
use wire::history::{Audience, EventFilter, EventPage, EventQuery, FeedEvent, HistoryFailure, MAX_EVENTS, PageStart};
use world::WorldEvent;

/// The most events that a query decodes, and index entries and ranges that it visits.
const MAX_WORK: usize = 16_384;
/// The same for players and anonymous callers, who must not be able to occupy the service.
const MAX_UNTRUSTED_WORK: usize = 1_024;
/// A page must fit into a client's frame.
const MAX_BYTES: usize = 128 << 10;
/// What an event adds to a page beside its row.
const EVENT_OVERHEAD: usize = 16;
/// The most positions that are taken from the index at a time.
const BATCH: usize = 128;

/// The terms under which all matching events are indexed; `None` if every event must be read.
fn terms(filter: &EventFilter) -> Option<Vec<Term>> {
    let mut terms: Vec<Term> = match (filter.inbox, filter.player, filter.area) {
        (Some(player), ..) => vec![Term::Inbox(player)],
        (_, Some(player), _) => vec![Term::Player(player)],
        (.., Some(area)) => area.chunks().map(Term::Chunk).collect(),
        (None, None, None) => return None,
    };
    terms.push(Term::Gap);
    Some(terms)
}

/// The event as `audience` may see it, if at all.
fn redacted(mut event: WorldEvent, audience: Audience) -> Option<WorldEvent> {
    let may_read = match audience {
        Audience::Trusted => return Some(event),
        Audience::Player(player) => event.kind.is_public() || event.names(player),
        Audience::Public => event.kind.is_public(),
    };
    if let Some(origin) = &mut event.origin {
        origin.name.clear();
        origin.key.clear();
    }
    may_read.then_some(event)
}

/// The positions that a query has yet to look at.
struct Scan {
    left: Range<u64>,
    is_backwards: bool,
    work: usize,
}

impl Scan {
    /// Marks everything up to `position` as seen.
    fn pass(&mut self, position: u64) {
        if self.is_backwards { self.left.end = position } else { self.left.start = position + 1 }
    }

    /// The next candidates in order, and the last position that they cover. `left` must not be empty.
    fn candidates(
        &mut self,
        index: &ReadOnlyTable<u128, ()>,
        terms: Option<&[Term]>,
    ) -> Result<(Vec<u64>, u64), Error> {
        let (start, last) = (self.left.start, self.left.end - 1);
        let (low, high) = if self.is_backwards {
            (start.max(last / SEGMENT * SEGMENT), last)
        } else {
            (start, last.min(start | (SEGMENT - 1)))
        };
        let mut found: Vec<u64> = match terms {
            None if self.is_backwards => (low..=high).rev().take(BATCH).collect(),
            None => (low..=high).take(BATCH).collect(),
            Some(_) => Vec::new(),
        };
        for term in terms.into_iter().flatten() {
            let mut entries = index.range(term.key(low)..=term.key(high))?;
            let next = || if self.is_backwards { entries.next_back() } else { entries.next() };
            for entry in std::iter::from_fn(next).take(BATCH) {
                found.push(Term::position(entry?.0.value()));
            }
        }
        self.work += terms.map_or(0, |terms| terms.len() + found.len() / 8);
        found.sort_unstable();
        found.dedup();
        if self.is_backwards {
            found.reverse();
        }
        found.truncate(BATCH);
        let covered = found.get(BATCH - 1).copied().unwrap_or(if self.is_backwards { low } else { high });
        Ok((found, covered))
    }
}

impl Feed {
    /// The page that `query` asks for. It does not wait.
    pub fn page(&self, query: &EventQuery, audience: Audience) -> Result<Result<EventPage, HistoryFailure>, Error> {
        // The snapshot comes second, so it has every event below `kept.end`.
        let (epochs, kept, transaction) = (self.epochs(), self.kept(), self.database.begin_read()?);
        let at = |position| epochs.cursor(position);
        let left = match query.start {
            PageStart::After(cursor) | PageStart::Before(cursor)
                if !epochs.has_issued(cursor, kept.start) || cursor.position > kept.end =>
            {
                return Ok(Err(HistoryFailure::OtherFeed(at(kept.start))));
            }
            PageStart::After(cursor) if cursor.position < kept.start => {
                return Ok(Err(HistoryFailure::Expired(at(kept.start))));
            }
            PageStart::After(cursor) => cursor.position..kept.end,
            PageStart::Before(cursor) => kept.start..cursor.position,
            PageStart::Oldest | PageStart::Latest => kept.clone(),
            PageStart::Now => kept.end..kept.end,
        };
        let (rows, index, terms) =
            (transaction.open_table(EVENTS)?, transaction.open_table(INDEX)?, terms(&query.filter));
        let (first, limit) = (left.start, query.limit.clamp(1, MAX_EVENTS) as usize);
        let mut scan = Scan { left, is_backwards: query.start.is_backwards(), work: 0 };
        let (mut events, mut bytes) = (Vec::new(), 0);
        let max_work = if audience == Audience::Trusted { MAX_WORK } else { MAX_UNTRUSTED_WORK };
        'page: while !scan.left.is_empty() && scan.work < max_work {
            let (candidates, covered) = scan.candidates(&index, terms.as_deref())?;
            for position in candidates {
                scan.pass(position);
                scan.work += 1;
                let Some(stored) = rows.get(position)? else { continue };
                let Row { id, time, event, .. } = codec::decode("event", stored.value())?;
                if let Some(event) = redacted(event, audience).filter(|event| query.filter.matches(event)) {
                    events.push(FeedEvent { id, cursor: at(position + 1), time, event });
                    bytes += stored.value().len() + EVENT_OVERHEAD;
                }
                if events.len() == limit || bytes >= MAX_BYTES {
                    break 'page;
                }
            }
            scan.pass(covered);
        }
        // The snapshot may lack events that have expired since `kept` was read.
        let oldest = self.kept().start;
        if matches!(query.start, PageStart::After(_)) && first < oldest {
            return Ok(Err(HistoryFailure::Expired(at(oldest))));
        }
        let next = at(if scan.is_backwards { scan.left.end } else { scan.left.start });
        Ok(Ok(EventPage { events, next, has_more: !scan.left.is_empty() }))
    }
}
