//! A crash at every step that changes the disk: nothing acknowledged is lost, and the log opens and goes on.

use super::*;
use crate::scratch::reserve_in;
use std::sync::Mutex;

/// What had been acknowledged at a certain moment.
#[derive(Clone, Default)]
struct Acknowledged {
    /// Shard 1's last synced slot.
    through: u64,
    /// The slot up to which shard 1 had released its slots.
    released: u64,
    /// The promises of shards 2 and 3.
    promised: [u64; 2],
    /// Whether shard 3's only slot had been acknowledged.
    laggard: bool,
}

struct Moment {
    dir: Scratch,
    acknowledged: Acknowledged,
}

/// Appends, releases and compacts, and restarts while segments are being removed. Returns what the directory held
/// before each step or, without power, what was left of it.
fn moments(without_power: bool) -> Vec<Moment> {
    let (dir, disk, log) = new_log_on_test_disk();
    let kept = Scratch::new();
    let (reserve, _) = reserve_in(&kept);
    let mut log = log.with_reserve(reserve.clone());
    let (now, taken) = (Arc::new(Mutex::new(Acknowledged::default())), Arc::new(Mutex::new(Vec::new())));
    let (hook_now, hook_taken, path) = (Arc::clone(&now), Arc::clone(&taken), dir.path().to_owned());
    let hook_disk = disk.clone();
    disk.before_each_step(move || {
        let acknowledged = hook_now.lock().expect("one thread").clone();
        let left = if without_power { hook_disk.left_by_power_loss() } else { vec![Scratch::copy_of(&path)] };
        let moments = left.into_iter().map(|dir| Moment { dir, acknowledged: acknowledged.clone() });
        hook_taken.lock().expect("one thread").extend(moments);
    });
    let change = |change: &dyn Fn(&mut Acknowledged)| change(&mut now.lock().expect("one thread"));
    log.append_synced(&[promise(2, 11), accept(3, 1, 7, 0, text("a laggard's slot"))]);
    change(&|now| (now.promised, now.laggard) = ([11, 7], true));
    let (mut slot, mut dropped) = (0, 0);
    for turn in 0..45 {
        let records: Vec<_> =
            (1..=8).map(|more| accept(1, slot + more, 1, slot + more - 1, text(&"x".repeat(40)))).collect();
        log.append_synced(&records);
        slot += 8;
        change(&|now| now.through = slot);
        if turn == 14 || turn == 22 {
            // By the time a replica releases slots, it has a durable checkpoint.
            change(&|now| now.released = slot - 2);
            log.release(ShardId(1), Slot(slot - 2));
            dropped += log.compact(0).expect("room").dropped_segments;
        }
    }
    assert!(dropped >= 3, "{dropped} segments dropped");
    assert!(disk.made() < u64::from(log.segments().active().number), "segments are made of those dropped");
    // Where space is short, dropped segments are removed.
    assert!(reserve.release_space());
    log.compact(u64::MAX).expect("what was put aside goes first");
    change(&|now| now.released = slot);
    log.release(ShardId(1), Slot(slot));
    // After the compaction's own sync, each removal has one.
    disk.fail_sync_after(1);
    log.compact(0).expect_err("the first removal is interrupted");
    drop(log);
    let known = applied(&[(1, slot)]).into();
    let restarted = recovery::open(Arc::new(disk.clone()), dir.path(), identity(), SMALL, &known);
    assert_eq!(restarted.expect("sound").0.stats().segments, 1, "the removal is finished");
    disk.before_each_step(|| {});
    std::mem::take(&mut *taken.lock().expect("one thread"))
}

fn survives(Moment { dir, acknowledged }: &Moment, step: usize) {
    let checkpoint = applied(&[(1, acknowledged.released)]);
    for round in 0..2 {
        let (mut log, found) =
            open(dir.path(), &checkpoint).unwrap_or_else(|error| panic!("step {step}, start {round}: {error}"));
        let promised = |shard: u32| found.get(&ShardId(shard)).map_or(0, |found| found.promised.round);
        assert!([promised(2), promised(3)] >= acknowledged.promised, "step {step}: promises");
        if acknowledged.laggard {
            assert_eq!(found[&ShardId(3)].entries[&Slot(1)], (ballot(7), text("a laggard's slot")), "step {step}");
        }
        for slot in acknowledged.released + 1..=acknowledged.through {
            assert!(found[&ShardId(1)].entries.contains_key(&Slot(slot)), "step {step}: slot {slot}");
        }
        log.append_synced(&[promise(5, round + 1)]);
        drop(log);
        let (_, found) = open(dir.path(), &checkpoint).expect("sound");
        assert_eq!(found[&ShardId(5)].promised, ballot(round + 1), "step {step}: the log goes on");
    }
}

#[test]
fn killed_before_every_step_of_writing_rolling_and_compacting_nothing_acknowledged_is_lost() {
    let moments = moments(false);
    assert!(moments.len() > 100);
    for (step, moment) in moments.iter().enumerate() {
        survives(moment, step);
    }
}

