//! Keyed commands through failovers, splits and wrong clocks, and bans that nodes have missed.

use crate::harness::*;
use actions::{AccessChange, Acted, KeyedCommand};
use client_proto::Success;
use sim::oracle::PlayerNo;
use sim::player::{Operation, ServiceAction};
use wire::AnswerBody;
use wire::peer::PeerMessage;
use world::{AccountStatus, Acorns, Command};

pub fn act(cluster: &mut Cluster, client: PlayerNo, action: ServiceAction) -> Acted {
    let op = begin(cluster, client, Operation::Action(action));
    match result(cluster, client, op, 20) {
        Ok(Success::Acted(acted, _)) => *acted,
        other => panic!("{other:?}"),
    }
}

/// A cluster in which player 0 has registered, and a grant for that player.
fn with_grant() -> (Cluster, ServiceAction) {
    let mut cluster = managed_cluster(7, 3, 1);
    must_do(&mut cluster, 0, Operation::Command(Command::Register));
    let grant = ServiceAction::Keyed(KeyedCommand::Grant(name(&cluster, 0), Acorns(500)), 1);
    (cluster, grant)
}

#[test]
fn a_grant_is_repeated_after_an_hour_at_another_node_and_after_a_split() {
    let (mut cluster, grant) = with_grant();
    let repeat = Acted { repeated: true, ..act(&mut cluster, 0, grant) };
    cluster.run_for(3_700 * SECOND);
    assert_eq!(act(&mut cluster, 1, grant), repeat);
    let first = leader(&cluster).expect("there is one");
    cluster.crash(first);
    assert_eq!(act(&mut cluster, 2, grant), repeat);
    cluster.start(first);
    let child = split(&mut cluster, SHARD);
    assert_eq!(act(&mut cluster, 1, grant), repeat);
    merge(&mut cluster, child);
    assert_eq!(act(&mut cluster, 0, grant), repeat);
    recover_and_check(&mut cluster);
}

#[test]
fn a_grant_whose_answer_is_lost_with_its_leader_pays_once() {
    let (mut cluster, grant) = with_grant();
    let (first, before) = (leader(&cluster).expect("there is one"), cluster.oracle().applied(SHARD));
    cluster.interceptor().answers(move |node, _, answers| {
        drop_if(node == first && answers.iter().any(|answer| matches!(answer.body, AnswerBody::Acted(..))))
    });
    let op = begin(&mut cluster, 1, Operation::Action(grant));
    assert!(cluster.run_until(SECOND, |cluster| cluster.oracle().applied(SHARD) > before));
    cluster.crash(first);
    result(&mut cluster, 1, op, 20).expect("the next leader answers");
    assert!(matches!(cluster.players()[1].result(op), Some(Ok(Success::Acted(acted, _))) if acted.repeated));
    recover_and_check(&mut cluster);
}

#[test]
fn a_wall_clock_that_is_months_ahead_expires_no_key() {
    let (mut cluster, grant) = with_grant();
    act(&mut cluster, 0, grant);
    let first = leader(&cluster).expect("there is one");
    cluster.machine_mut(first).set_wall_clock(200 * 86_400_000);
    cluster.run_for(3_700 * SECOND);
    assert!(act(&mut cluster, 1, grant).repeated);
    recover_and_check(&mut cluster);
}

pub fn has_ban(cluster: &Cluster, node: NodeId) -> bool {
    let status = |host: &host::Host| host.access().standing(name(cluster, 1)).status;
    cluster.machine(node).host().map(status) == Some(AccountStatus::Banned)
}

#[test]
fn a_ban_reaches_a_node_that_was_down_even_while_its_shard_has_no_quorum() {
    let mut cluster = managed_cluster(7, 5, 1);
    let (voters, ban) = (voters(&cluster, SHARD), ServiceAction::Access(AccessChange::Ban(name(&cluster, 1)), 1));
    let [away, witness] = [N4, N5];
    assert!(!voters.contains(&away) && !voters.contains(&witness), "{voters:?}");
    cluster.crash(away);
    act(&mut cluster, 0, ban);
    assert!(cluster.run_until(SECOND, |cluster| has_ban(cluster, witness)));
    crash_all(&mut cluster, voters);
    restart(&mut cluster, witness);
    assert!(has_ban(&cluster, witness), "the copy is durable");
    cluster.start(away);
    assert!(cluster.run_until(2 * SECOND, |cluster| has_ban(cluster, away)));
    recover_and_check(&mut cluster);
}

#[test]
fn a_node_that_never_learns_of_a_ban_is_detected() {
    let mut cluster = managed_cluster(7, 5, 1);
    cluster.interceptor().frames(|_, to, frame| {
        drop_if(
            to == N5
                && frame.messages.iter().any(|message| {
                    matches!(message, PeerMessage::Access(wire::accounts::AccessMessage::Records { .. }))
                }),
        )
    });
    let ban = ServiceAction::Access(AccessChange::Ban(name(&cluster, 1)), 1);
    act(&mut cluster, 0, ban);
    cluster.run_for(5 * SECOND);
    assert!(
        cluster.recovery_blocker().is_some_and(|what| what.contains("the access list")),
        "{:?}",
        cluster.recovery_blocker()
    );
}
