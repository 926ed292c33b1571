//! Reads of fields and their owners.

use super::Land;
use std::collections::BTreeMap;
use world::{Acorns, Block, Census, ChunkId, FieldId, FieldView, PlayerName, Rect, Zoom};

impl Land {
    /// A field as it is now. Its chunk must be in memory.
    pub fn field(&self, field: FieldId) -> FieldView {
        self.parts.chunks.plots(field.chunk()).view(field, &self.terrain)
    }

    /// These fields, in this order; faster than one by one if fields of the same chunk follow each other.
    pub fn fields(&self, fields: &[FieldId]) -> impl Iterator<Item = FieldView> {
        fields.chunk_by(|a, b| a.chunk() == b.chunk()).flat_map(move |run| {
            let plots = self.parts.chunks.plots(run[0].chunk());
            run.iter().map(move |&field| plots.view(field, &self.terrain))
        })
    }

    /// The owned fields inside `rect`, by packed id, in the chunks that `keep` says are this land's. Those chunks must
    /// be in memory.
    pub fn fields_in(&self, rect: Rect, keep: impl Fn(ChunkId) -> bool) -> Vec<FieldView> {
        let mut fields = self.touched_in(rect, keep);
        fields.retain(|view| view.owner.is_some());
        fields
    }

    /// Like [`Land::fields_in`], but with all fields that have ever had an owner.
    pub fn touched_in(&self, rect: Rect, keep: impl Fn(ChunkId) -> bool) -> Vec<FieldView> {
        let mut views = Vec::new();
        for id in rect.chunks().filter(|id| keep(*id)) {
            self.parts.chunks.plots(id).views(id, rect, &self.terrain, &mut views);
        }
        views.sort_unstable_by_key(|view| view.field);
        views
    }

    /// A player's number of fields here, and the acorns earned here whose receipt the wallet has not acknowledged.
    pub fn holdings(&self, player: &PlayerName) -> (u64, Acorns) {
        let owed = self.parts.ledger.outbox().dues(*player).map(|due| due.in_flight.plus(due.accruing));
        (self.parts.ownership.fields_of(player), owed.sum())
    }

    /// The chunks of this land in which a player has fields, and how many in each; by chunk.
    pub fn estate(&self, player: &PlayerName) -> &[(ChunkId, u16)] {
        self.parts.ownership.chunks_of(player)
    }

    /// For each cell of `block` with owned fields of this land, in order: how many of them belong to each banner. At
    /// levels finer than chunks, the block's chunks must be in memory; in a block of zoom 0 each cell is one
    /// field.
    pub fn census(&self, block: Block) -> Vec<(u16, Census)> {
        if block.zoom() >= Zoom::CHUNKS {
            return self.parts.ownership.census(block);
        }
        let mut cells = BTreeMap::<u16, Census>::new();
        for id in block.chunks() {
            self.parts
                .chunks
                .plots(id)
                .owned(id, |field, owner| cells.entry(block.offset(field)).or_default().enter(owner));
        }
        cells.into_iter().collect()
    }

    /// The chunks of this land with owned fields, and how many each has. It loads no chunk.
    pub fn owned_by_chunk(&self) -> impl Iterator<Item = (ChunkId, u16)> {
        self.parts.ownership.by_chunk()
    }

    /// How many fields of this land have an owner.
    pub fn owned_fields(&self) -> u64 {
        self.parts.ownership.owned()
    }

    /// Each player who has fields here, with their number.
    pub fn owners(&self) -> impl Iterator<Item = (PlayerName, u64)> {
        self.parts.ownership.players().map(|player| (player, self.parts.ownership.fields_of(&player)))
    }
}
