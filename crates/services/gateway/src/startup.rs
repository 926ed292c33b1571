//! Starts the gateway on its own threads, wires its parts together, and shuts it down.

use crate::access::admission::Admission;
use crate::access::known_services::KnownServices;
use crate::access::rate_limits::RateLimits;
use crate::access::tokens::Authenticator;
use crate::accounts::{cleanup, node_calls, notes};
use crate::cluster::birth_checks::BirthChecks;
use crate::cluster::idempotency::{IdempotencyKeys, ReuseDetector};
use crate::cluster::link::{Link, LinkConfig};
use crate::cluster::peer_gateways::PeerGateways;
use crate::cluster::scans::ScanQueue;
use crate::cluster::tap::Tap;
use crate::config::Settings;
use crate::error::StartError;
use crate::game_server::GameServer;
use crate::handover::Handover;
use crate::history_queries::MAX_LONG_POLLS;
use crate::meters::Meters;
use crate::routes::health::{OnceConnected, Readiness};
use crate::routes::{self, Listener, metrics::MetricsSource, middleware::cors};
use crate::server::connection_limits::{ConnectionLimiter, ConnectionLimits};
use crate::server::http::{serve, shutdown_signalled};
use crate::server::socket_memory;
use crate::server::tls::{Certificate, CertificateWatcher, acceptor};
use crate::state::AppState;
use live_views::{Hub, Inboxes, SceneShares};
use oidc::RelyingParty;
use settings::ReloadableSettings;
use shares::{MAX_FOLLOWED_DOCUMENTS, Pool, Quota, Resource, fit_followed_documents};
use std::convert::Infallible;
use std::net::{SocketAddr, TcpListener};
use std::num::NonZeroUsize;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::thread::{self, JoinHandle};
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tower_http::cors::CorsLayer;
use wire::history::Audience;

/// How long WebSockets may take to close at shutdown.
const SOCKET_CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// How often the certificate's files are read without a reload signal.
const CERTIFICATE_POLL_INTERVAL: Duration = Duration::from_mins(1);
/// How often the lag is sampled while many clients cause a noticeable one, and otherwise.
const LAG_INTERVAL: Duration = Duration::from_millis(20);
const IDLE_LAG_INTERVAL: Duration = Duration::from_millis(250);
const NOTICEABLE_LAG: Duration = Duration::from_millis(5);

/// The least pause between two measurements of the sockets' buffers, and its least multiple of the time that one takes.
const SOCKET_MEMORY_INTERVAL: Duration = Duration::from_secs(1);
const SOCKET_MEMORY_PAUSE_FACTOR: u32 = 20;

const UPKEEP_INTERVAL: Duration = Duration::from_secs(2);
/// The connection limits of the admin listener.
const ADMIN_LIMITS: ConnectionLimits = ConnectionLimits { served: 56, refused: 8, files: 64 };

/// What a gateway gets from its node, or from a standalone gateway's driver.
pub struct LocalNode {
    /// The node's readiness.
    pub readiness: Arc<dyn Readiness>,
    /// The node's metrics.
    pub metrics: Arc<dyn MetricsSource>,
    /// The channels from the node's driver.
    pub tap: Tap,
    /// The gateway's own metrics, which the node publishes.
    pub meters: Meters,
}

/// A running gateway.
#[derive(Debug)]
pub struct Running {
    controls: Controls,
    /// `None` once it is being joined.
    thread: Option<JoinHandle<()>>,
}

/// What a gateway shares with its driver.
#[derive(Clone, Debug)]
struct Controls {
    stop: watch::Sender<bool>,
    handover: watch::Sender<Option<Handover>>,
    admission: Arc<Admission>,
    is_connected: watch::Sender<bool>,
}

impl Running {
    /// Completes when the gateway has first reached the cluster.
    pub fn connected(&self) -> impl Future<Output = ()> + use<> {
        let mut is_connected = self.controls.is_connected.subscribe();
        async move { drop(is_connected.wait_for(|it| *it).await) }
    }

    /// The number of open WebSockets.
    pub fn sockets(&self) -> usize {
        self.controls.admission.sockets()
    }

    /// Whether newcomers are turned away.
    pub fn is_overloaded(&self) -> bool {
        self.controls.admission.is_overloaded()
    }

    /// Whether the gateway's thread has ended.
    pub fn has_ended(&self) -> bool {
        self.thread.as_ref().is_none_or(JoinHandle::is_finished)
    }

