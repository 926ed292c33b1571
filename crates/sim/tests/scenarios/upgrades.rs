//! Programs of two feature levels side by side.

use crate::harness::*;
use paxos::NodeId;
use sim::clock::SECOND;
use sim::cluster::Cluster;
use sim::machine::Machine;
use sim::plan::Plan;
use sim::releases::Releases;
use world::FeatureLevel;

/// The level of the shard's log, as `node` has applied it.
fn log_level(cluster: &Cluster, node: NodeId) -> FeatureLevel {
    let host = cluster.machine(node).host().expect("it runs");
    host.replica(SHARD).expect("it votes").state().level()
}

/// Which machines run the first release's program.
fn old(cluster: &Cluster) -> Vec<NodeId> {
    let reads_first = cluster.machines().iter().filter(|machine| machine.levels().reads() == FeatureLevel::FIRST);
    reads_first.map(Machine::id).collect()
}

#[test]
fn three_nodes_one_with_the_old_program_apply_the_same_and_go_on_when_it_has_the_new_one() {
    let mixed = |seed| Plan { players: 3, releases: Releases::Mixed(SECOND), ..Plan::quiet(seed, 3, 3, 1) };
    let clusters = (0..50).map(|seed| cluster_of(mixed(seed)));
    let mut cluster = clusters.into_iter().find(|cluster| old(cluster).len() == 1).expect("one of them is drawn so");
    let old_node = old(&cluster)[0];
    for nth in 0..5 {
        let field = field(&cluster, nth);
        must_claim(&mut cluster, nth % 3, field);
        cluster.run_for(SECOND);
        assert!((1..=3).all(|node| log_level(&cluster, NodeId(node)) == FeatureLevel::FIRST), "it would not be read");
    }
    while old(&cluster) == [old_node] {
        cluster.crash(old_node);
        cluster.start(old_node);
    }
    let goes_on = |cluster: &Cluster| (1..=3).all(|node| log_level(cluster, NodeId(node)) == FeatureLevel::NEWEST);
    assert!(cluster.run_until(10 * SECOND, goes_on), "every node is heard and able since a second");
    let field = field(&cluster, 9);
    must_claim(&mut cluster, 0, field);
    recover_and_check(&mut cluster);
}
