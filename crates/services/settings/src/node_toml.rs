//! The schema of `node.toml`, with its defaults. `icefarm cluster init` and `icefarm up` write the file; operators may edit the addresses and
//! the tuning. Paths in it are relative to the file.

use super::bounds;
use auth::TokenPublic;
use paxos::NodeId;
use serde::{Deserialize, Serialize};
use std::num::NonZeroU16;
use std::path::{Path, PathBuf};
use transport::Address;

/// The contents of `node.toml`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeFile {
    /// The node's name, such as `n1`.
    pub node: String,
    /// The cluster's id, 32 hexadecimal digits.
    pub cluster: String,
    /// The data directory.
    pub data: PathBuf,
    /// The directory with `ca.crt`, `node.crt` and `node.key`.
    pub keys: PathBuf,
    /// The world file that the cluster was founded with.
    pub world: PathBuf,
    /// The public key that verifies clients' tokens, 64 hexadecimal digits.
    pub token_key: TokenPublic,
    /// The public key that verifies the tokens that gateways give to players, 64 hexadecimal digits.
    pub player_key: TokenPublic,
    /// The file of an emulated network (`icefarm up --regions` writes it); for tests and demonstrations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wan: Option<PathBuf>,
    /// The number of nodes that divide this machine's cores, memory and rate of snapshots.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nodes_per_machine: Option<NonZeroU16>,
    /// A [`NodeList`] with further rows, which many nodes can share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub more_nodes: Option<PathBuf>,
    /// How the world is divided when the cluster is founded.
    pub layout: Layout,
    /// Failure detection and leases.
    #[serde(default)]
    pub timing: Timing,
    /// Sizes and limits of the log and the checkpoints.
    #[serde(default)]
    pub storage: Storage,
    /// The gateway's settings.
    #[serde(default)]
    pub http: Http,
    /// How many cores the node uses. Omitted unless set, because earlier releases do not know the table.
    #[serde(default, skip_serializing_if = "Threads::is_default")]
    pub threads: Threads,
    /// All nodes of the cluster.
    pub nodes: Vec<NodeRow>,
    /// The clusters that this one was restored from, whose players keep their tokens and recovery codes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former: Vec<FormerRow>,
}

impl NodeFile {
    /// Renders the file as TOML.
    pub fn render(&self) -> String {
        toml::to_string(self).expect("every configuration has a TOML form")
    }
}

/// How the world is divided when the cluster is founded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Layout {
    /// The number of shards, a power of two.
    pub shards: u32,
    /// The number of voters of each shard, odd.
    pub voters: usize,
    /// The founding nodes, in the order in which shards are assigned to them. Omitted if that is all nodes in order of id, so that earlier
    /// releases can read the file of a single-region cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub founders: Vec<String>,
}

impl Layout {
    /// Parses the founding nodes; all of `nodes` by default.
    pub(super) fn founders(&self, nodes: &[(NodeId, NodeRow)]) -> Result<Vec<NodeId>, String> {
        let mut founders: Vec<NodeId> = Vec::new();
        for name in &self.founders {
            let node = name.parse().map_err(|error| format!("{error}"))?;
            if founders.contains(&node) {
                return Err(format!("{node} is listed twice"));
            }
            founders.push(node);
        }
        Ok(if founders.is_empty() { nodes.iter().map(|(node, _)| *node).collect() } else { founders })
    }
}

/// Failure detection and leases.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Timing {
    /// The interval between two probes of a peer.
    pub probe_ms: u64,
    /// A peer that is silent for this long is suspected.
    pub election_timeout_ms: u64,
    /// The duration of a lease grant: a leader may serve strong reads locally for about this long after its last contact with a quorum. At
    /// most the election time-out, which is also the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub support_ms: Option<u64>,
    /// Whether leaders serve strong reads locally while they hold a lease. Otherwise each strong read is confirmed by a quorum, and safety
    /// does not depend on clocks.
    pub leases: bool,
    /// The bound on the drift of any node's clock, in parts per million. If a clock exceeds it, a strong read under a lease may be stale.
    pub clock_drift_ppm: u64,
}

impl Default for Timing {
    fn default() -> Self {
        Self { probe_ms: 250, election_timeout_ms: 1_000, support_ms: None, leases: true, clock_drift_ppm: 10_000 }
    }
}

/// Sizes and limits of the log and the checkpoints.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Storage {
    /// The size of a log segment, in MiB.
    pub segment_mib: u32,
    /// A shard is checkpointed after this much log, in KiB; at most once a second, unless eight times as much has accumulated.
    pub checkpoint_kib: usize,
    /// The log's budget in MiB. A node that lags further fetches a checkpoint instead. Below three eighths of the budget, or four segments,
    /// no checkpoint is forced only to shorten the log.
    pub log_mib: u64,
    /// The rate limit for fetching checkpoints from other nodes, in MiB per second.
    pub snapshot_mib_per_s: u64,
    /// The size of the chunk cache, in MiB. By default it follows the process's memory limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory_mib: Option<usize>,
    /// Reserved disk space in MiB, with which a node on a full disk can finish its writes and compact. At least two segments, which is also
    /// the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reserve_mib: Option<u32>,
    /// For tests only: simulates a slow disk. Every sync of the log takes this many milliseconds longer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sync_delay_ms: Option<u64>,
}

