//! `icefarm history`: runs the history service in the foreground.

use super::directory::{Directory, failure};
use super::election::Candidate;
use super::publishing::{self, Settings};
use super::shared::{SharedFeed, blocking};
use super::{database, queries, webhook_file, webhooks};
use crate::args::parse_time;
use crate::output::Failure;
use crate::runtime;
use crate::session::{Heartbeat, Session};
use client::Client;
use history::RetentionChoice;
use history_postgres::DatabaseUrl;
use node::MemoryLimit;
use std::io::IsTerminal;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};
use wire::vitals::{HEARTBEAT_INTERVAL, Service, VitalsAsk};

/// Less log than this is replayed without waking another thread.
const MIN_PARALLEL_BYTES: usize = 16 << 10;
/// The most memory for chunks.
const MAX_MEMORY_BYTES: usize = 512 << 20;
/// How long a process that stops tries to release the lease.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "\
Run one for each cluster, or any number with the same --database.
The profile needs an operator's token, or one from `icefarm cluster token --backup`.
DIR/webhooks.toml lists the webhooks; changes to it take effect within seconds.

Example:
  icefarm history --data /var/lib/icefarm/history")]
pub struct ServiceArgs {
    /// Where webhooks.toml is and, without --database, the events and a copy of the world
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Read the webhooks from FILE, which may be read-only [default: DIR/webhooks.toml]
    #[arg(long, value_name = "FILE")]
    webhooks: Option<PathBuf>,
    /// Keep the history in this database, as in `postgres://USER@HOST/NAME`; a feed in DIR moves there. PGPASSWORD may hold the password
    #[arg(long, value_name = "URL", env = "ICEFARM_DATABASE", hide_env_values = true)]
    database: Option<String>,
    /// The threads that replay the shards [default: one for each core]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1_024))]
    threads: Option<u16>,
    /// Drop events once the service has run for this time since [default: as last given, or 30d]
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    keep: Option<Duration>,
    /// Drop the oldest events beyond this number [default: as last given, or 100000000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    keep_events: Option<u64>,
    /// Stop when stdin is closed (so that the service does not outlive the `up` that started it)
    #[arg(long, hide = true)]
    until_stdin_closes: bool,
}

pub async fn run(session: &Session<'_>, args: &ServiceArgs) -> Result<(), Failure> {
    tracing_subscriber::fmt()
        .with_target(false)
        .with_ansi(std::io::stderr().is_terminal())
        .with_writer(std::io::stderr)
        .init();
    let stop = pin!(runtime::stop_signal(args.until_stdin_closes)?);

    // An error of clap's would quote the URL with its password.
    let url = args
        .database
        .as_deref()
        .map(str::parse::<DatabaseUrl>)
        .transpose()
        .map_err(|why| Failure::usage(format!("--database: {why}")))?;
    let directory = Directory::create(&args.data, args.webhooks.as_deref(), session.cluster)?;
    webhook_file::read(&directory.webhooks_file())?;

    let threads = args
        .threads
        .and_then(|count| NonZeroUsize::new(count.into()))
        .or_else(|| std::thread::available_parallelism().ok());
    let workers = pool::start(threads.unwrap_or(NonZeroUsize::MIN), MIN_PARALLEL_BYTES)
        .map_err(|error| Failure::cannot("start the threads", error))?;
    let limit = MemoryLimit::of_process();
    let memory_bytes = limit.chunk_cache(MAX_MEMORY_BYTES).min(MAX_MEMORY_BYTES);
    tracing::info!(memory_limit_mib = limit.mib(), memory_mib = memory_bytes >> 20, threads, "sized");

    let (client, heartbeat) = (&session.client, Arc::new(Heartbeat::default()));
    let retention = RetentionChoice::new(args.keep, args.keep_events);
    let settings =
        Settings { retention, has_predecessor: has_predecessor(client, &heartbeat).await, workers, memory_bytes };

    let process = Process { client, directory, heartbeat: heartbeat.clone(), settings, stop };
    let Some(url) = url else { return process.run_on_files().await };

    // The first heartbeat makes this process a predecessor, which it is not if it fails at once, or starts together with others.
    let reporting = async {
        while !heartbeat.has_report() {
            sleep(HEARTBEAT_INTERVAL / 10).await;
        }
        heartbeat.run(client, Service::History, "").await
    };
    tokio::select! {
        result = process.run_on_database(url.or_password(std::env::var("PGPASSWORD").ok().as_deref())) => result?,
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
    async fn run_on_files(self) -> Result<(), Failure> {
        let Self { client, directory, heartbeat, settings, stop } = self;
        let shared = SharedFeed::new(directory.open_feed().await?, directory, None, heartbeat);
        tracing::info!(data = %shared.directory.path.display(), "the history service has started");

        let serving = async {
            tokio::select! {
                failure = queries::serve(client, &shared) => Err(failure),
                Err(error) = webhooks::serve(client, &shared) => Err(Failure::cannot("send webhooks", error)),
                never = shared.heartbeat.run(client, Service::History, "") => match never {},
                () = stop => Ok(()),
            }
        };
        let ended = publishing::run(client, &shared, &settings, serving).await;
        ended.map_err(|error| failure(Some(&shared.directory.path), &error))?
    }

    async fn run_on_database(self, url: DatabaseUrl) -> Result<(), Failure> {
        let Self { client, directory, heartbeat, settings, mut stop } = self;
        let (database, feed) = tokio::select! {
            opened = database::open(&url, &directory, settings.retention, &heartbeat) => opened?,
            () = &mut stop => return Ok(()),
        };
        let shared = SharedFeed::new(feed, directory, Some(database.clone()), heartbeat);
        tracing::info!("the history service has started");

        let candidate = Candidate { client, shared: &shared, database: &database, settings: &settings };
        let result = tokio::select! {
            error = candidate.run() => Err(failure(None, &error)),
            failure = queries::serve(client, &shared) => Err(failure),
            never = database::store_webhooks(&shared, &database) => match never {},
            () = stop => Ok(()),
        };

        // Otherwise the lease expires.
        let _ = timeout(RELEASE_TIMEOUT, blocking(move || database.lease().release())).await;
        result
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
