//! What a WebSocket session waits for besides its client, its topics and its land.
//!
//! Only a future that was woken is polled, so a message does not pay for the timers and signals that are idle.

use super::allowance::exceeded;
use super::close::Close;
use super::wake_flag::WakeFlag;
use crate::player_meters::{Measurement, RequestOutcome};
use crate::protocol::messages::{FromGateway, Outcome};
use crate::protocol::problem::Problem;
use crate::server::log_context::LogContext;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use std::task::{Context, Poll, ready};
use tokio::sync::{oneshot, watch};
use wire::Receipt;
use wire::accounts::Issued;

/// How many commands and reads of one client may be in progress at a time.
const MAX_IN_FLIGHT: usize = 512;
/// The most `request` messages whose responses have not been written. It bounds the memory for a client that does not read.
const MAX_TUNNELLED: usize = 8;
/// The pause for a client that has too much in progress.
const RETRY_MS: u64 = 50;

/// The result of a command or a read.
pub struct Completion {
    pub answer: FromGateway,
    /// The client's view must not fall behind these receipts.
    pub seen: Vec<Receipt>,
}

impl Completion {
    fn outcome(&self) -> RequestOutcome {
        match &self.answer {
            FromGateway::Problem { problem, .. } => problem.outcome(),
            FromGateway::Answer { result: Outcome::Refused(refusal), .. } => RequestOutcome::of_refusal(refusal),
            _ => RequestOutcome::Ok,
        }
    }
}

/// Completes a request from another task.
pub struct Promise {
    session: oneshot::Sender<Completion>,
    measurement: Measurement,
}

impl Promise {
    /// If the client has disconnected, it will retry, and this request counts as abandoned.
    pub fn keep(self, completion: Completion) {
        if !self.session.is_closed() {
            self.measurement.end(completion.outcome());
            _ = self.session.send(completion);
        }
    }
}

pub enum Event {
    /// A request has ended; `None` if its task was cancelled.
    Completed(Option<Box<Completion>>),
    /// A `request` message has its response; `None` if its task was cancelled.
    Responded(Option<Box<FromGateway>>),
    /// The client or the gateway may have been silent for too long.
    IdleCheck,
    /// The session's token may have become invalid.
    TokenCheck(watch::Receiver<u64>),
    /// The session's token has a successor.
    Renewed(Box<Issued>),
    /// The gateway ends the session.
    End(Box<Close>),
}

#[derive(Default)]
pub struct Events {
    /// Most clients have one request at a time, which is cheaper to poll outside of `pending`.
    request: Option<BoxFuture<'static, Event>>,
    pending: FuturesUnordered<BoxFuture<'static, Event>>,
    woken: WakeFlag,
    in_flight: usize,
    tunnelled: usize,
}

impl Events {
    /// Adds an event. It is not polled while the session waits for a slow client, so it must hold nothing that others need.
    pub fn add(&self, event: impl Future<Output = Event> + Send + 'static) {
        self.pending.push(Box::pin(event));
        self.woken.set();
    }

    /// Fails unless `count` more requests may be in flight.
    pub fn check_room(&self, count: usize) -> Result<(), Problem> {
        if self.in_flight + count > MAX_IN_FLIGHT { Err(exceeded(RETRY_MS)) } else { Ok(()) }
    }

    /// Adds a request that has been submitted, and needs only to be awaited.
    pub fn add_request(&mut self, measurement: Measurement, answer: impl Future<Output = Completion> + Send + 'static) {
        self.in_flight += 1;
        let answer = answer.inspect(|completion| measurement.end(completion.outcome()));
        let event = answer.map(|completion| Event::Completed(Some(Box::new(completion))));
        if self.in_flight == 1 {
            self.request = Some(Box::pin(event));
        } else {
            self.add(event);
        }
    }

    /// Adds a request that another task will complete.
    pub fn promise(&mut self, measurement: Measurement) -> Promise {
        let (session, answer) = oneshot::channel();
        self.in_flight += 1;
        self.add(answer.map(|completion| Event::Completed(completion.ok().map(Box::new))));
        Promise { session, measurement }
    }

    /// Runs a request in its own task, which outlives the session.
    pub fn spawn(&mut self, measurement: Measurement, work: impl Future<Output = Completion> + Send + 'static) {
        let promise = self.promise(measurement);
        tokio::spawn(LogContext::inherit(work.map(|completion| promise.keep(completion))));
    }

    /// Serves a `request` message in its own task: the handler holds permits, so it must go on while the session waits for a slow client.
    pub fn spawn_tunnelled(&mut self, work: impl Future<Output = FromGateway> + Send + 'static) -> Result<(), Problem> {
        if self.tunnelled >= MAX_TUNNELLED {
            return Err(exceeded(RETRY_MS));
        }
        self.tunnelled += 1;
        self.add(tokio::spawn(LogContext::inherit(work)).map(|response| Event::Responded(response.ok().map(Box::new))));
        Ok(())
    }

    pub fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<Option<Event>> {
        let event = if let Some(Poll::Ready(event)) = self.request.as_mut().map(|request| request.poll_unpin(cx)) {
            self.request = None;
            Some(event)
        } else {
            ready!(self.woken.poll(cx, |cx| self.pending.poll_next_unpin(cx)))
        };
        self.in_flight -= usize::from(matches!(event, Some(Event::Completed(_))));
        self.tunnelled -= usize::from(matches!(event, Some(Event::Responded(_))));
        Poll::Ready(event)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::player_meters::PlayerMeters;

    #[tokio::test]
    async fn a_request_frees_its_place_when_it_ends_even_without_an_answer() {
        let mut events = Events::default();
        let meters = PlayerMeters::noop();
        let mut promises: Vec<_> = (0..MAX_IN_FLIGHT).map(|_| events.promise(meters.begin_long_poll())).collect();
        events.add(async { Event::IdleCheck });
        assert!(matches!(std::future::poll_fn(|cx| events.poll_next(cx)).await, Some(Event::IdleCheck)));
        assert!(events.check_room(1).is_err());
        promises.pop();
        assert!(matches!(std::future::poll_fn(|cx| events.poll_next(cx)).await, Some(Event::Completed(None))));
        assert!(events.check_room(1).is_ok() && events.check_room(2).is_err());
    }
}