impl Default for Storage {
    fn default() -> Self {
        Self {
            segment_mib: 32,
            checkpoint_kib: 2_048,
            log_mib: 1_024,
            snapshot_mib_per_s: 128,
            memory_mib: None,
            reserve_mib: None,
            sync_delay_ms: None,
        }
    }
}

impl Storage {
    pub(super) fn check_bounds(&self) -> Result<(), String> {
        bounds::check(&[
            ("checkpoint_kib", self.checkpoint_kib as u64),
            ("log_mib", self.log_mib),
            ("snapshot_mib_per_s", self.snapshot_mib_per_s),
            ("memory_mib", self.memory_mib.unwrap_or(0) as u64),
        ])
    }
}

/// The gateway's settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Http {
    /// A certificate chain (PEM) for the public address; if it is given, the node serves HTTPS instead of HTTP.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_certificate: Option<PathBuf>,
    /// The certificate's key (PEM), which only the node's user may read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_key: Option<PathBuf>,
    /// The origins whose pages may use the API; `*` allows all. (A page has no more rights than the token it holds.)
    pub allow_origins: Vec<String>,
    /// Whether web pages get the other nodes' addresses, so that they can fail over. Turn it off behind a load balancer.
    pub tell_nodes: bool,
    /// The rate limit for a player's commands; bursts may be twice as large.
    pub commands_per_s: u32,
    /// The rate limit for requests from one address; bursts may be twice as large.
    pub requests_per_s: u32,
    /// The maximum number of WebSockets. By default it follows the process's memory limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sockets: Option<usize>,
    /// The maximum number of HTTP connections, not counting WebSockets. Omitted unless set, because version 0.1.0 does not know the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connections: Option<usize>,
}

impl Default for Http {
    fn default() -> Self {
        Self {
            tls_certificate: None,
            tls_key: None,
            allow_origins: vec!["*".to_owned()],
            tell_nodes: true,
            commands_per_s: 50,
            requests_per_s: 500,
            sockets: None,
            connections: None,
        }
    }
}

impl Http {
    /// What is wrong with these values, if anything.
    pub(super) fn problem(&self) -> Option<String> {
        if self.tls_certificate.is_some() != self.tls_key.is_some() {
            return Some("tls_certificate and tls_key belong together: set both, or neither".to_owned());
        }
        let none = [
            ("commands_per_s", self.commands_per_s == 0),
            ("requests_per_s", self.requests_per_s == 0),
            ("sockets", self.sockets == Some(0)),
            ("connections", self.connections == Some(0)),
        ];
        if let Some((which, _)) = none.into_iter().find(|(_, none)| *none) {
            return Some(format!("{which} is 0: nobody could play"));
        }
        let counts =
            [("sockets", self.sockets.unwrap_or(0) as u64), ("connections", self.connections.unwrap_or(0) as u64)];
        if let Err(what) = bounds::check(&counts) {
            return Some(what);
        }
        let is_origin =
            |origin: &&String| *origin == "*" || origin.contains("://") && !origin.contains(char::is_control);
        let other = self.allow_origins.iter().find(|origin| !is_origin(origin));
        other.map(|other| {
            format!("allow_origins: '{other}' is not an origin: write `*`, or origins like https://play.example.org")
        })
    }
}

/// How many cores the node uses. Both numbers default to the cores that are available to the process, but a node's gateway leaves one
/// of them to consensus.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Threads {
    /// The threads that serve HTTP and WebSockets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gateway: Option<usize>,
    /// The threads that apply commands and encode checkpoints, including the one that runs the turns.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workers: Option<usize>,
}

impl Threads {
    /// The most threads of each kind.
    pub const MAX: usize = 1_024;

    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// The file that [`NodeFile::more_nodes`] names.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeList {
    /// A row of `node.toml` overrides that of the same node here.
    pub nodes: Vec<NodeRow>,
}

/// A cluster that this one was restored from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FormerRow {
    /// Its id.
    pub cluster: String,
    /// Its `token_key`, which verifies the players' tokens that its operator has issued.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_key: Option<TokenPublic>,
}

/// One entry in the list of nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeRow {
    /// `n1`, `n2`, ...
    pub node: String,
    /// The node's region.
    pub region: String,
    /// The node's zone within its region. Only a node's own row counts.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub zone: String,
    /// The node's machine. Only a node's own row counts.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub machine: String,
    /// The address for peers and clients (UDP).
    pub quic: Address,
    /// The address for HTTP (TCP).
    pub http: Address,
}

/// Reads a hand-written text file, in any encoding that editors commonly use.
pub fn read_text(path: &Path) -> std::io::Result<String> {
    world::text::decode(std::fs::read(path)?).map_err(std::io::Error::other)
}
