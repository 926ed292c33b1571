//! Incoming connections: the handshake, who is connecting, and what the other side may do.

use crate::alpn::{self, Protocol};
use crate::close::{CloseCode, Closed, close};
use crate::connection::{Link, Session, accept};
use crate::event::{ConnId, Event, Source};
use crate::identity::whose;
use crate::node::{REMOVED, Shared, TAKEN};
use crate::peer::run_peer;
use crate::quic;
use paxos::NodeId;
use primitives::FeatureLevel;
use quinn::{Connection, Incoming, RecvStream, SendStream};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout;

/// Takes connections until the endpoint closes.
pub(crate) async fn accept_forever(shared: Arc<Shared>) {
    while let Some(incoming) = shared.endpoint.accept().await {
        if let Ok(permit) = shared.handshakes.clone().try_acquire_owned() {
            tokio::spawn(welcome(shared.clone(), incoming, permit));
        } else {
            shared.counters.refused.add(1);
            incoming.refuse();
        }
    }
}

/// Who is connecting.
enum Guest {
    Peer(NodeId, FeatureLevel),
    Client,
}

async fn welcome(shared: Arc<Shared>, incoming: Incoming, permit: OwnedSemaphorePermit) {
    let remote = incoming.remote_address();
    let entered = timeout(shared.tuning.handshake, enter(&shared, incoming)).await;
    drop(permit);
    match entered {
        Ok(Ok((connection, guest, streams))) => {
            shared.counters.handshakes.add(1);
            match guest {
                // An error means that the event receiver has gone, so there is nothing left to report to.
                Guest::Peer(node, reads) => drop(run_peer(&shared, node, reads, connection, streams).await),
                Guest::Client => run_client(&shared, connection, streams).await,
            }
        }
        Ok(Err(closed)) => {
            shared.counters.handshakes_failed.add(1);
            tracing::debug!(me = %shared.me, %remote, reason = %closed.reason, "not let in");
        }
        Err(_) => {
            shared.counters.handshakes_failed.add(1);
            tracing::debug!(me = %shared.me, %remote, "handshake took too long");
        }
    }
}

async fn enter(shared: &Shared, incoming: Incoming) -> Result<(Connection, Guest, (SendStream, RecvStream)), Closed> {
    let connection = incoming.accept()?.await?;
    let guest = identify(shared, &connection).await.inspect_err(|refused| {
        shared.counters.refused.add(1);
        close(&connection, refused.code.unwrap_or(CloseCode::NotAllowed), refused);
    })?;
    if matches!(guest, Guest::Peer(..)) {
        quic::widen_for_peer(&connection, &shared.tuning);
    }
    let streams = accept(&connection).await.inspect_err(|refused| {
        if refused.code == Some(CloseCode::BadFrame) && connection.close_reason().is_none() {
            shared.counters.bad_frames.add(1);
            close(&connection, CloseCode::BadFrame, refused);
        }
    })?;
    Ok((connection, guest, streams))
}

async fn identify(shared: &Shared, connection: &Connection) -> Result<Guest, Closed> {
    let refused = |code, reason| Err(Closed { code: Some(code), reason });
    match alpn::agreed(connection) {
        Protocol::None => refused(CloseCode::Version, alpn::spoken_here()),
        Protocol::Client => {
            if shared.clients().len() < shared.limits.clients {
                return Ok(Guest::Client);
            }
            refused(CloseCode::Full, no_room(shared))
        }
        Protocol::Node(reads) => {
            if let Some(cluster) = shared.leaves_behind(reads) {
                return refused(CloseCode::Version, alpn::too_old(cluster));
            }
            let Some(cert) = quic::proven_certificate(connection) else {
                return refused(CloseCode::NotAllowed, "a node must show its certificate".to_owned());
            };
            let Some(node) = whose(&cert, shared.cluster) else {
                let reason = format!("your certificate names no node of the cluster of {}", shared.me);
                return refused(CloseCode::NotAllowed, reason);
            };
            // Only the cluster's authority makes such certificates, so whoever has one may be a node that is new here.
            let Some(peer) = shared.admit(node) else { return refused(CloseCode::NotAllowed, REMOVED.to_owned()) };
            if let Some(link) = peer.link()
                && let Some(at) = runs_elsewhere(shared, &link, connection).await
            {
                return refused(CloseCode::NotAllowed, format!("{node} is running at {at}, so {TAKEN}"));
            }
            // A peer with a lower id should wait to be dialled, unless that has not worked: it may have moved.
            if node > shared.me || peer.link().is_none() {
                return Ok(Guest::Peer(node, reads));
            }
            refused(CloseCode::NotAllowed, format!("{node} is connected to {} already", shared.me))
        }
    }
}

/// The address of `link`, if that is another one than the `new` connection's and the process there is still alive. A node that has
/// restarted at another address leaves a connection behind too, but nothing more arrives on it.
async fn runs_elsewhere(shared: &Shared, link: &Link, new: &Connection) -> Option<SocketAddr> {
    let canonical = |addr: SocketAddr| SocketAddr::new(addr.ip().to_canonical(), addr.port());
    let (old, keep_alive) = (&link.connection, shared.tuning.keep_alive);
    let at = canonical(old.remote_address());
    if at == canonical(new.remote_address()) {
        return None;
    }
    // First the datagrams that were on their way arrive. Then a live peer acknowledges at least one keep-alive.
    timeout(keep_alive / 4, old.closed()).await.err()?;
    let received = old.stats().udp_rx.datagrams;
    timeout(keep_alive + keep_alive / 4, old.closed()).await.err()?;
    (old.stats().udp_rx.datagrams > received).then_some(at)
}

fn no_room(shared: &Shared) -> String {
    format!("{} has {} clients already: try another node", shared.me, shared.limits.clients)
}

async fn run_client(shared: &Shared, connection: Connection, streams: (SendStream, RecvStream)) {
    let conn = ConnId(shared.next_conn.fetch_add(1, Ordering::Relaxed));
    let remote = connection.remote_address();
    let limits = &shared.limits;
    let stall = Some(shared.tuning.client_stall);
    let link = Link::new(connection, limits.client_queue, limits.client_frame, stall);
    {
        let mut clients = shared.clients();
        // Other clients may have connected during this one's handshake.
        if clients.len() >= limits.clients {
            shared.counters.refused.add(1);
            link.hang_up(CloseCode::Full, &no_room(shared));
            return;
        }
        clients.insert(conn, link.clone());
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
        tracing::debug!(me = %shared.me, %conn, %remote, reason = %closed.reason, "client gone");
    }
}
