//! Idle connections, and dialling on demand.

use crate::harness::*;
use client_proto::{Applied, Failure, Reason};
use paxos::NodeId;
use wire::RequestBody;
use wire::stream::Topic;

const HOME: NodeId = NodeId(6);

/// A client that has closed its connections to all voters.
fn rested() -> Play {
    let mut play = Play::with_six_nodes();
    play.pass(25_000);
    assert_eq!(play.close_idle()[..3], [N1, N2, N3]);
    play
}

#[test]
fn an_idle_client_keeps_its_home_and_one_other_node() {
    let mut play = Play::with_six_nodes();
    play.pass(19_000);
    assert_eq!(play.close_idle(), []);

    play.pass(6_000);
    assert_eq!(play.close_idle().len(), 4);
    assert!(play.proto().is_connected(HOME));
    play.pass(60_000);
    assert_eq!((play.close_idle(), play.dials()), (vec![], vec![]));
}

#[test]
fn a_request_that_leaves_after_the_sweep_keeps_its_connection() {
    let mut play = Play::with_six_nodes();
    play.pass(25_000);
    play.claim_in(0);
    let sent = play.one_sent();
    assert!(!play.close_idle().contains(&sent.0));
}

#[test]
fn commands_for_an_idle_leader_share_one_dial_and_leave_in_order_with_its_welcome() {
    let mut play = rested();
    play.claim_in(0);
    play.claim_in(0);
    assert_eq!((play.sent().len(), play.dials()), (0, vec![N1]));

    play.pass(50);
    play.welcome(N1);
    let sent: Vec<_> = play.sent().iter().map(|(node, request)| (*node, number(request))).collect();
    assert_eq!(sent, [(N1, 1), (N1, 2)]);
}

#[test]
fn a_command_reaches_the_third_voter_within_a_second_if_two_idle_ones_are_dead() {
    let mut play = rested();
    play.claim_in(0);
    for voter in [N1, N2] {
        assert_eq!((play.sent().len(), play.dials()), (0, vec![voter]));
        play.pass(280);
    }

    assert_eq!((play.sent().len(), play.dials()), (0, vec![N3]));
    play.welcome(N3);
    assert_eq!(play.one_sent().0, N3);
}

#[test]
fn a_command_that_only_waited_for_dials_is_known_not_to_be_applied() {
    let mut play = rested();
    play.claim_in(0);
    for voter in [N1, N2, N3] {
        play.sent();
        play.disconnect(voter);
    }
    (4..=6).for_each(|node| play.disconnect(NodeId(node)));
    assert!(matches!(play.run_out(), Failure::Unavailable { applied: Applied::No, .. }));
}

#[test]
fn a_report_waits_for_a_slow_dial_and_gives_up_on_a_dead_node_after_an_attempts_time() {
    let mut play = rested();
    play.report(N1).unwrap();
    play.sent();
    play.pass(600);
    assert_eq!(play.sent().len(), 0);
    play.welcome(N1);
    let sent = play.one_sent();
    assert_eq!(sent.0, N1);
    play.disconnect(N1);
    play.failure();

    let began = play.now();
    play.report(N2).unwrap();
    assert!(matches!(play.run_out(), Failure::Unavailable { reason: Reason::NotConnected, .. }));
    assert!((1_000..1_400).contains(&play.now().since(began).as_millis()));
}

#[test]
fn a_lost_connection_is_replaced_by_one_to_an_idle_node() {
    let mut play = rested();
    play.disconnect(HOME);
    let first = play.dials();
    assert_eq!(first.len(), 1);

    play.pass(300);
    assert!(matches!(play.dials()[..], [next] if next != first[0]), "the first has not answered");
}

#[test]
fn a_subscription_dials_an_idle_replica() {
    let mut play = rested();
    play.subscribe(Topic::Chunk(play.field_in(0).chunk()));
    assert_eq!(play.sent_with_probes().len(), 0);
    let [replica] = play.dials()[..] else { panic!("one dial") };

    play.welcome(replica);
    let sent = play.sent_with_probes();
    assert!(matches!(&sent[..], [(node, ask)] if *node == replica && matches!(ask.body, RequestBody::Stream(_))));
}
