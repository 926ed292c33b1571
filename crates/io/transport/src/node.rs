//! A node's endpoint: owns the socket and the connections to peers and clients, and sends frames on them.

use crate::accept::accept_loop;
use crate::address::Address;
use crate::alpn;
use crate::client_link::ClientLink;
use crate::close::CloseCode;
use crate::config::{Limits, TransportConfig, Tuning};
use crate::dual_stack::DualStack;
use crate::event::{ConnId, EventReceiver, Inbox, event_queue};
use crate::frame::PREFIX;
use crate::identity::NodeIdentity;
use crate::local_port::LocalPort;
use crate::outbox::Refused;
use crate::peer::{Peer, dial_loop};
use crate::quic;
use crate::stats::{Counters, Stats};
use bytes::Bytes;
use paxos::NodeId;
use placement::ClusterId;
use primitives::FeatureLevel;
use quinn::{Endpoint, Runtime, TokioRuntime};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::task::AbortHandle;
use tokio::time::timeout;

/// Why a transport could not be set up.
#[derive(Debug, thiserror::Error)]
pub enum TransportError {
    /// The address to listen on cannot be used.
    #[error("cannot listen on UDP {listen}: {source}{}", hint(source))]
    Bind {
        /// The address.
        listen: SocketAddr,
        /// The operating system's error.
        source: io::Error,
    },
    /// The identity or the tuning cannot be used.
    #[error("cannot set up TLS: {0}")]
    Tls(String),
    /// The peer list names a node twice, or names this node itself.
    #[error("the peers name {0} twice, or it is this node itself: name every other node once")]
    Peers(NodeId),
    /// A queue is too small for the longest frame.
    #[error("a queue of {queue} bytes cannot take a frame of {frame} bytes: raise the queue's limit")]
    Limits {
        /// The queue's limit.
        queue: usize,
        /// The longest frame.
        frame: usize,
    },
}

fn hint(error: &io::Error) -> &'static str {
    match error.kind() {
        io::ErrorKind::AddrInUse => ": another process uses this port; stop it or choose another port",
        io::ErrorKind::AddrNotAvailable => ": this machine does not have this address",
        _ => "",
    }
}

impl From<quic::TlsError> for TransportError {
    fn from(error: quic::TlsError) -> Self {
        Self::Tls(error.to_string())
    }
}

/// Why a frame to a peer was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// The peer is not connected now.
    #[error("{0} is not connected")]
    NotConnected(NodeId),
    /// The peer reads frames more slowly than they are sent.
    #[error("the queue to {0} is full")]
    QueueFull(NodeId),
    /// The frame is longer than the peer accepts.
    #[error("a frame of {len} bytes is too long: at most {max} go to a peer")]
    TooLarge {
        /// The frame's length.
        len: usize,
        /// The limit.
        max: usize,
    },
}

/// Why a frame to a client was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendClientError {
    /// The client has gone.
    #[error("{0} has ended")]
    NotConnected(ConnId),
    /// The client did not read what was sent before, and has been disconnected for that.
    #[error("{0} does not read what is sent to it; disconnected")]
    TooSlow(ConnId),
    /// The frame is longer than the client accepts.
    #[error("a frame of {len} bytes is too long: at most {max} go to a client")]
    TooLarge {
        /// The frame's length.
        len: usize,
        /// The limit.
        max: usize,
    },
}

/// What is known about a peer and the connection to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    /// The peer.
    pub node: NodeId,
    /// The peer's address, if that is known.
    pub addr: Option<Address>,
    /// Whether frames can be sent to the peer now.
    pub connected: bool,
    /// Why the last connection ended, or why the last attempt to connect failed.
    pub trouble: Option<String>,
}

impl PeerStatus {
    /// Whether the peer reports that this node was removed from the cluster. Node ids are never reused, so one report is final.
    pub fn dismisses_us(&self) -> bool {
        self.trouble.as_ref().is_some_and(|trouble| trouble.ends_with(REMOVED_REASON))
    }

    /// Whether the last handshake with the peer has failed because of either side's certificate.
    pub fn has_certificate_trouble(&self) -> bool {
        self.trouble.as_ref().is_some_and(|trouble| trouble.contains(crate::tls_alert::SAME_CLUSTER))
    }

