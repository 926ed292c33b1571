//! Node start-up: locks the data directory, recovers the stores, binds the ports, and builds the host.

mod host_config;
mod ports;
mod stored;

use super::Node;
use super::metadata::MetadataWriter;
use crate::client_sessions::ClientSessions;
use crate::error::NodeError;
use crate::founding_permit::FoundingPermit;
use crate::gateway_registry::GatewayRegistry;
use crate::gateway_setup::{Configured, PendingGateway};
use crate::hint_file::HintFile;
use crate::history_relay::HistoryRelay;
use crate::keys::{KeyKeeper, KeySource, KeyUsers};
use crate::load_monitor::LoadMonitor;
use crate::log_thread::{LogConfig, LogLimits, LogThread};
use crate::page_thread::PageThread;
use crate::peer_addresses::PeerAddresses;
use crate::process_registry::ProcessRegistry;
use crate::readiness::NodeReadiness;
use crate::services::Services;
use crate::telemetry::Telemetry;
use crate::{clock, gateway_setup, open_file_limit, telemetry};
use auth::Gate;
use futures_util::future::LocalBoxFuture;
use gateway::{Listeners, LocalNode};
use host::{Host, Mono, RecoveredRetention};
use memory_guard::MemoryGuard;
use settings::{LiveSettings, NodeConfig, SharedSettings};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use storage::{DataDir, DataError, Incarnation, LOCK_TIMEOUT, MergedLogs};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use transport::WanSite;
use wire::vitals::Service;

const LOCK_RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// With the drain and the checkpoints, a node stops within the ten seconds that container engines wait.
const DEFAULT_HANDOVER: Duration = Duration::from_secs(2);

