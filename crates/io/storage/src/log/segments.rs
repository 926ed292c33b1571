//! The set of a log's segments: active, sealed, preallocated, and retired for reuse.
//!
//! At most three are open, however long the log is: the active one, the preallocated one, and the sealed one that was read last.

use super::LogError;
use super::frame::Context;
use super::segment::{self, ClosedSegment, Disk, Segment};
use crate::{Identity, Reserve};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;

/// How many dropped segments are kept for reuse: under load, a checkpoint can free several at once.
const MAX_RETIRED: usize = 4;

/// The segment files of one log.
pub(super) struct Segments {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    identity: Identity,
    /// Size of a new segment in bytes.
    bytes: u32,
    active: Segment,
    /// The segments before the active one, by number.
    sealed: BTreeMap<u32, ClosedSegment>,
    /// The sealed segment that was read last. Catch-up and compaction read many records of one segment in a row.
    reading: RefCell<Option<Segment>>,
    spare: Spare,
    /// Dropped segments, kept for reuse.
    retired: Vec<ClosedSegment>,
    reserve: Reserve,
}

/// The preallocated next segment.
enum Spare {
    None,
    Making(JoinHandle<Result<Segment, LogError>>),
    Ready(Segment),
}

impl Segments {
    /// The segments in `dir`, whose last one is `active`. New ones will have `bytes` bytes.
    pub fn new(disk: Arc<dyn Disk>, dir: &Path, identity: Identity, bytes: u32, active: Segment) -> Self {
        Self {
            disk,
            dir: dir.to_owned(),
            identity,
            bytes,
            active,
            sealed: BTreeMap::new(),
            reading: RefCell::new(None),
            spare: Spare::None,
            retired: Vec::new(),
            reserve: Reserve::default(),
        }
    }

    /// Adds the sealed segments and the preallocated one that recovery found. A preallocated segment of another size is discarded, because
    /// the largest frame must fit into every new segment.
    #[must_use]
    pub fn with_found(mut self, sealed: BTreeMap<u32, ClosedSegment>, spare: Option<Segment>) -> Self {
        self.sealed = sealed;
        self.spare = spare.filter(|spare| spare.capacity == self.bytes).map_or(Spare::None, Spare::Ready);
        self
    }

