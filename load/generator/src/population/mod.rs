//! The simulated players: their homes, their next actions, and what each of them must own.
//!
//! This module is pure: time, answers and the shape of the world come in as values, and actions go out. A player takes 56 bytes, and 16
//! more while it waits for its turn.

mod actions;
mod answers;
pub mod arrivals;
mod behaviour;
pub mod home;
pub mod names;
pub mod rng;

use crate::common::fresh_land::FreshLand;
use crate::profile::{ActionKind, Homes, Profile, Reads};
pub use answers::{Verdict, Violation};
pub use behaviour::Behaviour;
use client::Read;
use home::{Home, Map};
use names::Names;
use rng::Purpose;
use std::ops::Range;
use wire::Level;
use world::{Acorns, Command, CropId, FieldId, PlayerName, RuleBook, Terrain, TerrainMap};

/// The number of fresh fields that are kept to be read again at the end.
const KEPT: usize = 4_096;
/// What every field on the market costs.
const PRICE: Acorns = Acorns(1);

/// What one player knows. In the bit sets, each bit is a field of its home.
#[derive(Clone, Copy, Debug, Default)]
struct Player {
    /// The player's home, packed, plus one; 0 if it has not settled yet.
    home: u64,
    owned: u64,
    /// Of the owned fields, those that are sown.
    sown: u64,
    /// Of the sown fields, those that have been tended.
    tended: u64,
    /// Fields that the player leaves alone: they are not its land, or their owner is unknown because an answer never came.
    given_up: u64,
    /// How many actions the player has taken.
    steps: u32,
    /// Those of them that were due in the measured time.
    measured: u32,
    /// When everything sown will be ripe, in milliseconds of the run.
    ripe_ms: u32,
    /// The index of the contested field that the player holds, plus one; 0 if it holds none.
    held: u16,
    /// Whether the player may have sold that field by now, or have a contested field that it does not know of.
    unsure: bool,
    entered: bool,
}

const _: () = assert!(size_of::<Player>() <= 56, "millions of them must fit");

/// A player's next action.
#[derive(Clone, Debug, PartialEq)]
pub struct Action {
    /// The name that reports use for it.
    pub kind: ActionKind,
    /// The request to the cluster.
    pub request: Request,
    /// What the answer is checked against.
    pub target: Target,
}

/// A request to the cluster.
#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    /// A command.
    Command(Command),
    /// A read at this consistency level.
    Read(Read, Level),
}

/// The subject of an action, with what was known about it when the request was made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// Nothing but the request itself.
    Nothing,
    /// A field of the player's own home.
    Own {
        /// The field's number in the home.
        bit: u32,
    },
    /// A contested field, which all players want.
    Contested {
        /// Its index among the contested fields.
        place: u16,
    },
    /// A field that no player has visited.
    Fresh {
        /// The field.
        field: FieldId,
    },
    /// A player's home.
    Home {
        /// The player that the home belongs to.
        whose: u32,
        /// The fields that this player owned there.
        owned: u64,
        /// How many actions this player had taken.
        steps: u32,
    },
}

/// Identifies one of several generators that share a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Part {
    /// The generator's index, from 0.
    pub nth: u32,
    /// The number of generators.
    pub of: u32,
}

impl Part {
    /// This generator's share of something that all of them have together; at least one.
    pub fn share(self, all: usize) -> usize {
        let up_to = |nth: u32| all * nth as usize / self.of as usize;
        (up_to(self.nth + 1) - up_to(self.nth)).max(1)
    }
}

