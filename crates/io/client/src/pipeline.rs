//! Pipelines: bulk submission of commands and reads, with a tag for each instead of a task and a channel.

use crate::driver::{Call, Operation, Waiter};
use crate::error::Error;
use client_proto::{Read, Success};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::{Notify, Semaphore, mpsc};
use tokio::time::Instant;
use wire::{Envelope, Sla};
use world::{Command, PlayerName};

use crate::client::ReadOptions;

/// The result of one submission.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Completion {
    /// The tag that the submitter chose.
    pub tag: u64,
    /// The outcome. If the rules rejected a command, this is a [`Success::Command`] whose outcome says so.
    pub result: Result<Success, Error>,
}

/// Something to submit: a command or a read.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Job {
    /// A command of this player.
    Do(PlayerName, Command),
    /// A read.
    Ask(Read, ReadOptions),
}

impl Job {
    fn into_operation(self) -> Operation {
        match self {
            Self::Do(player, command) => Operation::Write(Envelope::unnumbered(player, command), None),
            Self::Ask(read, ReadOptions { level, from }) => Operation::Read { read, level, from },
        }
    }
}

/// The submitting end of a pipeline. Clones share its depth.
#[derive(Clone, Debug)]
pub struct Submitter {
    calls: mpsc::Sender<Call>,
    queue: Arc<PipelineQueue>,
}

/// The receiving end of a pipeline. Completions come in any order, and exactly one for each submission (unless the
/// client is closed first).
#[derive(Debug)]
pub struct Completions {
    queue: Arc<PipelineQueue>,
    taken: VecDeque<Completion>,
}

/// Invariant: the submissions under way and the completions waiting to be received are together at most the depth.
#[derive(Debug)]
pub(crate) struct PipelineQueue {
    done: Mutex<Vec<Completion>>,
    ready: Notify,
    permits: Semaphore,
}

pub(crate) fn pipeline(calls: mpsc::Sender<Call>, depth: usize) -> (Submitter, Completions) {
    let permits = Semaphore::new(depth.clamp(1, Semaphore::MAX_PERMITS));
    let queue = Arc::new(PipelineQueue { done: Mutex::default(), ready: Notify::new(), permits });
    (Submitter { calls, queue: queue.clone() }, Completions { queue, taken: VecDeque::new() })
}

impl Submitter {
    /// Submits a command. If as many submissions as the pipeline's depth have not been received back, this waits.
    pub async fn submit(&self, player: PlayerName, command: Command, tag: u64) -> Result<(), Error> {
        self.start(Job::Do(player, command).into_operation(), tag).await
    }

    /// Submits a read; waits like [`Submitter::submit`].
    pub async fn submit_read(&self, read: Read, options: ReadOptions, tag: u64) -> Result<(), Error> {
        self.start(Job::Ask(read, options).into_operation(), tag).await
    }

    /// Submits a read under an SLA; waits like [`Submitter::submit`]. [`Client::sla_counts`](crate::Client::sla_counts) has the ranks.
    pub async fn submit_with_sla(&self, read: Read, sla: Sla, tag: u64) -> Result<(), Error> {
        self.start(Operation::SlaRead { read, sla, since: Instant::now() }, tag).await
    }

    /// Submits many jobs in order, each with its tag; waits like [`Submitter::submit`]. This costs less than submitting
    /// them one by one.
    pub async fn submit_all(&self, jobs: impl IntoIterator<Item = (Job, u64)>) -> Result<(), Error> {
        let mut jobs = jobs.into_iter().map(|(job, tag)| (job.into_operation(), tag));
        while let Some(first) = jobs.next() {
            let permits = self.queue.permits.acquire().await.map_err(|_| Error::Closed)?;
            // Nothing is awaited after this, so a cancelled call leaks no permit.
            let slot = self.calls.reserve().await.map_err(|_| Error::Closed)?;
            permits.forget();
            let mut taken = Vec::with_capacity(jobs.size_hint().0.min(self.queue.permits.available_permits()) + 1);
            taken.push(first);
            // This takes only as many as there is room for now; the next round waits for more room.
            while let Ok(permits) = self.queue.permits.try_acquire() {
                let Some(job) = jobs.next() else { break };
                permits.forget();
                taken.push(job);
            }
            slot.send(Call::StartAll(taken, self.queue.clone()));
        }
        Ok(())
    }

    async fn start(&self, operation: Operation, tag: u64) -> Result<(), Error> {
        let permits = self.queue.permits.acquire().await.map_err(|_| Error::Closed)?;
        let waiter = Waiter::PipelineQueue { queue: self.queue.clone(), tag };
        self.calls.send(Call::Start(operation, waiter)).await.map_err(|_| Error::Closed)?;
        permits.forget();
        Ok(())
    }
}

impl Completions {
    /// Waits for the next completion.
    pub async fn recv(&mut self) -> Completion {
        while self.taken.is_empty() {
            self.fill().await;
        }
        self.taken.pop_front().expect("filled just now")
    }

    /// Waits for completions, appends all that have arrived to `completions` and returns how many (at least one).
    /// Dropping the future loses nothing.
    pub async fn recv_many(&mut self, completions: &mut Vec<Completion>) -> usize {
        while self.taken.is_empty() {
            self.fill().await;
        }
        let count = self.taken.len();
        if completions.is_empty() {
            // The two lists are swapped, so no completion is moved.
            let emptied = std::mem::take(completions);
            *completions = Vec::from(std::mem::replace(&mut self.taken, VecDeque::from(emptied)));
        } else {
            completions.extend(self.taken.drain(..));
        }
        count
    }

    async fn fill(&mut self) {
        loop {
            let emptied = Vec::from(std::mem::take(&mut self.taken));
            self.taken = VecDeque::from(std::mem::replace(&mut *self.queue.lock(), emptied));
            if !self.taken.is_empty() {
                self.queue.permits.add_permits(self.taken.len());
                return;
            }
            self.queue.ready.notified().await;
        }
    }
}

/// Completions on their way to a pipeline, collected as long as they are all for the same one.
#[derive(Debug, Default)]
pub(crate) struct Batch {
    queue: Option<Arc<PipelineQueue>>,
    done: Vec<Completion>,
}

impl Batch {
    #[inline]
    pub fn push(&mut self, queue: Arc<PipelineQueue>, completion: Completion) {
        if !self.queue.as_ref().is_some_and(|own| Arc::ptr_eq(own, &queue)) {
            self.hand_over();
            self.queue = Some(queue);
        }
        self.done.push(completion);
    }

    /// Hands the collected completions over to their pipeline.
    pub fn hand_over(&mut self) {
        if let Some(queue) = self.queue.take() {
            queue.append(&mut self.done);
        }
    }
}

impl PipelineQueue {
    fn append(&self, completions: &mut Vec<Completion>) {
        let mut done = self.lock();
        let was_empty = done.is_empty();
        if was_empty {
            // The two lists are swapped, so no completion is moved.
            std::mem::swap(&mut *done, completions);
        } else {
            done.append(completions);
        }
        drop(done);
        if was_empty {
            self.ready.notify_one();
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Completion>> {
        // Nothing panics while the lock is held; if something did, the queue would still be in order.
        self.done.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
