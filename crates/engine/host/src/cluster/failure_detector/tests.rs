use super::*;
use crate::tests::{N1, N2, N3};

const SECOND: u64 = 1_000_000;

fn detector(me: u32, boot: u64) -> FailureDetector {
    FailureDetector::new(
        NodeId(me),
        boot,
        (1..=3).map(NodeId),
        (Micros(SECOND / 4), Micros(SECOND)),
        boot * 1_000,
        Mono(0),
    )
}

fn at(micros: u64, wall: u64) -> Now {
    Now { mono: Mono(micros), wall: Millis(wall) }
}

fn header(boot: u64, number: u64, reachable: &[NodeId]) -> HeartbeatHeader {
    HeartbeatHeader { number, wall: Millis(0), boot, hears: reachable.to_vec(), runs: NodeRuns::default() }
}

fn quorum() -> QuorumSystem {
    QuorumSystem::majority((1..=3).map(NodeId)).unwrap()
}

/// `one` sends a probe, and `two` answers it.
fn exchange(one: &mut FailureDetector, two: &mut FailureDetector, micros: u64) -> (Changes, Changes) {
    let (me, other) = (one.me, two.me);
    let seq = one.poll_probe(Mono(micros)).expect("a probe is due");
    let seen = two.handle_header(Mono(micros), me, &one.next_header(at(micros, 0), FeatureLevel::NEWEST));
    let (sent, here) =
        one.handle_reply(Mono(micros), other, seq, &two.next_header(at(micros, 0), FeatureLevel::NEWEST));
    assert_eq!(sent, Some(Mono(micros)));
    (here, seen)
}

/// The detector of n1, after n1 and n2 have probed each other.
fn in_contact_with_n2() -> FailureDetector {
    let (mut one, mut two) = (detector(1, 1), detector(2, 1));
    exchange(&mut two, &mut one, 0);
    exchange(&mut one, &mut two, 0);
    one
}

#[test]
fn only_an_answer_proves_reachability() {
    let (mut one, mut two) = (detector(1, 1), detector(2, 1));
    let (here, _) = exchange(&mut one, &mut two, 0);
    assert_eq!((here.view, here.recovered), (true, vec![N2]));
    assert!(one.is_reachable(Mono(SECOND), N2));
    // n2 was probed, but has sent no probe itself.
    assert!(!two.is_reachable(Mono(0), N1));
}

#[test]
fn a_silent_node_is_noticed_after_the_time_out() {
    let (mut one, mut two) = (detector(1, 1), detector(2, 1));
    exchange(&mut one, &mut two, 0);
    assert!(!one.check(Mono(SECOND)).view);
    assert!(one.next_tick() <= Mono(SECOND + 1));
    assert!(one.check(Mono(SECOND + 1)).view);
    assert!(one.suspects(Mono(SECOND + 1), N2));
}

#[test]
fn late_answers_lengthen_the_time_out_but_do_not_revive_a_silent_peer() {
    let mut one = detector(1, 1);
    let first = one.poll_probe(Mono(0)).expect("a probe is due");
    let second = one.poll_probe(Mono(SECOND)).expect("a probe is due");
    for peer in [N2, N3] {
        assert_eq!(one.handle_reply(Mono(2 * SECOND), peer, first, &header(1, 1, &[])).0, None);
    }
    one.poll_probe(Mono(2 * SECOND)).expect("a probe is due");

    let now = Mono(3 * SECOND);
    one.poll_probe(now).expect("a probe is due");
    assert_eq!(one.handle_reply(now, N2, second, &header(1, 2, &[])).1.recovered, [N2]);
    assert_eq!([N2, N3].map(|peer| one.is_reachable(now, peer)), [true, false]);
}

#[test]
fn a_leader_is_healthy_only_while_it_reaches_a_quorum() {
    let mut one = in_contact_with_n2();
    assert!(one.healthy(Mono(0), N2, &quorum()), "n2 reaches n1: two of three");
    assert!(!one.healthy(Mono(0), N3, &quorum()), "n3 never answered");
    // Now n2 reports that it reaches no node.
    assert!(one.handle_header(Mono(1), N2, &header(1, 99, &[])).view);
    assert!(!one.healthy(Mono(1), N2, &quorum()));
}

#[test]
fn a_new_boot_is_a_restart_and_late_headers_of_the_old_boot_are_ignored() {
    let mut one = detector(1, 1);
    assert_eq!(one.handle_header(Mono(0), N2, &header(3, 50, &[N1])).restarted, []);
    assert_eq!(one.handle_header(Mono(0), N2, &header(4, 1, &[N1])).restarted, [N2]);
    assert_eq!(one.handle_header(Mono(0), N2, &header(3, 51, &[N1])), Changes::default());
    // Nor does a late answer from before the restart count.
    let seq = one.poll_probe(Mono(0)).expect("a probe is due");
    assert_eq!(one.handle_reply(Mono(1), N2, seq, &header(3, 52, &[N1])).0, None);
    assert_eq!(one.handle_reply(Mono(1), N2, seq, &header(4, 2, &[N1])).0, Some(Mono(0)));
}

