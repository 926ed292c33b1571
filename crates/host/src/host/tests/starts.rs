//! Disks that were set back, and disks that only look so.

use crate::cluster::DiskDoubt;
use crate::config::HostConfig;
use crate::host::Host;
use crate::tests::{N1, N2, N3, Nodes, SECOND};
use paxos::{Incarnation, NodeId};
use placement::{Lives, ShardId, Start};
use primitives::FeatureLevel;

const SHARD: ShardId = ShardId(1);
/// The incarnation of n3's disk.
const LIFE: Incarnation = Incarnation(300);

fn start(boot: u64, name: u64) -> Start {
    Start { boot, name, reached: 0 }
}

/// Three nodes that know each other's programs; n3 starts for the second time, and n1 remembers the start `known` of it.
fn nodes(copied: bool, known: Start) -> Nodes {
    let mut nodes = Nodes::tuned((3, 1, 3), |config: &mut HostConfig| match config.me {
        N3 => {
            config.boot = 2;
            config.boots.copied = copied;
            config.boots.history.begin(start(1, 11));
            config.boots.history.begin(start(2, 12));
        }
        N1 => config.boots.peer_boots = [(N3, Lives::from_iter([(LIFE, known)]))].into(),
        _ => {}
    });
    for (one, other) in [(N1, N2), (N1, N3), (N2, N3)] {
        meet(&mut nodes, one, other);
    }
    nodes
}

fn meet(nodes: &mut Nodes, one: NodeId, other: NodeId) {
    nodes.connect(one, other, FeatureLevel::NEWEST);
    nodes.connect(other, one, FeatureLevel::NEWEST);
}

/// What n3 was told to do about its disk.
fn told(nodes: &Nodes) -> (usize, Vec<paxos::NodeId>) {
    let own = || nodes.told.iter().filter(|(node, _)| *node == N3).map(|(_, turn)| turn);
    (own().filter(|turn| turn.trusted).count(), own().filter_map(|turn| turn.rolled_back_by).collect())
}

/// Whether `host` remembers this start of n3.
fn remembers(host: &Host, start: &Start) -> bool {
    host.lives()[&N3].iter().any(|(_, known)| known.is_same(start))
}

#[test]
fn a_copy_votes_once_every_other_node_has_said_that_it_knows_of_nothing_later() {
    let mut nodes = nodes(true, start(1, 11));
    nodes.cut_off = [N2].into();
    nodes.pass(5 * SECOND);
    assert_eq!(nodes.host(N3).doubt(), Some(DiskDoubt::Unconfirmed(vec![N2])));
    assert_eq!((nodes.leader(SHARD), nodes.host(N3).is_ready()), (None, false), "n1 is alone");
    nodes.cut_off.clear();
    nodes.pass(5 * SECOND);
    assert_eq!((nodes.host(N3).doubt(), told(&nodes)), (None, (1, vec![])));
    assert!(nodes.hosts.iter().all(Host::is_ready));
    assert!(remembers(nodes.host(N2), &start(2, 12)), "its start is remembered");
}

#[test]
fn a_disk_that_was_set_back_votes_for_nothing_and_is_given_up_where_the_others_are_enough() {
    for copied in [true, false] {
        let forgotten = start(2, 99);
        let mut nodes = nodes(copied, forgotten);
        nodes.cut_off = [N2].into();
        nodes.pass(5 * SECOND);
        assert_eq!(nodes.host(N3).doubt(), Some(DiskDoubt::RolledBack { by: N1, boot: forgotten }));
        assert_eq!((nodes.leader(SHARD), told(&nodes)), (None, (0, vec![])), "n2 may be gone for good");
        nodes.cut_off.clear();
        nodes.pass(5 * SECOND);
        assert!(nodes.leader(SHARD).is_some_and(|leader| leader != N3));
        assert_eq!(told(&nodes), (0, vec![N1]), "once");
        assert_eq!(nodes.host(N3).doubt(), Some(DiskDoubt::RolledBack { by: N1, boot: forgotten }));
        assert!(remembers(nodes.host(N1), &forgotten), "the evidence stays");
    }
}

#[test]
fn a_disk_without_a_sign_of_a_copy_waits_for_nobody_longer_than_a_time_out_and_is_kept_once_it_has_voted() {
    let mut nodes = nodes(false, start(2, 99));
    nodes.cut_off = [N1].into();
    nodes.pass(5 * SECOND);
    assert_eq!(nodes.host(N3).doubt(), None);
    assert!(nodes.leader(SHARD).is_some());
    nodes.cut_off.clear();
    nodes.pass(5 * SECOND);
    assert!(matches!(nodes.host(N3).doubt(), Some(DiskDoubt::RolledBack { by: N1, .. })));
    assert_eq!(told(&nodes).1, [], "something may rest on its votes");
    assert!(nodes.leader(SHARD).is_some_and(|leader| leader != N3), "the others go on");
}

#[test]
fn a_disk_is_not_given_up_for_the_sake_of_one_that_others_may_know_to_be_older() {
    // n1 remembers later starts of both other disks. n2's shows no sign of being a copy: it waits for no other node.
    let forgotten = start(2, 99);
    let lives = |life| Lives::from_iter([(Incarnation(life), forgotten)]);
    let mut nodes = Nodes::tuned((3, 1, 3), |config: &mut HostConfig| match config.me {
        N1 => config.boots.peer_boots = [(N2, lives(200)), (N3, lives(300))].into(),
        me => {
            config.boot = 2;
            config.boots.copied = me == N3;
            config.boots.history.begin(start(1, 11));
            config.boots.history.begin(start(2, 12));
        }
    });
    meet(&mut nodes, N2, N3);
    nodes.pass(5 * SECOND);
    assert_eq!((nodes.host(N2).doubt(), nodes.host(N3).doubt()), (None, Some(DiskDoubt::Unconfirmed(vec![N1]))));
    meet(&mut nodes, N1, N3);
    nodes.pass(SECOND);
    meet(&mut nodes, N1, N2);
    nodes.pass(5 * SECOND);
    assert!(matches!(nodes.host(N2).doubt(), Some(DiskDoubt::RolledBack { by: N1, .. })));
    assert_eq!(told(&nodes), (0, vec![]), "n1 alone would know what was decided");
}

#[test]
fn nodes_that_remember_no_starts_are_not_waited_for() {
    let mut nodes = nodes(true, start(1, 11));
    nodes.cut_off = [N2].into();
    nodes.connect(N3, N2, FeatureLevel::FIRST);
    nodes.pass(5 * SECOND);
    assert_eq!(nodes.host(N3).doubt(), None);
}
