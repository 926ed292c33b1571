//! Detection of disks that were rolled back.

use super::*;
use crate::cluster::DiskDoubt;
use paxos::Incarnation;
use placement::{Boot, PeerBoots};

/// The incarnation of n3's disk.
const N3_DISK: Incarnation = Incarnation(300);

fn start(boot: u64, name: u64) -> Boot {
    Boot { boot, name, reached: 0 }
}

/// Three connected nodes. n3 is in its second boot, and n1 has recorded its boot `known`.
fn nodes(copied: bool, known: Boot) -> Nodes {
    let mut nodes = Nodes::tuned((3, 1, 3), |config: &mut HostConfig| match config.me {
        N3 => {
            config.boot = 2;
            config.boots.copied = copied;
            config.boots.history.begin(start(1, 11));
            config.boots.history.begin(start(2, 12));
        }
        N1 => config.boots.peer_boots = [(N3, PeerBoots::from_iter([(N3_DISK, known)]))].into(),
        _ => {}
    });
    for (one, other) in [(N1, N2), (N1, N3), (N2, N3)] {
        nodes.connect_both(one, other);
    }
    nodes
}

/// How often n3 has trusted its disk, and the peers on whose evidence it has discarded it.
fn verdicts(nodes: &Nodes) -> (usize, Vec<NodeId>) {
    let own = || nodes.turns_of(N3);
    (own().filter(|turn| turn.trusted).count(), own().filter_map(|turn| turn.rolled_back_by).collect())
}

/// Whether `host` has recorded this boot of n3.
fn remembers(host: &Host, start: &Boot) -> bool {
    host.peer_boots()[&N3].iter().any(|(_, known)| known.is_same(start))
}

#[test]
fn a_copied_disk_votes_once_no_peer_knows_a_later_boot() {
    let mut nodes = nodes(true, start(1, 11));
    nodes.partitioned = [N2].into();
    nodes.advance(5 * SECOND);
    assert_eq!(nodes.host(N3).doubt(), Some(DiskDoubt::Unconfirmed(vec![N2])));
    assert_eq!((nodes.leader(SHARD), nodes.host(N3).is_ready()), (None, false), "n1 is alone");
    nodes.partitioned.clear();
    nodes.advance(5 * SECOND);
    assert_eq!((nodes.host(N3).doubt(), verdicts(&nodes)), (None, (1, vec![])));
    assert!(nodes.hosts.iter().all(Host::is_ready));
    assert!(remembers(nodes.host(N2), &start(2, 12)), "its boot is recorded");
}

#[test]
fn a_rolled_back_disk_never_votes_and_is_discarded_once_the_others_have_a_quorum() {
    for copied in [true, false] {
        let forgotten = start(2, 99);
        let mut nodes = nodes(copied, forgotten);
        nodes.partitioned = [N2].into();
        nodes.advance(5 * SECOND);
        assert_eq!(nodes.host(N3).doubt(), Some(DiskDoubt::RolledBack { by: N1, boot: forgotten }));
        assert_eq!((nodes.leader(SHARD), verdicts(&nodes)), (None, (0, vec![])), "n2 may be gone for good");
        nodes.partitioned.clear();
        nodes.advance(5 * SECOND);
        assert!(nodes.leader(SHARD).is_some_and(|leader| leader != N3));
        assert_eq!(verdicts(&nodes), (0, vec![N1]), "once");
        assert_eq!(nodes.host(N3).doubt(), Some(DiskDoubt::RolledBack { by: N1, boot: forgotten }));
        assert!(remembers(nodes.host(N1), &forgotten), "the evidence stays");
    }
}

#[test]
fn a_rolled_back_disk_is_kept_if_the_quorum_without_it_needs_an_empty_disk() {
    let mut nodes = nodes(true, start(2, 99));
    nodes.wipe(N2);
    nodes.connect_both(N1, N2);
    nodes.connect_both(N2, N3);

    nodes.advance(5 * SECOND);
    assert!(matches!(nodes.host(N3).doubt(), Some(DiskDoubt::RolledBack { by: N1, .. })));
    assert!(nodes.host(N3).cluster().rollback().is_peer_confirmed(N2));
    assert_eq!(verdicts(&nodes).1, []);
}

#[test]
fn an_unsuspected_disk_votes_after_a_timeout_and_is_then_never_discarded() {
    let mut nodes = nodes(false, start(2, 99));
    nodes.partitioned = [N1].into();
    nodes.advance(5 * SECOND);
    assert_eq!(nodes.host(N3).doubt(), None);
    assert!(nodes.leader(SHARD).is_some());
    nodes.partitioned.clear();
    nodes.advance(5 * SECOND);
    assert!(matches!(nodes.host(N3).doubt(), Some(DiskDoubt::RolledBack { by: N1, .. })));
    assert_eq!(verdicts(&nodes).1, [], "a chosen value may depend on its votes");
    assert!(nodes.leader(SHARD).is_some_and(|leader| leader != N3), "the others go on");
}

#[test]
fn a_disk_is_not_discarded_in_reliance_on_another_doubtful_disk() {
    // n1 knows later boots of both other disks. The disk of n2 does not look copied, so n2 waits for no peer.
    let forgotten = start(2, 99);
    let peer_boots = |incarnation| PeerBoots::from_iter([(Incarnation(incarnation), forgotten)]);
    let mut nodes = Nodes::tuned((3, 1, 3), |config: &mut HostConfig| match config.me {
        N1 => config.boots.peer_boots = [(N2, peer_boots(200)), (N3, peer_boots(300))].into(),
        me => {
            config.boot = 2;
            config.boots.copied = me == N3;
            config.boots.history.begin(start(1, 11));
            config.boots.history.begin(start(2, 12));
        }
    });
    nodes.connect_both(N2, N3);
    nodes.advance(5 * SECOND);
    assert_eq!((nodes.host(N2).doubt(), nodes.host(N3).doubt()), (None, Some(DiskDoubt::Unconfirmed(vec![N1]))));
    nodes.connect_both(N1, N3);
    nodes.advance(SECOND);
    nodes.connect_both(N1, N2);
    nodes.advance(5 * SECOND);
    assert!(matches!(nodes.host(N2).doubt(), Some(DiskDoubt::RolledBack { by: N1, .. })));
    assert_eq!(verdicts(&nodes), (0, vec![]), "n1 alone would know what was decided");
}

#[test]
fn peers_that_record_no_boots_are_not_awaited() {
    let mut nodes = nodes(true, start(1, 11));
    nodes.partitioned = [N2].into();
    nodes.connect(N3, N2, FeatureLevel::FIRST);
    nodes.advance(5 * SECOND);
    assert_eq!(nodes.host(N3).doubt(), None);
}
