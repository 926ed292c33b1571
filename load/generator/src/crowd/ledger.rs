//! The commands that were given for each field, and the version that they should have left.

use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use world::{ChunkId, FieldId};

#[derive(Clone, Copy, Debug, Default)]
struct Entry {
    acknowledged: u32,
    unanswered: u32,
    /// The field's version if none of the unanswered commands took effect, and if all did.
    least: u32,
    most: u32,
    /// Whether a player of another generator may have changed the field.
    is_shared: bool,
}

#[derive(Clone, Debug, Default)]
pub struct Ledger(BTreeMap<FieldId, Entry>);

/// The ledger, compared with the land.
#[derive(Debug, Default, Serialize)]
pub struct VersionAudit {
    pub fields: u32,
    pub acknowledged: u32,
    /// Commands that were given up. They may have taken effect or not.
    pub unanswered: u32,
    /// Acknowledged commands without a change.
    pub lost: u32,
    /// Changes without an acknowledgement. A command that runs twice leaves one, even if its second run is rejected.
    pub doubled: u32,
    pub first_mismatch: Option<String>,
}

impl Ledger {
    /// Notes a command that would raise the field's version by `changes`. The count begins at the version `seen` by the first.
    pub fn note_command(&mut self, field: FieldId, seen: u32, changes: u32) {
        let entry = self.0.entry(field).or_insert(Entry { least: seen, most: seen, ..Entry::default() });
        entry.unanswered += 1;
        entry.most += changes;
    }

    pub fn note_answer(&mut self, field: FieldId, changes: u32, is_done: bool) {
        let entry = self.0.entry(field).or_default();
        entry.unanswered -= 1;
        if is_done {
            entry.acknowledged += 1;
            entry.least += changes;
        } else {
            entry.most -= changes;
            entry.is_shared = true;
        }
    }

    /// A player has seen `version` after its command. In a shard that was recovered, a field's first change skips many versions.
    pub fn note_seen(&mut self, field: FieldId, changes: u32, version: u32) {
        if let Some(entry) =
            self.0.get_mut(&field).filter(|entry| entry.acknowledged == 1 && version > entry.most + changes)
        {
            (entry.least, entry.most) = (version, version + entry.most - entry.least);
        }
    }

    /// The field is on the market.
    pub fn note_shared(&mut self, field: FieldId) {
        self.0.entry(field).or_default().is_shared = true;
    }

    /// Like [`Self::audit`], for some `chunks` of a world that has other players too. A shared field can show only a lost command.
    pub fn audit_among_others(&self, chunks: &BTreeSet<ChunkId>, versions: &BTreeMap<FieldId, u32>) -> VersionAudit {
        let mut own = self.clone();
        own.0.retain(|field, entry| entry.acknowledged > 0 && chunks.contains(&field.chunk()));
        own.0.values_mut().filter(|entry| entry.is_shared).for_each(|entry| entry.most = u32::MAX);

        own.audit(&own.0.keys().filter_map(|field| Some((*field, *versions.get(field)?))).collect())
    }

    /// The chunks in which commands were given.
    pub fn chunks(&self) -> BTreeSet<ChunkId> {
        self.0.keys().map(|field| field.chunk()).collect()
    }

    /// Compares with the final `versions` of all touched fields in [`Self::chunks`].
    pub fn audit(&self, versions: &BTreeMap<FieldId, u32>) -> VersionAudit {
        let mut audit = VersionAudit::default();
        for field in self.0.keys().chain(versions.keys()).collect::<BTreeSet<_>>() {
            let Entry { acknowledged, unanswered, least, most, .. } = self.0.get(field).copied().unwrap_or_default();
            let version = versions.get(field).copied().unwrap_or_default();
            let (lost, doubled) = (least.saturating_sub(version), version.saturating_sub(most));

            audit.fields += 1;
            audit.acknowledged += acknowledged;
            audit.unanswered += unanswered;
            audit.lost += lost;
            audit.doubled += doubled;
            if lost + doubled > 0 && audit.first_mismatch.is_none() {
                audit.first_mismatch =
                    Some(format!("{field} has version {version}, and its acknowledged commands lead to {least}"));
            }
        }
        audit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unanswered_command_may_go_either_way() {
        let (field, mut ledger) = (FieldId::new(1, 2).unwrap(), Ledger::default());
        for is_done in [true, false] {
            ledger.note_command(field, 0, 1);
            ledger.note_answer(field, 1, is_done);
        }
        ledger.note_command(field, 0, 1);

        let audits = [0, 1, 2, 3].map(|version| ledger.audit(&BTreeMap::from([(field, version)])));
        let verdicts = audits.map(|audit| (audit.lost, audit.doubled, audit.first_mismatch.is_some()));
        assert_eq!(verdicts, [(1, 0, true), (0, 0, false), (0, 0, false), (0, 1, true)]);
    }

    #[test]
    fn the_versions_that_a_recovery_skips_are_no_doubled_commands() {
        let doubled = |version| {
            let (field, mut ledger) = (FieldId::new(1, 2).unwrap(), Ledger::default());
            ledger.note_command(field, 0, 1);
            ledger.note_answer(field, 1, true);
            ledger.note_seen(field, 1, version);
            ledger.audit(&[(field, version)].into()).doubled
        };
        assert_eq!([1, 2, 70_000].map(doubled), [0, 1, 0]);
    }

    #[test]
    fn among_other_players_a_field_on_the_market_may_have_more_changes_but_not_fewer() {
        let field = FieldId::new(1, 2).unwrap();
        let verdicts = |ledger: &Ledger| {
            [7, 8, 9].map(|version| {
                let versions = [(field, version), (FieldId::new(2, 2).unwrap(), 5)].into();
                ledger.audit_among_others(&ledger.chunks(), &versions).first_mismatch.is_some()
            })
        };

        let mut ledger = Ledger::default();
        ledger.note_command(field, 7, 1);
        ledger.note_answer(field, 1, true);
        assert_eq!(verdicts(&ledger), [true, false, true]);
        ledger.note_shared(field);
        assert_eq!(verdicts(&ledger), [true, false, false]);
    }
}
