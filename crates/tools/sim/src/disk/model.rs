//! The oracle's model of one disk, per shard: submitted and durable log values, the checkpoint's slot and the durable chosen slot. It is
//! independent of `storage`, which is under test.

use paxos::{Configuration, Record, Slot, Value};
use placement::ShardId;
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64;

/// One shard's log values, with their hashes.
#[derive(Clone, Debug, Default)]
struct ShardModel {
    /// The submitted values, durable or not.
    written: BTreeMap<Slot, (u64, Value)>,
    /// The values that are durable in the log.
    durable: BTreeMap<Slot, (u64, Value)>,
    /// The checkpoint durably holds everything up to here.
    checkpointed: Slot,
    /// It is durably recorded that everything up to here is chosen.
    known: Slot,
}

/// What a disk holds, shard by shard.
#[derive(Clone, Debug, Default)]
pub struct DiskModel {
    shards: BTreeMap<ShardId, ShardModel>,
}

impl DiskModel {
    /// Records that these records were submitted.
    pub fn submit(&mut self, records: &[(ShardId, Record)]) {
        for (shard, record) in records {
            if let Some((slot, hash, value)) = value_of(record) {
                self.shards.entry(*shard).or_default().written.insert(slot, (hash, value.clone()));
            }
        }
    }

    /// Records that these records are durable.
    pub fn persist(&mut self, records: &[(ShardId, Record)]) {
        for (shard, record) in records {
            if *record == Record::Retire {
                self.shards.remove(shard);
            }
            if let Some((slot, hash, value)) = value_of(record) {
                let model = self.shards.entry(*shard).or_default();
                model.durable.insert(slot, (hash, value.clone()));
                model.known = model.known.max(known_by(record));
            }
        }
    }

    /// Records that the node's own checkpoint at `slot` is durable.
    pub fn checkpoint(&mut self, shard: ShardId, slot: Slot) {
        self.install(shard, slot);
        let model = self.shards.entry(shard).or_default();
        // Earlier slots are never asked for again.
        model.durable = model.durable.split_off(&slot);
        model.written = model.written.split_off(&slot);
    }

    /// Records that a snapshot at `slot` is durable.
    pub fn install(&mut self, shard: ShardId, slot: Slot) {
        let model = self.shards.entry(shard).or_default();
        model.checkpointed = slot;
        model.known = model.known.max(slot);
    }

    /// Forgets what was stored of `shard`.
    pub fn forget(&mut self, shard: ShardId) {
        self.shards.remove(&shard);
    }

    /// Drops the records that were submitted but are not durable.
    pub fn lose_unsynced(&mut self) {
        for ShardModel { written, durable, .. } in self.shards.values_mut() {
            written.clone_from(durable);
        }
    }

    /// The value that was submitted for `slot`, and its hash.
    pub fn written(&self, shard: ShardId, slot: Slot) -> Option<&(u64, Value)> {
        self.shards.get(&shard)?.written.get(&slot)
    }

    /// Whether `slot` would still be there with this value after a power failure.
    pub fn holds(&self, shard: ShardId, slot: Slot, hash: u64) -> bool {
        self.shards.get(&shard).is_some_and(|model| {
            slot <= model.checkpointed || model.durable.get(&slot).is_some_and(|held| held.0 == hash)
        })
    }

    /// Whether everything up to `slot` would still be there after a power failure.
    pub fn is_durable_through(&self, shard: ShardId, slot: Slot) -> bool {
        let Some(model) = self.shards.get(&shard) else { return slot == Slot::ZERO };
        let open = model.checkpointed.0 + 1..=slot.0;
        open.into_iter().all(|slot| model.durable.contains_key(&Slot(slot)))
    }

    /// Whether it would still be known after a power failure that `slot` is chosen.
    pub fn knows(&self, shard: ShardId, slot: Slot) -> bool {
        slot <= self.shards.get(&shard).map_or(Slot::ZERO, |model| model.known)
    }

    /// The configurations that were submitted for the slots from `slot` to `last`.
    pub fn configurations(&self, shard: ShardId, slot: Slot, last: Slot) -> impl Iterator<Item = &Configuration> {
        let later = self.shards.get(&shard).into_iter().flat_map(move |model| model.written.range(slot..));
        later.take_while(move |(at, _)| **at <= last).filter_map(|(_, (_, value))| {
            if let Value::Reconfigure(configuration) = value { Some(&**configuration) } else { None }
        })
    }

