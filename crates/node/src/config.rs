//! `node.toml`: the configuration of one node.
//!
//! Paths in it are relative to the file. `icefarm cluster init` and `icefarm up` write it; people may edit the addresses and the tuning.

use crate::live::Public;
use crate::maxima;
use auth::{TokenKeys, TokenPublic};
use paxos::NodeId;
use placement::map::LayoutError;
use placement::{PolicyBook, PolicyError};
use serde::{Deserialize, Serialize};
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;
use transport::{Address, ClusterId};
use world::rules::{World, WorldFileError};

/// Why a configuration was refused.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// A file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: std::io::Error,
    },
    /// The world file is not where `node.toml` says.
    #[error("cannot read {}: {source}. Copy it there from beside any node's folder: it is the same for all", path.display())]
    NoWorld {
        /// Where it should be.
        path: PathBuf,
        /// The reason.
        source: std::io::Error,
    },
    /// The file is not the expected TOML.
    #[error("{}: {detail}", path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The place, and what is wrong there.
        detail: String,
    },
    /// The file is well-formed, but its values are impossible.
    #[error("{}: {what}", path.display())]
    Invalid {
        /// The file.
        path: PathBuf,
        /// What is wrong, and with which value.
        what: String,
    },
    /// The world file has a mistake.
    #[error(transparent)]
    World(#[from] WorldFileError),
    /// A policy has a mistake.
    #[error(transparent)]
    Policy(#[from] PolicyError),
    /// The shards and voters do not make a layout.
    #[error(transparent)]
    Layout(#[from] LayoutError),
}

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
    fn founders(&self, nodes: &[(NodeId, NodeRow)]) -> Result<Vec<NodeId>, String> {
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
    fn check_maxima(&self) -> Result<(), String> {
        maxima::check(&[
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
    pub(crate) fn mistake(&self) -> Option<String> {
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
        if let Err(what) = maxima::check(&counts) {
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

/// The configuration of one node, checked.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// The path of `node.toml`.
    pub path: PathBuf,
    /// The node's id.
    pub node: NodeId,
    /// The cluster's id.
    pub cluster: ClusterId,
    /// The region in which the node stands.
    pub region: String,
    /// The address at which peers and clients find the node.
    pub quic: Address,
    /// The address at which the node is found for HTTP.
    pub http: Address,
    /// The address at which it listens for peers and clients: that of `quic`, unless others see it under another one.
    pub listen: SocketAddr,
    /// The address at which it listens for HTTP.
    pub listen_http: SocketAddr,
    /// The data directory.
    pub data: PathBuf,
    /// The directory with the node's certificate and key.
    pub keys: PathBuf,
    /// The world file.
    pub world_file: PathBuf,
    /// The file of an emulated network, if there is one.
    pub wan: Option<PathBuf>,
    /// The public keys that verify clients' tokens.
    pub tokens: TokenKeys,
    /// How the node serves players and scripts. Paths are relative to the working directory.
    pub public: Public,
    /// How the world is divided when the cluster is founded.
    pub layout: Layout,
    /// The founders as this file has them, in the order in which they are given their shards.
    pub founders: Vec<NodeId>,
    /// The interval between two probes of a peer.
    pub probe: Duration,
    /// A peer that is silent for this long is suspected.
    pub election_timeout: Duration,
    /// How long the node supports another at a time.
    pub support: Duration,
    /// Whether leaders may answer alone.
    pub leases: bool,
    /// How fast or slow a clock may run, in parts per million.
    pub clock_drift_ppm: u64,
    /// The size of a log segment.
    pub segment_bytes: u32,
    /// A shard is checkpointed after this many bytes of log.
    pub checkpoint_bytes: usize,
    /// How many bytes of log are kept for nodes that lag.
    pub log_bytes: u64,
    /// The most bytes a second at which checkpoints are fetched from other nodes.
    pub snapshot_rate: u64,
    /// The memory for chunks, in bytes.
    pub memory_bytes: usize,
    /// Disk space kept back for when the disk is full, in bytes.
    pub reserve_bytes: u64,
    /// How much longer a sync of the log takes, for tests.
    pub sync_delay: Duration,
    nodes: Vec<(NodeId, NodeRow)>,
}

/// Resolves a path from the file: relative to the file's directory, absolute, or from home (`~`).
fn place(directory: &Path, path: &Path) -> PathBuf {
    // (Version 0.1.0 made a folder that is called `~`.)
    let literal = directory.join(path);
    if literal.exists() {
        return literal;
    }
    let at_home = path.strip_prefix("~").ok().and_then(|rest| Some(std::env::home_dir()?.join(rest)));
    at_home.unwrap_or(literal)
}

/// Reads a text file that people write, whatever encoding their editor saves it in.
pub fn read_text(path: &Path) -> std::io::Result<String> {
    world::text::decode(std::fs::read(path)?).map_err(std::io::Error::other)
}

impl NodeConfig {
    /// Reads and checks `node.toml`.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let text = read_text(path).map_err(|source| ConfigError::Read { path: path.to_owned(), source })?;
        let file: NodeFile = toml::from_str(&text)
            .map_err(|error| ConfigError::Malformed { path: path.to_owned(), detail: maxima::explain(&error) })?;
        Self::check(path, file)
    }

    fn check(path: &Path, file: NodeFile) -> Result<Self, ConfigError> {
        let invalid = |what: String| ConfigError::Invalid { path: path.to_owned(), what };
        let directory = path.parent().unwrap_or(Path::new("."));
        let node: NodeId = file.node.parse().map_err(|error| invalid(format!("node: {error}")))?;
        let cluster = file.cluster.parse().map_err(|error| invalid(format!("cluster: {error}")))?;
        let mut nodes = Vec::new();
        for row in file.nodes {
            let id: NodeId = row.node.parse().map_err(|error| invalid(format!("nodes: {error}")))?;
            if nodes.iter().any(|(known, _)| *known == id) {
                return Err(invalid(format!("nodes: {id} is listed twice")));
            }
            nodes.push((id, row));
        }
        nodes.sort_by_key(|(id, _)| *id);
        let founders = file.layout.founders(&nodes).map_err(|what| invalid(format!("layout: founders: {what}")))?;
        let Some((_, own)) = nodes.iter().find(|(id, _)| *id == node) else {
            return Err(invalid(format!("node {node} is not in the list of nodes")));
        };
        let Timing { probe_ms, election_timeout_ms, support_ms, leases, clock_drift_ppm } = file.timing;
        maxima::check(&[("probe_ms", probe_ms), ("election_timeout_ms", election_timeout_ms)])
            .map_err(|what| invalid(format!("timing: {what}")))?;
        if probe_ms == 0 || election_timeout_ms < 2 * probe_ms {
            return Err(invalid(format!(
                "timing: probe_ms is {probe_ms} and election_timeout_ms {election_timeout_ms}; \
                 the time-out must be at least twice the probe's interval, and that not 0"
            )));
        }
        let support_ms = support_ms.unwrap_or(election_timeout_ms);
        if support_ms < 2 * probe_ms || support_ms > election_timeout_ms || clock_drift_ppm > 200_000 {
            return Err(invalid(format!(
                "timing: support_ms is {support_ms} (from twice probe_ms, {}, to election_timeout_ms, \
                 {election_timeout_ms}) and clock_drift_ppm {clock_drift_ppm} (0 to 200000)",
                2 * probe_ms
            )));
        }
        let Storage {
            segment_mib,
            checkpoint_kib,
            log_mib,
            snapshot_mib_per_s,
            memory_mib,
            reserve_mib,
            sync_delay_ms,
        } = file.storage;
        file.storage.check_maxima().map_err(|what| invalid(format!("storage: {what}")))?;
        let at_least_one = [checkpoint_kib, memory_mib].iter().all(|value| *value > 0) && snapshot_mib_per_s > 0;
        if !(1..=1_024).contains(&segment_mib) || !at_least_one {
            return Err(invalid(format!(
                "storage: segment_mib is {segment_mib} (1 to 1024), checkpoint_kib {checkpoint_kib}, \
                 snapshot_mib_per_s {snapshot_mib_per_s} and memory_mib {memory_mib} (1 or more)"
            )));
        }
        let (reserve_mib, sync_delay_ms) = (reserve_mib.unwrap_or(2 * segment_mib), sync_delay_ms.unwrap_or(0));
        if reserve_mib < 2 * segment_mib || sync_delay_ms > 10_000 {
            return Err(invalid(format!(
                "storage: reserve_mib is {reserve_mib} (at least two segments, {}) and sync_delay_ms {sync_delay_ms} \
                 (0 to 10000)",
                2 * segment_mib
            )));
        }
        let config = Self {
            path: path.to_owned(),
            node,
            cluster,
            region: own.region.clone(),
            quic: own.quic.clone(),
            http: own.http.clone(),
            listen: own.quic.listen(),
            listen_http: own.http.listen(),
            data: place(directory, &file.data),
            keys: place(directory, &file.keys),
            world_file: place(directory, &file.world),
            wan: file.wan.map(|wan| place(directory, &wan)),
            tokens: TokenKeys { cluster, operator: file.token_key, players: file.player_key },
            public: Public::load(file.http, directory)?,
            layout: file.layout,
            founders,
            probe: Duration::from_millis(probe_ms),
            election_timeout: Duration::from_millis(election_timeout_ms),
            support: Duration::from_millis(support_ms),
            leases,
            clock_drift_ppm,
            segment_bytes: segment_mib << 20,
            checkpoint_bytes: checkpoint_kib << 10,
            log_bytes: log_mib << 20,
            snapshot_rate: snapshot_mib_per_s << 20,
            memory_bytes: memory_mib << 20,
            reserve_bytes: u64::from(reserve_mib) << 20,
            sync_delay: Duration::from_millis(sync_delay_ms),
            nodes,
        };
        Ok(config)
    }

    /// Reads the world that the cluster was founded with.
    pub fn world(&self) -> Result<World, ConfigError> {
        Ok(World::parse(&self.world_file.display().to_string(), &self.world_text()?)?)
    }

    fn world_text(&self) -> Result<String, ConfigError> {
        let path = self.world_file.clone();
        read_text(&path).map_err(|source| match source.kind() {
            ErrorKind::NotFound => ConfigError::NoWorld { path, source },
            _ => ConfigError::Read { path, source },
        })
    }

    /// The policies in the world file, for a world that was founded with this many shards.
    pub fn policies(&self, shards: u32) -> Result<PolicyBook, ConfigError> {
        Ok(PolicyBook::parse(&self.world_file.display().to_string(), &self.world_text()?, shards)?)
    }

    /// The address of `node`, if the file names the node.
    pub fn address(&self, node: NodeId) -> Option<&Address> {
        self.nodes.iter().find(|(id, _)| *id == node).map(|(_, row)| &row.quic)
    }

    /// All nodes that the file names.
    pub fn nodes(&self) -> &[(NodeId, NodeRow)] {
        &self.nodes
    }
}
