//! Carries the access list from the end of an archive into a world that was restored at an earlier point. A restore must not lift a ban,
//! revive a token or bring back a deleted account.

use crate::catalog::Catalog;
use crate::chain;
use crate::checkpoints::FIRST_SHARD;
use crate::error::Error;
use crate::layers::LayerReader;
use crate::layout::{Body, Point, Run, ShardBase};
use crate::packs::PackReader;
use crate::replay::{Replay, inconsistent};
use crate::store::Store;
use futures_util::TryStreamExt;
use paxos::Value;
use shard::{Batch, Item};
use std::pin::pin;
use world::access::{AccessEntry, AccessRecord};
use world::action::Action;
use world::{AccountStatus, Land, Millis, PageKey, Standing};

/// What [`apply_later_access`] has done.
#[derive(Debug)]
pub struct LaterAccess {
    /// The number of players and tokens whose entries have changed.
    pub changed: usize,
    /// The first damage in the later records. Changes that only the damaged part of a generation holds are missing.
    pub damage: Option<Error>,
}

/// Applies the changes of the access list that follow `point`. Deletions among them begin again, and the new cluster carries them out.
pub async fn apply_later_access(
    store: &dyn Store,
    catalog: &Catalog,
    point: &Point,
    world: &mut Replay,
) -> Result<LaterAccess, Error> {
    let state = &mut world.get_mut(FIRST_SHARD)?.state;
    let mut now = state.log_time();
    let land = state.game_mut().ok_or_else(|| inconsistent(FIRST_SHARD, "it has no land"))?.land_mut();
    let (version, mut damage) = (land.access().version(), None);
    // A generation may follow damaged records, so each is read by itself.
    let starts = catalog
        .generations
        .iter()
        .map(|generation| *generation.records.start())
        .filter(|start| *start > point.record + 1);
    let starts: Vec<u64> = std::iter::once(point.record + 1).chain(starts).chain([catalog.records.end() + 1]).collect();
    for range in starts.windows(2).filter(|range| range[0] < range[1]) {
        match apply_records(store, range[0]..=range[1] - 1, land, &mut now).await {
            Err(error @ Error::Damaged { .. }) => _ = damage.get_or_insert(error),
            applied => applied?,
        }
    }
    let later: Vec<AccessRecord> = land.access().after(version).collect();
    for record in &later {
        if let AccessEntry::Player(player, standing @ Standing { status: AccountStatus::Deleted, .. }) = record.entry {
            let entry = AccessEntry::Player(player, Standing { status: AccountStatus::Deleting, ..standing });
            land.insert_access(AccessRecord { seq: land.access().next_seq(now), entry });
        }
    }
    Ok(LaterAccess { changed: later.len(), damage })
}

async fn apply_records(
    store: &dyn Store,
    range: std::ops::RangeInclusive<u64>,
    land: &mut Land,
    now: &mut Millis,
) -> Result<(), Error> {
    let mut records = pin!(chain::read_all(store, range));
    while let Some(record) = records.try_next().await? {
        match record.body {
            // A base covers any gap in the log before it.
            Body::Base(shards) => {
                for base in shards.iter().filter(|base| base.shard == FIRST_SHARD) {
                    merge_base(store, base, land).await?;
                }
            }
            Body::Log(runs) => {
                runs.iter().filter(|run| run.shard == FIRST_SHARD).try_for_each(|run| apply_run(run, land, now))?;
            }
        }
    }
    Ok(())
}

async fn merge_base(store: &dyn Store, base: &ShardBase, land: &mut Land) -> Result<(), Error> {
    let (mut packs, mut reader) = (PackReader::new(store), LayerReader::new(&base.layers));
    while let Some((key, page)) = reader.next(&mut packs, None).await? {
        if let Ok(key @ PageKey::Access(_)) = PageKey::from_bytes(&key) {
            land.insert_access(Land::access_record(key, &page).map_err(|error| inconsistent(FIRST_SHARD, error))?);
        }
    }
    Ok(())
}

/// Log time is followed as the shard did, so that each change gets its original number, and a recovery code its original generation.
fn apply_run(run: &Run, land: &mut Land, now: &mut Millis) -> Result<(), Error> {
    for value in &run.values {
        let Value::Command(bytes) = value else { continue };
        let batch = Batch::decode(bytes).map_err(|error| inconsistent(FIRST_SHARD, error))?;
        *now = batch.time.max(*now);
        for item in &batch.items {
            if let Item::Action(request) = item
                && matches!(request.action, Action::Access(_))
            {
                land.act(*now, request);
            }
        }
    }
    Ok(())
}
