//! The results of actions and the entries of the journal, as clients of feature level 3 read them.

use crate::action::{Action, ActionOutcome, ActionRejection};
use crate::journal::JournalEntry;
use crate::{FeatureLevel, Standing};
use primitives::standing::Terms;

/// The standing without its terms.
pub fn standing(standing: Standing) -> Standing {
    Standing { terms: Terms::default(), ..standing }
}

/// The outcome of an action that feature level 3 has.
pub fn outcome(outcome: ActionOutcome) -> ActionOutcome {
    match outcome {
        ActionOutcome::Standing(after) => ActionOutcome::Standing(standing(after)),
        ActionOutcome::Progress(progress) => ActionOutcome::Progress(Box::new(progress.without_first_orders())),
        outcome => outcome,
    }
}

/// A later action becomes a note with the same words.
pub fn entry(mut entry: JournalEntry) -> JournalEntry {
    if entry.request.action.since() <= FeatureLevel::THIRD {
        return JournalEntry { outcome: entry.outcome.map(outcome), ..entry };
    }

    let mut note = entry.note();
    let outcome = match entry.outcome {
        Err(rejection @ (ActionRejection::NotScheduled(_) | ActionRejection::Change(_))) => {
            note.detail = format!("without effect: {rejection}");
            Ok(ActionOutcome::Done)
        }
        outcome => outcome.map(|_| ActionOutcome::Done),
    };
    entry.request.action = Action::Note(note);
    JournalEntry { outcome, ..entry }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::{AccessChange, ActionRequest, Actor, KeyedCommand};
    use crate::journal::JournalFilter;
    use crate::{Acorns, Command, Land, Millis, PlayerName};

    #[test]
    fn release_3_reads_later_entries_in_the_same_words() {
        let (world, sid) = (crate::rules::tests::small(), PlayerName::new("sid").unwrap());
        let (has, mut land) = (world.rules.starting_acorns, Land::new(world.seed, world.rules));
        land.raise(FeatureLevel::FOURTH);
        land.apply(Millis(0), &sid, &Command::Register);

        let changes =
            [AccessChange::BanFor(sid, 48 * 3_600_000), AccessChange::Revoke(sid), AccessChange::CancelDeletion(sid)];
        let refund = Action::Keyed(KeyedCommand::ChargeUpTo(sid, Acorns(9_999)));
        for (action, now) in std::iter::once(refund).chain(changes.map(Action::Access)).zip(1..) {
            let request =
                ActionRequest { action, key: now.to_string(), actor: Actor::default(), reason: String::new() };
            land.act(Millis(now), &request);
        }

        let entries = land.journal(JournalFilter { limit: 9, ..JournalFilter::default() }).unwrap();
        let entries: Vec<JournalEntry> = entries.into_iter().map(entry).collect();
        assert!(entries.iter().all(|entry| entry.since() == FeatureLevel::THIRD && entry.player() == Some(sid)));
        let details: Vec<String> = entries.iter().map(|entry| entry.note().detail).collect();
        assert_eq!(details[1..], ["", "for 2d", &format!("{has} of up to 9999 acorns")]);
    }
}