    /// Refuses new WebSockets, and closes the open ones at an even rate, within `limit`. HTTP requests are still served.
    pub fn hand_over(&self, limit: Duration) -> impl Future<Output = ()> + use<> {
        let controls = self.controls.clone();
        async move {
            let handover = Handover::begin(controls.admission.sockets(), limit);
            controls.handover.send_replace(Some(handover));
            sleep(handover.duration).await;
        }
    }

    /// Begins the shutdown: WebSockets close at once, and requests in flight may finish.
    pub fn stop(&self) {
        self.controls.handover.send_replace(Some(Handover::begin(0, Duration::ZERO)));
        self.controls.stop.send_replace(true);
    }

    /// Stops the gateway, and waits at most `within` for its thread.
    pub async fn ended(mut self, within: Duration) {
        self.stop();
        let Some(thread) = self.thread.take() else { return };
        let ended = tokio::task::spawn_blocking(move || thread.join());
        if timeout(within, ended).await.is_err() {
            tracing::warn!("the gateway did not stop in time");
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.stop();
    }
}

/// The sockets on which a gateway listens.
#[derive(Debug)]
pub struct Listeners {
    /// The public address.
    pub public: TcpListener,
    /// The admin listener, which needs no token. Always plain HTTP.
    pub admin: Option<TcpListener>,
}

/// Starts a gateway on threads of its own.
pub fn start(listeners: Listeners, settings: Settings, node: LocalNode) -> Result<Running, StartError> {
    let system = |doing| move |source| StartError::System { doing, source };
    let files = settings.live.borrow().certificate.clone();
    let certificate = files.as_ref().map(Certificate::load).transpose()?.map(Arc::new);
    let tls = certificate
        .map(|certificate| Ok::<_, StartError>((acceptor(certificate.clone())?, certificate)))
        .transpose()?;
    let cors = cors(&settings.allow_origins)?;
    let runtime = runtime(settings.threads).map_err(system("start the gateway's runtime"))?;

    let (limits, sockets) = ConnectionLimits::divide(settings.files, settings.connections, settings.sockets);
    if sockets < settings.sockets || limits.served < settings.connections {
        tracing::info!(
            sockets,
            connections = limits.served,
            "the hard limit on open files allows fewer than are configured"
        );
    }
    let admission =
        Arc::new(Admission::new(sockets, node.tap.scarcity.clone(), node.meters.shed.clone(), node.meters.lag.clone()));
    let controls = Controls {
        stop: watch::Sender::default(),
        handover: watch::Sender::default(),
        admission,
        is_connected: watch::Sender::default(),
    };
    let serve = run(listeners, settings, node, tls, cors, limits, controls.clone());

    let work = async move {
        if let Err(error) = serve.await {
            tracing::error!(%error, "the gateway has failed");
        }
    };
    let thread = thread::Builder::new().name("gateway".into()).spawn(move || {
        // Type erasure keeps tokio from instantiating this large future several times, which saves build time.
        let work: Pin<&mut dyn Future<Output = ()>> = pin!(work);
        runtime.block_on(work);
        // A hanging DNS lookup must not block the shutdown.
        runtime.shutdown_background();
    });
    Ok(Running { controls, thread: Some(thread.map_err(system("start the gateway's thread"))?) })
}

/// With several threads, the one that calls `block_on` only accepts connections.
fn runtime(threads: NonZeroUsize) -> std::io::Result<Runtime> {
    let mut builder = if threads.get() == 1 { Builder::new_current_thread() } else { Builder::new_multi_thread() };
    builder.worker_threads(threads.get()).thread_name("gateway").enable_all().build()
}

async fn run(
    listeners: Listeners,
    settings: Settings,
    node: LocalNode,
    tls: Option<(TlsAcceptor, Arc<Certificate>)>,
    cors: CorsLayer,
    limits: ConnectionLimits,
    controls: Controls,
) -> Result<(), StartError> {
    let system = |doing| move |source| StartError::System { doing, source };
    let listener = tokio::net::TcpListener::from_std(listeners.public).map_err(system("listen"))?;
    let admin = listeners.admin.map(tokio::net::TcpListener::from_std).transpose().map_err(system("listen"))?;
    let LocalNode { readiness, metrics, tap, meters } = node;
    let readiness = Arc::new(OnceConnected { node: readiness, is_connected: controls.is_connected.subscribe() });
    let cluster = settings.gate.keys().cluster;
    let link = Link::connect(LinkConfig {
        cluster,
        node: settings.node,
        nodes: settings.nodes.clone(),
        secrets: settings.secrets.clone(),
        far: settings.far.clone(),
        local_port: settings.local_port.clone(),
    });
    // Neither commands nor views may queue behind queries to thousands of shards, nor behind each other.
    let (slow_link, watch_link) = (link.with_own_client(), link.with_own_client());
    let Tap {
        level,
        key_places,
        recoveries,
        calls,
        notes,
        gate_version,
        access_watchers,
        gate_expiry,
        leads_directory,
        samples,
        auditor,
        game_server,
        online,
        scarcity,
    } = tap;
    tokio::spawn(auditor.run(samples, slow_link.clone(), meters.audit.clone()));
    let shares = SceneShares::new(settings.live.borrow().memory_limit, scarcity.clone());
    let hub = Hub::spawn(
        settings.name.clone(),
        watch_link.pending(),
        slow_link.pending(),
        recoveries.clone(),
        shares,
        meters.views.clone(),
    );
    let scheme = if tls.is_some() || settings.behind_https { "https" } else { "http" };
    let peers =
        if settings.tell_nodes { PeerGateways::spawn(scheme, &settings, link.clone()) } else { PeerGateways::none() };

    let any = settings.allow_origins.iter().any(|origin| origin == "*");
    let app = Arc::new(AppState {
        cluster: cluster.to_string(),
        name: settings.name.clone(),
        node: settings.node,
        region: settings.region.clone(),
        peers,
        origins: (!any).then(|| settings.allow_origins.clone()),
        auth: Authenticator::new(settings.gate.clone(), gate_expiry, settings.secrets.clone()),
        births: BirthChecks::new(link.clone(), recoveries),
        reservations: Arc::default(),
        oidc: RelyingParty::default(),
        game_server: GameServer::new(settings.live.clone(), meters.clone(), game_server),
        settings: settings.live.clone(),
        gate_version,
        access_watchers,
        socket_idle: settings.timeouts.socket_idle,
        idempotency_keys: IdempotencyKeys::new(key_places),
        request_numbers: ReuseDetector::default(),
        limits: RateLimits::new(settings.live.borrow().clone()),
        long_polls: Pool::new(Resource::LONG_POLLS, MAX_LONG_POLLS, scarcity.clone()),
        followed_documents: Pool::new(Resource::FOLLOWED_DOCUMENTS, MAX_FOLLOWED_DOCUMENTS, scarcity.clone()),
        reads: Quota::new(Resource::READS, client::RequestOptions::default().max_in_flight, scarcity.clone()),
        known_services: KnownServices::default(),
        scarcity,
        link,
        slow_link,
        summary_scans: ScanQueue::default(),
        land_scans: ScanQueue::default(),
        watch_link,
        hub,
        online,
        inboxes: Inboxes::default(),
        level,
        meters,
        admission: controls.admission.clone(),
        slow_log: Arc::default(),
        handover: controls.handover.subscribe(),
        stopping: controls.stop.subscribe(),
        next_viewer_id: AtomicU64::new(0),
        status_cache: Mutex::new(None),
    });
    let (tls, certificate) = tls.unzip();
    tokio::spawn(apply_reloads(app.clone(), settings.live, certificate));
    tokio::spawn(node_calls::serve(app.clone(), calls));
    tokio::spawn(review_providers(app.clone()));
    tokio::spawn(follow_news(app.clone()));
    tokio::spawn(notes::record_all(app.clone(), notes));
    tokio::spawn(app.reservations.clone().release_unused(app.slow_link.clone()));
    tokio::spawn(cleanup::run(app.clone(), leads_directory));
    let service = routes::service(
        &app,
        readiness.clone(),
        metrics.clone(),
        Listener::Public(Box::new(cors)),
        settings.tell_nodes,
    );
    let limiter = |limits| ConnectionLimiter::new(limits, app.meters.refused.clone(), app.scarcity.clone());
    let connections = limiter(limits);
    tokio::spawn(upkeep(app.clone(), connections.clone()));
    tokio::spawn(sample_socket_memory(app.clone(), listener.local_addr().map_err(system("listen"))?));
    let shutdown = || {
        let mut stopping = controls.stop.subscribe();
        async move { shutdown_signalled(&mut stopping).await }
    };
    let operators = async {
        let Some(admin) = admin else { return Ok(()) };
        let service = routes::service(&app, readiness, metrics, Listener::Admin, settings.tell_nodes);
        serve(admin, service, None, settings.timeouts, limiter(ADMIN_LIMITS), shutdown()).await
    };
    let public = serve(listener, service, tls, settings.timeouts, connections, shutdown());
    let monitor = async {
        for link in [&app.link, &app.slow_link, &app.watch_link] {
            link.client().await;
        }
        controls.is_connected.send_replace(true);
        sample_lag(&app).await
    };
    tokio::select! {
        served = async { tokio::try_join!(public, operators) } => served.map_err(system("accept connections"))?,
        never = monitor => match never {},
    };

    let _ = timeout(SOCKET_CLOSE_TIMEOUT, app.admission.all_sockets_closed()).await;
    Ok(())
}

/// Measures how late a timer and a round trip through the hub are. That covers the runtime's queues and the hub's.
async fn sample_lag(app: &AppState) -> Infallible {
    let mut pause = IDLE_LAG_INTERVAL;
    loop {
        let began = Instant::now();
        sleep(pause).await;
        app.hub.ping().await;

        let interval = began.elapsed();
        let lag = interval.saturating_sub(pause);
        app.admission.observe(lag, interval, app.settings.borrow().overload_lag);

        let is_lagging = lag >= NOTICEABLE_LAG || app.admission.is_overloaded();
        pause = if is_lagging && app.admission.is_crowded() { LAG_INTERVAL } else { IDLE_LAG_INTERVAL };
    }
}

/// Expires the tables of callers, reports the connections for the account of memory, and bounds the followed documents.
async fn upkeep(app: Arc<AppState>, connections: ConnectionLimiter) {
    loop {
        app.scarcity.heavy_callers.expire();
        app.summary_scans.sweep();
        app.land_scans.sweep();
        app.scarcity.set_connections(connections.open());

        let followed_bytes = app.watch_link.try_client().map_or(0, |client| client.followed_bytes());
        let memory_limit = app.settings.borrow().memory_limit;
        fit_followed_documents(&app.followed_documents, followed_bytes, memory_limit);

        sleep(UPKEEP_INTERVAL).await;
    }
}

/// Reports the kernel's share of the connections for the account of memory.
async fn sample_socket_memory(app: Arc<AppState>, listener: SocketAddr) {
    let mut has_warned = false;
    loop {
        // It is timed on its own thread, so that the lag of an overload does not make it rarer.
        let measure = move || {
            let began = Instant::now();
            (socket_memory::measure(listener), began.elapsed())
        };
        let Ok((measured, took)) = tokio::task::spawn_blocking(measure).await else { return };

        if let Err(error) = &measured
            && !std::mem::replace(&mut has_warned, true)
        {
            tracing::warn!(%error, "cannot measure the sockets' buffers: only a control group's limit covers them");
        }
        app.scarcity.set_socket_buffer_bytes(measured.unwrap_or(0));

        sleep(SOCKET_MEMORY_INTERVAL.max(took * SOCKET_MEMORY_PAUSE_FACTOR)).await;
    }
}

async fn review_providers(app: Arc<AppState>) {
    app.oidc.review_providers(app.settings.clone()).await;
}

async fn follow_news(app: Arc<AppState>) {
    let Some(client) = app.watch_link.client().await else { return };
    app.inboxes.clone().follow(client.history().on_behalf_of(Audience::Trusted, app.nearby_node(&client))).await;
}

/// Applies changed settings, and reloads the certificate when its files change.
async fn apply_reloads(
    app: Arc<AppState>,
    mut live: watch::Receiver<ReloadableSettings>,
    certificate: Option<Arc<Certificate>>,
) {
    let mut watcher = certificate.map(CertificateWatcher::new);
    loop {
        let settings = live.borrow_and_update().clone();
        if let (Some(watcher), Some(files)) = (&mut watcher, &settings.certificate) {
            app.meters.certificate.set(watcher.reload(files).as_secs_f64());
        }
        app.slow_log.set_threshold(settings.slow_request);
        app.limits.set(settings);
        // An error means that there will be no more changes.
        if let Ok(Err(_)) = timeout(CERTIFICATE_POLL_INTERVAL, live.changed()).await {
            return;
        }
    }
}