#[test]
fn a_new_incarnation_is_a_restart_despite_the_same_boot_number() {
    let mut one = detector(1, 1);
    assert_eq!(one.note_incarnation(N2, Incarnation(7)), Changes::default());
    assert!(one.handle_header(Mono(0), N2, &header(1, 50, &[N1])).view);
    assert_eq!(one.note_incarnation(N2, Incarnation(8)).restarted, [N2]);
    assert!(one.handle_header(Mono(0), N2, &header(1, 1, &[N1])).view, "its first header counts");
    assert_eq!(one.note_incarnation(N2, Incarnation(8)), Changes::default());
}

#[test]
fn an_answer_to_a_probe_of_an_earlier_boot_is_ignored() {
    let (mut before, mut after, mut two) = (detector(1, 1), detector(1, 2), detector(2, 1));
    let seq = before.poll_probe(Mono(0)).expect("a probe is due");
    after.poll_probe(Mono(0)).expect("a probe is due");
    assert_eq!(after.handle_reply(Mono(1), N2, seq, &two.next_header(at(1, 0), FeatureLevel::NEWEST)).0, None);
}

#[test]
fn extra_probes_are_rate_limited() {
    let mut one = detector(1, 1);
    let first = one.extra_probe(Mono(0), N2, false).expect("it was never probed");
    assert_eq!(one.extra_probe(Mono(MIN_PROBE_GAP.0 - 1), N2, false), None);
    assert_eq!(one.extra_probe(Mono(MIN_PROBE_GAP.0), N2, false), Some(first + 1));
    assert_eq!(one.extra_probe(Mono(MIN_PROBE_GAP.0), NodeId(9), false), None, "an unknown node");
}

#[test]
fn one_clock_that_jumps_does_not_move_the_median() {
    let (mut one, mut two, mut three) = (detector(1, 1), detector(2, 1), detector(3, 1));
    let hour = 3_600_000;
    let seq = one.poll_probe(Mono(0)).expect("a probe is due");
    for other in [&mut two, &mut three] {
        one.handle_reply(Mono(0), other.me, seq, &other.next_header(at(0, 5_000), FeatureLevel::NEWEST));
    }
    assert_eq!(one.median_wall(at(0, 5_000 + hour)), Millis(5_000));
    // A second later the others' clocks have advanced too.
    assert_eq!(one.median_wall(at(SECOND, 5_000 + hour)), Millis(6_000));
}

#[test]
fn a_lower_boot_number_on_a_new_connection_is_a_restart() {
    let (mut one, mut later, mut copy) = (detector(1, 1), detector(2, 5), detector(2, 4));
    let seq = one.poll_probe(Mono(0)).expect("a probe is due");
    one.handle_reply(Mono(0), N2, seq, &later.next_header(at(0, 0), FeatureLevel::NEWEST));
    assert!(
        one.handle_reply(Mono(0), N2, seq, &copy.next_header(at(0, 0), FeatureLevel::NEWEST)).0.is_none(),
        "it may be a late header"
    );
    one.connected(N2);
    let (sent, changes) = one.handle_reply(Mono(0), N2, seq, &copy.next_header(at(0, 0), FeatureLevel::NEWEST));
    assert!(sent.is_some() && changes.restarted == [N2] && one.boot(N2) == Some(4));
}

#[test]
fn a_node_is_reachable_for_one_time_out_and_then_suspected() {
    let (mut one, mut two) = (detector(1, 1), detector(2, 1));
    assert!(one.is_reachable(Mono(0), N1) && !one.suspects(Mono(u64::MAX), N1), "a node never suspects itself");
    assert!(!one.suspects(Mono(SECOND), N2), "it may still answer");
    assert!(one.suspects(Mono(SECOND + 1), N2));
    exchange(&mut one, &mut two, 3 * SECOND);
    assert!(one.is_reachable(Mono(4 * SECOND), N2) && !one.suspects(Mono(4 * SECOND), N2));
    assert!(!one.is_reachable(Mono(4 * SECOND + 1), N2) && one.suspects(Mono(4 * SECOND + 1), N2));
    assert!(!one.is_reachable(Mono(4 * SECOND), NodeId(9)), "an unknown node");
}

#[test]
fn the_next_tick_is_the_next_probe_or_an_earlier_time_out() {
    let (mut one, mut two) = (detector(1, 1), detector(2, 1));
    assert_eq!(one.next_tick(), Mono(0));
    exchange(&mut one, &mut two, 10);
    assert_eq!((one.next_tick(), one.poll_probe(Mono(SECOND / 4 + 9))), (Mono(SECOND / 4 + 10), None));
    assert!(one.poll_probe(Mono(SECOND / 4 + 10)).is_some());
    // Probes leave late: n2 falls silent before the next one.
    one.poll_probe(Mono(SECOND - 5)).unwrap();
    assert_eq!(one.next_tick(), Mono(10 + SECOND + 1));
}

