//! The schema of `node.toml`, with its defaults. `icefarm cluster init` and `icefarm up` write the file; operators may edit the addresses and
//! the tuning. Paths in it are relative to the file.

use super::bounds;
use auth::TokenPublic;
use paxos::NodeId;
use serde::{Deserialize, Serialize};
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
    /// How the world is divided when the cluster is founded.
    pub layout: Layout,
    /// How fast failures are noticed.
    #[serde(default)]
    pub timing: Timing,
    /// How the stores are laid out.
    #[serde(default)]
    pub storage: Storage,
    /// How the node serves players and scripts.
    #[serde(default)]
    pub http: Http,
    /// All nodes of the cluster.
    pub nodes: Vec<NodeRow>,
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
    /// The founders, in the order in which they are given their shards. It is written only if it is not all nodes by number, so that
    /// the file of a cluster in one region works with earlier releases.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub founders: Vec<String>,
}

impl Layout {
    /// The founders of a cluster whose file lists these nodes. An error says what is wrong with [`Layout::founders`].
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

/// How fast failures are noticed.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Timing {
    /// The interval between two probes of a peer.
    pub probe_ms: u64,
    /// A peer that is silent for this long is suspected.
    pub election_timeout_ms: u64,
    /// A node supports another for this long at a time: a leader may answer strong reads by itself for about as long after it was last in
    /// touch with a quorum. At most the election time-out, which is also the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub support_ms: Option<u64>,
    /// Whether leaders answer strong reads alone for as long as a quorum supports them. Without this each such read asks a quorum, and
    /// nothing rests on clocks.
    pub leases: bool,
    /// No clock of the cluster runs fast or slow by more than this, in parts per million. Leases rest on it: if it is wrong, a strong read
    /// may be stale.
    pub clock_drift_ppm: u64,
}

impl Default for Timing {
    fn default() -> Self {
        Self { probe_ms: 250, election_timeout_ms: 1_000, support_ms: None, leases: true, clock_drift_ppm: 10_000 }
    }
}

/// How the stores are laid out.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Storage {
    /// The size of a log segment, in MiB.
    pub segment_mib: u32,
    /// A shard is checkpointed after this much log, in KiB; at most once a second, unless eight times as much has built up.
    pub checkpoint_kib: usize,
    /// The log is kept for nodes that lag or are down, up to this many MiB; a node that needs more fetches a checkpoint instead. Up to
    /// three eighths of it, or four segments, no checkpoint is made only to shorten the log.
    pub log_mib: u64,
    /// The most MiB a second at which checkpoints are fetched from other nodes.
    pub snapshot_mib_per_s: u64,
    /// The memory for chunks, in MiB; those that have not been used lately are only on disk.
    pub memory_mib: usize,
    /// Disk space kept back, in MiB, so that a node whose disk is full can still finish what it has begun and clean up. At least two
    /// segments, which is also the default.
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
            memory_mib: 1_024,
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
            ("memory_mib", self.memory_mib as u64),
        ])
    }
}

/// How a node serves players and scripts.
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
    /// Whether pages are told of the other nodes, so that they can switch to one when this node is gone. Turn it off if one address stands
    /// in front of all nodes.
    pub tell_nodes: bool,
    /// The most commands that a player may give in a second; twice as many in a burst.
    pub commands_per_s: u32,
    /// The most requests that one address may make in a second; twice as many in a burst.
    pub requests_per_s: u32,
    /// The most WebSockets at a time.
    pub sockets: usize,
    /// The most HTTP connections at a time, not counting WebSockets; callers beyond that are refused. (It is written only if somebody
    /// sets it: version 0.1.0 does not know the key.)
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
            sockets: 16_384,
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
            ("sockets", self.sockets == 0),
            ("connections", self.connections == Some(0)),
        ];
        if let Some((which, _)) = none.into_iter().find(|(_, none)| *none) {
            return Some(format!("{which} is 0: nobody could play"));
        }
        let counts = [("sockets", self.sockets as u64), ("connections", self.connections.unwrap_or(0) as u64)];
        if let Err(what) = bounds::check(&counts) {
            return Some(what);
        }
        let is_origin = |origin: &&String| *origin == "*" || origin.contains("://");
        let other = self.allow_origins.iter().find(|origin| !is_origin(origin));
        other.map(|other| {
            format!("allow_origins: '{other}' is not an origin: write `*`, or origins like https://play.example.org")
        })
    }
}

/// One node of the cluster, as all nodes see it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeRow {
    /// `n1`, `n2`, ...
    pub node: String,
    /// The region in which the node stands.
    pub region: String,
    /// The address for peers and clients (UDP).
    pub quic: Address,
    /// The address for HTTP (TCP).
    pub http: Address,
}

/// Reads a text file that people write, whatever encoding their editor saves it in.
pub fn read_text(path: &Path) -> std::io::Result<String> {
    world::text::decode(std::fs::read(path)?).map_err(std::io::Error::other)
}
