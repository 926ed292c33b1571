//! Checks the answers to views and watches against the log, once the oracle has replayed their slots.

use super::Oracle;
use crate::clock::Time;
use paxos::Slot;
use placement::ShardId;
use wire::Receipt;
use world::{FieldView, Rect};

/// What a query of an area asks for.
#[derive(Clone, Copy, Debug)]
pub enum ViewKind {
    /// The owned fields.
    View,
    /// The changes after a slot, or since the beginning.
    Watch(Option<Slot>),
}

/// One shard's part of an answer.
#[derive(Debug)]
pub(super) struct ObservedView {
    shard: ShardId,
    rect: Rect,
    kind: ViewKind,
    slot: Slot,
    fields: Vec<FieldView>,
}

impl Oracle {
    /// Records the answer to a view or watch of `rect`.
    pub fn on_view(&mut self, time: Time, rect: Rect, kind: ViewKind, fields: &[FieldView], receipts: &[Receipt]) {
        for receipt in receipts {
            let here = |view: &&FieldView| self.held(receipt.shard, receipt.slot, view.field);
            let (shard, slot, fields) = (receipt.shard, receipt.slot, fields.iter().filter(here).cloned().collect());
            self.unchecked_views.push(ObservedView { shard, rect, kind, slot, fields });
        }
        self.check_views(time);
    }

    /// Checks the recorded answers whose slots have been replayed.
    pub(super) fn check_views(&mut self, time: Time) {
        let known = |view: &mut ObservedView| self.applied.get(&view.shard).copied().unwrap_or_default() >= view.slot;
        let view: Vec<ObservedView> = self.unchecked_views.extract_if(.., known).collect();
        for ObservedView { shard, rect, kind, slot, fields } in view {
            let (checker, checked) = match kind {
                ViewKind::View => ("views", self.watches.viewed(shard, rect, slot, &fields)),
                ViewKind::Watch(seen) => ("watches", self.watches.answered(shard, rect, seen, slot, &fields)),
            };
            if let Err(broken) = checked {
                self.report(time, checker, broken);
            }
        }
    }
}
