//! The cheers for a chunk's fields: a grow-only set, stored and evicted with the chunk.
//!
//! A cheer depends on no other state: any player may cheer any field, and the cheer stays when the owner changes. It does not change the
//! field's version, or it would void purchases and offers.

use super::Land;
use super::page::PageFault;
use crate::{Cheer, ChunkId, EventKind, FieldId, Rect, WorldEvent};
use serde::{Deserialize, Serialize};
use std::ops::Range;
use xxhash_rust::xxh3::xxh3_64;

/// A chunk with this many cheers is full. The limit bounds the chunk's page, which is written and sent whole.
const CHUNK_LIMIT: usize = 65_536;
/// A field takes this many cheers even in a full chunk, so that a few players cannot keep all others from being cheered.
const FIELD_RESERVE: usize = 16;
/// The bits of a key that identify the player. In a full chunk, two players collide with a probability below one in a million.
const PLAYER_BITS: u32 = 52;

/// One key per cheer, ascending: the field's offset, then a hash of the player's name.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct CheerSet(Vec<u64>);

impl CheerSet {
    /// Adds a cheer. Returns whether the set has it now, which it does not if it is full.
    fn insert(&mut self, cheer: &Cheer) -> bool {
        let Err(at) = self.0.binary_search(&key(cheer)) else { return true };
        let has_room = self.0.len() < CHUNK_LIMIT || self.range_of(cheer.field).len() < FIELD_RESERVE;
        if has_room {
            self.0.insert(at, key(cheer));
        }
        has_room
    }

    fn range_of(&self, field: FieldId) -> Range<usize> {
        let first = self.0.partition_point(|key| offset(*key) < field.offset());
        first..self.0.partition_point(|key| offset(*key) <= field.offset())
    }

    fn counts(&self, chunk: ChunkId) -> impl Iterator<Item = (FieldId, u32)> {
        let runs = self.0.chunk_by(|a, b| offset(*a) == offset(*b));
        runs.filter_map(move |run| Some((chunk.field(offset(run[0]))?, count(run.len()))))
    }

    /// Checks a set that was decoded from the page of `chunk`.
    pub(super) fn check(&self, chunk: ChunkId) -> Result<(), PageFault> {
        if self.0.is_empty() || !self.0.is_sorted_by(|a, b| a < b) {
            return Err(PageFault::Invalid("no cheers, or cheers out of order"));
        }
        let is_on_grid = |key: &u64| chunk.field(offset(*key)).is_some();
        if self.0.iter().all(is_on_grid) { Ok(()) } else { Err(PageFault::Invalid("a cheer off the grid")) }
    }

    pub(super) fn bytes(&self) -> usize {
        size_of::<Self>() + self.0.capacity() * size_of::<u64>()
    }
}

fn key(cheer: &Cheer) -> u64 {
    u64::from(cheer.field.offset()) << PLAYER_BITS | xxh3_64(cheer.player.as_bytes()) >> (u64::BITS - PLAYER_BITS)
}

fn offset(key: u64) -> u16 {
    u16::try_from(key >> PLAYER_BITS).expect("twelve bits")
}

fn count(cheers: usize) -> u32 {
    u32::try_from(cheers).expect("a chunk's cheers are limited")
}

/// The chunks concerned must be [`Readiness::Ready`](super::Readiness::Ready).
impl Land {
    /// Adds a cheer; a repeat changes nothing. Returns the field's count, or `None` if the chunk has no room for the cheer.
    pub fn cheer(&mut self, cheer: &Cheer) -> Option<u32> {
        let chunk = cheer.field.chunk();
        if !self.has_cheer(cheer) {
            if !self.chunks.entry(chunk).or_default().cheers_mut().insert(cheer) {
                return None;
            }
            self.changes.chunks.insert(chunk);
            self.emit(|land| WorldEvent {
                field: Some(cheer.field),
                other: land.field(cheer.field).owner,
                ..WorldEvent::of(EventKind::Cheered, cheer.player)
            });
        }
        Some(self.cheers(cheer.field))
    }

    /// Whether this cheer has been added.
    pub fn has_cheer(&self, cheer: &Cheer) -> bool {
        self.cheer_set(cheer.field.chunk()).is_some_and(|set| set.0.binary_search(&key(cheer)).is_ok())
    }

    /// How many players have cheered `field`.
    pub fn cheers(&self, field: FieldId) -> u32 {
        self.cheer_set(field.chunk()).map_or(0, |set| count(set.range_of(field).len()))
    }

    /// The fields of `rect` that have cheers, with their counts.
    pub fn cheers_in(&self, rect: Rect) -> impl Iterator<Item = (FieldId, u32)> {
        let counts = rect.chunks().filter_map(|chunk| Some(self.cheer_set(chunk)?.counts(chunk)));
        counts.flatten().filter(move |(field, _)| rect.contains(*field))
    }

    fn cheer_set(&self, chunk: ChunkId) -> Option<&CheerSet> {
        self.chunk(chunk)?.cheers()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::land::{PageKey, Readiness};
    use crate::{FeatureLevel, PlayerName, World, WorldSeed};

    fn land() -> Land {
        let mut land = Land::new(WorldSeed(1), World::ice_age().without_mechanics().rules);
        land.raise(FeatureLevel::THIRD);
        land
    }

    fn cheer(x: u32, player: usize) -> Cheer {
        Cheer { field: FieldId::new(x, 3).unwrap(), player: PlayerName::new(&format!("p{player}")).unwrap() }
    }

    #[test]
    fn a_repeat_changes_nothing_and_no_cheer_changes_the_field() {
        let mut land = land();
        let before = land.field(cheer(5, 0).field);
        assert_eq!([0, 1, 0].map(|player| land.cheer(&cheer(5, player))), [Some(1), Some(2), Some(2)]);
        land.take_changes();
        assert_eq!((land.cheer(&cheer(5, 1)), land.take_changes()), (Some(2), Vec::new()));
        assert_eq!(land.field(before.field), before);
    }

    #[test]
    fn the_page_is_the_same_in_any_order_and_survives_eviction() {
        let cheers = [cheer(5, 0), cheer(6, 0), cheer(5, 1)];
        let (mut land, mut other) = (land(), land());
        for (first, last) in cheers.iter().zip(cheers.iter().rev()) {
            assert!(land.cheer(first).is_some() && other.cheer(last).is_some());
        }
        let pages = land.take_changes();
        assert_eq!(pages, other.take_changes());
        let [(PageKey::Chunk(chunk), Some(page))] = &pages[..] else { panic!("{pages:?}") };
        assert!(land.evict(*chunk) && land.readiness(*chunk) == Readiness::Stored);
        assert!(land.clone().load_chunk(*chunk, &page[..page.len() - 1]).is_err());
        land.load_chunk(*chunk, page).unwrap();
        let rect = Rect::new(cheers[0].field, 100, 1).unwrap();
        assert_eq!(land.cheers_in(rect).collect::<Vec<_>>(), [(cheers[0].field, 2), (cheers[1].field, 1)]);
    }

    #[test]
    fn a_full_chunk_still_takes_a_few_cheers_for_each_field() {
        let mut land = land();
        *land.chunks.entry(cheer(0, 0).field.chunk()).or_default().cheers_mut() =
            CheerSet((0..CHUNK_LIMIT as u64).collect());
        assert!((0..FIELD_RESERVE).all(|player| land.cheer(&cheer(5, player)).is_some()));
        assert_eq!(land.cheer(&cheer(5, FIELD_RESERVE)), None);
        assert_eq!(land.cheer(&cheer(5, 0)), Some(16), "a repeat is still confirmed");
    }
}
