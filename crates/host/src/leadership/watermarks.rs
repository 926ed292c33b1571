//! Which shards this node covers. It covers a shard while it leads it under a lease, and then tells up to which slot everything is chosen.
//! This is the leader's half of [`crate::leadership::freshness`].
//!
//! Invariant: a shard is covered only under a lease that was found valid in the same turn.

use crate::clock::Mono;
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::Cover;

/// See the module.
#[derive(Debug)]
pub(crate) struct Watermarks {
    first: u64,
    version: u64,
    shards: BTreeMap<ShardId, (u64, Option<Slot>)>,
    by_version: BTreeMap<u64, ShardId>,
    /// The nodes that have been told of a shard, and so must hear when it is no longer covered.
    told: BTreeSet<(ShardId, NodeId)>,
    /// Until this moment every shard led here has a lease, unless its replica is stepped.
    sure_until: Mono,
    /// Replicas stepped since the leases were last checked.
    stepped: BTreeSet<ShardId>,
}

impl Watermarks {
    /// Nothing is covered yet. `boot` is the number of this node's start.
    pub fn new(boot: u64) -> Self {
        let first = boot << 32;
        Self {
            first,
            version: first,
            shards: BTreeMap::new(),
            by_version: BTreeMap::new(),
            told: BTreeSet::new(),
            sure_until: Mono(0),
            stepped: BTreeSet::new(),
        }
    }

    /// `shard` has been stepped: its lease, and how far it is chosen, may have changed.
    pub fn note_step(&mut self, shard: ShardId) {
        self.stepped.insert(shard);
    }

    /// All leases must be checked again.
    pub fn distrust(&mut self) {
        self.sure_until = Mono(0);
    }

    /// Updates which shards are covered. `lease` tells until when this node may answer for a shard alone, and up to which slot the shard
    /// is chosen. A lease lasts at least as long as it did when last checked, unless its replica has been stepped since; so while every
    /// shard led here had a lease, only the stepped ones are checked. (Probes are answered many times a second, and a node may lead
    /// thousands of shards.)
    pub fn refresh(
        &mut self,
        now: Mono,
        leads: &BTreeSet<ShardId>,
        lease: impl Fn(ShardId) -> Option<(Mono, Option<Slot>)>,
    ) {
        let (stepped, before) = (std::mem::take(&mut self.stepped), self.sure_until);
        let mut look = |shard: ShardId| {
            let lease = lease(shard).filter(|(until, _)| now < *until);
            self.set(shard, lease.and_then(|(_, chosen)| chosen));
            lease.map_or(Mono(0), |(until, _)| until)
        };
        let mut until = Mono(u64::MAX);
        if now < before {
            until = before;
            for shard in stepped {
                let lasts = look(shard);
                if leads.contains(&shard) {
                    until = until.min(lasts);
                }
            }
        } else {
            for &shard in leads {
                until = until.min(look(shard));
            }
            let others: Vec<ShardId> = self.shards.keys().copied().filter(|shard| !leads.contains(shard)).collect();
            for shard in others {
                self.set(shard, None);
            }
        }
        self.sure_until = until;
    }

    /// `shard` is covered up to this slot, or not at all.
    pub fn set(&mut self, shard: ShardId, covered: Option<Slot>) {
        match self.shards.get(&shard) {
            Some(&(_, before)) if before == covered => return,
            None if covered.is_none() => return,
            Some(&(version, _)) => _ = self.by_version.remove(&version),
            None => {}
        }
        self.version += 1;
        self.shards.insert(shard, (self.version, covered));
        self.by_version.insert(self.version, shard);
    }

    /// Marks `shard` as changed, since a node that was not told of it so far may begin to follow it.
    pub fn renew(&mut self, shard: ShardId) {
        if let Some(&(version, covered)) = self.shards.get(&shard) {
            self.by_version.remove(&version);
            self.version += 1;
            self.shards.insert(shard, (self.version, covered));
            self.by_version.insert(self.version, shard);
        }
    }

    /// What has changed for `node`, which knows everything up to version `known`, in the shards in which it takes part. A shard in which
    /// it no longer takes part is reported as not covered.
    pub fn since(&mut self, node: NodeId, known: u64, takes_part: impl Fn(ShardId) -> bool) -> Cover {
        // `node` must forget what it knows from an earlier start of this one.
        let since = if known < self.first || known > self.version { 0 } else { known };
        let mut changed = Vec::new();
        for &shard in self.by_version.range(since + 1..).map(|(_, shard)| shard) {
            if takes_part(shard) {
                self.told.insert((shard, node));
                changed.push((shard, self.shards[&shard].1));
            } else if self.told.contains(&(shard, node)) {
                changed.push((shard, None));
            }
        }
        Cover { since, version: self.version, changed }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const N2: NodeId = NodeId(2);
    const A: ShardId = ShardId(1);
    const B: ShardId = ShardId(2);

    #[test]
    fn repeated_covers_and_shards_that_were_never_covered_are_no_news() {
        let mut covers = Watermarks::new(1);
        covers.set(B, None);
        assert_eq!(covers.shards.len(), 0);
        covers.set(A, Some(Slot(5)));
        let known = covers.since(N2, 0, |_| true).version;
        covers.set(A, Some(Slot(5)));
        covers.set(B, None);
        let cover = covers.since(N2, known, |_| true);
        assert_eq!((cover.version, cover.changed), (known, vec![]));
    }
}
