//! The thread that follows the cluster and appends to the feed. Applying slots blocks, so queries and webhooks run on another thread.

use crate::output::{Exit, Failure};
use crate::session::{ClusterNodes, Heartbeat};
use archive::{Followed, Horizon, Nodes, Replay};
use client::Client;
use history::{Feed, Publisher, Retention, Step};
use paxos::{Incarnation, NodeId};
use placement::ClusterId;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use storage::{FilePages, Identity};
use tokio::sync::{Notify, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout_at};
use wire::history::Cursor;

/// The interval of rounds. A query that waits for the feed to catch up starts one at once.
const ROUND_INTERVAL: Duration = Duration::from_millis(500);
/// A query's round costs every shard a strong read, so queries cannot make rounds follow each other without a pause.
const MIN_PAUSE: Duration = Duration::from_millis(25);
/// Without a query, rounds with strong reads are this far apart for each shard, so that their cost does not grow with the cluster.
const CONFIRMATION_SPACING: Duration = Duration::from_millis(4);
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(30);
/// The chunks that the service keeps in memory, and the cache of their store.
const MEMORY_BYTES: usize = 512 << 20;
const CACHE_BYTES: usize = 16 << 20;

/// The feed, and how far it has got.
pub struct SharedFeed {
    pub feed: Feed,
    pub heartbeat: Heartbeat,
    /// The position after the latest event.
    end: watch::Sender<Cursor>,
    /// The feed has everything that was acknowledged before this time.
    synced: watch::Sender<Option<Instant>>,
    round_wanted: Notify,
}

impl SharedFeed {
    pub fn new(feed: Feed) -> Self {
        Self {
            end: watch::Sender::new(feed.end()),
            synced: watch::Sender::new(None),
            round_wanted: Notify::new(),
            heartbeat: Heartbeat::default(),
            feed,
        }
    }

    /// Completes when the feed has an event after `cursor`.
    pub async fn grown_beyond(&self, cursor: Cursor) {
        // `self` holds the sender.
        let _ = self.end.subscribe().wait_for(|end| *end != cursor && self.feed.end() != cursor).await;
    }

    /// Completes when the feed has everything that was acknowledged before this call.
    pub async fn caught_up(&self) {
        let (asked, mut synced) = (Instant::now(), self.synced.subscribe());
        while *synced.borrow_and_update() < Some(asked) {
            self.round_wanted.notify_one();
            let _ = synced.changed().await;
        }
    }
}

pub struct Settings {
    pub data: PathBuf,
    pub cluster: ClusterId,
    pub retention: Retention,
    /// Whether the nodes knew of a history service before this one started.
    pub has_predecessor: bool,
}

/// Starts the thread. It ends after a failure that a retry cannot mend, or when the returned sender is dropped.
pub fn start(
    client: Client,
    shared: Arc<SharedFeed>,
    settings: Settings,
) -> (oneshot::Sender<()>, JoinHandle<Result<(), Failure>>) {
    let (stop, stopped) = oneshot::channel();
    let run = async move || {
        tokio::select! {
            error = publish(&client, &shared, &settings) => Err(failure(&settings.data, &error)),
            _ = stopped => Ok(()),
        }
    };
    let handle = tokio::runtime::Handle::current();
    (stop, tokio::task::spawn_blocking(move || handle.block_on(run())))
}

async fn publish(client: &Client, shared: &SharedFeed, settings: &Settings) -> history::Error {
    let (nodes, path) =
        (ClusterNodes::connect(client).await.of_service(&shared.heartbeat), settings.data.join("world.redb"));
    let identity = Identity { cluster: settings.cluster, node: NodeId(0), incarnation: Incarnation(0) };
    let world = |pages| Replay::new(Box::new(pages), MEMORY_BYTES);
    let new_world = || {
        // If the file stays, `create` reports it.
        let _ = std::fs::remove_file(&path);
        Ok(world(FilePages::create(&path, identity, CACHE_BYTES)?))
    };
    // The cluster has the world, so an unusable copy costs only a gap.
    let stored = shared.feed.has_base().then(|| FilePages::open(&path, identity, CACHE_BYTES));
    let stored = stored
        .and_then(|pages| pages.inspect_err(|error| tracing::warn!(%error, "the copy of the world is unusable")).ok());
    let timing = (settings.retention, CHECKPOINT_INTERVAL);
    let mut publisher =
        match Publisher::new((&nodes, &shared.feed), (stored.map(world), &new_world), settings.cluster, timing) {
            Ok(publisher) => publisher,
            Err(error) => return error,
        };
    if settings.has_predecessor {
        publisher.note_predecessor();
    }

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
            Err(error) => return error,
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
        shared.end.send_if_modified(|end| std::mem::replace(end, shared.feed.end()) != *end);
        // The clock is read first, so the result errs on the early side.
        let (now, elapsed) = (Instant::now(), nodes.elapsed());
        shared
            .synced
            .send_replace(publisher.synced().and_then(|synced| now.checked_sub(elapsed.saturating_sub(synced))));

        sleep(MIN_PAUSE).await;
        if timeout_at((began + ROUND_INTERVAL).into(), shared.round_wanted.notified()).await.is_ok() {
            next_confirmation = began;
        }
    }
}

/// The failure for an error of the history at `path`.
pub fn failure(path: &Path, error: &history::Error) -> Failure {
    let message = format!("{}: {error}", path.display());
    match error {
        history::Error::OtherCluster => Failure::usage(message).hint("name another directory with --data"),
        history::Error::Follow(archive::Error::NotAllowed(reason)) => Failure::new(Exit::NotAllowed, reason),
        _ => Failure::machine(message),
    }
}
