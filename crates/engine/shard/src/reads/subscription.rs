//! Selects the changes that the node's own gateway has subscribed to.
//!
//! A replica keeps no state for the gateway. The host names the last slot that the gateway has been sent, and if the changes since then
//! are no longer kept, the gateway is told to reload.

use crate::game::{Block, FieldChange, Zoom};
use crate::state::machine::StateMachine;
use primitives::FieldId;
use std::collections::BTreeSet;
use wire::{News, news::Changes};

/// The blocks that the gateway has subscribed to.
#[derive(Clone, Debug, Default)]
pub struct SubscribedBlocks {
    blocks: BTreeSet<Block>,
    /// The number of blocks per zoom level, so that lookups skip the levels without any.
    levels: [usize; Zoom::MOST as usize + 1],
}

impl SubscribedBlocks {
    /// Adds a block; returns whether it is new.
    pub fn insert(&mut self, block: Block) -> bool {
        let new = self.blocks.insert(block);
        self.levels[usize::from(block.zoom().level())] += usize::from(new);
        new
    }

    /// Removes a block; returns whether it was there.
    pub fn remove(&mut self, block: Block) -> bool {
        let was = self.blocks.remove(&block);
        self.levels[usize::from(block.zoom().level())] -= usize::from(was);
        was
    }

    /// Whether there are no blocks.
    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// How many blocks there are.
    pub fn len(&self) -> usize {
        self.blocks.len()
    }

    fn contains(&self, zoom: Zoom, field: FieldId) -> bool {
        self.levels[usize::from(zoom.level())] > 0 && self.blocks.contains(&Block::of(zoom, field))
    }

    fn contains_zoomed_out(&self, field: FieldId) -> bool {
        Zoom::all().skip(1).any(|zoom| self.contains(zoom, field))
    }

    /// The `changes` within the subscribed blocks; `None` if there are none. Unknown `changes` tell the gateway to reload.
    pub(super) fn news(
        &self,
        machine: &StateMachine,
        changes: Option<impl Iterator<Item = FieldChange>>,
    ) -> Option<News> {
        let game = machine.game()?;
        let news = |changes| News { shard: machine.shard(), slot: machine.applied(), changes };
        let Some(changes) = changes else { return Some(news(None)) };
        let (mut fields, mut shifts) = (BTreeSet::new(), Vec::new());
        for change in changes {
            if self.contains(Zoom::FIELDS, change.field) {
                fields.insert(change.field);
            }
            if let Some(shift) = change.shift
                && self.contains_zoomed_out(change.field)
            {
                shifts.push((change.field, shift));
            }
        }
        if fields.is_empty() && shifts.is_empty() {
            return None;
        }
        // If a changed chunk has been evicted already, the gateway must reload.
        let fields: Option<_> = fields.into_iter().map(|field| game.field(field)).collect();
        Some(news(fields.map(|fields| Changes { fields, shifts })))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subscribing_and_unsubscribing_are_idempotent() {
        let mut blocks = SubscribedBlocks::default();
        let field = FieldId::new(500, 300).unwrap();
        let (near, far) = (Block::of(Zoom::FIELDS, field), Block::of(Zoom::CHUNKS, field));
        assert!(blocks.is_empty() && !blocks.remove(near));
        assert_eq!((blocks.insert(near), blocks.insert(near), blocks.insert(far)), (true, false, true));
        assert!(blocks.contains(Zoom::FIELDS, field) && blocks.contains_zoomed_out(field));
        let beside = FieldId::new(512, 300).unwrap();
        assert!(
            !blocks.contains(Zoom::FIELDS, beside) && blocks.contains_zoomed_out(beside),
            "another chunk of the same block"
        );
        assert_eq!((blocks.remove(near), blocks.remove(near), blocks.len()), (true, false, 1));
        assert!(!blocks.contains(Zoom::FIELDS, field));
    }
}
