//! The scoping of client ids begins in an upgrade without applying a command twice.

use super::*;
use crate::exactly_once::RETENTION_MS;
use crate::tests::named;
use wire::{Envelope, RequestNo};
use world::Command;

const PLAIN: ClientId = ClientId(1);
const SCOPED: ClientId = ClientId(2);
const UPGRADE: u64 = 1_000;
const CUTOVER: u64 = UPGRADE + RETENTION_MS;

struct Log {
    state: State,
    slot: Slot,
    source: UntrustedSource,
}

impl Log {
    /// Request 1 was applied before the upgrade.
    fn upgraded_at(time: u64) -> Self {
        Self::upgraded_for(UntrustedSource::Player, time)
    }

    fn upgraded_for(source: UntrustedSource, time: u64) -> Self {
        let mut log = Self { state: State::default(), slot: Slot(0), source };
        log.apply(0, workload::genesis());
        log.apply(0, Item::Raise(FeatureLevel(source.scoped_since().0 - 1)));
        assert!(log.takes_effect(0, log.admit(1, 9_000)));
        log.apply(time, Item::Raise(source.scoped_since()));
        log
    }

    fn apply(&mut self, time: u64, item: Item) -> ItemResult {
        self.slot = self.slot.next();
        self.state.apply(self.slot, &Batch { time: Millis(time), items: vec![item] }).results.remove(0)
    }

    /// The ticket that a leader with this state proposes.
    fn admit(&self, number: u64, deadline: u64) -> Ticket {
        self.admit_at(0, number, deadline)
    }

    fn admit_at(&self, now: u64, number: u64, deadline: u64) -> Ticket {
        let number = RequestNo(number);
        let mut ticket =
            Ticket { client: PLAIN, number, floor: number, deadline: Millis(deadline), player: named("sid") };
        self.state.scope_client(Millis(now), self.source, &mut ticket, SCOPED);
        ticket
    }

    fn takes_effect(&mut self, time: u64, ticket: Ticket) -> bool {
        matches!(self.apply(time, write(ticket)), ItemResult::Output(_))
    }
}

fn write(ticket: Ticket) -> Item {
    Item::Write(Envelope::Command(ticket, Command::Register))
}

#[test]
fn a_retry_across_the_upgrade_keeps_its_id_and_later_commands_are_scoped() {
    for source in [UntrustedSource::Player, UntrustedSource::Gateway] {
        let mut log = Log::upgraded_for(source, UPGRADE);
        assert!(!log.takes_effect(UPGRADE, log.admit(1, 20_000)));

        log.apply(3 * RETENTION_MS, Item::Tick(1));
        assert_eq!(log.admit(1, 9_000).client, SCOPED, "an old deadline must not open the plain ids for ever");
    }
}

#[test]
fn a_shard_that_was_idle_since_the_upgrade_neither_answers_nor_applies_under_the_plain_id() {
    let mut log = Log::upgraded_for(UntrustedSource::Gateway, UPGRADE);
    let now = 6 * RETENTION_MS;
    let first = log.admit_at(now, 1, now + 9_000);
    assert!(!log.state.has_outcome(Millis(now), &first));
    assert_eq!(log.apply(now, write(first)), ItemResult::Refused(OVERLOADED));
    assert_eq!(log.admit_at(now, 1, now + 9_000).client, SCOPED);
}

#[test]
fn two_attempts_in_flight_with_deadlines_on_both_sides_of_the_cutover_take_effect_once() {
    let mut log = Log::upgraded_at(UPGRADE);
    let attempts = [CUTOVER - 1, CUTOVER + 1].map(|deadline| log.admit(2, deadline));
    assert_eq!(attempts.map(|ticket| log.takes_effect(CUTOVER - 5_000, ticket)), [true, false]);
}

#[test]
fn an_attempt_that_is_chosen_after_the_cutover_is_retried_under_the_scoped_id() {
    let mut log = Log::upgraded_at(UPGRADE);
    let late = log.admit(2, CUTOVER + 9_000);
    assert_eq!(log.apply(CUTOVER, write(late)), ItemResult::Refused(OVERLOADED));

    let retry = log.admit(2, CUTOVER + 9_000);
    assert_eq!(retry.client, SCOPED);
    assert_eq!([retry, late].map(|ticket| log.takes_effect(CUTOVER, ticket)), [true, false]);
}

#[test]
fn a_duplicate_below_the_floor_does_not_run_again_after_the_cutover() {
    let mut log = Log::upgraded_at(UPGRADE);
    for number in [2, 3] {
        assert!(log.takes_effect(CUTOVER - 1, log.admit(number, CUTOVER + 9_000)));
    }
    log.apply(CUTOVER, Item::Tick(1));
    assert!(!log.takes_effect(CUTOVER, log.admit(2, CUTOVER + 9_000)));
}

#[test]
fn a_merge_with_a_later_cutover_does_not_change_the_id_of_an_attempt_in_flight() {
    let mut log = Log::upgraded_at(UPGRADE);
    log.apply(CUTOVER, Item::Tick(1));
    let first = log.admit(2, CUTOVER + 9_000);

    log.state.parts.client_scope.absorb(Log::upgraded_at(UPGRADE + 60_000).state.parts.client_scope);
    let attempts = [first, log.admit(2, CUTOVER + 9_000)];
    assert_eq!(attempts.map(|ticket| log.takes_effect(CUTOVER, ticket)), [true, false]);
}

#[test]
fn a_probe_for_the_log_time_just_before_the_cutover_takes_no_effect() {
    let mut log = Log::upgraded_at(UPGRADE);
    assert!(!log.takes_effect(CUTOVER - 1, log.admit(2, Ticket::PROBE_DEADLINE.0)));
}
