//! Starts the gateway on its own threads, and shuts it down.

use crate::access::admission::Admission;
use crate::config::Settings;
use crate::error::StartError;
use crate::handover::Handover;
use crate::routes::{Listener, Routes};
use crate::server::connection_limits::{ConnectionLimiter, ConnectionLimits};
use crate::server::http::{serve, shutdown_signalled};
use crate::server::in_memory::{self, InMemoryListener};
use crate::server::tls::{Certificate, acceptor};
use crate::upkeep;
use crate::wiring::{Controls, LocalNode, wire};
use std::net::TcpListener;
use std::num::NonZeroUsize;
use std::pin::{Pin, pin};
use std::sync::{Arc, Weak};
use std::thread::{self, JoinHandle};
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;

/// How long WebSockets may take to close at shutdown.
const SOCKET_CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// The connection limits of the admin listener.
const ADMIN_LIMITS: ConnectionLimits = ConnectionLimits { served: 56, refused: 8, files: 64 };

/// A running gateway.
#[derive(Debug)]
pub struct Running {
    controls: Controls,
    /// `None` once it is being joined.
    thread: Option<JoinHandle<()>>,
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
        self.controls.admission.is_overloaded() || self.controls.admission.is_full()
    }

    /// Whether the gateway's thread has ended.
    pub fn has_ended(&self) -> bool {
        self.thread.as_ref().is_none_or(JoinHandle::is_finished)
    }

    /// Completes when every shard would keep its quorum without the gateway's node, or after `limit`. A node that has never reached its
    /// cluster does not wait.
    pub fn await_ok_to_stop(&self, limit: Duration) -> impl Future<Output = ()> + use<> {
        let cluster = self.controls.cluster.clone();
        async move {
            let Some(cluster) = cluster.get().and_then(Weak::upgrade).filter(|_| !limit.is_zero()) else { return };
            if timeout(limit, cluster.await_ok_to_stop()).await.is_err() {
                tracing::warn!("this node stops although some shard may lose its quorum: the wait is over");
            }
        }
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
    /// Further players, for a benchmark.
    pub in_memory: Option<InMemoryListener>,
}

/// Starts a gateway on threads of its own.
pub fn start(listeners: Listeners, settings: Settings, node: LocalNode) -> Result<Running, StartError> {
    let system = |doing| move |source| StartError::System { doing, source };
    let files = settings.live.borrow().certificate.clone();
    let certificate = files.as_ref().map(Certificate::load).transpose()?.map(Arc::new);
    let tls = certificate
        .map(|certificate| Ok::<_, StartError>((acceptor(certificate.clone())?, certificate)))
        .transpose()?;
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
        cluster: Arc::default(),
    };
    let serve = run(listeners, settings, node, tls, limits, controls.clone());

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

/// Reads the certificate that these settings name, as a start does.
pub fn check_certificate(settings: &settings::ReloadableSettings) -> Result<(), StartError> {
    settings.certificate.as_ref().map(Certificate::load).transpose()?;
    Ok(())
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
    limits: ConnectionLimits,
    controls: Controls,
) -> Result<(), StartError> {
    let system = |doing| move |source| StartError::System { doing, source };
    let listener = tokio::net::TcpListener::from_std(listeners.public).map_err(system("listen"))?;
    let admin = listeners.admin.map(tokio::net::TcpListener::from_std).transpose().map_err(system("listen"))?;
    let address = listener.local_addr().map_err(system("listen"))?;
    let (tls, certificate) = tls.unzip();

    let scarcity = node.tap.scarcity.clone();
    let routes = wire(&settings, node, &controls, tls.is_some());
    let Routes { api, sockets, .. } = &routes;
    let limiter = |limits| ConnectionLimiter::new(limits, sockets.meters.refused.clone(), scarcity.clone());
    let connections = limiter(limits);

    tokio::spawn(upkeep::apply_reloads(
        api.limits.clone(),
        sockets.slow_log.clone(),
        settings.live.clone(),
        certificate,
        sockets.meters.certificate.clone(),
    ));
    tokio::spawn(upkeep::sweep(
        api.limits.clone(),
        connections.clone(),
        api.cluster.watch_link.clone(),
        sockets.followed_documents.clone(),
        settings.live.clone(),
    ));
    tokio::spawn(upkeep::hide_deleted_authors(api.cluster.watch_link.clone(), api.auth.gate.clone()));
    tokio::spawn(upkeep::sample_socket_memory(scarcity.clone(), address));

    let shutdown = || {
        let mut stopping = controls.stop.subscribe();
        async move { shutdown_signalled(&mut stopping).await }
    };
    let operators = async {
        let Some(admin) = admin else { return Ok(()) };
        let service = routes.service(Listener::Admin);
        serve(admin, service, None, settings.timeouts, limiter(ADMIN_LIMITS), shutdown()).await
    };
    let service = routes.service(Listener::Public);
    if let Some(streams) = listeners.in_memory {
        tokio::spawn(in_memory::serve(streams, service.routes.clone()));
    }
    let public = serve(listener, service, tls, settings.timeouts, connections, shutdown());
    let monitor = async {
        api.cluster.connected().await;
        controls.cluster.get_or_init(|| Arc::downgrade(&api.cluster));
        controls.is_connected.send_replace(true);
        upkeep::sample_lag(&api.hub, &controls.admission, &settings.live).await
    };
    tokio::select! {
        served = async { tokio::try_join!(public, operators) } => served.map_err(system("accept connections"))?,
        never = monitor => match never {},
        never = upkeep::admit_returns(&api.hub, &sockets.returns, &scarcity) => match never {},
    };

    let _ = timeout(SOCKET_CLOSE_TIMEOUT, controls.admission.all_sockets_closed()).await;
    Ok(())
}
