//! The gateway's configuration, as its process passes it in.

use auth::secrets::PlayerKeys;
use auth::{Gate, SignedToken};
use client::NodeEntry;
use paxos::NodeId;
use settings::ReloadableSettings;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use transport::{ClusterCert, WanSite};

/// The settings that are fixed when the gateway starts.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The node that the gateway belongs to, unless it is standalone.
    pub node: Option<NodeId>,
    /// The name that clients see: the node's, or a random one.
    pub name: String,
    /// The gateway's region.
    pub region: String,
    /// All nodes of the cluster.
    pub nodes: Vec<NodeEntry>,
    /// Verifies tokens. The node keeps it current.
    pub gate: Arc<Gate>,
    /// The gateway's secrets, which a rotation replaces.
    pub secrets: watch::Receiver<Secrets>,
    /// The node's position in an emulated network.
    pub far: Option<WanSite>,
    /// The way to the gateway's own node that skips the network.
    pub local_port: Option<transport::LocalPort>,
    /// The settings that may change while it runs.
    pub live: watch::Receiver<ReloadableSettings>,
    /// Whether a proxy in front of the gateway terminates TLS.
    pub behind_https: bool,
    /// Whether clients receive the addresses of the other gateways.
    pub tell_nodes: bool,
    /// The most WebSockets at a time.
    pub sockets: usize,
    /// The most HTTP connections at a time, not counting WebSockets.
    pub connections: usize,
    /// The file descriptors available for connections. If they are too few, `sockets` and `connections` are lowered.
    pub files: usize,
    /// The threads that serve connections.
    pub threads: NonZeroUsize,
    /// Time-outs of HTTP connections.
    pub timeouts: Timeouts,
}

/// What the gateway needs to sign tokens and to reach the cluster.
#[derive(Clone, Debug)]
pub struct Secrets {
    /// The keys of players' tokens and recovery codes.
    pub players: PlayerKeys,
    /// The gateway's own token.
    pub token: SignedToken,
    /// The trusted authorities.
    pub authority: ClusterCert,
    /// The file with this node's own authority.
    pub authority_file: PathBuf,
}

/// Time-outs of an HTTP server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    /// A header must be complete this long after its connection fell idle, or the connection is closed. Load balancers keep idle
    /// connections for a minute.
    pub header: Duration,
    /// A response must begin this long after its request, or the request fails with `timed-out`.
    pub response: Duration,
    /// A connection is closed when a write blocks for this long.
    pub write: Duration,
    /// How long requests in flight may take after shutdown has begun.
    pub grace: Duration,
    /// A WebSocket client that is silent for this long is disconnected. Browsers let a background tab ping only once a minute.
    pub socket_idle: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            header: Duration::from_secs(75),
            response: Duration::from_secs(15),
            write: Duration::from_secs(30),
            grace: Duration::from_secs(2),
            socket_idle: Duration::from_mins(3),
        }
    }
}
