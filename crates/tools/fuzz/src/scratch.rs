//! A worker's temporary directory.

use std::path::{Path, PathBuf};
use std::{env, fs, process};

fn root(process: u32) -> PathBuf {
    // Opening a log syncs it several times, which on a disk would take most of the run.
    let memory = Path::new("/dev/shm");
    let parent = if memory.is_dir() { memory.to_owned() } else { env::temp_dir() };
    parent.join(format!("icefarm-fuzz-{process}"))
}

/// An empty directory. It replaces the one that the last call returned.
pub fn empty() -> PathBuf {
    remove(process::id());
    let path = root(process::id());
    fs::create_dir(&path).expect("a temporary directory can be created");
    path
}

/// Removes the directory of a process, if it has one.
pub fn remove(process: u32) {
    let _ = fs::remove_dir_all(root(process));
}
