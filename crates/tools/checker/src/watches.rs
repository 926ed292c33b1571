//! The checker for watches and views: every answer must match the log at its slot. No change may be missing, repeated or early.

use paxos::Slot;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use world::{FieldId, FieldView, Rect};

/// What is wrong with an answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WatchViolation {
    /// The answer is older than what was shown before.
    #[error("a watch that has seen slot {seen} is answered from slot {found}")]
    Back {
        /// The slot that had been seen before.
        seen: Slot,
        /// The slot of this answer.
        found: Slot,
    },
    /// A field differs from what the log says.
    #[error("{shown:?} is shown at slot {slot}; by the log it is {expected:?}")]
    Wrong {
        /// The slot of the answer.
        slot: Slot,
        /// The field as it was shown.
        shown: Box<FieldView>,
        /// The field according to the log.
        expected: Option<Box<FieldView>>,
    },
    /// The answer shows neither exactly the changes nor exactly everything.
    #[error("what is shown from slot {seen} to {slot} lacks {missed:?} and repeats {repeated:?}")]
    Inexact {
        /// The slot that had been seen before.
        seen: Slot,
        /// The slot of the answer.
        slot: Slot,
        /// Fields that changed in between but were not shown.
        missed: Vec<FieldId>,
        /// Fields that were shown although they had not changed, or were shown twice.
        repeated: Vec<FieldId>,
    },
}

/// Every change of every field, according to the log.
#[derive(Clone, Debug, Default)]
pub struct Watches {
    changes: BTreeMap<ShardId, BTreeMap<FieldId, Vec<(Slot, FieldView)>>>,
    /// From which slot on a shard did not hold a field, because it was split, and until it was merged again.
    absent: BTreeMap<(ShardId, FieldId), Vec<(Slot, Slot)>>,
}

impl Watches {
    /// Records a field as a slot of `shard` left it. Slots must come in order.
    pub fn changed(&mut self, shard: ShardId, slot: Slot, view: FieldView) {
        let versions = self.changes.entry(shard).or_default().entry(view.field).or_default();
        match versions.last_mut() {
            // If a field changes twice in one slot, the state in between is never visible.
            Some((last, before)) if *last == slot => *before = view,
            _ => versions.push((slot, view)),
        }
    }

    /// Records that `shard` was split at `slot`, and these fields went to `child`, whose slots go on from there.
    pub fn split(&mut self, shard: ShardId, child: ShardId, slot: Slot, goes: impl Fn(FieldId) -> bool) {
        let all = self.changes.get(&shard).into_iter().flatten();
        let here = all.filter(|(field, _)| goes(**field) && self.holds(shard, **field, slot));
        let moved: BTreeMap<_, _> = here.map(|(field, versions)| (*field, versions.clone())).collect();
        for field in moved.keys() {
            self.absent.entry((shard, *field)).or_default().push((slot, Slot(u64::MAX)));
        }
        self.changes.insert(child, moved);
    }

    /// Records that `child` was merged into `shard` at `slot`.
    pub fn merge(&mut self, shard: ShardId, child: ShardId, slot: Slot) {
        for (field, versions) in self.changes.get(&child).cloned().unwrap_or_default() {
            let was_here = self.holds(child, field, Slot(u64::MAX - 1));
            let Some((_, last)) = versions.last().filter(|_| was_here) else { continue };
            if let Some(absent) = self.absent.get_mut(&(shard, field)).and_then(|absent| absent.last_mut()) {
                absent.1 = slot;
            }
            self.changed(shard, slot, last.clone());
        }
    }

    /// Whether `shard` holds this field at `slot`, if it ever did.
    fn holds(&self, shard: ShardId, field: FieldId, slot: Slot) -> bool {
        let absent = self.absent.get(&(shard, field)).into_iter().flatten();
        !absent.into_iter().any(|(from, until)| *from <= slot && slot < *until)
    }

