//! Temporary directories. Those of a failed test are kept.

use crate::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

static CREATED: AtomicU32 = AtomicU32::new(0);

/// A new, empty directory; deleted when dropped, unless it is kept or the thread is panicking.
#[derive(Debug)]
pub struct TempDir {
    path: PathBuf,
    is_kept: bool,
}

impl TempDir {
    /// Creates a directory among the system's temporary files. `name` becomes part of its name.
    pub fn new(name: &str) -> Result<Self, Error> {
        Self::new_in(&std::env::temp_dir(), name)
    }

    /// Creates a directory in `parent`.
    pub fn new_in(parent: &Path, name: &str) -> Result<Self, Error> {
        let nth = CREATED.fetch_add(1, Ordering::Relaxed);
        let path = parent.join(format!("icefarm-{name}-{}-{nth}", std::process::id()));
        let created = fs::create_dir_all(parent).and_then(|()| fs::create_dir(&path));
        created.map_err(Error::io(format!("create {}", path.display())))?;
        Ok(Self { path, is_kept: false })
    }

    /// The path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Keeps the directory for the diagnosis of a failure that is no panic.
    pub fn keep(&mut self) {
        self.is_kept = true;
    }

    /// Writes a file in the directory, and returns its path.
    pub fn write(&self, name: &str, contents: impl AsRef<[u8]>) -> Result<PathBuf, Error> {
        let path = self.path.join(name);
        fs::write(&path, contents).map_err(Error::io(format!("write {}", path.display())))?;
        Ok(path)
    }
}

impl Drop for TempDir {
    fn drop(&mut self) {
        if self.is_kept || std::thread::panicking() {
            eprintln!("the files are kept in {}", self.path.display());
        } else {
            let _ = fs::remove_dir_all(&self.path);
        }
    }
}
