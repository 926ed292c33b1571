//! Keeps the histories of some contested fields, so that each can be checked at the end for linearizability: whether it behaved as a single
//! object. Of what comes after a history is full, the versions are still checked: each change of a field has its own, and nobody hears an
//! earlier one than somebody has heard before.

use super::at;
use checker::{FieldModel, FieldOp, FieldRet, History, check};
use std::time::Duration;
use world::{FieldId, Outcome, PlayerName};

/// The number of fields whose histories are kept.
const FIELDS: usize = 256;
/// The number of operations that are kept for each field.
const LONGEST: usize = 2_000;

/// The histories of some contested fields.
#[derive(Debug)]
pub struct Histories {
    fields: Vec<FieldId>,
    operations: Vec<History<FieldOp, FieldRet>>,
    versions: Vec<Versions>,
}

/// An operation on one of them.
#[derive(Clone, Copy, Debug)]
pub struct Noted {
    place: usize,
    /// Its place in the history, if that had room.
    op: Option<checker::OpId>,
    /// The highest version that anybody had heard of when it began.
    above: u32,
}

/// The versions of one field that players have brought about.
#[derive(Clone, Debug, Default)]
struct Versions {
    highest: u32,
    /// A bit for each.
    heard: Vec<u64>,
}

impl Versions {
    /// Somebody has brought about this version; returns whether that was new.
    fn hear(&mut self, version: u32) -> bool {
        let (word, bit) = (version as usize / 64, 1 << (version % 64));
        if self.heard.len() <= word {
            self.heard.resize(word + 1, 0);
        }
        self.highest = self.highest.max(version);
        let is_new = self.heard[word] & bit == 0;
        self.heard[word] |= bit;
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
    pub fn asked(&mut self, place: usize, player: u32, op: FieldOp, now: Duration) -> Option<Noted> {
        let history = self.operations.get_mut(place)?;
        let op = (history.len() < LONGEST).then(|| history.invoke(u64::from(player), op, at(now)));
        Some(Noted { place, op, above: self.versions[place].highest })
    }

    /// Records the answer, or says why it cannot be true.
    pub fn answered(&mut self, noted: Noted, outcome: &Outcome, now: Duration) -> Result<(), String> {
        if let Some((history, op)) = self.unfinished(noted) {
            history.answer(op, FieldRet::from(outcome), at(now));
        }
        let Outcome::Done { field, .. } = outcome else { return Ok(()) };
        if !self.versions[noted.place].hear(field.version) {
            return Err(format!(
                "two commands were told that they led to version {} of {}",
                field.version, field.field
            ));
        }
        if field.version <= noted.above {
            let above = noted.above;
            return Err(format!("{} had version {above}, and a later command led to {}", field.field, field.version));
        }
        Ok(())
    }

    /// Records that the command was certainly not applied.
    pub fn withdrawn(&mut self, noted: Noted) {
        if let Some((history, op)) = self.unfinished(noted) {
            history.withdraw(op);
        }
    }

    /// Operations after a history is full are not recorded, yet their effects may show in the answers to its last operations. Those stay
    /// open.
    fn unfinished(&mut self, noted: Noted) -> Option<(&mut History<FieldOp, FieldRet>, checker::OpId)> {
        let history = &mut self.operations[noted.place];
        noted.op.filter(|_| history.len() < LONGEST).map(|op| (history, op))
    }

    /// Checks all histories; returns the number of operations, and the first field that did not behave as a single object.
    pub fn check(&self) -> (usize, Option<String>) {
        let operations = self.operations.iter().map(History::len).sum();
        let wrong = self.fields.iter().zip(&self.operations).find_map(|(field, history)| {
            check(&FieldModel, history).err().map(|violation| format!("{field} was not one object:\n{violation}"))
        });
        (operations, wrong)
    }

    /// Records a strong read at the end, or says why it cannot be true.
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
        if history.len() < LONGEST {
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
        let noted = histories.asked(0, player, FieldOp::Claim(name(who)), Duration::from_millis(at)).unwrap();
        histories.answered(noted, outcome, Duration::from_millis(at + 1)).unwrap();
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
            let noted = histories.asked(0, 2, FieldOp::Work(name("sid")), ms(20 + nth)).unwrap();
            let Outcome::Done { field, .. } = claimed("sid", version) else { unreachable!() };
            histories.answered(noted, &Outcome::Done { deed: Deed::Built, field }, ms(20 + nth))
        };
        for nth in 1..=LONGEST as u64 {
            assert_eq!(build(nth, u32::try_from(nth).unwrap()), Ok(()));
        }
        assert_eq!(build(9_000, 2_001), Ok(()));
        assert!(build(9_001, 2_001).unwrap_err().starts_with("two commands"));
        assert!(build(9_002, 0).unwrap_err().contains("had version 2001"));
        assert!(histories.seen(field(), Some(name("sid")), 2_000, ms(9_999), ms(9_999)).is_err());
        assert_eq!(histories.check().0, LONGEST);
    }
}
