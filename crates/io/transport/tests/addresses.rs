//! Reaching a node: address families, name look-ups, and several addresses.

#![allow(clippy::unwrap_used, reason = "in a test, a panic is a finding")]

mod support;

use std::net::{Ipv6Addr, SocketAddr, UdpSocket};
use support::{LONG, N1, N2, anywhere, authority, bind, config, next, up};
use tokio::time::timeout;
use transport::{ClientEndpoint, ClientTuning, Event, TransportConfig};

#[tokio::test]
#[ignore = "needs IPv6 on the loopback interface"]
async fn an_ipv4_node_and_an_ipv6_node_connect_whichever_dials_and_keep_each_others_address() {
    let v6 = SocketAddr::from((Ipv6Addr::LOCALHOST, 0));
    let ca = authority();
    for (dialled, dialling) in [(anywhere(), v6), (v6, anywhere())] {
        let (one, mut at_one, addr_one) = bind(TransportConfig { listen: dialled, ..config(&ca, N1, &[]) });
        let (two, mut at_two, addr_two) =
            bind(TransportConfig { listen: dialling, ..config(&ca, N2, &[(N1, addr_one)]) });
        assert_eq!((next(&mut at_one).await, next(&mut at_two).await), (up(N2), up(N1)));
        one.add_peer(N2, addr_two.into());
        assert_eq!(one.peers()[0].addr, Some(addr_two.into()), "clients are told where n2 listens");
        two.shutdown("good night", LONG).await;
        assert_eq!(next(&mut at_one).await, Event::PeerDown(N2));
    }
}

#[tokio::test]
async fn a_node_does_not_wait_for_a_silent_address_of_its_peer() {
    let ca = authority();
    let (one, _at_one, old) = bind(config(&ca, N1, &[]));
    let mut patient = config(&ca, N2, &[]);
    (patient.tuning.handshake, patient.tuning.peer_idle) = (10 * LONG, 10 * LONG);
    let (two, mut at_two, addr_two) = bind(patient);
    one.add_peer(N2, addr_two.into());
    assert_eq!(next(&mut at_two).await, up(N1));
    // n2 has seen n1 at an address that now falls silent, and is told of another.
    one.shutdown("moving", LONG).await;
    assert_eq!(next(&mut at_two).await, Event::PeerDown(N1));
    let _silent = UdpSocket::bind(old);
    let (_one, _at_one, new) = bind(config(&ca, N1, &[]));
    two.add_peer(N1, new.into());
    assert_eq!(next(&mut at_two).await, up(N1));
}

#[tokio::test]
async fn a_client_does_not_wait_for_a_silent_first_address() {
    let ca = authority();
    let (_node, _events, addr) = bind(config(&ca, N1, &[]));
    let silent = UdpSocket::bind(anywhere()).unwrap();
    let mut patient = ClientTuning { connect: 10 * LONG, ..ClientTuning::default() };
    patient.tuning.client_idle = 10 * LONG;
    let endpoint = ClientEndpoint::with_tuning(ca.cert(), patient).unwrap();
    let addrs = [silent.local_addr().unwrap(), addr];
    timeout(LONG, endpoint.connect_any(&addrs, N1)).await.expect("the second address is tried meanwhile").unwrap();
}
