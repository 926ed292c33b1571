//! Counts the cheers of the fields in an answer: the shard's own set, together with the cheers in the node's outbox.

use super::{Game, Outcome};
use primitives::{Cheer, ChunkId, FieldId, Rect};
use wire::client::Scope;
use wire::{CheerCounts, Query};

/// Finds the cheers for a rectangle in the node's outbox.
pub type OutboxCheers<'a> = &'a dyn Fn(Rect) -> Vec<Cheer>;

/// The cheers in the `outbox` for the fields that `query` shows, in the chunks that the shard `holds`.
pub(crate) fn outbox_cheers(query: &Query, outbox: OutboxCheers<'_>, holds: impl Fn(ChunkId) -> bool) -> Vec<Cheer> {
    let (fields, rect) = covered(query);
    let rects = fields.iter().filter_map(|field| Rect::new(*field, 1, 1).ok()).chain(rect);
    let mut cheers: Vec<Cheer> = rects.flat_map(outbox).collect();
    cheers.retain(|cheer| holds(cheer.field.chunk()));
    // A batch may name a field twice.
    cheers.sort_unstable();
    cheers.dedup();
    cheers
}

/// The fields whose cheers the answer to `query` carries: a list, and a rectangle.
fn covered(query: &Query) -> (&[FieldId], Option<Rect>) {
    match query.scope() {
        Scope::Fields(fields) => (fields, None),
        // A cheer changes no field's version, so a watch does not report it.
        Scope::Rect(rect) if !matches!(query, Query::Changes { .. }) => (&[], Some(rect)),
        Scope::Rect(_) | Scope::Record(_) | Scope::Block(_) | Scope::Indexes => (&[], None),
    }
}

impl Game {
    /// The counts for the answer to `query`, whose chunks are in memory. An `undecided` cheer counts unless the set has it.
    pub(crate) fn cheer_counts(&self, query: &Query, undecided: &[Cheer]) -> CheerCounts {
        let mut counts = CheerCounts::NONE;
        let (fields, rect) = covered(query);
        for &field in fields {
            counts.extend((counts.of(field) == 0).then(|| (field, self.0.fields().cheers(field))));
        }
        counts.extend(rect.into_iter().flat_map(|rect| self.0.fields().cheers_in(rect)));
        counts.extend(undecided.iter().filter(|cheer| !self.0.fields().has_cheer(cheer)).map(|cheer| (cheer.field, 1)));
        counts
    }

    /// The count for the answer to a command; none if its field is in another shard, or has been evicted since.
    pub(crate) fn cheers_after(&self, outcome: &Outcome) -> CheerCounts {
        let Outcome::Done { field: view, .. } = outcome else { return CheerCounts::NONE };
        self.cheers_of(view.field, &[]).map(|count| (view.field, count)).into_iter().collect()
    }

    /// The count of `field`, with its `undecided` cheers; `None` if its chunk is not in memory.
    pub fn cheers_of(&self, field: FieldId, undecided: &[Cheer]) -> Option<u32> {
        let count = || {
            undecided
                .iter()
                .filter(|cheer| !self.0.fields().has_cheer(cheer))
                .fold(self.0.fields().cheers(field), |count, _| count + 1)
        };
        (!self.is_evicted(field.chunk())).then(count)
    }

    /// The count of the field of `cheer`, if the cheer is known to be applied.
    pub(crate) fn applied_cheer(&self, cheer: &Cheer) -> Option<u32> {
        self.cheers_of(cheer.field, &[]).filter(|_| self.0.fields().has_cheer(cheer))
    }
}
