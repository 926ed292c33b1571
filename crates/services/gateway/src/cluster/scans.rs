//! A queue of reads that ask every shard. It limits their rate, so that they cannot starve play.

use crate::protocol::problem::Problem;
use dashmap::DashMap;
use shares::CallerId;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// A queue admits 16,000 queries to shards in a second.
const TIME_PER_SHARD: Duration = Duration::from_nanos(62_500);
/// So much of that time may be used in a burst.
const BURST: Duration = Duration::from_millis(250);
/// A read that would wait longer is refused.
const MAX_WAIT: Duration = Duration::from_secs(5);

/// A virtual clock, which each read advances by its cost (the generic cell rate algorithm).
#[derive(Debug, Default)]
pub struct ScanQueue {
    busy_until: Mutex<Option<Instant>>,
    /// When the latest waiting read of each caller has its turn.
    turns: DashMap<CallerId, Instant>,
}

impl ScanQueue {
    /// Waits for the turn of a read that asks this many shards.
    pub async fn admit(&self, caller: CallerId, shards: usize) -> Result<(), Problem> {
        let now = Instant::now();
        let full = || {
            Problem::at_capacity(
                "too many reads of all shards wait: `/v1/me` and `/v1/players/NAME/chunks` ask only one",
            )
        };
        let wait = self.reserve_for(caller, now, shards).ok_or_else(full)?;
        if !wait.is_zero() {
            sleep_until(now + wait).await;
        }
        Ok(())
    }

    /// Charges for shards that a read has asked beyond its reservation.
    pub fn charge(&self, shards: usize) {
        self.reserve(Instant::now(), shards, 2 * MAX_WAIT);
    }

    /// The second half of the queue is for callers who have no read in it.
    fn reserve_for(&self, caller: CallerId, now: Instant, shards: usize) -> Option<Duration> {
        let is_waiting = self.turns.get(&caller).is_some_and(|turn| *turn > now);
        let wait = self.reserve(now, shards, if is_waiting { MAX_WAIT / 2 } else { MAX_WAIT })?;
        if !wait.is_zero() {
            self.turns.insert(caller, now + wait);
        }
        Some(wait)
    }

    /// Forgets the callers who wait no more.
    pub fn sweep(&self) {
        let now = Instant::now();
        self.turns.retain(|_, turn| *turn > now);
    }

    fn reserve(&self, now: Instant, shards: usize, max_wait: Duration) -> Option<Duration> {
        let mut busy_until = self.busy_until.lock().unwrap_or_else(PoisonError::into_inner);
        let start = busy_until.map_or(now, |until| until.max(now));
        let wait = Some((start - now).saturating_sub(BURST)).filter(|wait| *wait <= max_wait)?;

        *busy_until = Some(start + TIME_PER_SHARD * u32::try_from(shards).unwrap_or(u32::MAX));
        Some(wait)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_address_leaves_half_of_the_queue_to_others() {
        let (queue, now) = (ScanQueue::default(), Instant::now());
        let reserve = |host| queue.reserve_for(CallerId::at([10, 0, 0, host].into()), now, 4_000);

        assert_eq!(std::iter::from_fn(|| reserve(1)).last(), Some(MAX_WAIT / 2));
        assert_eq!((2..).map_while(reserve).count(), 10);
    }

    #[test]
    fn scans_are_paced_by_their_shards_and_refused_when_the_queue_is_long() {
        let (queue, now) = (ScanQueue::default(), Instant::now());
        let waits: Vec<_> =
            (0..100).map_while(|_| queue.reserve(now, 4_000, MAX_WAIT)).map(|wait| wait.as_millis()).collect();

        assert_eq!((&waits[..4], waits.len()), (&[0, 0, 250, 500][..], 22));
        assert_eq!(queue.reserve(now + 2 * MAX_WAIT, 4_000, MAX_WAIT), Some(Duration::ZERO));
    }
}
