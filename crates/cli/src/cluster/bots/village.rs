//! Where bots settle. They leave a town's best sites to people and farm around them, so that a newcomer's first screen has neighbours.

use super::persona::FARM_RADIUS;
use client::{Client, ReadOptions, SiteQuery};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use world::grid::CHUNK;
use world::{ChunkId, FieldId, Rect};

/// Bots avoid the fields that the tour and the help tell users to claim.
const RESERVED: (RangeInclusive<u32>, RangeInclusive<u32>) = (30_978..=30_985, 8_187..=8_193);
/// A town takes no newcomers once it has 16 players.
const BOTS_PER_VILLAGE: usize = 12;
/// A site is suggested while this many fields on each side of it are free.
const SITE_RADIUS: u32 = 4;
/// The chunks that are tried for a region's next village.
const MAX_TRIES: u32 = 8;

/// Hands out lots, which are the middles of future farms.
pub struct Villages {
    client: Client,
    /// The village that each region is filling.
    open: BTreeMap<String, Village>,
    founded: BTreeSet<ChunkId>,
}

struct Village {
    site: FieldId,
    lots: std::vec::IntoIter<FieldId>,
}

impl Villages {
    pub fn new(client: Client) -> Self {
        Self { client, open: BTreeMap::new(), founded: BTreeSet::new() }
    }

    /// `None` if the bot must take a site like any player: camps keep their own distances.
    pub async fn next_lot(&mut self, region: &str) -> Option<FieldId> {
        if self.client.rules().mechanics.camps.is_some() {
            return None;
        }

        if self.open.get(region).is_none_or(|village| village.lots.len() == 0) {
            let village = self.found(region).await?;
            self.open.insert(region.to_owned(), village);
        }
        self.open.get_mut(region)?.lots.next()
    }

    /// A region's first village is where its newcomers settle, and each further one is east of the last.
    async fn found(&mut self, region: &str) -> Option<Village> {
        let mut query = SiteQuery::default();
        query.region = Some(region.to_owned());
        let mut last = self.open.get(region).map(|village| village.site);

        for step in 1..=MAX_TRIES {
            query.near = last.and_then(|site| FieldId::new(site.x() + step * CHUNK, site.y()).ok());
            let sites: Vec<FieldId> = self.client.sites(&query).await.ok()?.iter().map(|site| site.field).collect();
            let site = *sites.first()?;
            if !self.founded.insert(site.chunk()) {
                last = Some(site);
                continue;
            }

            let view = self.client.view(Rect::of_chunk(site.chunk()), ReadOptions::usual()).await.ok()?;
            let owned: BTreeSet<FieldId> =
                view.fields.iter().filter(|it| it.owner.is_some()).map(|it| it.field).collect();
            let is_free =
                |field| !owned.contains(&field) && !is_reserved(field) && self.client.terrain().at(field).claimable();
            return Some(Village { site, lots: lots_around(&sites, site.chunk(), is_free).into_iter() });
        }
        None
    }
}

/// The lots of a chunk that are nearest to `sites`, leave these free, and have a path between them.
fn lots_around(sites: &[FieldId], chunk: ChunkId, is_free: impl Fn(FieldId) -> bool) -> Vec<FieldId> {
    let square = |left: u32, top: u32, side: u32| {
        (top..top + side).flat_map(move |y| (left..left + side).flat_map(move |x| FieldId::new(x, y)))
    };
    let is_apart = |lot: FieldId, others: &[FieldId], distance: u32| {
        others.iter().all(|other| other.x().abs_diff(lot.x()).max(other.y().abs_diff(lot.y())) > distance)
    };
    let side = 2 * FARM_RADIUS + 1;

    let inner = square(chunk.cx() * CHUNK + FARM_RADIUS, chunk.cy() * CHUNK + FARM_RADIUS, CHUNK - 2 * FARM_RADIUS);
    let mut candidates: Vec<FieldId> = inner.filter(|lot| is_apart(*lot, sites, SITE_RADIUS + FARM_RADIUS)).collect();
    // Screens are wider than high.
    candidates.sort_by_cached_key(|lot| {
        sites.iter().map(|site| (2 * site.x().abs_diff(lot.x())).max(3 * site.y().abs_diff(lot.y()))).min()
    });

    let mut lots = Vec::new();
    for lot in candidates {
        // A farm may lose a few fields to a shore.
        let lost =
            || square(lot.x() - FARM_RADIUS, lot.y() - FARM_RADIUS, side).filter(|field| !is_free(*field)).count();
        if lots.len() < BOTS_PER_VILLAGE && is_apart(lot, &lots, side) && is_free(lot) && lost() <= 3 {
            lots.push(lot);
        }
    }
    lots
}

pub fn is_reserved(field: FieldId) -> bool {
    RESERVED.0.contains(&field.x()) && RESERVED.1.contains(&field.y())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_that_the_first_steps_claim_are_left_to_people() {
        let tour = [
            include_str!("../../../../../docs/tour.md"),
            include_str!("../supervisor.rs"),
            include_str!("../../cli.rs"),
        ]
        .concat();
        let mut claimed = 0;
        for rest in tour.split("claim ").skip(1) {
            let Some(Ok(field)) = rest.split(' ').next().map(str::parse) else { continue };
            assert!(is_reserved(field), "a bot may have been at {field}");
            claimed += 1;
        }
        assert!(claimed > 4, "the first steps claim {claimed} fields");
    }
}
