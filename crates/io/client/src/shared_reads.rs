//! Lets a gateway's equal reads share one request.
//!
//! A read joins only a request that has not been sent. Its answer is therefore evaluated after the read began, which keeps the guarantee
//! of every level. While a request is in flight, equal reads gather for the next one.
//!
//! The driver owns the requests, so a caller that leaves, or is not polled, delays no other.

use crate::client::ReadOptions;
use crate::driver::Outcome;
use bytes::Bytes;
use client_proto::{Now, Read};
use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use wire::{Query, codec};

/// How long reads wait for the request before theirs, which may be stuck at a node that is down.
pub(crate) const MAX_WAIT: Duration = Duration::from_millis(50);

/// Each caller copies the outcome itself, so that the driver's task is free for commands.
pub(crate) type Caller = oneshot::Sender<Arc<Outcome>>;

/// A read that may share a request.
#[derive(Clone, Debug)]
pub(crate) struct SharedRead {
    pub read: Read,
    pub options: ReadOptions,
    /// The encoded query and options. A query names its reader, so callers with different rights have different keys.
    key: Bytes,
}

impl SharedRead {
    /// `None` for reads with small answers, and for the reads of scenes, which a gateway's hub shares.
    pub fn new(read: Read, options: ReadOptions) -> Option<Self> {
        let query = match read {
            Read::View(rect) => Query::View(rect),
            Read::Cheers(rect) => Query::Cheers(rect),
            Read::Estate(player) => Query::Estate(player),
            Read::Record(query) => Query::Record(Box::new(query)),
            _ => return None,
        };
        Some(Self { read, options, key: codec::encode(&(query, options.level, options.from)) })
    }
}

/// The callers of one request.
#[derive(Debug)]
pub(crate) struct Flight {
    pub of: SharedRead,
    callers: Vec<Caller>,
}

/// The requests with one key.
#[derive(Debug, Default)]
struct Lane {
    in_flight: usize,
    /// The unsent request, and when it is sent at the latest.
    next: Option<(Now, Flight)>,
}

#[derive(Debug, Default)]
pub(crate) struct SharedReads {
    lanes: HashMap<Bytes, Lane>,
    /// The deadlines of unsent requests. An entry stays until its time, also if its request has left earlier.
    deadlines: BinaryHeap<Reverse<(Now, Bytes)>>,
}

impl SharedReads {
    /// Adds `caller` to the unsent request for `read`, which leaves within `max_wait`.
    pub fn join(&mut self, now: Now, read: SharedRead, caller: Caller, max_wait: Duration) {
        let lane = self.lanes.entry(read.key.clone()).or_default();
        let (_, flight) = lane.next.get_or_insert_with(|| {
            let deadline = if lane.in_flight == 0 { now } else { now.plus(max_wait) };
            self.deadlines.push(Reverse((deadline, read.key.clone())));
            (deadline, Flight { of: read, callers: Vec::new() })
        });
        flight.callers.push(caller);
    }

    /// The next request to send. Its outcome must be passed to [`SharedReads::finish`].
    pub fn take_due(&mut self, now: Now) -> Option<Flight> {
        while self.deadline()? <= now {
            let Reverse((_, key)) = self.deadlines.pop()?;
            if let Some(lane) = self.lanes.get_mut(&key)
                && let Some((_, flight)) = lane.next.take_if(|(deadline, _)| lane.in_flight == 0 || *deadline <= now)
            {
                lane.in_flight += 1;
                return Some(flight);
            }
        }
        None
    }

    pub fn finish(&mut self, Flight { of: SharedRead { key, .. }, callers }: Flight, outcome: Outcome) {
        // The last caller gets the only reference, unless others still hold theirs, and then need not copy.
        let outcomes = std::iter::repeat_n(Arc::new(outcome), callers.len());
        for (caller, outcome) in callers.into_iter().zip(outcomes) {
            // The caller may have left.
            let _ = caller.send(outcome);
        }

        let Some(lane) = self.lanes.get_mut(&key) else { return };
        lane.in_flight -= 1;
        match (lane.in_flight, &lane.next) {
            (0, None) => _ = self.lanes.remove(&key),
            (0, Some(_)) => self.deadlines.push(Reverse((Now(0), key))),
            _ => {}
        }
    }

