//! The events that a transport reports to the layer above, through one bounded queue.
//!
//! Invariants: the queue holds at most its limit in bytes (plus one frame). A connection that finds it full waits, and
//! meanwhile reads nothing from the network, so that a slow node slows its senders down instead of using ever more
//! memory. Clients may fill only half of the queue, so that a crowd of them never keeps the node from hearing its
//! peers.

use bytes::Bytes;
use paxos::NodeId;
use placement::KeyId;
use primitives::FeatureLevel;
use std::collections::VecDeque;
use std::fmt;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// One client connection at one node. Its number is never used again while the node runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnId(pub u64);

impl fmt::Display for ConnId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "connection {}", self.0)
    }
}

/// An event on the network.
///
/// For each peer and each client the order is up, frames, down. Nothing follows the down, except that a peer may come
/// up again. A frame may share its memory with neighbouring frames on the stream, so copy what is kept for long.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// This peer is connected: from now on frames can be sent to it and arrive from it. Both sides have verified each
    /// other's identity. The peer holds this key, and its program reads at least this feature level.
    PeerUp(NodeId, KeyId, FeatureLevel),
    /// This peer is no longer connected. What was last sent to it may or may not have arrived.
    PeerDown(NodeId),
    /// A frame arrived from a peer.
    PeerFrame {
        /// The sender, as proven by its certificate.
        from: NodeId,
        /// The frame.
        frame: Bytes,
    },
    /// A client connected. It has not yet proven its identity: its first frame must do that.
    ClientUp {
        /// The connection.
        conn: ConnId,
        /// The client's address.
        remote: SocketAddr,
    },
    /// A frame arrived from a client.
    ClientFrame {
        /// The connection.
        conn: ConnId,
        /// The frame.
        frame: Bytes,
    },
    /// A client connection ended, whichever side ended it.
    ClientDown {
        /// The connection.
        conn: ConnId,
    },
}

/// What an event counts towards the queue's limit, besides its frame.
const EVENT_OVERHEAD: usize = size_of::<Event>();

/// The connection that an event comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Peer(NodeId),
    Client(ConnId),
}

impl Source {
    pub(crate) fn frame(self, frame: Bytes) -> Event {
        match self {
            Self::Peer(from) => Event::PeerFrame { from, frame },
            Self::Client(conn) => Event::ClientFrame { conn, frame },
        }
    }
}

/// The event receiver has gone, so the node is stopping.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReceiverDropped;

/// The sending end of the queue.
#[derive(Debug)]
pub(crate) struct Inbox {
    queue: Mutex<Queue>,
    /// Wakes the receiver.
    ready: Notify,
    /// Wakes the connections that wait for room.
    room: Notify,
    limit: usize,
}

#[derive(Debug, Default)]
struct Queue {
    events: VecDeque<Event>,
    bytes: usize,
    waiting: bool,
    closed: bool,
}

/// The receiving end of the queue. Dropping it eventually ends every connection of its transport.
#[derive(Debug)]
pub struct EventReceiver {
    inbox: Arc<Inbox>,
}

/// Creates a queue of at most `limit` bytes.
pub(crate) fn event_queue(limit: usize) -> (Arc<Inbox>, EventReceiver) {
    let inbox = Arc::new(Inbox {
        queue: Mutex::default(),
        ready: Notify::new(),
        room: Notify::new(),
        limit: limit.max(EVENT_OVERHEAD),
    });
    (inbox.clone(), EventReceiver { inbox })
}

impl Inbox {
    /// Adds one event, waiting for room.
    pub(crate) async fn push(&self, source: Source, event: Event) -> Result<(), ReceiverDropped> {
        self.push_all(source, &mut std::iter::once(event).peekable()).await
    }

    /// Adds frames in order, waiting for room. `frames` is empty afterwards.
    pub(crate) async fn push_frames(&self, source: Source, frames: &mut Vec<Bytes>) -> Result<(), ReceiverDropped> {
        self.push_all(source, &mut frames.drain(..).map(|frame| source.frame(frame)).peekable()).await
    }

    async fn push_all<I: Iterator<Item = Event>>(
        &self,
        source: Source,
        events: &mut std::iter::Peekable<I>,
    ) -> Result<(), ReceiverDropped> {
        loop {
            if self.push_some(source, events)? {
                return Ok(());
            }
            let room = self.room.notified();
            tokio::pin!(room);
            // From here on no notification is missed; the second look below covers what happened before.
            room.as_mut().enable();
            if self.push_some(source, events)? {
                return Ok(());
            }
            room.await;
        }
    }

    /// Adds as many events as there is room for, and returns whether that was all of them.
    fn push_some<I: Iterator<Item = Event>>(
        &self,
        source: Source,
        events: &mut std::iter::Peekable<I>,
    ) -> Result<bool, ReceiverDropped> {
        let limit = if matches!(source, Source::Peer(_)) { self.limit } else { self.limit / 2 };
        let mut queue = self.lock();
        if queue.closed {
            return Err(ReceiverDropped);
        }
        let was_empty = queue.events.is_empty();
        while queue.bytes < limit
            && let Some(event) = events.next()
        {
            queue.bytes += weight(&event);
            queue.events.push_back(event);
        }
        let all = events.peek().is_none();
        queue.waiting |= !all;
        let wake = was_empty && !queue.events.is_empty();
        drop(queue);
        if wake {
            self.ready.notify_one();
        }
        Ok(all)
    }

