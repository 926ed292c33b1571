//! Log recovery: reads every frame, distinguishes a torn tail from corruption, and builds the index.

use super::file::FileLog;
use super::frame::{self, Context, Damage, Ending, Extent};
use super::index::{self, Index, IndexEntry};
use super::record::{self, Content, Payload};
use super::segment::RealDisk;
use super::segment::{self, ClosedSegment, Disk, Segment};
use super::segments::Segments;
use super::{Checkpointed, LogContents, LogError, LogOptions};
use crate::Identity;
use paxos::{Ballot, Record, Recovered, Slot, Value};
use placement::ShardId;
use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(super) fn open(
    disk: Arc<dyn Disk>,
    dir: &Path,
    identity: Identity,
    options: LogOptions,
    known: &Checkpointed,
) -> Result<(FileLog, BTreeMap<ShardId, Recovered>), LogError> {
    let (Listing { numbers, leftovers }, found) = scan_log(&*disk, dir, identity, known, &mut |_, _| {})?;
    let (dropped, recovered) = (found.dropped, found.recovered);

    // Everything has been read and is intact; only from here on is the disk changed.
    let failed = |path: &Path| {
        let path = path.to_owned();
        move |source| LogError::Io { doing: "tidy up", path, source }
    };
    if let Some(Tail { segment, bytes }) = found.tail {
        let sealed = found.sealed.get(&segment).map(|sealed| sealed.open(&*disk).map_err(failed(&sealed.path)));
        let sealed = sealed.transpose()?;
        let segment = sealed.as_ref().unwrap_or(&found.last);
        rewrite_tail(segment, bytes).map_err(failed(&segment.path))?;
    }
    // A killed process's renames and removals may not be durable yet. Sync them first, because the log continues in these files and
    // removals must become durable in order.
    disk.sync_dir(dir).map_err(failed(dir))?;
    let outdated = numbers.iter().filter(|number| **number <= dropped).map(|number| segment::path_of(dir, *number));
    for path in outdated.chain(leftovers) {
        disk.remove(&path).map_err(failed(&path))?;
        disk.sync_dir(dir).map_err(failed(dir))?;
    }
    let (last, end) = (found.last, found.end);
    if let Some(until) = found.torn_until {
        let zeros = vec![0; until - end];
        last.file.write_at(&zeros, end as u64).map_err(failed(&last.path))?;
    }
    last.file.sync().map_err(failed(&last.path))?;
    // The scan has cached the zeros in large folios, and ext4 visits every block of a folio for each small write and sync.
    std::iter::once(&last).chain(&found.spare).for_each(|segment| segment.file.uncache());

    let options = LogOptions { segment_bytes: options.segment_bytes.clamp(4 << 10, 1 << 30), ..options };
    let segments =
        Segments::new(disk, dir, identity, options.segment_bytes, last).with_found(found.sealed, found.spare);
    Ok((FileLog::resume(options, segments, found.index, end)?, recovered))
}

/// Rewrites and syncs the log's tail, which may exist only in the page cache. A sync alone is not enough: a failed sync may have left the
/// pages readable and marked clean ("Can Applications Recover from fsync Failures?", Rebello et al., USENIX ATC 2020).
fn rewrite_tail(segment: &Segment, tail: Range<usize>) -> io::Result<()> {
    let mut bytes = vec![0; tail.len()];
    segment.file.read_at(&mut bytes, tail.start as u64)?;
    segment.file.write_at(&bytes, tail.start as u64)?;
    segment.file.sync()
}

/// Reads the log in `dir` of a node that is not running, as recovery would, but changes nothing. `progress` gets how
/// many segments have been read and how many there are.
pub fn read(
    dir: &Path,
    identity: Identity,
    known: &Checkpointed,
    mut progress: impl FnMut(u64, u64),
) -> Result<(LogContents, BTreeMap<ShardId, Recovered>), LogError> {
    let (_, found) = scan_log(&RealDisk, dir, identity, known, &mut progress)?;
    let segments = found.sealed.len() as u64 + 1;
    let contents = LogContents { segments, torn: found.torn_until.is_some(), ..found.contents };
    Ok((contents, found.recovered))
}

