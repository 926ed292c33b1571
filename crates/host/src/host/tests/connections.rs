//! Nodes that this one has never met.

use crate::tests::{N1, Nodes, SECOND};
use paxos::{Incarnation, NodeId};
use placement::{KeyId, Lives};
use primitives::FeatureLevel;
use wire::peer::{Frame, PeerMessage};
use wire::{Introduction, PeerRefusal};

const N4: NodeId = NodeId(4);

/// n4 calls n1, of which it remembers nothing, and says whether it is `listed`.
fn call(nodes: &mut Nodes, listed: bool) {
    let now = nodes.now();
    let host = nodes.host(N1);
    let (world, files) = (host.world(), host.cluster.policy_files().digests());
    let said =
        Introduction { world, founded: false, emptied: false, listed, lives: Lives::default(), files, asks: false };
    host.handle_connected(now, N4, KeyId(4), FeatureLevel::NEWEST);
    let messages = vec![PeerMessage::Introduction(Box::new(said))];
    host.handle_frame(now, N4, Frame { incarnation: Incarnation(400), messages, ..Frame::default() });
    nodes.cut_off.insert(N4);
}

#[test]
fn a_new_node_is_accepted_at_once() {
    let mut nodes = Nodes::levelled();
    call(&mut nodes, false);
    assert!(nodes.host(N1).accepts(N4));
}

#[test]
fn a_node_that_claims_a_membership_of_which_the_steward_knows_nothing_is_a_stray() {
    let mut nodes = Nodes::levelled();
    call(&mut nodes, true);
    nodes.pass(6 * SECOND);
    let refused: Vec<_> = nodes.told.iter().flat_map(|(_, turn)| &turn.refused).collect();
    assert_eq!(refused, [&(N4, PeerRefusal::Stray)]);
    // It stays one while the cluster has no controller.
    nodes.cut_off.insert(N1);
    nodes.pass(6 * SECOND);
    call(&mut nodes, true);
    assert!(!nodes.host(N1).accepts(N4));
}

#[test]
fn a_node_that_hears_no_steward_accepts_a_member_that_joined_in_its_absence() {
    let mut nodes = Nodes::levelled();
    nodes.cut_off.insert(N1);
    nodes.pass(6 * SECOND);
    call(&mut nodes, true);
    assert!(nodes.host(N1).accepts(N4));
}
