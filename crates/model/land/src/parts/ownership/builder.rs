//! Rebuilds the ownership index from checkpoint pages.

use super::{ChunkCounts, Ownership};
use crate::page;
use crate::page::{Checkpoint, PageError, PageFault, PageKey, of_kind};
use crate::parts::chunks::encoding;
use primitives::SeededMap;
use std::collections::{BTreeMap, BTreeSet};
use world::grid::CHUNK;
use world::{Banner, ChunkId, PlayerName};

pub(super) fn restore(checkpoint: &Checkpoint<'_>) -> Result<Ownership, PageError> {
    let invalid = |key| PageFault::Invalid("an impossible list of owners").at(key);
    let mut builder = OwnershipBuilder::default();

    let stored = checkpoint.stored_chunks.iter().copied();
    let chunks: BTreeMap<ChunkId, &[u8]> = stored.chain(checkpoint.pages(of_kind!(Chunk))).collect();
    let mut unlisted = BTreeSet::new();
    for (id, page) in chunks {
        let key = PageKey::Chunk(id);
        match encoding::owners(page).map_err(|fault| fault.at(key))? {
            Some(owners) => builder.add_chunk(id, &owners).ok_or_else(|| invalid(key))?,
            None => _ = unlisted.insert(id),
        }
    }

    // A player's page is outdated for a chunk that lists its owners, or that has moved to another shard in a split.
    let mut has_player_pages = false;
    for (player, page) in checkpoint.pages(of_kind!(Estate)) {
        let key = PageKey::Estate(player);
        let chunks = page::decode(page).map_err(|fault| fault.at(key))?;
        builder.add_player(player, chunks, |chunk| !unlisted.contains(chunk)).ok_or_else(|| invalid(key))?;
        has_player_pages = true;
    }

    let ownership = builder.build().map_err(|chunk| invalid(PageKey::Chunk(chunk)))?;
    Ok(Ownership { has_player_pages, ..ownership })
}

/// Collects ownership entries. Sorting them by player and chunk lets each player's list grow at its end.
#[derive(Debug, Default)]
pub struct OwnershipBuilder {
    /// One entry per player and page.
    players: Vec<(PlayerName, ChunkCounts)>,
    chunks: BTreeMap<ChunkId, [u16; Banner::COUNT]>,
}

impl OwnershipBuilder {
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

    /// Fails with a chunk that has listed an owner twice.
    pub fn build(mut self) -> Result<Ownership, ChunkId> {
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
        if let Some(chunk) = twice {
            return Err(chunk);
        }

        let owned = self.chunks.values().flatten().map(|count| u64::from(*count)).sum();
        Ok(Ownership {
            players: SeededMap::of_distinct(self.players),
            chunks: self.chunks,
            owned,
            ..Ownership::default()
        })
    }
}
