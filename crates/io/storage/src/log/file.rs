//! [`FileLog`]: appends, syncs and reads the log's segment files.

use super::frame;
use super::index::{Index, IndexEntry, RecordLocation};
use super::record::{self, Content};
use super::segment::{self, Disk, RealDisk};
use super::segments::Segments;
use super::{
    Checkpointed, Compaction, Laggard, Log, LogError, LogOptions, LogRecord, LogStats, MergedLogs, compaction, recovery,
};
use crate::{Identity, Reserve, fsops};
use paxos::{Ballot, Record, Recovered, Slot, Value};
use placement::ShardId;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

/// The most bytes in a frame, however large the segment: this bounds how much memory one turn may take.
const MAX_FRAME: usize = 16 << 20;
/// The unit in which file systems read and write.
const PAGE: usize = 4 << 10;

/// The log in segment files; [`crate::log`] describes their format.
///
/// # Invariants
///
/// * `buffer` begins at `synced`, which is the end of what is on disk in the active segment; nothing is ever written
///   before it.
/// * A segment is written to only when the one before it is sealed and synced.
/// * The last part of a segment is kept free for [`Log::compact`], so that a log that has met a full disk can still
///   give space back.
pub struct FileLog {
    options: LogOptions,
    segments: Segments,
    index: Index,
    synced: u32,
    buffer: Vec<u8>,
    poisoned: Option<String>,
    stats: LogStats,
}

impl FileLog {
    /// Creates an empty log in `dir`, which must exist and hold no log yet.
    pub fn create(dir: &Path, identity: Identity, options: LogOptions) -> Result<Self, LogError> {
        Self::create_on(Arc::new(RealDisk), dir, identity, options)
    }

    /// Opens the log in `dir`. `known` says how far each shard is checkpointed. Returns what follows the checkpoints,
    /// for every shard that is in either store. The disk is changed only if everything was read successfully.
    pub fn open(
        dir: &Path,
        identity: Identity,
        options: LogOptions,
        known: &Checkpointed,
    ) -> Result<(Self, BTreeMap<ShardId, Recovered>), LogError> {
        recovery::open(Arc::new(RealDisk), dir, identity, options, known)
    }

    /// Sets the reserve that is given up when the disk is full.
    #[must_use]
    pub fn with_reserve(mut self, reserve: Reserve) -> Self {
        self.segments.set_reserve(reserve);
        self
    }

    /// What the log holds of [`Checkpointed::merged`].
    pub fn merged(&self, known: &Checkpointed) -> MergedLogs {
        known.remainders(|shard, slot| self.index.holds(shard, slot))
    }

    pub(super) fn create_on(
        disk: Arc<dyn Disk>,
        dir: &Path,
        identity: Identity,
        options: LogOptions,
    ) -> Result<Self, LogError> {
        let bytes = options.segment_bytes.clamp(4 << 10, 1 << 30);
        let options = LogOptions { segment_bytes: bytes, ..options };
        let first = segment::create(&*disk, dir, 1, bytes, identity)?;
        let segments = Segments::new(disk, dir, identity, bytes, first);
        Ok(Self::new(options, segments, Index::default(), segment::BEGIN))
    }

    /// Resumes a log whose active segment ends at `end`.
    pub(super) fn resume(options: LogOptions, segments: Segments, index: Index, end: usize) -> Result<Self, LogError> {
        let mut log = Self::new(options, segments, index, u32::try_from(end).expect("within a segment"));
        // This empty frame records everything before it as synced, so that a flipped bit there counts as corruption, not as a torn tail.
        if end + 2 * frame::size(0) <= log.segments.active().capacity as usize {
            log.push_frame(0, true, |_, _| Vec::new())?;
            match log.flush() {
                // The frame stays buffered until the next write.
                Err(error) if error.is_full() => {}
                done => done?,
            }
        }
        log.stats = LogStats::default();
        Ok(log)
    }

    fn new(options: LogOptions, segments: Segments, index: Index, synced: u32) -> Self {
        let (buffer, poisoned, stats) = (Vec::new(), None, LogStats::default());
        Self { options, segments, index, synced, buffer, poisoned, stats }
    }

    pub(super) fn check(&self) -> Result<(), LogError> {
        let poisoned = |why: &String| LogError::Poisoned { dir: self.segments.dir().to_owned(), why: why.clone() };
        self.poisoned.as_ref().map_or(Ok(()), |why| Err(poisoned(why)))
    }

    pub(super) fn segments(&self) -> &Segments {
        &self.segments
    }

    pub(super) fn index(&self) -> &Index {
        &self.index
    }

    /// The offset in the active segment where the next frame begins.
    fn end(&self) -> usize {
        self.synced as usize + self.buffer.len()
    }

    /// Bytes at the end of a segment that only compaction may use.
    fn reserve(capacity: u32) -> usize {
        capacity as usize / 32
    }

    /// The largest frame that fits into any segment.
    pub(super) fn max_frame(&self) -> usize {
        let bytes = self.options.segment_bytes;
        (bytes as usize - segment::HEADER - Self::reserve(bytes) - frame::size(0)).min(MAX_FRAME)
    }

