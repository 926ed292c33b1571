//! Accepts incoming connections: runs the handshake, identifies the remote side as a peer or a client, and applies admission limits.

use crate::alpn::{self, Protocol};
use crate::client_link::ClientLink;
use crate::close::{CloseCode, Closed, close};
use crate::connection::{Link, Session, accept};
use crate::event::{ConnId, Event, Source};
use crate::identity::node_of;
use crate::node::{ID_IN_USE_REASON, REMOVED_REASON, Shared};
use crate::peer::run_peer;
use crate::quic;
use paxos::NodeId;
use primitives::FeatureLevel;
use quinn::{Connection, Incoming, RecvStream, SendStream};
use std::collections::HashMap;
use std::net::IpAddr;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout;

/// The last quarter of the handshakes is for addresses that have fewer than this under way.
const SCARCE_HANDSHAKES_PER_ADDRESS: usize = 16;

/// Takes connections until the endpoint closes.
pub(crate) async fn accept_loop(shared: Arc<Shared>) {
    // Each handshake holds a reference to the entry of its address.
    let mut by_address = HashMap::<IpAddr, Arc<()>>::new();

    while let Some(incoming) = shared.endpoint.accept().await {
        let is_scarce = shared.handshakes.available_permits() < shared.limits.handshakes / 4;
        if is_scarce && !incoming.remote_address_validated() {
            // A sender that never answers, perhaps because its address is forged, must not take the last permits.
            let _ = incoming.retry();
            continue;
        }

        if by_address.len() > 2 * shared.limits.handshakes {
            by_address.retain(|_, entry| Arc::strong_count(entry) > 1);
        }
        let entry = by_address.entry(incoming.remote_address().ip()).or_default();
        let has_share = !is_scarce || Arc::strong_count(entry) <= SCARCE_HANDSHAKES_PER_ADDRESS;

        if has_share && let Ok(permit) = shared.handshakes.clone().try_acquire_owned() {
            tokio::spawn(serve(shared.clone(), incoming, (permit, entry.clone())));
        } else {
            shared.counters.refused.add(1);
            incoming.refuse();
        }
    }
}

/// The authenticated kind of the remote side.
enum Remote {
    Peer(NodeId, FeatureLevel),
    Client,
}

async fn serve(shared: Arc<Shared>, incoming: Incoming, permit: (OwnedSemaphorePermit, Arc<()>)) {
    let remote = incoming.remote_address();
    let accepted = timeout(shared.tuning.handshake, handshake(&shared, incoming)).await;
    drop(permit);
    match accepted {
        Ok(Ok((connection, kind, streams))) => {
            shared.counters.handshakes.add(1);
            match kind {
                // An error means that the event receiver has gone, so there is nothing left to report to.
                Remote::Peer(node, reads) => drop(run_peer(&shared, node, reads, connection, streams).await),
                Remote::Client => run_client(&shared, connection, streams).await,
            }
        }
        Ok(Err(closed)) => {
            shared.counters.handshakes_failed.add(1);
            tracing::debug!(me = %shared.me, %remote, reason = %closed.reason, "connection refused");
        }
        Err(_) => {
            shared.counters.handshakes_failed.add(1);
            tracing::debug!(me = %shared.me, %remote, "handshake took too long");
        }
    }
}

async fn handshake(
    shared: &Shared,
    incoming: Incoming,
) -> Result<(Connection, Remote, (SendStream, RecvStream)), Closed> {
    let connection = incoming.accept()?.await?;
    let kind = identify(shared, &connection).await.inspect_err(|refused| {
        shared.counters.refused.add(1);
        close(&connection, refused.code.unwrap_or(CloseCode::NotAllowed), refused);
    })?;
    if matches!(kind, Remote::Peer(..)) {
        quic::raise_peer_windows(&connection, &shared.tuning);
    }
    let streams = accept(&connection).await.inspect_err(|refused| {
        if refused.code == Some(CloseCode::BadFrame) && connection.close_reason().is_none() {
            shared.counters.bad_frames.add(1);
            close(&connection, CloseCode::BadFrame, refused);
        }
    })?;
    Ok((connection, kind, streams))
}

