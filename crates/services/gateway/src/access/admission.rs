//! Load shedding: a saturated gateway turns newcomers away, so that those who play stay served.
//!
//! The signal is the *lag*: how long a task waits until it runs. Unlike a count of sockets it needs no tuning to the machine, and unlike
//! the latency of requests it does not rise when a shard fails over. Nodes measure their own saturation, which counts like an overload here.

use crate::protocol::problem::Problem;
use metrics::{Counter, Gauge};
use shares::{CallerId, Connections, Permit, Resource, Scarcity};
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

/// With fewer sockets and requests, lag has another cause than the clients, and shedding would not help.
const MIN_CLIENTS: usize = 500;
/// The most HTTP requests in flight during an overload.
const MAX_REQUESTS_IN_OVERLOAD: usize = 256;
/// Players who come from another gateway are admitted up to this multiple of the limit.
const SEVERE_FACTOR: u32 = 10;
/// The time constant of the lag's moving average.
const SMOOTHING: Duration = Duration::from_secs(1);

/// Who asks to be served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrival {
    /// A first `hello`, a registration or a login.
    Newcomer,
    /// A client that has lost its gateway.
    Resuming,
    /// Any other HTTP request.
    Request,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Pressure {
    #[default]
    Normal,
    NodesSaturated,
    Overloaded,
    Severe,
}

#[derive(Clone, Copy, Debug, Default)]
struct Load {
    lag: Duration,
    pressure: Pressure,
}

/// Counts the gateway's clients, and decides whom it serves.
#[derive(Debug)]
pub struct Admission {
    shares: Connections,
    /// One permit for each WebSocket that may be open, including those that greet or are being displaced.
    sockets: Arc<Semaphore>,
    max_sockets: usize,
    scarcity: Arc<Scarcity>,
    requests: AtomicUsize,
    load: watch::Sender<Load>,
    shed: Counter,
    lag: Gauge,
}

/// An HTTP request in flight.
pub struct RequestPermit<'a>(&'a AtomicUsize);

impl Drop for RequestPermit<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Admission {
    pub fn new(capacity: usize, scarcity: Arc<Scarcity>, shed: Counter, lag: Gauge) -> Self {
        let shares = Connections::new(Resource::SOCKETS, capacity, &scarcity);
        let max_sockets = capacity + 4 * Connections::MAX_GREETING;
        let sockets = Arc::new(Semaphore::new(max_sockets));
        Self {
            shares,
            sockets,
            max_sockets,
            scarcity,
            requests: AtomicUsize::new(0),
            load: watch::Sender::default(),
            shed,
            lag,
        }
    }

    /// Returns what counts the socket until it has closed, and the permit with which it may greet.
    pub fn open_socket(&self, from: IpAddr) -> Result<(OwnedSemaphorePermit, Permit), Problem> {
        let open = self.sockets.clone().try_acquire_owned().ok().filter(|_| self.shares.has_room_for_player());
        open.and_then(|open| Some((open, self.shares.arrive(from)?))).ok_or_else(no_socket)
    }

    /// The socket's `hello` has named its caller.
    pub fn settle_socket(&self, greeting: Permit, caller: CallerId) -> Result<Permit, Problem> {
        self.shares.settle(greeting, caller).ok_or_else(no_socket)
    }

    /// The same for a caller who still has a socket at another gateway, and so displaces nobody.
    pub fn settle_moving_socket(&self, greeting: Permit, caller: CallerId) -> Result<Permit, Problem> {
        self.shares.settle_if_free(greeting, caller).ok_or_else(no_socket)
    }