    /// When [`SharedReads::take_due`] must be called next.
    pub fn deadline(&self) -> Option<Now> {
        self.deadlines.peek().map(|Reverse((deadline, _))| *deadline)
    }

    pub fn is_empty(&self) -> bool {
        self.lanes.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::Error;
    use client_proto::Details;
    use wire::records::RecordQuery;
    use world::document::Reader;
    use world::{ChannelAddress, ChannelHolder};

    const NOW: Now = Now(1_000);

    fn mail(reader: Reader, options: ReadOptions) -> SharedRead {
        let holder = ChannelHolder::Player("sid".parse().unwrap());
        let channel = ChannelAddress { name: "mail".parse().unwrap(), holder };
        SharedRead::new(Read::Record(RecordQuery::Lines(channel, 0, reader)), options).unwrap()
    }

    fn join(reads: &mut SharedReads, now: Now) -> oneshot::Receiver<Arc<Outcome>> {
        let (caller, outcome) = oneshot::channel();
        reads.join(now, mail(Reader::Service, ReadOptions::strong()), caller, MAX_WAIT);
        outcome
    }

    fn fail(reads: &mut SharedReads, flight: Flight) {
        reads.finish(flight, (Err(Error::Closed), Details::default()));
    }

    #[test]
    fn reads_that_begin_after_a_request_was_sent_share_the_next_request() {
        let reads = &mut SharedReads::default();
        let mut early = join(reads, NOW);
        let first = reads.take_due(NOW).unwrap();
        let mut late = [(); 100].map(|()| join(reads, NOW));
        assert!(reads.take_due(NOW).is_none());

        fail(reads, first);
        assert!(early.try_recv().is_ok() && late.iter_mut().all(|outcome| outcome.try_recv().is_err()));
        assert_eq!(reads.take_due(NOW).unwrap().callers.len(), 100);
    }

    #[test]
    fn first_caller_leaves_and_the_second_gets_the_error_of_the_request() {
        let reads = &mut SharedReads::default();
        drop(join(reads, NOW));
        let mut second = join(reads, NOW);

        let flight = reads.take_due(NOW).unwrap();
        fail(reads, flight);
        assert_eq!(second.try_recv().unwrap().0, Err(Error::Closed));
        assert!(reads.is_empty());
    }

    #[test]
    fn read_after_all_callers_have_left_gets_a_new_request() {
        let reads = &mut SharedReads::default();
        drop(join(reads, NOW));
        let abandoned = reads.take_due(NOW).unwrap();
        let mut later = join(reads, NOW);
        assert!(reads.take_due(NOW).is_none());

        fail(reads, abandoned);
        assert_eq!(later.try_recv().unwrap_err(), oneshot::error::TryRecvError::Empty);
        assert!(reads.take_due(NOW).is_some());
    }

    #[test]
    fn stuck_request_delays_the_next_by_the_maximum_wait() {
        let reads = &mut SharedReads::default();
        let _first = join(reads, NOW);
        let _stuck = reads.take_due(NOW).unwrap();
        let _second = join(reads, NOW);

        assert_eq!(reads.deadline(), Some(NOW.plus(MAX_WAIT)));
        assert!(reads.take_due(NOW.plus(MAX_WAIT)).is_some());
    }

    #[test]
    fn reads_with_other_rights_or_levels_get_requests_of_their_own() {
        let reads = &mut SharedReads::default();
        for reader in [Reader::Public, Reader::Player("sid".parse().unwrap()), Reader::Service] {
            for options in [ReadOptions::strong(), ReadOptions::eventual()] {
                reads.join(NOW, mail(reader, options), oneshot::channel().0, MAX_WAIT);
            }
        }
        assert_eq!(std::iter::from_fn(|| reads.take_due(NOW)).count(), 6);
    }
}