    /// The peer's close reason, if it is connected to another process with this node's id.
    pub fn knows_twin(&self) -> Option<&str> {
        self.trouble.as_deref().filter(|trouble| !self.connected && trouble.ends_with(ID_IN_USE_REASON))
    }
}

/// Where a peer was found, whose configured address is a name or is out of date.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sighting {
    /// The peer.
    pub node: NodeId,
    /// Its address in the configuration or the roster.
    pub configured: Address,
    /// The remote address of its connection.
    pub found: SocketAddr,
}

/// A node's endpoint; clones share it. Dropping the last clone closes every connection at once.
#[derive(Clone, Debug)]
pub struct Transport {
    owner: Arc<Owner>,
}

#[derive(Debug)]
pub(crate) struct Owner {
    shared: Arc<Shared>,
    accepting: AbortHandle,
}

/// The close reason for a node that was removed from the cluster.
pub(crate) const REMOVED_REASON: &str = "you were removed from the cluster";
/// The end of the close reason for a node whose id another process uses.
pub(crate) const ID_IN_USE_REASON: &str = "this number is taken";

/// The other nodes of the cluster, and those that were removed from it.
#[derive(Debug)]
struct Peers {
    known: BTreeMap<NodeId, Arc<Peer>>,
    removed: BTreeSet<NodeId>,
}

/// The state that the tasks of one node share.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) me: NodeId,
    pub(crate) cluster: ClusterId,
    pub(crate) limits: Limits,
    pub(crate) tuning: Tuning,
    pub(crate) endpoint: Endpoint,
    pub(crate) dual_stack: DualStack,
    peers: RwLock<Peers>,
    /// This node's identity, and the settings with which it dials peers.
    identity: RwLock<(NodeIdentity, quinn::ClientConfig)>,
    pub(crate) clients: Mutex<HashMap<ConnId, ClientLink>>,
    pub(crate) next_conn: AtomicU64,
    /// The cluster's feature level, as far as this node knows.
    cluster_level: AtomicU32,
    pub(crate) handshakes: Arc<Semaphore>,
    pub(crate) inbox: Arc<Inbox>,
    pub(crate) counters: Counters,
}

impl Shared {
    /// Returns the cluster's feature level if it excludes a peer whose protocol only guarantees level `reads`.
    pub(crate) fn rejects_level(&self, reads: FeatureLevel) -> Option<FeatureLevel> {
        let cluster = FeatureLevel(self.cluster_level.load(Ordering::Relaxed));
        (reads < cluster.min(alpn::NODES[0].1)).then_some(cluster)
    }

    /// The settings for dialling a peer.
    pub(crate) fn dialling(&self) -> quinn::ClientConfig {
        self.identity.read().unwrap_or_else(PoisonError::into_inner).1.clone()
    }

    fn endpoints(&self) -> impl Iterator<Item = &Endpoint> {
        std::iter::once(&self.endpoint).chain(self.dual_stack.opened())
    }

    fn close(&self, reason: &str) {
        for endpoint in self.endpoints() {
            endpoint.close(CloseCode::Shutdown.to_wire(), reason.as_bytes());
        }
        for link in self.clients().values().filter(|link| link.quic().is_none()) {
            link.close_now(CloseCode::Shutdown, reason);
        }
    }

    async fn wait_idle(&self) {
        for endpoint in self.endpoints() {
            endpoint.wait_idle().await;
        }
    }

    /// The peer with this id, if this node knows it.
    pub(crate) fn peer(&self, node: NodeId) -> Option<Arc<Peer>> {
        self.peers.read().unwrap_or_else(PoisonError::into_inner).known.get(&node).cloned()
    }

    /// The peer with this id. A node that proves to belong to the cluster may be new; `None` if it was removed.
    pub(crate) fn admit(&self, node: NodeId) -> Option<Arc<Peer>> {
        if let Some(peer) = self.peer(node) {
            return Some(peer);
        }
        let mut peers = self.peers.write().unwrap_or_else(PoisonError::into_inner);
        if node == self.me || peers.removed.contains(&node) {
            return None;
        }
        Some(peers.known.entry(node).or_insert_with(|| Arc::new(Peer::new(None))).clone())
    }