    pub fn begin_request(&self) -> RequestPermit<'_> {
        self.requests.fetch_add(1, Ordering::Relaxed);
        RequestPermit(&self.requests)
    }

    pub fn sockets(&self) -> usize {
        self.max_sockets - self.sockets.available_permits()
    }

    pub async fn all_sockets_closed(&self) {
        let _ = self.sockets.acquire_many(u32::try_from(self.max_sockets).unwrap_or(u32::MAX)).await;
    }

    pub fn is_full(&self) -> bool {
        !self.shares.has_room_for_player()
    }

    pub fn is_crowded(&self) -> bool {
        self.sockets() + self.requests.load(Ordering::Relaxed) >= MIN_CLIENTS
    }

    pub fn is_overloaded(&self) -> bool {
        self.load.borrow().pressure != Pressure::Normal
    }

    pub fn admit(&self, arrival: Arrival) -> Result<(), Problem> {
        let pressure = self.load.borrow().pressure;
        let is_admitted = pressure == Pressure::Normal
            || match arrival {
                Arrival::Newcomer => false,
                Arrival::Resuming => pressure != Pressure::Severe,
                Arrival::Request => {
                    pressure == Pressure::NodesSaturated
                        || self.requests.load(Ordering::Relaxed) < MAX_REQUESTS_IN_OVERLOAD
                }
            };
        if is_admitted {
            return Ok(());
        }

        self.shed.increment(1);
        Err(Problem::overloaded())
    }

    /// Adds a `sample` of the lag, taken `interval` after the last.
    pub fn observe(&self, sample: Duration, interval: Duration, limit: Option<Duration>) {
        let before = *self.load.borrow();
        // One long stall of the process must not weigh more than a severe overload.
        let sample = limit.map_or(sample, |limit| sample.min(2 * SEVERE_FACTOR * limit));
        let weight = interval.div_duration_f64(SMOOTHING).min(0.25);
        let lag = before.lag.mul_f64(1.0 - weight) + sample.mul_f64(weight);

        let was_overloaded = before.pressure != Pressure::Normal;
        let pressure = match limit.filter(|_| was_overloaded || self.is_crowded()) {
            Some(limit) if lag >= SEVERE_FACTOR * limit => Pressure::Severe,
            Some(limit) if lag >= limit || was_overloaded && lag >= limit / 2 => Pressure::Overloaded,
            Some(_) if self.scarcity.are_nodes_saturated() => Pressure::NodesSaturated,
            Some(_) | None => Pressure::Normal,
        };
        self.load.send_replace(Load { lag, pressure });
        self.lag.set(lag);

        match (was_overloaded, self.is_overloaded()) {
            (false, true) => {
                tracing::warn!(?lag, ?pressure, sockets = self.sockets(), "overloaded: turning newcomers away");
            }
            (true, false) => tracing::info!(sockets = self.sockets(), "admitting newcomers again"),
            _ => {}
        }
    }
}

fn no_socket() -> Problem {
    Problem::at_capacity("this node has as many WebSockets as it may: use another node")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a newcomer, a resuming player and a request are admitted after five seconds of this lag.
    fn admitted_after(admission: &Admission, lag_ms: u64) -> [bool; 3] {
        let ms = Duration::from_millis;
        (0..100).for_each(|_| admission.observe(ms(lag_ms), ms(50), Some(ms(20))));
        [Arrival::Newcomer, Arrival::Resuming, Arrival::Request].map(|arrival| admission.admit(arrival).is_ok())
    }

    #[test]
    fn a_player_who_only_moves_displaces_no_visitor_from_a_full_gateway() {
        let admission = Admission::new(2, Arc::default(), Counter::noop(), Gauge::noop());
        let from = IpAddr::from([127, 0, 0, 1]);
        let greeting = || admission.open_socket(from).unwrap().1;
        let _visitors = [(); 2].map(|()| admission.settle_socket(greeting(), CallerId::at(from)).unwrap());

        let sid = CallerId::Player("sid".parse().unwrap());
        assert!(admission.settle_moving_socket(greeting(), sid).is_err());
        assert!(admission.settle_socket(greeting(), sid).is_ok());
    }

    #[test]
    fn newcomers_are_shed_first_and_admitted_again_when_the_lag_has_halved() {
        let admission = Admission::new(MIN_CLIENTS, Arc::default(), Counter::noop(), Gauge::noop());
        assert_eq!(admitted_after(&admission, 1_000), [true; 3], "an empty gateway on a starved machine");

        let _sockets: Vec<_> =
            (0..MIN_CLIENTS).map(|_| admission.open_socket([127, 0, 0, 1].into()).unwrap()).collect();
        assert_eq!(admitted_after(&admission, 1_000), [false, false, true]);
        assert_eq!(admitted_after(&admission, 30), [false, true, true]);

        let _requests: Vec<_> = (0..MAX_REQUESTS_IN_OVERLOAD).map(|_| admission.begin_request()).collect();
        assert_eq!(admitted_after(&admission, 15), [false, true, false]);
        assert_eq!(admitted_after(&admission, 5), [true; 3]);
        assert_eq!(admitted_after(&admission, 15), [true; 3]);

        admission.scarcity.set_nodes_saturated(true);
        assert_eq!(admitted_after(&admission, 0), [false, true, true]);
        admission.scarcity.set_nodes_saturated(false);
        assert_eq!(admitted_after(&admission, 0), [true; 3]);
    }
}
