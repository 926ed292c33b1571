//! Shared fixtures for the log's tests.

mod compaction_steps;
mod conformance;
mod crashes;
mod damage;
mod descriptors;
mod disk;
mod full;
mod lockstep;

use super::*;
use crate::scratch::{Scratch, identity};
use bytes::Bytes;
use disk::TestDisk;
use paxos::{Ballot, NodeId, Recovered};
use segment::Disk;
use std::collections::BTreeMap;
use std::sync::Arc;

type Applied = BTreeMap<ShardId, Slot>;
type Found = BTreeMap<ShardId, Recovered>;

/// Small segments, so that few records fill several.
const SMALL: LogOptions = LogOptions { segment_bytes: 4096, rewrite_bytes: 1024 };

fn ballot(round: u64) -> Ballot {
    Ballot { round, node: NodeId(1) }
}

fn text(text: &str) -> Value {
    Value::Command(Bytes::copy_from_slice(text.as_bytes()))
}

fn promise(shard: u32, round: u64) -> LogRecord {
    LogRecord { shard: ShardId(shard), record: Record::Promise { ballot: ballot(round) } }
}

fn accept(shard: u32, slot: u64, round: u64, chosen: u64, value: Value) -> LogRecord {
    let record = Record::Accept { slot: Slot(slot), ballot: ballot(round), value, chosen: Slot(chosen) };
    LogRecord { shard: ShardId(shard), record }
}

fn learn(shard: u32, slot: u64, value: Value) -> LogRecord {
    LogRecord { shard: ShardId(shard), record: Record::Learn { slot: Slot(slot), value } }
}

fn applied(slots: &[(u32, u64)]) -> Applied {
    slots.iter().map(|(shard, slot)| (ShardId(*shard), Slot(*slot))).collect()
}

fn open(dir: &std::path::Path, applied: &Applied) -> Result<(FileLog, Found), LogError> {
    FileLog::open(dir, identity(), SMALL, &applied.clone().into())
}

/// The offset in the active segment where the durable part of the log ends.
fn end(log: &FileLog) -> usize {
    usize::try_from(log.stats().reached & u64::from(u32::MAX)).expect("within a segment")
}

fn new_log() -> (Scratch, FileLog) {
    let dir = Scratch::new();
    let log = FileLog::create(dir.path(), identity(), SMALL).expect("a new log");
    (dir, log)
}

fn new_log_on_test_disk() -> (Scratch, TestDisk, FileLog) {
    let (dir, disk) = (Scratch::new(), TestDisk::default());
    let log = FileLog::create_on(Arc::new(disk.clone()), dir.path(), identity(), SMALL).expect("a new log");
    (dir, disk, log)
}

trait AppendSynced: Log {
    #[track_caller]
    fn append_synced(&mut self, records: &[LogRecord]) {
        self.append(records).expect("room");
        self.sync().expect("sound");
    }
}

impl<L: Log + ?Sized> AppendSynced for L {}

/// A log of either kind, and what can happen to it.
trait Backend {
    fn log(&mut self) -> &mut dyn Log;
    /// Simulates a power loss that nothing unsynced survives, then a restart.
    fn crash(&mut self, applied: &Applied) -> Result<Found, LogError>;
    fn fail_next_sync(&mut self);
    fn set_full(&mut self, full: bool);
    /// Flips a bit in the record of a synced slot.
    fn flip(&mut self, shard: u32, slot: u64);
}

struct Memory(MemoryLog);

impl Backend for Memory {
    fn log(&mut self) -> &mut dyn Log {
        &mut self.0
    }

    fn crash(&mut self, applied: &Applied) -> Result<Found, LogError> {
        self.0.crash(0);
        self.0.recover(&applied.clone().into())
    }

    fn fail_next_sync(&mut self) {
        self.0.fail_next_sync();
    }

    fn set_full(&mut self, full: bool) {
        self.0.set_full(full);
    }

    fn flip(&mut self, shard: u32, slot: u64) {
        assert!(self.0.flip(ShardId(shard), Slot(slot)));
    }
}

struct OnDisk {
    dir: Scratch,
    disk: TestDisk,
    options: LogOptions,
    log: Option<FileLog>,
}

impl OnDisk {
    fn new(options: LogOptions) -> Self {
        let (dir, disk) = (Scratch::new(), TestDisk::default());
        let log = FileLog::create_on(Arc::new(disk.clone()), dir.path(), identity(), options).expect("a new log");
        Self { dir, disk, options, log: Some(log) }
    }

    fn file(&mut self) -> &mut FileLog {
        self.log.as_mut().expect("open after a crash that was recovered from")
    }
}

impl Backend for OnDisk {
    fn log(&mut self) -> &mut dyn Log {
        self.file()
    }

    fn crash(&mut self, applied: &Applied) -> Result<Found, LogError> {
        self.log = None;
        self.disk.lose_power();
        let disk = Arc::new(self.disk.clone());
        let (log, found) = recovery::open(disk, self.dir.path(), identity(), self.options, &applied.clone().into())?;
        self.log = Some(log);
        Ok(found)
    }

    fn fail_next_sync(&mut self) {
        self.disk.fail_next_sync();
    }

    fn set_full(&mut self, full: bool) {
        self.disk.set_full(full);
    }

    fn flip(&mut self, shard: u32, slot: u64) {
        let log = self.file();
        let place =
            log.index().slots(ShardId(shard)).and_then(|slots| slots.get(Slot(slot))).expect("the slot is held");
        let file = self.disk.open(&segment::path_of(self.dir.path(), place.segment)).expect("in use");
        let at = u64::from(place.offset + place.len - 1);
        let mut byte = [0];
        file.read_at(&mut byte, at).expect("readable");
        file.write_at(&[byte[0] ^ 0x10], at).expect("writable");
        file.sync().expect("the flip is on disk");
    }
}