/// All players of one generator.
#[derive(Debug)]
pub struct Population {
    players: Vec<Player>,
    part: Part,
    /// The seed of what players do.
    seed: u64,
    names: Names,
    map: Map,
    terrain: TerrainMap,
    reads: Reads,
    groups: Vec<Behaviour>,
    land: u32,
    per_chunk: u32,
    fresh: Option<FreshLand>,
    /// The contested fields, sorted.
    contested: Vec<FieldId>,
    /// A sample of the fresh fields that were claimed, and how many were claimed in total.
    kept: Vec<(FieldId, u32)>,
    claimed_fresh: u64,
    enter: bool,
    /// The acorns with which the players of each group have entered.
    granted: Vec<u64>,
    /// The crop that ripens fastest on each terrain, and how long that takes in milliseconds.
    crops: Vec<(Terrain, CropId, u32)>,
    characters: u8,
    /// What each building costs.
    buildings: Vec<Acorns>,
}

/// What a player wants to do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Intent {
    Claim,
    Farm,
    Look,
    Visit,
    Watch,
    Abandon,
    Contest,
    Market,
}

impl Population {
    /// The players of a profile, in a world with this terrain and these rules.
    pub fn new(
        profile: &Profile,
        seed: u64,
        part: Part,
        terrain: &TerrainMap,
        rules: &RuleBook,
    ) -> Result<Self, String> {
        let players = &profile.players;
        let groups = Behaviour::of(profile, part);
        let own = groups.last().map_or(0, |last| last.players.end);
        let fresh = FreshLand::new(terrain, Purpose::FreshLand.seed(seed));
        let contested = profile.contest.map(|contest| {
            let at = contest.at.unwrap_or_else(|| FreshLand::new(terrain, Purpose::Contest.seed(seed)).next(1));
            contested(at, contest.fields, terrain, part)
        });
        if contested.as_ref().is_some_and(Vec::is_empty) {
            return Err("[contest]: there is no such field for each generator: give it more".to_owned());
        }
        let crops = Terrain::ALL.into_iter().filter_map(|terrain| {
            let needs_nothing = |id: u8| !rules.mechanics.required_buildings.contains_key(&CropId(id));
            let soonest =
                (0_u8..).zip(&rules.crops).filter(|(id, crop)| crop.grows_on.contains(terrain) && needs_nothing(*id));
            let (id, crop) = soonest.min_by_key(|(_, crop)| crop.ripens_after_ms)?;
            Some((terrain, CropId(id), crop.ripens_after_ms))
        });
        Ok(Self {
            players: vec![Player::default(); own as usize],
            part,
            seed: Purpose::Actions.seed(seed),
            names: Names::new(seed, players.name_bytes),
            map: Map::new(players, seed)?,
            terrain: *terrain,
            reads: profile.reads.clone(),
            granted: vec![0; groups.len()],
            groups,
            land: players.land,
            per_chunk: players.per_chunk,
            fresh: (players.homes == Homes::Fresh).then(|| fresh.share(part.nth, part.of)),
            contested: contested.unwrap_or_default(),
            kept: Vec::new(),
            claimed_fresh: 0,
            enter: players.enter,
            crops: crops.collect(),
            characters: u8::try_from(rules.characters.len()).unwrap_or(u8::MAX),
            buildings: rules.buildings.iter().map(|building| building.costs).collect(),
        })
    }

    /// The number of players.
    pub fn count(&self) -> u32 {
        u32::try_from(self.players.len()).expect("counted in 32 bits when they were made")
    }

    /// The name of a player.
    pub fn name(&self, player: u32) -> PlayerName {
        self.names.of(self.number(player))
    }

    /// A player that exists only if this seed has already been played on the cluster.
    pub fn marker(&self) -> PlayerName {
        self.names.marker(self.part.nth)
    }

    /// Whether this name belongs to a player of this run.
    pub fn plays(&self, name: &PlayerName) -> bool {
        self.names.player(name).is_some()
    }

    /// The contested fields, which all players want.
    pub fn contested(&self) -> &[FieldId] {
        &self.contested
    }

    /// How many actions a player has taken.
    pub fn steps(&self, player: u32) -> u32 {
        self.players[player as usize].steps
    }

    /// Records that the player's last action was due in the measured time.
    pub fn measured(&mut self, player: u32) {
        self.players[player as usize].measured += 1;
    }

