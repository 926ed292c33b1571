//! The directory that a restore fills. A locked marker file tells a running restore from an interrupted one, and both from a cluster.

use crate::cluster::erase::Contents;
use crate::cluster::{files, init};
use crate::output::Failure;
use paxos::NodeId;
use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};

const MARKER: &str = "RESTORING";

/// A directory that belongs to this restore. What the restore has written is removed on drop, unless it is kept.
#[derive(Debug)]
pub struct Destination {
    dir: PathBuf,
    existed: bool,
    /// Holds the lock.
    marker: Option<File>,
}

impl Destination {
    /// Takes a directory that is absent, empty, or left by an interrupted restore.
    pub fn claim(dir: &Path) -> Result<Self, Failure> {
        let (path, existed) = (dir.join(MARKER), dir.exists());
        // Nodes can be started a moment before the last file is written.
        let has_run = |node: &NodeId| dir.join(node.to_string()).join("keys/founded").exists();
        if !path.exists() || dir.join("cluster.toml").exists() || files::node_dirs(dir)?.iter().any(has_run) {
            init::check_empty(dir)?;
        }
        fs::create_dir_all(dir).map_err(|error| Failure::io("create", dir, &error))?;
        let marker = File::create(&path).map_err(|error| Failure::io("create", &path, &error))?;
        marker.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => Failure::machine(format!("another restore is writing to {}", dir.display())),
            TryLockError::Error(error) => Failure::io("lock", &path, &error),
        })?;

        Contents::read(dir, &[MARKER])?.erase()?;
        Ok(Self { dir: dir.to_owned(), existed, marker: Some(marker) })
    }

    /// Declares the cluster's files complete.
    pub fn keep(mut self) -> Result<(), Failure> {
        let (_locked, path) = (self.marker.take(), self.dir.join(MARKER));
        // If the marker came back after a power failure, another restore would delete a cluster that has served.
        let removed = fs::remove_file(&path).and_then(|()| File::open(&self.dir)?.sync_all());
        removed.map_err(|error| Failure::io("remove", &path, &error))
    }
}

impl Drop for Destination {
    fn drop(&mut self) {
        // The restore's own error is the one worth reporting.
        let is_empty = self.marker.is_some()
            && Contents::read(&self.dir, &[MARKER])
                .is_ok_and(|contents| contents.erase().is_ok() && contents.foreign().is_empty())
            && fs::remove_file(self.dir.join(MARKER)).is_ok();
        if is_empty && !self.existed {
            let _ = fs::remove_dir(&self.dir);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_interrupted_restore_is_replaced() {
        let dir = std::env::temp_dir().join(format!("icefarm-destination-{}", std::process::id()));
        let file = dir.join("world.toml");
        let mut running = Destination::claim(&dir).unwrap();
        fs::write(&file, "").unwrap();
        assert!(Destination::claim(&dir).is_err() && file.exists());
        // A killed process loses its lock, and removes nothing.
        running.marker = None;
        drop(running);

        fs::create_dir(dir.join("archive")).unwrap();
        drop(Destination::claim(&dir).unwrap());
        let again = Destination::claim(&dir).unwrap();
        assert!(!file.exists() && dir.join("archive").exists());
        fs::write(&file, "").unwrap();
        again.keep().unwrap();
        assert!(Destination::claim(&dir).is_err() && file.exists());
        fs::remove_dir_all(dir).unwrap();
    }
}