    /// Sets the reserve that is given up when the disk is full.
    pub fn set_reserve(&mut self, reserve: Reserve) {
        self.reserve = reserve;
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The segment being written.
    pub fn active(&self) -> &Segment {
        &self.active
    }

    /// What frames of the active segment must match.
    pub fn context(&self) -> Context {
        Context { incarnation: self.identity.incarnation, segment: self.active().number }
    }

    /// All segments in use but the active one, the oldest first.
    pub fn sealed(&self) -> impl Iterator<Item = &ClosedSegment> {
        self.sealed.values()
    }

    /// Fills `out` from the segment of this number, which must be in use.
    pub fn read_at(&self, number: u32, out: &mut [u8], offset: u64) -> io::Result<()> {
        if number == self.active.number {
            return self.active.file.read_at(out, offset);
        }
        let mut reading = self.reading.borrow_mut();
        let segment = match reading.take().filter(|open| open.number == number) {
            Some(open) => open,
            None => self.sealed.get(&number).expect("the index names segments that are there").open(&*self.disk)?,
        };
        reading.insert(segment).file.read_at(out, offset)
    }

    /// Bytes of the dropped segments that are kept for reuse.
    pub fn retired_bytes(&self) -> u64 {
        self.retired.iter().map(|segment| u64::from(segment.capacity)).sum()
    }

    /// The segment that will follow the active one. It counts as one of the log's once it is given to
    /// [`Segments::activate`].
    pub fn next(&mut self) -> Result<Segment, LogError> {
        let next = self.active().number + 1;
        let made = match std::mem::replace(&mut self.spare, Spare::None) {
            Spare::Ready(segment) => Some(segment),
            // If preallocation failed, the segment is created below: there may be space again.
            Spare::Making(thread) => thread.join().ok().and_then(Result::ok),
            Spare::None => None,
        };
        if let Some(segment) = made {
            return Ok(segment);
        }
        if let Some(retired) = self.retired.pop()
            && let Ok(segment) = segment::recycle(&*self.disk, &self.dir, next, &retired, self.identity)
        {
            return Ok(segment);
        }
        let make = || segment::create(&*self.disk, &self.dir, next, self.bytes, self.identity);
        match make() {
            Err(error) if error.is_full() && self.reserve.release_space() => make(),
            made => made,
        }
    }

    /// Returns `next` to the spare slot, because the active segment could not be sealed.
    pub fn put_back(&mut self, next: Segment) {
        self.spare = Spare::Ready(next);
    }

    /// Releases the reserve, so that a write can succeed on a full disk. Returns `false` if none was held.
    pub fn release_space(&self) -> bool {
        self.reserve.release_space()
    }

    /// Moves on to `next`.
    pub fn activate(&mut self, next: Segment) {
        let full = std::mem::replace(&mut self.active, next);
        self.sealed.insert(full.number, full.close());
    }

    /// Preallocates the next segment on a background thread.
    pub fn prepare_next(&mut self) {
        if !matches!(self.spare, Spare::None)
            || !self.disk.in_background()
            // Space released from the reserve must not go to preallocation.
            || !self.reserve.is_held()
        {
            return;
        }
        let (disk, dir, identity) = (Arc::clone(&self.disk), self.dir.clone(), self.identity);
        let (next, bytes) = (self.active().number + 1, self.bytes);
        let retired = self.retired.pop();
        let make = move || {
            let recycled = retired.map(|retired| segment::recycle(&*disk, &dir, next, &retired, identity));
            // (If recycling failed, a new file is created; if that fails too, there is no spare segment.)
            recycled.and_then(Result::ok).map_or_else(|| segment::create(&*disk, &dir, next, bytes, identity), Ok)
        };
        // If no thread can be started, the segment is made when it is needed.
        if let Ok(thread) = std::thread::Builder::new().name("log-segment".to_owned()).spawn(make) {
            self.spare = Spare::Making(thread);
        }
    }

    /// Drops the segments up to `through`, the oldest first. Each is retired for reuse or removed. Returns how many
    /// there were, and their bytes.
    pub fn drop_through(&mut self, through: u32) -> Result<(u64, u64), LogError> {
        let (mut count, mut bytes) = (0, 0);
        // A removed file keeps its disk space while it is open.
        self.reading.take();
        while let Some(oldest) = self.sealed.first_entry().filter(|oldest| *oldest.key() <= through) {
            let segment = oldest.remove();
            (count, bytes) = (count + 1, bytes + u64::from(segment.capacity));
            self.retire_or_remove(&segment)?;
        }
        Ok((count, bytes))
    }

    /// Retires a dropped segment for reuse, or removes it: only a few are kept, and only while there is enough space.
    fn retire_or_remove(&mut self, segment: &ClosedSegment) -> Result<(), LogError> {
        if self.retired.len() >= MAX_RETIRED || segment.capacity != self.bytes || !self.reserve.is_held() {
            return self.remove(segment);
        }
        let path = segment.path.clone();
        let retired = segment::retire(&*self.disk, &self.dir, segment);
        self.retired.push(retired.map_err(|source| LogError::Io { doing: "put aside", path, source })?);
        Ok(())
    }

    /// Whether there may be no space for another segment.
    pub fn is_low_on_space(&self) -> bool {
        !self.reserve.is_held()
    }

    /// Removes the segments that are kept for reuse if there is little space left: other files need it more.
    pub fn remove_retired_if_low(&mut self) -> Result<(), LogError> {
        if !self.reserve.is_held() {
            for retired in std::mem::take(&mut self.retired) {
                self.remove(&retired)?;
            }
        }
        Ok(())
    }

    fn remove(&self, segment: &ClosedSegment) -> Result<(), LogError> {
        let failed = |source| LogError::Io { doing: "remove", path: segment.path.clone(), source };
        self.disk.remove(&segment.path).and_then(|()| self.disk.sync_dir(&self.dir)).map_err(failed)
    }
}

impl Drop for Segments {
    /// Waits for a segment that is still being made, so that nothing writes into the directory afterwards.
    fn drop(&mut self) {
        if let Spare::Making(thread) = std::mem::replace(&mut self.spare, Spare::None) {
            let _ = thread.join();
        }
    }
}
