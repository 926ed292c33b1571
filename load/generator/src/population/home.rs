//! Where players live: homes of 8 x 8 fields, each inside one chunk, no two players on one.

use crate::profile::{Homes, Players};
use world::grid::GRID;
use world::{FieldId, Rect, TerrainMap};

/// Fields along a home's edge.
pub const SIDE: u32 = 8;
/// Homes along the grid's edge.
const HOMES: u32 = GRID / SIDE;
/// All homes.
const ALL: u64 = HOMES as u64 * HOMES as u64;
/// From one player's home to the next one's, where they live anywhere. Odd and no multiple of 5, hence coprime to the number
/// of homes, so that none comes twice; near the golden section of it, so that they spread.
const STRIDE: u64 = 9_656_781_247;
/// The number of candidate homes that a player tries for one with enough dry land.
const TRIES: u64 = 16;

/// 8 x 8 fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Home {
    x: u32,
    y: u32,
}

impl Home {
    fn nth(index: u64) -> Self {
        let index = index % ALL;
        let part = |value: u64| u32::try_from(value).expect("less than the homes along an edge");
        Self { x: part(index % u64::from(HOMES)), y: part(index / u64::from(HOMES)) }
    }

    /// The home that `field` is in.
    pub fn of(field: FieldId) -> Self {
        Self { x: field.x() / SIDE, y: field.y() / SIDE }
    }

    /// The home as a single number.
    pub fn pack(self) -> u64 {
        u64::from(self.y) * u64::from(HOMES) + u64::from(self.x)
    }

    /// The inverse of [`Self::pack`].
    pub fn unpack(packed: u64) -> Self {
        Self::nth(packed)
    }

    /// Its field of this number, 0 to 63.
    pub fn field(self, bit: u32) -> FieldId {
        let (x, y) = (self.x * SIDE + bit % SIDE, self.y * SIDE + bit / SIDE % SIDE);
        FieldId::new(x, y).expect("homes cover the grid and nothing else")
    }

    /// The number of `field` in it.
    pub fn bit(self, field: FieldId) -> Option<u32> {
        (Self::of(field) == self).then(|| field.y() % SIDE * SIDE + field.x() % SIDE)
    }

    /// A square of `side` fields with this home in its north-west corner.
    pub fn view(self, side: u32) -> Rect {
        Rect::new(self.field(0), side, side).expect("a profile's views are small")
    }

    /// Whether at least half of it can be claimed, as far as its diagonal shows.
    fn dry(self, terrain: &TerrainMap) -> bool {
        let diagonal = (0..SIDE).map(|nth| self.field(nth * SIDE + nth));
        diagonal.filter(|field| terrain.at(*field).claimable()).count() * 2 >= SIDE as usize
    }
}

/// Assigns a home to each player.
#[derive(Debug)]
pub struct Map {
    /// The seed's offset of all homes.
    offset: u64,
    players: u64,
    /// Largest first; none where players live anywhere.
    cities: Vec<City>,
}

#[derive(Debug)]
struct City {
    /// The first player that lives there.
    first: u64,
    size: u64,
    center: Home,
}

impl Map {
    /// Where the players of this seed live.
    pub fn new(players: &Players, seed: u64) -> Result<Self, String> {
        let count = u64::from(players.count);
        let offset = crate::population::rng::mix(seed) % ALL;
        let cities = match players.homes {
            Homes::Uniform | Homes::Fresh => Vec::new(),
            Homes::Cities => cities(players, offset)?,
        };
        Ok(Self { offset, players: count, cities })
    }

    /// Where this player lives.
    pub fn home(&self, player: u32, terrain: &TerrainMap) -> Home {
        let homes = (0..TRIES).map(|attempt| self.candidate(u64::from(player), attempt));
        let mut first = None;
        for home in homes {
            if home.dry(terrain) {
                return home;
            }
            first.get_or_insert(home);
        }
        first.expect("there is more than one try")
    }

    /// The home that a player tries in this attempt. No two players share a candidate.
    fn candidate(&self, player: u64, attempt: u64) -> Home {
        let after = self.cities.partition_point(|city| city.first <= player);
        match after.checked_sub(1).map(|place| &self.cities[place]) {
            None => Home::nth(self.offset + (player + attempt * self.players) % ALL * STRIDE % ALL),
            Some(city) => {
                let (dx, dy) = spiral(player - city.first + attempt * city.size);
                let shift = |at: u32, by: i64| u32::try_from(i64::from(at) + by).expect("a city stays inside its cell");
                Home { x: shift(city.center.x, dx), y: shift(city.center.y, dy) }
            }
        }
    }
}

