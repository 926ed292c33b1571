//! Checks the estate index against the land, once all reports have arrived.

use super::{Lands, Oracle};
use crate::clock::Time;
use land::Land;
use std::collections::BTreeSet;
use world::PlayerName;

impl Oracle {
    /// Checks the index of every replica.
    pub fn check_final_estates(&mut self, time: Time, lands: &Lands) {
        for nth in 0..lands.values().map(Vec::len).max().unwrap_or(0) {
            let world: Vec<&Land> = lands.values().map(|replicas| &replicas[nth % replicas.len()].1).collect();
            self.check_estates(time, &world);
        }
    }

    /// `world` has one land of each shard.
    pub(super) fn check_estates(&mut self, time: Time, world: &[&Land]) {
        let owners = world.iter().flat_map(|land| land.fields().owners()).map(|(player, _)| player);
        let players: BTreeSet<PlayerName> = owners.chain(self.players.iter().copied()).collect();

        for player in players {
            // An upgrade is under way.
            if world.iter().any(|land| !land.parts().estate_reports.is_enabled()) {
                return;
            }

            let is_deleted = world.iter().any(|land| land.parts().profiles.is_deleted(&player));
            let mut owned: Vec<_> = world
                .iter()
                .filter(|_| !is_deleted)
                .flat_map(|land| land.parts().ownership.chunks_of(&player))
                .copied()
                .collect();
            owned.sort_unstable();
            let indexed: Vec<_> = world.iter().flat_map(|land| land.estates().indexed_estate(&player)).collect();

            self.stats.indexed_chunks += indexed.len() as u64;
            if indexed != owned {
                self.report(time, "estate index", format!("{player} owns {owned:?}, but the index has {indexed:?}"));
            }
        }
    }
}
