//! Connections between clients and nodes.

#![allow(clippy::unwrap_used, reason = "in a test, a panic is a finding")]

mod support;

use bytes::Bytes;
use std::net::SocketAddr;
use std::time::Duration;
use support::{LONG, N1, N2, authority, bind, config, next, until, unused};
use tokio::time::timeout;
use transport::{
    ClientConnection, ClientEndpoint, ClientSendError, ClientTuning, CloseCode, ConnId, ConnectError, Event,
    EventReceiver, SendClientError, SendError, Transport, TransportConfig, Tuning,
};

/// n1 with settings changed by `adjust`, and an endpoint for its clients.
fn serving(adjust: impl FnOnce(&mut TransportConfig)) -> (Transport, EventReceiver, SocketAddr, ClientEndpoint) {
    let ca = authority();
    let mut settings = config(&ca, N1, &[]);
    adjust(&mut settings);
    let (node, events, addr) = bind(settings);
    (node, events, addr, ClientEndpoint::new(ca.cert()).unwrap())
}

/// Connects to n1, whose next event must announce the client.
async fn connect(from: &ClientEndpoint, to: SocketAddr, events: &mut EventReceiver) -> (ClientConnection, ConnId) {
    let client = from.connect(to, N1).await.unwrap();
    let Event::ClientUp { conn, .. } = next(events).await else { panic!("no client") };
    (client, conn)
}

/// Reads until the connection ends, and returns the close code.
async fn drain(client: &mut ClientConnection) -> Option<CloseCode> {
    loop {
        if let Err(closed) = client.recv().await {
            return closed.code;
        }
    }
}

#[tokio::test]
async fn an_oversized_frame_that_exceeds_the_queue_arrives_in_order() {
    let (node, mut events, addr, endpoint) = serving(|config| {
        config.limits.client_frame = 1 << 10;
        config.limits.client_queue = 2 << 10;
        config.limits.oversized_frame = 512 << 10;
    });
    let (mut client, conn) = connect(&endpoint, addr, &mut events).await;

    let frames = [1, 512 << 10, 2].map(|bytes| Bytes::from(vec![7; bytes]));
    for frame in &frames {
        node.send_client(conn, frame.clone()).unwrap();
    }
    for frame in frames {
        assert_eq!(client.recv().await.unwrap(), frame);
    }
}

#[tokio::test]
async fn a_client_and_a_node_exchange_frames_and_close_reasons() {
    let (node, mut events, addr, endpoint) = serving(|_| {});
    let mut client = endpoint.connect(addr, N1).await.unwrap();
    let Event::ClientUp { conn, remote } = next(&mut events).await else { panic!("no client") };
    assert!(remote.ip().is_loopback());
    client.send(Bytes::from_static(b"hello")).unwrap();
    assert_eq!(next(&mut events).await, Event::ClientFrame { conn, frame: Bytes::from_static(b"hello") });
    node.send_client(conn, Bytes::from_static(b"goodbye")).unwrap();
    node.close_client(conn, "the token has expired");
    assert_eq!(node.send_client(conn, Bytes::new()), Err(SendClientError::NotConnected(conn)));
    assert_eq!(client.recv().await.unwrap(), Bytes::from_static(b"goodbye"));
    let closed = timeout(LONG, client.recv()).await.unwrap().unwrap_err();
    assert_eq!(closed.code, Some(CloseCode::Requested));
    assert!(closed.reason.contains("the token has expired"), "{closed}");
    assert_eq!(next(&mut events).await, Event::ClientDown { conn });

    let (sender, _receiver) = endpoint.connect(addr, N1).await.unwrap().split();
    assert!(matches!(next(&mut events).await, Event::ClientUp { .. }));
    sender.send(Bytes::from_static(b"last")).unwrap();
    sender.close("enough for today");
    assert_eq!(sender.send(Bytes::new()), Err(ClientSendError::Closed));
    assert!(matches!(next(&mut events).await, Event::ClientFrame { frame, .. } if &frame[..] == b"last"));
    assert!(matches!(next(&mut events).await, Event::ClientDown { .. }));
    assert_eq!(node.stats().clients_now, 0);
}