impl Node {
    /// Opens the stores, binds the ports, and recovers. It must be called inside a tokio runtime. The gateway follows `live`.
    ///
    /// The future is boxed so that the threads and tasks that it starts are compiled in this crate. Its caller is optimized for size.
    pub fn open(config: NodeConfig, live: LiveSettings) -> LocalBoxFuture<'static, Result<Self, NodeError>> {
        Box::pin(Self::start(config, live))
    }

    async fn start(config: NodeConfig, live: LiveSettings) -> Result<Self, NodeError> {
        let files = open_file_limit::raise();
        let world = config.world()?;
        let seed = world.seed;
        let key_source =
            KeySource { node: Some(config.node), directory: config.keys.clone(), configured: config.tokens.clone() };
        let key_files = key_source.load()?;

        // The directory comes first: if the node is running already, the error should say so instead of naming a port.
        let mut data = lock_data_dir(&config).await?;
        let mut cluster = stored::read_cluster(&config, &data, world)?;
        let listeners = Listeners {
            public: gateway::bind(config.listen_http)?,
            admin: config.public.http_admin.map(gateway::bind).transpose()?,
            in_memory: None,
        };

        let mut stores = data.open_stores(stored::store_options(&config))?;
        let shards = stored::load_replicas(&config, seed, &mut stores, &mut cluster)?;
        let permission = stored::check_permission(&config, &mut data, &cluster)?;

        let keyring = cluster.roster.record.keyring.clone();
        let identity = key_files.identity(&keyring).expect("the source names a node");
        let gate = Arc::new(Gate::new(key_files.token_keys(&keyring)));
        let (access_file, access) = data.access()?;
        gate.set_removed(cluster.roster.removed.clone());
        gate.enforce(access.after(0));

        let key = identity.key_id();
        let far = config.wan.as_ref().map(|wan| WanSite::new(wan, &config.region)).transpose()?;
        let (transport, events) = ports::bind_transport(&config, &cluster, identity, far.clone())?;
        let report = ports::report(&config, &transport, &listeners, data.boots())?;

        let replicas = shards.len();
        let host_config = host_config::build(&config, &mut data, &cluster, &permission, key, access, report.clone())?;
        let mut host = Host::new(host_config, shards, clock::now())?;
        let services = Services::open(data.path());
        resume_retention(&mut host, &services, stores.merged);

        let limits = LogLimits::new(config.log_bytes, u64::from(config.segment_bytes));
        let reserve = data.reserve().clone();
        let log_config = LogConfig { limits, reserve: reserve.clone(), sync_delay: config.sync_delay };
        let (log, log_done) = LogThread::start(stores.log, log_config).map_err(system("start the log thread"))?;
        let (pages, page_done) = PageThread::start(stores.pages).map_err(system("start the checkpoint thread"))?;

        let (secrets_sender, secrets) = watch::channel(key_files.secrets(&keyring));
        let users = KeyUsers { transport: Some(transport.clone()), gate: gate.clone(), gateway: secrets_sender };
        let keys = KeyKeeper::start(key_source, key_files, keyring, users);

        let peers: Vec<_> = cluster.nodes.iter().copied().filter(|node| *node != config.node).collect();
        let telemetry = Telemetry::new(peers, config.public.live.certificate.is_some());
        let ready = Arc::new(NodeReadiness::starting());
        let (figures, scrapes) = telemetry::channel();
        let (gateways_tap, tap) = gateway::tap(config.clock_drift_ppm);
        let gateway = PendingGateway {
            listeners,
            settings: gateway_setup::settings(
                configured_gateway(&config),
                far,
                live.current().clone(),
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

        let peer_addresses = PeerAddresses::open(data.path());
        for sighting in peer_addresses.recent(clock::now().wall) {
            transport.recall(&sighting);
        }

        let boot = data.boots();
        let expectations_file = HintFile::open(data.path(), "PROCESSES");
        let shared_settings = SharedSettings::of_node(&config, live.current().clone());
        let metadata =
            MetadataWriter::new(data, permission.marker, access_file).map_err(system("start the metadata thread"))?;
        log_sizes(&config);
        tracing::info!(node = %config.node, quic = %report.quic, http = %report.http, replicas, boot, "started");

        Ok(Self {
            host,
            transport,
            events,
            log,
            log_done,
            pages,
            page_done,
            clients: ClientSessions::new(
                gate.clone(),
                (&config.public.live).into(),
                config.public.live.memory_limit,
                tap.scarcity(),
            ),
            load: LoadMonitor::default(),
            memory: MemoryGuard::default(),
            gate,
            live,
            awaits_settings: true,
            keys,
            operator_changes: super::operator_changes::OperatorChanges::default(),
            token_requests: tokio::task::JoinSet::new(),
            sweep_at: Mono(0),
            history: HistoryRelay::default(),
            services,
            processes: ProcessRegistry::new(expectations_file.latest()),
            expectations_file,
            peer_addresses,
            shared_settings,
            gateways: GatewayRegistry::default(),
            announced_time: clock::now(),
            legacy_clients: crate::legacy_clients::LegacyClients::default(),
            gateway: Some(gateway),
            tap,
            ready,
            metadata,
            data: permission.info,
            reserve,
            lease_grant: Some(config.lease_grant),
            buffer: Vec::new(),
            telemetry,
            bad_frames: 0,
            timer: clock::Timer::default(),
            upkeep_at: Mono(0),
            has_wrong_seed: permission.has_wrong_seed,
            pending_welcomes: Vec::new(),
            pushed_locations: BTreeMap::new(),
            account_checks: tokio::task::JoinSet::new(),
            drain: config.public.drain,
            stop_wait: config.stop_wait,
            handover: config.public.handover.unwrap_or(DEFAULT_HANDOVER),
            readiness_at: Mono(0),
            reclaim_at: Mono(0),
            disk_state: wire::DiskState::Sound,
            is_disk_behind: false,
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

fn system(doing: &'static str) -> impl Fn(std::io::Error) -> NodeError {
    move |source| NodeError::System { doing, source }
}

/// Keeps the logs that the archiver and the history service may still need.
fn resume_retention(host: &mut Host, services: &Services, merged: MergedLogs) {
    let now = clock::now().mono;
    let retention = RecoveredRetention {
        expects_history: services.has_recent_history(),
        expects_archiver: services.reports(now).contains_key(&Service::Archiver),
        merged,
    };
    host.resume_retention(now, retention);
}

fn configured_gateway(config: &NodeConfig) -> Configured<'_> {
    Configured {
        node: Some(config.node),
        name: config.node.to_string(),
        region: &config.region,
        nodes: config.nodes(),
        public: &config.public,
        threads: config.gateway_threads,
    }
}

fn log_sizes(config: &NodeConfig) {
    tracing::info!(
        memory_limit_mib = config.public.memory.mib(),
        memory_mib = config.memory_bytes >> 20,
        sockets = config.public.sockets,
        workers = config.workers,
        gateway_threads = config.gateway_threads,
        "sized"
    );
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
