//! Maintains one connection to each peer, redialling with back-off.
//!
//! Of two nodes the one with the higher id dials. If that does not work for a while, perhaps because the other node has
//! moved to another address, the other node dials too. Its certificate proves its identity wherever it calls from, and
//! from then on the address it calls from is where it is looked for.
//!
//! Invariants: there is one connection per pair of nodes. A new connection from a peer ends the old one, and its
//! `PeerUp` comes after the old one's `PeerDown`. A connection from another address is refused while the old one is alive.

use crate::address::Address;
use crate::alpn::{self, Protocol};
use crate::close::{CloseCode, Closed, close};
use crate::connection::{Link, MAX_BULK_STREAMS, Session, open};
use crate::dial::connect;
use crate::event::{Event, ReceiverDropped, Source};
use crate::identity::key_id;
use crate::node::{PeerStatus, Shared, Sighting};
use crate::quic;
use paxos::NodeId;
use primitives::FeatureLevel;
use quinn::{RecvStream, SendStream};
use std::future::Future;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep, timeout};

/// One other node of the cluster.
#[derive(Debug)]
pub(crate) struct Peer {
    state: Mutex<PeerState>,
    /// Held by the connection that is up, from before its `PeerUp` to after its `PeerDown`.
    active: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
struct PeerState {
    /// The address from the configuration or the roster.
    addr: Option<Address>,
    /// The task that dials the peer.
    dialling: Option<AbortHandle>,
    link: Option<Arc<Link>>,
    trouble: Option<String>,
    /// The address of the peer's last connection, if that differs from the configured one.
    seen_at: Option<SocketAddr>,
    /// When one of the two nodes last refused the other.
    refused_at: Option<Instant>,
}

impl PeerState {
    /// Where the peer was last seen, unless that was the socket from which it dials [the other family](crate::dual_stack): nothing
    /// listens there.
    fn moved_to(&self) -> Option<SocketAddr> {
        self.seen_at.filter(|seen| match &self.addr {
            Some(Address::Number(told)) => {
                told != seen && (told.is_ipv6() == seen.is_ipv6() || told.port() == seen.port())
            }
            Some(Address::Name(..)) | None => true,
        })
    }
}

impl Peer {
    pub(crate) fn new(addr: Option<Address>) -> Self {
        Self { state: Mutex::new(PeerState { addr, ..PeerState::default() }), active: tokio::sync::Mutex::new(()) }
    }

    /// Sets the peer's configured address.
    pub(crate) fn set_address(&self, addr: Address) {
        self.state().addr = Some(addr);
    }

    /// Spawns the task that dials the peer, unless there is one.
    pub(crate) fn keep_dialling(&self, dialling: impl Future<Output = ()> + Send + 'static) {
        self.state().dialling.get_or_insert_with(|| tokio::spawn(dialling).abort_handle());
    }

    /// Closes the connection after what is queued, because the layer above does not accept the peer.
    pub(crate) fn refuse(&self, reason: &str) {
        let mut state = self.state();
        state.refused_at = Some(Instant::now());
        if let Some(link) = &state.link {
            link.close_gracefully(CloseCode::Refused, reason);
        }
    }

    /// Aborts the dialling task, and with it the connection that it made.
    pub(crate) fn stop_dialling(&self) {
        if let Some(dialling) = &self.state().dialling {
            dialling.abort();
        }
    }

    pub(crate) fn link(&self) -> Option<Arc<Link>> {
        self.state().link.clone()
    }

    pub(crate) fn status(&self, node: NodeId) -> PeerStatus {
        let state = self.state();
        PeerStatus {
            node,
            addr: state.moved_to().map(Address::Number).or_else(|| state.addr.clone()),
            connected: state.link.is_some(),
            trouble: state.trouble.clone(),
        }
    }

    pub(crate) fn sighting(&self, node: NodeId) -> Option<Sighting> {
        let state = self.state();
        let found = state.moved_to().filter(|_| state.link.is_some())?;
        Some(Sighting { node, configured: state.addr.clone()?, found })
    }

    pub(crate) fn recall(&self, sighting: &Sighting) {
        let mut state = self.state();
        if state.addr.as_ref() == Some(&sighting.configured) {
            state.seen_at.get_or_insert(sighting.found);
        }
    }

    fn addresses(&self) -> Vec<Address> {
        let state = self.state();
        state.moved_to().map(Address::Number).into_iter().chain(state.addr.clone()).collect()
    }

    /// Remembers what went wrong, and returns whether that differs from the last problem.
    pub(crate) fn record_error(&self, trouble: String) -> bool {
        let mut state = self.state();
        let changed = state.trouble.as_ref() != Some(&trouble);
        state.trouble = Some(trouble);
        changed
    }

