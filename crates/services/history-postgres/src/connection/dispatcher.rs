//! Who gets the next connection, and how many are open.
//!
//! A role, a server or a pooler may grant fewer connections than there are callers, and refuse or stall the others. So no job waits for a
//! particular login: it takes the first connection that is free, and more are opened in the background.

use super::connector::Connector;
use super::faults::unavailable;
use super::session::{Batch, Outcome, Session};
use crate::url::DatabaseUrl;
use history::DatabaseError;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::mpsc::SyncSender;
use std::time::{Duration, Instant};
use tokio::sync::mpsc::Receiver;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};

/// More than the service has threads that call.
const MAX_CONNECTIONS: usize = 12;
/// These are never given back, so that the lease can be renewed during a long transaction.
const KEPT_CONNECTIONS: usize = 2;
/// Other processes may need what this one does not use.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
const WAIT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a refusal lowers the number of connections.
const SHORTAGE: Duration = Duration::from_mins(1);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// In the order of service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Priority {
    Holder,
    Query,
}

pub(crate) struct Job {
    pub batch: Batch,
    pub priority: Priority,
    pub submitted: Instant,
    /// Has room for the outcome.
    pub reply: SyncSender<Outcome>,
}

impl Job {
    fn fail(&self, error: DatabaseError) {
        let _ = self.reply.send(Err(error));
    }

    /// Returns the session, unless the job has failed.
    async fn run(self, session: Session) -> Option<Session> {
        let outcome = session.run(&self.batch).await;
        let session = outcome.is_ok().then_some(session);
        let _ = self.reply.send(outcome);
        session
    }
}

struct Idle {
    session: Session,
    since: Instant,
}

/// A login has failed while other connections were open.
struct Shortage {
    cause: DatabaseError,
    since: Instant,
    limit: usize,
}

pub(crate) struct Dispatcher {
    connector: Arc<Connector>,
    /// Sorted by priority. Callers block, so it has at most one job for each thread.
    waiting: VecDeque<Job>,
    /// The most recently used is at the back.
    idle: VecDeque<Idle>,
    running: JoinSet<Option<Session>>,
    /// At most one.
    opening: JoinSet<Result<Session, DatabaseError>>,
    shortage: Option<Shortage>,
}

impl Dispatcher {
    pub fn new(url: DatabaseUrl) -> Self {
        Self {
            connector: Arc::new(Connector::new(url)),
            waiting: VecDeque::new(),
            idle: VecDeque::new(),
            running: JoinSet::new(),
            opening: JoinSet::new(),
            shortage: None,
        }
    }

    /// Runs until all senders are dropped.
    pub async fn run(mut self, mut jobs: Receiver<Job>) {
        let mut ticks = interval(RETRY_PAUSE);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);

        loop {
            tokio::select! {
                // A caller's next job must find the connection that its last one has freed.
                biased;
                _ = ticks.tick() => self.expire(),
                Some(ended) = self.running.join_next() => match ended {
                    Ok(Some(session)) => self.put_back(session),
                    _ => self.start_over(),
                },
                Some(opened) = self.opening.join_next() => match opened.map_err(unavailable).flatten() {
                    Ok(session) => self.put_back(session),
                    Err(error) => self.note_refusal(error),
                },
                job = jobs.recv() => match job {
                    Some(job) => self.waiting.insert(self.waiting.partition_point(|it| it.priority <= job.priority), job),
                    None => return,
                },
            }
            self.close_surplus();
            self.dispatch();
        }
    }

    fn dispatch(&mut self) {
        while !self.idle.is_empty()
            && let Some(job) = self.waiting.pop_front()
            && let Some(idle) = self.idle.pop_back()
        {
            self.running.spawn(job.run(idle.session));
        }

        let is_pausing = self.shortage.as_ref().is_some_and(|shortage| shortage.since.elapsed() < RETRY_PAUSE);
        if !self.waiting.is_empty() && self.opening.is_empty() && self.open() < self.limit() && !is_pausing {
            self.opening.spawn(self.connector.clone().connect());
        }
    }

    fn put_back(&mut self, session: Session) {
        self.idle.push_back(Idle { session, since: Instant::now() });
    }

    /// The idle connections may lead to a server that is gone, or no longer the primary.
    fn start_over(&mut self) {
        self.idle.clear();
        self.shortage = None;
    }

    fn note_refusal(&mut self, cause: DatabaseError) {
        if self.open() == 0 {
            self.waiting.drain(..).for_each(|job| job.fail(cause.clone()));
            return;
        }

        if self.shortage.is_none() {
            tracing::warn!(
                "the database grants no more connections than {}, so queries take turns: {}",
                self.open(),
                cause.cause
            );
        }
        // One is given back, for a process that has none.
        let limit = (self.open() - 1).max(KEPT_CONNECTIONS);
        self.shortage = Some(Shortage { cause, since: Instant::now(), limit });
    }

    fn close_surplus(&mut self) {
        self.idle.retain(|idle| !idle.session.is_closed());
        while let Some(oldest) = self.idle.front()
            && self.open() > if oldest.since.elapsed() < IDLE_TIMEOUT { self.limit() } else { KEPT_CONNECTIONS }
        {
            self.idle.pop_front();
        }
    }

    fn expire(&mut self) {
        self.shortage.take_if(|shortage| shortage.since.elapsed() >= SHORTAGE);

        // Without any connection, the login's own time-out applies, which the user may have raised.
        if self.open() == 0 {
            return;
        }
        let cause = self.shortage.as_ref().map_or("all are busy", |shortage| &shortage.cause.cause);
        self.waiting.retain(|job| {
            let is_late = job.submitted.elapsed() >= WAIT_TIMEOUT;
            if is_late {
                job.fail(unavailable(format_args!("no connection within {} s: {cause}", WAIT_TIMEOUT.as_secs())));
            }
            !is_late
        });
    }

    fn open(&self) -> usize {
        self.idle.len() + self.running.len()
    }

    fn limit(&self) -> usize {
        self.shortage.as_ref().map_or(MAX_CONNECTIONS, |shortage| shortage.limit)
    }
}
