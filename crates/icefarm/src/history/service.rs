//! `icefarm history`: runs the history service in the foreground.

use super::publishing::{self, Settings, SharedFeed};
use super::{queries, webhook_file, webhooks};
use crate::args::parse_time;
use crate::output::Failure;
use crate::runtime;
use crate::session::Session;
use history::{Feed, Retention};
use std::io::IsTerminal;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::time::sleep;
use wire::vitals::{HEARTBEAT_INTERVAL, Service, VitalsAsk};

const LOCK_RETRY_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "\
Run one for each cluster. The profile needs an operator's token, or one from `icefarm cluster token --backup`.
DIR/webhooks.toml lists the webhooks; changes to it take effect within seconds.

Example:
  icefarm history --data /var/lib/icefarm/history")]
pub struct ServiceArgs {
    /// Where the events and a copy of the world are kept
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Drop events once the service has run for this time since
    #[arg(long, value_name = "TIME", default_value = "30d", value_parser = parse_time)]
    keep: Duration,
    /// Drop the oldest events beyond this number
    #[arg(long, value_name = "N", default_value_t = 100_000_000, value_parser = clap::value_parser!(u64).range(1..))]
    keep_events: u64,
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
    let stop = runtime::stop_signal(args.until_stdin_closes)?;
    let hooks_file = args.data.join("webhooks.toml");
    let hooks = webhook_file::read(&hooks_file)?;
    let shared = Arc::new(SharedFeed::new(open_feed(&args.data).await?));
    let has_predecessor = has_predecessor(session, &shared).await;

    let retention = Retention { age: args.keep, events: args.keep_events };
    let settings = Settings { data: args.data.clone(), cluster: session.cluster, retention, has_predecessor };
    let (stop_publishing, mut published) = publishing::start(session.client.clone(), shared.clone(), settings);
    tracing::info!(data = %args.data.display(), "the history service has started");
    let result = tokio::select! {
        ended = &mut published => return ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic())),
        failure = queries::serve(&session.client, &shared) => Err(failure),
        Err(error) = webhooks::serve(&session.client, &shared, &hooks_file, hooks) => Err(Failure::cannot("send webhooks", error)),
        never = shared.heartbeat.run(&session.client, Service::History) => match never {},
        () = stop => Ok(()),
    };
    // A database that is closed cleanly needs no repair at the next start.
    drop(stop_publishing);
    result.and(published.await.unwrap_or(Ok(())))
}

/// Whether the nodes know of an earlier service. This must be asked before the first heartbeat.
async fn has_predecessor(session: &Session<'_>, shared: &SharedFeed) -> bool {
    // Nodes before version 0.4.0 never answer.
    const ATTEMPTS: usize = 5;
    for _ in 0..ATTEMPTS {
        let nodes = shared.heartbeat.exchange(&session.client, VitalsAsk::Read).await;
        if !nodes.is_empty() {
            return nodes.iter().any(|node| node.services.contains_key(&Service::History));
        }
        sleep(HEARTBEAT_INTERVAL).await;
    }
    false
}

async fn open_feed(data: &Path) -> Result<Feed, Failure> {
    // The directory holds all players' events, and the webhooks' secrets.
    std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(data)
        .map_err(|error| Failure::io("create", data, &error))?;
    let (path, began) = (data.join("events.redb"), Instant::now());
    let id = getrandom::u64().map_err(|error| Failure::cannot("draw random bits", error))?;
    loop {
        match Feed::open(&path, id, |done| tracing::info!("checking the feed after a crash: {:.0} %", done * 100.0)) {
            Err(error) if error.is_in_use() && began.elapsed() < node::LOCK_TIMEOUT => sleep(LOCK_RETRY_INTERVAL).await,
            Err(error) if error.is_in_use() => {
                return Err(Failure::machine(format!("{} is in use by another `icefarm history`", data.display())));
            }
            opened => return opened.map_err(|error| publishing::failure(&path, &error)),
        }
    }
}
