//! The thread that follows the cluster and appends to the feed. Applying slots blocks, so queries and webhooks run on another thread.

use crate::shared::{SharedFeed, blocking};
use archive::{Followed, Horizon, Nodes, Replay, Workers, WorldStore};
use archive_io::ClusterNodes;
use client::Client;
use history::{Error, Publisher, PublisherConfig, RetentionChoice, Step};
use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout_at};
use wire::processes::ProcessFault;

/// The interval of rounds. A query that waits for the feed to catch up starts one at once.
const ROUND_INTERVAL: Duration = Duration::from_millis(500);
/// A query's round costs every shard a strong read, so queries cannot make rounds follow each other without a pause.
const MIN_PAUSE: Duration = Duration::from_millis(25);
/// Without a query, rounds with strong reads are this far apart for each shard, so that their cost does not grow with the cluster.
const CONFIRMATION_SPACING: Duration = Duration::from_millis(4);
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(30);
const COMMIT_EVENTS: usize = 16_384;
/// How often the stored retention is read again. A standby may have changed it.
const RETENTION_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Clone)]
pub struct Settings {
    /// The limits on the command line.
    pub retention: RetentionChoice,
    /// Whether the nodes knew of a history service before this one started.
    pub has_predecessor: bool,
    pub workers: Option<Arc<dyn Workers>>,
    /// The chunks that the service keeps in memory.
    pub memory_bytes: usize,
}

/// Publishes until `until` completes, or an error occurs that the next round cannot mend. The thread has ended when this returns.
pub async fn run<T>(
    client: &Client,
    shared: &Arc<SharedFeed>,
    settings: &Settings,
    until: impl Future<Output = T>,
) -> Result<T, Error> {
    let (stop, stopped) = oneshot::channel();
    let mut thread = pin!(run_thread(client.clone(), shared.clone(), settings.clone(), stopped));
    let result = tokio::select! {
        Some(error) = &mut thread => return Err(error),
        result = until => result,
    };

    drop(stop);
    thread.await.map_or(Ok(result), Err)
}

async fn run_thread(
    client: Client,
    shared: Arc<SharedFeed>,
    settings: Settings,
    stopped: oneshot::Receiver<()>,
) -> Option<Error> {
    let run = async move || {
        tokio::select! {
            Err(error) = publish(&client, &shared, &settings) => Some(error),
            _ = stopped => None,
        }
    };
    let handle = tokio::runtime::Handle::current();
    // Operators and benchmarks find the thread by its name.
    let thread = std::thread::Builder::new().name("writer".to_owned()).spawn(move || handle.block_on(run()));
    let thread = thread.expect("like tokio's blocking pool, the service cannot go on without a thread");
    blocking(move || thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))).await
}

fn stored_world(shared: &SharedFeed) -> Option<Box<dyn WorldStore>> {
    match &shared.database {
        _ if !shared.feed.has_base() => None,
        Some(database) => Some(database.world()),
        None => Some(Box::new(shared.directory.open_world()?)),
    }
}

fn empty_world(shared: &SharedFeed) -> Result<Box<dyn WorldStore>, archive::Error> {
    Ok(match &shared.database {
        Some(database) => database.empty_world()?,
        None => Box::new(shared.directory.empty_world()?),
    })
}

fn report_delayed_retention(shared: &SharedFeed) {
    let is_delayed = shared.database.as_ref().is_some_and(|database| database.is_retention_delayed());
    let cause = is_delayed.then_some("another session holds a lock on the events");
    shared.heartbeat.set_fault(ProcessFault::RetentionDelayed, cause);
}

async fn publish(client: &Client, shared: &SharedFeed, settings: &Settings) -> Result<Infallible, Error> {
    let default = shared.feed.default_retention();
    let read_retention =
        || shared.feed.store().retention().map(|stored| settings.retention.or(stored).resolve(default));
    let retention = read_retention()?;
    let mut retention_read = Instant::now();
    tracing::info!(keep_s = retention.age.as_secs(), keep_events = retention.events, "retention");

    let nodes = ClusterNodes::connect(client).await.of_service(&shared.heartbeat);
    let replay = |store| Replay::new(store, settings.memory_bytes);
    let config = PublisherConfig {
        cluster: shared.directory.cluster,
        retention,
        checkpoint_interval: CHECKPOINT_INTERVAL,
        commit_events: COMMIT_EVENTS,
        has_predecessor: settings.has_predecessor || shared.has_served(),
        workers: settings.workers.as_deref(),
        new_world: &|| empty_world(shared).map(replay),
    };
    let mut publisher = Publisher::new(&nodes, &shared.feed, stored_world(shared).map(replay), config)?;
    // A lower retention frees a full disk, on which no round would succeed.
    publisher.maintain()?;
    shared.feed.store().save_retention(settings.retention)?;

    let (mut logged, mut next_confirmation) = (String::new(), Instant::now());
    loop {
        let began = Instant::now();
        let horizon = if began >= next_confirmation { Horizon::Acknowledged } else { Horizon::Reported };
        let step = publisher.step(horizon).await;
        let is_complete = matches!(step, Ok(Step::Round(Followed::Complete)));
        if is_complete && horizon == Horizon::Acknowledged {
            let shards = publisher.world().map_or(0, |world| world.shards().count());
            next_confirmation = began
                + CONFIRMATION_SPACING.saturating_mul(shards.try_into().unwrap_or(u32::MAX)).min(CHECKPOINT_INTERVAL);
        }

        let state = match step {
            Ok(Step::Base) => "loaded the world from the cluster".to_owned(),
            Ok(Step::Round(Followed::Complete)) => "following the cluster".to_owned(),
            Ok(Step::Round(Followed::Partial(shard))) => {
                format!("shard {shard} does not answer; its events will follow")
            }
            Ok(Step::Round(Followed::Gap { shard, .. })) => {
                format!("no node has the next slot of shard {shard}; the feed will have a gap")
            }
            Err(error) if error.is_transient() => format!("{error}; retrying"),
            Err(error) => return Err(error),
        };
        if is_complete {
            shared.heartbeat.note_progress(ROUND_INTERVAL);
        } else {
            shared.heartbeat.note_obstacle(&state);
        }
        if state != logged {
            tracing::info!("{state}");
            logged = state;
        }

        shared.announce();
        // The clock is read first, so the result errs on the early side.
        let (now, elapsed) = (Instant::now(), nodes.elapsed());
        shared
            .synced
            .send_replace(publisher.synced().and_then(|synced| now.checked_sub(elapsed.saturating_sub(synced))));

        if retention_read.elapsed() >= RETENTION_INTERVAL {
            publisher.set_retention(read_retention()?);
            retention_read = Instant::now();
        }
        publisher.maintain()?;
        report_delayed_retention(shared);

        sleep(MIN_PAUSE).await;
        if timeout_at((began + ROUND_INTERVAL).into(), shared.round_wanted.notified()).await.is_ok() {
            next_confirmation = began;
        }
    }
}
