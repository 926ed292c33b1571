//! Deletes the generations that no recent restore point needs, and the packs that only they refer to.
//!
//! A marker is written first, and readers ignore the records before it. So an interrupted run leaves only garbage, which the next run
//! deletes. It is safe beside a running archiver.

use crate::catalog::{Catalog, Generation};
use crate::chain::{self, numbered};
use crate::envelope::Sealed;
use crate::error::Error;
use crate::layout::{FOLDER_SIZE, PACKS, PRUNED, PackId, RECORDS, ShardBase, record_path};
use crate::store::Store;
use futures_util::stream::{self, StreamExt, TryStreamExt};
use std::collections::BTreeSet;
use world::Millis;

const CONCURRENT_DELETES: usize = 32;

/// What [`prune`] has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pruned {
    /// How many generations were dropped.
    pub generations: usize,
    /// How many files were deleted.
    pub files: usize,
    /// When the earliest remaining point ended.
    pub earliest: Option<Millis>,
}

/// Keeps what a restore to `cutoff` or to any later time needs. The last complete point therefore always stays.
pub async fn prune(store: &dyn Store, cutoff: Millis) -> Result<Pruned, Error> {
    let catalog = Catalog::read(store).await?;
    let reaches_back = |generation: &Generation| generation.first.as_ref().is_some_and(|point| point.ended <= cutoff);
    let (dropped, kept) = catalog.generations.split_at(catalog.generations.iter().rposition(reaches_back).unwrap_or(0));
    let bases: Vec<u64> = kept.iter().map(|generation| *generation.records.start()).collect();
    let stored: BTreeSet<PackId> = store.list(PACKS).await?.iter().filter_map(|name| PackId::from_name(name)).collect();
    let mut needed = BTreeSet::new();
    for &base in &bases {
        let packs: Vec<PackId> =
            chain::read_base(store, base).await?.iter().flat_map(ShardBase::blocks).map(|block| block.pack).collect();
        let has_last_point = catalog.last_point().is_some_and(|point| point.base == base);
        // An earlier generation may then be the only one that can be restored.
        if let Some(missing) = packs.iter().find(|pack| has_last_point && !stored.contains(pack)) {
            return Err(Error::damaged(&missing.path(), "is missing"));
        }
        needed.extend(packs);
    }
    let (first, newest) = (bases.first().copied().unwrap_or(1), bases.last().copied().unwrap_or(0));
    if first > *catalog.records.start() {
        if !kept.first().is_some_and(reaches_back) {
            // The catalog ends at a long run of damage, and the generations before it may be recent.
            return Err(Error::damaged(&record_path(first - 1), "and the records before it are unreadable"));
        }
        Sealed::new(format!("{PRUNED}/{first:012}"), &[]).write(store).await?;
    }
    let mut files = delete_records(store, first).await?;
    // A base that is being uploaded was begun after the newest one.
    let is_garbage = |pack: &PackId| pack.start <= newest && !needed.contains(pack);
    files += delete(store, stored.into_iter().filter(is_garbage).map(PackId::path)).await?;
    let markers = numbered(store, PRUNED).await?.into_iter().filter(|(number, _)| *number < first);
    delete(store, markers.map(|(_, path)| path)).await?;
    let earliest = kept.iter().find_map(|generation| Some(generation.first.as_ref()?.ended));
    Ok(Pruned { generations: dropped.len(), files, earliest })
}

async fn delete_records(store: &dyn Store, before: u64) -> Result<usize, Error> {
    let mut deleted = 0;
    for (high, folder) in numbered(store, RECORDS).await? {
        for (middle, folder) in numbered(store, &folder).await? {
            let start = (high * FOLDER_SIZE + middle) * FOLDER_SIZE;
            if start >= before {
                return Ok(deleted);
            }
            let old = numbered(store, &folder).await?.into_iter().filter(|(low, _)| start + low < before);
            deleted += delete(store, old.map(|(_, path)| path)).await?;
        }
    }
    Ok(deleted)
}

async fn delete(store: &dyn Store, paths: impl Iterator<Item = String>) -> Result<usize, Error> {
    let deletes = stream::iter(paths).map(async |path| store.delete(&path).await).buffer_unordered(CONCURRENT_DELETES);
    Ok(deletes.try_fold(0, async |deleted, ()| Ok(deleted + 1)).await?)
}