    /// Makes room for a frame of at most `bytes`, by moving on to the next segment if the active one has too little
    /// left.
    fn make_room(&mut self, bytes: usize, for_compaction: bool) -> Result<(), LogError> {
        let capacity = self.segments.active().capacity;
        let kept = if for_compaction { 0 } else { Self::reserve(capacity) };
        if self.end() + bytes + frame::size(0) + kept > capacity as usize {
            self.roll()?;
        }
        Ok(())
    }

    /// How many bytes of the active segment are left.
    pub(super) fn left(&self) -> usize {
        (self.segments.active().capacity as usize).saturating_sub(self.end())
    }

    /// Adds one frame. `fill` appends at most `bytes` to the buffer; it gets the buffer, and the offset in the segment
    /// at which the buffer begins.
    pub(super) fn push_frame(
        &mut self,
        bytes: usize,
        for_compaction: bool,
        fill: impl FnOnce(&mut Vec<u8>, u32) -> Vec<IndexEntry>,
    ) -> Result<(), LogError> {
        self.make_room(frame::size(bytes), for_compaction)?;
        let (context, offset) = (self.segments.context(), self.end());
        debug_assert!(offset.is_multiple_of(frame::ALIGN), "recovery would not find a frame at offset {offset}");
        let start = frame::start(&mut self.buffer);
        let entry = fill(&mut self.buffer, self.synced);
        frame::finish(&mut self.buffer, start, false, offset, self.synced, context);
        debug_assert!(self.buffer.len() - start <= frame::size(bytes), "a frame is no longer than announced");
        for entry in entry {
            self.index.record(&entry, context.segment);
        }
        Ok(())
    }

    /// Moves on to the next segment, after sealing and syncing the active one. If there is no space for that, nothing has
    /// changed.
    fn roll(&mut self) -> Result<(), LogError> {
        let next = self.segments.next()?;
        let (context, offset) = (self.segments.context(), self.end());
        let start = frame::start(&mut self.buffer);
        frame::finish(&mut self.buffer, start, true, offset, self.synced, context);
        if let Err(error) = self.flush() {
            // If the disk is merely full, other frames may take the seal's place. Should the seal have reached the disk
            // nevertheless, it does no harm: the next segment is there, and empty.
            self.buffer.truncate(start);
            self.segments.put_back(next);
            return Err(error);
        }
        debug_assert!(self.buffer.is_empty(), "a segment is sealed and synced before the next is written");
        self.segments.activate(next);
        self.synced = segment::BEGIN;
        Ok(())
    }

    /// Drops the segments up to `through`; returns how many there were, and their bytes.
    pub(super) fn drop_through(&mut self, through: u32) -> Result<(u64, u64), LogError> {
        self.index.drop_through(through);
        self.segments.drop_through(through)
    }

    /// Writes the buffer and syncs. A failure poisons the log, unless the disk is merely full: then the buffer stays as
    /// it is, to be written later.
    pub(super) fn flush(&mut self) -> Result<(), LogError> {
        debug_assert!(self.poisoned.is_none(), "a sync after a failed one could vouch for bytes that were dropped");

        // Only whole pages are written: to write a part of a page that is not cached, the kernel would first have to
        // read the page.
        let len = self.buffer.len();
        let end = (self.synced as usize + len).next_multiple_of(PAGE).min(self.segments.active().capacity as usize);
        self.buffer.resize(end - self.synced as usize, 0);
        let segment = self.segments.active();
        let write = || segment.file.write_at(&self.buffer, u64::from(self.synced));
        // Copy-on-write file systems (btrfs, ZFS) need space for this write too. A partial write was not acknowledged, and the next attempt
        // rewrites all of it. If only the sync reports a full disk, the log is poisoned: the kernel may have dropped the bytes and marked
        // them clean.
        let written = match write() {
            Err(error) if fsops::is_full(&error) && self.segments.release_space() => write(),
            done => done,
        };
        if written.as_ref().is_err_and(fsops::is_full) {
            let error = LogError::Full { path: segment.path.clone(), bytes: len as u64 };
            self.buffer.truncate(len);
            return Err(error);
        }
        if let Err(source) = written.and_then(|()| segment.file.sync()) {
            let path = segment.path.clone();
            self.poisoned = Some(format!("{}: {source}", path.display()));
            return Err(LogError::Io { doing: "write and sync", path, source });
        }
        self.stats.syncs += 1;
        self.stats.written_bytes += len as u64;
        self.synced += u32::try_from(len).expect("within a segment");
        self.buffer.clear();
        Ok(())
    }

