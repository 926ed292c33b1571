//! One segment file: its name, header, creation and recycling. The [`Disk`] trait lets tests inject faults.

use super::LogError;
use crate::{Identity, fsops};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::{fs, io};
use xxhash_rust::xxh3::xxh3_64;

/// The format that this program writes and reads.
pub(super) const VERSION: u32 = 1;
/// Bytes before the first frame.
pub(super) const HEADER: usize = 64;
/// The same as [`HEADER`], as an offset.
pub(super) const BEGIN: u32 = 64;

const _: () = assert!(BEGIN as usize == HEADER && HEADER.is_multiple_of(super::frame::ALIGN));

const MAGIC: &[u8; 8] = b"icefarm\0";
const CHECKED: usize = 16 + Identity::BYTES;

/// An open file of the log.
pub(super) trait SegmentFile: Send + Sync {
    /// Allocates `bytes` of disk space.
    fn reserve(&self, bytes: u64) -> io::Result<()>;
    /// Writes all of `bytes`.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
    /// Reads exactly as many bytes as fit into `bytes`.
    fn read_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<()>;
    /// Makes what was written durable.
    fn sync(&self) -> io::Result<()>;
    /// Advises that the synced bytes need not stay in the page cache.
    fn uncache(&self) {}
    /// Size of the file in bytes.
    fn len(&self) -> io::Result<u64>;
}

/// The disk that holds the log's directory.
pub(super) trait Disk: Send + Sync {
    /// Creates an empty file, replacing an existing one.
    fn create(&self, path: &Path) -> io::Result<Box<dyn SegmentFile>>;
    /// Opens an existing file.
    fn open(&self, path: &Path) -> io::Result<Box<dyn SegmentFile>>;
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    fn remove(&self, path: &Path) -> io::Result<()>;
    /// Makes changes to a directory's entries durable.
    fn sync_dir(&self, dir: &Path) -> io::Result<()>;
    /// Whether segments may be preallocated on a separate thread.
    fn in_background(&self) -> bool;
}

/// The real disk.
#[derive(Debug)]
pub(super) struct RealDisk;

