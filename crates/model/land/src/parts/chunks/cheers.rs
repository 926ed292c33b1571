//! The cheers for a chunk's fields: a grow-only set, stored and evicted with the chunk.
//!
//! A cheer depends on no other state: any player may cheer any field, and the cheer stays when the owner changes. It does not change the
//! field's version, or it would void purchases and offers.

use crate::page::PageFault;
use serde::{Deserialize, Serialize};
use std::ops::Range;
use world::{Cheer, ChunkId, FieldId};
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
pub struct CheerSet(Vec<u64>);

impl CheerSet {
    /// Adds a cheer. Returns whether the set has it now, which it does not if it is full.
    pub fn insert(&mut self, cheer: &Cheer) -> bool {
        let Err(at) = self.0.binary_search(&key(cheer)) else { return true };
        let has_room = self.0.len() < CHUNK_LIMIT || self.range_of(cheer.field).len() < FIELD_RESERVE;
        if has_room {
            self.0.insert(at, key(cheer));
        }
        has_room
    }

    pub fn contains(&self, cheer: &Cheer) -> bool {
        self.0.binary_search(&key(cheer)).is_ok()
    }

    pub fn count_of(&self, field: FieldId) -> u32 {
        count(self.range_of(field).len())
    }

    fn range_of(&self, field: FieldId) -> Range<usize> {
        let first = self.0.partition_point(|key| offset(*key) < field.offset());
        first..self.0.partition_point(|key| offset(*key) <= field.offset())
    }

    pub fn counts(&self, chunk: ChunkId) -> impl Iterator<Item = (FieldId, u32)> {
        let runs = self.0.chunk_by(|a, b| offset(*a) == offset(*b));
        runs.filter_map(move |run| Some((chunk.field(offset(run[0]))?, count(run.len()))))
    }

    /// Checks a set that was decoded from the page of `chunk`.
    pub fn check(&self, chunk: ChunkId) -> Result<(), PageFault> {
        if self.0.is_empty() || !self.0.is_sorted_by(|a, b| a < b) {
            return Err(PageFault::Invalid("no cheers, or cheers out of order"));
        }
        let is_on_grid = |key: &u64| chunk.field(offset(*key)).is_some();
        if self.0.iter().all(is_on_grid) { Ok(()) } else { Err(PageFault::Invalid("a cheer off the grid")) }
    }

    pub fn bytes(&self) -> usize {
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

#[test]
fn a_full_chunk_still_takes_a_few_cheers_for_each_field() {
    let cheer =
        |player: usize| Cheer { field: FieldId::new(5, 3).unwrap(), player: format!("p{player}").parse().unwrap() };
    let mut set = CheerSet((0..CHUNK_LIMIT as u64).collect());

    assert!((0..FIELD_RESERVE).all(|player| set.insert(&cheer(player))));
    assert!(!set.insert(&cheer(FIELD_RESERVE)));
    assert!(set.insert(&cheer(0)), "a repeat is still confirmed");
}
