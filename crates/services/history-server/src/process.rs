//! Starts the service on files or on a database, and runs it until it is stopped.

use crate::directory::Directory;
use crate::election::Candidate;
use crate::publishing::{self, Settings};
use crate::shared::{SharedFeed, blocking};
use crate::{ServiceError, database, queries, webhook_file, webhooks};
use archive_io::Heartbeat;
use client::Client;
use futures_util::future::LocalBoxFuture;
use history::RetentionChoice;
use history_postgres::DatabaseUrl;
use memory_guard::{MemoryGuard, MemoryLimit};
use placement::ClusterId;
use std::convert::Infallible;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};
use wire::processes::ProcessFault;
use wire::vitals::{HEARTBEAT_INTERVAL, Service, VitalsAsk};

/// Less log than this is replayed without waking another thread.
const MIN_PARALLEL_BYTES: usize = 16 << 10;
/// The memory for chunks in a process without a limit.
const DEFAULT_MEMORY_BYTES: usize = 512 << 20;
/// How long a process that stops tries to release the lease.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(2);

/// What the operator has chosen.
pub struct Config {
    /// The cluster whose history it is.
    pub cluster: ClusterId,
    /// The directory for `webhooks.toml` and, without a database, for the feed and a copy of the world.
    pub data: PathBuf,
    /// Another place for `webhooks.toml`.
    pub webhooks: Option<PathBuf>,
    /// The database that keeps the history.
    pub database: Option<DatabaseUrl>,
    /// The threads that replay the shards; by default one for each core.
    pub threads: Option<NonZeroUsize>,
    /// How long events are kept.
    pub retention: RetentionChoice,
}

/// Runs the service until `stop` completes.
///
/// The future is boxed so that it is compiled in this crate. Its caller is optimized for size.
pub fn run<'a>(
    client: &'a Client,
    config: Config,
    stop: LocalBoxFuture<'a, ()>,
) -> LocalBoxFuture<'a, Result<(), ServiceError>> {
    Box::pin(run_until(client, config, stop))
}

async fn run_until(client: &Client, config: Config, stop: impl Future<Output = ()>) -> Result<(), ServiceError> {
    let directory = Directory::create(&config.data, config.webhooks.as_deref(), config.cluster)?;
    webhook_file::read(&directory.webhooks_file())?;

    let threads = config.threads.or_else(|| std::thread::available_parallelism().ok());
    // The pool counts the writer as one of its threads, but the writer leaves the jobs to the others.
    let pooled = threads.filter(|threads| threads.get() > 1).map(|threads| threads.saturating_add(1));
    let workers =
        pool::start(pooled.unwrap_or(NonZeroUsize::MIN), MIN_PARALLEL_BYTES).map_err(ServiceError::Threads)?;
    let limit = MemoryLimit::of_process();
    let memory_bytes = limit.chunk_cache(DEFAULT_MEMORY_BYTES);
    tracing::info!(memory_limit_mib = limit.mib(), memory_mib = memory_bytes >> 20, threads, "sized");

    let heartbeat = Arc::new(Heartbeat::default());
    let settings = Settings {
        retention: config.retention,
        has_predecessor: has_predecessor(client, &heartbeat).await,
        workers,
        memory_bytes,
    };

    let stop = pin!(stop);
    let process = Process { client, directory, heartbeat: heartbeat.clone(), settings, stop };
    let Some(url) = config.database else { return process.run_on_files().await };

    // The first heartbeat makes this process a predecessor, which it is not if it fails at once, or starts together with others.
    let reporting = async {
        while !heartbeat.has_report() {
            sleep(HEARTBEAT_INTERVAL / 10).await;
        }
        report(client, &heartbeat).await
    };
    tokio::select! {
        result = process.run_on_database(url) => result?,
        never = reporting => match never {},
    }
    heartbeat.leave(client).await;
    Ok(())
}

struct Process<'a> {
    client: &'a Client,
    directory: Directory,
    heartbeat: Arc<Heartbeat>,
    settings: Settings,
    stop: Pin<&'a mut dyn Future<Output = ()>>,
}

impl Process<'_> {
    async fn run_on_files(self) -> Result<(), ServiceError> {
        let Self { client, directory, heartbeat, settings, stop } = self;
        let shared = SharedFeed::new(directory.open_feed().await?, directory, None, heartbeat);
        tracing::info!(data = %shared.directory.path.display(), "the history service has started");

        let serving = async {
            tokio::select! {
                failure = queries::serve(client, &shared) => Err(failure),
                Err(error) = webhooks::serve(client, &shared) => Err(ServiceError::Webhooks(error)),
                never = report(client, &shared.heartbeat) => match never {},
                () = stop => Ok(()),
            }
        };
        let ended = publishing::run(client, &shared, &settings, serving).await;
        ended.map_err(|error| ServiceError::in_files(&shared.directory.path, error))?
    }

    async fn run_on_database(self, url: DatabaseUrl) -> Result<(), ServiceError> {
        let Self { client, directory, heartbeat, settings, mut stop } = self;
        let (database, feed) = tokio::select! {
            opened = database::open(&url, &directory, settings.retention, &heartbeat) => opened?,
            () = &mut stop => return Ok(()),
        };
        let shared = SharedFeed::new(feed, directory, Some(database.clone()), heartbeat);
        tracing::info!("the history service has started");

        let candidate = Candidate { client, shared: &shared, database: &database, settings: &settings };
        let result = tokio::select! {
            error = candidate.run() => Err(ServiceError::InDatabase(error)),
            failure = queries::serve(client, &shared) => Err(failure),
            never = database::store_webhooks(&shared, &database) => match never {},
            () = stop => Ok(()),
        };

        // Otherwise the lease expires.
        let _ = timeout(RELEASE_TIMEOUT, blocking(move || database.lease().release())).await;
        result
    }
}

/// Sends the heartbeats, with a warning while memory is short. The service must follow every log, so it cannot refuse work instead.
async fn report(client: &Client, heartbeat: &Heartbeat) -> Infallible {
    let mut guard = MemoryGuard::default();
    let mut heartbeats = pin!(heartbeat.run(client, Service::History, ""));
    loop {
        let limit = MemoryLimit::of_process().effective_bytes();
        heartbeat.set_fault(ProcessFault::MemoryHigh, guard.warning(limit).as_deref());
        tokio::select! {
            never = &mut heartbeats => match never {},
            () = sleep(HEARTBEAT_INTERVAL) => {}
        }
    }
}

/// Whether the nodes know of an earlier service. This must be asked before the first heartbeat.
async fn has_predecessor(client: &Client, heartbeat: &Heartbeat) -> bool {
    // Nodes before version 0.4.0 never answer.
    const ATTEMPTS: usize = 5;
    for _ in 0..ATTEMPTS {
        let nodes = heartbeat.exchange(client, VitalsAsk::Read).await;
        if !nodes.is_empty() {
            return nodes.iter().any(|node| node.services.contains_key(&Service::History));
        }
        sleep(HEARTBEAT_INTERVAL).await;
    }
    false
}
