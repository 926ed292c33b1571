//! Cut and flapping links, and disks that hang, while clients beside every node go on playing.

use crate::actions::act;
use crate::harness::*;
use crate::trades::lead;
use actions::AccessChange;
use client_proto::{Failure, Success};
use sim::disk::DiskSpeed;
use sim::oracle::PlayerNo;
use sim::player::ServiceAction;
use wire::DiskState;
use wire::peer::{Frame, PeerMessage};
use world::FieldId;

/// Only n2 and n3 do not hear each other.
const CUT: Partition = Partition::Star(N1);

/// Three nodes with one shard, which n3 leads. Player 1 is beside n2.
fn led_by_n3() -> Cluster {
    let mut cluster = managed_cluster(7, 3, 1);
    lead(&mut cluster, SHARD, N3);
    claim_nth(&mut cluster, 1, 49);
    cluster
}

fn forwarded(cluster: &Cluster, node: NodeId) -> u64 {
    let machine = cluster.machine(node);
    machine.host().expect("it runs").status(machine.now(cluster.now())).forwarded
}

fn forwards(frame: &Frame) -> bool {
    frame.messages.iter().any(|message| matches!(message, PeerMessage::Forward(_)))
}

/// For `seconds`, each player claims and reads in every shard five times a second. `each_second` may change the faults. Returns the
/// longest wait, and fails if a request does.
fn play(cluster: &mut Cluster, seconds: u64, mut each_second: impl FnMut(&mut Cluster, u64)) -> Micros {
    let fields: Vec<FieldId> = cluster.map().shards().iter().map(|info| field_of(cluster, info.shard, 0)).collect();
    let (mut waiting, mut longest) = (Vec::<(PlayerNo, _, _)>::new(), Micros(0));
    let mut tick = 0;
    while tick < seconds * 20 || !waiting.is_empty() {
        if tick % 20 == 0 {
            each_second(cluster, tick / 20);
        }
        for player in (0..cluster.players().len()).filter(|_| tick % 4 == 0 && tick < seconds * 20) {
            for &field in &fields {
                let ops = [claim(cluster, player, field), read(cluster, player, field, Level::Strong, None)];
                waiting.extend(ops.map(|op| (player, op, cluster.now())));
            }
        }

        cluster.run_for(50 * MS);
        assert_no_violation(cluster);
        waiting.retain(|&(player, op, sent)| {
            longest = longest.max(cluster.now().since(sent));
            let result = cluster.result(player, op);
            assert!(result.is_none_or(Result::is_ok), "player {player} at {sent}: {result:?}");
            result.is_none()
        });
        tick += 1;
    }
    longest
}

/// After cockroach#93503 and #120073.
#[test]
fn cut_link_delays_no_request_once_it_is_noticed_and_every_node_stays_ready() {
    for cut in [CUT, Partition::OneWay(N2, N3), Partition::OneWay(N3, N2)] {
        let mut cluster = managed_cluster(7, 3, 8);
        cluster.partition(&cut);
        assert!(play(&mut cluster, 2, |_, _| ()) <= 2 * SECOND, "{cut:?}");
        assert!(play(&mut cluster, 10, |_, _| ()) <= 100 * MS, "{cut:?}");

        for machine in cluster.machines() {
            let host = machine.host().expect("it runs");
            assert!(host.is_ready() && host.unserved(machine.now(cluster.now()).mono).is_empty(), "{}", machine.id());
        }
        recover_and_check(&mut cluster);
    }
}

#[test]
fn link_that_flaps_every_two_seconds_delays_no_request_for_two_seconds() {
    let mut cluster = managed_cluster(7, 3, 8);
    let flap =
        |cluster: &mut Cluster, second: u64| if second % 4 < 2 { cluster.partition(&CUT) } else { cluster.heal() };
    let longest = play(&mut cluster, 20, flap);
    assert!(longest < 2 * SECOND, "{longest:?}");
    recover_and_check(&mut cluster);
}

#[test]
fn client_forwards_only_while_it_cannot_reach_the_leader() {
    let mut cluster = led_by_n3();
    play(&mut cluster, 2, |_, _| ());
    assert_eq!(forwarded(&cluster, N1), 0);

    cluster.interceptor().requests(|player, to, _| drop_if(player == 1 && to == N3));
    play(&mut cluster, 4, |_, _| ());
    cluster.interceptor().clear();
    play(&mut cluster, 3, |_, _| ());
    let during_cut = [N1, N2].map(|node| forwarded(&cluster, node));
    assert_ne!(during_cut, [0, 0]);

    play(&mut cluster, 2, |_, _| ());
    assert_eq!([N1, N2].map(|node| forwarded(&cluster, node)), during_cut);
    recover_and_check(&mut cluster);
}

#[test]
fn claim_whose_relay_dies_before_the_answer_takes_effect_once() {
    let mut cluster = led_by_n3();
    cluster.partition(&CUT);
    claim_nth(&mut cluster, 1, 0);

    cluster.interceptor().frames(|from, _, frame| drop_if(from == N3 && forwards(frame)));
    let (field, before) = (field(&cluster, 1), forwarded(&cluster, N1));
    let op = claim(&mut cluster, 1, field);
    assert!(cluster.run_until(3 * SECOND, |cluster| forwarded(cluster, N1) > before));
    cluster.run_for(100 * MS);
    assert_owner(&mut cluster, 2, field, 1, 2);
    cluster.interceptor().clear();
    restart(&mut cluster, N1);

    let answer = result(&mut cluster, 1, op, 10);
    assert!(is_claimed(&answer), "{answer:?}");
    recover_and_check(&mut cluster);
}

