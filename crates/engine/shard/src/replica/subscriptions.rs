//! What the host needs to serve subscriptions. A replica keeps no state for them.

use super::Replica;
use crate::context::StepContext;
use crate::effect::Effect;
use crate::game::{Event, FieldChange};
use crate::reads::may_have_lost_splits;
use paxos::Slot;
use primitives::Bucket;
use wire::stream::Position;
use wire::{CheerCounts, Query, Reply};

impl Replica {
    /// Whether `bucket` is in the shard's range, and the shard is not frozen.
    pub fn holds(&self, bucket: Bucket) -> bool {
        self.machine.holds(bucket)
    }

    /// Whether this replica's state includes a position at which a client has seen one of its buckets.
    pub fn includes(&self, (shard, slot): Position) -> bool {
        let (own, applied) = (self.machine.shard(), self.applied());
        if shard == own {
            return applied >= slot;
        }

        let was_split_off = shard.begins() < own.begins();
        was_split_off || self.state().ended().has(shard) || may_have_lost_splits(applied) && applied > slot
    }

    /// The changes of fields after `slot`, in order; `None` if they are too many, or the state was replaced, split or merged since.
    pub fn changes_after(&self, slot: Slot) -> Option<impl Iterator<Item = FieldChange>> {
        self.reads.changes_after(slot)
    }

    /// Answers `query` from the applied state. `None` means that it must be asked again after the next step: there is no state yet, or the
    /// replica's effects load the missing chunks.
    pub fn peek(&mut self, query: &Query, context: &StepContext<'_>) -> Option<(Reply, CheerCounts)> {
        match self.reads.evaluate(query, self.machine.game()?, &self.machine, context) {
            Ok((reply, cheers, _)) => Some((reply, cheers)),
            Err(missing) => {
                self.machine.load(missing, &mut self.effects);
                None
            }
        }
    }

    /// Reports the changes that [`Replica::changes_after`] does not keep.
    pub(super) fn notify_subscribers(&mut self, events: &[Event]) {
        let mut records = Vec::new();
        for event in events {
            match event {
                Event::Cheered(field) | Event::DocumentsChanged(field) => self.effects.push(Effect::Annotated(*field)),
                Event::RecordChanged(record) => records.push(*record),
                Event::FieldChanged(_) | Event::PaymentDue(_) | Event::ErrandsBegun(_) | Event::CommandEnded(_) => {}
            }
        }
        if !records.is_empty() {
            self.effects.push(Effect::RecordsChanged(records));
        }
    }
}
