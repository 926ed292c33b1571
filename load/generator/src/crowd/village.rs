//! Where the players live, and which neighbours have seen a change. A village is the players of one chunk.

use crate::Usage;
use serde::Serialize;
use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use tokio::time::Instant;
use world::grid::{CHUNK, CHUNKS};
use world::{FieldId, TerrainMap};

/// The players of a village in the fixed layout: a change has ten others to see it.
pub const VILLAGERS: u32 = 11;
/// The chunk where the fixed layout begins, on a continent of the shipped worlds.
const CORNER: (u32, u32) = (384, 96);
/// The width of the settled land, and the distance between villages; in chunks.
const WIDTH: u32 = 126;
pub const SPACING: usize = 3;
/// The fields on each side of a plot's middle: what a camp reserves in the commons.
const PLOT_RADIUS: u32 = 3;
/// The changes that a village remembers: those of about a minute.
const REMEMBERED: usize = 32;

/// How the players find their land.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, clap::ValueEnum, strum::Display)]
#[strum(serialize_all = "lowercase")]
#[serde(rename_all = "snake_case")]
pub enum Layout {
    /// Where their gateway suggests
    #[default]
    Sites,
    /// Eleven to a chunk, out of sight of the next village
    Fixed,
}

/// A command that the neighbours should see.
#[derive(Debug)]
struct Change {
    field: FieldId,
    /// The field's version before the command.
    version: u32,
    due: Instant,
    /// The villagers who have seen or made it.
    known_to: Vec<u32>,
}

#[derive(Debug)]
pub struct Village {
    /// The column and row of its chunk.
    pub chunk: (u32, u32),
    residents: RefCell<BTreeSet<u32>>,
    changes: RefCell<VecDeque<Change>>,
}

/// The fixed layout: the middle of each player's plot, in villages where all plots can be claimed. They are `spacing` chunks apart.
pub fn lay_out(terrain: &TerrainMap, players: u32, spacing: usize) -> Result<Vec<(u32, u32)>, Usage> {
    let row = |cy| (CORNER.0..CORNER.0 + WIDTH).step_by(spacing).map(move |cx| (cx, cy));
    let chunks = (CORNER.1..CHUNKS - 1).step_by(spacing).flat_map(row);
    // A screen around such a home touches two chunks on average, as it does around any field.
    let homes_in = |(cx, cy): (u32, u32)| {
        (0..VILLAGERS).map(move |nth| (cx * CHUNK + 12 + nth % 4 * 8, cy * CHUNK + 8 + nth / 4 * 8))
    };
    let is_dry = |chunk: &(u32, u32)| homes_in(*chunk).flat_map(plot).all(|field| terrain.at(field).claimable());

    let homes: Vec<_> = chunks.filter(is_dry).flat_map(homes_in).take(players as usize).collect();
    if homes.len() < players as usize {
        return Err(Usage(format!("this world has no room for a crowd of {players}")));
    }
    Ok(homes)
}

/// The block of level 1 that has this home.
pub fn area_of(home: (u32, u32)) -> (u32, u32) {
    (home.0 / (4 * CHUNK), home.1 / (4 * CHUNK))
}

/// The fields of the plot around a home that lie in its chunk, the middle first.
pub fn plot((x, y): (u32, u32)) -> impl Iterator<Item = FieldId> {
    let around = |middle: u32| (middle..=middle + PLOT_RADIUS).chain(middle.saturating_sub(PLOT_RADIUS)..middle);
    let fields = around(y).flat_map(move |y| around(x).flat_map(move |x| FieldId::new(x, y)));
    fields.filter(move |field| field.x() / CHUNK == x / CHUNK && field.y() / CHUNK == y / CHUNK)
}

impl Village {
    pub fn new(chunk: (u32, u32)) -> Self {
        Self { chunk, residents: RefCell::default(), changes: RefCell::default() }
    }

    pub fn admit(&self, player: u32) {
        self.residents.borrow_mut().insert(player);
    }

    /// The number of the other players who live here.
    pub fn neighbours(&self, player: u32) -> u64 {
        self.residents.borrow().iter().filter(|other| **other != player).count() as u64
    }

    /// Notes that `player` is about to change a field that has this version.
    pub fn announce(&self, player: u32, field: FieldId, version: u32, due: Instant) {
        let mut changes = self.changes.borrow_mut();
        changes.truncate(REMEMBERED - 1);
        changes.push_front(Change { field, version, due, known_to: vec![player] });
    }

    /// Forgets a command that has failed, so that the field's next change is not taken for it.
    pub fn retract(&self, field: FieldId, due: Instant) {
        self.changes.borrow_mut().retain(|change| (change.field, change.due) != (field, due));
    }

    /// `player` sees a field at this version. `sighted` gets the due time of each command that is news to the player.
    pub fn see(&self, player: u32, field: FieldId, version: u32, mut sighted: impl FnMut(Instant)) {
        for change in self.changes.borrow_mut().iter_mut() {
            if change.field == field && change.version < version && !change.known_to.contains(&player) {
                change.known_to.push(player);
                sighted(change.due);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_neighbour_sees_each_change_once_even_if_two_come_as_one() {
        let village = Village::new(CORNER);
        let field = FieldId::new(1, 2).unwrap();
        village.announce(0, field, 4, Instant::now());
        village.announce(0, field, 5, Instant::now());
        let sightings = |(player, version)| {
            let mut count = 0;
            village.see(player, field, version, |_| count += 1);
            count
        };
        assert_eq!([(0, 6), (1, 4), (1, 5), (1, 5), (1, 6), (12, 6)].map(sightings), [0, 0, 1, 0, 1, 2]);
    }
}
