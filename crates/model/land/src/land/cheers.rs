//! Adds and counts cheers.

use super::Land;
use crate::parts::chunks::cheers::CheerSet;
use world::{Cheer, ChunkId, EventKind, FieldId, Rect, WorldEvent};

/// The chunks concerned must be [`Readiness::Ready`](crate::Readiness::Ready).
impl Land {
    /// Adds a cheer; a repeat changes nothing. Returns the field's count, or `None` if the chunk has no room for the cheer.
    pub fn cheer(&mut self, cheer: &Cheer) -> Option<u32> {
        let chunk = cheer.field.chunk();
        if !self.has_cheer(cheer) {
            self.parts
                .chunks
                .try_update(chunk, |chunk| chunk.cheers_mut().insert(cheer).then_some(()).ok_or(()))
                .ok()?;
            self.emit(|land| {
                let mut event = WorldEvent::of(EventKind::Cheered, cheer.player);
                event.field = Some(cheer.field);
                event.other = land.field(cheer.field).owner;
                event
            });
        }
        Some(self.cheers(cheer.field))
    }

    /// Whether this cheer has been added.
    pub fn has_cheer(&self, cheer: &Cheer) -> bool {
        self.cheer_set(cheer.field.chunk()).is_some_and(|set| set.contains(cheer))
    }

    /// How many players have cheered `field`.
    pub fn cheers(&self, field: FieldId) -> u32 {
        self.cheer_set(field.chunk()).map_or(0, |set| set.count_of(field))
    }

    /// The fields of `rect` that have cheers, with their counts.
    pub fn cheers_in(&self, rect: Rect) -> impl Iterator<Item = (FieldId, u32)> {
        let counts = rect.chunks().filter_map(|chunk| Some(self.cheer_set(chunk)?.counts(chunk)));
        counts.flatten().filter(move |(field, _)| rect.contains(*field))
    }

    fn cheer_set(&self, chunk: ChunkId) -> Option<&CheerSet> {
        self.parts.chunks.get(chunk)?.cheers()
    }
}
