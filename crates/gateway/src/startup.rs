//! The gateway's thread: how it starts, and how it ends.

use crate::access::rate_limits::Limits;
use crate::access::tokens::Access;
use crate::cluster::idempotency::Keys;
use crate::cluster::link::{Address, Link};
use crate::cluster::peer_gateways::Others;
use crate::config::{ReloadableSettings, Settings};
use crate::error::StartError;
use crate::live::{Hub, Tap};
use crate::meters::Meters;
use crate::routes::operator_auth::OwnDoor;
use crate::routes::{self, health::Readiness, metrics::MetricsSource, middleware::cors};
use crate::server::connection_limits::{Places, Room};
use crate::server::http::{Service, serve, told_to_stop};
use crate::server::tls::{Certificate, Watched, acceptor};
use crate::state::App;
use axum::Extension;
use std::net::TcpListener;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::thread;
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::sync::{Mutex, Semaphore, watch};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tower_http::cors::CorsLayer;

/// When the node stops, WebSockets are told, and have this long to say goodbye.
const FAREWELL: Duration = Duration::from_secs(1);
/// How often the certificate's files are checked even if no one reports a change.
const RENEWED: Duration = Duration::from_mins(1);

/// The most connections at a time to the operators' own address.
const ADMIN: Room = Room { served: 56, refused: 8, files: 64 };

/// What a gateway gets from its node.
pub struct LocalNode {
    /// Whether it is ready.
    pub readiness: Arc<dyn Readiness>,
    /// The node's metrics.
    pub figures: Arc<dyn MetricsSource>,
    /// The changes that its replicas apply.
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
    /// Tells the gateway to stop: WebSockets are told at once, and requests in progress may finish.
    pub fn stop(&self) {
        self.stop.send_replace(true);
    }

    /// Waits until the gateway has ended, for at most this long.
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
    /// The operators' own address, which needs no token. Always plain HTTP.
    pub admin: Option<TcpListener>,
}

/// Starts a gateway on a thread of its own.
pub fn start(listeners: Listeners, settings: Settings, node: LocalNode) -> Result<Running, StartError> {
    let system = |doing| move |source| StartError::System { doing, source };
    let access = Access::load(settings.tokens, &settings.keys)?;
    crate::access::tokens::own_token(&settings.keys)?;
    let files = settings.live.borrow().certificate.clone();
    let certificate = files.as_ref().map(Certificate::load).transpose()?.map(Arc::new);
    let tls = certificate
        .map(|certificate| Ok::<_, StartError>((acceptor(certificate.clone())?, certificate)))
        .transpose()?;
    let cors = cors(&settings.allow_origins)?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(system("start the gateway's runtime"))?;
    let (stop, stopping) = watch::channel(false);
    let work = async move {
        if let Err(error) = run(listeners, settings, node, access, tls, cors, stopping).await {
            tracing::error!(%error, "the gateway has ended");
        }
    };
    let thread = thread::Builder::new().name("gateway".into()).spawn(move || {
        // Behind a pointer, the gateway's code is compiled once, and not for each way in which tokio can run it.
        let work: Pin<&mut dyn Future<Output = ()>> = pin!(work);
        runtime.block_on(work);
        // (A name server that does not answer must not keep the node from ending.)
        runtime.shutdown_background();
    });
    Ok(Running { stop, thread: thread.map_err(system("start the gateway's thread"))? })
}

async fn run(
    listeners: Listeners,
    settings: Settings,
    node: LocalNode,
    access: Access,
    tls: Option<(TlsAcceptor, Arc<Certificate>)>,
    cors: CorsLayer,
    stopping: watch::Receiver<bool>,
) -> Result<(), StartError> {
    let system = |doing| move |source| StartError::System { doing, source };
    let listener = tokio::net::TcpListener::from_std(listeners.public).map_err(system("listen"))?;
    let admin = listeners.admin.map(tokio::net::TcpListener::from_std).transpose().map_err(system("listen"))?;
    let LocalNode { readiness, figures, tap, meters } = node;
    let link = Link::begin(Address {
        cluster: settings.tokens.cluster,
        node: settings.node,
        nodes: settings.nodes.clone(),
        keys: settings.keys.clone(),
        far: settings.far.clone(),
    })?;
    // Each block that is followed elsewhere has a request that waits there, and some questions go to thousands of shards. However many people
    // watch and ask, players' commands do not wait.
    let patient = link.another();
    let hub = Hub::begin(settings.node, patient.clone(), tap, meters.clone());
    let scheme = if tls.is_some() || settings.behind_https { "https" } else { "http" };
    let others = if settings.tell_nodes {
        Others::begin(scheme, settings.node, &settings.nodes, link.clone())
    } else {
        Others::untold()
    };
    let (room, sockets) = Room::divide(settings.files, settings.connections, settings.sockets);
    let any = settings.allow_origins.iter().any(|origin| origin == "*");
    let app = Arc::new(App {
        cluster: settings.tokens.cluster.to_string(),
        node: settings.node.to_string(),
        region: settings.region.clone(),
        others,
        origins: (!any).then(|| settings.allow_origins.clone()),
        access,
        keys: Keys::default(),
        numbers: Keys::default(),
        limits: Limits::new(settings.live.borrow().clone()),
        link,
        patient,
        hub,
        meters,
        sockets: Arc::new(Semaphore::new(sockets)),
        stopping: stopping.clone(),
        viewers: AtomicU64::new(0),
        report: Mutex::new(None),
    });
    app.access.set_operators_only(settings.live.borrow().operators_only);
    let (tls, certificate) = tls.unzip();
    tokio::spawn(follow(app.clone(), settings.live, certificate));
    let service = routes::service(&app, readiness, figures, cors);
    let places = |room| Places::new(room, app.meters.refused.clone());
    let until = || {
        let mut stopping = stopping.clone();
        async move { told_to_stop(&mut stopping).await }
    };
    let operators = async {
        let Some(admin) = admin else { return Ok(()) };
        let routes = service.routes.clone().layer(Extension(OwnDoor));
        serve(admin, Service { routes, ..service.clone() }, None, settings.times, places(ADMIN), until()).await
    };
    let public = serve(listener, service.clone(), tls, settings.times, places(room), until());
    tokio::try_join!(public, operators).map_err(system("take connections"))?;
    let all = u32::try_from(sockets).unwrap_or(u32::MAX);
    let _ = timeout(FAREWELL, app.sockets.acquire_many(all)).await;
    Ok(())
}

/// Applies changed settings, and reloads the certificate when its files change.
async fn follow(app: Arc<App>, mut live: watch::Receiver<ReloadableSettings>, certificate: Option<Arc<Certificate>>) {
    let mut watched = certificate.map(Watched::new);
    loop {
        let now = live.borrow_and_update().clone();
        if let (Some(watched), Some(files)) = (&mut watched, &now.certificate) {
            app.meters.certificate.set(watched.reload(files).as_secs_f64());
        }
        app.access.set_operators_only(now.operators_only);
        app.limits.set(now);
        // An error means that there will be no more changes.
        if let Ok(Err(_)) = timeout(RENEWED, live.changed()).await {
            return;
        }
    }
}