/// Cities far enough from each other, and from the edge, that no two players look at the same home.
fn cities(players: &Players, offset: u64) -> Result<Vec<City>, String> {
    let count = u64::from(players.count);
    let weight = |rank: u32| f64::from(rank).powf(-players.exponent.0);
    let whole: f64 = (1..=players.cities).map(weight).sum();
    #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a part of a 32-bit count")]
    let mut sizes: Vec<u64> =
        (1..=players.cities).map(|rank| (f64::from(players.count) * weight(rank) / whole) as u64).collect();
    // The largest city gets the remainder.
    sizes[0] += count - sizes.iter().sum::<u64>();
    let across = (sizes[0] * TRIES).isqrt() + 2;
    let cells = u64::from(HOMES) / across;
    let room = cells * cells;
    if room < u64::from(players.cities) {
        let most = players.cities;
        return Err(format!(
            "{most} cities with {} players in the largest do not fit the grid: fewer of either",
            sizes[0]
        ));
    }
    let step = (room * 5 / 8..=room + 1)
        .find(|step| gcd(*step, room) == 1)
        .expect("one more than the number is coprime to it");
    let mut first = 0;
    let mut cities = Vec::with_capacity(sizes.len());
    for (rank, size) in sizes.into_iter().enumerate() {
        let cell = (offset % room + rank as u64 * step) % room;
        let middle = |cell: u64| u32::try_from(cell * across + across / 2).expect("on the grid");
        cities.push(City { first, size, center: Home { x: middle(cell % cells), y: middle(cell / cells) } });
        first += size;
    }
    Ok(cities)
}

fn gcd(a: u64, b: u64) -> u64 {
    if b == 0 { a } else { gcd(b, a % b) }
}

/// The place of this number on a square spiral around the origin.
fn spiral(number: u64) -> (i64, i64) {
    let number = i64::try_from(number).expect("a city's homes are few");
    // Rings have 8, 16, 24, ... places around the first.
    let root = number.isqrt();
    let ring = (root + 1) / 2;
    if ring == 0 {
        return (0, 0);
    }
    let along = number - (2 * ring - 1).pow(2);
    let (side, step) = (along / (2 * ring), along % (2 * ring));
    match side {
        0 => (ring, step - ring + 1),
        1 => (ring - 1 - step, ring),
        2 => (-ring, ring - 1 - step),
        _ => (step - ring + 1, -ring),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::profile::Profile;
    use std::collections::BTreeSet;
    use world::WorldSeed;

    fn players(count: u32, more: &str) -> Players {
        let text = format!("about = ''\n[players]\ncount = {count}\n{more}\n[arrival]\nrate = 1\n[mix]\nclaim = 1");
        Profile::parse("test", &text).unwrap().players
    }

    #[test]
    fn a_spiral_visits_every_place_once_from_the_middle() {
        let places: BTreeSet<(i64, i64)> = (0..25).map(spiral).collect();
        let square: BTreeSet<(i64, i64)> = (-2..=2).flat_map(|x| (-2..=2).map(move |y| (x, y))).collect();
        assert_eq!(places, square);
    }

    #[test]
    fn a_homes_fields_lie_in_one_chunk_and_know_their_number() {
        for home in [Home::nth(0), Home::nth(ALL - 1), Home::nth(7_000_000_123)] {
            let chunks: BTreeSet<_> = (0..64).map(|bit| home.field(bit).chunk()).collect();
            assert_eq!(chunks.len(), 1);
            assert!((0..64).all(|bit| home.bit(home.field(bit)) == Some(bit)));
            assert_eq!(Home::unpack(home.pack()), home);
        }
        assert_eq!(Home::nth(5).bit(Home::nth(6).field(0)), None);
    }

    #[test]
    fn no_two_players_live_in_one_home_and_nearly_all_live_on_land() {
        let terrain = TerrainMap::new(WorldSeed(20_020_315));
        for more in
            ["", "homes = 'cities'\ncities = 20", "homes = 'cities'\ncities = 1", "homes = 'cities'\nexponent = 0"]
        {
            let map = Map::new(&players(20_000, more), 7).unwrap();
            let homes: Vec<Home> = (0..20_000).map(|player| map.home(player, &terrain)).collect();
            assert_eq!(homes.iter().collect::<BTreeSet<_>>().len(), 20_000, "{more}");
            let wet = homes.iter().filter(|home| !home.dry(&terrain)).count();
            assert!(wet < 500, "{wet} of 20,000 live in the water ({more})");
        }
    }

    #[test]
    fn cities_are_as_different_in_size_as_the_exponent_says() {
        let map = Map::new(&players(10_000, "homes = 'cities'\ncities = 4\nexponent = 1"), 7).unwrap();
        let sizes: Vec<u64> = map.cities.iter().map(|city| city.size).collect();
        assert_eq!(sizes, [4_800, 2_400, 1_600, 1_200], "1 : 1/2 : 1/3 : 1/4");
    }

    #[test]
    fn cities_that_do_not_fit_the_grid_are_refused() {
        let refused = Map::new(&players(50_000_000, "homes = 'cities'\ncities = 4096\nexponent = 0.01"), 7);
        assert!(refused.is_ok(), "many small ones fit");
        let refused = Map::new(&players(50_000_000, "homes = 'cities'\ncities = 4096\nexponent = 2"), 7).unwrap_err();
        assert!(refused.contains("do not fit the grid"), "{refused}");
    }
}
