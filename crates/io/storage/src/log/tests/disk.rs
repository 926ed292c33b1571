//! A disk that fails when told to, reports every step taken on it, and forgets at a power loss what was not synced: the
//! bytes of files, and the names of files.

use crate::log::segment::{Disk, RealDisk, SegmentFile};
use crate::scratch::Scratch;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::{fs, io, mem};

#[derive(Clone, Default)]
pub(super) struct TestDisk(Arc<Mutex<Inner>>);

#[derive(Default)]
struct Inner {
    full: bool,
    /// Whether it also takes space to overwrite something.
    copies: bool,
    /// How many files were created.
    made: u64,
    /// No segment can be created as long as this file exists.
    ballast: Option<PathBuf>,
    /// How many more syncs succeed before one fails.
    fail_sync: Option<u32>,
    /// The files by name, as a process sees them.
    names: Names,
    /// The names that are on disk.
    durable: Names,
    /// What has changed since the directory was last synced.
    pending: Vec<Change>,
    before_step: Option<Box<dyn FnMut() + Send>>,
}

impl Inner {
    fn is_full(&self) -> bool {
        self.full || self.ballast.as_ref().is_some_and(|ballast| ballast.exists())
    }

    /// Whether the sync that is asked for fails.
    fn fails(&mut self) -> bool {
        let more = self.fail_sync.take();
        self.fail_sync = more.and_then(|more| more.checked_sub(1));
        more == Some(0)
    }

    fn change(&mut self, change: Change) {
        apply(&change, &mut self.names);
        self.pending.push(change);
    }
}

type Names = BTreeMap<PathBuf, Inode>;
/// The names that one operation gives to files, or takes away.
type Change = Vec<(PathBuf, Option<Inode>)>;

fn apply(change: &Change, names: &mut Names) {
    for (path, inode) in change {
        match inode {
            Some(inode) => names.insert(path.clone(), Arc::clone(inode)),
            None => names.remove(path),
        };
    }
}

type Inode = Arc<Mutex<Cached>>;

/// A file with a page cache: reads also see bytes that are not on disk yet. A failed sync marks as written what it did
/// not write.
#[derive(Default)]
struct Cached {
    on_disk: Vec<u8>,
    dirty: Vec<(u64, Vec<u8>)>,
}

impl Cached {
    /// Writes all dirty bytes to the simulated disk.
    fn sync(&mut self) {
        for (offset, bytes) in self.dirty.drain(..) {
            let begin = usize::try_from(offset).expect("small");
            self.on_disk.resize(self.on_disk.len().max(begin + bytes.len()), 0);
            self.on_disk[begin..begin + bytes.len()].copy_from_slice(&bytes);
        }
    }
}

impl TestDisk {
    fn state(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("no test panics while holding it")
    }

    /// How many files were created.
    pub fn made(&self) -> u64 {
        self.state().made
    }

    /// Sets whether creating a segment fails for lack of space.
    pub fn set_full(&self, full: bool) {
        self.state().full = full;
    }

    /// Makes the disk one that never overwrites a block: if it is full, writing fails too, after a part was written.
    pub fn copy_on_write(&self) {
        self.state().copies = true;
    }

    /// Lets no segment be created as long as this file exists.
    pub fn set_full_beside(&self, ballast: &Path) {
        self.state().ballast = Some(ballast.to_owned());
    }

    pub fn fail_next_sync(&self) {
        self.fail_sync_after(0);
    }

    pub fn fail_sync_after(&self, succeeding: u32) {
        self.state().fail_sync = Some(succeeding);
    }

    /// Simulates a power loss: every file has the name and the bytes that are on disk.
    pub fn lose_power(&self) {
        let mut state = self.state();
        state.pending.clear();
        let durable = state.durable.clone();
        for path in mem::replace(&mut state.names, durable).keys() {
            fs::remove_file(path).expect("the scratch directory is sound");
        }
        for (path, inode) in &state.names {
            let mut cached = inode.lock().expect("one writer");
            cached.dirty.clear();
            fs::write(path, &cached.on_disk).expect("the scratch directory is sound");
        }
    }

