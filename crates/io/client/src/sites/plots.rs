//! Plots: the squares of a chunk in which a farm can begin. They lie on a lattice, so two suggestions are either equal or compatible.

use std::collections::BTreeSet;
use std::sync::Arc;
use world::grid::CHUNK;
use world::rules::TerrainSet;
use world::{BuildingId, ChunkId, FieldId, FieldView, RuleBook, Terrain, TerrainMap};

/// The free fields on each side of a plot's middle, in a world without camps.
const OPEN_RADIUS: u32 = 4;
/// A town takes no more strangers with this many players, unless the rules limit its camps.
const OPEN_CAPACITY: usize = 16;
/// One part in this many of a town's camps is kept for the friends of its players.
const FRIENDS_PART: usize = 4;
/// The smallest radius of a plot, whatever a camp reserves.
const MIN_RADIUS: u32 = 3;

#[derive(Clone, Copy, Debug)]
pub(super) struct PlotRules {
    radius: u32,
    max_camps: Option<usize>,
    camp: Option<BuildingId>,
    /// The terrains that the middle of a plot, and two thirds of the fields around it, must have.
    soil: TerrainSet,
    /// A town has at least one part in this many of the lattice's plots.
    min_part: usize,
}

/// The state of a town.
#[derive(Clone, Debug)]
pub(super) struct Occupancy {
    /// One field of each player there.
    pub settlers: Vec<FieldId>,
    pub free: Vec<FieldId>,
    /// How many more strangers it takes.
    pub room: usize,
    /// Whether the rules allow another player.
    pub admits_friends: bool,
}

impl PlotRules {
    pub fn new(rules: &RuleBook, terrain: Option<Terrain>) -> Self {
        let camps = rules.mechanics.camps.as_ref();
        let suits = |it: &Terrain| rules.crops.is_empty() || rules.crops.iter().any(|crop| crop.grows_on.contains(*it));
        let fertile = || Terrain::ALL.into_iter().filter(|it| it.claimable()).filter(suits).collect();
        Self {
            radius: camps.map_or(OPEN_RADIUS, |camps| u32::from(camps.reserves).clamp(MIN_RADIUS, CHUNK / 2 - 1)),
            max_camps: camps.map(|camps| camps.per_chunk.into()),
            camp: camps.map(|camps| camps.building),
            soil: terrain.map_or_else(fertile, |terrain| [terrain].into_iter().collect()),
            min_part: if terrain.is_some() { 16 } else { 3 },
        }
    }

    /// The middles of the plots that the terrain allows; `None` if they are too few for a town.
    pub fn lay_out(&self, terrain: &TerrainMap, chunk: ChunkId) -> Option<Arc<[FieldId]>> {
        let has_soil = |field: &FieldId| self.soil.contains(terrain.at(*field));
        // Terrain is costly to compute, and a scan may cross an ocean.
        lattice(chunk, CHUNK / 2).find(has_soil)?;

        let all = || lattice(chunk, 2 * self.radius + 2);
        let plots: Arc<[FieldId]> = all().filter(has_soil).filter(|middle| self.is_usable(terrain, *middle)).collect();
        (plots.len() * self.min_part >= all().count()).then_some(plots)
    }

    /// Whether every field around `middle` can be claimed, and most have the right soil.
    fn is_usable(&self, terrain: &TerrainMap, middle: FieldId) -> bool {
        let radius = self.radius.min(OPEN_RADIUS);
        let around = |middle: u32| middle - radius..=middle + radius;
        let mut other_soil = 0;
        around(middle.y()).flat_map(|y| around(middle.x()).map(move |x| FieldId::new(x, y))).all(|field| {
            let Ok(here) = field.map(|field| terrain.at(field)) else { return false };
            other_soil += u32::from(!self.soil.contains(here));
            here.claimable() && 3 * other_soil <= (2 * radius + 1).pow(2)
        })
    }

    /// Which `plots` are free among the `fields` of their chunk.
    pub fn occupancy(&self, plots: &[FieldId], fields: &[FieldView]) -> Occupancy {
        let (mut owners, mut settlers, mut free) = (BTreeSet::new(), Vec::new(), plots.to_vec());
        for view in fields.iter().filter(|view| view.owner.is_some()) {
            settlers.extend(owners.insert(view.owner).then_some(view.field));

            // The reserves of two camps must not overlap.
            let is_camp = self.camp.is_some_and(|camp| view.structures.contains(&camp));
            let clearance = if is_camp { 2 * self.radius } else { self.radius };
            free.retain(|plot| distance(*plot, view.field) > clearance);
        }

        // Without camps, a friend can claim any free field, so nothing is kept.
        let capacity = self.max_camps.map_or(OPEN_CAPACITY, |camps| camps - camps / FRIENDS_PART);
        let kept_plots = self.max_camps.map_or(0, |camps| camps.min(plots.len()) / FRIENDS_PART);
        Occupancy {
            room: capacity.saturating_sub(settlers.len()).min(free.len().saturating_sub(kept_plots)),
            admits_friends: self.max_camps.is_none_or(|camps| settlers.len() < camps),
            settlers,
            free,
        }
    }
}

/// The middles of the squares with this `side` that fit into a chunk.
fn lattice(chunk: ChunkId, side: u32) -> impl Iterator<Item = FieldId> {
    let along =
        move |chunk: u32| (0..CHUNK / side).map(move |nth| chunk * CHUNK + CHUNK % side / 2 + nth * side + side / 2);
    along(chunk.cy()).flat_map(move |y| along(chunk.cx()).flat_map(move |x| FieldId::new(x, y)))
}

pub(super) fn distance(one: FieldId, other: FieldId) -> u32 {
    one.x().abs_diff(other.x()).max(one.y().abs_diff(other.y()))
}
