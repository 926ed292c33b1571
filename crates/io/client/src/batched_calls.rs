//! A gateway's calls that wait to share their packets.

use client_proto::Now;
use pacing::Batcher;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// A batch with this many calls for each link leaves early: a larger one would save little more.
const FULL_BATCH: usize = 32;

#[derive(Debug)]
pub(crate) struct BatchedCalls<T> {
    batcher: Batcher,
    calls: Vec<T>,
    deadline: Option<Now>,
}

impl<T> BatchedCalls<T> {
    pub fn new() -> Self {
        Self { batcher: Batcher::default(), calls: Vec::new(), deadline: None }
    }

    pub fn push(&mut self, call: T, now: Now, wall: SystemTime, links: usize) {
        self.calls.push(call);
        let grid = self.batcher.note_request(now.0 / 1_000);
        let Some(grid) = grid.filter(|_| self.calls.len() < links * FULL_BATCH) else {
            self.deadline = Some(now);
            return;
        };

        // The first call sets the deadline, so a wall clock that steps back cannot extend the wait.
        let wall_ms = u64::try_from(wall.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis()).unwrap_or(0);
        self.deadline.get_or_insert(now.plus(Duration::from_millis(grid.wait_ms(wall_ms))));
    }

    /// When the calls are due; `None` if there are none.
    pub fn deadline(&self) -> Option<Now> {
        self.deadline
    }

    pub fn calls(&self) -> &[T] {
        &self.calls
    }

    pub fn take(&mut self) -> Vec<T> {
        self.deadline = None;
        std::mem::take(&mut self.calls)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Now = Now(1_000_000);

    fn wall(ms: u64) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(ms)
    }

    fn busy() -> BatchedCalls<usize> {
        let mut batched = BatchedCalls::new();
        for nth in 0..300 {
            batched.push(nth, Now(0), wall(0), 1);
            assert_eq!(batched.deadline(), Some(Now(0)), "the client was quiet so far");
            batched.take();
        }
        batched
    }

    #[test]
    fn a_wall_clock_that_steps_back_does_not_extend_the_wait() {
        let mut batched = busy();
        batched.push(1, NOW, wall(60_015), 1);
        batched.push(2, Now(NOW.0 + 14_000), wall(5), 1);

        assert_eq!(batched.deadline(), Some(Now(NOW.0 + 15_000)));
        assert_eq!(batched.take(), [1, 2]);
    }

    #[test]
    fn a_full_batch_is_due_at_once() {
        let mut batched = busy();
        for nth in 1..=FULL_BATCH {
            batched.push(nth, NOW, wall(0), 1);
            assert_eq!(batched.deadline() == Some(NOW), nth == FULL_BATCH);
        }
    }
}
