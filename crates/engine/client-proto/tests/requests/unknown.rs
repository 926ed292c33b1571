//! When a failed command counts as not applied, and when its outcome is unknown.

use crate::harness::*;
use client_proto::{Applied, Failure, Reason};
use wire::Refusal;
use world::Millis;

fn unavailable(failure: Failure) -> (Applied, Reason, Vec<paxos::NodeId>) {
    match failure {
        Failure::Unavailable { applied, reason, missing, .. } => (applied, reason, missing),
        other => panic!("{other:?}"),
    }
}

/// Answers every attempt with `refusal` until the command ends.
fn refuse_all(play: &mut Play, refusal: &Refusal) -> Failure {
    loop {
        for sent in play.sent() {
            play.refuse(&sent, refusal.clone());
        }
        if let Some((_, result)) = play.outcome() {
            return result.unwrap_err();
        }
        play.wait();
    }
}

/// What is known of the command if every further attempt finds no leader.
fn applied_without_a_leader(play: &mut Play) -> Applied {
    unavailable(refuse_all(play, &not_leader(None))).0
}

#[test]
fn a_command_that_nobody_answered_ends_as_unknown_and_names_the_silent() {
    let mut play = Play::with_claim();
    assert_eq!(unavailable(play.run_out()), (Applied::Unknown, Reason::Timeout, vec![N1, N2, N3]));
    assert_eq!(play.now().0, 10_000_000, "after the request's time-out");
}

#[test]
fn a_command_that_was_never_sent_was_not_applied() {
    let mut play = Play::with_claim();
    play.disconnect_all();
    assert_eq!(unavailable(play.run_out()), (Applied::No, Reason::NotConnected, vec![N1, N2, N3]));
}

#[test]
fn a_command_refused_by_everyone_was_not_applied() {
    let refusals = [
        (not_leader(None), Reason::NoLeader),
        (Refusal::Overloaded { retry_after_ms: 50 }, Reason::Overloaded),
        (Refusal::NoQuorum { missing: vec![N2, N3] }, Reason::NoQuorum),
        (Refusal::DiskFull, Reason::DiskFull),
        (Refusal::Moved { hint: None, map_version: 9 }, Reason::NoLeader),
    ];
    for (refusal, expected) in refusals {
        let mut play = Play::with_claim();
        let (applied, reason, missing) = unavailable(refuse_all(&mut play, &refusal));
        assert_eq!((applied, reason), (Applied::No, expected));
        if expected == Reason::NoQuorum {
            assert_eq!(missing, [N2, N3]);
        }
        if expected == Reason::DiskFull {
            assert_eq!(missing, [N1, N2, N3], "those whose disks are full");
        }
    }
}

#[test]
fn one_attempt_without_an_answer_makes_all_later_refusals_worth_nothing() {
    let mut play = Play::with_claim();
    play.one_sent();
    play.refuse_next(not_leader(None));
    assert_eq!(applied_without_a_leader(&mut play), Applied::Unknown);
}

#[test]
fn a_late_refusal_of_the_open_attempt_resolves_it() {
    let mut play = Play::with_claim();
    let first = play.one_sent();
    let second = play.next_sent();
    play.refuse(&first, not_leader(None));
    play.refuse(&second, not_leader(None));
    assert_eq!(applied_without_a_leader(&mut play), Applied::No);
}

#[test]
fn a_broken_connection_leaves_its_attempts_open_for_ever() {
    let mut play = Play::with_claim();
    let first = play.one_sent();
    play.disconnect(N1);
    play.refuse(&first, not_leader(None));
    assert_eq!(applied_without_a_leader(&mut play), Applied::Unknown);
}

#[test]
fn an_attempt_given_up_before_its_connection_broke_stays_open_too() {
    let mut play = Play::with_claim();
    let first = play.one_sent();
    assert_eq!(first.0, N1);
    let second = play.next_sent();
    assert_ne!(second.0, N1);
    play.disconnect(N1);
    play.refuse(&second, not_leader(None));
    assert_eq!(applied_without_a_leader(&mut play), Applied::Unknown);
}

#[test]
fn a_deposed_leader_may_have_applied_it() {
    let mut play = Play::with_claim();
    play.refuse_sent(Refusal::Deposed);
    let again = play.next_sent();
    assert_eq!((again.0, number(&again.1)), (N2, 1));
    play.refuse(&again, not_leader(None));
    assert_eq!(applied_without_a_leader(&mut play), Applied::Unknown);
}

#[test]
fn a_deposed_leader_heard_late_makes_it_unknown() {
    let mut play = Play::with_claim();
    let first = play.one_sent();
    let second = play.next_sent();
    play.refuse(&first, Refusal::Deposed);
    play.refuse(&second, not_leader(None));
    assert_eq!(applied_without_a_leader(&mut play), Applied::Unknown);
}

