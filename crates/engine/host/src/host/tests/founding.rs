//! Agreement on the cluster's founding.

use super::*;
use crate::cluster::founding::FoundingAgreement;
use placement::Founding;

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
fn conflicting_files_prevent_the_founding() {
    let mut nodes = nodes();
    nodes.advance(5 * SECOND);
    let differs = |nodes: &mut Nodes, node| nodes.host(node).contradicted().map(|(by, said)| (by, said.shards));
    assert_eq!(ALL.map(|node| differs(&mut nodes, node)), [Some((N3, 8)), Some((N3, 8)), Some((N1, 4))]);
    assert!(ALL.into_iter().all(|node| !nodes.host(node).is_founded()));
    assert!(nodes.turns.iter().all(|(_, turn)| turn.founding.is_none()), "no founding is certain");
}

#[test]
fn a_new_node_adopts_the_certain_founding() {
    let mut nodes = begin(|_| {});
    nodes.advance(3 * SECOND);
    assert!(ALL.into_iter().all(|node| nodes.host(node).is_founded()));
    // The founding as a node with a new disk has it.
    let right = nodes.host(N3).founding().clone();
    let mut agreement = FoundingAgreement::new(Founding { nodes: vec![N1, N3], ..right.clone() }, false);
    assert!(!agreement.compare(N1, right.clone(), true) && agreement.mismatch().is_none());
    assert_eq!(agreement.take_unstored(), Some(right));
}