#[tokio::test]
async fn a_client_that_hangs_up_and_then_ends_is_gone_at_once() {
    let ca = authority();
    let (node, mut events, addr) = bind(config(&ca, N1, &[]));
    // This runtime ends as soon as the client has hung up; anything the client has not sent by then is lost.
    let client = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let endpoint = ClientEndpoint::new(ca.cert()).unwrap();
            let (sender, _receiver) = endpoint.connect(addr, N1).await.unwrap().split();
            sender.close_now("enough for today").await;
            // The connection is already closed, so this has nothing left to send.
            sender.close_now("really").await;
        });
    });
    assert!(matches!(next(&mut events).await, Event::ClientUp { .. }));
    // This is sooner than for a connection that merely falls silent.
    let gone =
        timeout(Tuning::default().client_idle / 2, next(&mut events)).await.expect("the client has sent its close");
    assert!(matches!(gone, Event::ClientDown { .. }));
    client.join().unwrap();
    assert_eq!(node.stats().clients_now, 0);
}

#[tokio::test]
async fn a_client_is_never_taken_for_a_peer() {
    let ca = authority();
    let (node, mut events, addr) = bind(config(&ca, N1, &[(N2, unused())]));
    let endpoint = ClientEndpoint::new(ca.cert()).unwrap();
    let client = endpoint.connect(addr, N1).await.unwrap();
    assert!(matches!(next(&mut events).await, Event::ClientUp { .. }));
    client.send(Bytes::from_static(b"I am n2, believe me")).unwrap();
    assert!(matches!(next(&mut events).await, Event::ClientFrame { .. }));
    assert_eq!(node.send(N2, Bytes::new()), Err(SendError::NotConnected(N2)));
    assert_eq!(node.stats().peers_now, 0);
}

#[tokio::test]
async fn a_client_does_not_take_another_node_or_another_cluster_for_its_own() {
    let (_node, _events, addr, endpoint) = serving(|_| {});
    let error = endpoint.connect(addr, N2).await.unwrap_err();
    assert!(matches!(error, ConnectError::NotTheNode { node: N2, .. }), "{error}");
    let stranger = ClientEndpoint::new(authority().cert()).unwrap();
    let error = stranger.connect(addr, N1).await.unwrap_err();
    assert!(matches!(error, ConnectError::NotTheNode { node: N1, .. }), "{error}");
    assert!(error.to_string().contains("another cluster"), "{error}");
}

#[tokio::test]
async fn connecting_to_an_unused_address_times_out_and_the_error_names_it() {
    let ca = authority();
    let settings = ClientTuning { connect: Duration::from_millis(200), ..ClientTuning::default() };
    let endpoint = ClientEndpoint::with_tuning(ca.cert(), settings).unwrap();
    let error = endpoint.connect(unused(), N1).await.unwrap_err();
    assert!(matches!(error, ConnectError::Timeout { addr, .. } if addr == unused()), "{error}");
}

#[tokio::test]
async fn a_frame_over_the_limit_ends_its_connection_with_a_reason_and_no_other() {
    let (node, mut events, addr, endpoint) = serving(|settings| settings.limits.client_request = 1_000);
    let good = endpoint.connect(addr, N1).await.unwrap();
    assert!(matches!(next(&mut events).await, Event::ClientUp { conn: ConnId(1), .. }));
    let mut bad = endpoint.connect(addr, N1).await.unwrap();
    assert!(matches!(next(&mut events).await, Event::ClientUp { conn: ConnId(2), .. }));
    bad.send(vec![1; 1_000].into()).unwrap();
    bad.send(vec![2; 1_001].into()).unwrap();
    assert!(matches!(next(&mut events).await, Event::ClientFrame { frame, .. } if frame.len() == 1_000));
    assert_eq!(next(&mut events).await, Event::ClientDown { conn: ConnId(2) });
    let closed = timeout(LONG, bad.recv()).await.unwrap().unwrap_err();
    assert_eq!(closed.code, Some(CloseCode::BadFrame));
    assert!(closed.reason.contains("1001 bytes") && closed.reason.contains("at most 1000"), "{closed}");
    assert_eq!(node.stats().bad_frames, 1);
    good.send(Bytes::from_static(b"still here")).unwrap();
    assert!(matches!(next(&mut events).await, Event::ClientFrame { conn: ConnId(1), .. }));
}

