//! The client endpoint: connects to nodes, and sends and receives frames.

use crate::alpn::{self, Protocol};
use crate::cert_names::{node_name, node_named};
use crate::client_link::{ClientLink, ClientReader};
use crate::close::{CloseCode, Closed};
use crate::config::{Limits, Tuning};
use crate::connection::{FrameReader, Link, open};
use crate::frame::Decoder;
use crate::happy_eyeballs::race;
use crate::identity::ClusterCert;
use crate::local_link::LocalReader;
use crate::local_port::LocalPort;
use crate::node::TransportError;
use crate::outbox::{Outbox, Refused};
use crate::quic;
use crate::tick_timeout::tick_timeout;
use crate::tls_alert;
use crate::wan_socket::WanSite;
use bytes::Bytes;
use paxos::NodeId;
use placement::ClusterId;
use quinn::{ConnectionError, Endpoint, Runtime, TokioRuntime};
use std::collections::VecDeque;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long to wait for the `CONNECTION_CLOSE` frame to be sent. It leaves at once unless this machine is overloaded.
const CLOSE_FLUSH_TIMEOUT: Duration = Duration::from_millis(10);
/// How often to check whether it has been sent.
const CLOSE_POLL_INTERVAL: Duration = Duration::from_millis(1);

/// Settings of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClientTuning {
    /// A connection attempt that takes longer is given up. Time in which this process stalls does not count.
    pub connect: Duration,
    /// The most bytes that may wait to be sent.
    pub queue: usize,
    /// The most bytes in a frame from the node.
    pub frame: usize,
    /// The most bytes in a frame to the node.
    pub request: usize,
    /// How the network is used; the settings for peers do not matter here.
    pub tuning: Tuning,
}

impl Default for ClientTuning {
    fn default() -> Self {
        let Limits { client_frame, client_request, client_queue, .. } = Limits::default();
        Self {
            connect: Duration::from_secs(3),
            queue: client_queue,
            frame: client_frame,
            request: client_request,
            tuning: Tuning::default(),
        }
    }
}

/// Why a client could not connect.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConnectError {
    /// The node did not answer.
    #[error("{node} at {addr} did not answer within {after:?}: is it running, and is the address right?")]
    Timeout {
        /// The node that was called.
        node: NodeId,
        /// The address that was called.
        addr: SocketAddr,
        /// How long the client waited.
        after: Duration,
    },
    /// Something other than the expected node answered at this address.
    #[error(
        "the server at {addr} is not {node} of cluster {cluster} ({detail}): is this the profile of another cluster?"
    )]
    NotTheNode {
        /// The node that was called.
        node: NodeId,
        /// The cluster that the node should belong to.
        cluster: ClusterId,
        /// The address that was called.
        addr: SocketAddr,
        /// TLS's explanation.
        detail: String,
    },
    /// The two sides speak different versions.
    #[error("no common version with {node} at {addr}: this client offers {offered}; {said}")]
    Version {
        /// The node that was called.
        node: NodeId,
        /// The address that was called.
        addr: SocketAddr,
        /// What this side speaks.
        offered: String,
        /// What the node speaks, if it said.
        said: String,
    },
    /// The node refused the connection, or the connection broke at once.
    #[error("{node} at {addr} refused: {closed}")]
    Refused {
        /// The node that was called.
        node: NodeId,
        /// The address that was called.
        addr: SocketAddr,
        /// Why the connection ended.
        closed: Closed,
    },
}

impl ConnectError {
    /// The other node of the same cluster that has answered, and its address. This is a hint, which a connection to that node verifies.
    #[doc(hidden)]
    pub fn other_node(&self) -> Option<(NodeId, SocketAddr)> {
        let Self::NotTheNode { node, cluster, addr, detail } = self else { return None };
        // QUIC passes on only the text of a TLS error, in which rustls quotes the names of the certificate.
        let mut named = detail.split('"').filter_map(|name| node_named(name, *cluster));
        named.find(|other| other != node).map(|other| (other, *addr))
    }
}

/// A socket from which a client connects to any number of nodes.
#[derive(Clone, Debug)]
pub struct ClientEndpoint {
    endpoint: Endpoint,
    /// Clones share it, so that all follow [`ClientEndpoint::trust`].
    config: Arc<RwLock<quinn::ClientConfig>>,
    cluster: ClusterId,
    settings: ClientTuning,
    offered: String,
    local_port: Option<LocalPort>,
}

