//! What the clients of earlier releases see of a land.

use super::*;
use ::actions::journal::{JournalEntry, JournalFilter};
use ::actions::{AccessChange, Action, ActionRequest, KeyedCommand};

#[test]
fn release_3_reads_later_entries_in_the_same_words() {
    let sid = name("sid");
    let mut land = land();
    let has = land.rules().starting_acorns;
    land.raise(FeatureLevel::FOURTH);
    land.apply(Millis(0), &sid, &Command::Register);

    let changes =
        [AccessChange::BanFor(sid, 48 * 3_600_000), AccessChange::Revoke(sid), AccessChange::CancelDeletion(sid)];
    let refund = Action::Keyed(KeyedCommand::ChargeUpTo(sid, Acorns(9_999)));
    for (action, now) in std::iter::once(refund).chain(changes.map(Action::Access)).zip(1..) {
        let request =
            ActionRequest { action, key: now.to_string(), actor: ::actions::Actor::default(), reason: String::new() };
        land.act(Millis(now), &request);
    }

    let entries = land.journal().latest(JournalFilter { limit: 9, ..JournalFilter::default() }).unwrap();
    let entries: Vec<JournalEntry> =
        entries.into_iter().map(|entry| ::actions::released::entry(entry, FeatureLevel::THIRD)).collect();
    assert!(entries.iter().all(|entry| entry.since() == FeatureLevel::THIRD && entry.player() == Some(sid)));
    let details: Vec<String> = entries.iter().map(|entry| entry.note().detail).collect();
    assert_eq!(details[1..], ["", "for 2d", &format!("{has} of up to 9999 acorns")]);
}
