//! A limited number of permits, and who holds them. When none is free, the largest holder loses its oldest to a smaller one.

use super::{CallerId, Resource, Scarcity};
use dashmap::{DashMap, Entry};
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::oneshot;

/// A caller's permits, the oldest first. Dropping a sender revokes its permit.
type Holdings = BTreeMap<u64, oneshot::Sender<Infallible>>;

/// Callers by weight, each with its number of permits. A full pool consults it for every arrival, and those who are refused come again,
/// so a search of all holders would take the whole CPU. A player with one permit never gives way, and is left out.
type Ranking = BTreeSet<(usize, CallerId, usize)>;

/// See the [module](super).
#[derive(Debug)]
pub struct Pool {
    resource: Resource,
    capacity: AtomicUsize,
    free: AtomicUsize,
    holders: DashMap<CallerId, Holdings>,
    ranking: Mutex<Ranking>,
    next_id: AtomicU64,
    scarcity: Arc<Scarcity>,
}

/// The right to one unit of a [`Pool`], until it is dropped or revoked.
#[derive(Debug)]
pub struct Permit {
    pool: Arc<Pool>,
    caller: CallerId,
    id: u64,
    revocation: oneshot::Receiver<Infallible>,
}

impl Pool {
    /// A pool of `capacity` permits.
    pub fn new(resource: Resource, capacity: usize, scarcity: Arc<Scarcity>) -> Arc<Self> {
        Arc::new(Self {
            resource,
            capacity: capacity.into(),
            free: capacity.into(),
            holders: DashMap::new(),
            ranking: Mutex::default(),
            next_id: 0.into(),
            scarcity,
        })
    }

    /// The number of permits that nobody holds.
    pub fn free(&self) -> usize {
        self.free.load(Relaxed)
    }

    pub(super) fn held(&self) -> usize {
        self.capacity.load(Relaxed).saturating_sub(self.free())
    }

    /// Changes the capacity. A pool shrinks by its free permits, and then as far as holders give way. Only one task may resize it.
    pub(super) fn resize(&self, wanted: usize) {
        let mut capacity = self.capacity.load(Relaxed);
        while capacity > wanted && (self.reserve_free() || self.revoke_above(1)) {
            capacity -= 1;
        }

        self.free.fetch_add(wanted.saturating_sub(capacity), Relaxed);
        self.capacity.store(wanted.max(capacity), Relaxed);
    }

    /// The number of callers who hold a permit.
    pub fn holders(&self) -> usize {
        self.holders.len()
    }

    /// The number of permits that `caller` holds.
    pub fn held_by(&self, caller: CallerId) -> usize {
        self.holders.get(&caller).map_or(0, |holdings| holdings.len())
    }

    /// A free permit, or else one of a larger holder.
    pub fn take(self: &Arc<Self>, caller: CallerId) -> Option<Permit> {
        self.take_free(caller).or_else(|| {
            let held = self.held_by(caller);
            let permit = self.displace(caller, caller.weight(held + 1));
            if permit.is_none() && held > 1 {
                self.scarcity.heavy_callers.note(caller, self.resource);
            }
            permit
        })
    }

    pub(super) fn take_free(self: &Arc<Self>, caller: CallerId) -> Option<Permit> {
        self.reserve_free().then(|| self.grant(caller))
    }

    fn reserve_free(&self) -> bool {
        self.free.fetch_update(Relaxed, Relaxed, |free| free.checked_sub(1)).is_ok()
    }

    /// Takes a permit from the largest holder, if its holdings weigh more than `weight`.
    pub(super) fn displace(self: &Arc<Self>, caller: CallerId, weight: usize) -> Option<Permit> {
        self.revoke_above(weight).then(|| self.grant(caller))
    }

    fn revoke_above(&self, weight: usize) -> bool {
        // Another thread may take the same holder's last permit first.
        let loser = std::iter::from_fn(|| self.largest_above(weight))
            .find(|(largest, _)| self.remove(*largest, Holdings::pop_first).is_some());
        if let Some((largest, 2..)) = loser {
            self.scarcity.heavy_callers.note(largest, self.resource);
        }
        loser.is_some()
    }