impl ClientEndpoint {
    /// Creates an endpoint for the nodes of the cluster that this authority belongs to. Call it inside a tokio runtime,
    /// whose tasks then do the work.
    pub fn new(authority: &ClusterCert) -> Result<Self, TransportError> {
        Self::with_tuning(authority, ClientTuning::default())
    }

    /// Like [`ClientEndpoint::new`], with other settings.
    pub fn with_tuning(authority: &ClusterCert, settings: ClientTuning) -> Result<Self, TransportError> {
        Self::offering(authority, settings, None, &[alpn::CLIENT, alpn::ANY])
    }

    /// Like [`ClientEndpoint::with_tuning`], at a site of an emulated WAN.
    pub fn with_wan_emulation(
        authority: &ClusterCert,
        settings: ClientTuning,
        site: WanSite,
    ) -> Result<Self, TransportError> {
        Self::offering(authority, settings, Some(site), &[alpn::CLIENT, alpn::ANY])
    }

    fn offering(
        authority: &ClusterCert,
        settings: ClientTuning,
        site: Option<WanSite>,
        offer: &[&str],
    ) -> Result<Self, TransportError> {
        // This uses IPv4 and IPv6 where the machine has both.
        let any = SocketAddr::from((Ipv6Addr::UNSPECIFIED, 0));
        let any_v4 = SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0));
        let socket = quic::socket(any)
            .or_else(|_| quic::socket(any_v4))
            .map_err(|source| TransportError::Bind { listen: any_v4, source })?;
        let cannot_bind = |source| TransportError::Bind { listen: any_v4, source };
        let socket = TokioRuntime.wrap_udp_socket(socket).map_err(cannot_bind)?;
        let socket = site.map_or_else(|| socket.clone(), |site| site.client(socket.clone()));
        let config = Arc::new(RwLock::new(quic::client_config(authority, &settings.tuning, offer)?));
        let endpoint = Endpoint::new_with_abstract_socket(
            quic::client_endpoint(&settings.tuning)?,
            None,
            socket,
            Arc::new(TokioRuntime),
        );
        let endpoint = endpoint.map_err(cannot_bind)?;
        Ok(Self {
            endpoint,
            config,
            cluster: authority.cluster(),
            settings,
            offered: offer[0].to_owned(),
            local_port: None,
        })
    }

    /// Makes [`ClientEndpoint::connect_any`] reach the node behind `local_port` without the network.
    #[must_use]
    pub fn with_local_port(self, local_port: Option<LocalPort>) -> Self {
        Self { local_port, ..self }
    }

    /// Trusts these authorities, and no others, for later connections.
    pub fn trust(&self, authority: &ClusterCert) -> Result<(), TransportError> {
        let config = quic::client_config(authority, &self.settings.tuning, &[alpn::CLIENT, alpn::ANY])?;
        *self.config.write().unwrap_or_else(PoisonError::into_inner) = config;
        Ok(())
    }

    /// Connects to a node and verifies that it is the right one. The client has not yet proven anything about itself.
    pub async fn connect(&self, addr: SocketAddr, node: NodeId) -> Result<ClientConnection, ConnectError> {
        let after = self.settings.connect;
        tick_timeout(after, self.try_connect(addr, node)).await.ok_or(ConnectError::Timeout { node, addr, after })?
    }

    /// Connects to a node at whichever of its addresses answers first (RFC 8305). If none does, returns the error of each, in order.
    pub async fn connect_any(&self, addrs: &[SocketAddr], node: NodeId) -> Result<ClientConnection, Vec<ConnectError>> {
        if let Some(connection) = self.connect_locally(node) {
            return Ok(connection);
        }
        race(addrs.iter().map(|addr| self.connect(*addr, node)).collect()).await
    }

    async fn try_connect(&self, addr: SocketAddr, node: NodeId) -> Result<ClientConnection, ConnectError> {
        let name = node_name(self.cluster, node);
        let refused = |closed: Closed| ConnectError::Refused { node, addr, closed };
        let connecting = self
            .endpoint
            .connect_with(self.config.read().unwrap_or_else(PoisonError::into_inner).clone(), addr, &name)
            .map_err(|error| refused(Closed::because(error.to_string())))?;
        let connection = connecting.await.map_err(|error| self.explain(error, addr, node))?;
        if alpn::agreed(&connection) != Protocol::Client {
            let said = Closed::from(connection.closed().await).reason;
            return Err(ConnectError::Version { node, addr, offered: self.offered.clone(), said });
        }
        let (send, receive) = open(&connection).await.map_err(refused)?;
        let ClientTuning { queue, frame, request, .. } = self.settings;
        let link = Link::new(connection.clone(), Outbox::new(queue, request), None);
        // The writer ends with the connection, or when the last sender is gone.
        tokio::spawn(link.clone().write(send));
        let reader = ClientReader::Quic(connection, FrameReader::new(receive, frame, frame));
        Ok(ClientConnection::new(ClientLink::Quic(link), reader, request))
    }

    fn connect_locally(&self, node: NodeId) -> Option<ClientConnection> {
        let ClientTuning { queue, frame, request, .. } = self.settings;
        let link = self.local_port.as_ref()?.connect(node, Outbox::new(queue, request))?;
        let reader = ClientReader::Local(LocalReader::new(link.clone(), Decoder::new(frame, frame)));
        Some(ClientConnection::new(ClientLink::Local(link), reader, request))
    }

    fn explain(&self, error: ConnectionError, addr: SocketAddr, node: NodeId) -> ConnectError {
        let closed = Closed::from(&error);
        match error {
            ConnectionError::TransportError(failed) if tls_alert::is_certificate(failed.code) => {
                ConnectError::NotTheNode { node, cluster: self.cluster, addr, detail: failed.reason }
            }
            ConnectionError::TransportError(failed) if tls_alert::is_no_protocol(failed.code) => {
                self.mismatch(addr, node)
            }
            ConnectionError::ConnectionClosed(close) if tls_alert::is_no_protocol(close.error_code) => {
                self.mismatch(addr, node)
            }
            _ => ConnectError::Refused { node, addr, closed },
        }
    }

    fn mismatch(&self, addr: SocketAddr, node: NodeId) -> ConnectError {
        let said = "the node speaks none of it; use a build of the same version on both sides".to_owned();
        ConnectError::Version { node, addr, offered: self.offered.clone(), said }
    }
}