#[tokio::test]
async fn the_first_frame_of_a_client_must_be_small() {
    let (node, mut events, addr, endpoint) =
        serving(|settings| (settings.limits.client_greeting, settings.limits.client_request) = (100, 1_000));
    let (mut stranger, _) = connect(&endpoint, addr, &mut events).await;
    stranger.send(Bytes::from(vec![1; 101])).unwrap();
    assert_eq!(stranger.recv().await.unwrap_err().code, Some(CloseCode::BadFrame));
    assert!(matches!(next(&mut events).await, Event::ClientDown { .. }));
    assert_eq!(node.stats().bad_frames, 1);
    let (client, _) = connect(&endpoint, addr, &mut events).await;
    for len in [100, 1_000] {
        client.send(Bytes::from(vec![1; len])).unwrap();
        assert!(matches!(next(&mut events).await, Event::ClientFrame { frame, .. } if frame.len() == len));
    }
}

#[tokio::test]
async fn a_client_that_never_reads_is_disconnected_and_the_others_go_on() {
    let (node, mut events, addr, endpoint) = serving(|settings| {
        settings.limits.client_frame = 64 << 10;
        settings.limits.client_queue = 256 << 10;
    });
    let (mut slow, at_slow) = connect(&endpoint, addr, &mut events).await;
    let (mut good, at_good) = connect(&endpoint, addr, &mut events).await;
    let frame = Bytes::from(vec![9; 32 << 10]);
    let mut sent = 0_usize;
    // Sends until the network's windows and then the queue are full.
    let flood = async {
        loop {
            match node.send_client(at_slow, frame.clone()) {
                Ok(()) => sent += frame.len(),
                Err(error) => return error,
            }
            if sent.is_multiple_of(128 << 10) {
                node.send_client(at_good, Bytes::from_static(b"tick")).unwrap();
                assert_eq!(good.recv().await.unwrap(), Bytes::from_static(b"tick"));
            }
        }
    };
    assert_eq!(timeout(LONG, flood).await.unwrap(), SendClientError::TooSlow(at_slow));
    assert!(sent < 32 << 20, "{sent} bytes were taken for a client that does not read");
    assert_eq!(next(&mut events).await, Event::ClientDown { conn: at_slow });
    assert_eq!(node.send_client(at_slow, frame), Err(SendClientError::NotConnected(at_slow)));
    assert_eq!(node.stats().clients_too_slow, 1);
    node.send_client(at_good, Bytes::from_static(b"tock")).unwrap();
    assert_eq!(good.recv().await.unwrap(), Bytes::from_static(b"tock"));
    assert_eq!(drain(&mut slow).await, Some(CloseCode::TooSlow));
}

/// Sends a client more than fits into the network's windows, and less than a large queue takes.
fn overfill(node: &Transport, conn: ConnId) {
    let frame = Bytes::from(vec![9; 32 << 10]);
    for _ in 0..1_280 {
        node.send_client(conn, frame.clone()).unwrap();
    }
}

#[tokio::test]
async fn a_graceful_close_ends_even_if_the_client_never_reads() {
    let (node, mut events, addr, endpoint) = serving(|settings| settings.limits.client_queue = 64 << 20);
    let (slow, conn) = connect(&endpoint, addr, &mut events).await;
    overfill(&node, conn);
    node.close_client(conn, "enough");
    let gone = timeout(LONG, next(&mut events)).await.expect("the node disconnects the client");
    assert_eq!(gone, Event::ClientDown { conn });
    drop(slow);
}

#[tokio::test]
async fn a_stalled_client_is_disconnected_below_the_queue_limit() {
    let (node, mut events, addr, endpoint) = serving(|settings| {
        settings.limits.client_queue = 64 << 20;
        settings.tuning.client_stall = Duration::from_secs(1);
    });
    let (mut slow, conn) = connect(&endpoint, addr, &mut events).await;
    overfill(&node, conn);
    assert_eq!(
        timeout(LONG, next(&mut events)).await.expect("the node disconnects the client"),
        Event::ClientDown { conn }
    );
    assert_eq!(drain(&mut slow).await, Some(CloseCode::TooSlow));
    assert_eq!(node.stats().clients_too_slow, 1);
}

#[tokio::test]
async fn a_client_that_drops_its_receiver_is_disconnected() {
    let (node, mut events, addr, endpoint) = serving(|_| {});
    let (_sender, receiver) = endpoint.connect(addr, N1).await.unwrap().split();
    let Event::ClientUp { conn, .. } = next(&mut events).await else { panic!("no client") };
    drop(receiver);
    // (The node learns of it with what it sends next.)
    let told = async {
        while node.send_client(conn, Bytes::from_static(b"news")).is_ok() {
            tokio::task::yield_now().await;
        }
        next(&mut events).await
    };
    assert_eq!(timeout(LONG, told).await.expect("the node disconnects the client"), Event::ClientDown { conn });
}

