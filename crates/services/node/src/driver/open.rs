//! Node start-up: locks the data directory, recovers the stores, binds the ports, and builds the host.

use super::Node;
use super::metadata::MetadataWriter;
use crate::client_sessions::ClientSessions;
use crate::clock::{self, micros};
use crate::config::SharedSettings;
use crate::config::{ConfigError, NodeConfig};
use crate::error::NodeError;
use crate::expectations_file::ExpectationsFile;
use crate::founding;
use crate::founding_marker::FoundingMarker;
use crate::founding_permit::FoundingPermit;
use crate::gateway_registry::GatewayRegistry;
use crate::gateway_setup::{self, Configured, PendingGateway};
use crate::history_relay::HistoryRelay;
use crate::keys::{KeyKeeper, KeySource, KeyUsers};
use crate::log_thread::{LogConfig, LogLimits, LogThread};
use crate::memory_limit::MemoryLimit;
use crate::open_file_limit;
use crate::page_thread::{self, PageThread};
use crate::process_registry::ProcessRegistry;
use crate::readiness::{DataInfo, NodeReadiness};
use crate::services::Services;
use crate::telemetry::{self, Telemetry};
use auth::Gate;
use gateway::Listeners;
use gateway::LocalNode;
use host::{BootRecords, Host, HostConfig, Mono, RecoveredRetention, RecoveredShard, UpgradeConfig};
use paxos::{NodeId, Recovered};
use placement::Membership;
use shard::Genesis;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use storage::{DataDir, DataError, Incarnation, LogOptions, Pages, StoreOptions, Stores};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use transport::{Address, Limits, Transport, TransportConfig, Tuning, WanSite};
use wire::vitals::Service;
use wire::{Hold, NodeFigures, NodeReport, codec};
use world::FeatureLevel;

/// An old segment is dropped once at most this fraction (one in N) of it has to be rewritten, which bounds write amplification.
const REWRITE_DIVISOR: u32 = 8;

/// How long to wait for another process to release the data directory: a process that was just killed holds it until the disk has finished
/// its last operation.
pub const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
const LOCK_RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// How long a checkpoint stays pinned after the last request of the peer that fetches it.
const SNAPSHOT_RETENTION: Duration = Duration::from_mins(1);

/// The cluster moves to the next feature level once every node has been reachable and has supported it for this long. That leaves time for
/// a rollback.
const FINALIZE_AFTER: Duration = Duration::from_hours(24);

/// With the drain and the checkpoints, a node stops within the ten seconds that container engines wait.
const DEFAULT_HANDOVER: Duration = Duration::from_secs(2);

/// About how many fields reads may return in one turn: some milliseconds' work.
const MAX_FIELDS_PER_TURN: usize = 65_536;

