//! Rebuilds the ownership index from checkpoint pages, which arrive in any order.

use super::{ChunkCounts, Estates};
use crate::{Banner, ChunkId, PlayerName, grid::CHUNK};
use primitives::SeededMap;
use std::collections::BTreeMap;

/// Collects ownership entries. Sorting them by player and chunk lets each player's list grow at its end.
#[derive(Debug, Default)]
pub struct EstatesBuilder {
    /// One entry per player and page.
    players: Vec<(PlayerName, ChunkCounts)>,
    chunks: BTreeMap<ChunkId, [u16; Banner::COUNT]>,
}

impl EstatesBuilder {
    /// Adds a chunk's owners with their numbers of fields; `None` if these are impossible.
    pub fn add_chunk(&mut self, chunk: ChunkId, owners: &[(PlayerName, u16)]) -> Option<()> {
        self.players.reserve(owners.len());
        owners.iter().try_for_each(|(player, fields)| {
            self.players.push((*player, ChunkCounts::One((chunk, *fields))));
            self.count(player, chunk, *fields)
        })
    }

    /// Adds a player's chunks, except those to `skip`; `None` if the list is impossible.
    pub fn add_player(
        &mut self,
        player: PlayerName,
        mut chunks: Vec<(ChunkId, u16)>,
        skip: impl Fn(&ChunkId) -> bool,
    ) -> Option<()> {
        let sorted = chunks.windows(2).all(|pair| pair[0].0 < pair[1].0);
        let possible = chunks.iter().all(|entry| (1..=CHUNK * CHUNK).contains(&u32::from(entry.1)));
        if chunks.is_empty() || !sorted || !possible {
            return None;
        }
        chunks.retain(|(chunk, _)| !skip(chunk));
        chunks.iter().try_for_each(|(chunk, fields)| self.count(&player, *chunk, *fields))?;
        self.players.extend(ChunkCounts::new(chunks).map(|estate| (player, estate)));
        Some(())
    }

    fn count(&mut self, player: &PlayerName, chunk: ChunkId, fields: u16) -> Option<()> {
        let counts = self.chunks.entry(chunk).or_default();
        let all = u32::from(fields) + counts.iter().map(|count| u32::from(*count)).sum::<u32>();
        if fields == 0 || all > CHUNK * CHUNK {
            return None;
        }
        counts[Banner::of(player).index()] += fields;
        Some(())
    }

    /// Replaces the ownership entries of `estates`. Fails with a chunk that has listed an owner twice.
    pub fn build(mut self, estates: &mut Estates) -> Result<(), ChunkId> {
        let first = |estate: &ChunkCounts| estate.chunks()[0].0;
        self.players
            .sort_unstable_by(|(one, here), (other, there)| one.cmp(other).then(first(here).cmp(&first(there))));
        let mut twice = None;
        self.players.dedup_by(|(next, more), (player, estate)| {
            let is_same = next == player;
            if is_same {
                for &(chunk, fields) in more.chunks() {
                    if estate.chunks().binary_search_by_key(&chunk, |entry| entry.0).is_ok() {
                        twice = Some(chunk);
                    }
                    estate.add(chunk, fields);
                }
            }
            is_same
        });
        estates.owned = self.chunks.values().flatten().map(|count| u64::from(*count)).sum();
        estates.chunks = self.chunks;
        estates.players = SeededMap::of_distinct(self.players);
        twice.map_or(Ok(()), Err)
    }
}