/// Reads everything in the files, and checks that it fits together.
fn scan_log(
    disk: &dyn Disk,
    dir: &Path,
    identity: Identity,
    known: &Checkpointed,
    progress: &mut dyn FnMut(u64, u64),
) -> Result<(Listing, Found), LogError> {
    let listing = list(dir)?;
    let (numbers, applied) = (&listing.numbers, &known.applied);
    let mut found = read_from(disk, dir, identity, numbers, applied, progress)?;
    let dropped = found.dropped;
    let first = numbers.first().copied().unwrap_or(1);
    if first > dropped + 1 {
        return Err(LogError::Missing { file: segment::path_of(dir, dropped + 1) });
    }
    if first <= dropped {
        // A removal was interrupted. The segments that were being removed must not be indexed.
        let kept: Vec<u32> = numbers.iter().copied().filter(|number| *number > dropped).collect();
        found = read_from(disk, dir, identity, &kept, applied, progress)?;
    }
    for (shard, slot) in applied {
        found.recovered.entry(*shard).or_insert_with(|| index::starting_at(*slot));
    }
    for shard in &known.left {
        found.recovered.remove(shard);
        if known.remainder(*shard, |slot| found.index.holds(*shard, slot)).is_none() {
            found.index.retire(*shard);
        }
    }
    for (shard, recovered) in &mut found.recovered {
        let base = known.bases.get(shard).copied().unwrap_or_default();
        let slots = found.index.slots(*shard);
        let is_held = |slot| slots.is_some_and(|slots| slots.get(slot).is_some());
        recovered.first = index::first_held(recovered.applied, base, is_held);
        index::check_no_gap(dir, *shard, recovered)?;
    }
    Ok((listing, found))
}

struct Listing {
    /// The numbers of the segments, ascending.
    numbers: Vec<u32>,
    /// Files that were going to become segments.
    leftovers: Vec<PathBuf>,
}

fn list(dir: &Path) -> Result<Listing, LogError> {
    let failed = |source| LogError::Io { doing: "list", path: dir.to_owned(), source };
    let mut listing = Listing { numbers: Vec::new(), leftovers: Vec::new() };
    for entry in dir.read_dir().map_err(failed)? {
        let path = entry.map_err(failed)?.path();
        if let Some(number) = segment::number_of(&path) {
            listing.numbers.push(number);
        } else if segment::is_temporary(&path) {
            listing.leftovers.push(path);
        }
    }
    listing.numbers.sort_unstable();
    Ok(listing)
}

/// What the segments hold.
struct Found {
    recovered: BTreeMap<ShardId, Recovered>,
    index: Index,
    /// Segments up to this one may be missing.
    dropped: u32,
    /// Counts of what was read.
    contents: LogContents,
    /// The sealed segments.
    sealed: BTreeMap<u32, ClosedSegment>,
    /// The segment being written.
    last: Segment,
    /// The offset of its next frame.
    end: usize,
    /// If its tail is torn: the offset up to which it must be overwritten with zeros.
    torn_until: Option<usize>,
    /// The last bytes written, which no later frame records as synced.
    tail: Option<Tail>,
    /// The preallocated segment.
    spare: Option<Segment>,
}

/// A part of a segment.
struct Tail {
    segment: u32,
    bytes: Range<usize>,
}

fn read_from(
    disk: &dyn Disk,
    dir: &Path,
    identity: Identity,
    numbers: &[u32],
    applied: &BTreeMap<ShardId, Slot>,
    progress: &mut dyn FnMut(u64, u64),
) -> Result<Found, LogError> {
    let mut reader = Reader {
        applied,
        recovered: BTreeMap::new(),
        index: Index::default(),
        dropped: 0,
        contents: LogContents::default(),
    };
    let (mut sealed, mut bytes, mut tail) = (BTreeMap::new(), Vec::new(), None);
    let mut expected = numbers.first().copied().unwrap_or(1);
    for (index, &number) in numbers.iter().enumerate() {
        if number != expected {
            break;
        }
        expected += 1;
        progress(index as u64, numbers.len() as u64);
        let segment = segment::open(disk, dir, number, identity)?;
        let damaged = |damage: Damage| LogError::Damaged {
            file: segment::path_of(dir, number),
            offset: damage.offset as u64,
            what: damage.what,
        };
        read_whole(&segment, &mut bytes)?;
        let context = Context { incarnation: identity.incarnation, segment: number };
        let extent = frame::scan(&bytes, segment::HEADER, context, |at, records| reader.frame(number, at, records));
        let Extent { synced, end, ending } = extent.map_err(damaged)?;
        if synced < end {
            tail = Some(Tail { segment: number, bytes: synced..end });
        }
        let torn_until = match ending {
            Ending::Sealed => {
                sealed.insert(number, segment.close());
                continue;
            }
            Ending::Clean => None,
            Ending::Torn(until) => Some(until),
        };
        let spare = spare(disk, dir, identity, &numbers[index + 1..], &mut bytes)?;
        let (Ok(spare), true) = (spare, numbers.get(index + 1).is_none_or(|next| *next == expected)) else {
            let what = "the segment ends here without its seal, yet a later one is in use";
            return Err(damaged(Damage { offset: end, what }));
        };
        let Reader { recovered, index, dropped, contents, .. } = reader;
        return Ok(Found { recovered, index, dropped, contents, sealed, last: segment, end, torn_until, tail, spare });
    }
    Err(LogError::Missing { file: segment::path_of(dir, expected) })
}

