//! Admission control: limits the number of open connections, because the node needs file descriptors for its log.

use super::counted_stream::CountedStream;
use metrics::Counter;
use shares::{CallerId, Permit, Pool, Resource, Scarcity};
use std::net::IpAddr;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The most connections that may be open only to receive a 503. Most last one round trip, so this suffices for thousands a second.
const MAX_REFUSING: usize = 1_024;

/// The connection limits of one server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConnectionLimits {
    /// Connections that are served. One that has become a WebSocket does not count any more.
    pub served: usize,
    /// Further connections, which get a 503. Any beyond these are closed at once.
    pub refused: usize,
    /// All connections, WebSockets included.
    pub files: usize,
}

impl ConnectionLimits {
    /// Divides `files` descriptors, and returns the limits and the most WebSockets. If there are too few, `connections` and `sockets` each
    /// get half, or what the other does not need, so that long-lived WebSockets cannot starve requests.
    pub fn divide(files: usize, connections: usize, sockets: usize) -> (Self, usize) {
        let refused = MAX_REFUSING.min(files / 8);
        let rest = files - refused;
        let served = connections.min((rest / 2).max(rest.saturating_sub(sockets))).max(1);
        (Self { served, refused, files }, sockets.min(rest.saturating_sub(served)))
    }
}

/// Enforces [`ConnectionLimits`].
#[derive(Clone, Debug)]
pub struct ConnectionLimiter {
    limits: ConnectionLimits,
    served: Arc<Pool>,
    refused: Arc<Semaphore>,
    files: Arc<Semaphore>,
    /// Counts refused connections.
    refusals: Counter,
}

/// An admitted connection.
#[derive(Debug)]
pub(crate) struct Admitted {
    pub stream: CountedStream,
    /// To be held until the connection ends or becomes a WebSocket.
    pub permit: ConnectionPermit,
}

#[derive(Debug)]
pub(crate) enum ConnectionPermit {
    Served(Permit),
    /// The connection gets one 503 and is closed.
    Refused {
        _counted: OwnedSemaphorePermit,
    },
}

impl ConnectionPermit {
    /// Completes when the connection must make room for one from another address.
    pub async fn revoked(&mut self) {
        match self {
            Self::Served(permit) => permit.revoked().await,
            Self::Refused { .. } => std::future::pending().await,
        }
    }
}

impl ConnectionLimiter {
    /// `refusals` counts the connections above the limit.
    pub fn new(limits: ConnectionLimits, refusals: Counter, scarcity: Arc<Scarcity>) -> Self {
        let semaphore = |count: usize| Arc::new(Semaphore::new(count.min(Semaphore::MAX_PERMITS)));
        Self {
            limits,
            served: Pool::new(Resource::HTTP_CONNECTIONS, limits.served, scarcity),
            refused: semaphore(limits.refused),
            files: semaphore(limits.files),
            refusals,
        }
    }

    /// Whether a connection of this address may stay open after its response. An idle connection holds its permit for a minute. So once
    /// three quarters of the permits are taken, that is left to addresses with less than half of an equal share.
    pub(crate) fn allows_keep_alive(&self, from: IpAddr) -> bool {
        let capacity = self.limits.served;
        self.served.free() >= capacity / 4
            || self.served.held_by(CallerId::at(from)) * self.served.holders() < capacity / 2
    }

    /// The open connections, WebSockets included.
    pub(crate) fn open(&self) -> usize {
        self.limits.files.min(Semaphore::MAX_PERMITS) - self.files.available_permits()
    }

    /// Admits a connection, or closes it if even the limit for refusals is reached.
    pub(crate) fn admit(&self, stream: TcpStream, from: IpAddr) -> Option<Admitted> {
        let take = |semaphore: &Arc<Semaphore>| Arc::clone(semaphore).try_acquire_owned().ok();
        let file = take(&self.files);
        let served = file.as_ref().and_then(|_| self.served.take(CallerId::at(from)));
        if served.is_none() {
            self.refusals.increment(1);
        }
        let refused = || take(&self.refused).map(|counted| ConnectionPermit::Refused { _counted: counted });
        let permit = served.map(ConnectionPermit::Served).or_else(refused)?;
        Some(Admitted { stream: CountedStream::new(stream, file?), permit })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_that_fills_the_pool_does_not_cost_others_their_keep_alive() {
        let address = |nth: u8| IpAddr::from([10, 0, 0, nth]);
        let allowed = |holders: [u8; 8]| {
            let limits = ConnectionLimits { served: 8, refused: 0, files: 8 };
            let limiter = ConnectionLimiter::new(limits, Counter::noop(), Arc::default());
            let _held = holders.map(|nth| limiter.served.take(CallerId::at(address(nth))));
            [1, 2].map(|nth| limiter.allows_keep_alive(address(nth)))
        };
        assert_eq!(allowed([1, 2, 2, 2, 2, 2, 2, 2]), [true, false]);
        assert_eq!(allowed([1, 2, 3, 4, 5, 6, 7, 8]), [false, false], "a newcomer could displace none of them");
    }

    #[test]
    fn descriptors_that_one_kind_does_not_need_go_to_the_other() {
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