    /// Checks an answer to a watch of `rect` that had seen `shard` up to `seen` (`None` if it had seen nothing). It
    /// shows `fields`, as of `slot`. These must be either the fields that changed in between or, if the replica no
    /// longer remembers those, all fields that ever changed.
    pub fn answered(
        &self,
        shard: ShardId,
        rect: Rect,
        seen: Option<Slot>,
        slot: Slot,
        fields: &[FieldView],
    ) -> Result<(), WatchViolation> {
        let since = seen.unwrap_or_default();
        if slot < since {
            return Err(WatchViolation::Back { seen: since, found: slot });
        }
        let log = self.as_of(shard, rect, slot);
        let shown = as_logged(&log, slot, fields)?;
        let changed: BTreeSet<FieldId> =
            log.iter().filter(|(_, (at, _))| *at > since).map(|(field, _)| *field).collect();
        let exact = shown.iter().eq(log.keys()) || (seen.is_some() && shown == changed);
        if exact && shown.len() == fields.len() { Ok(()) } else { Err(inexact(since, slot, &changed, &shown)) }
    }

    /// Checks a view of `rect` that shows `fields` of `shard`, as of `slot`: these must be all fields there that have
    /// an owner, and no others.
    pub fn viewed(&self, shard: ShardId, rect: Rect, slot: Slot, fields: &[FieldView]) -> Result<(), WatchViolation> {
        let mut log = self.as_of(shard, rect, slot);
        log.retain(|_, (_, view)| view.owner.is_some());
        let shown = as_logged(&log, slot, fields)?;
        if shown.len() == log.len() && shown.len() == fields.len() {
            return Ok(());
        }
        Err(inexact(Slot::ZERO, slot, &log.keys().copied().collect(), &shown))
    }

    /// The state of `rect` at `slot` according to the log, with the slot of each field's last change.
    fn as_of(&self, shard: ShardId, rect: Rect, slot: Slot) -> Log<'_> {
        let versions = self.changes.get(&shard).into_iter().flatten();
        let versions = versions.filter(|(field, _)| rect.contains(**field) && self.holds(shard, **field, slot));
        let last = versions.filter_map(|(field, versions)| {
            let last = versions.partition_point(|(at, _)| *at <= slot).checked_sub(1)?;
            Some((*field, (versions[last].0, &versions[last].1)))
        });
        last.collect()
    }
}

/// Fields as they are at some slot, each with the slot of its last change.
type Log<'a> = BTreeMap<FieldId, (Slot, &'a FieldView)>;

/// Checks that each of `fields` is as the log has it, and returns their ids.
fn as_logged(log: &Log<'_>, slot: Slot, fields: &[FieldView]) -> Result<BTreeSet<FieldId>, WatchViolation> {
    let mut shown = BTreeSet::new();
    for view in fields {
        let expected = log.get(&view.field).map(|(_, expected)| *expected);
        if expected != Some(view) {
            let expected = expected.cloned().map(Box::new);
            return Err(WatchViolation::Wrong { slot, shown: Box::new(view.clone()), expected });
        }
        shown.insert(view.field);
    }
    Ok(shown)
}

