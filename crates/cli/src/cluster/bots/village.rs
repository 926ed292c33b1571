//! Where bots settle. They leave a town's best sites to people and farm around them, so that a newcomer's first screen has neighbours.
//! Further villages lie in sight of the first on a zoomed-out map.

use super::persona::FARM_RADIUS;
use client::{Client, ReadOptions, SiteQuery};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;
use world::grid::CHUNK;
use world::{ChunkId, FieldId, Rect};

/// Bots avoid the fields that the tour and the help tell users to claim.
const RESERVED: [[RangeInclusive<u32>; 2]; 2] =
    [[30_978..=30_985, 8_187..=8_193], [694_217..=694_223, 481_617..=481_623]];
/// The bots of a region's villages, in turn. A town takes no newcomers once it has 16 players.
const VILLAGE_SIZES: [usize; 8] = [9, 6, 3, 2, 12, 4, 1, 7];
/// The least distance between two lots: in the first village, which surrounds the newcomers closely, and where farms have room to grow.
const CLOSE_LOTS: u32 = 2 * FARM_RADIUS + 2;
const WIDE_LOTS: u32 = 10;
/// Villages lie on a sunflower's spiral, so they are about this many fields apart however many there are.
const VILLAGE_DISTANCE: f64 = 95.0;
const GOLDEN_ANGLE: f64 = 2.4;
/// A site is suggested while this many fields on each side of it are free.
const SITE_RADIUS: u32 = 4;
/// The places that are tried for a region's next village.
const MAX_TRIES: u32 = 8;

/// The middle of a future farm.
pub struct Lot {
    pub home: FieldId,
    /// The sites of its village that are left to people.
    pub sites: Arc<[FieldId]>,
}

/// Hands out lots.
pub struct Villages {
    client: Client,
    regions: BTreeMap<String, Region>,
    founded: BTreeSet<ChunkId>,
}

#[derive(Default)]
struct Region {
    /// Where its newcomers settle; `None` before its first village.
    middle: Option<FieldId>,
    villages: usize,
    /// The places of the spiral that have been tried.
    places: u32,
    /// Those that are left in its latest village.
    lots: std::vec::IntoIter<Lot>,
}

impl Villages {
    pub fn new(client: Client) -> Self {
        Self { client, regions: BTreeMap::new(), founded: BTreeSet::new() }
    }

    /// `None` if the bot must take a site like any player: camps keep their own distances.
    pub async fn next_lot(&mut self, name: &str) -> Option<Lot> {
        if self.client.rules().mechanics.camps.is_some() {
            return None;
        }

        let mut region = self.regions.remove(name).unwrap_or_default();
        if region.lots.len() == 0 {
            region.lots = self.found(name, &mut region).await.unwrap_or_default().into_iter();
        }
        let lot = region.lots.next();
        self.regions.insert(name.to_owned(), region);
        lot
    }

    /// The lots of the region's next village.
    async fn found(&mut self, name: &str, region: &mut Region) -> Option<Vec<Lot>> {
        let mut query = SiteQuery::default();
        query.region = Some(name.to_owned());

        for _ in 0..MAX_TRIES {
            query.near = region.middle.and_then(|middle| place_around(middle, region.places));
            region.places += 1;
            let sites: Arc<[FieldId]> = self.client.sites(&query).await.ok()?.iter().map(|site| site.field).collect();
            let site = *sites.first()?;
            region.middle.get_or_insert(site);
            if !self.founded.insert(site.chunk()) {
                continue;
            }

            let view = self.client.view(Rect::of_chunk(site.chunk()), ReadOptions::usual()).await.ok()?;
            let owned: BTreeSet<FieldId> =
                view.fields.iter().filter(|it| it.owner.is_some()).map(|it| it.field).collect();
            let is_free =
                |field| !owned.contains(&field) && !is_reserved(field) && self.client.terrain().at(field).claimable();

            let (spacing, sites) = if region.villages == 0 { (CLOSE_LOTS, sites) } else { (WIDE_LOTS, [site].into()) };
            let size = VILLAGE_SIZES[region.villages % VILLAGE_SIZES.len()];
            region.villages += 1;
            let homes = lots_around(&sites, site.chunk(), spacing, is_free).into_iter().take(size);
            return Some(homes.map(|home| Lot { home, sites: sites.clone() }).collect());
        }
        None
    }
}

/// The `nth` place of the spiral; `None` outside the world.
#[expect(clippy::cast_possible_truncation, reason = "an offset is far below 2^31")]
fn place_around(middle: FieldId, nth: u32) -> Option<FieldId> {
    let radius = VILLAGE_DISTANCE * f64::from(nth).sqrt();
    let (sine, cosine) = (GOLDEN_ANGLE * f64::from(nth)).sin_cos();
    // Screens are wider than high.
    let x = middle.x().checked_add_signed((radius * cosine) as i32)?;
    let y = middle.y().checked_add_signed((radius * sine * 0.6) as i32)?;
    FieldId::new(x, y).ok()
}

pub fn distance(one: FieldId, other: FieldId) -> u32 {
    one.x().abs_diff(other.x()).max(one.y().abs_diff(other.y()))
}

/// Whether a bot on this field would keep one of the `sites` from being suggested.
pub fn blocks(field: FieldId, sites: &[FieldId]) -> bool {
    sites.iter().any(|site| distance(*site, field) <= SITE_RADIUS)
}

/// The lots of a chunk that are nearest to `sites`, leave these free, and are `spacing` apart.
fn lots_around(sites: &[FieldId], chunk: ChunkId, spacing: u32, is_free: impl Fn(FieldId) -> bool) -> Vec<FieldId> {
    let square = |left: u32, top: u32, side: u32| {
        (top..top + side).flat_map(move |y| (left..left + side).flat_map(move |x| FieldId::new(x, y)))
    };
    let is_apart = |lot, others: &[FieldId], least| others.iter().all(|other| distance(*other, lot) >= least);
    let side = 2 * FARM_RADIUS + 1;

    let inner = square(chunk.cx() * CHUNK + FARM_RADIUS, chunk.cy() * CHUNK + FARM_RADIUS, CHUNK - 2 * FARM_RADIUS);
    let mut candidates: Vec<FieldId> =
        inner.filter(|lot| is_apart(*lot, sites, SITE_RADIUS + FARM_RADIUS + 1)).collect();
    // Screens are wider than high.
    candidates.sort_by_cached_key(|lot| {
        sites.iter().map(|site| (2 * site.x().abs_diff(lot.x())).max(3 * site.y().abs_diff(lot.y()))).min()
    });

    let mut lots = Vec::new();
    for lot in candidates {
        // A farm may lose a few fields to a shore.
        let lost =
            || square(lot.x() - FARM_RADIUS, lot.y() - FARM_RADIUS, side).filter(|field| !is_free(*field)).count();
        if is_apart(lot, &lots, spacing) && is_free(lot) && lost() <= 3 {
            lots.push(lot);
        }
    }
    lots
}

pub fn is_reserved(field: FieldId) -> bool {
    RESERVED.iter().any(|[columns, rows]| columns.contains(&field.x()) && rows.contains(&field.y()))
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
