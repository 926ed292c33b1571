//! Serving and redirecting clients' requests.

use super::*;
use crate::tests::of_many;
use wire::codec::encode_named;
use wire::{Change, Greeting, Refusal};

fn refusal(nodes: &mut Nodes, id: u64) -> Option<Refusal> {
    nodes.run_until_idle();
    match nodes.answer(id) {
        Some(AnswerBody::Refused(refusal)) => Some(refusal.clone()),
        _ => None,
    }
}

#[test]
fn only_the_leader_accepts_writes_and_strong_reads() {
    let (mut nodes, leader, follower) = elected();
    let id = nodes.register(leader, SHARD);
    assert_eq!(refusal(&mut nodes, id), None);
    let id = nodes.register(follower, SHARD);
    assert_eq!(refusal(&mut nodes, id), Some(Refusal::NotLeader { leader: Some(leader) }));
    for level in [Level::Eventual, Level::Bounded(1_000)] {
        let id = nodes.read(follower, SHARD, level);
        assert_eq!(refusal(&mut nodes, id), None, "{level:?}");
    }
    let id = nodes.read(follower, SHARD, Level::Strong);
    assert_eq!(refusal(&mut nodes, id), Some(Refusal::NotLeader { leader: Some(leader) }));

    nodes.partitioned = [leader].into();
    nodes.advance(SECOND + Micros(250_000));
    let id = nodes.register(leader, SHARD);
    let missing = [N1, N2, N3].into_iter().filter(|node| *node != leader).collect();
    assert_eq!(refusal(&mut nodes, id), Some(Refusal::NoQuorum { missing }));
    nodes.set_disk_full(leader, true);
    let id = nodes.register(leader, SHARD);
    assert_eq!(refusal(&mut nodes, id), Some(Refusal::DiskFull));
}

#[test]
fn no_leader_is_named_while_an_election_is_due() {
    // Right after a round of probes, stepping down would send no extra probe.
    let (mut nodes, leader, follower) = one_shard();
    let now = nodes.now();
    nodes.host(leader).step_down(now);
    nodes.run_until_idle();
    for node in [leader, follower] {
        let id = nodes.register(node, SHARD);
        assert_eq!(refusal(&mut nodes, id), Some(Refusal::NotLeader { leader: None }), "{node}");
    }
}

#[test]
fn a_node_without_a_replica_names_a_voter() {
    let mut nodes = Nodes::serving_by((4, 4, 3));
    let voters = |nodes: &mut Nodes, shard| nodes.host(N1).routing.voters(shard).to_vec();
    let elsewhere = (1..=4).map(ShardId).find(|shard| !voters(&mut nodes, *shard).contains(&N1)).unwrap();
    let first = voters(&mut nodes, elsewhere)[0];
    for level in [Level::Strong, Level::Eventual] {
        let id = nodes.read(N1, elsewhere, level);
        let Some(Refusal::Moved { hint, .. }) = refusal(&mut nodes, id) else { panic!("{:?}", nodes.answers) };
        assert_eq!(hint, Some(first));
    }
    let nowhere = RequestBody::Change { shard: ShardId(99), change: Change::Lead(N1) };
    let id = nodes.ask(N1, nowhere);
    assert!(matches!(refusal(&mut nodes, id), Some(Refusal::Moved { hint: None, .. })), "{:?}", nodes.answers);
}

#[test]
fn a_partitioned_node_reports_no_quorum_even_without_a_replica() {
    let mut nodes = Nodes::serving_by((4, 4, 3));
    let map = nodes.host(N1).routing.map().clone();
    let elsewhere = map.shards().iter().find(|info| !info.voters.contains(&N1)).unwrap();
    nodes.partitioned = [N1].into();
    nodes.advance(SECOND + Micros(250_000));
    let id = nodes.read(N1, elsewhere.shard, Level::Strong);
    assert_eq!(refusal(&mut nodes, id), Some(Refusal::NoQuorum { missing: elsewhere.voters.clone() }));
    // A weak read is redirected, since a nearby replica may still serve it.
    let id = nodes.read(N1, elsewhere.shard, Level::Eventual);
    assert!(matches!(refusal(&mut nodes, id), Some(Refusal::Moved { .. })), "{:?}", nodes.answers);
}

#[test]
fn a_node_locates_shards_that_it_does_not_hold() {
    let mut nodes = Nodes::serving_by((4, 4, 3));
    for info in nodes.host(N1).routing.map().shards().to_vec() {
        let id = nodes.ask(N1, RequestBody::Locate(info.last));
        nodes.run_until_idle();
        let Some(AnswerBody::Located(located)) = nodes.answer(id) else { panic!("{:?}", nodes.answers) };
        assert_eq!(located.row.as_ref(), Some(&info));
    }
}

#[test]
fn connecting_to_a_large_cluster_costs_a_client_little() {
    let host = of_many(1_000, 65_536);
    let mut welcome = host.welcome(at(Mono(0)), FeatureLevel::NEWEST);
    welcome.nodes =
        (1..=64).map(|node| (NodeId(node), "[2001:db8:1234:5678:9abc:def0:1234:5678]:65535".into())).collect();
    let greeting = encode_named(&Greeting::Welcome(Box::new(welcome)));
    assert!(greeting.len() <= 16 << 10, "{} bytes", greeting.len());
}

#[test]
fn a_node_reports_itself_and_its_replicas() {
    let mut nodes = Nodes::serving(3, 4);
    let figures = wire::NodeFigures { syncs: 7, ..wire::NodeFigures::default() };
    nodes.host(N2).note_figures(figures);
    let (node, shards) = (nodes.ask(N2, RequestBody::Node), nodes.ask(N2, RequestBody::Shards));
    nodes.run_until_idle();
    let Some(AnswerBody::Node(report)) = nodes.answer(node) else { panic!("{:?}", nodes.answers) };
    let leads = nodes.hosts[1].leads();
    assert_eq!((report.node, report.leads as usize, report.replicas), (N2, leads, 4));
    assert_eq!((&report.hears[..], &report.figures), ([N1, N3].as_slice(), &figures));
    let Some(AnswerBody::Shards(reports)) = nodes.answer(shards) else { panic!("{:?}", nodes.answers) };
    assert_eq!(reports.len(), 4);
    assert!(reports.iter().all(|report| report.unheeded.is_empty() && report.voters.len() == 3));
}

#[test]
fn every_replica_reports_its_staleness() {
    let mut nodes = Nodes::serving(3, 2);
    nodes.advance(SECOND);
    let now = nodes.now();
    let leader = nodes.leader(SHARD).unwrap();
    for node in [N1, N2, N3] {
        let receipts = nodes.host(node).freshness(now);
        assert_eq!(receipts.iter().map(|receipt| receipt.shard).collect::<Vec<_>>(), [SHARD, ShardId(2)]);
        for receipt in receipts {
            let bound = receipt.bound_ms.expect("all is well");
            assert_eq!((receipt.node, receipt.level), (node, Level::Eventual));
            assert!(bound <= 300, "{bound} ms");
            assert!(node != leader || receipt.shard != SHARD || bound == 0);
        }
    }
    nodes.partitioned = [N3].into();
    nodes.advance(2_000 * MS);
    let now = nodes.now();
    let partitioned = nodes.host(N3).freshness(now)[0].bound_ms;
    assert!(partitioned.is_none_or(|bound| bound >= 2_000), "the bound grows during a partition: {partitioned:?}");
}
