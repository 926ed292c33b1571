//! Which slots the auditor knows to have been acknowledged, and since when. Slots of different shards are never compared.

use paxos::Slot;
use placement::ShardId;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use wire::Receipt;

/// The most entries per shard. Dropping one only makes the proven staleness lower.
const MAX_ENTRIES: usize = 32;
/// When more shards have entries, all are dropped.
const MAX_SHARDS: usize = 4_096;

/// For each shard, slots and the times by which they were acknowledged, both ascending.
#[derive(Debug, Default)]
pub(crate) struct Timeline(BTreeMap<ShardId, VecDeque<(Slot, Duration)>>);

impl Timeline {
    /// Records that `slot` had been acknowledged by `now`.
    pub fn note(&mut self, shard: ShardId, slot: Slot, now: Duration) {
        if self.0.len() >= MAX_SHARDS && !self.0.contains_key(&shard) {
            self.0.clear();
        }
        let entries = self.0.entry(shard).or_default();
        if entries.back().is_none_or(|(last, _)| *last < slot) {
            if entries.len() == MAX_ENTRIES {
                entries.pop_front();
            }
            entries.push_back((slot, now));
        }
    }

    /// How stale the answer to a read that was `sent` then is at least; `None` if it is not known to be stale.
    pub fn staleness(&self, receipt: &Receipt, sent: Duration) -> Option<Duration> {
        let entries = self.0.get(&receipt.shard)?;
        let (_, acknowledged) = entries.get(entries.partition_point(|(slot, _)| *slot <= receipt.slot))?;
        sent.checked_sub(*acknowledged)
    }
}

/// Whether `staleness` contradicts a receipt's bound. The bound was measured on another clock, and each of the two may be off by
/// `drift_ppm`.
pub(crate) fn contradicts(bound_ms: u64, staleness: Duration, drift_ppm: u64) -> bool {
    let (fast, slow) = (1_000_000 + u128::from(drift_ppm), 1_000_000_u128.saturating_sub(drift_ppm.into()));
    staleness.as_micros() * slow > u128::from(bound_ms) * 1_000 * fast
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::NodeId;
    use wire::Level;

    const MS: Duration = Duration::from_millis(1);

    fn receipt(shard: u32, slot: u64) -> Receipt {
        Receipt { shard: ShardId(shard), node: NodeId(1), slot: Slot(slot), level: Level::Eventual, bound_ms: None }
    }

    #[test]
    fn an_answer_is_stale_since_the_first_slot_that_it_lacks_was_acknowledged() {
        let mut timeline = Timeline::default();
        timeline.note(ShardId(1), Slot(5), 10 * MS);
        timeline.note(ShardId(1), Slot(5), 15 * MS);
        timeline.note(ShardId(1), Slot(9), 20 * MS);
        let staleness = |slot| timeline.staleness(&receipt(1, slot), 30 * MS);
        assert_eq!([4, 5, 9].map(staleness), [Some(20 * MS), Some(10 * MS), None]);
    }

    #[test]
    fn neither_a_concurrent_write_nor_another_shard_makes_an_answer_stale() {
        let mut timeline = Timeline::default();
        timeline.note(ShardId(1), Slot(9), 20 * MS);
        assert_eq!(timeline.staleness(&receipt(1, 8), 19 * MS), None);
        assert_eq!(timeline.staleness(&receipt(2, 1), 30 * MS), None);
    }

    #[test]
    fn a_bound_is_contradicted_only_beyond_the_drift_of_both_clocks() {
        assert_eq!([1_040, 1_041].map(|ms| contradicts(1_000, ms * MS, 20_000)), [false, true]);
        assert!(contradicts(0, MS, 20_000) && !contradicts(0, Duration::ZERO, 20_000));
    }
}
