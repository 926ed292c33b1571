//! The embedder's clock, and timer queues.
//!
//! Nearly every request is answered long before it times out, so time-outs must cost next to nothing. All time-outs of
//! the same length wait in one queue, which is always in order. Only back-offs, whose lengths are random, need a heap.
//! Entries that are no longer needed are dropped when they reach the front, or in a sweep once the queue has grown too
//! long.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::time::Duration;

/// A moment on the embedder's own clock, which never runs backwards: microseconds since any fixed point in time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Now(pub u64);

impl Now {
    /// The moment `time` later than this one.
    #[must_use]
    pub fn plus(self, time: Duration) -> Self {
        Self(self.0.saturating_add(u64::try_from(time.as_micros()).unwrap_or(u64::MAX)))
    }

    /// How long ago `earlier` was (zero if it is in the future).
    pub fn since(self, earlier: Self) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }
}

/// A queue is swept when it is longer than this and than four times its length after the last sweep.
const SWEEP_FROM: usize = 16_384;

/// Moments in order, each with the label or key of what is due then.
#[derive(Debug)]
pub(crate) struct TimerQueue<T> {
    entries: VecDeque<(Now, T)>,
    sweep_at: usize,
}

impl<T: Copy> TimerQueue<T> {
    pub fn new() -> Self {
        Self { entries: VecDeque::new(), sweep_at: SWEEP_FROM }
    }

    /// Adds an entry. `when` must not be before that of any earlier entry.
    pub fn push(&mut self, when: Now, item: T, is_live: impl Fn(T) -> bool) {
        debug_assert!(self.entries.back().is_none_or(|(last, _)| *last <= when), "in order");
        self.drop_stale(&is_live);
        if self.entries.len() >= self.sweep_at {
            self.entries.retain(|(_, item)| is_live(*item));
            self.sweep_at = SWEEP_FROM.max(self.entries.len() * 4);
        }
        self.entries.push_back((when, item));
    }

    /// The moment of the next entry that is still needed.
    pub fn next(&mut self, is_live: impl Fn(T) -> bool) -> Option<Now> {
        self.drop_stale(&is_live);
        self.entries.front().map(|(when, _)| *when)
    }

    /// Takes an entry that is due.
    pub fn pop_due(&mut self, now: Now) -> Option<T> {
        self.entries.pop_front_if(|(when, _)| *when <= now).map(|(_, item)| item)
    }

    fn drop_stale(&mut self, is_live: &impl Fn(T) -> bool) {
        while self.entries.pop_front_if(|(_, item)| !is_live(*item)).is_some() {}
    }
}

/// Moments in any order, each with what is due then.
#[derive(Debug)]
pub(crate) struct TimerHeap<T>(BinaryHeap<Reverse<(Now, T)>>);

impl<T: Copy + Ord> TimerHeap<T> {
    pub fn new() -> Self {
        Self(BinaryHeap::new())
    }

    pub fn push(&mut self, when: Now, item: T) {
        self.0.push(Reverse((when, item)));
    }

    /// The moment of the next entry that is still needed.
    pub fn next(&mut self, is_live: impl Fn(Now, T) -> bool) -> Option<Now> {
        while let Some(Reverse((when, item))) = self.0.peek() {
            if is_live(*when, *item) {
                return Some(*when);
            }
            self.0.pop();
        }
        None
    }

    /// Takes an entry that is due, whether it is still needed or not.
    pub fn pop_due(&mut self, now: Now) -> Option<(Now, T)> {
        self.0.peek().filter(|Reverse((when, _))| *when <= now)?;
        self.0.pop().map(|Reverse(entry)| entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stuck_entry_in_front_does_not_let_the_queue_grow() {
        let mut queue = TimerQueue::new();
        for item in 0..1_000_000_u64 {
            queue.push(Now(item), item, |item| item == 0);
        }
        assert!(queue.entries.len() <= SWEEP_FROM + 1, "{}", queue.entries.len());
        assert_eq!(queue.next(|item| item == 0), Some(Now(0)));
    }
}
