//! An open loop of claims at a fixed rate: the background load of benchmarks that change the cluster.

use crate::bench::claims::{Claimants, check_claimed, claim};
use client::Client;
use generator::common::fresh_land::FreshLand;
use generator::common::stats::Distribution;
use generator::{Failure, NoAnswer, WrongAnswer};
use std::cell::{Cell, RefCell};
use std::time::{Duration, Instant};
use world::{FieldId, PlayerName};

/// How often claims that are due are submitted.
const TICK: Duration = Duration::from_millis(2);

/// Claims at a steady rate. A claim's latency counts from when it was due.
pub struct OpenLoop<'a> {
    client: &'a Client,
    rate: f64,
    /// The most claims in flight. A loop that falls behind does not exceed this to catch up.
    depth: usize,
    stopping: Cell<bool>,
    answered: Cell<u64>,
    latency: RefCell<Distribution>,
}

impl<'a> OpenLoop<'a> {
    /// A loop of `rate` claims per second, with at most `depth` in flight.
    pub fn new(client: &'a Client, rate: f64, depth: usize) -> Self {
        Self {
            client,
            rate,
            depth,
            stopping: false.into(),
            answered: 0.into(),
            latency: Distribution::of_times().into(),
        }
    }

    /// The number of answers so far.
    pub fn answered(&self) -> u64 {
        self.answered.get()
    }

    /// The latencies since the last call.
    pub fn take_latency(&self) -> Distribution {
        self.latency.replace(Distribution::of_times())
    }

    /// Claims `per_chunk` fields of each chunk for as long as `work` takes, and then waits for the last answers.
    pub async fn during<T>(
        &self,
        land: &mut FreshLand,
        per_chunk: u32,
        claimants: &Claimants,
        work: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let work = async {
            let done = work.await;
            self.stopping.set(true);
            done
        };
        Ok(tokio::try_join!(self.run(land, per_chunk, claimants), work)?.1)
    }

    async fn run(&self, land: &mut FreshLand, per_chunk: u32, claimants: &Claimants) -> Result<(), Failure> {
        let (submitter, mut completions) = self.client.pipeline(self.depth);
        let mut in_flight: Vec<Option<(Instant, FieldId, PlayerName)>> = vec![None; self.depth];
        let mut free: Vec<usize> = (0..self.depth).rev().collect();
        let (begun, mut nth, mut done) = (Instant::now(), 0_u32, Vec::new());
        while !self.stopping.get() || free.len() < self.depth {
            let mut batch = Vec::new();
            while !self.stopping.get() {
                let due = begun + Duration::from_secs_f64(f64::from(nth) / self.rate);
                if due > Instant::now() {
                    break;
                }
                let Some(place) = free.pop() else { break };
                let (field, player) = (land.next(per_chunk), claimants.nth(nth as usize));
                in_flight[place] = Some((due, field, player));
                batch.push((claim(player, field), place as u64));
                nth += 1;
            }
            submitter.submit_all(batch).await?;
            tokio::select! {
                _ = completions.recv_many(&mut done) => {}
                () = tokio::time::sleep(TICK) => {}
            }
            for completion in done.drain(..) {
                let place = usize::try_from(completion.tag)?;
                let (due, field, player) =
                    in_flight[place].take().ok_or_else(|| WrongAnswer("an answer came twice".to_owned()))?;
                free.push(place);
                let success =
                    completion.result.map_err(|failure| NoAnswer(format!("{player} claims {field}: {failure}")))?;
                check_claimed(player, field, &success)?;
                self.answered.set(self.answered.get() + 1);
                self.latency.borrow_mut().note(due.elapsed());
            }
        }
        Ok(())
    }
}
