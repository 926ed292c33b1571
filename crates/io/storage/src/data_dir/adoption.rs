//! Declares a directory the newest copy of its node's data, overriding the boots that peers remember.

use super::boots::Boots;
use super::version::Meta;
use super::{DataError, failed, lock_and_identify};
use crate::Identity;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

/// What a directory remembers of its node's boots, and of the other nodes'.
#[derive(Debug)]
pub struct DiskBoots {
    meta: Meta,
    boots: Boots,
}

impl DiskBoots {
    /// Takes no lock, so the node may be running: it replaces both files atomically.
    pub fn read(path: &Path) -> Result<Self, DataError> {
        let version = path.join("VERSION");
        let bytes = fs::read(&version).map_err(failed("read", &version))?;
        Ok(Self { meta: Meta::parse(&version, &bytes)?, boots: Boots::read(path)?.0 })
    }

    /// Whom the directory belongs to.
    pub fn identity(&self) -> Identity {
        self.meta.identity
    }

    /// Whether this disk remembers a boot that `other` has forgotten.
    pub fn is_newer_than(&self, other: &Self) -> bool {
        let Identity { cluster, node, incarnation } = other.identity();
        let known = self.boots.peer_boots.get(&node).filter(|_| cluster == self.identity().cluster);
        known.is_some_and(|known| known.contradicts(incarnation, &other.boots.past).is_some())
    }
}

/// A directory that is locked and read, and not changed yet.
#[derive(Debug)]
pub struct Adoption {
    path: PathBuf,
    disk: DiskBoots,
    _lock: File,
}

impl Adoption {
    /// Fails if the node is running, or the directory is empty.
    pub fn prepare(path: &Path) -> Result<Self, DataError> {
        let (lock, meta) = lock_and_identify(path)?;
        let meta = meta.filter(|meta| meta.stores).ok_or_else(|| DataError::Empty { path: path.to_owned() })?;
        Ok(Self { path: path.to_owned(), disk: DiskBoots { meta, boots: Boots::read(path)?.0 }, _lock: lock })
    }

    /// What the directory remembers.
    pub fn disk(&self) -> &DiskBoots {
        &self.disk
    }

    /// Adopts the directory.
    pub fn commit(mut self) -> Result<(), DataError> {
        let DiskBoots { meta, boots } = &mut self.disk;
        meta.boots = boots.past.adopt(meta.boots);

        // Write the boot count first: a crash after that only skips boot numbers. In the other order, a crash would leave later boots
        // numbered below the adoption, where peers' records are ignored, so a later rollback would go undetected.
        meta.write(&self.path.join("VERSION"))?;
        boots.write(&self.path, false)
    }
}
