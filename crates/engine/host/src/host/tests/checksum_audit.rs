//! Comparison of rolling checksums between replicas.

use super::*;
use wire::{Checksum, ReplicaChecksums};

/// Three nodes that have reached the newest level and have claimed some fields.
fn nodes() -> Nodes {
    let mut nodes = Nodes::levelled();
    let leader = nodes.leader(SHARD).unwrap();
    nodes.claim(leader, 70);
    nodes.advance(SECOND);
    nodes
}

fn report(nodes: &mut Nodes, node: NodeId) -> Vec<ReplicaChecksums> {
    let Host { cluster, replicas, .. } = nodes.host(node);
    cluster.checksums().report(replicas)
}

#[test]
fn equal_replicas_report_equal_checksums() {
    let mut nodes = nodes();
    let reports = [N1, N2, N3].map(|node| report(&mut nodes, node));
    assert!(reports[0][0].checksums.len() == 2 && reports[0] == reports[1] && reports[1] == reports[2], "{reports:?}");
    nodes.advance(20 * SECOND);
    assert!(nodes.turns.iter().all(|(_, turn)| turn.diverged.is_empty()));
}

#[test]
fn divergence_is_reported_once_and_clears_on_a_match() {
    let mut nodes = nodes();
    let leader = nodes.leader(SHARD).unwrap();
    let follower = [N1, N2, N3].into_iter().find(|node| *node != leader).unwrap();
    let right = *report(&mut nodes, leader)[0].checksums.last().unwrap();
    let wrong = Checksum { sum: right.sum ^ 1, ..right };
    let differs = |nodes: &mut Nodes, checksums: &[Checksum]| {
        let Host { cluster, replicas, .. } = nodes.host(follower);
        cluster.handle_checksums(leader, &checksums.iter().map(|sum| (SHARD, *sum)).collect::<Vec<_>>(), replicas);
        (cluster.checksums().differing(), cluster.checksums().report(replicas)[0].differs)
    };
    for _ in 0..2 {
        let found = differs(&mut nodes, &[wrong, Checksum { slot: right.slot.next(), ..wrong }]);
        assert_eq!(found, (1, Some((leader, right.slot))));
    }
    nodes.run_until_idle();
    let reported: Vec<_> = nodes.turns.iter().flat_map(|(_, turn)| turn.diverged.clone()).collect();
    assert_eq!(reported, [(SHARD, right.slot, leader)]);
    assert_eq!(differs(&mut nodes, &[right]), (0, None));
}
