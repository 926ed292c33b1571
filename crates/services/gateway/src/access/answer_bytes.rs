//! Charges callers for large answers: for their rate, and for the memory that they take until they are sent.
//!
//! The size of an answer is known only afterwards. So a caller goes into debt, and its next reads are refused until that is paid.

use dashmap::DashMap;
use shares::{CallerId, Resource};
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

/// A caller may read this many bytes for each request of its rate limit. A smaller answer is free, because that limit bounds it.
pub const BYTES_PER_REQUEST: usize = 32 << 10;
/// A caller may be this far ahead of its rate.
const BURST: Duration = Duration::from_secs(2);
/// Unsent answers may take this part of the memory limit.
const MEMORY_DIVISOR: usize = 8;
/// The pause for a caller whose answers wait to be sent.
pub const UNSENT_PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub struct AnswerBytes {
    accounts: DashMap<CallerId, Account>,
    unsent: AtomicUsize,
    capacity: usize,
}

#[derive(Debug)]
struct Account {
    /// When the caller's rate will have paid for its answers.
    paid_at: Instant,
    unsent: usize,
}

/// Counts an answer as unsent until it is dropped.
#[derive(Debug)]
pub struct Unsent {
    all: Arc<AnswerBytes>,
    caller: CallerId,
    bytes: usize,
    fits: bool,
}

impl AnswerBytes {
    pub fn new(memory_limit: usize) -> Arc<Self> {
        Arc::new(Self { accounts: DashMap::new(), unsent: 0.into(), capacity: memory_limit / MEMORY_DIVISOR })
    }

    /// Fails with a pause if `caller` is in debt, or its unsent answers take as much memory as remains free.
    pub fn check(&self, now: Instant, caller: CallerId) -> Result<(), (Resource, Duration)> {
        let Some(account) = self.accounts.get(&caller) else { return Ok(()) };
        let free = self.capacity.saturating_sub(self.unsent.load(Relaxed));
        match account.paid_at.saturating_duration_since(now + BURST) {
            Duration::ZERO if account.unsent <= free => Ok(()),
            Duration::ZERO => Err((Resource::UNREAD_ANSWERS, UNSENT_PAUSE)),
            debt => Err((Resource::REQUESTS, debt)),
        }
    }

    pub fn charge(self: &Arc<Self>, now: Instant, caller: CallerId, bytes: usize, requests_per_s: u32) -> Unsent {
        let requests = u64::try_from(bytes / BYTES_PER_REQUEST).unwrap_or(u64::MAX);
        let mut account = self.accounts.entry(caller).or_insert(Account { paid_at: now, unsent: 0 });
        account.paid_at = account.paid_at.max(now) + Duration::from_secs(requests) / requests_per_s.max(1);
        account.unsent += bytes;

        let fits = self.unsent.fetch_add(bytes, Relaxed) < self.capacity;
        Unsent { all: self.clone(), caller, bytes, fits }
    }

    /// Forgets the callers who owe nothing.
    pub fn sweep(&self, now: Instant) {
        self.accounts.retain(|_, account| account.unsent > 0 || account.paid_at > now);
    }
}

impl Unsent {
    /// Whether other answers had left any of the memory for this one.
    pub fn fits(&self) -> bool {
        self.fits
    }
}

impl Drop for Unsent {
    fn drop(&mut self) {
        self.all.unsent.fetch_sub(self.bytes, Relaxed);
        if let Some(mut account) = self.all.accounts.get_mut(&self.caller) {
            account.unsent -= self.bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    fn caller(host: u8) -> CallerId {
        CallerId::at([10, 0, 0, host].into())
    }

    #[test]
    fn caller_beyond_its_burst_waits_until_its_rate_has_paid_and_others_do_not() {
        let (answers, now) = (AnswerBytes::new(usize::MAX), Instant::now());
        answers.charge(now, caller(1), 3 * MIB, 32);

        assert_eq!(answers.check(now, caller(1)), Err((Resource::REQUESTS, Duration::from_secs(1))));
        assert_eq!(answers.check(now, caller(2)), Ok(()));
        assert_eq!(answers.check(now + Duration::from_secs(1), caller(1)), Ok(()));

        answers.sweep(now + Duration::from_secs(3));
        assert!(answers.accounts.is_empty());
    }

    #[test]
    fn callers_that_read_nothing_each_get_half_of_the_free_memory() {
        let (answers, now) = (AnswerBytes::new(MEMORY_DIVISOR * 16 * MIB), Instant::now());
        let read =
            |host| answers.check(now, caller(host)).ok().map(|()| answers.charge(now, caller(host), MIB, u32::MAX));

        let held = [1, 2, 3, 4].map(|host| std::iter::from_fn(|| read(host)).collect::<Vec<_>>());
        assert_eq!(held.each_ref().map(Vec::len), [9, 4, 2, 1]);
        assert!(held.iter().flatten().all(|unsent| unsent.fits) && !read(5).unwrap().fits);

        drop(held);
        assert!(read(1).unwrap().fits);
    }
}
