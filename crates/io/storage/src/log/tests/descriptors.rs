//! The number of open files does not grow with the log.

use super::*;
use std::fs;
use std::path::Path;

/// How many files in `dir` this process has open.
fn open_files(dir: &Path) -> usize {
    let dir = dir.canonicalize().expect("it exists");
    let descriptors = fs::read_dir("/proc/self/fd").expect("Linux").flatten();
    descriptors.filter(|fd| fs::read_link(fd.path()).is_ok_and(|file| file.parent() == Some(&dir))).count()
}

#[test]
fn a_long_log_keeps_at_most_three_segments_open_while_it_is_written_recovered_and_read() {
    const SLOTS: u64 = 40;
    let value = |slot: u64| text(&format!("{slot:3000}"));
    let (dir, mut log) = new_log();
    for slot in 1..=SLOTS {
        log.append_synced(&[learn(1, slot, value(slot))]);
    }
    assert_eq!(log.stats().segments, SLOTS);
    assert!(open_files(dir.path()) <= 3, "{} after writing", open_files(dir.path()));
    drop(log);
    let (mut log, _) = open(dir.path(), &applied(&[])).expect("sound");
    let values = log.read(ShardId(1), Slot(1), usize::MAX).expect("sound");
    assert!(values.into_iter().eq((1..=SLOTS).map(value)));
    assert!(open_files(dir.path()) <= 3, "{} after recovery and a read", open_files(dir.path()));
}
