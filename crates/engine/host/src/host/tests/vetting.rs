//! Vetting of unknown peers.

use super::*;
use paxos::Incarnation;
use placement::{KeyId, PeerBoots};
use wire::peer::{Frame, PeerMessage};
use wire::{Introduction, PeerRefusal};

const N4: NodeId = NodeId(4);

/// The unknown node n4 connects to n1, and claims to be `listed` or not.
fn call(nodes: &mut Nodes, listed: bool) {
    let now = nodes.now();
    let host = nodes.host(N1);
    let (world, files) = (host.world(), host.cluster.policy_files().digests());
    let said = Introduction {
        world,
        founded: false,
        emptied: false,
        listed,
        peer_boots: PeerBoots::default(),
        files,
        asks: false,
    };
    host.handle_connected(now, N4, KeyId(4), FeatureLevel::NEWEST);
    let messages = vec![PeerMessage::Introduction(Box::new(said))];
    host.handle_frame(now, N4, Frame { incarnation: Incarnation(400), messages, ..Frame::default() });
    nodes.partitioned.insert(N4);
}

#[test]
fn a_new_node_is_accepted_at_once() {
    let mut nodes = Nodes::levelled();
    call(&mut nodes, false);
    assert!(nodes.host(N1).accepts(N4));
}

#[test]
fn a_claimed_member_unknown_to_the_controller_is_refused() {
    let mut nodes = Nodes::levelled();
    call(&mut nodes, true);
    nodes.advance(6 * SECOND);
    let refused: Vec<_> = nodes.turns.iter().flat_map(|(_, turn)| &turn.refused).collect();
    assert_eq!(refused, [&(N4, PeerRefusal::Stray)]);
    // The verdict holds while there is no controller.
    nodes.partitioned.insert(N1);
    nodes.advance(6 * SECOND);
    call(&mut nodes, true);
    assert!(!nodes.host(N1).accepts(N4));
}

#[test]
fn a_claimed_member_is_accepted_without_a_controller() {
    let mut nodes = Nodes::levelled();
    nodes.partitioned.insert(N1);
    nodes.advance(6 * SECOND);
    call(&mut nodes, true);
    assert!(nodes.host(N1).accepts(N4));
}
