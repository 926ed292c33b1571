//! Records the histories of some contested fields, and checks them for linearizability. Once a history is full, versions are still
//! checked: each change has its own, and no later answer has a lower one.

use super::at;
use checker::{FieldModel, FieldOp, FieldRet, History, check};
use std::time::Duration;
use world::{FieldId, Outcome, PlayerName};

/// The number of fields whose histories are kept.
const FIELDS: usize = 256;
/// The number of operations that are kept for each field.
const MAX_OPERATIONS: usize = 2_000;

/// The histories of some contested fields.
#[derive(Debug)]
pub struct Histories {
    fields: Vec<FieldId>,
    operations: Vec<History<FieldOp, FieldRet>>,
    versions: Vec<Versions>,
}

/// An operation on one of them.
#[derive(Clone, Copy, Debug)]
pub struct Invocation {
    place: usize,
    /// Its place in the history, if that had room.
    op: Option<checker::OpId>,
    /// The highest version in any answer before the operation began.
    above: u32,
}

/// The versions of one field that commands have produced.
#[derive(Clone, Debug, Default)]
struct Versions {
    highest: u32,
    /// A bit for each.
    recorded: Vec<u64>,
}

impl Versions {
    /// Records a version; returns whether it is new.
    fn record(&mut self, version: u32) -> bool {
        let (word, bit) = (version as usize / 64, 1 << (version % 64));
        if self.recorded.len() <= word {
            self.recorded.resize(word + 1, 0);
        }
        self.highest = self.highest.max(version);
        let is_new = self.recorded[word] & bit == 0;
        self.recorded[word] |= bit;
        is_new
    }
}

impl Histories {
    /// Keeps the histories of the first of these fields.
    pub fn new(contested: &[FieldId]) -> Self {
        let fields: Vec<FieldId> = contested.iter().take(FIELDS).copied().collect();
        Self {
            operations: vec![History::new(); fields.len()],
            versions: vec![Versions::default(); fields.len()],
            fields,
        }
    }

    /// The fields whose histories are kept.
    pub fn fields(&self) -> &[FieldId] {
        &self.fields
    }

    /// Records that a player sends a command; `None` if this field's history is not kept.
    pub fn asked(&mut self, place: usize, player: u32, op: FieldOp, now: Duration) -> Option<Invocation> {
        let history = self.operations.get_mut(place)?;
        let op = (history.len() < MAX_OPERATIONS).then(|| history.invoke(u64::from(player), op, at(now)));
        Some(Invocation { place, op, above: self.versions[place].highest })
    }

    /// Records the answer, or says why it is incorrect.
    pub fn answered(&mut self, invocation: Invocation, outcome: &Outcome, now: Duration) -> Result<(), String> {
        if let Some((history, op)) = self.unfinished(invocation) {
            history.answer(op, FieldRet::from(outcome), at(now));
        }
        let Outcome::Done { field, .. } = outcome else { return Ok(()) };
        if !self.versions[invocation.place].record(field.version) {
            return Err(format!("two commands both produced version {} of {}", field.version, field.field));
        }
        if field.version <= invocation.above {
            let above = invocation.above;
            return Err(format!("{} had version {above}, and a later command led to {}", field.field, field.version));
        }
        Ok(())
    }

    /// Records that the command was certainly not applied.
    pub fn withdrawn(&mut self, invocation: Invocation) {
        if let Some((history, op)) = self.unfinished(invocation) {
            history.withdraw(op);
        }
    }

    /// Operations after a history is full are not recorded, yet their effects may show in the answers to its last operations. Those stay
    /// open.
    fn unfinished(&mut self, invocation: Invocation) -> Option<(&mut History<FieldOp, FieldRet>, checker::OpId)> {
        let history = &mut self.operations[invocation.place];
        invocation.op.filter(|_| history.len() < MAX_OPERATIONS).map(|op| (history, op))
    }

