//! Replays an archive up to a restore point, and checks the files that the point does not need.

use crate::catalog::Catalog;
use crate::chain;
use crate::envelope;
use crate::error::Error;
use crate::layers::LayerReader;
use crate::layout::{Body, Point, Run, ShardBase};
use crate::lineage::ClusterBoots;
use crate::packs::PackReader;
use crate::replay::{Replay, inconsistent};
use crate::store::Store;
use futures_util::TryStreamExt;
use futures_util::future::LocalBoxFuture;
use std::collections::BTreeSet;
use std::pin::pin;
use wire::peer::SnapshotPart;
use world::Millis;

/// Pages are handed to the scratch store in parts of about this size.
const PART_BYTES: usize = 1 << 20;

/// Fills the empty `world` with the state at `point`. The future is boxed so that it is compiled in this crate.
pub fn restore<'a>(
    store: &'a dyn Store,
    point: &'a Point,
    world: &'a mut Replay,
) -> LocalBoxFuture<'a, Result<(), Error>> {
    Box::pin(async { restore_with_boots(store, point, world).await.map(drop) })
}

pub(crate) async fn restore_with_boots(
    store: &dyn Store,
    point: &Point,
    world: &mut Replay,
) -> Result<ClusterBoots, Error> {
    let mut intact_until = None;
    match replay(store, point, world, &mut intact_until).await {
        Err(Error::Damaged { path, what, .. }) => Err(Error::Damaged { path, what, intact_until }),
        result => result,
    }
}

async fn replay(
    store: &dyn Store,
    point: &Point,
    world: &mut Replay,
    intact_until: &mut Option<Millis>,
) -> Result<ClusterBoots, Error> {
    let mut boots = ClusterBoots::default();
    let mut records = pin!(chain::read_all(store, point.base..=point.record));
    while let Some(record) = records.try_next().await? {
        match record.body {
            Body::Base(shards) => load_base(store, &shards, world).await?,
            Body::Log(runs) => runs.iter().try_for_each(|run| apply(run, world))?,
        }
        *intact_until = record.summary.last.map(|point| point.ended);
        boots.extend(record.boots);
    }
    Ok(boots)
}

async fn load_base(store: &dyn Store, shards: &[ShardBase], world: &mut Replay) -> Result<(), Error> {
    let mut packs = PackReader::new(store);
    for ShardBase { shard, slot, head, layers } in shards {
        let part =
            |pages| SnapshotPart { shard: *shard, slot: *slot, after: None, head: head.clone(), pages, last: false };
        let (mut reader, mut pages, mut bytes) = (LayerReader::new(layers), Vec::new(), 0);
        while let Some((key, page)) = reader.next(&mut packs, None).await? {
            bytes += key.len() + page.len();
            pages.push((key, page));
            if bytes >= PART_BYTES {
                bytes = 0;
                world.write(part(std::mem::take(&mut pages)))?;
            }
        }
        world.write(part(pages))?;
    }
    shards.iter().try_for_each(|base| world.open(base.shard))
}

fn apply(&Run { shard, after, ref values }: &Run, world: &mut Replay) -> Result<(), Error> {
    if world.get(shard).map(|it| it.slot) != Some(after) {
        return Err(inconsistent(shard, format_args!("its log does not continue after slot {after}")));
    }
    for value in values {
        if let Some((source, _)) = world.apply(shard, value)? {
            return Err(inconsistent(shard, format_args!("it merges shard {source} in before that is frozen")));
        }
    }
    Ok(())
}

/// Reads every record, and every pack that a base refers to. Returns their number.
pub async fn check_files(store: &dyn Store, catalog: &Catalog) -> Result<u64, Error> {
    let (mut next, mut packs) = (*catalog.records.start(), BTreeSet::new());
    // A generation may follow damaged records, and then does not continue their checksums.
    let ends = catalog
        .generations
        .iter()
        .skip(1)
        .map(|later| later.records.start().saturating_sub(1))
        .chain([*catalog.records.end()]);
    for end in ends {
        let mut records = pin!(chain::read_all(store, next..=end));
        while let Some(record) = records.try_next().await? {
            if let Body::Base(shards) = record.body {
                packs.extend(shards.iter().flat_map(ShardBase::blocks).map(|block| block.pack));
            }
        }
        next = end + 1;
    }
    for pack in &packs {
        envelope::read(store, &pack.path()).await?;
    }
    Ok(next - catalog.records.start() + packs.len() as u64)
}
