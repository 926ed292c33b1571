//! The log that archivers still need. It is retained until their holds expire, or until the log exceeds its budget.
//!
//! Holds are not durable. An archiver renews its hold every second, and takes a new base if no replica has the slots that it lacks.
//! A node that restarts retains everything for the services that it expects, until their holds would have expired.

use crate::clock::{Micros, Mono};
use paxos::Slot;
use placement::ShardId;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The most archivers with a hold. A further one displaces the hold that expires first.
const MAX_HOLDS: usize = 8;
const MAX_HOLD_TIME: Micros = Micros::from_ms(wire::history::HOLD_MS);
/// The hold that stands in for those of archivers after a restart. It lasts as long as theirs, whose ids are random.
const BOOT_HOLD_ID: u64 = u64::MAX;
const BOOT_HOLD_TIME: Micros = Micros::from_secs(120);
/// A hold lists at most this many shards, which is more than a world can have.
const MAX_SHARDS: usize = 1 << 18;

/// What a node finds at boot in place of the holds that it has forgotten.
#[derive(Clone, Debug, Default)]
pub struct RecoveredRetention {
    /// Whether the history service's hold would still be in force.
    pub expects_history: bool,
    /// Whether an archiver has followed the cluster, and was not retired.
    pub expects_archiver: bool,
    /// The chosen slots that the log has of merged shards.
    pub merged: BTreeMap<ShardId, RangeInclusive<Slot>>,
}

#[derive(Debug)]
struct Hold {
    archived: BTreeMap<ShardId, Slot>,
    until: Mono,
}

/// The log of a shard whose replica was merged into its neighbour.
#[derive(Clone, Copy, Debug)]
struct MergedLog {
    first: Slot,
    last: Slot,
    /// Whether the merge is durable, so that only archivers need the log.
    is_durable: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Retention {
    holds: BTreeMap<u64, Hold>,
    merged: BTreeMap<ShardId, MergedLog>,
    /// The age of the youngest restore point that an archiver has reported, and when it had that age.
    point: Option<(Micros, Mono)>,
}

impl Retention {
    pub fn resume(&mut self, now: Mono, recovered: RecoveredRetention) {
        let whole_log = |time| Hold { archived: BTreeMap::new(), until: now.plus(time) };
        if recovered.expects_history {
            self.holds.insert(wire::history::HOLD_ID, whole_log(MAX_HOLD_TIME));
        }
        if recovered.expects_archiver {
            self.holds.insert(BOOT_HOLD_ID, whole_log(BOOT_HOLD_TIME));
        }

        for (shard, slots) in recovered.merged {
            self.merged.insert(shard, MergedLog { first: *slots.start(), last: *slots.end(), is_durable: true });
        }
    }

    pub fn update(&mut self, now: Mono, request: wire::backup::Retention) {
        if let Some(age) = request.point_age_ms.map(Micros::from_ms)
            && self.point_age(now).is_none_or(|known| age < known)
        {
            self.point = Some((age, now));
        }
        let hold = self.holds.entry(request.archiver).or_insert(Hold { archived: BTreeMap::new(), until: now });
        if request.replaces || hold.archived.len() > MAX_SHARDS {
            hold.archived.clear();
        }
        hold.archived.extend(request.archived);
        hold.until = now.plus(Micros::from_ms(request.keep_ms).min(MAX_HOLD_TIME));
        if self.holds.len() > MAX_HOLDS
            && let Some((&first, _)) = self.holds.iter().min_by_key(|(_, hold)| hold.until)
        {
            self.holds.remove(&first);
        }
    }

    /// When the hold of `archiver` expires.
    pub fn held_until(&self, archiver: u64) -> Option<Mono> {
        self.holds.get(&archiver).map(|hold| hold.until)
    }

    /// Drops the holds that have expired. Returns whether there were any.
    pub fn expire(&mut self, now: Mono) -> bool {
        self.holds.extract_if(.., |_, hold| hold.until <= now).count() > 0
    }

    /// The slot after which the log of `shard` must be retained. An archiver that does not list a shard has not heard of it yet.
    pub fn needed(&self, shard: ShardId) -> Option<Slot> {
        self.holds.values().map(|hold| hold.archived.get(&shard).copied().unwrap_or_default()).min()
    }

    /// The age of the last restore point; `None` if no archiver has reported one since the node started.
    pub fn point_age(&self, now: Mono) -> Option<Micros> {
        self.point.map(|(age, at)| Micros(age.0.saturating_add(now.since(at).0)))
    }

