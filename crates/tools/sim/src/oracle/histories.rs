//! The history of operations on each field, for the linearizability check.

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
    /// The commands whose outcome their clients never learned.
    open: Vec<(ClientId, RequestNo, Entry)>,
}

impl Histories {
    /// The fields that have a history.
    pub fn fields(&self) -> impl Iterator<Item = FieldId> {
        self.fields.keys().copied()
    }

    /// Records the invocation of an operation.
    pub fn begin(&mut self, time: Time, client: u64, field: FieldId, op: FieldOp) -> Entry {
        Entry { field, id: self.fields.entry(field).or_default().invoke(client, op, at(time)) }
    }

    /// Records the response to an operation.
    pub fn answer(&mut self, time: Time, Entry { field, id }: Entry, ret: FieldRet) {
        if let Some(history) = self.fields.get_mut(&field) {
            history.answer(id, ret, at(time));
        }
    }

    /// Records the outcome of a command. A trade's rejection because of another field says nothing about this one.
    pub fn record_outcome(&mut self, time: Time, entry: Entry, outcome: &Outcome) {
        let of_another = matches!(
            outcome,
            Outcome::Rejected(Rejection::NotOwner { field, .. }) if *field != entry.field
        );
        let ret = if of_another { FieldRet::Rejected } else { FieldRet::from(outcome) };
        self.answer(time, entry, ret);
    }

    /// Removes an operation that had no effect.
    pub fn withdraw(&mut self, Entry { field, id }: Entry) {
        if let Some(history) = self.fields.get_mut(&field) {
            history.withdraw(id);
        }
    }

    /// Records a command whose outcome its client never learned.
    pub fn leave_open(&mut self, client: ClientId, number: RequestNo, entry: Entry) {
        self.open.push((client, number, entry));
    }

    /// Completes or removes the open operations according to the log, because the search for a linearization is exponential in their
    /// number.
    pub fn resolve_open(&mut self, decided: &BTreeMap<(ClientId, RequestNo), (Time, Outcome)>) {
        for (client, number, entry) in std::mem::take(&mut self.open) {
            match decided.get(&(client, number)) {
                Some((time, outcome)) => self.record_outcome(*time, entry, outcome),
                None => self.withdraw(entry),
            }
        }
    }

    /// Describes a field whose history is not linearizable, if any.
    pub fn find_violation(&self) -> Option<String> {
        self.fields.iter().find_map(|(field, history)| {
            let violation = checker::check(&FieldModel, history).err()?;
            Some(format!("{field}: {violation}"))
        })
    }
}