    fn remove_peer(&self, node: NodeId) -> Option<Arc<Peer>> {
        let mut peers = self.peers.write().unwrap_or_else(PoisonError::into_inner);
        peers.removed.insert(node);
        peers.known.remove(&node)
    }

    /// All peers, in order.
    pub(crate) fn peers(&self) -> Vec<(NodeId, Arc<Peer>)> {
        let peers = self.peers.read().unwrap_or_else(PoisonError::into_inner);
        peers.known.iter().map(|(&node, peer)| (node, peer.clone())).collect()
    }

    pub(crate) fn clients(&self) -> MutexGuard<'_, HashMap<ConnId, ClientLink>> {
        self.clients.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Transport {
    /// Starts listening, and keeps dialling the peers. Call it inside a tokio runtime, whose tasks then do the work.
    pub fn bind(config: TransportConfig) -> Result<(Self, EventReceiver), TransportError> {
        let TransportConfig { identity, listen, peers: listed, limits, tuning, far } = config;
        let me = identity.node();
        let mut peers = BTreeMap::new();
        for (node, addr) in listed {
            if node == me || peers.insert(node, Arc::new(Peer::new(addr))).is_some() {
                return Err(TransportError::Peers(node));
            }
        }
        for (queue, frame) in [(limits.peer_queue, limits.peer_frame), (limits.client_queue, limits.client_frame)] {
            if queue < frame.saturating_add(PREFIX) {
                return Err(TransportError::Limits { queue, frame });
            }
        }
        let server = quic::server_config(&identity, &tuning)?;
        let dialling = quic::peer_config(&identity, &tuning)?;
        let settings = quic::node_endpoint(&identity, &tuning)?;
        let dual_stack = DualStack::new(listen, settings.clone(), far.clone());
        let cannot_bind = |source| TransportError::Bind { listen, source };
        let socket = quic::socket(listen).map_err(cannot_bind)?;
        let socket = TokioRuntime.wrap_udp_socket(socket).map_err(cannot_bind)?;
        let socket = far.map_or_else(|| socket.clone(), |far| far.node(socket.clone()));
        let endpoint = Endpoint::new_with_abstract_socket(settings, Some(server), socket, Arc::new(TokioRuntime));
        let endpoint = endpoint.map_err(cannot_bind)?;
        let (inbox, events) = event_queue(limits.events);
        let shared = Arc::new(Shared {
            me,
            cluster: identity.cluster(),
            limits,
            tuning,
            endpoint,
            dual_stack,
            peers: RwLock::new(Peers { known: peers, removed: BTreeSet::new() }),
            identity: RwLock::new((identity, dialling)),
            clients: Mutex::default(),
            next_conn: AtomicU64::new(1),
            cluster_level: AtomicU32::new(FeatureLevel::FIRST.0),
            handshakes: Arc::new(Semaphore::new(limits.handshakes)),
            inbox,
            counters: Counters::default(),
        });
        let accepting = tokio::spawn(accept_loop(shared.clone())).abort_handle();
        for (node, peer) in shared.peers() {
            peer.keep_dialling(dial_loop(shared.clone(), node));
        }
        Ok((Self { owner: Arc::new(Owner { shared, accepting }) }, events))
    }

    /// This node's id.
    pub fn me(&self) -> NodeId {
        self.shared().me
    }

    /// The address this node listens on, with the port that was picked if 0 was asked for.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.shared().endpoint.local_addr()
    }

    /// The way to this node for a client in its process. Call it inside the node's runtime.
    pub fn local_port(&self) -> LocalPort {
        LocalPort { owner: Arc::downgrade(&self.owner), runtime: tokio::runtime::Handle::current() }
    }

    /// Notes that the cluster has gone on to this feature level. From now on no node may connect with a protocol of an
    /// earlier level. (A program that speaks the newest protocol learns of the level, and stops by itself.)
    pub fn note_cluster_level(&self, level: FeatureLevel) {
        self.shared().cluster_level.store(level.0, Ordering::Relaxed);
    }

