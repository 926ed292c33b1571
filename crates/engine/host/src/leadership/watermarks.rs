//! The commit watermarks that this node publishes: for each shard that it leads under a lease, the slot up to which the log is chosen.
//! Peers get versioned deltas, and derive staleness bounds from them ([`super::freshness`]).
//!
//! Invariant: a watermark is published only under a lease that was found valid in the same turn.

use crate::clock::Mono;
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::CommitWatermarks;

#[derive(Debug, Default)]
pub(crate) struct Watermarks {
    first: u64,
    version: u64,
    shards: BTreeMap<ShardId, (u64, Option<Slot>)>,
    by_version: BTreeMap<u64, ShardId>,
    /// The nodes that were sent a shard's watermark, and so must learn of its withdrawal.
    sent_to: BTreeSet<(ShardId, NodeId)>,
    /// Until this moment every shard led here has a lease, unless its replica is stepped.
    leased_until: Mono,
    /// Replicas stepped since the leases were last checked.
    stepped: BTreeSet<ShardId>,
}

impl Watermarks {
    pub fn new(boot: u64) -> Self {
        let first = boot << 32;
        Self { first, version: first, ..Self::default() }
    }

    /// The lease and the watermark of `shard` may have changed.
    pub fn note_step(&mut self, shard: ShardId) {
        self.stepped.insert(shard);
    }

    /// All leases must be checked again.
    pub fn recheck_leases(&mut self) {
        self.leased_until = Mono(0);
    }

    /// Updates the watermarks. `lease` gives the end of a shard's lease and its chosen slot. Only a step shortens a lease, so while all
    /// leases are known to last, only stepped shards are checked: probes are answered many times a second, and a node may lead thousands of
    /// shards.
    pub fn refresh(
        &mut self,
        now: Mono,
        leads: &BTreeSet<ShardId>,
        lease: impl Fn(ShardId) -> Option<(Mono, Option<Slot>)>,
    ) {
        let (stepped, before) = (std::mem::take(&mut self.stepped), self.leased_until);
        let mut check = |shard: ShardId| {
            let lease = lease(shard).filter(|(until, _)| now < *until);
            self.set(shard, lease.and_then(|(_, chosen)| chosen));
            lease.map_or(Mono(0), |(until, _)| until)
        };
        let mut until = Mono(u64::MAX);
        if now < before {
            until = before;
            for shard in stepped {
                let lasts = check(shard);
                if leads.contains(&shard) {
                    until = until.min(lasts);
                }
            }
        } else {
            for &shard in leads {
                until = until.min(check(shard));
            }
            let others: Vec<ShardId> = self.shards.keys().copied().filter(|shard| !leads.contains(shard)).collect();
            for shard in others {
                self.set(shard, None);
            }
        }
        self.leased_until = until;
    }

    /// Publishes the watermark of `shard`, or withdraws it.
    pub fn set(&mut self, shard: ShardId, watermark: Option<Slot>) {
        if self.shards.get(&shard).and_then(|&(_, before)| before) != watermark {
            self.publish(shard, watermark);
        }
    }

    /// Publishes the watermark of `shard` again, for nodes that have become members since.
    pub fn republish(&mut self, shard: ShardId) {
        if let Some(&(_, watermark)) = self.shards.get(&shard) {
            self.publish(shard, watermark);
        }
    }

    fn publish(&mut self, shard: ShardId, watermark: Option<Slot>) {
        self.version += 1;
        if let Some((replaced, _)) = self.shards.insert(shard, (self.version, watermark)) {
            self.by_version.remove(&replaced);
        }
        self.by_version.insert(self.version, shard);
    }

    /// The changes after version `known` in the shards of which `node` is a member. Those of shards that it has left are withdrawn.
    pub fn since(&mut self, node: NodeId, known: u64, is_member: impl Fn(ShardId) -> bool) -> CommitWatermarks {
        // A version of an earlier boot gets a full update.
        let since = if known < self.first || known > self.version { 0 } else { known };
        let mut changed = Vec::new();
        for &shard in self.by_version.range(since + 1..).map(|(_, shard)| shard) {
            if is_member(shard) {
                self.sent_to.insert((shard, node));
                changed.push((shard, self.shards[&shard].1));
            } else if self.sent_to.contains(&(shard, node)) {
                changed.push((shard, None));
            }
        }
        CommitWatermarks { since, version: self.version, changed }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const N2: NodeId = NodeId(2);
    const A: ShardId = ShardId(1);
    const B: ShardId = ShardId(2);

    #[test]
    fn an_unchanged_watermark_makes_no_new_version() {
        let mut published = Watermarks::new(1);
        published.set(B, None);
        assert_eq!(published.shards.len(), 0);
        published.set(A, Some(Slot(5)));
        let known = published.since(N2, 0, |_| true).version;
        published.set(A, Some(Slot(5)));
        published.set(B, None);
        let delta = published.since(N2, known, |_| true);
        assert_eq!((delta.version, delta.changed), (known, vec![]));
    }
}
