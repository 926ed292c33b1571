//! A compaction of many small records, as thousands of shards leave them.

use super::*;

const SLOTS: u64 = 5_000;
const SEGMENT_BYTES: u32 = 512 << 10;

/// Shard 1 has small live records in every segment, between the released ones of shard 2.
fn sparse_log() -> OnDisk {
    let mut disk = OnDisk::new(LogOptions { segment_bytes: SEGMENT_BYTES, rewrite_bytes: SEGMENT_BYTES / 4 });
    for slot in 1..=SLOTS {
        let turn = [accept(1, slot, 1, 0, text(&slot.to_string())), learn(2, slot, text(&"x".repeat(256)))];
        disk.log().append(&turn).unwrap();
    }
    disk.log().sync().unwrap();
    disk.log().release(ShardId(2), Slot(SLOTS));
    disk
}

#[test]
fn each_step_is_short_and_together_they_drop_the_segments() {
    let mut disk = sparse_log();
    let sealed = disk.log().stats().segments - 1;

    let steps: Vec<Compaction> = (0..10).map(|_| disk.log().compact(0).unwrap()).collect();
    let last = steps.iter().position(|step| !step.has_more).expect("the compaction ends");
    assert!(steps.iter().all(|step| step.rewritten_records < 1_100), "{steps:?}");
    assert_eq!(steps[0].dropped_segments, 0, "one segment takes several steps");
    assert_eq!(steps[..=last].iter().map(|step| step.dropped_segments).sum::<u64>(), sealed);
}

#[test]
fn a_crash_after_any_step_loses_no_record_and_revives_no_overwritten_one() {
    for steps in 1..=6 {
        let mut disk = sparse_log();
        let mut expected: BTreeMap<_, _> =
            (1..=SLOTS).map(|slot| (Slot(slot), (ballot(1), text(&slot.to_string())))).collect();

        for step in 1..=steps {
            // One slot is among the first that are copied, and one among the last.
            for slot in [step, 4_000 + step] {
                disk.log().append_synced(&[accept(1, slot, 2, 0, text("newer"))]);
                expected.insert(Slot(slot), (ballot(2), text("newer")));
            }
            disk.log().compact(0).unwrap();
        }

        let found = disk.crash(&applied(&[(2, SLOTS)])).unwrap();
        assert!(found[&ShardId(1)].entries == expected, "after {steps} steps");
        assert_eq!(found[&ShardId(1)].promised, ballot(2));
    }
}
