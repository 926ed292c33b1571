//! The replicas that this node holds, and which of them must be stepped in this turn.
//!
//! Invariant: input reaches a replica only through [`Replicas::touch`], so the replica is stepped afterwards.
//!
//! | module | content |
//! |---|---|
//! | `schedule` | when a replica is stepped although nothing has arrived for it |
//! | `timers`, `tally` | one deadline per replica; one figure per replica, and their sum |

pub(crate) mod schedule;
pub(crate) mod tally;
pub(crate) mod timers;

use crate::workers::{Job, Workers};
use paxos::{NodeId, Slot};
use placement::ShardId;
use primitives::SeededMap;
use shard::{CheckpointDelta, Replica};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

#[derive(Debug)]
pub(crate) struct Replicas {
    /// A step looks its replica up about ten times, so this is a hash map.
    by_shard: SeededMap<ShardId, Replica>,
    /// Its keys, in order.
    shards: BTreeSet<ShardId>,
    touched: BTreeSet<ShardId>,
    workers: Option<Arc<dyn Workers>>,
}

impl Replicas {
    /// All of these replicas are stepped in the first turn.
    pub fn new(by_shard: BTreeMap<ShardId, Replica>, workers: Option<Arc<dyn Workers>>) -> Self {
        let shards: BTreeSet<_> = by_shard.keys().copied().collect();
        Self { by_shard: SeededMap::of_distinct(by_shard), touched: shards.clone(), shards, workers }
    }

    pub fn len(&self) -> usize {
        self.by_shard.len()
    }

    pub fn get(&self, shard: ShardId) -> Option<&Replica> {
        self.by_shard.get(&shard)
    }

    /// Gives access for changes that need no step.
    pub fn get_mut(&mut self, shard: ShardId) -> Option<&mut Replica> {
        self.by_shard.get_mut(&shard)
    }

    /// Gives access for input: the replica is stepped in this turn.
    pub fn touch(&mut self, shard: ShardId) -> Option<&mut Replica> {
        let replica = self.by_shard.get_mut(&shard)?;
        self.touched.insert(shard);
        Some(replica)
    }

    /// Like [`Replicas::touch`], if the replica meets the condition.
    pub fn touch_if(&mut self, shard: ShardId, needed: impl Fn(&Replica) -> bool) -> Option<&mut Replica> {
        self.by_shard.get(&shard).is_some_and(needed).then(|| self.touch(shard)).flatten()
    }

    /// Schedules a step for these shards, because their context has changed.
    pub fn wake(&mut self, shards: impl IntoIterator<Item = ShardId>) {
        self.touched.extend(shards);
    }

    pub fn wake_all(&mut self) {
        self.touched.extend(&self.shards);
    }

    /// Applies what is chosen in the touched replicas. Their effects stay queued until they are stepped.
    pub fn apply_ahead(&mut self) {
        let unapplied = self.among(&self.touched).map(|(shard, replica)| (shard, replica.unapplied_bytes()));
        let backlogs: Vec<_> = unapplied.filter(|(_, bytes)| *bytes > 0).collect();
        self.in_parallel(&backlogs, Replica::apply_ahead);
    }

    /// Encodes the checkpoint deltas of `shards`.
    pub fn take_deltas(&mut self, shards: &BTreeSet<ShardId>) -> BTreeMap<ShardId, CheckpointDelta> {
        let due: Vec<_> = self.among(shards).map(|(shard, replica)| (shard, replica.bytes_since_delta())).collect();
        let deltas = self.in_parallel(&due, Replica::take_delta);
        due.iter().zip(deltas).filter_map(|((shard, _), delta)| Some((*shard, delta?))).collect()
    }

    /// Calls `work` for some of the replicas, on the workers if that pays, and returns the results in order. `sizes` names the replicas
    /// in shard order, each with the bytes of log that its work covers.
    fn in_parallel<T: Default + Send>(&mut self, sizes: &[(ShardId, usize)], work: fn(&mut Replica) -> T) -> Vec<T> {
        let bytes: usize = sizes.iter().map(|(_, bytes)| bytes).sum();
        let workers = self.workers.as_ref().filter(|workers| bytes >= workers.min_bytes());
        let Some(workers) = workers.filter(|_| sizes.len() > 1) else {
            return sizes.iter().map(|(shard, _)| self.by_shard.get_mut(shard).map(work).unwrap_or_default()).collect();
        };
        let mut results: Vec<T> = sizes.iter().map(|_| T::default()).collect();
        let is_wanted = |shard: &ShardId| sizes.binary_search_by_key(shard, |(wanted, _)| *wanted).is_ok();
        let mut replicas: Vec<_> = self.by_shard.iter_mut().filter(|(shard, _)| is_wanted(shard)).collect();
        replicas.sort_unstable_by_key(|(shard, _)| **shard);
        let jobs = replicas
            .into_iter()
            .zip(&mut results)
            .map(|((_, replica), result)| Box::new(move || *result = work(replica)) as Job<'_>);
        workers.run(jobs.collect());
        results
    }

    /// Brings what the steps of `shards` will read into the CPU's cache. In this tight loop the cache misses overlap.
    pub fn prefetch(&self, shards: &[ShardId]) {
        shards.iter().filter_map(|shard| self.get(*shard)).for_each(Replica::prefetch);
    }

    pub fn has_touched(&self) -> bool {
        !self.touched.is_empty()
    }

    /// In order.
    pub fn take_touched(&mut self) -> Vec<ShardId> {
        std::mem::take(&mut self.touched).into_iter().collect()
    }

    /// Cancels the scheduled step of `shard`, which is being stepped early.
    pub fn untouch(&mut self, shard: ShardId) {
        self.touched.remove(&shard);
    }

    pub fn insert(&mut self, shard: ShardId, replica: Replica) {
        self.by_shard.insert(shard, replica);
        self.shards.insert(shard);
        self.touched.insert(shard);
    }

    pub fn remove(&mut self, shard: ShardId) -> Option<Replica> {
        self.shards.remove(&shard);
        self.by_shard.take(&shard)
    }

    pub fn ids(&self) -> Vec<ShardId> {
        self.shards.iter().copied().collect()
    }

    pub fn iter(&self) -> impl Iterator<Item = (ShardId, &Replica)> {
        self.among(&self.shards)
    }

    pub fn among<'a>(&'a self, shards: &'a BTreeSet<ShardId>) -> impl Iterator<Item = (ShardId, &'a Replica)> {
        shards.iter().filter_map(|&shard| Some((shard, self.get(shard)?)))
    }

    /// How far the replica of `shard` has applied its log; zero if there is none.
    pub fn applied(&self, shard: ShardId) -> Slot {
        self.get(shard).map_or(Slot::ZERO, Replica::applied)
    }

    /// `node` has restarted and leads nothing any more; returns whether any replica here followed it.
    pub fn forget_leader(&mut self, node: NodeId) -> bool {
        let mut followed = false;
        for (_, replica) in self.by_shard.iter_mut() {
            followed |= replica.forget_leader(node);
        }
        followed
    }
}
