//! Drives jobs through the SDK's pipeline: a fixed number in flight, or at a fixed rate.

use crate::{Failure, NoAnswer, WrongAnswer};
use client::{Client, Job, Success};
use std::fmt::Debug;
use std::time::{Duration, Instant};

/// How often a loop with a rate submits the jobs that are due.
const TICK: Duration = Duration::from_millis(2);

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
    each: impl FnMut(W, &Success, Timing) -> Result<(), Failure>,
) -> Result<(), Failure> {
    run_at(client, depth, None, jobs, each).await
}

/// Like [`run`]. With a `rate` of jobs a second, a job counts as begun when it is due. A loop that falls behind does not exceed `depth`.
pub async fn run_at<W: Copy + Debug>(
    client: &Client,
    depth: usize,
    rate: Option<f64>,
    jobs: impl IntoIterator<Item = (Job, W)>,
    mut each: impl FnMut(W, &Success, Timing) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let (submitter, mut completions) = client.pipeline(depth);
    let mut jobs = jobs.into_iter();
    let mut begun: Vec<Option<(W, Instant)>> = vec![None; depth];
    let mut free: Vec<usize> = (0..depth).rev().collect();
    let mut more = true;
    let mut done = Vec::with_capacity(depth);
    let mut submitted = 0_u64;
    let start = Instant::now();

    loop {
        // All jobs that begin together get the same start time, so that time spent in the queue counts.
        let now = Instant::now();
        let started = std::iter::from_fn(|| {
            let due = rate.map_or(now, |rate| start + Duration::from_secs_f64(submitted as f64 / rate));
            if !more || free.is_empty() || due > now {
                return None;
            }
            let next = jobs.next();
            more = next.is_some();
            let (job, label) = next?;
            let index = free.pop()?;
            begun[index] = Some((label, due));
            submitted += 1;
            Some((job, index as u64))
        });
        submitter.submit_all(started).await?;
        if free.len() == depth && (!more || depth == 0) {
            return Ok(());
        }

        done.clear();
        match rate {
            Some(_) => _ = tokio::time::timeout(TICK, completions.recv_many(&mut done)).await,
            None => _ = completions.recv_many(&mut done).await,
        }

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
