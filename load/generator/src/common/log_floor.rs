//! The storage baseline: batches are appended to the nodes' log and synced, with no consensus or network around it.

use super::Failure;
use bytes::Bytes;
use harness::TempDir;
use hdrhistogram::Histogram;
use paxos::{Ballot, NodeId, Record, Slot, Value};
use placement::{ClusterId, ShardId};
use std::path::Path;
use std::time::{Duration, Instant};
use storage::{FileLog, Identity, Incarnation, Log, LogOptions, LogRecord};

/// The number of shards whose slots share one write.
const SHARDS: usize = 64;

/// What each write holds.
#[derive(Clone, Copy, Debug)]
pub struct Batch {
    pub commands: usize,
    pub command_bytes: usize,
}

/// Writes a log in `parent` for `time`, as a node does: one slot per shard and write. With `recycle`, old segments are reused as after
/// a checkpoint. Returns the commands per second, and the nanoseconds of each write and sync.
pub fn measure(parent: &Path, batch: Batch, recycle: bool, time: Duration) -> Result<(f64, Histogram<u64>), Failure> {
    let folder = TempDir::new_in(parent, "log")?;
    let identity = Identity { cluster: ClusterId(1), node: NodeId(1), incarnation: Incarnation(1) };
    let mut log = FileLog::create(folder.path(), identity, LogOptions::default())?;
    let shards: Vec<ShardId> = (0..).map(ShardId).take(batch.commands.min(SHARDS)).collect();
    let value = Value::Command(Bytes::from(vec![0x5a; batch.command_bytes * batch.commands / shards.len()]));
    let (ballot, mut slot) = (Ballot { round: 1, node: NodeId(1) }, Slot(0));
    let (begin, mut latency) = (Instant::now(), Histogram::<u64>::new(3)?);
    while begin.elapsed() < time {
        slot = slot.next();
        let accept = || Record::Accept { slot, ballot, value: value.clone(), chosen: slot.prev() };
        let records: Vec<LogRecord> = shards.iter().map(|&shard| LogRecord { shard, record: accept() }).collect();
        let writing = Instant::now();
        log.append(&records)?;
        log.sync()?;
        latency.record(u64::try_from(writing.elapsed().as_nanos())?)?;
        if recycle && slot.0.is_multiple_of(256) {
            for &shard in &shards {
                log.release(shard, slot);
            }
            log.compact(0)?;
        }
    }
    Ok((latency.len() as f64 * batch.commands as f64 / begin.elapsed().as_secs_f64(), latency))
}
