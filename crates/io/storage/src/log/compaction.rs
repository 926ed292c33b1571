//! Log compaction: rewrites the live records of the oldest segments, then drops those segments.
//!
//! The order makes this safe: first everything that is still needed, then the record that names the dropped segments,
//! then a sync, then the removals, oldest first. A tail torn anywhere in between loses the record that names the
//! segments before it loses any of the copies written ahead of it, so the segments stay.
//!
//! Appends wait for a compaction, and a node whose appends wait for a second gives up its leadership. So one call copies only a step's
//! worth of records. The index then points to the copies, and the next call finds less to do.

use super::file::FileLog;
use super::frame;
use super::index::{IndexEntry, RecordLocation};
use super::record::{self, Content, MAX_OVERHEAD};
use super::{Compaction, Laggard, Log, LogError};
use paxos::{Ballot, Slot};
use placement::ShardId;

/// Approximate size of the frames in which records are written again.
const FRAME: usize = 256 << 10;
/// The bytes that one call copies.
const STEP_BYTES: usize = 4 << 20;
/// Each record takes a system call and perhaps a read from the disk, so it counts as at least this many bytes.
const MIN_RECORD_COST: usize = 4 << 10;

type LiveRecord = (ShardId, Slot, RecordLocation);

/// What one call does.
#[derive(Default)]
struct Step {
    records: Vec<LiveRecord>,
    /// The last segment that is dropped once the records are copied; 0 for none.
    through: u32,
    has_more: bool,
}

pub(super) fn compact(log: &mut FileLog, keep: u64, rewrite_bytes: u32) -> Result<Compaction, LogError> {
    let Step { records, through, has_more } = plan(log, keep, rewrite_bytes);
    let mut done = Compaction { has_more, ..Compaction::default() };
    if through == 0 {
        // The originals stay, so the copies can wait for the next sync.
        copy(log, &records, &mut done)?;
        return Ok(done);
    }

    rewrite_states(log, through, &mut done)?;
    copy(log, &records, &mut done)?;
    log.push_frame(MAX_OVERHEAD, true, |buffer, _| {
        record::encode_content(buffer, ShardId(0), Content::Dropped { through });
        Vec::new()
    })?;
    log.flush()?;
    (done.dropped_segments, done.freed_bytes) = log.drop_through(through)?;
    Ok(done)
}

fn plan(log: &FileLog, keep: u64, rewrite_bytes: u32) -> Step {
    let is_low_on_space = log.segments().is_low_on_space();
    // On a full disk, a copy that frees no segment would only take space.
    let mut budget = if is_low_on_space { usize::MAX } else { STEP_BYTES };
    let mut step = Step::default();
    let mut log_bytes = log.stats().bytes;
    let mut copied = 0;

    for segment in log.segments().sealed() {
        let pinned = log.index().pinned(segment.number);
        // Segments that are cheap one by one may together need more space than the disk has, and then none would be dropped.
        copied += usize::try_from(pinned).expect("within a segment");
        let fits = || log.left() >= rewrite_size(log.index().states(segment.number).count(), copied);
        let is_too_much = pinned > u64::from(rewrite_bytes) || pinned > 0 && is_low_on_space && !fits();
        if log_bytes <= keep || is_too_much {
            break;
        }

        // In the file's order, a step reads one part of a segment that the kernel no longer caches.
        let mut live: Vec<LiveRecord> = log.index().needed(segment.number).collect();
        live.sort_unstable_by_key(|(.., location)| location.offset);
        for record @ (.., location) in live {
            if budget == 0 {
                return Step { has_more: true, ..step };
            }
            budget = budget.saturating_sub(MIN_RECORD_COST.max(location.len as usize));
            step.records.push(record);
        }

        step.through = segment.number;
        log_bytes -= u64::from(segment.capacity);
    }
    step
}