    /// The directories that a power loss could leave at this moment: without any name changed since the last sync, and
    /// with only the last change, since a file system may write them in any order.
    pub fn left_by_power_loss(&self) -> Vec<Scratch> {
        let state = self.state();
        let last = state.pending.last().filter(|_| state.pending.len() > 1);
        let left = |change: Option<&Change>| {
            let (dir, mut names) = (Scratch::new(), state.durable.clone());
            if let Some(change) = change {
                apply(change, &mut names);
            }
            for (path, inode) in names {
                let copy = dir.path().join(path.file_name().expect("a file"));
                fs::write(copy, &inode.lock().expect("one writer").on_disk).expect("room");
            }
            dir
        };
        [None].into_iter().chain(last.map(Some)).map(left).collect()
    }

    /// Calls `hook` before every step that changes the disk.
    pub fn before_each_step(&self, hook: impl FnMut() + Send + 'static) {
        self.state().before_step = Some(Box::new(hook));
    }

    fn step(&self) {
        // The hook may look at the disk.
        let hook = self.state().before_step.take();
        if let Some(mut hook) = hook {
            hook();
            self.state().before_step = Some(hook);
        }
    }
}

impl Disk for TestDisk {
    fn create(&self, path: &Path) -> io::Result<Box<dyn SegmentFile>> {
        self.step();
        let (real, inode) = (RealDisk.create(path)?, Inode::default());
        self.state().made += 1;
        self.state().change(vec![(path.to_owned(), Some(Arc::clone(&inode)))]);
        Ok(Box::new(TestFile { real, disk: self.clone(), inode }))
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn SegmentFile>> {
        let real = RealDisk.open(path)?;
        let inode = Arc::clone(&self.state().names[path]);
        Ok(Box::new(TestFile { real, disk: self.clone(), inode }))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.step();
        RealDisk.rename(from, to)?;
        let mut state = self.state();
        let inode = state.names.get(from).cloned();
        state.change(vec![(from.to_owned(), None), (to.to_owned(), inode)]);
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.step();
        RealDisk.remove(path)?;
        self.state().change(vec![(path.to_owned(), None)]);
        Ok(())
    }

    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        self.step();
        let mut state = self.state();
        if state.fails() {
            return Err(io::Error::other("injected failure"));
        }
        state.pending.clear();
        state.durable = state.names.clone();
        Ok(())
    }

    fn in_background(&self) -> bool {
        false
    }
}

struct TestFile {
    real: Box<dyn SegmentFile>,
    disk: TestDisk,
    inode: Inode,
}

impl SegmentFile for TestFile {
    fn reserve(&self, bytes: u64) -> io::Result<()> {
        self.disk.step();
        if self.disk.state().is_full() {
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.real.reserve(bytes)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.disk.step();
        let state = self.disk.state();
        let fits = !(state.copies && state.is_full());
        drop(state);
        let bytes = if fits { bytes } else { &bytes[..bytes.len() / 2] };
        self.inode.lock().expect("one writer").dirty.push((offset, bytes.to_vec()));
        self.real.write_at(bytes, offset)?;
        if fits { Ok(()) } else { Err(io::ErrorKind::StorageFull.into()) }
    }

    fn read_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<()> {
        self.real.read_at(bytes, offset)
    }

    fn sync(&self) -> io::Result<()> {
        self.disk.step();
        let mut inode = self.inode.lock().expect("one writer");
        if self.disk.state().fails() {
            inode.dirty.clear();
            return Err(io::Error::other("injected failure"));
        }
        inode.sync();
        Ok(())
    }

    fn len(&self) -> io::Result<u64> {
        self.real.len()
    }
}
