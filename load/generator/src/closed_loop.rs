//! A closed-loop load driver: it keeps a fixed number of jobs in flight.

use crate::{Failure, NoAnswer, WrongAnswer};
use client::{Client, Job, Success};
use std::fmt::Debug;
use std::time::{Duration, Instant};

/// When a job began, and when its outcome arrived.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    pub begun: Instant,
    pub ended: Instant,
}

impl Timing {
    /// How long it took.
    pub fn time(self) -> Duration {
        self.ended - self.begun
    }
}

/// Runs `jobs` with `depth` in flight. `each` receives the job's tag, its outcome, and when it began and ended; a job that is not answered
/// ends the run.
pub async fn run<W: Copy + Debug>(
    client: &Client,
    depth: usize,
    jobs: impl IntoIterator<Item = (Job, W)>,
    mut each: impl FnMut(W, &Success, Timing) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let (submitter, mut completions) = client.pipeline(depth);
    let mut jobs = jobs.into_iter();
    let mut begun: Vec<Option<(W, Instant)>> = vec![None; depth];
    let mut free: Vec<usize> = (0..depth).rev().collect();
    let mut more = true;
    let mut done = Vec::with_capacity(depth);
    loop {
        // All jobs that begin together get the same start time, so that time spent in the queue counts.
        let now = Instant::now();
        let before = free.len();
        let batch = if more { before } else { 0 };
        let started = jobs.by_ref().take(batch).map(|(job, label)| {
            let index = free.pop().unwrap_or_default();
            begun[index] = Some((label, now));
            (job, index as u64)
        });
        submitter.submit_all(started).await?;
        more = before - free.len() == batch;
        if free.len() == depth {
            return Ok(());
        }
        done.clear();
        completions.recv_many(&mut done).await;
        let now = Instant::now();
        for completion in &done {
            let index = usize::try_from(completion.tag)?;
            let (label, at) = begun[index].take().ok_or_else(|| WrongAnswer("an answer came twice".to_owned()))?;
            free.push(index);
            match &completion.result {
                Ok(success) => each(label, success, Timing { begun: at, ended: now })?,
                Err(failure) => return Err(NoAnswer(format!("{label:?}: {failure}")).into()),
            }
        }
    }
}
