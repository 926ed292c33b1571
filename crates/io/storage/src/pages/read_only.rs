//! Read-only access to a page store, for inspection.

use super::PagesError;
use super::file::FilePages;
use super::overlay::Overlay;
use super::tables::{PAGES, verified};
use crate::Identity;
use placement::ShardId;
use redb::{Database, ReadableDatabase, ReadableTableMetadata};
use std::path::Path;

impl FilePages {
    /// Like [`FilePages::open`], but never changes the file, whatever is wrong with it: anything that would be written
    /// is kept in memory.
    pub fn open_to_read(path: &Path, identity: Identity, cache_bytes: usize) -> Result<Self, PagesError> {
        if !path.exists() {
            return Err(PagesError::Missing { file: path.to_owned() });
        }
        let file = path.to_owned();
        let opener = move || {
            let overlay = Overlay::open(&file)?;
            Ok(Database::builder().set_cache_size(cache_bytes).create_with_backend(overlay)?)
        };
        Self::open_with(path, identity, Box::new(opener))
    }

    /// Reads every page, including those of checkpoints that are still being received, and checks its checksum. `each`
    /// gets the page's shard and size, how many pages have been read, and how many there are.
    pub fn each_page(&self, mut each: impl FnMut(ShardId, usize, u64, u64)) -> Result<(), PagesError> {
        let broken = self.read(|database| {
            let table = database.begin_read()?.open_table(PAGES)?;
            let of = table.len()?;
            for (done, entry) in (1..).zip(table.range::<&[u8]>(..)?) {
                let (key, value) = entry?;
                let (key, value) = (key.value(), value.value());
                match (key.first_chunk::<4>(), verified(key, value)) {
                    (Some(shard), Some(_)) => {
                        each(ShardId(u32::from_be_bytes(*shard)), key.len() + value.len(), done, of);
                    }
                    _ => return Ok(Some(key.to_vec())),
                }
            }
            Ok(None)
        })?;
        match broken {
            None => Ok(()),
            Some(key) => Err(self.damaged(format!("the checksum of the page with the key {key:02x?}"))),
        }
    }
}