    /// The largest holder, if its holdings weigh more than `weight`.
    pub(super) fn largest_above(&self, weight: usize) -> Option<(CallerId, usize)> {
        self.ranking().last().filter(|(largest, ..)| *largest > weight).map(|&(_, caller, held)| (caller, held))
    }

    /// The caller's entry in `holders` must be locked, so that its changes arrive here in order.
    fn rerank(&self, caller: CallerId, before: usize, after: usize) {
        let [before, after] = [before, after].map(|held| (caller.weight(held), caller, held));
        if before.0 > 1 || after.0 > 1 {
            let mut ranking = self.ranking();
            ranking.remove(&before);
            ranking.extend((after.0 > 1).then_some(after));
        }
    }

    fn ranking(&self) -> MutexGuard<'_, Ranking> {
        self.ranking.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn grant(self: &Arc<Self>, caller: CallerId) -> Permit {
        let id = self.next_id.fetch_add(1, Relaxed);
        let (revoke, revocation) = oneshot::channel();
        let mut holdings = self.holders.entry(caller).or_default();
        holdings.insert(id, revoke);
        self.rerank(caller, holdings.len() - 1, holdings.len());
        Permit { pool: self.clone(), caller, id, revocation }
    }

    fn remove<T>(&self, caller: CallerId, remove: impl FnOnce(&mut Holdings) -> Option<T>) -> Option<T> {
        let Entry::Occupied(mut holdings) = self.holders.entry(caller) else { return None };
        let before = holdings.get().len();
        let removed = remove(holdings.get_mut());
        self.rerank(caller, before, holdings.get().len());

        if holdings.get().is_empty() {
            holdings.remove();
        }
        removed
    }
}

impl Permit {
    /// Its holder.
    pub fn caller(&self) -> CallerId {
        self.caller
    }

    /// Completes when another caller has taken the permit.
    pub async fn revoked(&mut self) {
        if !self.revocation.is_terminated() {
            let _ = (&mut self.revocation).await;
        }
    }

    /// Whether another caller has taken the permit.
    pub fn is_revoked(&mut self) -> bool {
        self.revocation.try_recv() == Err(oneshot::error::TryRecvError::Closed)
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        if self.pool.remove(self.caller, |holdings| holdings.remove(&self.id)).is_some() {
            self.pool.free.fetch_add(1, Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn player(name: &str) -> CallerId {
        CallerId::Player(world::PlayerName::new(name).unwrap())
    }

    fn take_all(pool: &Arc<Pool>, caller: CallerId) -> Vec<Permit> {
        std::iter::from_fn(|| pool.take(caller)).collect()
    }

    #[test]
    fn one_address_may_fill_the_pool_and_then_loses_its_oldest_permits_to_others() {
        let pool = Pool::new(Resource::SOCKETS, 1_000, Arc::default());
        let mut school: Vec<_> = (0..1_000).map(|_| pool.take(CallerId::at([10, 0, 0, 1].into())).unwrap()).collect();
        assert_eq!(pool.scarcity.heavy_callers.summary(), None);

        let other = take_all(&pool, CallerId::at([10, 0, 0, 2].into()));
        assert_eq!(other.len(), 500);
        assert_eq!(school.iter_mut().position(|permit| !permit.is_revoked()), Some(500));
        assert!(pool.scarcity.heavy_callers.summary().unwrap().starts_with("sockets of address 10.0.0.1"));

        drop((school, other));
        assert_eq!((pool.free(), pool.holders.len()), (1_000, 0));
    }

    #[test]
    fn a_visitor_gives_way_to_a_player_but_not_to_one_who_hoards() {
        let visitor = CallerId::at([10, 0, 0, 1].into());
        let pool = Pool::new(Resource::SOCKETS, 3, Arc::default());
        let mut held = [player("sid"), player("sid"), visitor].map(|caller| pool.take(caller).unwrap());
        let _manny = pool.take(player("manny")).unwrap();
        assert_eq!(held.each_mut().map(Permit::is_revoked), [false, false, true]);
        assert!(pool.take(visitor).is_none());

        let pool = Pool::new(Resource::SOCKETS, 100, Arc::default());
        let _hoard = take_all(&pool, player("scrat"));
        let mut visit = pool.take(visitor).unwrap();
        assert!(pool.take(player("scrat")).is_none() && !visit.is_revoked());
    }
}
