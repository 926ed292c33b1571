//! Replicas compare their state: from time to time the leader of each shard sends the other members checksums of its state after certain
//! slots, and a member reports if its own differ. Nothing is decided by this: a difference means a bug, or a disk that was set back
//! unnoticed, and an operator should hear of it.
//!
//! Invariant: a difference is reported once, and stands until that node's checksums and this node's agree again.

use crate::clock::{Micros, Mono};
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use paxos::{NodeId, Slot};
use placement::ShardId;
use shard::Replica;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::PeerMessage;
use wire::{Checksum, ReplicaChecksums};

/// How often checksums are sent.
const AUDIT_INTERVAL: Micros = Micros::from_secs(10);
/// How many checksums are sent for each shard: a member that has not applied the last slot can compare an earlier one.
const TOLD: usize = 2;

/// The differences found.
#[derive(Debug, Default)]
pub(crate) struct ChecksumAudit {
    next: Mono,
    /// For each differing shard, the node whose state differs from this node's, and the slot.
    differing: BTreeMap<ShardId, (NodeId, Slot)>,
    news: Vec<(ShardId, Slot, NodeId)>,
}

impl ChecksumAudit {
    /// How many replicas here differ from another node's.
    pub fn differing(&self) -> usize {
        self.differing.len()
    }

    /// If it is time, sends the other members of the shards led here the checksums to compare.
    pub fn tell(&mut self, now: Mono, leads: &BTreeSet<ShardId>, replicas: &Replicas, outbox: &mut Outbox) {
        if now < self.next {
            return;
        }
        self.next = now.plus(AUDIT_INTERVAL);
        let mut told: BTreeMap<NodeId, Vec<(ShardId, Checksum)>> = BTreeMap::new();
        for &shard in leads {
            let Some(replica) = replicas.get(shard) else { continue };
            let checksums = replica.checksums();
            let last = &checksums[checksums.len().saturating_sub(TOLD)..];
            for member in replica.paxos().configuration().members().filter(|&member| member != replica.me()) {
                told.entry(member).or_default().extend(last.iter().map(|checksum| (shard, *checksum)));
            }
        }
        for (member, checksums) in told.into_iter().filter(|(_, checksums)| !checksums.is_empty()) {
            outbox.send(member, PeerMessage::Checksums(checksums));
        }
    }

    /// `from` has sent the checksums of its replicas.
    pub fn hear(&mut self, from: NodeId, checksums: &[(ShardId, Checksum)], replicas: &Replicas) {
        for &(shard, theirs) in checksums {
            let ours = replicas.get(shard).map(Replica::checksums).unwrap_or_default();
            let Some(ours) = ours.into_iter().find(|ours| ours.slot == theirs.slot) else { continue };
            if ours != theirs {
                if self.differing.insert(shard, (from, theirs.slot)).is_none() {
                    self.news.push((shard, theirs.slot, from));
                }
            } else if self.differing.get(&shard).is_some_and(|(other, _)| *other == from) {
                self.differing.remove(&shard);
            }
        }
    }

    /// Takes the differences found since the last call: the shard, the slot, and the node whose replica differs.
    pub fn take_news(&mut self) -> Vec<(ShardId, Slot, NodeId)> {
        std::mem::take(&mut self.news)
    }

    /// The checksums of every replica here.
    pub fn report(&self, replicas: &Replicas) -> Vec<ReplicaChecksums> {
        let report = |(shard, replica): (ShardId, &Replica)| ReplicaChecksums {
            shard,
            checksums: replica.checksums(),
            differs: self.differing.get(&shard).copied(),
        };
        replicas.iter().map(report).collect()
    }
}