#[tokio::test]
async fn a_client_over_the_limit_is_refused_with_a_reason() {
    let (node, mut events, addr, endpoint) = serving(|settings| settings.limits.clients = 1);
    let (first, _) = connect(&endpoint, addr, &mut events).await;
    let error = endpoint.connect(addr, N1).await.unwrap_err();
    assert!(error.to_string().contains("1 clients already"), "{error}");
    assert_eq!(node.stats().refused, 1);
    drop(first);
    assert!(matches!(next(&mut events).await, Event::ClientDown { .. }));
    until("the place is free", || node.stats().clients_now == 0).await;
    endpoint.connect(addr, N1).await.unwrap();
}

#[tokio::test]
async fn a_node_that_shuts_down_sends_what_is_queued_and_says_why_it_goes() {
    let (node, mut events, addr, endpoint) = serving(|_| {});
    let (mut client, conn) = connect(&endpoint, addr, &mut events).await;
    for i in 0..1_000_u32 {
        node.send_client(conn, Bytes::copy_from_slice(&i.to_le_bytes())).unwrap();
    }
    let reading = tokio::spawn(async move {
        for i in 0..1_000_u32 {
            assert_eq!(client.recv().await.unwrap(), Bytes::copy_from_slice(&i.to_le_bytes()));
        }
        client.recv().await.unwrap_err()
    });
    timeout(LONG, node.shutdown("closed for the winter", Duration::from_secs(2))).await.unwrap();
    let closed = timeout(LONG, reading).await.unwrap().unwrap();
    assert_eq!(closed.code, Some(CloseCode::Shutdown));
    assert!(closed.reason.contains("closed for the winter"), "{closed}");
    assert_eq!(next(&mut events).await, Event::ClientDown { conn });
    assert_eq!(timeout(LONG, events.recv()).await.unwrap(), None);
}

/// Connects to n1 without an address, so not over QUIC.
async fn connect_locally(from: &ClientEndpoint, events: &mut EventReceiver) -> (ClientConnection, ConnId) {
    let client = from.connect_any(&[], N1).await.unwrap();
    let Event::ClientUp { conn, .. } = next(events).await else { panic!("no client") };
    (client, conn)
}

#[tokio::test]
async fn a_local_client_gets_its_last_answer_and_the_reason_and_its_last_request_is_dropped() {
    let (node, mut events, _, endpoint) = serving(|_| {});
    let endpoint = endpoint.with_local_port(Some(node.local_port()));
    let (mut client, conn) = connect_locally(&endpoint, &mut events).await;
    for frame in [5, 100_000].map(|len| Bytes::from(vec![7; len])) {
        client.send(frame.clone()).unwrap();
        assert_eq!(next(&mut events).await, Event::ClientFrame { conn, frame });
    }

    client.send(Bytes::from_static(b"too late")).unwrap();
    node.send_client(conn, Bytes::from_static(b"goodbye")).unwrap();
    node.close_client(conn, "the token has expired");
    assert_eq!(client.recv().await.unwrap(), Bytes::from_static(b"goodbye"));
    assert!(client.recv().await.unwrap_err().reason.ends_with("the token has expired"));
    assert_eq!(next(&mut events).await, Event::ClientDown { conn });
}

#[tokio::test]
async fn a_local_connection_ends_if_the_client_does_not_read_or_either_side_is_dropped() {
    let (node, mut events, _, endpoint) = serving(|_| {});
    let endpoint = endpoint.with_local_port(Some(node.local_port()));
    assert!(endpoint.connect_any(&[], N2).await.is_err());

    let (mut deaf, conn) = connect_locally(&endpoint, &mut events).await;
    let frame = Bytes::from(vec![0; 100_000]);
    let refusal = (0..10_000).find_map(|_| node.send_client(conn, frame.clone()).err());
    assert_eq!(refusal, Some(SendClientError::TooSlow(conn)));
    assert_eq!(drain(&mut deaf).await, Some(CloseCode::TooSlow));
    assert_eq!(next(&mut events).await, Event::ClientDown { conn });

    let (_, conn) = connect_locally(&endpoint, &mut events).await;
    assert_eq!(next(&mut events).await, Event::ClientDown { conn });

    let (mut client, _) = connect_locally(&endpoint, &mut events).await;
    drop(node);
    assert_eq!(drain(&mut client).await, Some(CloseCode::Shutdown));
    assert!(endpoint.connect_any(&[], N1).await.is_err());
}
