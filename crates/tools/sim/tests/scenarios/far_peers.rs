//! Nodes that share no shard, and so probe each other rarely.

use crate::actions::{act, has_ban};
use crate::background::{acorns, far_shard, harvest, ripe_fields, wide_cluster};
use crate::harness::*;
use crate::trades::lead;
use actions::AccessChange;
use host::Host;
use placement::ShardId;
use sim::player::{Operation, ServiceAction};
use std::cell::Cell;
use std::rc::Rc;
use world::Command;

const N8: NodeId = NodeId(8);

/// Shard N begins on nodes N to N + 2, and n1 runs the controller.
fn resting() -> Cluster {
    let mut cluster = wide_cluster();
    cluster.run_for(5 * SECOND);
    assert!(is_far(&cluster, N4, N8) && !is_far(&cluster, N4, N1));
    cluster
}

fn host(cluster: &Cluster, node: NodeId) -> &Host {
    cluster.machine(node).host().expect("it runs")
}

fn is_far(cluster: &Cluster, node: NodeId, peer: NodeId) -> bool {
    host(cluster, node).close_peers().all(|close| close != peer)
}

fn reaches(cluster: &Cluster, node: NodeId, peer: NodeId) -> bool {
    host(cluster, node).reachable().contains(&peer)
}

/// Has the far shard and the wallet led by nodes that are far from each other, and returns those.
fn far_leaders(cluster: &mut Cluster) -> (NodeId, NodeId) {
    let [payer, payee] = [far_shard(cluster), wallet_of(cluster, 0)];
    let mut pairs =
        voters(cluster, payer).into_iter().flat_map(|a| voters(cluster, payee).into_iter().map(move |b| (a, b)));
    let (a, b) = pairs.find(|(a, b)| is_far(cluster, *a, *b)).expect("a far pair");
    lead(cluster, payer, a);
    lead(cluster, payee, b);
    (a, b)
}

#[test]
fn a_far_peer_gets_a_probe_and_an_answer_in_six_seconds_and_stays_reachable() {
    let (mut cluster, frames) = (resting(), Rc::new(Cell::new(0)));
    let counted = frames.clone();
    cluster.interceptor().frames(move |from, to, _| {
        counted.set(counted.get() + u32::from((from, to) == (N4, N8)));
        Delivery::Normal
    });

    assert!(!cluster.run_until(30 * SECOND, |cluster| !reaches(cluster, N4, N8)));
    assert!((5..=11).contains(&frames.get()), "{frames:?}");
}

#[test]
fn a_node_hears_from_its_close_peers_that_a_far_one_has_died() {
    for offset in [0, 3] {
        let mut cluster = resting();
        cluster.run_for(offset * SECOND);
        cluster.crash(N8);
        assert!(cluster.run_until(2_300 * MS, |cluster| !reaches(cluster, N4, N8)));
    }
}

#[test]
fn a_far_peer_dies_while_it_leads_the_wallet_that_a_harvest_pays() {
    let mut cluster = resting();
    let (_, payee) = far_leaders(&mut cluster);
    let ([first, second], before) = (ripe_fields(&mut cluster), acorns(&cluster));

    cluster.crash(payee);
    must_do(&mut cluster, 0, Operation::Command(Command::Harvest { field: first }));
    let is_paid = |cluster: &Cluster| cluster.leader(wallet_of(cluster, 0)).is_some() && acorns(cluster) > before;
    assert!(cluster.run_until(1_800 * MS, is_paid));

    cluster.run_for(2 * SECOND);
    harvest(&mut cluster, second);
    recover_and_check(&mut cluster);
}

#[test]
fn an_unanswered_payment_reveals_a_broken_link_that_no_other_node_notices() {
    for offset in [0, 3] {
        let mut cluster = resting();
        let (payer, payee) = far_leaders(&mut cluster);
        let [field, _] = ripe_fields(&mut cluster);
        cluster.run_for(offset * SECOND);

        cluster.interceptor().frames(move |from, to, _| drop_if([(from, to), (to, from)].contains(&(payer, payee))));
        must_do(&mut cluster, 0, Operation::Command(Command::Harvest { field }));
        assert!(cluster.run_until(1_400 * MS, |cluster| !reaches(cluster, payer, payee)));
    }
}

#[test]
fn a_far_peer_becomes_a_voter_and_the_leader_dies_at_once() {
    let (mut cluster, shard) = (resting(), ShardId(3));
    replace(&mut cluster, shard, N5, N8);
    assert_eq!(cluster.leader(shard), Some(N3));

    cluster.crash(N3);
    assert!(cluster.run_until(1_500 * MS, |cluster| cluster.leader(shard).is_some()));
    let field = field_of(&cluster, shard, 0);
    must_claim(&mut cluster, 0, field);
    recover_and_check(&mut cluster);
}

#[test]
fn a_ban_reaches_far_nodes_in_one_round_also_after_the_controller_has_died() {
    let mut cluster = resting();
    cluster.crash(N1);
    cluster.run_for(6 * SECOND);
    let controller = cluster.controller().expect("a successor");
    assert!(is_far(&cluster, N5, N1) && !is_far(&cluster, NodeId(6), controller));

    let ban = ServiceAction::Access(AccessChange::Ban(name(&cluster, 1)), 1);
    act(&mut cluster, 2, ban);
    assert!(cluster.run_until(270 * MS, |cluster| (2..=8).all(|node| has_ban(cluster, NodeId(node)))));
    recover_and_check(&mut cluster);
}

#[test]
fn nodes_that_are_cut_off_suspect_all_others_within_two_time_outs() {
    let mut cluster = resting();
    let reach =
        |count| move |cluster: &Cluster| [N3, N4, N5].iter().all(|it| host(cluster, *it).reachable().len() == count);

    cluster.partition(&Partition::Sides(vec![N3, N4, N5]));
    assert!(cluster.run_until(2_010 * MS, reach(2)));
    cluster.run_for(3 * SECOND);
    cluster.heal();
    assert!(cluster.run_until(600 * MS, reach(7)));
    recover_and_check(&mut cluster);
}
