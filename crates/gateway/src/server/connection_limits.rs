//! How many connections there may be at a time, and for what. Each takes a file descriptor, and the node needs some for its log.

use super::counted_stream::CountedStream;
use metrics::Counter;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The most connections that are being refused at a time: enough for thousands of callers a second, since most are gone after one round
/// trip.
const MAX_REFUSING: usize = 1_024;

/// The most connections of a server at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConnectionLimits {
    /// Connections that are served. One that has become a WebSocket does not count any more.
    pub served: usize,
    /// Connections beyond these whose callers are being told that there is no room. Any others are closed at once.
    pub refused: usize,
    /// All connections, WebSockets included.
    pub files: usize,
}

impl ConnectionLimits {
    /// Divides the files that the process may open for connections. Returns the room and how many WebSockets there may be. If there are too
    /// few files for all the `connections` and `sockets` asked for, each of the two gets half of them, or what the other does not need: so
    /// WebSockets, which stay open, leave room for requests.
    pub fn divide(files: usize, connections: usize, sockets: usize) -> (Self, usize) {
        let refused = MAX_REFUSING.min(files / 8);
        let rest = files - refused;
        let served = connections.min((rest / 2).max(rest.saturating_sub(sockets))).max(1);
        (Self { served, refused, files }, sockets.min(rest.saturating_sub(served)))
    }
}

/// The places of a server, and who has them.
#[derive(Clone, Debug)]
pub struct ConnectionLimiter {
    limits: ConnectionLimits,
    served: Arc<Semaphore>,
    refused: Arc<Semaphore>,
    files: Arc<Semaphore>,
    /// Counts the connections for which there was no place.
    refusals: Counter,
}

/// A connection that was let in.
#[derive(Debug)]
pub(crate) struct Admitted {
    pub stream: CountedStream,
    /// Whether its requests are served. If not, there is no room for it, and its caller must be told so.
    pub is_served: bool,
    /// To be held until the connection ends or becomes a WebSocket.
    pub permit: OwnedSemaphorePermit,
}

impl ConnectionLimiter {
    /// As many places as there is room for; `refusals` counts the connections beyond that.
    pub fn new(limits: ConnectionLimits, refusals: Counter) -> Self {
        let semaphore = |count: usize| Arc::new(Semaphore::new(count.min(Semaphore::MAX_PERMITS)));
        Self {
            limits,
            served: semaphore(limits.served),
            refused: semaphore(limits.refused),
            files: semaphore(limits.files),
            refusals,
        }
    }

    /// Whether few are left. Then a place is for one request only: most connections are idle, and would keep theirs for a minute.
    pub(crate) fn is_nearly_full(&self) -> bool {
        self.served.available_permits() < self.limits.served / 4
    }

    /// Lets a connection in, or closes it if there is not even room to refuse it.
    pub(crate) fn admit(&self, stream: TcpStream) -> Option<Admitted> {
        let take = |semaphore: &Arc<Semaphore>| Arc::clone(semaphore).try_acquire_owned().ok();
        let file = take(&self.files);
        let served = file.as_ref().and_then(|_| take(&self.served));
        let is_served = served.is_some();
        if !is_served {
            self.refusals.increment(1);
        }
        let (file, permit) = (file?, served.or_else(|| take(&self.refused))?);
        Some(Admitted { stream: CountedStream::new(stream, file), is_served, permit })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_needs_less_than_half_of_the_files_leaves_the_rest_to_the_others() {
        let divided = |files, connections, sockets| {
            let (limits, sockets) = ConnectionLimits::divide(files, connections, sockets);
            assert!(limits.served + limits.refused + sockets <= files.max(1), "{limits:?} and {sockets} WebSockets");
            (limits.served, limits.refused, sockets)
        };
        assert_eq!(divided(500_000, 8_192, 16_384), (8_192, 1_024, 16_384), "there is enough for all");
        assert_eq!(divided(800, 8_192, 16_384), (350, 100, 350));
        assert_eq!(divided(800, 8_192, 50), (650, 100, 50));
        assert_eq!(divided(800, 50, 16_384), (50, 100, 650));
        assert_eq!(divided(1, 8_192, 16_384), (1, 0, 0));
    }
}