    fn state(&self) -> MutexGuard<'_, PeerState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Moves frames to and from a peer that has proven its identity, until the connection ends.
pub(crate) async fn run_peer(
    shared: &Shared,
    node: NodeId,
    reads: FeatureLevel,
    connection: quinn::Connection,
    streams: (SendStream, RecvStream),
) -> Result<(), ReceiverDropped> {
    // The node may have been removed during the handshake.
    let Some(peer) = shared.peer(node) else { return Ok(()) };
    let Some(key) = quic::peer_certificate(&connection).map(|cert| key_id(&cert)) else { return Ok(()) };
    let limits = &shared.limits;
    if let Some(old) = peer.state().link.take() {
        old.close_now(CloseCode::Replaced, "the same peer has connected again");
    }
    let remote = connection.remote_address();
    let remote = SocketAddr::new(remote.ip().to_canonical(), remote.port());
    let active = peer.active.lock().await;
    // Only peers may open further streams, for large frames.
    connection.set_max_concurrent_uni_streams(MAX_BULK_STREAMS.into());
    let link = Link::new(connection, limits.peer_outbox(), None);
    {
        let mut state = peer.state();
        state.link = Some(link.clone());
        state.trouble = None;
        state.seen_at = Some(remote).filter(|remote| state.addr != Some(Address::Number(*remote)));
    }
    shared.counters.peers_now.add(1);
    tracing::info!(me = %shared.me, peer = %node, %remote, "peer up");
    let session = Session {
        inbox: &shared.inbox,
        counters: &shared.counters,
        source: Source::Peer(node),
        first_frame: limits.peer_frame,
        max_frame: limits.peer_frame.max(limits.oversized_frame),
    };
    let ended = session.run(&link, streams, Event::PeerUp(node, key, reads), Event::PeerDown(node)).await;
    shared.counters.peers_now.sub(1);
    {
        let mut state = peer.state();
        if state.link.as_ref().is_some_and(|current| Arc::ptr_eq(current, &link)) {
            state.link = None;
        }
        state.trouble = ended.as_ref().err().map(|ReceiverDropped| "this node is stopping".to_owned());
        if let Ok(closed) = &ended {
            state.trouble = Some(closed.reason.clone());
            if closed.code == Some(CloseCode::Refused) {
                state.refused_at = Some(Instant::now());
            }
            tracing::info!(me = %shared.me, peer = %node, reason = %closed.reason, "peer down");
        }
    }
    drop(active);
    ended.map(|_| ())
}

/// How long to wait for a peer that should dial this node.
const DIAL_BACK_DELAY: Duration = Duration::from_secs(3);

/// The back-off after a refusal. It is long, because only an operator can fix the cause and both sides log every attempt.
const REFUSAL_BACKOFF: Duration = Duration::from_secs(5);

/// Waits until there is no connection to the peer and it is this node's turn to dial.
async fn wait_to_dial(shared: &Shared, node: NodeId, peer: &Peer) {
    const POLL_INTERVAL: Duration = Duration::from_millis(200);
    let mut disconnected_since = Instant::now();
    loop {
        if let Some(link) = peer.link() {
            link.connection.closed().await;
            disconnected_since = Instant::now();
        } else if peer.state().refused_at.is_some_and(|at| at.elapsed() < REFUSAL_BACKOFF) {
            disconnected_since = Instant::now();
        } else if node < shared.me || disconnected_since.elapsed() >= DIAL_BACK_DELAY {
            return;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Dials a peer, and dials it again whenever the connection ends, until the node is removed.
pub(crate) async fn dial_loop(shared: Arc<Shared>, node: NodeId) {
    let tuning = &shared.tuning;
    let mut pause = tuning.redial_first;
    loop {
        let Some(peer) = shared.peer(node) else { return };
        wait_to_dial(&shared, node, &peer).await;
        match dial(&shared, node, &peer, &shared.dialling()).await {
            Ok((reads, connection, streams)) => {
                shared.counters.handshakes.add(1);
                let since = Instant::now();
                if run_peer(&shared, node, reads, connection, streams).await == Err(ReceiverDropped) {
                    return;
                }
                if since.elapsed() > tuning.redial_most {
                    pause = tuning.redial_first;
                }
            }
            Err(closed) => failed(&shared, node, &peer, &closed.reason),
        }
        sleep(jittered(pause)).await;
        pause = (pause * 2).min(tuning.redial_most);
    }
}

async fn dial(
    shared: &Shared,
    node: NodeId,
    peer: &Peer,
    config: &quinn::ClientConfig,
) -> Result<(FeatureLevel, quinn::Connection, (SendStream, RecvStream)), Closed> {
    let connection = connect(shared, node, &peer.addresses(), config).await?;
    // If the other node speaks none of this node's protocols for nodes, it says so on the stream.
    let reads = if let Protocol::Node(reads) = alpn::agreed(&connection) { reads } else { FeatureLevel::FIRST };
    if let Some(cluster) = shared.rejects_level(reads) {
        close(&connection, CloseCode::Version, &alpn::too_old(cluster));
        let needs = cluster.first_version();
        let reason =
            format!("{node} does not read the cluster's feature level {cluster}: it needs icefarm {needs} or later");
        return Err(Closed { code: Some(CloseCode::Version), reason });
    }
    let limit = shared.tuning.handshake;
    let opened = timeout(limit, open(&connection)).await;
    let streams = opened.map_err(|_| Closed::because(format!("no answer within {limit:?}")))??;
    Ok((reads, connection, streams))
}

/// Logs the first failure of each kind at info level; a node that stays down must not add a line every second.
fn failed(shared: &Shared, node: NodeId, peer: &Peer, reason: &str) {
    shared.counters.handshakes_failed.add(1);
    let addr = peer.state().addr.as_ref().map(ToString::to_string);
    if peer.record_error(reason.to_owned()) {
        tracing::info!(me = %shared.me, peer = %node, addr, reason, "cannot connect; trying again");
    } else {
        tracing::debug!(me = %shared.me, peer = %node, addr, reason, "cannot connect; trying again");
    }
}

/// A random time between half of `pause` and all of it, so that nodes that failed together do not return in step.
fn jittered(pause: Duration) -> Duration {
    // If there is no randomness, the full pause is used.
    let share = getrandom::u32().unwrap_or(u32::MAX);
    pause / 2 + (pause / 2).mul_f64(f64::from(share) / f64::from(u32::MAX))
}
