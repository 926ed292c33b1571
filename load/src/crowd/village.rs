//! Where the players live: eleven to a chunk, each on a plot of its own, and out of sight of the next village.

use crate::Usage;
use std::cell::RefCell;
use std::collections::VecDeque;
use tokio::time::Instant;
use world::grid::{CHUNK, CHUNKS};
use world::{FieldId, TerrainMap};

/// The players of a village: a change has ten others to see it.
pub const VILLAGERS: u32 = 11;
/// The chunk where the villages begin, on a continent of the shipped worlds.
const CORNER: (u32, u32) = (384, 96);
/// The width of the settled land, and the distance between villages; in chunks.
const WIDTH: u32 = 126;
const SPACING: usize = 3;
/// The fields on each side of a plot's middle: what a camp reserves in the commons.
const PLOT_RADIUS: u32 = 3;
/// The changes that a village remembers: those of about a minute.
const REMEMBERED: usize = 32;

/// A command that the neighbours should see.
#[derive(Debug)]
struct Change {
    field: FieldId,
    /// The field's version before the command.
    version: u32,
    due: Instant,
    /// A bit for each villager who has seen or made it.
    known_to: u16,
}

#[derive(Debug)]
pub struct Village {
    /// The column and row of its chunk.
    pub chunk: (u32, u32),
    changes: RefCell<VecDeque<Change>>,
}

/// Villages for this many players, where all plots can be claimed.
pub fn lay_out(terrain: &TerrainMap, players: u32) -> Result<Vec<Village>, Usage> {
    let row = |cy| (CORNER.0..CORNER.0 + WIDTH).step_by(SPACING).map(move |cx| (cx, cy));
    let sites = (CORNER.1..CHUNKS - 1)
        .step_by(SPACING)
        .flat_map(row)
        .map(|chunk| Village { chunk, changes: RefCell::default() });
    let is_dry =
        |site: &Village| (0..VILLAGERS).flat_map(|player| site.plot(player)).all(|field| terrain.at(field).claimable());

    let wanted = players.div_ceil(VILLAGERS) as usize;
    let villages: Vec<_> = sites.filter(is_dry).take(wanted).collect();
    if villages.len() < wanted {
        return Err(Usage(format!("this world has no room for a crowd of {players}")));
    }
    Ok(villages)
}

impl Village {
    /// The middle of a player's plot. A screen around it touches two chunks on average, as it does around any field.
    pub fn home(&self, player: u32) -> (u32, u32) {
        let plot = player % VILLAGERS;
        (self.chunk.0 * CHUNK + 12 + plot % 4 * 8, self.chunk.1 * CHUNK + 8 + plot / 4 * 8)
    }

    /// The fields of a player's plot, the middle first.
    pub fn plot(&self, player: u32) -> impl Iterator<Item = FieldId> + use<> {
        let (x, y) = self.home(player);
        let around = |middle| (middle..=middle + PLOT_RADIUS).chain(middle - PLOT_RADIUS..middle);
        around(y).flat_map(move |y| around(x).flat_map(move |x| FieldId::new(x, y)))
    }

    /// Notes that `player` is about to change a field that has this version.
    pub fn announce(&self, player: u32, field: FieldId, version: u32, due: Instant) {
        let mut changes = self.changes.borrow_mut();
        changes.truncate(REMEMBERED - 1);
        changes.push_front(Change { field, version, due, known_to: bit(player) });
    }

    /// Forgets a command that has failed, so that the field's next change is not taken for it.
    pub fn retract(&self, field: FieldId, due: Instant) {
        self.changes.borrow_mut().retain(|change| (change.field, change.due) != (field, due));
    }

    /// `player` sees a field at this version. `sighted` gets the due time of each command that is news to the player.
    pub fn see(&self, player: u32, field: FieldId, version: u32, mut sighted: impl FnMut(Instant)) {
        for change in self.changes.borrow_mut().iter_mut() {
            if change.field == field && change.version < version && change.known_to & bit(player) == 0 {
                change.known_to |= bit(player);
                sighted(change.due);
            }
        }
    }
}

fn bit(player: u32) -> u16 {
    1 << (player % VILLAGERS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_neighbour_sees_each_change_once_even_if_two_come_as_one() {
        let village = Village { chunk: CORNER, changes: RefCell::default() };
        let field = village.plot(0).next().unwrap();
        village.announce(0, field, 4, Instant::now());
        village.announce(0, field, 5, Instant::now());
        let sightings = |(player, version)| {
            let mut count = 0;
            village.see(player, field, version, |_| count += 1);
            count
        };
        assert_eq!([(0, 6), (1, 4), (1, 5), (1, 5), (1, 6), (2, 6)].map(sightings), [0, 0, 1, 0, 1, 2]);
    }
}
