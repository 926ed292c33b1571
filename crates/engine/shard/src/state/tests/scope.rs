//! The scoping of client ids begins in an upgrade without applying a command twice.

use super::*;
use crate::exactly_once::RETENTION_MS;
use crate::tests::named;
use wire::{Envelope, RequestNo};
use world::Command;

#[test]
fn a_retry_across_the_upgrade_keeps_its_id_and_later_commands_are_scoped() {
    let (plain, scoped) = (ClientId(1), ClientId(2));
    let ticket = |number, deadline| Ticket {
        client: plain,
        number: RequestNo(number),
        floor: RequestNo(1),
        deadline: Millis(deadline),
        player: named("sid"),
    };
    let id = |state: &State, number, deadline| {
        let mut ticket = ticket(number, deadline);
        state.scope_client(&mut ticket, scoped);
        ticket.client
    };
    let batch = |time, items| Batch { time: Millis(time), items };

    let mut state = State::default();
    let first_attempt = Item::Write(Envelope::Command(ticket(1, 9_000), Command::Register));
    state.apply(Slot(1), &batch(0, vec![workload::genesis(), Item::Raise(FeatureLevel::FOURTH), first_attempt]));
    state.apply(Slot(2), &batch(1_000, vec![Item::Raise(FeatureLevel::FIFTH)]));
    assert_eq!([id(&state, 2, 9_000), id(&state, 2, RETENTION_MS + 9_000)], [plain, scoped]);
    assert_eq!(id(&state, 1, RETENTION_MS + 9_000), plain, "a repeat with a new deadline");

    state.apply(Slot(3), &batch(3 * RETENTION_MS, vec![Item::Tick(1)]));
    assert_eq!(id(&state, 1, 9_000), scoped, "an old deadline must not open the unscoped ids for ever");
}