/// An upper bound on the bytes needed to rewrite `states` shard states and `copied` bytes of records, and to append the `Dropped` record.
fn rewrite_size(states: usize, copied: usize) -> usize {
    let frames = copied / (FRAME / 2) + 1;
    frame::size(states * MAX_OVERHEAD) + copied + frames * frame::size(0) + frame::size(MAX_OVERHEAD) + frame::size(0)
}

pub(super) fn laggards(log: &FileLog) -> Vec<Laggard> {
    let Some(oldest) = log.segments().sealed().next() else { return Vec::new() };
    let mut laggards: Vec<Laggard> = Vec::new();
    for (shard, slot, location) in log.index().needed(oldest.number) {
        let bytes = u64::from(location.len);
        match laggards.last_mut().filter(|last| last.shard == shard) {
            Some(last) => {
                last.through = last.through.max(slot);
                last.bytes += bytes;
            }
            None => laggards.push(Laggard { shard, through: slot, bytes }),
        }
    }
    laggards.sort_by_key(|laggard| std::cmp::Reverse(laggard.bytes));
    laggards
}

/// Writes promise and watermark again for every shard whose newest record of either is in a segment about to be
/// dropped.
fn rewrite_states(log: &mut FileLog, through: u32, done: &mut Compaction) -> Result<(), LogError> {
    let states: Vec<(ShardId, Ballot, Slot)> = log.index().states(through).collect();
    for states in states.chunks(FRAME / MAX_OVERHEAD) {
        log.push_frame(states.len() * MAX_OVERHEAD, true, |buffer, _| {
            let keep = |&(shard, ballot, chosen): &(ShardId, Ballot, Slot)| {
                done.rewritten_bytes += record::encode_content(buffer, shard, Content::Keep { ballot, chosen }) as u64;
                IndexEntry { shard, retires: false, ballot, chosen, slot: None }
            };
            states.iter().map(keep).collect()
        })?;
        done.rewritten_records += states.len() as u64;
    }
    Ok(())
}

/// Writes the given slots' records again, byte for byte.
fn copy(log: &mut FileLog, needed: &[LiveRecord], done: &mut Compaction) -> Result<(), LogError> {
    let mut rest = needed;
    while !rest.is_empty() {
        let mut bytes = 0;
        let fits = |(_, _, location): &&LiveRecord| {
            let first = bytes == 0;
            bytes += location.len as usize;
            first || bytes <= FRAME.min(log.max_frame() / 2)
        };
        let (batch, after) = rest.split_at(rest.iter().take_while(fits).count());
        rest = after;
        let (mut records, mut one, mut entry) = (Vec::new(), Vec::new(), Vec::new());
        for (shard, slot, location) in batch {
            log.fetch(*shard, *slot, *location, &mut one)?;
            let (ballot, chosen) = match record::decode(&one).map(|found| found.content) {
                Some(Content::Accept { ballot, chosen, .. }) => (ballot, chosen),
                Some(Content::Learn { .. }) => (Ballot::ZERO, *slot),
                Some(Content::Promise(_) | Content::Retire | Content::Keep { .. } | Content::Dropped { .. }) | None => {
                    unreachable!("`fetch` returns only records of slots")
                }
            };
            let at = u32::try_from(records.len()).expect("within a segment");
            entry.push(IndexEntry {
                shard: *shard,
                retires: false,
                ballot,
                chosen,
                slot: Some((*slot, at, location.len)),
            });
            records.extend_from_slice(&one);
        }
        done.rewritten_records += batch.len() as u64;
        done.rewritten_bytes += records.len() as u64;
        log.push_frame(records.len(), true, |buffer, begin| {
            let base = begin + u32::try_from(buffer.len()).expect("within a segment");
            buffer.extend_from_slice(&records);
            for (_, at, _) in entry.iter_mut().filter_map(|entry| entry.slot.as_mut()) {
                *at += base;
            }
            entry
        })?;
    }
    Ok(())
}
