//! Detects replicas that have diverged. Each shard's leader periodically sends the other members checksums of its state at certain slots,
//! and a member reports a mismatch. A mismatch means a bug or an undetected disk rollback; it alerts the operator and has no other effect.
//!
//! Invariant: a mismatch is reported once, and stands until the checksums of the same two nodes match again.

use crate::clock::{Micros, Mono};
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use paxos::{NodeId, Slot};
use placement::ShardId;
use shard::Replica;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::PeerMessage;
use wire::{Checksum, ReplicaChecksums};

const AUDIT_INTERVAL: Micros = Micros::from_secs(10);
/// Checksums sent per shard. A member that has not applied the latest slot can compare an earlier one.
const CHECKSUMS_PER_SHARD: usize = 2;

#[derive(Debug, Default)]
pub(crate) struct ChecksumAudit {
    next: Mono,
    /// For each differing shard, the node whose state differs from this node's, and the slot.
    differing: BTreeMap<ShardId, (NodeId, Slot)>,
    unreported: Vec<(ShardId, Slot, NodeId)>,
}

impl ChecksumAudit {
    /// How many replicas here differ from another node's.
    pub fn differing(&self) -> usize {
        self.differing.len()
    }

    /// Once per interval, sends the checksums of the shards led here to their other members.
    pub fn send_if_due(&mut self, now: Mono, leads: &BTreeSet<ShardId>, replicas: &Replicas, outbox: &mut Outbox) {
        if now < self.next {
            return;
        }
        self.next = now.plus(AUDIT_INTERVAL);
        let mut by_member: BTreeMap<NodeId, Vec<(ShardId, Checksum)>> = BTreeMap::new();
        for &shard in leads {
            let Some(replica) = replicas.get(shard) else { continue };
            let checksums = replica.checksums();
            let last = &checksums[checksums.len().saturating_sub(CHECKSUMS_PER_SHARD)..];
            for member in replica.paxos().configuration().members().filter(|&member| member != replica.me()) {
                by_member.entry(member).or_default().extend(last.iter().map(|checksum| (shard, *checksum)));
            }
        }
        for (member, checksums) in by_member.into_iter().filter(|(_, checksums)| !checksums.is_empty()) {
            outbox.send(member, PeerMessage::Checksums(checksums));
        }
    }

    pub fn compare(&mut self, from: NodeId, checksums: &[(ShardId, Checksum)], replicas: &Replicas) {
        for &(shard, theirs) in checksums {
            let ours = replicas.get(shard).map(Replica::checksums).unwrap_or_default();
            let Some(ours) = ours.into_iter().find(|ours| ours.slot == theirs.slot) else { continue };
            if ours != theirs {
                if self.differing.insert(shard, (from, theirs.slot)).is_none() {
                    self.unreported.push((shard, theirs.slot, from));
                }
            } else if self.differing.get(&shard).is_some_and(|(other, _)| *other == from) {
                self.differing.remove(&shard);
            }
        }
    }

    /// Takes the mismatches found since the last call: the shard, the slot and the other node.
    pub fn take_unreported(&mut self) -> Vec<(ShardId, Slot, NodeId)> {
        std::mem::take(&mut self.unreported)
    }

    pub fn report(&self, replicas: &Replicas) -> Vec<ReplicaChecksums> {
        let report = |(shard, replica): (ShardId, &Replica)| ReplicaChecksums {
            shard,
            checksums: replica.checksums(),
            differs: self.differing.get(&shard).copied(),
        };
        replicas.iter().map(report).collect()
    }
}
