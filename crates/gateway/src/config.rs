//! The gateway's configuration, as its node passes it in.

use auth::TokenKeys;
use client::NodeEntry;
use ipnet::IpNet;
use paxos::NodeId;
use std::path::PathBuf;
use std::time::Duration;
use tokio::sync::watch;
use transport::WanSite;

/// The gateway's settings.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The node that the gateway belongs to.
    pub node: NodeId,
    /// The region in which the node stands.
    pub region: String,
    /// All nodes of the cluster.
    pub nodes: Vec<NodeEntry>,
    /// The public keys that verify tokens.
    pub tokens: TokenKeys,
    /// The directory with the node's keys.
    pub keys: PathBuf,
    /// Where the node stands in an emulated network.
    pub far: Option<WanSite>,
    /// The settings that may change while it runs.
    pub live: watch::Receiver<ReloadableSettings>,
    /// Whether players use HTTPS to reach a proxy, which then uses HTTP.
    pub behind_https: bool,
    /// The origins whose pages may use the API; `*` for all.
    pub allow_origins: Vec<String>,
    /// Whether pages are told of the other nodes.
    pub tell_nodes: bool,
    /// The most WebSockets at a time.
    pub sockets: usize,
    /// The most HTTP connections at a time, not counting WebSockets.
    pub connections: usize,
    /// How many files the process may open for connections. If they are too few for `sockets` and `connections`, fewer are allowed.
    pub files: usize,
    /// How long clients may keep the gateway waiting, and the gateway its clients.
    pub times: Timeouts,
}

/// The settings that may change while a gateway runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReloadableSettings {
    /// A certificate for the public address; if there is one, the gateway serves HTTPS. (Whether it does cannot change while it runs.)
    pub certificate: Option<CertificateFiles>,
    /// The most commands that a player may give in a second.
    pub commands_per_s: u32,
    /// The most requests that one address may make in a second.
    pub requests_per_s: u32,
    /// Proxies that are trusted to name the caller's address.
    pub trusted_proxies: Vec<IpNet>,
    /// Whether addresses, paths and processes are shown to operators alone.
    pub operators_only: bool,
}

/// The PEM files with the whole chain and its key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateFiles {
    /// The chain, the node's own certificate first.
    pub chain: PathBuf,
    /// The key of the node's own certificate.
    pub key: PathBuf,
}

/// How long clients may keep a server waiting, and the server its clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    /// A header must be complete this long after its connection fell idle, or the connection is closed. Load balancers keep idle
    /// connections for a minute.
    pub header: Duration,
    /// An answer must begin this long after its request, or the request is answered with `timed-out`.
    pub response: Duration,
    /// A client that takes no byte of its answer for this long counts as gone.
    pub write: Duration,
    /// Requests in progress when the server is told to stop may take this long.
    pub grace: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            header: Duration::from_secs(75),
            response: Duration::from_secs(15),
            write: Duration::from_secs(30),
            grace: Duration::from_secs(2),
        }
    }
}