/// A client's connection to one node.
#[derive(Debug)]
pub struct ClientConnection {
    sender: ClientSender,
    receiver: ClientReceiver,
}

impl ClientConnection {
    fn new(link: ClientLink, reader: ClientReader, max_frame: usize) -> Self {
        Self {
            sender: ClientSender { guard: Arc::new(CloseOnDrop { link }), max_frame },
            receiver: ClientReceiver { reader, frames: VecDeque::new(), fresh: Vec::new(), closed: None },
        }
    }

    /// See [`ClientSender::send`].
    pub fn send(&self, frame: Bytes) -> Result<(), ClientSendError> {
        self.sender.send(frame)
    }

    /// See [`ClientReceiver::recv`].
    pub async fn recv(&mut self) -> Result<Bytes, Closed> {
        self.receiver.recv().await
    }

    /// Splits the connection into its two directions, for two tasks.
    pub fn split(self) -> (ClientSender, ClientReceiver) {
        (self.sender, self.receiver)
    }
}

/// Why a client's frame was not taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClientSendError {
    /// Too much is already waiting to be sent: wait for answers before sending more.
    #[error("the queue to the node is full")]
    QueueFull,
    /// The connection has ended; the receiver can say why.
    #[error("the connection to the node has ended")]
    Closed,
    /// The frame is longer than the node accepts.
    #[error("a frame of {len} bytes is too long: a node takes at most {max}")]
    TooLarge {
        /// The frame's length.
        len: usize,
        /// The limit.
        max: usize,
    },
}

/// The sending half; clones share the connection. When the last clone is dropped, what is queued is still sent, and
/// then the connection closes.
#[derive(Clone, Debug)]
pub struct ClientSender {
    guard: Arc<CloseOnDrop>,
    max_frame: usize,
}

impl ClientSender {
    /// QUIC's estimate of the round-trip time.
    pub fn round_trip(&self) -> Duration {
        self.guard.link.quic().map_or(Duration::ZERO, quinn::Connection::rtt)
    }

    /// Queues a frame. Never waits.
    pub fn send(&self, frame: Bytes) -> Result<(), ClientSendError> {
        let len = frame.len();
        self.guard.link.send(frame).map_err(|refused| match refused {
            Refused::Full => ClientSendError::QueueFull,
            Refused::Closed => ClientSendError::Closed,
            Refused::TooLarge => ClientSendError::TooLarge { len, max: self.max_frame },
        })
    }

