//! The cluster's directory. The shard with the first bucket holds it, so no split or merge moves it.

use crate::checkpoint::{EngineKey, EnginePages, RestoreError};
use primitives::part::{Cut, PageWriter, Part, Size};
use wire::{Directory, codec};

#[derive(Debug, Default)]
pub(super) struct StoredDirectory {
    directory: Directory,
    has_page: bool,
    /// Whether it has changed since the last checkpoint.
    is_dirty: bool,
}

impl StoredDirectory {
    pub fn get(&self) -> &Directory {
        &self.directory
    }

    pub fn get_mut(&mut self) -> &mut Directory {
        self.has_page = true;
        self.is_dirty = true;
        &mut self.directory
    }
}

impl Part<EngineKey> for StoredDirectory {
    fn restore(pages: &EnginePages<'_>) -> Result<Self, RestoreError> {
        let Some(page) = EngineKey::Directory.find(pages) else { return Ok(Self::default()) };
        Ok(Self { directory: codec::decode("directory", page)?, has_page: true, is_dirty: false })
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, EngineKey>) {
        if std::mem::take(&mut self.is_dirty) {
            pages.set(EngineKey::Directory, Some(&codec::encode(&self.directory)));
        }
    }

    /// The size of the page stands for that of the memory.
    fn size(&self) -> Size {
        if self.has_page { Size { pages: 1, bytes: codec::encode(&self.directory).len() } } else { Size::default() }
    }

    fn split_off(&mut self, _: Cut) -> Self {
        Self::default()
    }

    fn absorb(&mut self, _: Self) {}
}
