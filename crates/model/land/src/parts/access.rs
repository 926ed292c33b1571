//! The [access list](primitives::access). It is in the first bucket, which no split or merge moves.

use crate::page;
use crate::page::{Checkpoint, PageError, PageFault, PageKey, of_kind};
use primitives::part::{Cut, PageWriter, Part, Size};
use primitives::{AccessEntry, AccessKey, AccessList, AccessRecord};
use std::collections::BTreeSet;

/// About the size of a record, with its indices.
const RECORD_BYTES: usize = 200;

#[derive(Clone, Debug, Default)]
pub struct AccessRecords {
    list: AccessList,
    dirty: BTreeSet<AccessKey>,
}

impl AccessRecords {
    pub fn list(&self) -> &AccessList {
        &self.list
    }

    /// Adds a record, unless a later one supersedes it.
    pub fn insert(&mut self, record: AccessRecord) {
        if self.list.insert(record) {
            self.dirty.insert(record.entry.key());
        }
        if let AccessEntry::Horizon(_) = record.entry {
            self.dirty.extend(self.list.prune().into_iter().map(AccessKey::Token));
        }
    }

    pub fn decode(key: PageKey, page: &[u8]) -> Result<AccessRecord, PageError> {
        let record: AccessRecord = page::decode(page).map_err(|fault| fault.at(key))?;
        let is_own = PageKey::Access(record.entry.key()) == key;
        is_own.then_some(record).ok_or_else(|| PageFault::Invalid("the record of another key").at(key))
    }
}

impl Part<PageKey> for AccessRecords {
    fn restore(checkpoint: &Checkpoint<'_>) -> Result<Self, PageError> {
        let mut list = AccessList::default();
        for (key, page) in checkpoint.pages(of_kind!(Access)) {
            let key = PageKey::Access(key);
            if !list.insert(Self::decode(key, page)?) {
                return Err(PageError::Twice(key));
            }
        }
        Ok(Self { list, dirty: BTreeSet::new() })
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        for key in std::mem::take(&mut self.dirty) {
            page::write(pages, PageKey::Access(key), self.list.get(&key));
        }
    }

    fn size(&self) -> Size {
        Size { pages: self.list.len(), bytes: self.list.len() * RECORD_BYTES }
    }

    fn split_off(&mut self, _: Cut) -> Self {
        Self::default()
    }

    fn absorb(&mut self, _: Self) {}
}
