//! Checks by listings that a generation's files exist. A lost mount or a bucket's expiry rule removes files without any error.

use crate::chain::numbered;
use crate::error::Error;
use crate::layout::{FOLDER_SIZE, PACKS, PackId, ShardBase, record_folder, record_path};
use crate::store::Store;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// The packs that a base refers to.
pub(crate) fn packs_of(shards: &[ShardBase]) -> BTreeSet<PackId> {
    shards.iter().flat_map(ShardBase::blocks).map(|block| block.pack).collect()
}

pub(crate) async fn stored_packs(store: &dyn Store) -> Result<BTreeSet<PackId>, Error> {
    Ok(store.list(PACKS).await?.iter().filter_map(|name| PackId::from_name(name)).collect())
}

/// Fails with the first of these files that is missing. Takes one request for each thousand files.
pub(crate) async fn check(
    store: &dyn Store,
    records: RangeInclusive<u64>,
    packs: &BTreeSet<PackId>,
) -> Result<(), Error> {
    if let Some(pack) = packs.difference(&stored_packs(store).await?).next() {
        return Err(Error::damaged(&pack.path(), "is missing"));
    }

    let mut listed = Vec::new();
    for number in records {
        if listed.is_empty() || number.is_multiple_of(FOLDER_SIZE) {
            listed = numbered(store, &record_folder(number)).await?;
        }
        if listed.binary_search_by_key(&(number % FOLDER_SIZE), |(low, _)| *low).is_err() {
            return Err(Error::damaged(&record_path(number), "is missing"));
        }
    }
    Ok(())
}
