//! Loads and validates a node's configuration.

use crate::bounds;
use crate::error::ConfigError;
use crate::live_toml::ServingConfig;
use crate::node_toml::{Layout, NodeFile, NodeList, NodeRow, Storage, Timing, read_text};
use crate::parsing::{parse_former, parse_nodes, read_toml, resolve};
use crate::share::Share;
use auth::{PublicKeys, TokenKeys};
use paxos::NodeId;
use placement::PolicyBook;
use placement::labels::machine_name;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;
use transport::{Address, ClusterId};
use world::rules::World;

/// The size of the chunk cache if the process's memory is not limited.
const DEFAULT_MEMORY_BYTES: usize = 1 << 30;

/// The validated configuration of one node.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// The path of `node.toml`.
    pub path: PathBuf,
    /// The node's id.
    pub node: NodeId,
    /// The cluster's id.
    pub cluster: ClusterId,
    /// The node's region.
    pub region: String,
    /// The node's zone; empty if it names none.
    pub zone: String,
    /// The node's machine; the same.
    pub machine: String,
    /// The advertised address for peers and clients.
    pub quic: Address,
    /// The advertised HTTP address.
    pub http: Address,
    /// The bind address for QUIC. It differs from `quic` behind address translation.
    pub listen: SocketAddr,
    /// The bind address for HTTP.
    pub listen_http: SocketAddr,
    /// The data directory.
    pub data: PathBuf,
    /// The directory with the node's certificate and key.
    pub keys: PathBuf,
    /// The world file.
    pub world_file: PathBuf,
    /// The file of an emulated network, if there is one.
    pub wan: Option<PathBuf>,
    /// The public keys that verify clients' tokens, unless a rotation has replaced them.
    pub tokens: TokenKeys,
    /// The gateway's settings. Paths are relative to the working directory.
    pub public: ServingConfig,
    /// How the world is divided when the cluster is founded.
    pub layout: Layout,
    /// The founding nodes according to this file, in the order in which shards are assigned to them.
    pub founders: Vec<NodeId>,
    /// Whether a founder needs a founding permit.
    pub awaits_founding: bool,
    /// How long the node goes on after a stop signal, while some shard would lose its quorum without it.
    pub stop_wait: Duration,
    /// The interval between two probes of a peer.
    pub probe: Duration,
    /// A peer that is silent for this long is suspected.
    pub election_timeout: Duration,
    /// The duration of a lease grant.
    pub lease_grant: Duration,
    /// Whether leaders serve strong reads locally under a lease.
    pub leases: bool,
    /// The bound on clock drift, in parts per million.
    pub clock_drift_ppm: u64,
    /// The size of a log segment.
    pub segment_bytes: u32,
    /// A shard is checkpointed after this many bytes of log.
    pub checkpoint_bytes: usize,
    /// How many bytes of log are kept for nodes that lag.
    pub log_bytes: u64,
    /// The rate limit for fetching checkpoints from other nodes, in bytes per second.
    pub snapshot_rate: u64,
    /// The size of the chunk cache.
    pub memory_bytes: usize,
    /// Disk space reserved for when the disk is full.
    pub reserve_bytes: u64,
    /// How much longer a sync of the log takes, for tests.
    pub sync_delay: Duration,
    /// The threads that serve HTTP and WebSockets.
    pub gateway_threads: NonZeroUsize,
    /// The threads that apply commands and encode checkpoints.
    pub workers: NonZeroUsize,
    nodes: Vec<(NodeId, NodeRow)>,
}

impl NodeConfig {
    /// Reads and checks `node.toml`.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let mut file: NodeFile = read_toml(path)?;
        if let Some(more) = &file.more_nodes {
            let NodeList { mut nodes } = read_toml(&resolve(path.parent().unwrap_or(Path::new(".")), more))?;
            nodes.retain(|row| file.nodes.iter().all(|own| own.node != row.node));
            file.nodes.extend(nodes);
        }
        Self::check(path, file)
    }

    fn check(path: &Path, file: NodeFile) -> Result<Self, ConfigError> {
        let invalid = |what: String| ConfigError::Invalid { path: path.to_owned(), what };
        let directory = path.parent().unwrap_or(Path::new("."));
        let node: NodeId = file.node.parse().map_err(|error| invalid(format!("node: {error}")))?;
        let cluster = file.cluster.parse().map_err(|error| invalid(format!("cluster: {error}")))?;
        let (former, nodes) = (parse_former(&file.former).map_err(invalid)?, parse_nodes(file.nodes).map_err(invalid)?);
        let founders = file.layout.founders(&nodes).map_err(|what| invalid(format!("layout: founders: {what}")))?;
        let Some((_, own)) = nodes.iter().find(|(id, _)| *id == node) else {
            return Err(invalid(format!("node {node} is not in the list of nodes")));
        };
        let Timing { probe_ms, election_timeout_ms, support_ms, leases, clock_drift_ppm } = file.timing;
        bounds::check(&[("probe_ms", probe_ms), ("election_timeout_ms", election_timeout_ms)])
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
        file.storage.check_bounds().map_err(|what| invalid(format!("storage: {what}")))?;
        let share = Share::of_one_in(file.nodes_per_machine);
        let public = ServingConfig::load(file.http, path, share)?;
        let memory_mib = memory_mib.unwrap_or_else(|| public.memory.chunk_cache(DEFAULT_MEMORY_BYTES) >> 20);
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
        Ok(Self {
            path: path.to_owned(),
            node,
            cluster,
            region: own.region.clone(),
            zone: own.zone.trim().to_owned(),
            machine: machine_name(&own.machine).map_err(invalid)?,
            quic: own.quic.clone(),
            http: own.http.clone(),
            listen: own.quic.listen(),
            listen_http: own.http.listen(),
            data: resolve(directory, &file.data),
            keys: resolve(directory, &file.keys),
            world_file: resolve(directory, &file.world),
            wan: file.wan.map(|wan| resolve(directory, &wan)),
            tokens: TokenKeys {
                cluster,
                current: PublicKeys { operator: file.token_key, players: file.player_key },
                retiring: None,
                former,
            },
            public,
            layout: file.layout,
            founders,
            awaits_founding: false,
            stop_wait: Duration::ZERO,
            probe: Duration::from_millis(probe_ms),
            election_timeout: Duration::from_millis(election_timeout_ms),
            lease_grant: Duration::from_millis(support_ms),
            leases,
            clock_drift_ppm,
            segment_bytes: segment_mib << 20,
            checkpoint_bytes: checkpoint_kib << 10,
            log_bytes: log_mib << 20,
            snapshot_rate: share.of(snapshot_mib_per_s << 20),
            memory_bytes: memory_mib << 20,
            reserve_bytes: u64::from(reserve_mib) << 20,
            sync_delay: Duration::from_millis(sync_delay_ms),
            gateway_threads: share.threads("gateway", file.threads.gateway, 1).map_err(invalid)?,
            workers: share.threads("workers", file.threads.workers, 0).map_err(invalid)?,
            nodes,
        })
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