#[test]
fn the_time_out_counts_from_when_the_probe_was_sent() {
    let (mut one, mut two) = (detector(1, 1), detector(2, 1));
    let first = one.poll_probe(Mono(0)).unwrap();
    let second = one.poll_probe(Mono(SECOND)).unwrap();
    assert_eq!((first, second), (1_001, 1_002));
    let (sent, changes) = one.handle_reply(Mono(SECOND), N2, first, &two.next_header(at(0, 0), FeatureLevel::NEWEST));
    assert_eq!((sent, changes.recovered, one.round_trip(N2)), (Some(Mono(0)), vec![N2], Some(Micros(SECOND))));
    assert_eq!((one.boot(N2), one.boot(N3), one.reachable().len()), (Some(1), None, 1));
    // A reordered answer does not bring the time-out forward.
    one.handle_reply(Mono(SECOND), N2, second, &two.next_header(at(0, 0), FeatureLevel::NEWEST));
    one.handle_reply(Mono(SECOND), N2, first, &two.next_header(at(0, 0), FeatureLevel::NEWEST));
    assert!(one.is_reachable(Mono(2 * SECOND), N2));
    let later = Mono(SECOND + 1 + SECOND / 4);
    one.poll_probe(later).unwrap();
    assert_eq!(
        one.handle_reply(later, N2, first, &two.next_header(at(0, 0), FeatureLevel::NEWEST)).0,
        None,
        "it has timed out"
    );
    assert!(one.handle_reply(Mono(SECOND), N2, second, &two.next_header(at(0, 0), FeatureLevel::NEWEST)).0.is_some());
}

#[test]
fn an_incarnation_is_known_only_while_its_node_is_reachable() {
    let (mut one, mut two) = (detector(1, 1), detector(2, 1));
    one.note_incarnation(N2, Incarnation(7));
    assert_eq!(one.incarnation(N2), None);
    exchange(&mut one, &mut two, 0);
    assert_eq!(one.incarnation(N2), Some(Incarnation(7)));
    one.check(Mono(SECOND + 1));
    assert_eq!(one.incarnation(N2), None);
}

#[test]
fn only_a_newer_and_different_header_changes_the_view() {
    let mut one = detector(1, 1);
    assert!(one.handle_header(Mono(0), N2, &header(1, 5, &[N3])).view);
    assert!(!one.handle_header(Mono(0), N2, &header(1, 6, &[N3])).view, "the same content");
    assert!(!one.handle_header(Mono(0), N2, &header(1, 5, &[])).view, "late");
    assert!(one.handle_header(Mono(0), N2, &header(1, 6, &[])).view, "an equal number is not late");
    let restart = one.handle_header(Mono(0), N2, &header(2, 1, &[]));
    assert_eq!((restart.view, restart.restarted), (true, vec![N2]));
    assert_eq!(one.handle_header(Mono(0), NodeId(9), &header(1, 1, &[N3])), Changes::default(), "an unknown node");
}

#[test]
fn a_leader_must_reach_both_quorums() {
    let one = in_contact_with_n2();
    // n1 and n2 can decide but not elect, or the other way round.
    for (prepare, accept) in [(3, 1), (1, 3)] {
        let quorum = QuorumSystem::flexible((1..=3).map(NodeId), prepare, accept).unwrap();
        assert!(!one.healthy(Mono(0), N1, &quorum), "{prepare} elect and {accept} decide");
    }
    assert!(one.healthy(Mono(0), N1, &quorum()));
    assert!(!one.healthy(Mono(SECOND + 1), N2, &quorum()), "n2 reaches a quorum, but not this node");
}

#[test]
fn a_successor_must_reach_a_prepare_quorum() {
    let one = in_contact_with_n2();
    for (prepare, accept, can_win) in [(2, 2, true), (3, 1, false)] {
        let quorum = QuorumSystem::flexible((1..=3).map(NodeId), prepare, accept).unwrap();
        assert!(one.healthy(Mono(0), N2, &quorum));
        assert_eq!(one.can_win(Mono(0), N2, &quorum), can_win, "{prepare} elect");
    }
    assert!(!one.can_win(Mono(SECOND + 1), N2, &quorum()), "it is silent");
}

#[test]
fn the_median_of_two_clocks_is_the_lower_one() {
    let (mut one, mut two, mut three) = (detector(1, 1), detector(2, 1), detector(3, 1));
    let seq = one.poll_probe(Mono(0)).expect("a probe is due");
    one.handle_reply(Mono(0), N2, seq, &two.next_header(at(0, 7_000), FeatureLevel::NEWEST));
    assert_eq!(one.median_wall(at(0, 5_000)), Millis(5_000));
    assert_eq!(one.median_wall(at(0, 9_000)), Millis(7_000));
    one.handle_reply(Mono(0), N3, seq, &three.next_header(at(0, 6_000), FeatureLevel::NEWEST));
    assert_eq!(one.median_wall(at(0, 5_000)), Millis(6_000));
}

#[test]
fn headers_are_numbered() {
    let mut one = detector(1, 4);
    let headers = [one.next_header(at(0, 5), FeatureLevel::NEWEST), one.next_header(at(1, 6), FeatureLevel::NEWEST)];
    assert_eq!(headers.map(|header| (header.number, header.boot, header.wall)), [(1, 4, Millis(5)), (2, 4, Millis(6))]);
}
