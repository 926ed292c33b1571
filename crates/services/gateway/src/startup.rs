//! Starts the gateway on its own threads, wires its parts together, and shuts it down.

use crate::access::oidc::RelyingParty;
use crate::access::rate_limits::RateLimits;
use crate::access::tokens::Authenticator;
use crate::accounts::{deletion, node_calls, notes};
use crate::cluster::birth_checks::BirthChecks;
use crate::cluster::idempotency::ReuseDetector;
use crate::cluster::link::{Link, LinkConfig};
use crate::cluster::peer_gateways::PeerGateways;
use crate::cluster::scans::ScanQueue;
use crate::cluster::tap::Tap;
use crate::config::{ReloadableSettings, Settings};
use crate::error::StartError;
use crate::live::{Hub, Inboxes};
use crate::meters::Meters;
use crate::routes::operator_auth::AdminListener;
use crate::routes::{self, health::Readiness, metrics::MetricsSource, middleware::cors};
use crate::server::connection_limits::{ConnectionLimiter, ConnectionLimits};
use crate::server::http::{serve, shutdown_signalled};
use crate::server::tls::{Certificate, CertificateWatcher, acceptor};
use crate::state::AppState;
use axum::Extension;
use std::net::TcpListener;
use std::num::NonZeroUsize;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::thread::{self, JoinHandle};
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{Mutex, Semaphore, watch};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tower_http::cors::CorsLayer;
use wire::history::Audience;

/// How long WebSockets may take to close at shutdown.
const SOCKET_CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// How often the certificate's files are read without a reload signal.
const CERTIFICATE_POLL_INTERVAL: Duration = Duration::from_mins(1);

/// The connection limits of the admin listener.
const ADMIN_LIMITS: ConnectionLimits = ConnectionLimits { served: 56, refused: 8, files: 64 };

/// What a gateway gets from its node.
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
    stop: watch::Sender<bool>,
    thread: JoinHandle<()>,
}

impl Running {
    /// Begins the shutdown: WebSockets close at once, and requests in flight may finish.
    pub fn stop(&self) {
        self.stop.send_replace(true);
    }

    /// Stops the gateway, and waits at most `within` for its thread.
    pub async fn ended(self, within: Duration) {
        self.stop();
        let ended = tokio::task::spawn_blocking(move || self.thread.join());
        if timeout(within, ended).await.is_err() {
            tracing::warn!("the gateway did not stop in time");
        }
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
    let (stop, stopping) = watch::channel(false);
    let work = async move {
        if let Err(error) = run(listeners, settings, node, tls, cors, stopping).await {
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
    Ok(Running { stop, thread: thread.map_err(system("start the gateway's thread"))? })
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
    stopping: watch::Receiver<bool>,
) -> Result<(), StartError> {
    let system = |doing| move |source| StartError::System { doing, source };
    let listener = tokio::net::TcpListener::from_std(listeners.public).map_err(system("listen"))?;
    let admin = listeners.admin.map(tokio::net::TcpListener::from_std).transpose().map_err(system("listen"))?;
    let LocalNode { readiness, metrics, tap, meters } = node;
    let cluster = settings.gate.keys().cluster;
    let link = Link::connect(LinkConfig {
        cluster,
        node: settings.node,
        nodes: settings.nodes.clone(),
        secrets: settings.secrets.clone(),
        far: settings.far.clone(),
    });
    // Neither commands nor views may queue behind queries to thousands of shards, nor behind each other.
    let (slow_link, watch_link) = (link.with_own_client(), link.with_own_client());
    let Tap { level, recoveries, calls, notes, gate_version, leads_directory, samples, auditor } = tap;
    tokio::spawn(auditor.run(samples, slow_link.clone(), meters.audit.clone()));
    let hub = Hub::spawn(settings.node, watch_link.clone(), slow_link.clone(), recoveries.clone(), meters.clone());
    let scheme = if tls.is_some() || settings.behind_https { "https" } else { "http" };
    let peers = if settings.tell_nodes {
        PeerGateways::spawn(scheme, settings.node, &settings.nodes, link.clone())
    } else {
        PeerGateways::none()
    };
    let (limits, sockets) = ConnectionLimits::divide(settings.files, settings.connections, settings.sockets);
    let any = settings.allow_origins.iter().any(|origin| origin == "*");
    let app = Arc::new(AppState {
        cluster: cluster.to_string(),
        node: settings.node.to_string(),
        region: settings.region.clone(),
        peers,
        origins: (!any).then(|| settings.allow_origins.clone()),
        auth: Authenticator::new(settings.gate.clone(), settings.secrets.clone()),
        births: BirthChecks::new(link.clone(), recoveries),
        oidc: RelyingParty::default(),
        settings: settings.live.clone(),
        gate_version,
        socket_idle: settings.timeouts.socket_idle,
        idempotency_keys: ReuseDetector::default(),
        request_numbers: ReuseDetector::default(),
        limits: RateLimits::new(settings.live.borrow().clone()),
        link,
        slow_link,
        summary_scans: ScanQueue::default(),
        land_scans: ScanQueue::default(),
        watch_link,
        hub,
        inboxes: Inboxes::default(),
        level,
        meters,
        sockets: Arc::new(Semaphore::new(sockets)),
        stopping: stopping.clone(),
        next_viewer_id: AtomicU64::new(0),
        status_cache: Mutex::new(None),
    });
    let (tls, certificate) = tls.unzip();
    tokio::spawn(apply_reloads(app.clone(), settings.live, certificate));
    tokio::spawn(node_calls::serve(app.clone(), calls));
    tokio::spawn(follow_news(app.clone()));
    tokio::spawn(notes::record_all(app.clone(), notes));
    tokio::spawn(deletion::run(app.clone(), leads_directory));
    let service = routes::service(&app, readiness.clone(), metrics.clone(), Some(cors), settings.tell_nodes);
    let limiter = |limits| ConnectionLimiter::new(limits, app.meters.refused.clone());
    let shutdown = || {
        let mut stopping = stopping.clone();
        async move { shutdown_signalled(&mut stopping).await }
    };
    let operators = async {
        let Some(admin) = admin else { return Ok(()) };
        // This address needs no token, so no page of another origin may read its answers.
        let mut service = routes::service(&app, readiness, metrics, None, settings.tell_nodes);
        service.routes = service.routes.layer(Extension(AdminListener));
        serve(admin, service, None, settings.timeouts, limiter(ADMIN_LIMITS), shutdown()).await
    };
    let public = serve(listener, service, tls, settings.timeouts, limiter(limits), shutdown());
    tokio::try_join!(public, operators).map_err(system("accept connections"))?;
    let all = u32::try_from(sockets).unwrap_or(u32::MAX);
    let _ = timeout(SOCKET_CLOSE_TIMEOUT, app.sockets.acquire_many(all)).await;
    Ok(())
}

async fn follow_news(app: Arc<AppState>) {
    let Some(client) = app.watch_link.client().await else { return };
    app.inboxes.clone().follow(client.history().on_behalf_of(Audience::Trusted, app.node.parse().ok())).await;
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
        app.limits.set(settings);
        // An error means that there will be no more changes.
        if let Ok(Err(_)) = timeout(CERTIFICATE_POLL_INTERVAL, live.changed()).await {
            return;
        }
    }
}