#[test]
fn without_power_before_every_step_of_writing_rolling_and_compacting_nothing_acknowledged_is_lost() {
    let moments = moments(true);
    assert!(moments.len() > 100);
    for (step, moment) in moments.iter().enumerate() {
        survives(moment, step);
    }
}

/// Lets sync number `failing` fail, restarts the node, which relies on what it reads, and then cuts the power. Returns
/// whether that sync was the last of its segment.
fn restarted_after_a_failed_sync_and_then_without_power(failing: u32) -> bool {
    let (dir, disk, mut log) = new_log_on_test_disk();
    disk.fail_sync_after(failing);
    let mut write =
        |slot| log.append(&[accept(1, slot, 1, slot - 1, text(&"x".repeat(40)))]).and_then(|()| log.sync()).is_ok();
    let acknowledged = (1..1_000).take_while(|slot| write(*slot)).count();
    let next = segment::path_of(dir.path(), log.segments().active().number + 1);
    let sealed = log.check().is_err() && next.exists();
    drop(log);
    let reopen = || recovery::open(Arc::new(disk.clone()), dir.path(), identity(), SMALL, &Checkpointed::default());
    let (mut log, found) = reopen().expect("the disk works again");
    let mut relied_on = found.get(&ShardId(1)).map(|found| found.entries.clone()).unwrap_or_default();
    assert!(relied_on.len() >= acknowledged, "all that was acknowledged, if no more");
    // The log goes on, also in a segment that was made before.
    for slot in (relied_on.len() as u64 + 1..).take(30) {
        log.append_synced(&[accept(1, slot, 1, slot - 1, text("more"))]);
        relied_on.insert(Slot(slot), (ballot(1), text("more")));
    }
    drop(log);
    disk.lose_power();
    let (_, found) = reopen().unwrap_or_else(|error| panic!("sync {failing} failed: {error}"));
    let left = found.get(&ShardId(1)).map(|found| found.entries.clone()).unwrap_or_default();
    assert_eq!(left, relied_on, "sync {failing} failed");
    sealed
}

#[test]
fn records_that_a_failed_sync_left_in_memory_are_on_disk_before_they_are_relied_on() {
    let sealing = (0..100).filter(|failing| restarted_after_a_failed_sync_and_then_without_power(*failing)).count();
    assert!(sealing > 0, "no segment was full");
}

#[test]
fn a_removal_of_segments_that_a_crash_interrupted_is_finished_at_the_next_start() {
    let moments = moments(false);
    let count = |dir: &Scratch| {
        let files = dir.path().read_dir().expect("there").map(|file| file.expect("there").path());
        files.filter(|path| segment::number_of(path).is_some()).count()
    };
    let before: Vec<usize> = moments.iter().map(|moment| count(&moment.dir)).collect();
    let interrupted: Vec<_> = (1..before.len()).filter(|&step| before[step] < before[step - 1]).collect();
    assert!(!interrupted.is_empty(), "segments are removed one by one");
    let mut finished = 0;
    for step in interrupted {
        let files = count(&moments[step].dir);
        let checkpoint = applied(&[(1, moments[step].acknowledged.released)]);
        let (log, _) = open(moments[step].dir.path(), &checkpoint).expect("sound");
        assert_eq!(log.stats().segments, count(&moments[step].dir) as u64, "step {step}: what is gone is forgotten");
        finished += files - count(&moments[step].dir);
    }
    assert!(finished > 0, "a start removes what was to be removed");
}

#[test]
fn compaction_stops_at_a_segment_that_holds_much_and_names_who_pins_it() {
    let (_dir, mut log) = new_log();
    let mut slot = 0;
    while log.stats().segments < 4 {
        slot += 1;
        let turn = [accept(1, slot, 1, slot - 1, text(&"x".repeat(90))), accept(2, slot, 1, slot - 1, text("y"))];
        log.append_synced(&turn);
    }
    assert_eq!(log.compact(0).expect("room"), Compaction::default());
    let laggards = log.laggards();
    assert_eq!(laggards.iter().map(|laggard| laggard.shard).collect::<Vec<_>>(), [ShardId(1), ShardId(2)]);
    log.release(ShardId(1), laggards[0].through);
    let done = log.compact(0).expect("room");
    assert_eq!((done.dropped_segments, done.freed_bytes), (1, 4096), "shard 2's few bytes are written again");
    assert!(done.rewritten_records > 10);
    assert!(log.laggards()[0].through > laggards[0].through, "the next segment's turn");
    assert_eq!(log.read(ShardId(2), Slot(1), 5).expect("sound"), vec![text("y"); 5]);
}

#[test]
fn on_a_full_disk_the_reserve_is_released_for_a_segment_before_anything_is_refused() {
    let ((_dir, disk, log), kept) = (new_log_on_test_disk(), Scratch::new());
    let (reserve, file) = reserve_in(&kept);
    let mut log = log.with_reserve(reserve.clone());
    disk.set_full_beside(&file);
    let mut slot = 0;
    let mut append = |log: &mut FileLog| {
        slot += 1;
        log.append(&[accept(1, slot, 1, slot - 1, text(&"x".repeat(50)))])
    };
    while reserve.is_held() {
        append(&mut log).expect("room");
    }
    assert_eq!(log.stats().segments, 2, "what did not fit went into the space that was kept back");
    disk.set_full(true);
    let refused = loop {
        if let Err(error) = append(&mut log) {
            break error;
        }
    };
    assert!(refused.is_full() && log.stats().segments == 2, "{refused}");
}