    /// Closes the queue to new events; the receiver still gets those that are in it.
    pub(crate) fn close(&self) {
        self.lock().closed = true;
        self.ready.notify_one();
        self.room.notify_waiters();
    }

    fn lock(&self) -> MutexGuard<'_, Queue> {
        // Nothing panics while the lock is held; if something did, the queue would still be in order.
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl EventReceiver {
    /// Waits for the next event; `None` once the transport has shut down and all events have been taken. Dropping the
    /// future loses nothing.
    pub async fn recv(&mut self) -> Option<Event> {
        loop {
            match self.try_take(1, |event| event) {
                Ok(Some(event)) => return Some(event),
                Ok(None) => self.inbox.ready.notified().await,
                Err(ReceiverDropped) => return None,
            }
        }
    }

    /// Waits for events, appends all that have arrived, at most `max`, to `events` and returns how many; 0 once the
    /// transport has shut down. Dropping the future loses nothing.
    pub async fn recv_many(&mut self, events: &mut Vec<Event>, max: usize) -> usize {
        loop {
            match self.take_into(events, max) {
                Ok(0) => self.inbox.ready.notified().await,
                Ok(taken) => return taken,
                Err(ReceiverDropped) => return 0,
            }
        }
    }

    /// The next event, if one has arrived.
    pub fn try_recv(&mut self) -> Option<Event> {
        self.try_take(1, |event| event).ok().flatten()
    }

    fn take_into(&mut self, events: &mut Vec<Event>, max: usize) -> Result<usize, ReceiverDropped> {
        let before = events.len();
        self.try_take(max, |event| events.push(event))?;
        Ok(events.len() - before)
    }

    /// Passes at most `max` events to `each`. Returns its last result, or `None` if there was no event.
    fn try_take<T>(&mut self, max: usize, mut each: impl FnMut(Event) -> T) -> Result<Option<T>, ReceiverDropped> {
        let mut queue = self.inbox.lock();
        if queue.events.is_empty() && queue.closed {
            return Err(ReceiverDropped);
        }
        let mut last = None;
        for _ in 0..max.max(1).min(queue.events.len()) {
            let event = queue.events.pop_front().expect("counted just now");
            queue.bytes -= weight(&event);
            last = Some(each(event));
        }
        // Waiting connections are all woken together, so this happens only when there is plenty of room, not for every
        // event taken from a full queue.
        let wake = queue.waiting && queue.bytes < self.inbox.limit / 4;
        if wake {
            queue.waiting = false;
        }
        drop(queue);
        if wake {
            self.inbox.room.notify_waiters();
        }
        Ok(last)
    }
}

impl Drop for EventReceiver {
    fn drop(&mut self) {
        self.inbox.close();
    }
}

fn weight(event: &Event) -> usize {
    match event {
        Event::PeerFrame { frame, .. } | Event::ClientFrame { frame, .. } => EVENT_OVERHEAD + frame.len(),
        Event::PeerUp(..) | Event::PeerDown(_) | Event::ClientUp { .. } | Event::ClientDown { .. } => EVENT_OVERHEAD,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::Future;
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    fn poll<T>(future: std::pin::Pin<&mut impl Future<Output = T>>) -> Poll<T> {
        future.poll(&mut Context::from_waker(Waker::noop()))
    }

    #[test]
    fn clients_wait_where_peers_still_get_in_and_nothing_is_lost() {
        let (inbox, mut receiver) = event_queue(EVENT_OVERHEAD * 8);
        let client = Source::Client(ConnId(1));
        let mut frames = vec![Bytes::new(); 10];
        let mut crowd = pin!(inbox.push_frames(client, &mut frames));
        assert!(poll(crowd.as_mut()).is_pending(), "half of the queue is for peers");
        let mut peer =
            pin!(inbox.push(Source::Peer(NodeId(2)), Event::PeerUp(NodeId(2), KeyId(2), FeatureLevel::FIRST)));
        assert!(poll(peer.as_mut()).is_ready());
        let mut got = Vec::new();
        let mut all_in = false;
        while got.len() < 11 {
            let before = got.len();
            while let Some(event) = receiver.try_recv() {
                got.push(event);
            }
            assert!(got.len() > before, "stuck with {} events", got.len());
            all_in = all_in || poll(crowd.as_mut()).is_ready();
        }
        assert_eq!(got[4], Event::PeerUp(NodeId(2), KeyId(2), FeatureLevel::FIRST));
        assert_eq!(got.iter().filter(|event| matches!(event, Event::ClientFrame { .. })).count(), 10);
    }

    #[test]
    fn a_receiver_that_is_gone_is_noticed_by_who_waits_for_room() {
        let (inbox, receiver) = event_queue(EVENT_OVERHEAD);
        let peer = Source::Peer(NodeId(1));
        let mut frames = vec![Bytes::new(); 2];
        let mut waiting = pin!(inbox.push_frames(peer, &mut frames));
        assert!(poll(waiting.as_mut()).is_pending());
        drop(receiver);
        assert_eq!(poll(waiting.as_mut()), Poll::Ready(Err(ReceiverDropped)));
    }
}