    /// The replica of `shard` is being merged. Its log has the chosen slots from `first` through `last`.
    pub fn note_merging(&mut self, shard: ShardId, first: Slot, last: Slot) {
        self.merged.insert(shard, MergedLog { first, last, is_durable: false });
    }

    pub fn note_merged(&mut self, shard: ShardId) {
        let empty = MergedLog { first: Slot(1), last: Slot::ZERO, is_durable: true };
        self.merged.entry(shard).or_insert(empty).is_durable = true;
    }

    /// The merged shards whose logs are retained, each with the first and the last slot.
    pub fn merged(&self) -> impl Iterator<Item = (ShardId, Slot, Slot)> {
        self.merged.iter().map(|(shard, log)| (*shard, log.first, log.last))
    }

    /// Forgets the merged logs that no archiver needs, and that of `forced` in any case. Returns their shards.
    pub fn take_droppable(&mut self, forced: Option<ShardId>) -> Vec<ShardId> {
        let is_droppable = |(shard, log): &(&ShardId, &MergedLog)| {
            log.is_durable && (forced == Some(**shard) || self.needed(**shard).is_none_or(|needed| needed >= log.last))
        };
        let droppable: Vec<ShardId> = self.merged.iter().filter(is_droppable).map(|(shard, _)| *shard).collect();
        self.merged.retain(|shard, _| !droppable.contains(shard));
        droppable
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHARD: ShardId = ShardId(1);

    fn hold(archiver: u64, archived: &[(ShardId, u64)], point_age_ms: Option<u64>) -> wire::backup::Retention {
        let archived = archived.iter().map(|&(shard, slot)| (shard, Slot(slot))).collect();
        wire::backup::Retention { archiver, archived, replaces: true, keep_ms: 1_000, point_age_ms }
    }

    #[test]
    fn the_slowest_archiver_counts_until_its_hold_expires() {
        let mut retention = Retention::default();
        retention.update(Mono(0), hold(1, &[(SHARD, 5)], None));
        retention.update(Mono(500_000), hold(2, &[(SHARD, 9)], None));
        assert_eq!((retention.needed(SHARD), retention.needed(ShardId(2))), (Some(Slot(5)), Some(Slot::ZERO)));
        assert!(retention.expire(Mono(1_000_000)));
        assert_eq!(retention.needed(SHARD), Some(Slot(9)));
        assert!(retention.expire(Mono(1_500_000)));
        assert_eq!(retention.needed(SHARD), None);
    }

    #[test]
    fn a_merged_log_stays_until_the_merge_is_durable_and_the_log_is_archived() {
        let mut retention = Retention::default();
        retention.note_merging(SHARD, Slot(1), Slot(9));
        assert_eq!(retention.take_droppable(Some(SHARD)), []);
        retention.update(Mono(0), hold(1, &[(SHARD, 8)], None));
        retention.note_merged(SHARD);
        assert_eq!(retention.take_droppable(None), []);
        retention.update(Mono(0), hold(1, &[(SHARD, 9)], None));
        assert_eq!(retention.take_droppable(None), [SHARD]);
    }

    #[test]
    fn after_a_restart_a_merged_log_goes_at_once_or_when_an_expected_archiver_stays_away() {
        let merged = BTreeMap::from([(SHARD, Slot(1)..=Slot(9))]);
        let recovered = RecoveredRetention { merged, ..RecoveredRetention::default() };
        let mut retention = Retention::default();
        retention.resume(Mono(0), recovered.clone());
        assert_eq!(retention.take_droppable(None), [SHARD]);

        retention.resume(Mono(0), RecoveredRetention { expects_archiver: true, ..recovered });
        assert_eq!(retention.take_droppable(None), []);
        retention.expire(Mono(0).plus(BOOT_HOLD_TIME));
        assert_eq!(retention.take_droppable(None), [SHARD]);
    }

    #[test]
    fn the_youngest_point_ages_while_no_archiver_reports() {
        let mut retention = Retention::default();
        assert_eq!(retention.point_age(Mono(0)), None);
        retention.update(Mono(0), hold(1, &[], Some(200)));
        retention.update(Mono(0), hold(2, &[], Some(900)));
        assert_eq!(retention.point_age(Mono(5_000_000)), Some(Micros::from_ms(5_200)));
    }
}
