//! The gateway's periodic tasks: they measure load and memory, expire tables, and apply reloaded settings.

use crate::access::admission::Admission;
use crate::access::limits::Limits;
use crate::access::return_queue::{self, ReturnQueue};
use crate::cluster::link::Link;
use crate::server::connection_limits::ConnectionLimiter;
use crate::server::socket_memory;
use crate::server::timing::SlowLog;
use crate::server::tls::{Certificate, CertificateWatcher};
use auth::Gate;
use live_views::Hub;
use metrics::Gauge;
use settings::ReloadableSettings;
use shares::{Pool, Scarcity, fit_followed_documents};
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

/// How often the certificate's files are read without a reload signal.
const CERTIFICATE_POLL_INTERVAL: Duration = Duration::from_mins(1);
/// How often the lag is sampled while many clients cause a noticeable one, and otherwise.
const LAG_INTERVAL: Duration = Duration::from_millis(20);
const IDLE_LAG_INTERVAL: Duration = Duration::from_millis(250);
const NOTICEABLE_LAG: Duration = Duration::from_millis(5);

/// The least pause between two measurements of the sockets' buffers, and its least multiple of the time that one takes.
const SOCKET_MEMORY_INTERVAL: Duration = Duration::from_secs(1);
const SOCKET_MEMORY_PAUSE_FACTOR: u32 = 20;

/// The pause between two ticks of the return queue grows by this multiple of the lag, up to a limit.
const RETURN_LAG_FACTOR: u32 = 2;
const MAX_RETURN_PAUSE: Duration = Duration::from_millis(100);

const UPKEEP_INTERVAL: Duration = Duration::from_secs(2);

/// Measures how late a timer and a round trip through the hub are. That covers the runtime's queues and the hub's.
pub async fn sample_lag(
    hub: &Hub,
    admission: &Admission,
    settings: &watch::Receiver<ReloadableSettings>,
) -> Infallible {
    let mut pause = IDLE_LAG_INTERVAL;
    loop {
        let began = Instant::now();
        sleep(pause).await;
        hub.ping().await;

        let interval = began.elapsed();
        let lag = interval.saturating_sub(pause);
        admission.observe(lag, interval, settings.borrow().overload_lag);

        let is_lagging = lag >= NOTICEABLE_LAG || admission.is_overloaded();
        pause = if is_lagging && admission.is_crowded() { LAG_INTERVAL } else { IDLE_LAG_INTERVAL };
    }
}

/// Drives the return queue. The next players are admitted only when the runtime and the hub have served the last ones.
pub async fn admit_returns(hub: &Hub, returns: &ReturnQueue, scarcity: &Scarcity) -> Infallible {
    let mut pause = return_queue::TICK;
    loop {
        returns.needs_ticks().await;
        let began = Instant::now();
        sleep(pause).await;
        hub.ping().await;
        returns.tick(scarcity.are_nodes_saturated());

        let lag = began.elapsed().saturating_sub(pause);
        pause = (return_queue::TICK + RETURN_LAG_FACTOR * lag).min(MAX_RETURN_PAUSE);
    }
}

/// Expires the tables of callers, reports the connections for the account of memory, and bounds the followed documents.
pub async fn sweep(
    limits: Arc<Limits>,
    connections: ConnectionLimiter,
    watch_link: Link,
    followed_documents: Arc<Pool>,
    settings: watch::Receiver<ReloadableSettings>,
) {
    loop {
        limits.sweep();
        limits.scarcity.set_connections(connections.open());

        if let Some(client) = watch_link.try_client() {
            let memory_limit = settings.borrow().memory_limit;
            fit_followed_documents(&followed_documents, client.followed_bytes(), memory_limit, &client.rules());
        }

        sleep(UPKEEP_INTERVAL).await;
    }
}

/// Removes the lines of newly deleted players from the followers' screens.
pub async fn hide_deleted_authors(watch_link: Link, gate: Arc<Gate>) {
    let mut checked = gate.deletions();
    loop {
        sleep(UPKEEP_INTERVAL).await;

        let deletions = gate.deletions();
        if let Some(client) = watch_link.try_client().filter(|_| deletions != checked) {
            client.hide_deleted_authors(&*gate);
            checked = deletions;
        }
    }
}

/// Reports the kernel's share of the connections for the account of memory.
pub async fn sample_socket_memory(scarcity: Arc<Scarcity>, listener: SocketAddr) {
    let mut has_warned = false;
    let mut schedule = socket_memory::DumpSchedule::default();
    loop {
        while !schedule.is_due(Instant::now().into_std(), socket_memory::machine_pages()) {
            sleep(SOCKET_MEMORY_INTERVAL).await;
        }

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
        scarcity.set_socket_buffer_bytes(measured.unwrap_or(0));

        sleep(SOCKET_MEMORY_INTERVAL.max(took * SOCKET_MEMORY_PAUSE_FACTOR)).await;
    }
}

/// Applies changed settings, and reloads the certificate when its files change.
pub async fn apply_reloads(
    limits: Arc<Limits>,
    slow_log: Arc<SlowLog>,
    mut live: watch::Receiver<ReloadableSettings>,
    certificate: Option<Arc<Certificate>>,
    validity: Gauge,
) {
    let mut watcher = certificate.map(CertificateWatcher::new);
    loop {
        let settings = live.borrow_and_update().clone();
        if let (Some(watcher), Some(files)) = (&mut watcher, &settings.certificate) {
            validity.set(watcher.reload(files).as_secs_f64());
        }
        slow_log.set_threshold(settings.slow_request);
        limits.rates.set(settings);
        // An error means that there will be no more changes.
        if let Ok(Err(_)) = timeout(CERTIFICATE_POLL_INTERVAL, live.changed()).await {
            return;
        }
    }
}
