//! Transport configuration: limits, time-outs and windows. The defaults suit both a LAN and a WAN.

use crate::address::Address;
use crate::identity::NodeIdentity;
use crate::outbox::Outbox;
use crate::wan_socket::WanSite;
use paxos::NodeId;
use std::net::SocketAddr;
use std::time::Duration;

/// What a node's transport needs to know.
#[derive(Clone, Debug)]
pub struct TransportConfig {
    /// This node's identity and the proof of it.
    pub identity: NodeIdentity,
    /// The one UDP address for peers and clients. Port 0 picks one.
    pub listen: SocketAddr,
    /// The other nodes, and where to look for them first: they may have moved since this was written. A peer without a
    /// known address has to dial this node.
    pub peers: Vec<(NodeId, Option<Address>)>,
    /// Limits on sizes and numbers.
    pub limits: Limits,
    /// How the network is used.
    pub tuning: Tuning,
    /// The node's site, if a WAN is emulated.
    pub far: Option<WanSite>,
}

impl TransportConfig {
    /// With default limits and tuning.
    pub fn new(identity: NodeIdentity, listen: SocketAddr, peers: Vec<(NodeId, Option<Address>)>) -> Self {
        Self { identity, listen, peers, limits: Limits::default(), tuning: Tuning::default(), far: None }
    }
}

/// Limits. Sizes are in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The longest frame between nodes.
    pub peer_frame: usize,
    /// The longest frame to a client.
    pub client_frame: usize,
    /// One frame at a time to a peer or a client may exceed those limits, up to this length. The sender must know that the receiver
    /// takes it.
    pub oversized_frame: usize,
    /// The longest frame from a client. This bounds memory: the part of a frame that has arrived is held for each
    /// client, and there may be many.
    pub client_request: usize,
    /// The longest first frame from a client, which has not yet proven its identity.
    pub client_greeting: usize,
    /// The most that may wait to be sent to one peer; anything beyond that is dropped.
    pub peer_queue: usize,
    /// The most that may wait to be sent to one client; a client whose queue is full is disconnected.
    pub client_queue: usize,
    /// The most that may wait for the layer above; frames from clients may take up half of it.
    pub events: usize,
    /// The most client connections at a time.
    pub clients: usize,
    /// The most handshakes under way at a time.
    pub handshakes: usize,
}

impl Limits {
    pub(crate) fn peer_outbox(&self) -> Outbox {
        Outbox::new(self.peer_queue, self.peer_frame).with_oversized(self.oversized_frame)
    }

    pub(crate) fn client_outbox(&self) -> Outbox {
        Outbox::new(self.client_queue, self.client_frame).with_oversized(self.oversized_frame)
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            peer_frame: 16 << 20,
            client_frame: 1 << 20,
            oversized_frame: 0,
            client_request: 256 << 10,
            client_greeting: 4 << 10,
            peer_queue: 32 << 20,
            client_queue: 4 << 20,
            events: 64 << 20,
            clients: 16_384,
            handshakes: 1_024,
        }
    }
}

/// How the network is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tuning {
    /// A peer that has not been heard from for this long counts as down.
    pub peer_idle: Duration,
    /// A client that has not been heard from for this long counts as gone.
    pub client_idle: Duration,
    /// A QUIC client that is sent something, and reads nothing for this long, is disconnected: what waits for it takes memory.
    pub client_stall: Duration,
    /// How often a silent connection to a peer checks whether the other side is still there; must be well below `peer_idle`.
    pub keep_alive: Duration,
    /// The same for a client and `client_idle`. It is longer, because gateways have several clients, and most are silent.
    pub client_keep_alive: Duration,
    /// A name look-up that takes longer is given up. The resolver waits 5 s for each name server that does not answer, and has up to three.
    pub look_up: Duration,
    /// A handshake that takes longer is given up.
    pub handshake: Duration,
    /// The first pause before a peer is dialled again; it doubles with every failure.
    pub redial_first: Duration,
    /// The longest pause before a peer is dialled again.
    pub redial_most: Duration,
    /// The most bytes that one connection may have in flight: enough for a fast link around the world.
    pub window: u32,
    /// The largest datagram to try; path MTU discovery finds out which size gets through.
    pub largest_datagram: u16,
}

/// The largest size at which ten datagrams, the most that quinn hands to the kernel at once, stay below 64 KiB.
const LARGEST_DATAGRAM: u16 = 6_500;

impl Tuning {
    /// The receive buffer that quinn allocates for an endpoint. Only the pages that datagrams have reached are resident.
    pub fn receive_buffer_bytes(&self) -> usize {
        /// The most datagrams that Linux coalesces into one message.
        const GRO_SEGMENTS: usize = 64;
        usize::from(self.largest_datagram) * GRO_SEGMENTS * quinn::udp::BATCH_SIZE
    }
}

impl Default for Tuning {
    fn default() -> Self {
        Self {
            peer_idle: Duration::from_secs(3),
            client_idle: Duration::from_secs(10),
            client_stall: Duration::from_secs(30),
            keep_alive: Duration::from_secs(1),
            client_keep_alive: Duration::from_secs(3),
            look_up: Duration::from_secs(20),
            handshake: Duration::from_secs(5),
            redial_first: Duration::from_millis(20),
            redial_most: Duration::from_secs(1),
            window: 16 << 20,
            largest_datagram: LARGEST_DATAGRAM,
        }
    }
}