    /// Replaces this node's identity, and the authorities that it trusts.
    ///
    /// With a new key, the peers are dialled again, so that they see it. If an authority is no longer trusted, all connections end, because
    /// any of them may rest on that authority.
    pub fn set_identity(&self, identity: &NodeIdentity) -> Result<(), TransportError> {
        let shared = self.shared();
        let server = quic::server_config(identity, &shared.tuning)?;
        let next = (identity.clone(), quic::peer_config(identity, &shared.tuning)?);
        shared.endpoint.set_server_config(Some(server));
        let (before, _) =
            std::mem::replace(&mut *shared.identity.write().unwrap_or_else(PoisonError::into_inner), next);
        let is_dropped = before.authority().certs().iter().any(|cert| !identity.authority().certs().contains(cert));
        let reason = "the cluster's authority was rotated: connect again";
        if is_dropped || before.key_id() != identity.key_id() {
            for link in shared.peers().into_iter().filter_map(|(_, peer)| peer.link()) {
                link.close_gracefully(CloseCode::Replaced, reason);
            }
        }
        for link in shared.clients().values().filter(|_| is_dropped) {
            link.close_gracefully(CloseCode::Requested, reason);
        }
        Ok(())
    }

    /// Adds `node` as a peer, or updates its address, and starts dialling it. Must be called inside a tokio runtime.
    pub fn add_peer(&self, node: NodeId, addr: Address) {
        let shared = &self.owner.shared;
        if let Some(peer) = shared.admit(node) {
            peer.set_address(addr);
            peer.keep_dialling(dial_loop(shared.clone(), node));
        }
    }

    /// Closes the connection to a node that was removed from the cluster, and refuses it from now on.
    pub fn remove_peer(&self, node: NodeId) {
        if let Some(link) = self.shared().remove_peer(node).and_then(|peer| peer.link()) {
            link.close_gracefully(CloseCode::NotAllowed, REMOVED_REASON);
        }
    }

    /// Ends the connection to `node`, after what is queued, because it is not accepted as a peer.
    pub fn refuse_peer(&self, node: NodeId, reason: &str) {
        if let Some(peer) = self.shared().peer(node) {
            peer.refuse(reason);
        }
    }

    /// Queues a frame to a peer, or drops it and returns why. Never waits. A queued frame may still be lost if the
    /// connection ends.
    pub fn send(&self, to: NodeId, frame: Bytes) -> Result<(), SendError> {
        let shared = self.shared();
        let len = frame.len();
        let result = match shared.peer(to).and_then(|peer| peer.link()) {
            Some(link) => link.send(frame),
            None => Err(Refused::Closed),
        };
        self.count_send(to, len, result)
    }

    /// Sends a large frame to a peer alongside all others, so that nothing waits behind it, or drops it and returns
    /// why.
    pub fn send_bulk(&self, to: NodeId, frame: Bytes) -> Result<(), SendError> {
        let shared = self.shared();
        let len = frame.len();
        let result = match shared.peer(to).and_then(|peer| peer.link()) {
            _ if len > shared.limits.peer_frame => Err(Refused::TooLarge),
            Some(link) => link.send_bulk(frame),
            None => Err(Refused::Closed),
        };
        self.count_send(to, len, result)
    }

    fn count_send(&self, to: NodeId, len: usize, result: Result<(), Refused>) -> Result<(), SendError> {
        let shared = self.shared();
        match result {
            Ok(()) => {
                self.count_sent(len);
                Ok(())
            }
            Err(Refused::Closed) => {
                shared.counters.frames_not_connected.add(1);
                Err(SendError::NotConnected(to))
            }
            Err(Refused::Full) => {
                shared.counters.frames_queue_full.add(1);
                Err(SendError::QueueFull(to))
            }
            Err(Refused::TooLarge) => Err(SendError::TooLarge { len, max: shared.limits.peer_frame }),
        }
    }

    /// Queues a frame to a client. Never waits; a client whose queue is full is disconnected.
    pub fn send_client(&self, conn: ConnId, frame: Bytes) -> Result<(), SendClientError> {
        let shared = self.shared();
        let len = frame.len();
        let Some(link) = shared.clients().get(&conn).cloned() else { return Err(SendClientError::NotConnected(conn)) };
        match link.send(frame) {
            Ok(()) => {
                self.count_sent(len);
                Ok(())
            }
            Err(Refused::Closed) => Err(SendClientError::NotConnected(conn)),
            Err(Refused::Full) => {
                shared.counters.clients_too_slow.add(1);
                let reason =
                    format!("{} bytes are waiting for you, and you are not reading them", shared.limits.client_queue);
                link.close_now(CloseCode::TooSlow, &reason);
                Err(SendClientError::TooSlow(conn))
            }
            Err(Refused::TooLarge) => Err(SendClientError::TooLarge { len, max: shared.limits.client_frame }),
        }
    }

