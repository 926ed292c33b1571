//! Full disks that need new space even to overwrite, as btrfs and ZFS do.

use super::*;
use crate::DataError;
use crate::scratch::{Random, reserve_in};

/// A log on such a disk.
struct Copying {
    dir: Scratch,
    disk: TestDisk,
    log: FileLog,
}

impl Copying {
    fn new() -> Self {
        let (dir, disk) = (Scratch::new(), TestDisk::default());
        disk.copy_on_write();
        let log = FileLog::create_on(Arc::new(disk.clone()), dir.path(), identity(), SMALL).expect("a new log");
        Self { dir, disk, log }
    }

    /// Cuts the power and opens the log again.
    fn restart(self, released: u64) -> (Self, Found) {
        let Self { dir, disk, log } = self;
        drop(log);
        disk.lose_power();
        let known = applied(&[(1, released)]).into();
        let reopen = || recovery::open(Arc::new(disk.clone()), dir.path(), identity(), SMALL, &known);
        let (log, found) = reopen().unwrap_or_else(|error| {
            assert!(DataError::from(error).is_full(), "this would give the reserve up");
            disk.set_full(false);
            reopen().expect("nothing is lost")
        });
        (Self { dir, disk, log }, found)
    }
}

fn slot(slot: u64, len: usize) -> LogRecord {
    accept(1, slot, 1, slot - 1, text(&"x".repeat(len)))
}

#[test]
fn the_reserve_is_released_for_a_write_into_a_segment() {
    let (Copying { dir: _dir, disk, log }, kept) = (Copying::new(), Scratch::new());
    let (reserve, file) = reserve_in(&kept);
    let mut log = log.with_reserve(reserve.clone());
    disk.set_full_beside(&file);
    log.append(&[slot(1, 50)]).expect("room");
    log.sync().expect("the space kept back");
    assert!(!reserve.is_held());
    disk.set_full(true);
    log.append(&[slot(2, 50)]).expect("room");
    assert!(log.sync().is_err_and(|error| error.is_full()), "once only");
}

#[test]
fn what_finds_no_space_waits_however_often_it_is_tried_and_is_whole_in_the_end() {
    let mut copying = Copying::new();
    copying.log.append_synced(&[slot(1, 50)]);
    copying.disk.set_full(true);
    copying.log.append(&[slot(2, 50)]).expect("room");
    let begun = end(&copying.log);
    for _ in 0..200 {
        assert!(copying.log.sync().is_err_and(|error| error.is_full()));
        assert!(copying.log.compact(0).is_err_and(|error| error.is_full()));
    }
    assert_eq!(copying.log.read(ShardId(1), Slot(1), 1000).expect("in memory").len(), 2);
    copying.disk.set_full(false);
    copying.log.sync().expect("room again");
    assert!(end(&copying.log) < begun + 200, "no attempt has left anything behind");
    let (_, found) = copying.restart(0);
    assert_eq!(found[&ShardId(1)].entries.len(), 2);
}

#[test]
fn a_disk_that_is_full_now_and_then_loses_nothing_acknowledged_whenever_power_fails() {
    let (mut refused, mut rolled, mut dropped) = (0, 0, 0);
    for seed in 0..40 {
        let (mut random, mut copying) = (Random(seed), Copying::new());
        let (mut taken, mut synced, mut released) = (0, 0, 0);
        for _ in 0..300 {
            match random.below(16) {
                0 => copying.disk.set_full(true),
                1..=2 => copying.disk.set_full(false),
                3..=8 => match copying.log.append(&[slot(taken + 1, random.below(400) as usize)]) {
                    Ok(()) => taken += 1,
                    Err(error) => {
                        assert!(error.is_full(), "seed {seed}: {error}");
                        rolled += 1;
                    }
                },
                9..=12 => match copying.log.sync() {
                    Ok(()) => synced = taken,
                    Err(error) => {
                        assert!(error.is_full(), "seed {seed}: {error}");
                        refused += 1;
                    }
                },
                13 => {
                    released = synced;
                    copying.log.release(ShardId(1), Slot(released));
                }
                14 => match copying.log.compact(0) {
                    Ok(done) => dropped += done.dropped_segments,
                    Err(error) => assert!(error.is_full(), "seed {seed}: {error}"),
                },
                _ => {
                    let (restarted, found) = copying.restart(released);
                    copying = restarted;
                    let found = &found[&ShardId(1)];
                    let last = found.entries.last_key_value().map_or(released, |(slot, _)| slot.0);
                    assert!(last >= synced, "seed {seed}: {last} of {synced}");
                    assert!(found.entries.keys().copied().eq((released + 1..=last).map(Slot)), "seed {seed}");
                    (taken, synced) = (last, last);
                    copying.log.release(ShardId(1), Slot(released));
                }
            }
        }
    }
    assert!(refused > 40 && rolled > 40 && dropped > 40, "{refused}, {rolled}, {dropped}");
}
