//! Concurrent claims of one field, and exactly-once handling of retried and duplicated claims.

use crate::harness::*;
use client_proto::Success;
use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;
use wire::AnswerBody;
use world::{Outcome, Rejection};

#[test]
fn concurrent_claims_of_one_field_have_one_winner_whom_the_loser_is_told() {
    for seed in 0..50 {
        let mut cluster = cluster_of(quiet(seed, 3, 3, 1));
        let field = field(&cluster, 0);
        // Players 1 and 2 are near n2 and n3, neither of which leads.
        let ops = [(1, claim(&mut cluster, 1, field)), (2, claim(&mut cluster, 2, field))];
        let results = ops.map(|(player, op)| (player, result(&mut cluster, player, op, 5)));
        let winners: Vec<_> =
            results.iter().filter(|(_, result)| is_claimed(result)).map(|(player, _)| *player).collect();
        assert_eq!(winners.len(), 1, "{results:?}");
        let winner = name(&cluster, winners[0]);
        let loser = results.iter().find(|(player, _)| *player != winners[0]).expect("the other one");
        let told = match &loser.1 {
            Ok(Success::Command { outcome: Outcome::Rejected(Rejection::AlreadyOwned { owner, .. }), .. }) => *owner,
            other => panic!("the loser was told {other:?}"),
        };
        assert_eq!(told, winner);
        recover_and_check(&mut cluster);
    }
}

#[test]
fn a_claim_retried_at_a_new_leader_gets_its_first_outcome() {
    let mut cluster = cluster(3);
    let field = field(&cluster, 0);
    cluster.interceptor().answers(|node, _, _| drop_if(node == N1));
    let op = claim(&mut cluster, 1, field);
    let before = applied(&cluster, N1);
    assert!(cluster.run_until(SECOND, |cluster| applied(cluster, N1) > before), "the claim was not applied");
    cluster.crash(N1);
    let answer = result(&mut cluster, 1, op, 8);
    assert_ne!(leader(&cluster), Some(N1));
    // Had the claim been applied again, the player would hear that it already owns the field.
    assert!(is_claimed(&answer), "{answer:?}");
    assert_eq!(version(answer), 1);
    recover_and_check(&mut cluster);
}

#[test]
fn a_late_duplicate_of_a_claim_gets_the_first_outcome_and_changes_nothing() {
    let options = client_proto::Options { request_timeout: Duration::from_secs(9), ..Default::default() };
    let mut cluster = cluster_of(quiet(3, 3, 3, 1).with(|plan| plan.workload.options = options));
    let field = field(&cluster, 0);
    // The client sends nothing else, so its floor stays low and the leader remembers the outcome.
    let answers = Rc::new(Cell::new(0));
    let seen = Rc::clone(&answers);
    cluster.interceptor().requests(|_, _, _| Delivery::Duplicate(3 * SECOND));
    cluster.interceptor().answers(move |_, _, answers| {
        let applied = |answer: &&wire::Answer| matches!(&answer.body, AnswerBody::Applied { .. });
        seen.set(seen.get() + answers.iter().filter(applied).count());
        Delivery::Normal
    });
    must_claim(&mut cluster, 1, field);
    assert_eq!(answers.get(), 1);
    cluster.run_for(4 * SECOND);
    assert_no_violation(&cluster);
    assert_eq!(answers.get(), 2, "the duplicate is answered too, and the oracle compares the outcomes");
    cluster.interceptor().clear();
    let op = read(&mut cluster, 2, field, Level::Strong, None);
    let read = result(&mut cluster, 2, op, 5);
    assert!(matches!(&read, Ok(Success::Field { field, .. }) if field.version == 1), "{read:?}");
    recover_and_check(&mut cluster);
}

#[test]
fn a_leader_that_dies_between_apply_and_answer_leaves_the_claim_in_place() {
    for survivors in 0..8 {
        let mut cluster = cluster_of(quiet(survivors, 3, 3, 1));
        let field = field(&cluster, 0);
        cluster.interceptor().answers(|_, _, _| Delivery::Delay(100 * MS));
        let op = claim(&mut cluster, 1, field);
        let before = applied(&cluster, N1);
        assert!(cluster.run_until(SECOND, |cluster| applied(cluster, N1) > before));
        crash_all(&mut cluster, [N1, N2, N3]);
        cluster.interceptor().clear();
        start_all(&mut cluster, [N1, N2, N3]);
        let answer = result(&mut cluster, 1, op, 10);
        assert!(is_claimed(&answer) && version(answer.clone()) == 1, "{answer:?}");
        recover_and_check(&mut cluster);
    }
}

fn version(result: Result<Success, client_proto::Failure>) -> u32 {
    match result {
        Ok(Success::Command { outcome: Outcome::Done { field, .. }, .. }) => field.version,
        other => panic!("not done: {other:?}"),
    }
}
