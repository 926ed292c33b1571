//! Nodes that agree on how the cluster was founded, and nodes that do not.

use crate::cluster::founding::FoundingAgreement;
use crate::config::HostConfig;
use crate::tests::{N1, N2, N3, Nodes, SECOND};
use paxos::NodeId;
use placement::Founding;
use primitives::FeatureLevel;

const ALL: [NodeId; 3] = [N1, N2, N3];

/// Three nodes, all new; the last one's file says that there are twice as many shards.
fn nodes() -> Nodes {
    begin(|config| config.founding.shards *= if config.me == N3 { 2 } else { 1 })
}

fn begin(edit: impl Fn(&mut HostConfig)) -> Nodes {
    let mut nodes = Nodes::tuned((3, 4, 3), |config| {
        config.first_incarnations.clear();
        edit(config);
    });
    for one in ALL {
        for other in ALL.into_iter().filter(|other| *other != one) {
            nodes.connect(one, other, FeatureLevel::NEWEST);
        }
    }
    nodes
}

#[test]
fn new_nodes_whose_files_differ_found_nothing_and_say_so() {
    let mut nodes = nodes();
    nodes.pass(5 * SECOND);
    let differs = |nodes: &mut Nodes, node| nodes.host(node).contradicted().map(|(by, said)| (by, said.shards));
    assert_eq!(ALL.map(|node| differs(&mut nodes, node)), [Some((N3, 8)), Some((N3, 8)), Some((N1, 4))]);
    assert!(ALL.into_iter().all(|node| !nodes.host(node).is_founded()));
    assert!(nodes.told.iter().all(|(_, turn)| turn.founding.is_none()), "none of them knows better");
}

#[test]
fn a_new_node_takes_over_how_the_others_began() {
    let mut nodes = begin(|_| {});
    nodes.pass(3 * SECOND);
    assert!(ALL.into_iter().all(|node| nodes.host(node).is_founded()));
    // The founding as a node with a new disk has it.
    let right = nodes.host(N3).founding().clone();
    let mut foundation = FoundingAgreement::new(Founding { nodes: vec![N1, N3], ..right.clone() }, false);
    assert!(!foundation.hear(N1, right.clone(), true) && foundation.mismatch().is_none());
    assert_eq!(foundation.take_kept(), Some(right));
}
