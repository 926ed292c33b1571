//! Deletes the generations that no recent restore point needs, and the packs that only they refer to.
//!
//! A marker is written first, and readers ignore the records before it. So an interrupted run leaves only garbage, which the next run
//! deletes. It is safe beside a running archiver.

use crate::catalog::{Catalog, Generation};
use crate::chain::{self, numbered};
use crate::envelope::{self, Sealed};
use crate::error::Error;
use crate::inventory;
use crate::layout::{FOLDER_SIZE, PRUNED, PackId, Point, RECORDS, record_path};
use crate::store::Store;
use futures_util::{TryStreamExt, future};
use std::collections::BTreeSet;
use std::time::Duration;
use world::Millis;

/// The longest pause between points counts as at most this long, because it may be the jump of a wrong clock.
const MAX_PAUSE_MS: u64 = 24 * 3_600_000;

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

/// Keeps what a restore to `keep` before `now`, or to any later time, needs. The last complete point therefore always stays.
pub async fn prune(store: &dyn Store, now: Millis, keep: Duration) -> Result<Pruned, Error> {
    let catalog = Catalog::read(store).await?;
    let cutoff = cutoff(&catalog, now, keep);

    // A generation that a wrong clock has dated back must not take the recent ones before it along.
    let is_recent = |it: &Generation| it.last.as_ref().is_some_and(|point| cutoff < point.ended && point.ended <= now);
    let reaches_back = |it: &Generation| it.first.as_ref().is_some_and(|point| point.ended <= cutoff);
    let candidates = catalog.generations.split_inclusive(is_recent).next().unwrap_or_default();
    let mut first_kept = candidates.iter().rposition(reaches_back).unwrap_or(0);

    // An expiry rule of the store takes the oldest files first. What it leaves of a generation restores nothing, and fails every `verify`.
    let stored = inventory::stored_packs(store).await?;
    while let Some(oldest) = catalog.generations.get(first_kept)
        && catalog.last_point().is_some_and(|point| point.base > *oldest.records.end())
        && !has_base(store, oldest, &stored).await?
    {
        first_kept += 1;
    }
    let (dropped, kept) = catalog.generations.split_at(first_kept);

    let bases: Vec<u64> = kept.iter().map(|generation| *generation.records.start()).collect();
    let mut needed = BTreeSet::new();
    for &base in &bases {
        let packs = inventory::packs_of(&chain::read_base(store, base).await?);
        let has_last_point = catalog.last_point().is_some_and(|point| point.base == base);
        // An earlier generation may then be the only one that can be restored.
        if let Some(missing) = packs.iter().find(|pack| has_last_point && !stored.contains(pack)) {
            return Err(Error::damaged(&missing.path(), "is missing"));
        }
        needed.extend(packs);
    }
    let (first, newest) = (bases.first().copied().unwrap_or(1), bases.last().copied().unwrap_or(0));
    if first > *catalog.records.start() {
        let listed = catalog.generations.first().map_or(first, |oldest| *oldest.records.start());
        if !catalog.generations.iter().take(first_kept + 1).any(reaches_back)
            && has_record_before(store, listed).await?
        {
            // The catalog ends at a missing key or a long run of damage, and the generations before it may be recent.
            let damaged = || Error::damaged(&record_path(first - 1), "and the records before it are unreadable");
            return Err(catalog.locked.map_or_else(damaged, Error::Locked));
        }
        if let Some(point) = catalog.last_point() {
            check_intact(store, point).await?;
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

async fn has_base(store: &dyn Store, generation: &Generation, stored: &BTreeSet<PackId>) -> Result<bool, Error> {
    match chain::read_base(store, *generation.records.start()).await {
        Err(error) if error.is_damage() => Ok(false),
        base => Ok(inventory::packs_of(&base?).is_subset(stored)),
    }
}

async fn has_record_before(store: &dyn Store, number: u64) -> Result<bool, Error> {
    for (_, folder) in numbered(store, RECORDS).await? {
        for (_, folder) in numbered(store, &folder).await? {
            if let Some((_, first)) = numbered(store, &folder).await?.first() {
                return Ok(*first < record_path(number));
            }
        }
    }
    Ok(false)
}

/// Verifies the checksum of every file that `point` needs.
async fn check_intact(store: &dyn Store, point: &Point) -> Result<(), Error> {
    for pack in inventory::packs_of(&chain::read_base(store, point.base).await?) {
        envelope::read(store, &pack.path()).await?;
    }
    chain::read_all(store, point.base..=point.record).try_for_each(|_| future::ok(())).await
}

/// The time that the archive must still reach back to.
fn cutoff(catalog: &Catalog, now: Millis, keep: Duration) -> Millis {
    let by_clock = now.0.saturating_sub(u64::try_from(keep.as_millis()).unwrap_or(u64::MAX));
    let points = catalog.generations.iter().flat_map(|it| [&it.first, &it.last]).flatten();
    let times: Vec<u64> = points.map(|point| point.ended.0).filter(|time| *time <= now.0).chain([now.0]).collect();

    let pauses = times.windows(2).filter(|pair| pair[1] >= by_clock).map(|pair| pair[1].saturating_sub(pair[0]));
    Millis(by_clock.saturating_sub(pauses.max().unwrap_or(0).saturating_sub(MAX_PAUSE_MS)))
}

async fn delete_records(store: &dyn Store, before: u64) -> Result<usize, Error> {
    let mut deleted = 0;
    for (high, folder) in numbered(store, RECORDS).await? {
        for (middle, folder) in numbered(store, &folder).await? {
            let start = high.saturating_mul(FOLDER_SIZE).saturating_add(middle).saturating_mul(FOLDER_SIZE);
            if start >= before {
                return Ok(deleted);
            }
            let old =
                numbered(store, &folder).await?.into_iter().filter(|(low, _)| start.saturating_add(*low) < before);
            deleted += delete(store, old.map(|(_, path)| path)).await?;
        }
    }
    Ok(deleted)
}

async fn delete(store: &dyn Store, paths: impl Iterator<Item = String>) -> Result<usize, Error> {
    let paths: Vec<String> = paths.collect();
    store.delete(&paths).await?;
    Ok(paths.len())
}
