//! What players did to each field and what they heard, which must have an order.

use super::at;
use crate::clock::Time;
use checker::{FieldModel, FieldOp, FieldRet, History, OpId};
use std::collections::BTreeMap;
use wire::{ClientId, RequestNo};
use world::{FieldId, Outcome, Rejection};

/// The place of an operation in its field's history.
#[derive(Clone, Copy, Debug)]
pub(super) struct Entry {
    field: FieldId,
    id: OpId,
}

/// The histories of all fields.
#[derive(Debug, Default)]
pub(super) struct Histories {
    fields: BTreeMap<FieldId, History<FieldOp, FieldRet>>,
    /// The commands whose clients never heard an outcome.
    open: Vec<(ClientId, RequestNo, Entry)>,
}

impl Histories {
    /// The fields that have a history.
    pub fn fields(&self) -> impl Iterator<Item = FieldId> {
        self.fields.keys().copied()
    }

    /// Notes that a client begins an operation.
    pub fn begin(&mut self, time: Time, client: u64, field: FieldId, op: FieldOp) -> Entry {
        Entry { field, id: self.fields.entry(field).or_default().invoke(client, op, at(time)) }
    }

    /// Notes what came of an operation.
    pub fn answer(&mut self, time: Time, Entry { field, id }: Entry, ret: FieldRet) {
        if let Some(history) = self.fields.get_mut(&field) {
            history.answer(id, ret, at(time));
        }
    }

    /// Notes the outcome of a command. (A trade may be rejected because of another of its fields: that says nothing of
    /// this one.)
    pub fn record_outcome(&mut self, time: Time, entry: Entry, outcome: &Outcome) {
        let of_another = matches!(
            outcome,
            Outcome::Rejected(Rejection::NotOwner { field, .. }) if *field != entry.field
        );
        let ret = if of_another { FieldRet::Rejected } else { FieldRet::from(outcome) };
        self.answer(time, entry, ret);
    }

    /// Notes that an operation did not take place.
    pub fn withdraw(&mut self, Entry { field, id }: Entry) {
        if let Some(history) = self.fields.get_mut(&field) {
            history.withdraw(id);
        }
    }

    /// Notes a command whose client never heard its outcome.
    pub fn leave_open(&mut self, client: ClientId, number: RequestNo, entry: Entry) {
        self.open.push((client, number, entry));
    }

    /// Completes the histories with what clients never heard but the log says: what came of a command and when, or that
    /// no log holds it. (The search for an order takes time exponential in what is left open.)
    pub fn resolve_open(&mut self, decided: &BTreeMap<(ClientId, RequestNo), (Time, Outcome)>) {
        for (client, number, entry) in std::mem::take(&mut self.open) {
            match decided.get(&(client, number)) {
                Some((time, outcome)) => self.record_outcome(*time, entry, outcome),
                None => self.withdraw(entry),
            }
        }
    }

    /// A field whose history has no order, if there is one.
    pub fn find_violation(&self) -> Option<String> {
        self.fields.iter().find_map(|(field, history)| {
            let violation = checker::check(&FieldModel, history).err()?;
            Some(format!("{field}: {violation}"))
        })
    }
}