    /// Reads the bytes of one record and checks them.
    pub(super) fn fetch(
        &self,
        shard: ShardId,
        slot: Slot,
        location: RecordLocation,
        out: &mut Vec<u8>,
    ) -> Result<(), LogError> {
        let path = || segment::path_of(self.segments.dir(), location.segment);
        out.resize(location.len as usize, 0);
        if location.segment == self.segments.active().number && location.offset >= self.synced {
            let at = (location.offset - self.synced) as usize;
            out.copy_from_slice(&self.buffer[at..at + location.len as usize]);
        } else {
            let failed = |source| LogError::Io { doing: "read", path: path(), source };
            self.segments.read_at(location.segment, out, u64::from(location.offset)).map_err(failed)?;
        }
        let ours = record::verify(out)
            && record::decode(out).is_some_and(|found| {
                let at = match found.content {
                    Content::Accept { slot, .. } | Content::Learn { slot, .. } => Some(slot),
                    Content::Promise(_) | Content::Retire | Content::Keep { .. } | Content::Dropped { .. } => None,
                };
                found.shard == shard && at == Some(slot)
            });
        if !ours {
            let what = "a record is not as it was written";
            return Err(LogError::Damaged { file: path(), offset: u64::from(location.offset), what });
        }
        Ok(())
    }
}

impl Log for FileLog {
    fn append(&mut self, records: &[LogRecord]) -> Result<(), LogError> {
        self.check()?;
        let max = self.max_frame() - frame::HEADER - frame::ALIGN;
        if let Some(large) = records.iter().find(|record| record::bound(&record.record) > max) {
            return Err(LogError::TooLarge { shard: large.shard, bytes: record::bound(&large.record), max });
        }
        let mut rest = records;
        loop {
            let mut bytes = 0;
            let fits = |record: &&LogRecord| {
                bytes += record::bound(&record.record);
                bytes <= max
            };
            let (turn, after) = rest.split_at(rest.iter().take_while(fits).count());
            rest = after;
            let bytes = turn.iter().map(|record| record::bound(&record.record)).sum();
            self.push_frame(bytes, false, |buffer, begin| encode_turn(buffer, begin, turn))?;
            self.stats.records += turn.len() as u64;
            if rest.is_empty() {
                return Ok(());
            }
        }
    }

    fn sync(&mut self) -> Result<(), LogError> {
        self.check()?;
        if self.buffer.is_empty() {
            return Ok(());
        }
        self.flush()?;

        // Filling a segment with zeros is slow, so the next one is prepared long before an append needs it.
        if self.end() >= self.segments.active().capacity as usize / 2 {
            self.segments.prepare_next();
        }
        Ok(())
    }

    fn read(&mut self, shard: ShardId, from: Slot, max_bytes: usize) -> Result<Vec<Value>, LogError> {
        self.check()?;
        let Some(slots) = self.index.slots(shard) else { return Ok(Vec::new()) };
        let (mut values, mut bytes, mut slot, mut record) = (Vec::new(), 0, from, Vec::new());
        while bytes < max_bytes || values.is_empty() {
            let Some(location) = slots.get(slot) else { break };
            self.fetch(shard, slot, location, &mut record)?;
            let found = record::decode(&record).expect("checked by fetch");
            let (Content::Accept { value, .. } | Content::Learn { value, .. }) = found.content else { break };
            let len = value.bytes().len();
            if !values.is_empty() && bytes + len > max_bytes {
                break;
            }
            bytes += len;
            values.push(value.value());
            slot = slot.next();
        }
        Ok(values)
    }

    fn release(&mut self, shard: ShardId, through: Slot) {
        self.index.release(shard, through);
    }

    fn compact(&mut self, keep: u64) -> Result<Compaction, LogError> {
        self.check()?;
        self.segments.remove_retired_if_low()?;
        // Flush the buffer first, or each attempt on a full disk would grow it.
        if !self.buffer.is_empty() {
            self.flush()?;
        }
        compaction::compact(self, keep, self.options.rewrite_bytes)
    }

    fn laggards(&self) -> Vec<Laggard> {
        compaction::laggards(self)
    }

    fn stats(&self) -> LogStats {
        let sealed: u64 = self.segments.sealed().map(|segment| u64::from(segment.capacity)).sum();
        LogStats {
            segments: self.segments.sealed().count() as u64 + 1,
            bytes: sealed + u64::from(self.segments.active().capacity),
            spare_bytes: self.segments.retired_bytes(),
            reached: u64::from(self.segments.active().number) << 32 | u64::from(self.synced),
            ..self.stats
        }
    }
}

fn encode_turn(buffer: &mut Vec<u8>, begin: u32, turn: &[LogRecord]) -> Vec<IndexEntry> {
    let encode = |each: &LogRecord| {
        let at = u32::try_from(buffer.len()).expect("within a segment") + begin;
        let len = u32::try_from(record::encode(buffer, each)).expect("within a segment");
        let nothing =
            IndexEntry { shard: each.shard, retires: false, ballot: Ballot::ZERO, chosen: Slot::ZERO, slot: None };
        match each.record {
            Record::Promise { ballot } => IndexEntry { ballot, ..nothing },
            Record::Retire => IndexEntry { retires: true, ..nothing },
            Record::Accept { slot, ballot, chosen, .. } => {
                IndexEntry { ballot, chosen, slot: Some((slot, at, len)), ..nothing }
            }
            Record::Learn { slot, .. } => IndexEntry { chosen: slot, slot: Some((slot, at, len)), ..nothing },
        }
    };
    turn.iter().map(encode).collect()
}