async fn identify(shared: &Shared, connection: &Connection) -> Result<Remote, Closed> {
    let refused = |code, reason| Err(Closed { code: Some(code), reason });
    match alpn::agreed(connection) {
        Protocol::None => refused(CloseCode::Version, alpn::no_common_version()),
        Protocol::Client => {
            if shared.clients().len() < shared.limits.clients {
                return Ok(Remote::Client);
            }
            refused(CloseCode::Full, too_many_clients(shared))
        }
        Protocol::Node(reads) => {
            if let Some(cluster) = shared.rejects_level(reads) {
                return refused(CloseCode::Version, alpn::too_old(cluster));
            }
            let Some(cert) = quic::peer_certificate(connection) else {
                return refused(CloseCode::NotAllowed, "a node must show its certificate".to_owned());
            };
            let Some(node) = node_of(&cert, shared.cluster) else {
                let reason = format!("your certificate names no node of the cluster of {}", shared.me);
                return refused(CloseCode::NotAllowed, reason);
            };
            // Only the cluster's CA issues such certificates, so an unknown node id is a node that has just joined.
            let Some(peer) = shared.admit(node) else {
                return refused(CloseCode::NotAllowed, REMOVED_REASON.to_owned());
            };
            if let Some(link) = peer.link()
                && let Some(at) = live_duplicate(shared, &link, connection).await
            {
                return refused(CloseCode::NotAllowed, format!("{node} is running at {at}, so {ID_IN_USE_REASON}"));
            }
            // A peer with a lower id should wait to be dialled, unless that has not worked: it may have moved.
            if node > shared.me || peer.link().is_none() {
                return Ok(Remote::Peer(node, reads));
            }
            refused(CloseCode::NotAllowed, format!("{node} is connected to {} already", shared.me))
        }
    }
}

/// The remote address of `link`, if it differs from that of the `new` connection and a process there is still alive. A node that restarted
/// at another address also leaves a connection behind, but that one is silent.
async fn live_duplicate(shared: &Shared, link: &Link, new: &Connection) -> Option<SocketAddr> {
    let canonical = |addr: SocketAddr| SocketAddr::new(addr.ip().to_canonical(), addr.port());
    let (old, keep_alive) = (&link.connection, shared.tuning.keep_alive);
    let at = canonical(old.remote_address());
    if at == canonical(new.remote_address()) {
        return None;
    }
    // Let datagrams in flight arrive first. After that, a live peer acknowledges at least one keep-alive.
    timeout(keep_alive / 4, old.closed()).await.err()?;
    let received = old.stats().udp_rx.datagrams;
    timeout(keep_alive + keep_alive / 4, old.closed()).await.err()?;
    (old.stats().udp_rx.datagrams > received).then_some(at)
}

fn too_many_clients(shared: &Shared) -> String {
    format!("{} has {} clients already: try another node", shared.me, shared.limits.clients)
}

async fn run_client(shared: &Shared, connection: Connection, streams: (SendStream, RecvStream)) {
    let conn = ConnId(shared.next_conn.fetch_add(1, Ordering::Relaxed));
    let remote = connection.remote_address();
    let limits = &shared.limits;
    let stall = Some(shared.tuning.client_stall);
    let link = Link::new(connection, limits.client_outbox(), stall);
    {
        let mut clients = shared.clients();
        // Other clients may have connected during this one's handshake.
        if clients.len() >= limits.clients {
            shared.counters.refused.add(1);
            link.close_now(CloseCode::Full, &too_many_clients(shared));
            return;
        }
        clients.insert(conn, ClientLink::Quic(link.clone()));
    }
    shared.counters.clients_now.add(1);
    let session = Session {
        inbox: &shared.inbox,
        counters: &shared.counters,
        source: Source::Client(conn),
        first_frame: limits.client_greeting,
        max_frame: limits.client_request,
    };
    let ended = session.run(&link, streams, Event::ClientUp { conn, remote }, Event::ClientDown { conn }).await;
    shared.clients().remove(&conn);
    shared.counters.clients_now.sub(1);
    if let Ok(closed) = ended {
        tracing::debug!(me = %shared.me, conn = conn.0, %remote, reason = %closed.reason, "client gone");
    }
}
