//! Validation and completion of configuration changes.

use super::*;
use crate::clock::Mono;
use crate::tests::{ME, N2, Solo, named, no_healthy_leader, origin};
use paxos::{Ballot, Message};
use wire::AnswerBody;
use world::Command;

const N3: NodeId = NodeId(3);

/// Requests `change`, with n2 and n3 reachable in their first incarnation.
fn ask(solo: &mut Solo, id: u64, change: Change) {
    let incarnations = [N2, N3].map(|node| (node, Incarnation(1))).into();
    solo.replica.handle_change(Some(origin(id)), change, &incarnations, &|_| true, Mono(0));
}

fn outcome(solo: &mut Solo, change: Change) -> AnswerBody {
    solo.effects.clear();
    ask(solo, 7, change);
    solo.run();
    match solo.answers()[..] {
        [(7, body)] => body.clone(),
        ref other => panic!("{change:?}: {other:?}"),
    }
}

fn refusal(solo: &mut Solo, change: Change) -> Refusal {
    match outcome(solo, change) {
        AnswerBody::Refused(refusal) => refusal,
        other => panic!("{change:?}: {other:?}"),
    }
}

#[test]
fn a_change_is_answered_once_it_is_applied_and_there_is_one_at_a_time() {
    let mut solo = Solo::leading();
    ask(&mut solo, 1, Change::Add(N2));
    ask(&mut solo, 2, Change::Add(N3));
    assert_eq!(solo.replica.paxos().configuration().number, 0);
    solo.run();
    let configuration = solo.replica.paxos().configuration();
    assert_eq!((configuration.number, configuration.standbys.iter().collect::<Vec<_>>()), (1, vec![&N2]));
    assert_eq!(configuration.incarnations.get(&N2), Some(&Incarnation(1)));
    let refused = AnswerBody::Refused(Refusal::ChangeUnderWay);
    assert_eq!(solo.answers(), [(2, &refused), (1, &AnswerBody::Changed)]);
}

#[test]
fn quorums_hold_only_for_the_voters_that_they_were_made_for() {
    let solo = Solo::leading();
    let next = |nodes: &[NodeId]| {
        let quorum = QuorumSystem::majority(nodes.iter().copied()).unwrap();
        next_configuration(solo.replica.paxos(), ShardChange::Quorum(Box::new(quorum)), &Incarnations::new(), &|_| true)
    };
    assert_eq!(next(&[ME]), Ok(None));
    assert_eq!(next(&[ME, N2]), Err(cannot("others vote in it by now".to_owned())));
}

#[test]
fn redundant_changes_succeed_and_impossible_ones_are_refused() {
    let mut solo = Solo::leading();
    assert_eq!(outcome(&mut solo, Change::Add(N2)), AnswerBody::Changed);
    let redundant = [
        Change::Lead(ME),
        Change::Add(ME),
        Change::Add(N2),
        Change::Promote(ME),
        Change::Remove(N3),
        Change::Replace { old: N3, new: ME },
    ];
    for change in redundant {
        assert_eq!(outcome(&mut solo, change), AnswerBody::Changed, "{change:?}");
    }
    let impossible = [
        (Change::Promote(N3), "n3 is not a standby of it"),
        (Change::Replace { old: ME, new: ME }, "n1 is not a standby of it"),
        (Change::Replace { old: ME, new: N3 }, "n3 is not a standby of it"),
        (Change::Replace { old: N3, new: N2 }, "n3 does not vote in it"),
        (Change::Replace { old: N2, new: N3 }, "n2 does not vote in it"),
    ];
    for (change, why) in impossible {
        let Refusal::CannotChange { reason } = refusal(&mut solo, change) else { panic!("{change:?}") };
        assert!(reason.contains(why), "{change:?}: {reason}");
    }
    assert_eq!(solo.replica.paxos().configuration().number, 1);
}

#[test]
fn a_standby_is_promoted_only_when_caught_up() {
    let mut solo = Solo::leading();
    ask(&mut solo, 1, Change::Add(N2));
    solo.run();
    let all = solo.chosen().0;
    assert_eq!(
        refusal(&mut solo, Change::Promote(N2)),
        Refusal::CatchingUp { slots: all },
        "n2 has acknowledged nothing"
    );
    // n2 has all of this.
    let ballot: Ballot = solo.replica.paxos().promised();
    let has = Slot(all);
    let ack = Message::Ack { ballot, through: has, chosen: has, safe: has, gap: false };
    solo.replica.handle_peer(N2, 1, ack, &mut no_healthy_leader);
    let (player, command) = (named("scrat"), Command::Register);
    for _ in 0..MAX_LAG {
        solo.command(player, command.clone());
    }
    solo.replica.forget_leader(N2);
    let refused = check_promotable(solo.replica.paxos(), N2, &|_| true);
    assert!(matches!(refused, Err(Refusal::CatchingUp { .. })), "after a restart it may lack what it had: {refused:?}");
    let ack = Message::Ack { ballot, through: has, chosen: has, safe: has, gap: false };
    solo.replica.handle_peer(N2, 1, ack, &mut no_healthy_leader);
    assert_eq!(check_promotable(solo.replica.paxos(), N2, &|_| true), Ok(()));
    assert!(check_promotable(solo.replica.paxos(), N2, &|_| false).is_err(), "n2 is unreachable");
    for slots in MAX_LAG + 1..MAX_LAG + 3 {
        solo.command(player, command.clone());
        assert_eq!(refusal(&mut solo, Change::Promote(N2)), Refusal::CatchingUp { slots });
    }
}

#[test]
fn a_configuration_needs_live_prepare_and_accept_quorums() {
    let voters = || (1..=4).map(NodeId);
    for (prepare, accept) in [(3, 2), (2, 3)] {
        let quorum = QuorumSystem::flexible(voters(), prepare, accept).unwrap();
        let with_live = |most: u32| check_live_quorums(&quorum, &|node| node.0 <= most);
        assert_eq!(with_live(3), Ok(()));
        let Err(Refusal::CannotChange { reason }) = with_live(2) else { panic!("{prepare} and {accept}") };
        assert!(reason.starts_with("of n1, n2, n3, n4, ") && reason.ends_with("start or replace n3, n4"), "{reason}");
    }
}