    /// How much of [`Limits::client_queue`] the frames to a client take now.
    pub fn client_backlog(&self, conn: ConnId) -> usize {
        self.shared().clients().get(&conn).map_or(0, ClientLink::backlog)
    }

    /// Ends a client's connection: what is queued is sent first, and then the client is told the reason. Frames from it
    /// are no longer delivered; [`Event::ClientDown`](crate::Event::ClientDown) follows. If the client has already
    /// gone, nothing happens.
    pub fn close_client(&self, conn: ConnId, reason: &str) {
        if let Some(link) = self.shared().clients().get(&conn) {
            link.close_gracefully(CloseCode::Requested, reason);
        }
    }

    /// Like [`Transport::close_client`], but drops what has yet to be sent.
    pub fn abort_client(&self, conn: ConnId, reason: &str) {
        if let Some(link) = self.shared().clients().get(&conn) {
            link.close_now(CloseCode::Requested, reason);
        }
    }

    /// The QUIC clients for which frames wait, each with their size.
    pub fn unsent_bytes(&self) -> Vec<(ConnId, usize)> {
        let unsent = |(conn, link): (&ConnId, &ClientLink)| {
            let ClientLink::Quic(link) = link else { return None };
            Some((*conn, link.unsent_bytes())).filter(|(_, bytes)| *bytes > 0)
        };
        self.shared().clients().iter().filter_map(unsent).collect()
    }

    /// What is known about every peer.
    pub fn peers(&self) -> Vec<PeerStatus> {
        self.shared().peers().into_iter().map(|(node, peer)| peer.status(node)).collect()
    }

    /// The sightings of the connected peers.
    pub fn sightings(&self) -> Vec<Sighting> {
        self.shared().peers().into_iter().filter_map(|(node, peer)| peer.sighting(node)).collect()
    }

    /// Dials a peer also where an earlier process has found it, unless its configured address has changed since.
    pub fn recall(&self, sighting: &Sighting) {
        if let Some(peer) = self.shared().peer(sighting.node) {
            peer.recall(sighting);
        }
    }

    /// The counters' current values.
    pub fn stats(&self) -> Stats {
        self.shared().counters.snapshot()
    }

    /// Sends what is queued, closes every connection with a reason, and waits for that, at most twice `grace`. Then the
    /// event queue ends.
    pub async fn shutdown(self, reason: &str, grace: Duration) {
        let shared = self.shared();
        shared.endpoint.set_server_config(None);
        self.owner.accepting.abort();
        for (_, peer) in shared.peers() {
            peer.stop_dialling();
            if let Some(link) = peer.link() {
                link.close_gracefully(CloseCode::Shutdown, reason);
            }
        }
        for link in shared.clients().values() {
            link.close_gracefully(CloseCode::Shutdown, reason);
        }
        if timeout(grace, shared.wait_idle()).await.is_err() {
            shared.close(reason);
            // The other side may be gone; then it learns of the end by its own time-out.
            let _ = timeout(grace, shared.wait_idle()).await;
        }
        shared.inbox.close();
    }

    fn count_sent(&self, len: usize) {
        let counters = &self.shared().counters;
        counters.frames_out.add(1);
        counters.bytes_out.add(len);
    }

    fn shared(&self) -> &Shared {
        &self.owner.shared
    }
}

impl Owner {
    /// The node's state, unless it has begun to shut down.
    pub(crate) fn accepting(&self) -> Option<Arc<Shared>> {
        (!self.accepting.is_finished()).then(|| self.shared.clone())
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        self.accepting.abort();
        for (_, peer) in self.shared.peers() {
            peer.stop_dialling();
        }
        self.shared.close("this node is stopping");
        self.shared.inbox.close();
    }
}