fn inexact(seen: Slot, slot: Slot, expected: &BTreeSet<FieldId>, shown: &BTreeSet<FieldId>) -> WatchViolation {
    WatchViolation::Inexact {
        seen,
        slot,
        missed: expected.difference(shown).copied().collect(),
        repeated: shown.difference(expected).copied().collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::Terrain;

    const SHARD: ShardId = ShardId(1);

    fn field(x: u32) -> FieldId {
        FieldId::new(x, 5).unwrap()
    }

    fn view(x: u32, version: u32) -> FieldView {
        FieldView {
            field: field(x),
            terrain: Terrain::Tundra,
            owner: None,
            character: None,
            crop: None,
            structures: Vec::new(),
            price: None,
            version,
        }
    }

    fn watches() -> Watches {
        let mut watches = Watches::default();
        for (slot, x, version) in [(3, 1, 1), (4, 2, 1), (6, 1, 2), (6, 1, 3), (8, 90, 1)] {
            watches.changed(SHARD, Slot(slot), view(x, version));
        }
        watches
    }

    fn answered(seen: Option<u64>, slot: u64, fields: &[FieldView]) -> Result<(), WatchViolation> {
        let rect = Rect::new(field(0), 10, 10).unwrap();
        watches().answered(SHARD, rect, seen.map(Slot), Slot(slot), fields)
    }

    #[test]
    fn an_answer_may_hold_the_changes_or_all_fields() {
        assert_eq!(answered(None, 2, &[]), Ok(()));
        assert_eq!(answered(None, 8, &[view(1, 3), view(2, 1)]), Ok(()));
        assert_eq!(answered(Some(3), 5, &[view(2, 1)]), Ok(()));
        assert_eq!(answered(Some(3), 5, &[view(1, 1), view(2, 1)]), Ok(()), "it did not remember");
        assert_eq!(answered(Some(6), 8, &[]), Ok(()), "what changed is elsewhere");
    }

    #[test]
    fn a_view_shows_what_is_owned_as_it_was_at_its_slot_and_nothing_else() {
        let mut watches = watches();
        let owned = |x, version| FieldView { owner: Some("scrat".parse().unwrap()), ..view(x, version) };
        watches.changed(SHARD, Slot(9), owned(1, 4));
        watches.changed(SHARD, Slot(10), owned(2, 2));
        watches.changed(SHARD, Slot(11), view(2, 3));
        let rect = Rect::new(field(0), 10, 10).unwrap();
        let viewed = |slot, fields: &[FieldView]| watches.viewed(SHARD, rect, Slot(slot), fields);
        assert_eq!(viewed(8, &[]), Ok(()), "nobody owns anything yet");
        assert_eq!(viewed(10, &[owned(1, 4), owned(2, 2)]), Ok(()));
        assert_eq!(viewed(11, &[owned(1, 4)]), Ok(()), "2 is free again");
        for (slot, shown) in [(11, owned(2, 2)), (11, view(2, 3)), (8, owned(1, 4))] {
            assert!(matches!(viewed(slot, &[shown]), Err(WatchViolation::Wrong { .. })), "{slot}");
        }
        let twice = viewed(11, &[owned(1, 4), owned(1, 4)]);
        for (shown, missing) in [(viewed(11, &[]), vec![field(1)]), (twice, vec![])] {
            assert!(matches!(shown, Err(WatchViolation::Inexact { missed, .. }) if missed == missing));
        }
    }

    #[test]
    fn each_fault_is_named() {
        assert_eq!(answered(Some(6), 5, &[]), Err(WatchViolation::Back { seen: Slot(6), found: Slot(5) }));
        for (shown, slot) in [(view(1, 2), 8), (view(1, 3), 5), (view(90, 1), 9), (view(7, 1), 9)] {
            assert!(matches!(answered(Some(3), slot, &[shown]), Err(WatchViolation::Wrong { .. })));
        }
        let inexact = |seen, slot, fields: &[FieldView]| match answered(seen, slot, fields) {
            Err(WatchViolation::Inexact { missed, repeated, .. }) => (missed, repeated),
            other => panic!("{other:?}"),
        };
        assert_eq!(inexact(Some(3), 8, &[view(2, 1)]), (vec![field(1)], vec![]), "a gap");
        assert_eq!(inexact(Some(4), 8, &[view(1, 3), view(1, 3)]), (vec![], vec![]), "twice at once");
        assert_eq!(inexact(None, 8, &[view(2, 1)]), (vec![field(1)], vec![]), "a beginning with a gap");
        assert_eq!(inexact(Some(5), 5, &[view(2, 1)]), (vec![], vec![field(2)]), "told before");
    }
}