    /// Whether a configuration change was submitted for a slot after `slot`.
    pub fn has_reconfiguration_after(&self, shard: ShardId, slot: Slot) -> bool {
        let Some(model) = self.shards.get(&shard) else { return false };
        model.written.range(slot.next()..).any(|(_, (_, value))| matches!(value, Value::Reconfigure(_)))
    }

    /// The slots that are durable in the log.
    pub fn durable(&self) -> impl Iterator<Item = (ShardId, Slot)> + '_ {
        self.shards.iter().flat_map(|(shard, model)| model.durable.keys().map(|slot| (*shard, *slot)))
    }
}

/// The slot up to which a record proves everything chosen. A learned slot is submitted after all its predecessors.
fn known_by(record: &Record) -> Slot {
    match record {
        Record::Promise { .. } | Record::Retire => Slot::ZERO,
        Record::Accept { chosen, .. } => *chosen,
        Record::Learn { slot, .. } => *slot,
    }
}

pub(crate) fn value_of(record: &Record) -> Option<(Slot, u64, &Value)> {
    let (slot, value) = match record {
        Record::Promise { .. } | Record::Retire => return None,
        Record::Accept { slot, value, .. } | Record::Learn { slot, value } => (slot, value),
    };
    let hash = match value {
        Value::Noop => 1,
        Value::Command(bytes) => xxh3_64(bytes),
        Value::Reconfigure(next) => xxh3_64(&next.encode()),
    };
    Some((*slot, hash, value))
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use paxos::{Ballot, NodeId};

    const SHARD: ShardId = ShardId(1);

    fn accept(slot: u64, round: u64, value: &'static str) -> (ShardId, Record) {
        let (ballot, value) = (Ballot { round, node: NodeId(1) }, Value::Command(Bytes::from(value)));
        (SHARD, Record::Accept { slot: Slot(slot), ballot, value, chosen: Slot::ZERO })
    }

    #[test]
    fn only_durable_records_survive_a_power_failure() {
        let mut model = DiskModel::default();
        let (first, again, second) = (accept(1, 1, "a"), accept(1, 2, "b"), accept(2, 2, "c"));
        model.submit(std::slice::from_ref(&first));
        model.persist(&[first]);
        let (a, _) = model.written(SHARD, Slot(1)).expect("it was written").clone();
        model.submit(&[again, second]);
        let (b, _) = model.written(SHARD, Slot(1)).expect("it was written again").clone();
        assert!(model.holds(SHARD, Slot(1), a) && !model.holds(SHARD, Slot(1), b));
        assert!(model.is_durable_through(SHARD, Slot(1)) && !model.is_durable_through(SHARD, Slot(2)));
        model.lose_unsynced();
        assert_eq!(model.written(SHARD, Slot(1)).map(|(hash, _)| *hash), Some(a), "the overwritten value is back");
        assert_eq!(model.written(SHARD, Slot(2)), None);
    }

    #[test]
    fn a_value_that_is_held_need_not_be_known_to_be_chosen() {
        let mut model = DiskModel::default();
        model.persist(&[accept(1, 1, "a")]);
        assert!(model.is_durable_through(SHARD, Slot(1)) && model.knows(SHARD, Slot::ZERO));
        assert!(!model.knows(SHARD, Slot(1)));
        model.persist(&[(SHARD, Record::Learn { slot: Slot(1), value: Value::Noop })]);
        assert!(model.knows(SHARD, Slot(1)) && !model.knows(SHARD, Slot(2)));
    }

    #[test]
    fn a_checkpoint_holds_everything_up_to_its_slot() {
        let mut model = DiskModel::default();
        assert!(model.is_durable_through(SHARD, Slot::ZERO) && !model.is_durable_through(SHARD, Slot(1)));
        model.install(SHARD, Slot(7));
        model.persist(&[accept(9, 1, "a")]);
        assert!(model.holds(SHARD, Slot(7), 0) && model.is_durable_through(SHARD, Slot(7)));
        assert!(!model.is_durable_through(SHARD, Slot(9)), "there is a hole");
    }
}