    /// Checks all histories; returns the number of operations, and the first field that did not behave as a single object.
    pub fn check(&self) -> (usize, Option<String>) {
        let operations = self.operations.iter().map(History::len).sum();
        let wrong = self.fields.iter().zip(&self.operations).find_map(|(field, history)| {
            check(&FieldModel, history).err().map(|violation| format!("{field} was not one object:\n{violation}"))
        });
        (operations, wrong)
    }

    /// Records a strong read at the end, or says why it is incorrect.
    pub fn seen(
        &mut self,
        field: FieldId,
        owner: Option<PlayerName>,
        version: u32,
        sent: Duration,
        now: Duration,
    ) -> Result<(), String> {
        let Some(place) = self.fields.iter().position(|other| *other == field) else { return Ok(()) };
        let (history, highest) = (&mut self.operations[place], self.versions[place].highest);
        if history.len() < MAX_OPERATIONS {
            let op = history.invoke(u64::MAX, FieldOp::Read, at(sent));
            history.answer(op, FieldRet::Is { owner, version }, at(now));
        }
        if version < highest {
            return Err(format!("{field} had version {highest}, and has {version} in the end"));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::{Deed, FieldView, Rejection, Terrain};

    fn name(text: &str) -> PlayerName {
        PlayerName::new(text).unwrap()
    }

    fn field() -> FieldId {
        FieldId::new(1, 1).unwrap()
    }

    fn claimed(owner: &str, version: u32) -> Outcome {
        let (terrain, structures) = (Terrain::Pine, Vec::new());
        let owner = Some(name(owner));
        let field =
            FieldView { field: field(), terrain, owner, character: None, crop: None, structures, price: None, version };
        Outcome::Done { deed: Deed::Claimed, field }
    }

    fn claim(histories: &mut Histories, player: u32, who: &str, at: u64, outcome: &Outcome) {
        let invocation = histories.asked(0, player, FieldOp::Claim(name(who)), Duration::from_millis(at)).unwrap();
        histories.answered(invocation, outcome, Duration::from_millis(at + 1)).unwrap();
    }

    #[test]
    fn two_winners_are_found_and_one_is_not() {
        let mut histories = Histories::new(&[field()]);
        claim(&mut histories, 1, "sid", 10, &claimed("sid", 1));
        let lost = Outcome::Rejected(Rejection::AlreadyOwned { field: field(), owner: name("sid") });
        claim(&mut histories, 2, "scrat", 20, &lost);
        histories.seen(field(), Some(name("sid")), 1, Duration::from_millis(30), Duration::from_millis(31)).unwrap();
        assert_eq!(histories.check(), (3, None));
        claim(&mut histories, 2, "scrat", 40, &claimed("scrat", 2));
        let (operations, wrong) = histories.check();
        assert_eq!(operations, 4);
        assert!(wrong.is_some_and(|wrong| wrong.starts_with("1,1 was not one object")));
    }

    #[test]
    fn a_full_history_does_not_blame_its_last_operations_and_two_winners_are_found_all_the_same() {
        let mut histories = Histories::new(&[field()]);
        let ms = Duration::from_millis;
        let mut build = |nth: u64, version: u32| {
            let invocation = histories.asked(0, 2, FieldOp::Work(name("sid")), ms(20 + nth)).unwrap();
            let Outcome::Done { field, .. } = claimed("sid", version) else { unreachable!() };
            histories.answered(invocation, &Outcome::Done { deed: Deed::Built, field }, ms(20 + nth))
        };
        for nth in 1..=MAX_OPERATIONS as u64 {
            assert_eq!(build(nth, u32::try_from(nth).unwrap()), Ok(()));
        }
        assert_eq!(build(9_000, 2_001), Ok(()));
        assert!(build(9_001, 2_001).unwrap_err().starts_with("two commands"));
        assert!(build(9_002, 0).unwrap_err().contains("had version 2001"));
        assert!(histories.seen(field(), Some(name("sid")), 2_000, ms(9_999), ms(9_999)).is_err());
        assert_eq!(histories.check().0, MAX_OPERATIONS);
    }
}