#[test]
fn expired_is_the_truth_whatever_else_is_open() {
    let mut play = Play::with_claim();
    play.one_sent();
    play.refuse_next(expired());
    assert_eq!(applied_without_a_leader(&mut play), Applied::No);
}

#[test]
fn expired_heard_late_is_the_truth_as_well() {
    let mut play = Play::with_claim();
    let first = play.one_sent();
    play.next_sent();
    play.refuse(&first, expired());
    assert_eq!(applied_without_a_leader(&mut play), Applied::No);
}

#[test]
fn a_log_whose_clock_runs_away_from_every_deadline_ends_in_expired_and_not_applied() {
    let mut play = Play::with_claim();
    let mut log_time = EPOCH;
    loop {
        for sent in play.sent() {
            log_time = log_time.plus(200_000);
            play.refuse(&sent, Refusal::Expired { log_time });
        }
        if let Some((_, result)) = play.outcome() {
            let failure = result.expect_err("it never had a chance");
            return assert_eq!(unavailable(failure), (Applied::No, Reason::Expired, vec![]));
        }
        play.wait();
    }
}

#[test]
fn too_far_ahead_says_nothing_about_an_attempt_that_is_open() {
    let mut play = Play::with_claim();
    play.one_sent();
    play.refuse_next(Refusal::TooFarAhead { log_time: Millis(0) });
    assert_eq!(number(&play.next_sent().1), 1, "the first attempt may yet be applied under this number");
    assert_eq!(applied_without_a_leader(&mut play), Applied::Unknown);
}

#[test]
fn a_command_that_was_sent_but_once_and_is_forgotten_asks_what_time_it_is_there_and_is_done() {
    let mut play = Play::with_claim();
    play.refuse_sent(Refusal::Forgotten);
    let asks = play.next_sent();
    let (day, far) = (86_400_000, 3_153_600_000_000);
    assert!(ticket(&asks.1).deadline > EPOCH.plus(far / 4), "nobody applies that");
    let log_time = EPOCH.plus(day);
    play.refuse(&asks, Refusal::TooFarAhead { log_time });
    let again = play.next_sent();
    assert_eq!((number(&again.1), ticket(&again.1).deadline), (2, log_time.plus(10_000)));
    play.apply(&again);
    assert!(play.outcome().expect("it was answered").1.is_ok());
}

#[test]
fn forgotten_resolves_nothing_where_an_attempt_is_open() {
    let mut play = Play::with_claim();
    play.one_sent();
    play.refuse_next(Refusal::Forgotten);
    assert_eq!(unavailable(play.failure()), (Applied::Unknown, Reason::Forgotten, vec![]));
}

#[test]
fn not_allowed_and_invalid_end_it_at_once_and_are_not_applied() {
    let mut play = Play::with_claim();
    play.refuse_sent(Refusal::NotAllowed { reason: "not you".into() });
    assert_eq!(play.failure(), Failure::NotAllowed { reason: "not you".into() });
    play.claim_in(0);
    play.refuse_sent(Refusal::Invalid { reason: "no".into() });
    assert_eq!(play.failure(), Failure::Invalid { reason: "no".into() });
}

#[test]
fn not_allowed_after_an_open_attempt_is_unknown() {
    let mut play = Play::with_claim();
    play.one_sent();
    play.refuse_next(Refusal::NotAllowed { reason: "revoked".into() });
    assert_eq!(unavailable(play.failure()).0, Applied::Unknown);
}

#[test]
fn a_nonsense_answer_makes_it_unknown() {
    let mut play = Play::with_claim();
    let sent = play.one_sent();
    play.answer(&sent, wire::AnswerBody::Shards(Vec::new()));
    play.refuse_next(not_leader(None));
    assert_eq!(applied_without_a_leader(&mut play), Applied::Unknown);
}

#[test]
fn an_unknown_outcome_lets_the_floor_go_on() {
    let mut play = Play::with_claim();
    play.run_out();
    assert_eq!(play.proto().floor().0, 2);
    play.claim_in(0);
    assert_eq!(ticket(&play.one_sent().1).floor.0, 2, "a late copy of number 1 will be refused");
}

#[test]
fn an_answer_after_the_unknown_outcome_changes_nothing() {
    let mut play = Play::with_claim();
    let sent = play.one_sent();
    play.run_out();
    play.apply(&sent);
    assert_eq!(play.outcome(), None);
}

#[test]
fn the_retry_time_of_an_overloaded_cluster_is_passed_on() {
    let mut play = Play::with_claim();
    match refuse_all(&mut play, &Refusal::Overloaded { retry_after_ms: 4_000 }) {
        Failure::Unavailable { retry_after_ms: 4_000, reason: Reason::Overloaded, .. } => {}
        other => panic!("{other:?}"),
    }
}
