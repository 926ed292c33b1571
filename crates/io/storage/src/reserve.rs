//! Disk space kept in reserve, so that a node whose disk is full can still do what frees space: finish the writes under
//! way, write a checkpoint, drop old segments.
//!
//! The space is held by a file, `RESERVE`, that contains no data. A store that meets a full disk removes the file and
//! tries again; the node then accepts nothing new until the file could be created again. So a node never fills its disk
//! to the last byte, where it could not even write the checkpoint that lets the log be trimmed.

use crate::fsops;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The reserve of a data directory. All clones share the same reserve.
#[derive(Clone, Debug, Default)]
pub struct Reserve(Arc<Inner>);

/// The counters are atomics outside the lock: the node polls them constantly and must not wait while another thread creates or removes the
/// file.
#[derive(Debug, Default)]
struct Inner {
    /// How many bytes to keep in reserve; 0 turns the reserve off.
    bytes: AtomicU64,
    held: AtomicBool,
    /// Whether a write of the page store still needs the released space.
    lent: AtomicBool,
    /// The file's path. Hold this lock to change the file or the counters.
    path: Mutex<PathBuf>,
}

impl Reserve {
    /// The reserve as an earlier process left it at `path`, if it did.
    pub(crate) fn found(path: &Path) -> Self {
        let bytes = fs::metadata(path).map_or(0, |file| file.len());
        let (bytes, held) = (AtomicU64::new(bytes), AtomicBool::new(bytes > 0));
        Self(Arc::new(Inner { bytes, held, lent: AtomicBool::new(false), path: Mutex::new(path.to_owned()) }))
    }

    /// Sets how much is kept in reserve from now on, as soon as there is space for it.
    pub(crate) fn resize(&self, bytes: u64) {
        let path = self.path();
        self.0.bytes.store(bytes, Relaxed);
        // A copied file may have the right length and yet take up no space.
        let keeps = |file: fs::Metadata| file.len() == bytes && file.blocks() * 512 >= bytes;
        self.0.held.store(bytes > 0 && fs::metadata(&*path).is_ok_and(keeps), Relaxed);
        drop(path);
        self.restore();
    }

    /// Whether the full reserve is held. Never waits for the disk.
    pub fn is_held(&self) -> bool {
        self.0.held.load(Relaxed) || self.0.bytes.load(Relaxed) == 0
    }

    /// Bytes held in reserve now. Never waits for the disk.
    pub fn bytes(&self) -> u64 {
        if self.0.held.load(Relaxed) { self.0.bytes.load(Relaxed) } else { 0 }
    }

    /// Releases the reserved space. Returns `false` if none was held.
    pub(crate) fn release_space(&self) -> bool {
        let path = self.path();
        self.0.held.swap(false, Relaxed) && fs::remove_file(&*path).is_ok()
    }

    /// Like [`Reserve::release_space`], and keeps the space free until [`Reserve::end_loan`]. Otherwise the log's thread could restore the
    /// reserve before the write that needs the space is retried.
    pub(crate) fn lend(&self) -> bool {
        self.0.lent.store(true, Relaxed);
        self.release_space()
    }

    /// The write for which the space was lent has succeeded.
    pub(crate) fn end_loan(&self) {
        self.0.lent.store(false, Relaxed);
    }

    /// Takes the space again if there is enough, and it is not lent. Returns whether the reserve is held.
    pub fn restore(&self) -> bool {
        let path = self.path();
        if !self.is_held() && !self.0.lent.load(Relaxed) {
            let held = make(&path, self.0.bytes.load(Relaxed)).is_ok();
            self.0.held.store(held, Relaxed);
            if !held {
                // Part of the reserve would be of no use.
                let _ = fs::remove_file(&*path);
            }
        }
        self.is_held()
    }

    fn path(&self) -> MutexGuard<'_, PathBuf> {
        self.0.path.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn make(path: &Path, bytes: u64) -> io::Result<()> {
    fsops::allocate(&File::create(path)?, bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scratch::Scratch;

    #[test]
    fn the_reserve_takes_space_until_it_is_released_and_can_be_restored() {
        let dir = Scratch::new();
        let path = dir.path().join("RESERVE");
        let reserve = Reserve::found(&path);
        assert!(!reserve.release_space(), "there is none yet");
        reserve.resize(1 << 20);
        let taken = || fs::metadata(&path).map_or(0, |file| file.blocks() * 512);
        assert!(reserve.is_held() && taken() >= 1 << 20);
        let other = reserve.clone();
        assert!(other.release_space());
        assert!(!reserve.is_held() && taken() == 0 && reserve.bytes() == 0);
        assert!(!reserve.release_space(), "once only");
        assert!(reserve.restore() && other.is_held() && taken() >= 1 << 20);
        drop((reserve, other));
        assert!(Reserve::found(&path).release_space(), "also that of an earlier boot");
    }

    #[test]
    fn a_file_without_blocks_and_one_of_another_size_are_made_anew() {
        let dir = Scratch::new();
        let path = dir.path().join("RESERVE");
        File::create(&path).and_then(|file| file.set_len(1 << 20)).expect("room");
        for bytes in [1 << 20, 1 << 16] {
            let reserve = Reserve::found(&path);
            reserve.resize(bytes);
            let file = fs::metadata(&path).expect("made");
            assert!(reserve.is_held() && file.len() == bytes && file.blocks() * 512 >= bytes);
        }
    }

    #[test]
    fn more_than_the_disk_has_is_not_held_and_leaves_nothing_behind() {
        let dir = Scratch::new();
        let path = dir.path().join("RESERVE");
        let reserve = Reserve::found(&path);
        reserve.resize(1 << 60);
        assert!(!reserve.is_held() && !path.exists());
        reserve.resize(4096);
        assert!(reserve.is_held());
    }

    #[test]
    fn the_reserve_can_be_asked_about_while_the_disk_is_busy_with_it() {
        let dir = Scratch::new();
        let reserve = Reserve::found(&dir.path().join("RESERVE"));
        reserve.resize(4096);
        let busy = reserve.path();
        assert!(reserve.is_held() && reserve.bytes() == 4096);
        drop(busy);
    }

    #[test]
    fn a_reserve_of_zero_bytes_counts_as_held() {
        let none = Reserve::default();
        assert!(none.is_held() && none.restore() && !none.release_space());
    }
}