/// Appends slots of shard 1 until the log has `segments` segments, and releases them all.
fn fill_and_release(log: &mut FileLog, segments: u64) {
    let mut slot = 0;
    while log.stats().segments < segments {
        slot += 1;
        log.append_synced(&[accept(1, slot, 1, slot - 1, text(&"x".repeat(50)))]);
    }
    log.release(ShardId(1), Slot(slot));
}

#[test]
fn segments_within_the_budget_are_not_dropped_though_nobody_needs_them() {
    let (_dir, mut log) = new_log();
    fill_and_release(&mut log, 5);
    let all = log.stats().bytes;
    let mut dropped = |keep| log.compact(keep).expect("room").dropped_segments;
    assert_eq!([dropped(all), dropped(all - 1), dropped(all / 5 * 3), dropped(0)], [0, 1, 1, 2]);
}

#[test]
fn retired_segments_are_removed_when_the_disk_is_full() {
    let ((dir, _, log), kept) = (new_log_on_test_disk(), Scratch::new());
    let (reserve, _) = reserve_in(&kept);
    let mut log = log.with_reserve(reserve.clone());
    fill_and_release(&mut log, 4);
    let files = || dir.path().read_dir().expect("there").count();
    assert_eq!((log.compact(0).expect("room").dropped_segments, files()), (3, 4), "three wait for their turn");
    let size = |log: &FileLog| (log.stats().bytes, log.stats().spare_bytes);
    let one = size(&log).0;
    assert_eq!(size(&log), (one, 3 * one), "they take space");
    assert!(reserve.release_space());
    log.compact(0).expect("nothing to drop");
    assert_eq!((files(), size(&log)), (1, (one, 0)));
    assert!(reserve.restore());
}

#[test]
fn a_log_on_a_full_disk_gives_space_back_by_compaction_and_goes_on() {
    let mut backend = OnDisk::new(SMALL);
    let mut slot = 0;
    let mut fill = |backend: &mut OnDisk| loop {
        let record = accept(1, slot + 1, 1, slot, text(&"x".repeat(50)));
        match backend.log().append(&[record]) {
            Ok(()) => slot += 1,
            Err(error) => {
                assert!(error.is_full(), "{error}");
                return slot;
            }
        }
        backend.log().sync().expect("sound");
        if backend.log().stats().segments == 3 {
            backend.set_full(true);
        }
    };
    let last = fill(&mut backend);
    backend.log().release(ShardId(1), Slot(last));
    let done = backend.log().compact(0).expect("its own part of the segment is left to it");
    assert_eq!(done.dropped_segments, 2);
    backend.set_full(false);
    assert_eq!(backend.log().stats().segments, 1);
    let found = backend.crash(&applied(&[(1, last)])).expect("sound");
    assert_eq!((found[&ShardId(1)].promised, found[&ShardId(1)].chosen), (ballot(1), Slot(last)));
}

#[test]
fn on_a_full_disk_compaction_copies_no_more_than_there_is_room_for() {
    let ((_dir, disk, log), kept) = (new_log_on_test_disk(), Scratch::new());
    let (reserve, _) = reserve_in(&kept);
    let mut log = log.with_reserve(reserve.clone());
    let mut slot = 0;
    while log.stats().segments < 4 || end(&log) < 2900 {
        slot += 1;
        let turn =
            [accept(1, slot, 1, slot - 1, text(&"x".repeat(90))), accept(2, slot, 1, slot - 1, text("yyyyyyyy"))];
        log.append_synced(&turn);
    }
    log.release(ShardId(1), Slot(slot));
    assert!(reserve.release_space());
    disk.set_full(true);
    // Each segment holds little that is needed, but there is no room for what all of them hold.
    let done = log.compact(0).expect("there is room for a part of it");
    assert_eq!(done.dropped_segments, 1);
}

#[test]
fn a_write_that_only_larger_segments_hold_is_whole_though_a_small_one_was_made_ahead() {
    let (dir, mut log) = new_log();
    log.append_synced(&[accept(1, 1, 1, 0, text(&"x".repeat(2_500)))]);
    drop(log);
    assert_eq!(dir.path().read_dir().expect("there").count(), 2, "one is made ahead");
    let larger = LogOptions { segment_bytes: 64 << 10, ..SMALL };
    let reopened = FileLog::open(dir.path(), identity(), larger, &Applied::new().into());
    let (mut log, _) = reopened.expect("sound");
    let long = text(&"y".repeat(20_000));
    log.append_synced(&[accept(1, 2, 1, 1, long.clone())]);
    drop(log);
    let (_, found) = open(dir.path(), &Applied::new()).expect("sound");
    assert_eq!(found[&ShardId(1)].entries[&Slot(2)], (ballot(1), long));
}
