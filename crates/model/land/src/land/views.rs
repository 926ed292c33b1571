//! Reads of fields and their owners.

use super::borrows::FieldsRef;
use std::collections::BTreeMap;
use world::{Acorns, Block, Census, ChunkId, FieldId, FieldView, PlayerName, Rect, Zoom};

impl FieldsRef<'_> {
    /// A field as it is now. Its chunk must be in memory.
    pub fn field(self, field: FieldId) -> FieldView {
        self.chunks.plots(field.chunk()).view(field, &self.env.terrain)
    }

    /// These fields, in this order; faster than one by one if fields of the same chunk follow each other.
    pub fn batch(self, fields: &[FieldId]) -> impl Iterator<Item = FieldView> {
        fields.chunk_by(|a, b| a.chunk() == b.chunk()).flat_map(move |run| {
            let plots = self.chunks.plots(run[0].chunk());
            run.iter().map(move |&field| plots.view(field, &self.env.terrain))
        })
    }

    /// The owned fields inside `rect`, by packed id, in the chunks that `keep` says are this land's. Those chunks must
    /// be in memory.
    pub fn fields_in(self, rect: Rect, keep: impl Fn(ChunkId) -> bool) -> Vec<FieldView> {
        let mut fields = self.touched_in(rect, keep);
        fields.retain(|view| view.owner.is_some());
        fields
    }

    /// Like [`Self::fields_in`], but with all fields that have ever had an owner.
    pub fn touched_in(self, rect: Rect, keep: impl Fn(ChunkId) -> bool) -> Vec<FieldView> {
        let mut views = Vec::new();
        for id in rect.chunks().filter(|id| keep(*id)) {
            self.chunks.plots(id).views(id, rect, &self.env.terrain, &mut views);
        }
        views.sort_unstable_by_key(|view| view.field);
        views
    }

    /// A player's number of fields here, and the acorns earned here whose receipt the wallet has not acknowledged.
    pub fn holdings(self, player: &PlayerName) -> (u64, Acorns) {
        let owed = self.ledger.outbox().dues(*player).map(|due| due.in_flight.plus(due.accruing));
        (self.ownership.fields_of(player), owed.sum())
    }

    /// For each cell of `block` with owned fields of this land, in order: how many of them belong to each banner. At
    /// levels finer than chunks, the block's chunks must be in memory; in a block of zoom 0 each cell is one
    /// field.
    pub fn census(self, block: Block) -> Vec<(u16, Census)> {
        if block.zoom() >= Zoom::CHUNKS {
            return self.ownership.census(block);
        }
        let mut cells = BTreeMap::<u16, Census>::new();
        for id in block.chunks() {
            self.chunks.plots(id).owned(id, |field, owner| cells.entry(block.offset(field)).or_default().enter(owner));
        }
        cells.into_iter().collect()
    }

    /// Each player who has fields here, with their number.
    pub fn owners(self) -> impl Iterator<Item = (PlayerName, u64)> {
        self.ownership.players().map(|player| (player, self.ownership.fields_of(&player)))
    }

    pub(super) fn fields_owned_by(self, player: PlayerName, chunk: ChunkId) -> Vec<FieldId> {
        let mut fields = Vec::new();
        let plots = self.chunks.plots(chunk);
        plots.owned(chunk, |field, _| fields.extend((plots.owner(field.offset()) == Some(player)).then_some(field)));
        fields
    }
}
