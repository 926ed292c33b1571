//! Keeps one caller from filling a queue whose requests cannot be taken back.
//!
//! The threshold is dynamic, as in a switch's shared buffer: a caller may hold as much as remains free. So one caller gets half of the
//! queue, and two get two thirds. The queue enforces its own capacity.

use super::{CallerId, Resource, Scarcity};
use dashmap::DashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

/// A caller may always have this many requests under way.
const MIN_SHARE: usize = 16;

/// Counts each caller's requests in one queue.
#[derive(Debug)]
pub struct Quota {
    resource: Resource,
    capacity: usize,
    total: AtomicUsize,
    holders: DashMap<CallerId, usize>,
    scarcity: Arc<Scarcity>,
}

/// Counts one request until it is dropped.
#[derive(Debug)]
pub struct QuotaPermit {
    quota: Arc<Quota>,
    caller: CallerId,
}

impl Quota {
    /// A quota for a queue of `capacity` requests.
    pub fn new(resource: Resource, capacity: usize, scarcity: Arc<Scarcity>) -> Arc<Self> {
        Arc::new(Self { resource, capacity, total: 0.into(), holders: DashMap::new(), scarcity })
    }

    /// `None` if the caller has its share.
    pub fn take(self: &Arc<Self>, caller: CallerId) -> Option<QuotaPermit> {
        let free = self.capacity.saturating_sub(self.total.load(Relaxed));
        let mut held = self.holders.entry(caller).or_default();
        if *held >= free.max(MIN_SHARE) {
            self.scarcity.heavy_callers.note(caller, self.resource);
            return None;
        }

        *held += 1;
        self.total.fetch_add(1, Relaxed);
        Some(QuotaPermit { quota: self.clone(), caller })
    }
}

impl Drop for QuotaPermit {
    fn drop(&mut self) {
        self.quota.total.fetch_sub(1, Relaxed);
        self.quota.holders.remove_if_mut(&self.caller, |_, held| {
            *held -= 1;
            *held == 0
        });
    }
}

#[test]
fn each_greedy_caller_gets_half_of_what_is_free_and_is_named() {
    let quota = Quota::new(Resource::READS, 128, Arc::default());
    let take_all =
        |host: u8| std::iter::from_fn(|| quota.take(CallerId::at([10, 0, 0, host].into()))).collect::<Vec<_>>();

    let held = [1, 2, 3, 4].map(take_all);
    assert_eq!(held.each_ref().map(Vec::len), [64, 32, 16, MIN_SHARE]);
    assert!(quota.scarcity.heavy_callers.summary().unwrap().starts_with("reads under way of address 10.0.0.1"));

    drop(held);
    assert!(quota.holders.is_empty());
    assert_eq!(take_all(1).len(), 64);
}
