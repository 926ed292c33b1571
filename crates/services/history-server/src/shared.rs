//! What the tasks of the service share.

use crate::directory::Directory;
use archive_io::Heartbeat;
use history::{DatabaseFault, Feed};
use history_postgres::Database;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;
use tokio::sync::{Notify, Semaphore, oneshot, watch};
use wire::history::Cursor;

/// The most threads that read the store for queries and webhooks.
const MAX_READERS: usize = 8;

/// What this process does for the feed, besides answering queries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It has the feed's file.
    Sole,
    /// It holds the database's lease until then.
    Holder(Instant),
    Standby,
    /// It cannot use the database.
    Failing(DatabaseFault),
}

/// The feed, where it is kept, and how far it has got.
pub struct SharedFeed {
    pub feed: Feed,
    /// The feed's id, for the polls, which must not wait for its lock.
    pub id: watch::Sender<u64>,
    pub directory: Directory,
    pub database: Option<Arc<Database>>,
    pub heartbeat: Arc<Heartbeat>,
    pub role: watch::Sender<Role>,
    /// When a node has last answered.
    pub heard: watch::Sender<Instant>,
    /// The feed has everything that was acknowledged before this time.
    pub synced: watch::Sender<Option<Instant>>,
    pub round_wanted: Notify,
    /// The position after the latest event.
    end: watch::Sender<Cursor>,
    /// Whether this process has seen a feed with a base. The database may lose that feed.
    has_served: AtomicBool,
    readers: Semaphore,
}

impl SharedFeed {
    pub fn new(
        feed: Feed,
        directory: Directory,
        database: Option<Arc<Database>>,
        heartbeat: Arc<Heartbeat>,
    ) -> Arc<Self> {
        Arc::new(Self {
            role: watch::Sender::new(if database.is_some() { Role::Standby } else { Role::Sole }),
            id: watch::Sender::new(feed.id()),
            heard: watch::Sender::new(Instant::now()),
            synced: watch::Sender::new(None),
            round_wanted: Notify::new(),
            end: watch::Sender::new(feed.end()),
            has_served: AtomicBool::new(feed.has_base()),
            readers: Semaphore::new(MAX_READERS),
            feed,
            directory,
            database,
            heartbeat,
        })
    }

    /// Runs `work`, which may wait for the store, on another thread.
    pub async fn access<T: Send + 'static>(self: &Arc<Self>, work: impl FnOnce(&Self) -> T + Send + 'static) -> T {
        let (_permit, shared) = (self.readers.acquire().await, self.clone());
        blocking(move || work(&shared)).await
    }

    /// Completes once no other process can be publishing. After a pause, the lease may have expired before any timer has fired.
    pub async fn exclusive(&self) {
        let is_exclusive =
            |role: &Role| *role == Role::Sole || matches!(role, Role::Holder(until) if Instant::now() < *until);
        let _ = self.role.subscribe().wait_for(is_exclusive).await;
    }

    /// Wakes those who wait for an event, if there is a new one.
    pub fn announce(&self) {
        self.has_served.fetch_or(self.feed.has_base(), Ordering::Relaxed);
        self.id.send_replace(self.feed.id());
        self.end.send_if_modified(|end| std::mem::replace(end, self.feed.end()) != *end);
    }

    /// Whether consumers may have read from this process, and so would miss events if the feed began anew.
    pub fn has_served(&self) -> bool {
        self.has_served.load(Ordering::Relaxed)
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

/// Runs `work` on a thread that may block.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    // With the types erased, tokio's task is compiled once.
    let (done, result) = oneshot::channel();
    let job: Box<dyn FnOnce() + Send> = Box::new(move || _ = done.send(work()));
    if let Err(failed) = tokio::task::spawn_blocking(job).await {
        std::panic::resume_unwind(failed.into_panic());
    }
    result.await.expect("the job has run")
}