impl Node {
    /// Opens the stores, binds the ports, and recovers. It must be called inside a tokio runtime. The gateway follows `live`.
    pub async fn open(
        config: NodeConfig,
        live: watch::Receiver<gateway::ReloadableSettings>,
    ) -> Result<Self, NodeError> {
        let system = |doing| move |source| NodeError::System { doing, source };
        let files = open_file_limit::raise();
        let mut world = config.world()?;
        let key_source =
            KeySource { node: Some(config.node), directory: config.keys.clone(), configured: config.tokens.clone() };
        let key_files = key_source.load()?;
        // The directory comes first: if the node is running already, the error should say so instead of naming a port.
        let mut data = lock_data_dir(&config).await?;
        let roster: wire::Roster = data.roster();
        if roster.removed.contains(&config.node) {
            return Err(NodeError::Removed { node: config.node, data: config.data });
        }
        let mut founding = founding::founding(&config, &data, world.seed)?;
        let map = founding.map().map_err(ConfigError::from)?;
        let policies = config.policies(founding.shards)?;
        let http = gateway::bind(config.listen_http)?;
        let admin = config.public.http_admin.map(gateway::bind).transpose()?;
        let http_addr = http.local_addr().map_err(system("ask for the HTTP port"))?;
        let options = StoreOptions {
            log: LogOptions {
                segment_bytes: config.segment_bytes,
                rewrite_bytes: config.segment_bytes / REWRITE_DIVISOR,
            },
            reserve_bytes: config.reserve_bytes,
            ..StoreOptions::default()
        };
        let Stores { log, pages, mut recovered, memberships, merged } = data.open_stores(options)?;
        let mut known = map.clone();
        for (shard, membership) in &memberships {
            known.recall(*shard, *membership);
        }
        let (mut shards, mut genesis) = (Vec::new(), None);
        for info in known.shards() {
            let belongs = match memberships.get(&info.shard) {
                Some(membership) => matches!(membership, Membership::Joined(_)),
                None => info.shard.begins().is_none() && info.voters.contains(&config.node),
            };
            if belongs {
                let recovered = recovered.remove(&info.shard).unwrap_or_else(Recovered::fresh);
                let stored = page_thread::load(&pages, info.shard)?;
                genesis = founding::check(&config, info, stored.as_ref(), &recovered)?.or(genesis);
                let staged = pages.staged(info.shard)?.map(|staged| (staged.slot, staged.after));
                shards.push(RecoveredShard { info: info.clone(), recovered, stored, staged });
            }
        }
        if let Some(Genesis { seed, rules, .. }) = genesis {
            // If the rules were updated since, the file legitimately holds an earlier version.
            if seed != world.seed || (rules != world.rules && rules.version <= world.rules.version) {
                tracing::warn!(
                    file = %config.world_file.display(),
                    "this is not the world that the cluster was founded with, so it is ignored: to use it, found another cluster"
                );
            }
            (founding.seed, world.rules) = (seed, rules);
        }
        let nodes = founding::members(&config, &founding, &roster);
        let mut marker = FoundingMarker::read(&config);
        let is_unmarked = marker.allows(data.identity().incarnation);
        // A node that is no founder has no vote in a new world, and so needs no permit to join the old one.
        let needs_permit = config.awaits_founding && founding.nodes.contains(&config.node);
        let lacks_permit = needs_permit && !FoundingPermit::in_dir(data.path()).allows(&data);
        let may_found = is_unmarked && !lacks_permit;
        let awaited_permit = (lacks_permit && data.founding().is_none()).then_some(data.identity().incarnation);
        let former_world = marker.world();
        let is_certain = founding::is_certain(&data, &nodes, may_found);
        if is_certain || data.founding().is_some() {
            marker.record(data.identity().incarnation, roster.record.world);
        }
        if is_certain {
            data.store_founding(&founding)?;
        }
        let keyring = roster.record.keyring.clone();
        let identity = key_files.identity(&keyring).expect("the source names a node");
        let gate = Arc::new(Gate::new(key_files.token_keys(&keyring)));
        let (access_file, access) = data.access()?;
        gate.set_removed(roster.removed.clone());
        gate.enforce(access.after(0));
        let key = identity.key_id();
        let peers: Vec<NodeId> = nodes.iter().copied().filter(|node| *node != config.node).collect();
        let left = memberships.iter().filter_map(|(shard, membership)| match membership {
            Membership::Left(number) => Some((*shard, *number)),
            Membership::Joined(_) => None,
        });
        let address_of = |node| {
            let from_roster = || roster.nodes.get(&node).and_then(|location| location.quic.parse().ok());
            config.address(node).cloned().or_else(from_roster)
        };
        let far = config.wan.as_ref().map(|wan| WanSite::new(wan, &config.region)).transpose()?;
        let (transport, events) = Transport::bind(TransportConfig {
            identity,
            listen: config.listen,
            peers: peers.iter().map(|node| (*node, address_of(*node))).collect(),
            limits: Limits {
                peer_frame: codec::MAX_PEER_FRAME,
                client_frame: codec::MAX_CLIENT_FRAME,
                client_request: codec::MAX_REQUEST_FRAME,
                client_greeting: codec::MAX_GREETING_FRAME,
                client_queue: 2 * codec::MAX_CLIENT_FRAME,
                ..Limits::default()
            },
            tuning: Tuning::default(),
            far: far.clone(),
        })?;
        for &node in &roster.removed {
            transport.remove_peer(node);
        }
        // Advertise the configured addresses, with the actual port if the system chose it.
        let advertised = |address: &Address, bound: SocketAddr| {
            if address.port() == 0 { address.with_port(bound.port()) } else { address.clone() }
        };
        let quic_addr = advertised(&config.quic, transport.local_addr().map_err(system("ask for the QUIC port"))?);
        let http_addr = advertised(&config.http, http_addr);
        let about = NodeReport {
            node: config.node,
            region: config.region.clone(),
            zone: config.zone.clone(),
            pid: std::process::id(),
            quic: quic_addr.to_string(),
            http: http_addr.to_string(),
            data: config.data.display().to_string(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            leads: 0,
            replicas: 0,
            hears: Vec::new(),
            figures: NodeFigures::default(),
        };
        let host_config = HostConfig {
            me: config.node,
            boot: data.boots(),
            nodes,
            roster,
            policies,
            replace_after_s: config.public.replace_after_s,
            key,
            may_found,
            former_world,
            incarnation: data.identity().incarnation,
            first_incarnations: data.met().clone(),
            boots: BootRecords {
                history: data.boot_history().clone(),
                copied: data.is_copied(),
                peer_boots: data.peer_boots().clone(),
            },
            departed: left.collect(),
            snapshot_rate: config.snapshot_rate,
            snapshot_retention: micros(SNAPSHOT_RETENTION),
            memory_bytes: config.memory_bytes,
            turn_fields: MAX_FIELDS_PER_TURN,
            founding,
            is_founding_final: data.founding().is_some(),
            first_map: map,
            map: known,
            rules: world.rules,
            probe_interval: micros(config.probe),
            election_timeout: micros(config.election_timeout),
            lease_grant: micros(config.lease_grant),
            leases: config.leases,
            clock_drift_ppm: config.clock_drift_ppm,
            quarantine: micros(data.record_lease_grant(config.lease_grant)?),
            checkpoint_bytes: config.checkpoint_bytes,
            workers: pool::start(config.workers, pool::MIN_BYTES).map_err(system("start the workers"))?,
            random_seed: random_seed()?,
            report: about,
            cheers: data.cheers()?,
            access,
            audit_interval: config.public.audit_interval.map(micros),
            estate_interval: Some(shard::ESTATE_INTERVAL),
            upgrade: upgrade_config(&data),
        };
        let replicas = shards.len();
        let (figures, scrapes) = telemetry::channel();
        let mut host = Host::new(host_config, shards, clock::now())?;
        let services = Services::open(data.path());
        let expectations_file = ExpectationsFile::open(data.path());
        let shared_settings = SharedSettings::of_node(&config, live.clone());
        let now = clock::now().mono;
        let retention = RecoveredRetention {
            expects_history: services.has_recent_history(),
            expects_archiver: services.reports(now).contains_key(&Service::Archiver),
            merged,
        };
        host.resume_retention(now, retention);
        let limits = LogLimits::new(config.log_bytes, u64::from(config.segment_bytes));
        let reserve = data.reserve().clone();
        let log_config = LogConfig { limits, reserve: reserve.clone(), sync_delay: config.sync_delay };
        let (log, log_done) = LogThread::start(log, log_config).map_err(system("start the log thread"))?;
        let (pages, page_done) = PageThread::start(pages).map_err(system("start the checkpoint thread"))?;
        let (ready, telemetry) =
            (Arc::new(NodeReadiness::starting()), Telemetry::new(peers, config.public.live.certificate.is_some()));
        let (gateways_tap, tap) = gateway::tap(config.clock_drift_ppm);
        let (secrets_sender, secrets) = watch::channel(key_files.secrets(&keyring));
        let users = KeyUsers { transport: Some(transport.clone()), gate: gate.clone(), gateway: secrets_sender };
        let keys = KeyKeeper::start(key_source, key_files, keyring, users);
        let gateway = PendingGateway {
            listeners: Listeners { public: http, admin },
            settings: gateway_setup::settings(
                Configured {
                    node: Some(config.node),
                    name: config.node.to_string(),
                    region: &config.region,
                    nodes: config.nodes(),
                    public: &config.public,
                    threads: config.gateway_threads,
                },
                far,
                live.clone(),
                (gate.clone(), secrets),
                open_file_limit::for_connections(files),
            ),
            node: LocalNode {
                readiness: ready.clone(),
                metrics: Arc::new(figures),
                tap: gateways_tap,
                meters: telemetry.meters(),
            },
        };
        let boot = data.boots();
        let data_info = DataInfo {
            node: config.node,
            path: data.path().to_owned(),
            copied: data.is_copied(),
            marker: (!config.awaits_founding || !is_unmarked).then(|| marker.path().to_owned()),
            awaited_permit,
        };
        let metadata = MetadataWriter::new(data, marker, access_file).map_err(system("start the metadata thread"))?;
        log_sizes(&config);
        tracing::info!(node = %config.node, quic = %quic_addr, http = %http_addr, replicas, boot, "started");
        Ok(Self {
            host,
            transport,
            events,
            log,
            log_done,
            pages,
            page_done,
            clients: ClientSessions::new(gate.clone()),
            gate,
            live,
            keys,
            operator_changes: super::operator_changes::OperatorChanges::default(),
            token_requests: tokio::task::JoinSet::new(),
            sweep_at: Mono(0),
            history: HistoryRelay::default(),
            services,
            processes: ProcessRegistry::new(expectations_file.latest()),
            expectations_file,
            shared_settings,
            gateways: GatewayRegistry::default(),
            announced_time: clock::now(),
            legacy_clients: crate::legacy_clients::LegacyClients::default(),
            gateway: Some(gateway),
            tap,
            ready,
            metadata,
            data: data_info,
            reserve,
            lease_grant: Some(config.lease_grant),
            buffer: Vec::new(),
            telemetry,
            bad_frames: 0,
            timer: clock::Timer::default(),
            upkeep_at: Mono(0),
            pending_welcomes: Vec::new(),
            pushed_locations: BTreeMap::new(),
            account_checks: tokio::task::JoinSet::new(),
            drain: config.public.drain,
            handover: config.public.handover.unwrap_or(DEFAULT_HANDOVER),
            readiness_at: Mono(0),
            reclaim_at: Mono(0),
            scrapes,
        })
    }

    /// Completes when an operator has permitted this node to found a world, which it does once it is opened again. If the node waits for
    /// no permit, this never completes.
    pub fn founding_permitted(&self) -> impl Future<Output = ()> + use<> {
        let (permit, awaited) = (FoundingPermit::in_dir(&self.data.path), self.data.awaited_permit);
        async move {
            match awaited {
                Some(incarnation) => permit.accept(incarnation).await,
                None => std::future::pending().await,
            }
        }
    }
}

fn log_sizes(config: &NodeConfig) {
    tracing::info!(
        memory_limit_mib = MemoryLimit::of_process().mib(),
        memory_mib = config.memory_bytes >> 20,
        sockets = config.public.sockets,
        workers = config.workers,
        gateway_threads = config.gateway_threads,
        "sized"
    );
}

/// This program's version and levels, and the level of the data that it found.
fn upgrade_config(data: &DataDir) -> UpgradeConfig {
    let storage::Upgrade { oldest, hold: (number, on) } = data.upgrade();
    UpgradeConfig {
        program: env!("CARGO_PKG_VERSION").to_owned(),
        reads: FeatureLevel::NEWEST,
        data: data.level(),
        oldest,
        hold: Hold { number, on },
        finalize_after: micros(FINALIZE_AFTER),
    }
}

/// Opens the node's data directory, as soon as no other process holds it.
async fn lock_data_dir(config: &NodeConfig) -> Result<DataDir, NodeError> {
    let (incarnation, begin) = (random_incarnation()?, Instant::now());
    let mut warned = false;
    loop {
        match DataDir::open(&config.data, config.cluster, config.node, incarnation) {
            Err(error @ DataError::InUse { .. }) if begin.elapsed() < LOCK_TIMEOUT => {
                if !std::mem::replace(&mut warned, true) {
                    tracing::warn!("{error}; waiting up to {} s for it to finish", LOCK_TIMEOUT.as_secs());
                }
                sleep(LOCK_RETRY_INTERVAL).await;
            }
            opened => return Ok(opened?),
        }
    }
}

fn random_seed() -> Result<u64, NodeError> {
    getrandom::u64().map_err(|error| NodeError::System { doing: "get random bits", source: error.into() })
}

pub(super) fn random_incarnation() -> Result<Incarnation, NodeError> {
    random_seed().map(Incarnation)
}
