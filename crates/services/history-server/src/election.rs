//! A process of a service with a database: it stands by until it gets the lease, and then publishes and sends the webhooks.
//!
//! Any failure of the database ends the holder's term. The next term begins from what the database has, like that of another process.

use crate::directory::random;
use crate::publishing::{self, Settings};
use crate::shared::{Role, SharedFeed, blocking};
use crate::webhooks;
use client::Client;
use history::{DatabaseError, DatabaseFault, Error, Feed};
use history_postgres::{Database, Lease};
use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::time::{sleep, timeout_at};
use wire::processes::ProcessFault;

/// Another process may take a lease that was not renewed for this long.
const TERM: Duration = Duration::from_secs(8);
/// How often the holder renews the lease, and a standby tries to get it.
const LEASE_INTERVAL: Duration = Duration::from_secs(1);
/// How often a standby looks for new events.
const REFRESH_INTERVAL: Duration = Duration::from_millis(100);
pub const RETRY_PAUSE: Duration = Duration::from_secs(2);

pub struct Candidate<'a> {
    pub client: &'a Client,
    pub shared: &'a Arc<SharedFeed>,
    pub database: &'a Arc<Database>,
    pub settings: &'a Settings,
}

impl Candidate<'_> {
    /// Runs until an error that is not the database's.
    pub async fn run(&self) -> Error {
        loop {
            let Err(error) = self.term().await;
            let Error::Database(error) = error else { return error };

            self.note_end(&error);
            sleep(RETRY_PAUSE).await;
        }
    }

    fn note_end(&self, error: &DatabaseError) {
        if error.fault != DatabaseFault::Fenced {
            self.shared.heartbeat.note_failure(&error.to_string());
            self.shared.role.send_replace(Role::Failing(error.fault));
        } else if self.shared.role.send_replace(Role::Standby) != Role::Standby {
            tracing::warn!("{error}");
        }
        self.shared.heartbeat.clear_webhooks();
        self.shared.heartbeat.set_fault(ProcessFault::RetentionDelayed, None);
    }

    async fn term(&self) -> Result<Infallible, Error> {
        let acquired = self.stand_by().await?;
        tracing::info!("holding the lease");
        let heartbeat = &self.shared.heartbeat;
        heartbeat.note_setback(heartbeat.report().stalled.as_deref().unwrap_or("another process is taking over"));

        // No write of this term may outlive it, so the loading is awaited even if the lease is lost.
        let mut renewing = pin!(self.renew(acquired));
        let mut loading = pin!(self.call(|feed, _| feed.begin_epoch(random())));
        tokio::select! {
            loaded = &mut loading => loaded?,
            lost = &mut renewing => return loading.await.and(Err(lost.into())),
        }

        let duties = async {
            tokio::select! {
                lost = renewing => {
                    // The publisher may wait for a silent server much longer.
                    self.note_end(&lost);
                    lost.into()
                }
                Err(error) = webhooks::serve(self.client, self.shared) => error,
            }
        };
        Err(publishing::run(self.client, self.shared, self.settings, duties).await?)
    }

    /// Follows the holder. Returns the time at which this process has asked for the lease that it has got.
    async fn stand_by(&self) -> Result<Instant, Error> {
        let mut is_logged = false;
        loop {
            let asked = Instant::now();
            if self.hears_cluster() && self.call(|_, lease| lease.acquire(random(), TERM)).await? {
                return Ok(asked);
            }
            if !std::mem::replace(&mut is_logged, true) {
                tracing::info!("standing by");
            }

            // A healthy standby must not hide that one holder after the other fails.
            match self.call(|_, lease| lease.obstacle()).await? {
                Some(why) => self.shared.heartbeat.note_setback(&why),
                None => self.shared.heartbeat.note_progress(LEASE_INTERVAL),
            }

            let next_attempt = Instant::now() + LEASE_INTERVAL;
            while Instant::now() < next_attempt {
                self.call(|feed, _| feed.refresh()).await?;
                self.shared.announce();
                self.shared.role.send_replace(Role::Standby);
                sleep(REFRESH_INTERVAL).await;
            }
        }
    }

    /// Keeps the lease until that fails.
    async fn renew(&self, mut renewed: Instant) -> DatabaseError {
        let mut pause = Duration::ZERO;
        loop {
            self.shared.role.send_replace(Role::Holder(renewed + TERM));
            sleep(std::mem::replace(&mut pause, LEASE_INTERVAL)).await;
            if !self.hears_cluster() {
                return DatabaseFault::Fenced.because("this process was paused, or reaches no node");
            }

            let (asked, obstacle) = (Instant::now(), self.shared.heartbeat.report().stalled);
            match timeout_at((asked + TERM).into(), self.call(|_, lease| lease.renew(obstacle))).await {
                Ok(Ok(())) => renewed = asked,
                Ok(Err(error)) => return error,
                Err(_) => return DatabaseFault::Unavailable.because("the lease could not be renewed in time"),
            }
        }
    }

    /// Unlike [`SharedFeed::access`], this waits behind no query.
    async fn call<T: Send + 'static>(&self, work: impl FnOnce(&Feed, &Lease) -> T + Send + 'static) -> T {
        let (shared, database) = (self.shared.clone(), self.database.clone());
        blocking(move || work(&shared.feed, database.lease())).await
    }

    /// A process that is cut off from the nodes leaves the lease to the others.
    fn hears_cluster(&self) -> bool {
        self.shared.heard.borrow().elapsed() < TERM
    }
}