    /// Sends what is queued, then closes the connection and tells the node the reason.
    pub fn close(&self, reason: &str) {
        self.guard.link.close_gracefully(CloseCode::Requested, reason);
    }

    /// Closes the connection at once, and returns when the reason has been sent to the node. Anything the node has not
    /// yet acknowledged may be lost, so this suits clients that no longer wait for answers.
    pub async fn close_now(&self, reason: &str) {
        let Some(connection) = self.guard.link.quic() else { return self.close(reason) };
        if connection.close_reason().is_some() {
            return;
        }
        self.guard.link.close_now(CloseCode::Requested, reason);
        // The next datagram is the `CONNECTION_CLOSE`, because nothing else is sent any more. The connection's own task sends it
        // without notifying anyone; if that task runs on another thread, it may already have done so.
        let sent = || connection.stats().udp_tx.datagrams;
        let (before, begin) = (sent(), Instant::now());
        while sent() == before && begin.elapsed() < CLOSE_FLUSH_TIMEOUT {
            sleep(CLOSE_POLL_INTERVAL).await;
        }
    }
}

/// Shared by all clones of a sender; dropped with the last one.
#[derive(Debug)]
struct CloseOnDrop {
    link: ClientLink,
}

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.link.close_gracefully(CloseCode::Requested, "the client has finished");
    }
}

/// The receiving half.
#[derive(Debug)]
pub struct ClientReceiver {
    reader: ClientReader,
    frames: VecDeque<Bytes>,
    fresh: Vec<Bytes>,
    closed: Option<Closed>,
}

impl ClientReceiver {
    /// Waits for the next frame, or returns why there are no more. Dropping the future loses nothing. A frame may share
    /// its memory with neighbouring frames, so copy what is kept for long.
    pub async fn recv(&mut self) -> Result<Bytes, Closed> {
        loop {
            if let Some(frame) = self.frames.pop_front() {
                return Ok(frame);
            }
            self.fill().await?;
        }
    }

    /// Waits for frames, appends all that have arrived to `frames` and returns how many (at least one), or why there
    /// are no more. Dropping the future loses nothing.
    pub async fn recv_many(&mut self, frames: &mut Vec<Bytes>) -> Result<usize, Closed> {
        while self.frames.is_empty() {
            self.fill().await?;
        }
        let count = self.frames.len();
        frames.extend(self.frames.drain(..));
        Ok(count)
    }

    async fn fill(&mut self) -> Result<(), Closed> {
        if let Some(closed) = &self.closed {
            return Err(closed.clone());
        }
        let end = self.reader.read(&mut self.fresh).await;
        self.frames.extend(self.fresh.drain(..));
        let Err(closed) = end else { return Ok(()) };
        self.closed = Some(closed.clone());
        // Frames that arrived before the end are still delivered.
        if self.frames.is_empty() { Err(closed) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ClusterCa, Transport, TransportConfig};

    async fn connect_offering(offer: &[&str]) -> ConnectError {
        let node = NodeId(1);
        let ca = ClusterCa::create(ClusterId(7)).unwrap();
        let listen = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let config = TransportConfig::new(ca.issue_node(node).unwrap(), listen, Vec::new());
        let (transport, mut events) = Transport::bind(config).unwrap();
        let endpoint = ClientEndpoint::offering(ca.cert(), ClientTuning::default(), None, offer).unwrap();
        let error = endpoint.connect(transport.local_addr().unwrap(), node).await.unwrap_err();
        assert_eq!(events.try_recv(), None);
        error
    }

    #[tokio::test]
    async fn a_client_of_another_version_hears_both_versions() {
        let text = connect_offering(&["icefarm-client/2", alpn::ANY]).await.to_string();
        assert!(text.contains("icefarm-client/2") && text.contains(alpn::CLIENT), "{text}");
    }

    #[tokio::test]
    async fn a_client_that_shares_nothing_with_a_node_hears_what_it_offered() {
        let error = connect_offering(&["icefarm-client/0"]).await;
        assert!(matches!(&error, ConnectError::Version { offered, .. } if offered == "icefarm-client/0"), "{error}");
    }

    #[tokio::test]
    async fn a_caller_without_a_certificate_that_claims_to_be_a_node_is_refused() {
        let text = connect_offering(&[alpn::NODES[0].0]).await.to_string();
        assert!(text.contains("a node must show its certificate"), "{text}");
    }
}
