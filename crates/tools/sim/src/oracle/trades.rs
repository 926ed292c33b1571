//! Checks that trades are atomic: no strong read sees only some of a trade's fields change hands.

use super::{Invocation, Oracle, at};
use crate::clock::Time;
use checker::Trades;
use intershard::Chore;
use land::Land;
use paxos::Slot;
use placement::ShardId;
use shard::Item;
use std::collections::BTreeMap;
use world::{FieldId, FieldView, Trade};

/// The fields that an item prepares for a trade, if their shard agrees.
pub(super) fn prepared_fields(item: &Item) -> impl Iterator<Item = FieldId> + '_ {
    let chore = if let Item::Errand(errand) = item { Some(&errand.chore) } else { None };
    let fields = if let Some(Chore::HoldFields(_, fields) | Chore::HoldAppraised(_, fields, ..)) = chore {
        &fields[..]
    } else {
        &[]
    };
    fields.iter().map(|transfer| transfer.field)
}

/// The trades of a run.
#[derive(Debug, Default)]
pub(super) struct TradeLog {
    /// The version that each prepared field will have after the commit, by the slot of its prepare.
    prepared: BTreeMap<(ShardId, Slot, FieldId), u32>,
    checker: Trades,
}

impl TradeLog {
    /// Records which of `fields` were prepared at `slot`. Nothing else can change a prepared field.
    pub fn record_prepared(&mut self, (shard, slot): (ShardId, Slot), fields: Vec<FieldId>, land: &Land) {
        for field in fields.into_iter().filter(|field| land.fields().is_being_traded(*field)) {
            self.prepared.insert((shard, slot, field), land.field(field).version + 1);
        }
    }

    /// Records a committed trade, whose participants prepared in the slots `votes`. Returns its fields with their new versions.
    pub fn record_commit(&mut self, trade: &Trade, votes: &[(ShardId, Slot)]) -> Vec<(FieldId, u32)> {
        let fields = || trade.offer.gives.fields.iter().chain(&trade.offer.wants.fields).copied();
        let version =
            |&(shard, slot): &(ShardId, Slot), field| Some((field, *self.prepared.get(&(shard, slot, field))?));
        let changed: Vec<_> =
            votes.iter().flat_map(|vote| fields().filter_map(move |field| version(vote, field))).collect();
        self.checker.took_place(changed.clone());
        changed
    }

    /// Describes a trade that was seen in part, if any.
    pub fn partially_visible(&self) -> Option<String> {
        self.checker.check().err().map(|partial| partial.to_string())
    }

    /// How many trades have several fields, and so could have been seen in part.
    pub fn divisible(&self) -> usize {
        self.checker.divisible()
    }
}

impl Oracle {
    /// Records the fields that a strong read returned.
    pub fn on_strong_read(&mut self, time: Time, invocation: &Invocation, fields: &[FieldView]) {
        let versions = fields.iter().map(|view| (view.field, view.version));
        self.trades.checker.shown(versions, at(invocation.at), at(time));
    }
}
