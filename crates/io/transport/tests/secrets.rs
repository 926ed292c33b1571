//! Keys and certificates.

#![allow(clippy::unwrap_used, reason = "in a test, a panic is a finding")]

mod support;

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use support::{N1, N2, Scratch, authority, up};
use transport::{ClusterCa, ClusterCert, ClusterId, IdentityError, NodeIdentity, draw_cluster_id};

fn mode(path: &Path) -> u32 {
    std::fs::metadata(path).unwrap().permissions().mode() & 0o777
}

#[test]
fn keys_are_written_for_their_owner_only_and_load_again() {
    let directory = Scratch::new();
    let ca = authority();
    let cluster = ca.cert().cluster();
    ca.save(directory.path()).unwrap();
    let node = directory.path().join("n1");
    ca.issue_node(N1).unwrap().save(&node).unwrap();

    for secret in [directory.path().join("ca.key"), node.join("node.key")] {
        assert_eq!(mode(&secret), 0o600, "{}", secret.display());
    }
    let again = ClusterCa::load(directory.path(), cluster).unwrap();
    assert_eq!(again.cert(), ca.cert());
    let identity = NodeIdentity::load(&node, cluster, N1).unwrap();
    assert_eq!((identity.node(), identity.cluster()), (N1, cluster));
    let shown = format!("{ca:?} {identity:?}");
    assert!(!shown.contains("PRIVATE") && shown.len() < 250, "{shown}");
}

#[test]
fn text_that_was_saved_on_windows_loads_again() {
    let directory = Scratch::new();
    let ca = authority();
    ca.issue_node(N1).unwrap().save(directory.path()).unwrap();
    for name in ["ca.crt", "node.crt", "node.key"] {
        let path = directory.path().join(name);
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, format!("\u{feff}{}\r\n", text.replace('\n', "\r\n"))).unwrap();
    }
    let identity = NodeIdentity::load(directory.path(), ca.cert().cluster(), N1).unwrap();
    assert_eq!(identity.authority().cluster(), ca.cert().cluster());
}

#[tokio::test]
async fn a_node_signed_by_a_loaded_authority_is_accepted() {
    let directory = Scratch::new();
    let ca = authority();
    ca.save(directory.path()).unwrap();
    let again = ClusterCa::load(directory.path(), ca.cert().cluster()).unwrap();
    let (_one, mut at_one, addr) = support::bind(support::config(&ca, N1, &[(N2, support::unused())]));
    let (_two, _at_two, _) = support::bind(support::config(&again, N2, &[(N1, addr)]));
    assert_eq!(support::next(&mut at_one).await, up(N2));
}

#[test]
fn files_that_do_not_fit_are_refused_by_name() {
    let directory = Scratch::new();
    let ca = authority();
    let cluster = ca.cert().cluster();
    let (one, two) = (directory.path().join("n1"), directory.path().join("n2"));
    let missing = NodeIdentity::load(&one, cluster, N1).unwrap_err().to_string();
    assert!(missing.contains(&one.join("ca.crt").display().to_string()), "{missing}");
    ca.issue_node(N1).unwrap().save(&one).unwrap();
    ca.issue_node(N2).unwrap().save(&two).unwrap();
    assert!(matches!(NodeIdentity::load(&one, cluster, N2), Err(IdentityError::WrongSubject { .. })));
    let other = ClusterId(cluster.0 ^ 1);
    assert!(matches!(ClusterCert::load(&one.join("ca.crt"), other), Err(IdentityError::WrongSubject { .. })));
    std::fs::copy(two.join("node.key"), one.join("node.key")).unwrap();
    assert!(matches!(NodeIdentity::load(&one, cluster, N1), Err(IdentityError::KeyMismatch { .. })));
    std::fs::write(one.join("node.crt"), "not a certificate").unwrap();
    assert!(matches!(NodeIdentity::load(&one, cluster, N1), Err(IdentityError::Malformed { .. })));
}

#[test]
fn a_cluster_id_is_its_text_and_two_are_never_the_same() {
    let one = draw_cluster_id().unwrap();
    assert_eq!(one.to_string().parse(), Ok(one));
    assert_eq!(one.to_string().len(), 32);
    assert_ne!(one, draw_cluster_id().unwrap());
    for wrong in ["", "0", "x", &"0".repeat(31), &"0".repeat(33), &"é".repeat(16)] {
        assert!(wrong.parse::<ClusterId>().is_err(), "{wrong}");
    }
}