/// Says that later segments are in use.
struct InUse;

/// Opens the preallocated segment. At most one segment may follow the active one, and it must be unused.
fn spare(
    disk: &dyn Disk,
    dir: &Path,
    identity: Identity,
    later: &[u32],
    bytes: &mut Vec<u8>,
) -> Result<Result<Option<Segment>, InUse>, LogError> {
    let number = match later {
        [] => return Ok(Ok(None)),
        [number] => *number,
        _ => return Ok(Err(InUse)),
    };
    let segment = segment::open(disk, dir, number, identity)?;
    read_whole(&segment, bytes)?;
    let context = Context { incarnation: identity.incarnation, segment: number };
    let extent = frame::scan(bytes, segment::HEADER, context, |_, _| Ok(()));
    let unused = extent.is_ok_and(|extent| extent.end == segment::HEADER && extent.ending == Ending::Clean);
    Ok(if unused { Ok(Some(segment)) } else { Err(InUse) })
}

fn read_whole(segment: &Segment, bytes: &mut Vec<u8>) -> Result<(), LogError> {
    // Unlike `resize`, this takes zeroed pages from the allocator and does not write them.
    if bytes.len() != segment.capacity as usize {
        *bytes = vec![0; segment.capacity as usize];
    }
    let failed = |source| LogError::Io { doing: "read", path: segment.path.clone(), source };
    segment.file.read_at(bytes, 0).map_err(failed)
}

/// Whether a log can have written this record into `segment`.
fn is_in_range(content: Content<'_>, segment: u32) -> bool {
    /// No log gets this far, and the index can add to such a slot without overflow.
    const MAX_SLOT: Slot = Slot(u64::MAX / 2);
    match content {
        Content::Accept { slot, .. } | Content::Learn { slot, .. } => slot <= MAX_SLOT,
        // The record must outlive the segments that it drops.
        Content::Dropped { through } => through < segment,
        Content::Promise(_) | Content::Keep { .. } | Content::Retire => true,
    }
}

/// Folds records into the shards' states, and remembers where they are.
struct Reader<'a> {
    applied: &'a BTreeMap<ShardId, Slot>,
    recovered: BTreeMap<ShardId, Recovered>,
    index: Index,
    dropped: u32,
    contents: LogContents,
}

impl Reader<'_> {
    fn frame(&mut self, segment: u32, mut at: usize, mut records: &[u8]) -> Result<(), Damage> {
        self.contents.frames += 1;
        while !records.is_empty() {
            let Some(found) = record::decode(records) else {
                return Err(Damage { offset: at, what: "a valid frame holds a record of an unknown kind" });
            };
            if !is_in_range(found.content, segment) {
                return Err(Damage { offset: at, what: "a valid frame holds a record with an impossible number" });
            }
            let within = |bytes: usize| u32::try_from(bytes).expect("within a segment");
            self.contents.records += 1;
            self.record(segment, found.shard, found.content, (within(at), within(found.len)));
            at += found.len;
            records = &records[found.len..];
        }
        Ok(())
    }

    fn record(&mut self, segment: u32, shard: ShardId, content: Content<'_>, (offset, len): (u32, u32)) {
        if let Content::Dropped { through } = content {
            self.dropped = self.dropped.max(through);
            return;
        }
        let applied = self.applied;
        let recovered = self
            .recovered
            .entry(shard)
            .or_insert_with(|| index::starting_at(applied.get(&shard).copied().unwrap_or_default()));
        // Values that are in the checkpoint are not kept, so they need not be copied either.
        let owned = |slot: Slot, value: Payload<'_>| if slot > recovered.applied { value.value() } else { Value::Noop };
        let (ballot, chosen, slot) = match content {
            Content::Promise(ballot) => {
                Record::Promise { ballot }.fold_into(recovered);
                (ballot, Slot::ZERO, None)
            }
            Content::Accept { slot, ballot, chosen, value } => {
                let value = owned(slot, value);
                Record::Accept { slot, ballot, value, chosen }.fold_into(recovered);
                (ballot, chosen, Some(slot))
            }
            Content::Learn { slot, value } => {
                let value = owned(slot, value);
                Record::Learn { slot, value }.fold_into(recovered);
                (Ballot::ZERO, slot, Some(slot))
            }
            Content::Keep { ballot, chosen } => {
                Record::Promise { ballot }.fold_into(recovered);
                recovered.chosen = recovered.chosen.max(chosen);
                (ballot, chosen, None)
            }
            Content::Retire => {
                Record::Retire.fold_into(recovered);
                self.index.retire(shard);
                return;
            }
            Content::Dropped { .. } => return,
        };
        let slot = slot.map(|slot| (slot, offset, len));
        self.index.record(&IndexEntry { shard, retires: false, ballot, chosen, slot }, segment);
    }
}