impl Disk for RealDisk {
    fn create(&self, path: &Path) -> io::Result<Box<dyn SegmentFile>> {
        let file = fs::OpenOptions::new().read(true).write(true).create(true).truncate(true).open(path)?;
        Ok(Box::new(RealFile(file)))
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn SegmentFile>> {
        let file = match fs::OpenOptions::new().read(true).write(true).open(path) {
            // A read-only file system can still be inspected.
            Err(error) if error.kind() == io::ErrorKind::ReadOnlyFilesystem => fs::File::open(path),
            opened => opened,
        };
        Ok(Box::new(RealFile(file?)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        fsops::sync_dir(dir)
    }

    fn in_background(&self) -> bool {
        true
    }
}

struct RealFile(fs::File);

impl SegmentFile for RealFile {
    fn reserve(&self, bytes: u64) -> io::Result<()> {
        match rustix::fs::fallocate(&self.0, rustix::fs::FallocateFlags::empty(), 0, bytes) {
            // Some file systems cannot allocate; there, the zeros that are written next take up the space.
            Ok(()) | Err(rustix::io::Errno::OPNOTSUPP | rustix::io::Errno::NOSYS) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.0.write_all_at(bytes, offset)
    }

    fn read_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<()> {
        self.0.read_exact_at(bytes, offset)
    }

    fn sync(&self) -> io::Result<()> {
        self.0.sync_data()
    }

    fn uncache(&self) {
        // It is only advice.
        let _ = rustix::fs::fadvise(&self.0, 0, None, rustix::fs::Advice::DontNeed);
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }
}

/// An open segment.
pub(super) struct Segment {
    pub number: u32,
    pub path: PathBuf,
    pub file: Box<dyn SegmentFile>,
    /// Size of the file in bytes.
    pub capacity: u32,
}

impl Segment {
    /// Closes the file, which must be synced.
    pub fn close(self) -> ClosedSegment {
        ClosedSegment { number: self.number, path: self.path, capacity: self.capacity }
    }
}

/// A segment that holds no file descriptor: a log may have more segments than the process may open files.
pub(super) struct ClosedSegment {
    pub number: u32,
    pub path: PathBuf,
    /// Size of the file in bytes.
    pub capacity: u32,
}

impl ClosedSegment {
    /// Opens the file again. Its header was checked when the log was opened.
    pub fn open(&self, disk: &dyn Disk) -> io::Result<Segment> {
        let file = disk.open(&self.path)?;
        Ok(Segment { number: self.number, path: self.path.clone(), file, capacity: self.capacity })
    }
}

/// The path of a segment.
pub(super) fn path_of(dir: &Path, number: u32) -> PathBuf {
    dir.join(format!("{number:010}.seg"))
}

/// The number of the segment at `path`; `None` if it is not a segment.
pub(super) fn number_of(path: &Path) -> Option<u32> {
    let stem = path.file_name()?.to_str()?.strip_suffix(".seg")?;
    stem.parse().ok().filter(|number| *number > 0 && stem.len() == 10)
}

/// The error for a failed file operation: [`LogError::Full`] if the disk is full.
pub(super) fn io_error(doing: &'static str, path: &Path, bytes: u64, source: io::Error) -> LogError {
    if fsops::is_full(&source) {
        return LogError::Full { path: path.to_owned(), bytes };
    }
    LogError::Io { doing, path: path.to_owned(), source }
}

/// Creates a segment. It is prepared under a temporary name, with every byte written and synced. So a file with a
/// segment's name is always complete, and writing into it later changes no metadata.
pub(super) fn create(
    disk: &dyn Disk,
    dir: &Path,
    number: u32,
    bytes: u32,
    identity: Identity,
) -> Result<Segment, LogError> {
    // The file is synced piece by piece, so that a sync of the log meanwhile waits for at most one piece.
    const ZEROS: &[u8] = &[0; 1 << 20];
    let (path, temporary) = (path_of(dir, number), dir.join("next.tmp"));
    let made = || {
        let file = disk.create(&temporary)?;
        file.reserve(u64::from(bytes))?;
        let mut at = 0;
        while at < bytes {
            let count = ZEROS.len().min((bytes - at) as usize);
            file.write_at(&ZEROS[..count], u64::from(at))?;
            file.sync()?;
            // Nothing reads the zeros, and the next piece can reuse their memory.
            file.uncache();
            at += u32::try_from(count).expect("a part of a segment");
        }
        file.write_at(&header(number, identity), 0)?;
        file.sync()?;
        disk.rename(&temporary, &path)?;
        disk.sync_dir(dir)?;
        Ok(file)
    };
    match made() {
        Ok(file) => Ok(Segment { number, path, file, capacity: bytes }),
        Err(error) => {
            // This frees what little space the file took. If it fails, the leftover is removed when the log is opened.
            let _ = disk.remove(&temporary);
            Err(io_error("make the log segment", &path, u64::from(bytes), error))
        }
    }
}

/// Where a dropped segment waits to be reused. (Files with such a name are removed when the log is opened.)
fn retired_path(dir: &Path, number: u32) -> PathBuf {
    dir.join(format!("{number:010}.tmp"))
}

/// Whether `path` is a segment that was being created or deleted. Other programs may have temporary files in the same folder.
pub(super) fn is_temporary(path: &Path) -> bool {
    let stem = path.file_name().and_then(|name| name.to_str()?.strip_suffix(".tmp"));
    stem.is_some_and(|stem| stem == "next" || stem.parse::<u32>().is_ok())
}

/// Drops a segment but keeps its file for reuse: bytes that are already on disk need not be filled with zeros again.
pub(super) fn retire(disk: &dyn Disk, dir: &Path, segment: &ClosedSegment) -> io::Result<ClosedSegment> {
    let path = retired_path(dir, segment.number);
    disk.rename(&segment.path, &path)?;
    disk.sync_dir(dir)?;
    Ok(ClosedSegment { path, ..*segment })
}

/// Makes a new segment out of a retired one. Its old frames stay where they are and do not count: they carry another
/// segment's number, and their checksums are seeded with it.
pub(super) fn recycle(
    disk: &dyn Disk,
    dir: &Path,
    number: u32,
    retired: &ClosedSegment,
    identity: Identity,
) -> Result<Segment, LogError> {
    let path = path_of(dir, number);
    let made = || {
        let file = disk.open(&retired.path)?;
        file.write_at(&header(number, identity), 0)?;
        file.sync()?;
        disk.rename(&retired.path, &path)?;
        disk.sync_dir(dir)?;
        Ok(file)
    };
    let file = made().map_err(|error| io_error("make the log segment", &path, u64::from(retired.capacity), error))?;
    Ok(Segment { number, path, file, capacity: retired.capacity })
}

fn header(number: u32, identity: Identity) -> [u8; HEADER] {
    let mut header = [0; HEADER];
    header[..8].copy_from_slice(MAGIC);
    header[8..12].copy_from_slice(&VERSION.to_le_bytes());
    header[12..16].copy_from_slice(&number.to_le_bytes());
    header[16..CHECKED].copy_from_slice(&identity.to_bytes());
    let checksum = xxh3_64(&header[..CHECKED]);
    header[CHECKED..CHECKED + 8].copy_from_slice(&checksum.to_le_bytes());
    header
}

/// Opens segment `number` and checks that it belongs to this node.
pub(super) fn open(disk: &dyn Disk, dir: &Path, number: u32, expected: Identity) -> Result<Segment, LogError> {
    let path = path_of(dir, number);
    let failed = |source| LogError::Io { doing: "open", path: path.clone(), source };
    let damaged = |offset, what| LogError::Damaged { file: path.clone(), offset, what };
    fsops::drop_page_cache(&path);
    let file = disk.open(&path).map_err(failed)?;
    let len = file.len().map_err(failed)?;
    let capacity = u32::try_from(len).map_err(|_| damaged(0, "the file is longer than any segment"))?;
    if len < HEADER as u64 {
        return Err(damaged(len, "the file ends within its header"));
    }
    let mut bytes = [0; HEADER];
    file.read_at(&mut bytes, 0).map_err(failed)?;
    let number_at = |at: usize| u32::from_le_bytes(bytes[at..at + 4].try_into().expect("4 bytes"));
    if &bytes[..8] != MAGIC {
        return Err(damaged(0, "not a log segment"));
    }
    if number_at(8) != VERSION {
        return Err(LogError::OtherVersion { file: path, found: number_at(8), expected: VERSION });
    }
    if bytes[CHECKED..CHECKED + 8] != xxh3_64(&bytes[..CHECKED]).to_le_bytes() {
        return Err(damaged(CHECKED as u64, "the header's checksum is wrong"));
    }
    if number_at(12) != number {
        return Err(damaged(12, "the header names another segment: the file was renamed"));
    }
    let found = Identity::from_bytes(bytes[16..CHECKED].try_into().expect("an identity's bytes"));
    if found != expected {
        return Err(LogError::OtherIdentity { file: path, found, expected });
    }
    Ok(Segment { number, path, file, capacity })
}