#[test]
fn leader_refuses_the_forwarded_claim_of_a_player_whose_ban_the_relay_has_missed() {
    let mut cluster = led_by_n3();
    cluster.partition(&CUT);
    claim_nth(&mut cluster, 1, 0);

    // Simulated nodes check no tokens, so only the leader can refuse.
    let ban = AccessChange::Ban(name(&cluster, 1));
    act(&mut cluster, 2, ServiceAction::Access(ban, 1));
    let field = field(&cluster, 1);
    let op = claim(&mut cluster, 1, field);
    let answer = result(&mut cluster, 1, op, 10);
    assert!(matches!(answer, Err(Failure::NotAllowed { .. })), "{answer:?}");
}

#[test]
fn replica_that_cannot_hear_its_leader_keeps_up_through_another_follower() {
    let mut cluster = led_by_n3();
    cluster.partition(&CUT);
    cluster.run_for(2 * SECOND);
    let field = claim_nth(&mut cluster, 2, 0);
    cluster.run_for(SECOND);

    let op = read(&mut cluster, 1, field, Level::Eventual, Some(N2));
    assert_eq!(owner(result(&mut cluster, 1, op, 1)), Some(name(&cluster, 2)));
    recover_and_check(&mut cluster);
}

#[test]
fn replica_behind_a_link_that_flaps_does_not_wait_to_notice_the_next_outage() {
    let mut cluster = led_by_n3();
    for _ in 0..2 {
        cluster.partition(&CUT);
        cluster.run_for(2 * SECOND);
        cluster.heal();
        cluster.run_for(2 * SECOND);
    }
    cluster.partition(&CUT);
    let field = claim_nth(&mut cluster, 2, 0);
    cluster.run_for(600 * MS);

    let op = read(&mut cluster, 1, field, Level::Eventual, Some(N2));
    assert_eq!(owner(result(&mut cluster, 1, op, 1)), Some(name(&cluster, 2)));
    recover_and_check(&mut cluster);
}

#[test]
fn link_that_flaps_is_not_trusted_when_it_returns_from_a_long_outage() {
    let mut cluster = led_by_n3();
    for outage in [2, 15] {
        cluster.partition(&CUT);
        cluster.run_for(outage * SECOND);
        cluster.heal();
        cluster.run_for(2 * SECOND);
    }
    let is_steady = |cluster: &Cluster| {
        let machine = cluster.machine(N2);
        machine.host().expect("it runs").hears_steadily(machine.now(cluster.now()).mono, N3)
    };
    assert!(!cluster.run_until(5 * SECOND, is_steady));
    assert!(cluster.run_until(5 * SECOND, is_steady));
}

/// After hashicorp/raft#503 and #612.
#[test]
fn node_whose_disk_hangs_under_load_sends_its_readers_elsewhere_and_catches_up_afterwards() {
    for node in [N2, N3] {
        let mut cluster = led_by_n3();
        cluster.stall(node, 40 * SECOND);
        assert!(play(&mut cluster, 30, |_, _| ()) < 2 * SECOND, "{node}");

        let (player, field) = (node.0 as usize - 1, claim_nth(&mut cluster, 0, 1));
        cluster.run_for(SECOND);
        let op = read(&mut cluster, player, field, Level::Eventual, None);
        let answer = result(&mut cluster, player, op, 1);
        assert!(matches!(&answer, Ok(Success::Field { field, .. }) if field.owner.is_some()), "{answer:?}");
        recover_and_check(&mut cluster);
    }
}

fn with_replacement() -> Plan {
    quiet(7, 4, 3, 4).with(|plan| plan.policy.replace_after_s = 10)
}

#[test]
fn replicas_on_a_disk_that_stays_stalled_are_replaced() {
    let mut cluster = managed_cluster_of(with_replacement());
    cluster.stall(N3, 100 * SECOND);
    let has_left =
        |cluster: &Cluster| cluster.map().shards().iter().all(|info| !voters(cluster, info.shard).contains(&N3));
    assert!(cluster.run_until(60 * SECOND, has_left));
    assert_no_violation(&cluster);
}

#[test]
fn nothing_is_evacuated_while_all_disks_are_slow() {
    let mut cluster = managed_cluster_of(with_replacement());
    let placement =
        |cluster: &Cluster| cluster.map().shards().iter().map(|info| voters(cluster, info.shard)).collect::<Vec<_>>();
    let set_syncs = |cluster: &mut Cluster, sync| {
        for node in [N1, N2, N3, N4] {
            cluster.machine_mut(node).disk_mut().set_speed(DiskSpeed { sync, jitter: MS, pages: 1 });
        }
    };
    let before = placement(&cluster);

    set_syncs(&mut cluster, 2 * SECOND);
    cluster.run_for(60 * SECOND);
    let state =
        |machine: &sim::machine::Machine| machine.host().map(|host| host.disk_state(machine.now(cluster.now()).mono));
    assert!(cluster.machines().iter().all(|machine| state(machine) == Some(DiskState::Stalled)));

    set_syncs(&mut cluster, MS);
    cluster.run_for(30 * SECOND);
    assert_eq!(placement(&cluster), before);
    let jobs = cluster.controller_replica().expect("a controller").state().directory().jobs().len();
    assert_eq!(jobs, 0);
    recover_and_check(&mut cluster);
}
