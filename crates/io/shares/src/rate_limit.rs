//! Token buckets: one for a connection, or one for each key.

use governor::clock::Clock;
use governor::{DefaultDirectRateLimiter, DefaultKeyedRateLimiter, Quota, RateLimiter};
use std::hash::Hash;
use std::num::NonZeroU32;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

/// The fewest checks between two sweeps for idle keys.
const MIN_SWEEP_INTERVAL: usize = 65_536;
/// The most commands in one request.
pub const MAX_BATCH: NonZeroU32 = NonZeroU32::new(256).unwrap();

/// How many commands a write or a call with this many bytes counts as.
pub fn payload_cost(bytes: usize) -> usize {
    1 + bytes / 1_024
}

/// One allowance for each key.
#[derive(Debug)]
pub struct KeyedLimit<K: Hash + Eq + Clone> {
    limiter: DefaultKeyedRateLimiter<K>,
    /// The checks until idle keys are evicted. A sweep visits every key, so the interval is at least the number of keys that the last
    /// sweep has left. That keeps the cost per check constant.
    until_sweep: AtomicUsize,
}

impl<K: Hash + Eq + Clone> KeyedLimit<K> {
    fn new(quota: Quota) -> Self {
        Self { limiter: RateLimiter::keyed(quota), until_sweep: AtomicUsize::new(MIN_SWEEP_INTERVAL) }
    }

    /// A limit of `per_s` a second. A burst may have twice as many.
    pub fn per_second(per_s: u32) -> Self {
        Self::new(quota(per_s))
    }

    /// A limit of `count` an hour, which may all come at once.
    pub fn per_hour(count: NonZeroU32) -> Self {
        Self::new(Quota::per_hour(count))
    }

    /// A limit of `per_s` a second. A burst may have twice as many, or as many as one batch.
    pub fn with_batches(per_s: u32) -> Self {
        let quota = quota(per_s);
        Self::new(quota.allow_burst(quota.burst_size().max(MAX_BATCH)))
    }

    /// Takes `cost` from the allowance of `key`, or returns after how many milliseconds the caller may try again.
    pub fn take(&self, key: &K, cost: u32) -> Result<(), u64> {
        if self.until_sweep.fetch_sub(1, Ordering::Relaxed) == 1 {
            self.limiter.retain_recent();
            self.until_sweep.store(self.limiter.len().max(MIN_SWEEP_INTERVAL), Ordering::Relaxed);
        }
        match self.limiter.check_key_n(key, NonZeroU32::new(cost).unwrap_or(NonZeroU32::MIN)) {
            Ok(taken) => taken.map_err(|early| millis(early.wait_time_from(self.limiter.clock().now()))),
            Err(capacity) => self.take(key, capacity.0),
        }
    }
}

/// The limit of a single connection. It allows a burst of twice its rate.
#[derive(Debug)]
pub struct RateLimit(DefaultDirectRateLimiter);

impl RateLimit {
    /// A limit of `per_s` a second, with its whole burst available.
    pub fn new(per_s: u32) -> Self {
        Self(RateLimiter::direct(quota(per_s)))
    }

    /// Takes `cost` from the allowance, or returns after how many milliseconds the client may try again. A cost above the largest burst
    /// takes the whole burst.
    pub fn take(&self, cost: u32) -> Result<(), u64> {
        let cost = NonZeroU32::new(cost).unwrap_or(NonZeroU32::MIN);
        match self.0.check_n(cost) {
            Ok(taken) => taken.map_err(|early| millis(early.wait_time_from(self.0.clock().now()))),
            Err(capacity) => self.take(capacity.0),
        }
    }
}

fn millis(wait: Duration) -> u64 {
    u64::try_from(wait.as_millis()).unwrap_or(u64::MAX).max(1)
}

fn quota(per_s: u32) -> Quota {
    let per_s = NonZeroU32::new(per_s).unwrap_or(NonZeroU32::MIN);
    Quota::per_second(per_s).allow_burst(per_s.saturating_mul(NonZeroU32::MIN.saturating_add(1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_keys_are_evicted_and_busy_ones_keep_their_debt() {
        // At this rate an allowance is whole again after a nanosecond; at the other, not within this test.
        let (idle, busy) = (KeyedLimit::new(quota(1_000_000_000)), KeyedLimit::new(quota(1)));
        assert_eq!(busy.take(&0, 2), Ok(()));
        busy.until_sweep.store(1, Ordering::Relaxed);
        assert!(busy.take(&0, 2).is_err());
        for key in 0..3 * MIN_SWEEP_INTERVAL {
            assert_eq!(idle.take(&key, 1), Ok(()));
        }
        assert!(idle.limiter.len() < MIN_SWEEP_INTERVAL, "{}", idle.limiter.len());
    }

    #[test]
    fn a_caller_that_exceeds_the_limit_is_told_how_long_to_wait() {
        let limit = RateLimit::new(100);
        assert_eq!((0..10).filter(|_| limit.take(30).is_ok()).count(), 6, "twice as much at once");
        assert!((1..=300).contains(&limit.take(30).unwrap_err()));
        assert!(RateLimit::new(100).take(1_000).is_ok(), "an excessive cost takes the whole burst");
    }
}