    /// How many actions each player has taken that were due in the measured time.
    pub fn measured_steps(&self) -> impl Iterator<Item = u32> {
        self.players.iter().map(|player| player.measured)
    }

    /// The first `fields` fields that a player can claim in its home, each with its number there.
    pub fn first_fields(&self, player: u32, fields: u32) -> impl Iterator<Item = (u32, FieldId)> {
        let (home, terrain) = (self.map.home(self.number(player), &self.terrain), self.terrain);
        let all = (0..64).map(move |bit| (bit, home.field(bit)));
        all.filter(move |(_, field)| terrain.at(*field).claimable()).take(fields as usize)
    }

    /// The behaviour of each group.
    pub fn groups(&self) -> &[Behaviour] {
        &self.groups
    }

    /// The group that a player belongs to, by its index.
    pub fn group(&self, player: u32) -> usize {
        self.groups.partition_point(|group| group.players.end <= player)
    }

    /// The players who own land before the run begins.
    pub fn settlers(&self) -> impl Iterator<Item = u32> {
        self.groups.iter().filter(|group| group.settled).flat_map(|group| group.players.clone())
    }

    /// Records that the settlers own their first `fields` fields, as [`Self::first_fields`] lists them.
    pub fn settled_on(&mut self, fields: u32) {
        let settlers: Vec<Range<u32>> =
            self.groups.iter().filter(|group| group.settled).map(|group| group.players.clone()).collect();
        for player in settlers.into_iter().flatten() {
            let owned = self.first_fields(player, fields).fold(0, |owned, (bit, _)| owned | 1 << bit);
            let _ = self.home(player);
            let me = &mut self.players[player as usize];
            (me.owned, me.entered) = (owned, true);
        }
    }

    /// Records that a player from outside this run owns this field of a settler's home.
    pub fn record_taken_field(&mut self, player: u32, bit: u32) {
        self.players[player as usize].owned &= !(1 << bit);
    }

    /// Records the acorns that players of this group were granted.
    pub fn entered_with(&mut self, group: usize, acorns: u64) {
        self.granted[group] += acorns;
    }

    /// A player's number among those of all generators.
    fn number(&self, player: u32) -> u32 {
        player * self.part.of + self.part.nth
    }

    /// The player of this generator with this number, if it has one.
    fn local(&self, number: u32) -> Option<u32> {
        let player = number / self.part.of;
        (number % self.part.of == self.part.nth && player < self.count()).then_some(player)
    }

    /// The player's home. A player without one settles there first.
    fn home(&mut self, player: u32) -> Home {
        let packed = self.players[player as usize].home;
        if let Some(packed) = packed.checked_sub(1) {
            return Home::unpack(packed);
        }
        let home = self.map.home(self.number(player), &self.terrain);
        self.players[player as usize].home = home.pack() + 1;
        home
    }
}

/// Finds `fields` claimable fields, chunk after chunk from `at` on, and returns this generator's share of them.
fn contested(at: FieldId, fields: u16, terrain: &TerrainMap, part: Part) -> Vec<FieldId> {
    let first = FieldId::new(at.x() / 64 * 64, at.y() / 64 * 64).expect("on the grid, since `at` is");
    let mut found = Vec::new();
    let mut corner = first;
    while found.len() < usize::from(fields) {
        let chunk = corner.chunk();
        let dry = (0..4_096).filter_map(|offset| chunk.field(offset)).filter(|field| terrain.at(*field).claimable());
        found.extend(dry);
        let x = (corner.x() + 64) % world::grid::GRID;
        corner = FieldId::new(x, corner.y()).expect("on the grid");
        if corner == first {
            break;
        }
    }
    found.truncate(usize::from(fields));
    let own = |nth: usize| nth % part.of as usize == part.nth as usize;
    let mut own: Vec<FieldId> = (0..).zip(found).filter(|(nth, _)| own(*nth)).map(|(_, field)| field).collect();
    own.sort_unstable();
    own
}

#[cfg(test)]
mod tests;
