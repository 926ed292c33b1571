//! Requests that go through another node, because the leader is out of reach.

use crate::harness::*;
use client_proto::{Applied, Failure, Options, Reason};
use paxos::NodeId;
use wire::{AnswerBody, Refusal, Welcome};
use world::{Deed, FeatureLevel, Outcome};

const N4: NodeId = NodeId(4);
const N5: NodeId = NodeId(5);

fn route((node, request): &Sent) -> (NodeId, bool) {
    (*node, request.may_forward)
}

/// Answers a claim as `leader` would, on the connection that it was sent on.
fn apply_at(play: &mut Play, sent: &Sent, leader: NodeId) {
    let outcome = Outcome::Done { deed: Deed::Claimed, field: field_view(play.field_in(0), 1) };
    play.answer(sent, AnswerBody::Applied { outcome, receipt: receipt(&sent.1, leader) });
    assert!(play.outcome().unwrap().1.is_ok());
}

/// A claim that the leader n1 has not answered, and that n2 has redirected there.
fn with_silent_leader(mut play: Play) -> Play {
    play.claim_in(0);
    assert_eq!(route(&play.one_sent()), (N1, false));
    play.refuse_next(not_leader(Some(N1)));
    play
}

#[test]
fn silent_leader_is_reached_through_the_node_that_names_it_until_it_speaks() {
    let mut play = with_silent_leader(Play::new(1));
    let sent = play.one_sent();
    assert_eq!(route(&sent), (N2, true));
    apply_at(&mut play, &sent, N1);

    play.claim_in(0);
    let sent = play.one_sent();
    assert_eq!(route(&sent), (N2, true), "no time-out is paid again");
    apply_at(&mut play, &sent, N1);

    play.welcome(N1);
    play.claim_in(0);
    assert_eq!(route(&play.one_sent()), (N1, false));
}

#[test]
fn leader_that_answered_just_before_its_link_failed_is_silent_at_the_first_time_out() {
    let mut play = Play::with_claim();
    let earlier = play.one_sent();
    play.claim_in(0);
    play.one_sent();
    play.pass(5);
    apply_at(&mut play, &earlier, N1);

    assert_eq!(route(&play.next_sent()), (N2, true));
}

#[test]
fn node_of_an_earlier_release_is_not_asked_to_forward() {
    let mut play = Play::unconnected(1, Options::default());
    for node in [N1, N2, N3] {
        play.meet(node, &Welcome { reads: FeatureLevel::SIXTH, ..play.welcome_of(node) }).unwrap();
    }
    assert_eq!(route(&with_silent_leader(play).next_sent()), (N3, false));
}

#[test]
fn claim_whose_relay_loses_the_leader_has_an_unknown_outcome() {
    let mut play = Play::new(1);
    play.pass(1_000);
    play.disconnect(N1);
    play.claim_in(0);
    play.refuse_sent(not_leader(Some(N1)));
    let sent = play.one_sent();
    assert_eq!(route(&sent), (N2, true));

    play.refuse(&sent, Refusal::Deposed);
    play.disconnect_all();
    assert!(matches!(play.run_out(), Failure::Unavailable { applied: Applied::Unknown, .. }));
}

/// A claim of a client beside n4, which reaches n5 and only one voter. That voter has no quorum.
fn beside_voter_without_quorum() -> (Play, Sent) {
    let mut play = Play::with(1, Options { home: Some(N4), ..Options::default() });
    play.welcome(N4);
    play.welcome(N5);
    play.disconnect(N2);
    play.disconnect(N3);
    play.pass(1_000);
    play.claim_in(0);
    play.refuse_sent(Refusal::NoQuorum { missing: vec![N2, N3] });
    let sent = play.one_sent();
    assert_eq!(sent.0, N4);
    (play, sent)
}

#[test]
fn home_node_names_a_relay_that_the_voters_in_reach_do_not_know() {
    let (mut play, sent) = beside_voter_without_quorum();
    play.refuse(&sent, Refusal::Moved { hint: Some(N5), map_version: 0 });
    let sent = play.sent().into_iter().find(|(node, _)| *node == N5).unwrap();
    play.refuse(&sent, Refusal::Moved { hint: Some(N2), map_version: 0 });

    let sent = play.sent().into_iter().find(|(_, request)| request.may_forward).unwrap();
    assert_eq!(sent.0, N5);
    apply_at(&mut play, &sent, N2);
}

#[test]
fn claim_fails_at_once_if_the_home_node_knows_no_relay_either() {
    let (mut play, sent) = beside_voter_without_quorum();
    play.refuse(&sent, Refusal::Moved { hint: Some(N1), map_version: 0 });
    let Failure::Unavailable { applied, reason, missing, .. } = play.failure() else { panic!("available") };
    assert_eq!((applied, reason, missing), (Applied::No, Reason::NoQuorum, vec![N2, N3]));
}
