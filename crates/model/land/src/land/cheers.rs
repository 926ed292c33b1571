//! Adds and counts cheers.

use super::borrows::{FieldsMut, FieldsRef};
use crate::parts::chunks::cheers::CheerSet;
use world::{Cheer, ChunkId, EventKind, FieldId, Rect, WorldEvent};

impl<'a> FieldsRef<'a> {
    /// Whether this cheer has been added.
    pub fn has_cheer(self, cheer: &Cheer) -> bool {
        self.cheer_set(cheer.field.chunk()).is_some_and(|set| set.contains(cheer))
    }

    /// How many players have cheered `field`.
    pub fn cheers(self, field: FieldId) -> u32 {
        self.cheer_set(field.chunk()).map_or(0, |set| set.count_of(field))
    }

    /// The fields of `rect` that have cheers, with their counts.
    pub fn cheers_in(self, rect: Rect) -> impl Iterator<Item = (FieldId, u32)> {
        let counts = rect.chunks().filter_map(move |chunk| Some(self.cheer_set(chunk)?.counts(chunk)));
        counts.flatten().filter(move |(field, _)| rect.contains(*field))
    }

    fn cheer_set(self, chunk: ChunkId) -> Option<&'a CheerSet> {
        self.chunks.get(chunk)?.cheers()
    }
}

impl FieldsMut<'_> {
    /// Adds a cheer; a repeat changes nothing. Returns the field's count, or `None` if the chunk has no room for the cheer.
    pub fn cheer(&mut self, cheer: &Cheer) -> Option<u32> {
        let chunk = cheer.field.chunk();
        if !self.view().has_cheer(cheer) {
            self.chunks.try_update(chunk, |chunk| chunk.cheers_mut().insert(cheer).then_some(()).ok_or(())).ok()?;
            self.notices.emit(|| {
                let mut event = WorldEvent::of(EventKind::Cheered, cheer.player);
                event.field = Some(cheer.field);
                event.other = self.chunks.plots(chunk).owner(cheer.field.offset());
                event
            });
        }
        Some(self.view().cheers(cheer.field))
    }
}
