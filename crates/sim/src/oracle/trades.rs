//! What changed hands in trades, by the log, and what players were shown of it.

use super::{Invocation, Oracle, at};
use crate::clock::Time;
use checker::Trades;
use paxos::Slot;
use placement::ShardId;
use shard::Item;
use std::collections::BTreeMap;
use world::errand::Chore;
use world::{FieldId, FieldView, Land, Mark, Trade};

/// The fields that an item sets aside for a trade, if their shard agrees.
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
    /// The versions that fields will have once they are handed over, by the slot where they were set aside.
    prepared: BTreeMap<(ShardId, Slot, FieldId), u32>,
    checker: Trades,
}

impl TradeLog {
    /// Notes that these fields were to be set aside at `slot`. Nothing else can change those that were.
    pub fn record_prepared(&mut self, (shard, slot): (ShardId, Slot), fields: Vec<FieldId>, land: &Land) {
        for field in fields.into_iter().filter(|field| land.is_being_traded(*field)) {
            self.prepared.insert((shard, slot, field), land.field(field).version + 1);
        }
    }

    /// Notes a trade that takes place: all these marks have agreed to it. Returns its fields, each with its version afterwards.
    pub fn record_commit(&mut self, trade: &Trade, marks: &[Mark]) -> Vec<(FieldId, u32)> {
        let fields = || trade.offer.gives.fields.iter().chain(&trade.offer.wants.fields).copied();
        let version = |mark: &Mark, field| Some((field, *self.prepared.get(&(ShardId(mark.0), Slot(mark.1), field))?));
        let changed: Vec<_> =
            marks.iter().flat_map(|mark| fields().filter_map(move |field| version(mark, field))).collect();
        self.checker.took_place(changed.clone());
        changed
    }

    /// A trade of which only a part was seen, if there is one.
    pub fn partially_visible(&self) -> Option<String> {
        self.checker.check().err().map(|partial| partial.to_string())
    }

    /// How many trades could have been seen in half.
    pub fn divisible(&self) -> usize {
        self.checker.divisible()
    }
}

impl Oracle {
    /// Notes that a strong read shows these fields.
    pub fn on_strong_read(&mut self, time: Time, invocation: &Invocation, fields: &[FieldView]) {
        let versions = fields.iter().map(|view| (view.field, view.version));
        self.trades.checker.shown(versions, at(invocation.at), at(time));
    }
}
