//! Pending requests across elections, handovers and depositions.

use super::*;
use crate::tests::{N2, Pair, Solo, answers, claimable, no_healthy_leader, origin, register};
use paxos::Slot;
use wire::{AnswerBody, Level, Query};

/// Has n1 propose a registration, and drops the resulting messages.
fn propose_and_drop(pair: &mut Pair, id: u64) {
    register(&mut pair.replicas[0], id, "scrat");
    pair.step(0, Mono(0));
    pair.drop_messages();
}

#[test]
fn a_handover_waits_for_the_successor_or_times_out() {
    let mut pair = Pair::led();
    propose_and_drop(&mut pair, 1);
    pair.replicas[0].transfer(N2, Mono(1_000)).unwrap();
    register(&mut pair.replicas[0], 2, "sid");
    for now in [0, 500, 999] {
        // A repeated request does not extend the deadline.
        pair.replicas[0].transfer(N2, Mono(now + 1_000)).unwrap();
        pair.step(0, Mono(now));
        assert_eq!(pair.replicas[0].queued(), 1, "nothing more is proposed meanwhile");
        assert!(pair.replicas[0].is_handing_over(), "at {now} there is time left");
    }
    pair.step(0, Mono(1_000));
    assert!(!pair.replicas[0].is_handing_over() && pair.replicas[0].is_serving());
    // A successor that was slow is not waited for again soon.
    pair.replicas[0].transfer(N2, Mono(2_000)).unwrap();
    pair.step(0, Mono(1_200));
    assert!(!pair.replicas[0].is_handing_over() && pair.replicas[0].is_serving());
    // The successor catches up through retries, and takes over.
    for _ in 0..2 {
        pair.replicas[0].handle_retry(&|_| true);
    }
    pair.run_at(Mono(1_400));
    pair.replicas[0].transfer(N2, Mono(2_000)).unwrap();
    pair.run_at(Mono(1_500));
    assert!(pair.replicas[1].is_serving() && !pair.replicas[0].is_serving());
    let applied = |(_, body): &(u64, &AnswerBody)| matches!(body, AnswerBody::Applied { .. });
    assert!(pair.answers().iter().map(|(id, _)| *id).eq([1, 2]) && pair.answers().iter().all(applied));
}

/// n2 stands for election and n1 promises; the promise is on its way.
fn outbid(pair: &mut Pair) {
    pair.replicas[1].campaign(&mut no_healthy_leader);
    for nth in [1, 0] {
        pair.step(nth, Mono(0));
        assert!(pair.deliver(), "the pre-vote and its reply");
    }
    pair.step(1, Mono(0));
}

#[test]
fn a_deposed_leader_refuses_its_pending_requests() {
    let mut pair = Pair::led();
    propose_and_drop(&mut pair, 1);
    outbid(&mut pair);
    let field = Query::Field(claimable().next().unwrap());
    let n1 = &mut pair.replicas[0];
    register(n1, 2, "sid");
    n1.handle_read(Mono(0), origin(3), field.clone(), Level::Strong, Slot::ZERO);
    n1.handle_read(Mono(0), origin(4), field.clone(), Level::Session, n1.applied().next());
    n1.handle_read(Mono(0), origin(5), field, Level::Eventual, Slot::ZERO);
    assert!(pair.deliver(), "the ballot that outbids it");
    pair.step(0, Mono(0));
    let not_leader = AnswerBody::Refused(Refusal::NotLeader { leader: None });
    let [(1, AnswerBody::Refused(Refusal::Deposed)), (2, second), (3, third), (5, AnswerBody::Read { .. })] =
        pair.answers()[..]
    else {
        panic!("{:?}", pair.answers())
    };
    assert!(*second == not_leader && *third == not_leader, "{second:?}, {third:?}");
    assert_eq!(pair.replicas[0].queued(), 0);
    // The next leader decides what was proposed and is not known to be chosen, and a session waits for that.
    pair.run();
    assert!(pair.replicas[1].is_serving());
    pair.flush_watermark(1);
    assert!(matches!(pair.answers()[4..], [(4, AnswerBody::Read { .. })]), "{:?}", pair.answers());
}

#[test]
fn a_command_that_arrives_between_two_turns_without_leadership_is_refused() {
    let mut pair = Pair::led();
    outbid(&mut pair);
    pair.deliver();
    pair.step(0, Mono(0));
    assert!(pair.deliver(), "the promise");
    register(&mut pair.replicas[1], 1, "sid");
    assert_eq!(pair.replicas[1].queued(), 1);
    pair.replicas[1].resign().unwrap();
    pair.step(1, Mono(0));
    let answers = answers(&pair.effects[1]);
    assert!(matches!(answers[..], [(1, AnswerBody::Refused(Refusal::NotLeader { .. }))]), "{answers:?}");
}

#[test]
fn a_leader_keeps_its_queue_across_a_configuration_change() {
    let mut solo = Solo::leading();
    let incarnations = [(N2, paxos::Incarnation(1))].into();
    solo.replica.handle_change(Some(origin(1)), wire::Change::Add(N2), &incarnations, &|_| true, Mono(0));
    register(&mut solo.replica, 2, "sid");
    let before = solo.replica.paxos().promised();
    solo.run();
    assert!(solo.replica.paxos().promised() > before, "it is elected anew");
    assert!(
        matches!(solo.answers()[..], [(1, AnswerBody::Changed), (2, AnswerBody::Applied { .. })]),
        "{:?}",
        solo.answers()
    );
}

#[test]
fn the_genesis_is_proposed_once() {
    let mut solo = Solo::leading();
    assert_eq!(solo.replica.batches(), (1, 1));
    solo.replica.resign().unwrap();
    solo.run();
    assert!(!solo.replica.is_serving());
    solo.replica.campaign(&mut no_healthy_leader);
    solo.run();
    assert!(solo.replica.is_serving());
    assert_eq!(solo.replica.batches(), (1, 1));
}

#[test]
fn a_read_that_one_leader_could_not_prove_is_proven_by_the_next() {
    let mut pair = Pair::led();
    let field = Query::Field(claimable().next().unwrap());
    pair.replicas[0].handle_read(Mono(0), origin(1), field, Level::Bounded(100), Slot::ZERO);
    pair.step(0, Mono(0));
    pair.drop_messages();
    pair.replicas[0].resign().unwrap();
    pair.step(0, Mono(0));
    pair.replicas[0].campaign(&mut no_healthy_leader);
    pair.run_at(Mono(50_000));
    let answers = pair.answers();
    let [(1, AnswerBody::Read { receipt, .. })] = answers[..] else { panic!("{answers:?}") };
    assert_eq!(receipt.bound_ms, Some(50));
}

#[test]
fn a_replica_fetches_a_later_configuration() {
    let mut solo = Solo::leading();
    solo.replica.handle_later_configuration(N2, 3);
    solo.run();
    let asks = |effect: &Effect| matches!(effect, Effect::Send { to: N2, message: paxos::Message::Fetch { .. }, .. });
    assert!(solo.effects.iter().any(asks), "{:?}", solo.effects);
}
