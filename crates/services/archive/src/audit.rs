//! Audits a replayed world: every field has at most one owner, and acorns are conserved.

use crate::error::Error;
use crate::replay::{Replay, inconsistent};
use bytes::Bytes;
use land::{PageKey, Totals};
use placement::ShardId;
use shard::game::Game;
use std::collections::BTreeSet;
use world::{Bucket, PlayerName};

/// What a world that has passed the audit holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Audit {
    /// The number of shards.
    pub shards: usize,
    /// The number of fields with an owner.
    pub fields: u64,
    /// The number of accounts.
    pub players: usize,
    /// The acorns.
    pub totals: Totals,
    /// The highest version of any field.
    pub highest_version: u32,
}

/// Checks that the shards cover each bucket once, that each page is in its shard, that each chunk agrees with the ownership index, and
/// that the acorns add up.
pub fn audit(world: &mut Replay) -> Result<Audit, Error> {
    let audit = audit_fields(world)?;
    world.load_rows(world.rows_of_errands())?;
    let lands = world.lands();
    let totals = land::audit(&lands).map_err(|imbalance| Error::Inconsistent(imbalance.to_string()))?;
    Ok(Audit { totals, players: lands.iter().map(|land| land.accounts().count()).sum(), ..audit })
}

/// The part of [`audit`] that holds even if the shards are no consistent cut.
pub(crate) fn audit_fields(world: &mut Replay) -> Result<Audit, Error> {
    world.checkpoint()?;
    let (mut audit, mut next) = (Audit::default(), 0);
    for (shard, (first, last)) in world.ranges() {
        if u32::from(first.0) != next {
            return Err(inconsistent(shard, format_args!("it begins at bucket {}, not at {next}", first.0)));
        }
        next = u32::from(last.0) + 1;
        let (before, mut part) = (audit.fields, None);
        while let Some(next) = world.part(shard, part.as_ref())? {
            next.pages.iter().try_for_each(|page| audit_page(world, shard, page, &mut audit))?;
            part = Some(next);
        }
        let (found, indexed) =
            (audit.fields - before, world.get(shard).and_then(|it| it.state.game()).map_or(0, Game::owned_fields));
        if found != indexed {
            return Err(inconsistent(
                shard,
                format_args!("{found} fields have an owner, but its index lists {indexed}"),
            ));
        }
        audit.shards += 1;
    }
    if next == Bucket::COUNT { Ok(audit) } else { Err(Error::Inconsistent(format!("no shard has bucket {next}"))) }
}

/// The players who own land of `shard` in a chunk where they have no camp, if the rules ask for one.
pub(crate) fn owners_without_camp(world: &mut Replay, shard: ShardId) -> Result<BTreeSet<PlayerName>, Error> {
    world.checkpoint_shards(&[shard], None)?;

    let mut owners = BTreeSet::new();
    let mut part = None;
    while let Some(next) = world.part(shard, part.as_ref())?
        && let Some(land) = world.get(shard).and_then(|it| it.state.game()).map(Game::land)
        && land.rules().mechanics.camps.is_some()
    {
        for (key, page) in &next.pages {
            if let Ok(PageKey::Chunk(chunk)) = PageKey::from_bytes(key) {
                owners.extend(land.owners_without_camp(chunk, page).map_err(|error| inconsistent(shard, error))?);
            }
        }
        part = Some(next);
    }
    Ok(owners)
}

fn audit_page(world: &Replay, shard: ShardId, (key, page): &(Bytes, Bytes), audit: &mut Audit) -> Result<(), Error> {
    // The engine's own pages were checked when the state was restored.
    let (Ok(key), Some(state)) = (PageKey::from_bytes(key), world.get(shard).map(|it| &it.state)) else {
        return Ok(());
    };
    let Some((genesis, game)) = state.genesis().zip(state.game()) else { return Ok(()) };
    if key.bucket(genesis.seed).is_some_and(|bucket| !state.holds(bucket)) {
        return Err(inconsistent(shard, format_args!("the page {key:?} belongs to another shard")));
    }
    if let PageKey::Chunk(chunk) = key {
        let found = game.land().audit_chunk(chunk, page).map_err(|error| inconsistent(shard, error))?;
        audit.fields += found.owned;
        audit.highest_version = audit.highest_version.max(found.highest_version);
    }
    Ok(())
}
