//! Nodes on loopback, and functions that wait for a condition.
#![allow(dead_code, reason = "each test binary uses its part")]

use paxos::NodeId;
use placement::KeyId;
use primitives::FeatureLevel;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::{sleep, timeout};
use transport::{ClusterCa, Event, EventReceiver, Transport, TransportConfig, draw_cluster_id};

pub const N1: NodeId = NodeId(1);
pub const N2: NodeId = NodeId(2);
pub const N3: NodeId = NodeId(3);

/// A time limit far longer than anything here takes.
pub const LONG: Duration = Duration::from_secs(20);

/// The event that a node with this program has connected, as [`next`] returns it.
pub fn up(node: NodeId) -> Event {
    Event::PeerUp(node, KeyId(0), FeatureLevel::THIRD)
}

pub fn authority() -> ClusterCa {
    ClusterCa::create(draw_cluster_id().unwrap()).unwrap()
}

pub fn anywhere() -> SocketAddr {
    (Ipv4Addr::LOCALHOST, 0).into()
}

/// An address where nothing listens, for a peer that then has to call.
pub fn unused() -> SocketAddr {
    (Ipv4Addr::LOCALHOST, 9).into()
}

pub fn config(ca: &ClusterCa, me: NodeId, peers: &[(NodeId, SocketAddr)]) -> TransportConfig {
    let peers = peers.iter().map(|&(node, addr)| (node, Some(addr.into()))).collect();
    TransportConfig::new(ca.issue_node(me).unwrap(), anywhere(), peers)
}

pub fn bind(config: TransportConfig) -> (Transport, EventReceiver, SocketAddr) {
    let (transport, events) = Transport::bind(config).unwrap();
    let addr = transport.local_addr().unwrap();
    (transport, events, addr)
}

/// The next event, without the peer's key, which is random.
pub async fn next(events: &mut EventReceiver) -> Event {
    match timeout(LONG, events.recv()).await.expect("an event in time").expect("the transport goes on") {
        Event::PeerUp(node, _, reads) => Event::PeerUp(node, KeyId(0), reads),
        event => event,
    }
}

/// Waits until `holds` returns true.
pub async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let waiting = async {
        while !holds() {
            // This polls until the condition holds.
            sleep(Duration::from_millis(2)).await;
        }
    };
    timeout(LONG, waiting).await.unwrap_or_else(|_| panic!("waited in vain until {what}"));
}

/// Waits until the peer's status mentions `text` as its trouble.
pub async fn until_trouble(transport: &Transport, peer: NodeId, text: &str) {
    let mut last = None;
    let waiting = async {
        loop {
            last = transport.peers().into_iter().find(|status| status.node == peer).unwrap().trouble;
            if last.as_ref().is_some_and(|trouble| trouble.contains(text)) {
                return;
            }
            // This polls until the condition holds.
            sleep(Duration::from_millis(2)).await;
        }
    };
    let outcome = timeout(LONG, waiting).await;
    assert!(outcome.is_ok(), "expected trouble with '{text}', saw {last:?}");
}

/// A directory that is removed after the test.
pub struct Scratch(PathBuf);

impl Scratch {
    pub fn new() -> Self {
        let name = format!("transport-{}", draw_cluster_id().unwrap());
        let path = std::env::temp_dir().join(name);
        std::fs::create_dir(&path).unwrap();
        Self(path)
    }

    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}
