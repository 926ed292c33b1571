//! Runs archivers and prunes their archive. After every change to the archive, its last restore point is restored for the oracle.

use super::Cluster;
use crate::clock::{Clock, MS, Micros, SECOND, Time};
use crate::object_store::ObjectStore;
use crate::plan::BackupPlan;
use crate::random::Random;
use crate::releases::Releases;
use crate::stats::Stats;
use crate::tools::Environment;
use archive::{Archiver, Catalog, Error, MemoryStore, Nodes, Point, Progress, Replay};
use futures_util::future::{Either, FutureExt, select};
use placement::ClusterId;
use std::cell::{Cell, RefCell};
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;
use storage::MemoryPages;

/// The id that every simulated cluster has in its archive.
pub(super) const CLUSTER: ClusterId = ClusterId(1);
/// Pruning keeps the points of this time.
const KEEP: Duration = Duration::from_secs(3);

/// The archive of a run, and what its tools share with the event loop.
#[derive(Debug)]
pub(super) struct Backups {
    pub store: ObjectStore,
    environment: Rc<Environment>,
    /// Whether archivers are still killed, and compete.
    has_faults: Cell<bool>,
    /// Whether a scenario has deleted files.
    is_damaged: Cell<bool>,
    /// The last point that the oracle has checked.
    checked: RefCell<Option<Point>>,
    /// What the tools have counted.
    pub stats: RefCell<Stats>,
    /// An error that no injected fault explains.
    failure: RefCell<Option<Error>>,
}

impl Backups {
    pub fn new(environment: Rc<Environment>, seed: u64) -> Self {
        let (is_damaged, checked, stats, failure) = Default::default();
        let store = ObjectStore::new(Rc::clone(&environment), seed);
        Self { store, environment, has_faults: Cell::new(true), is_damaged, checked, stats, failure }
    }

    /// Ends the faults of the store and of the archivers.
    pub fn repair(&self) {
        self.has_faults.set(false);
        self.store.faults.take();
    }

    /// Restarts an archiver whenever it ends, as its service manager would. A rival gives up when the faults end.
    async fn supervise(self: Rc<Self>, plan: BackupPlan, mut random: Random, is_rival: bool) {
        while !is_rival || self.has_faults.get() {
            let (id, lifetime) = (random.bits(), plan.max_lifetime.map(|most| random.duration(most)));
            let killed = async {
                self.environment.pause(lifetime.unwrap_or(Micros::MAX)).await;
                if !is_rival && !self.has_faults.get() {
                    std::future::pending::<()>().await;
                }
            };
            match select(pin!(self.archive(plan, id, is_rival)), pin!(killed)).await {
                Either::Left((Err(Error::Fenced), _)) => self.stats.borrow_mut().fenced_archivers += 1,
                Either::Left((result, _)) => self.note(result),
                Either::Right(_) => self.stats.borrow_mut().killed_archivers += 1,
            }
            self.environment.pause(random.duration(if is_rival { 8 * SECOND } else { SECOND })).await;
        }
    }

    async fn archive(&self, plan: BackupPlan, id: u64, is_once: bool) -> Result<(), Error> {
        let report = |progress: Progress<'_>| {
            let mut stats = self.stats.borrow_mut();
            match progress {
                Progress::Base { .. } => stats.bases += 1,
                Progress::Point(point) => stats.partial_points += u64::from(!point.silent.is_empty()),
                Progress::Gap(_) | Progress::Abandoned(_) => stats.archive_gaps += 1,
                Progress::Retry(_) => stats.archiver_retries += 1,
            }
        };
        let ends = (&*self.environment as &dyn Nodes, &self.store as _);
        let archiver = Archiver::open(ends, (CLUSTER, id), plan.schedule, !is_once, &report).await?;
        if is_once { archiver.back_up().await.map(drop) } else { Err(archiver.follow().await) }
    }

    async fn prune(self: Rc<Self>, mut random: Random) {
        loop {
            self.environment.pause(random.duration(10 * SECOND)).await;
            let pruned = archive::prune(&self.store, self.environment.now(), KEEP).await;
            self.note(pruned.map(|pruned| self.stats.borrow_mut().pruned += pruned.generations as u64));
        }
    }

    fn note(&self, result: Result<(), Error>) {
        let is_explained = |error: &Error| error.is_transient() || matches!(error, Error::BelowLevel | Error::Empty);
        if let Some(error) = result.err().filter(|error| !is_explained(error)) {
            self.failure.borrow_mut().get_or_insert(error);
        }
    }

    /// Restores the last complete point, unless it was checked before.
    async fn restore_new(&self, memory_bytes: usize) -> Result<Option<(Point, Replay)>, Error> {
        let files = &self.store.files;
        let catalog = match Catalog::read(files).await {
            Err(Error::Empty) => return Ok(None),
            read => read?,
        };
        let last = catalog.last_point().cloned();
        let Some(point) = last.filter(|point| self.checked.replace(Some(point.clone())).as_ref() != Some(point)) else {
            return Ok(None);
        };
        archive::check_files(files, &catalog).await?;
        let mut world = scratch(memory_bytes);
        archive::restore(files, &point, &mut world).await?;
        Ok(Some((point, world)))
    }
}

/// An empty world in memory.
pub(super) fn scratch(memory_bytes: usize) -> Replay {
    Replay::new(Box::new(MemoryPages::new()), memory_bytes)
}

/// When the point's round began.
fn began(point: &Point) -> Time {
    Time((point.began.0 - Clock::default().read(Time::ZERO).wall.0) * MS)
}

impl Cluster {
    /// Starts the backups of `plan`.
    pub fn start_backups(&mut self, plan: BackupPlan) {
        self.plan.backups = Some(plan);
        self.backups.store.faults.set(plan.store_faults);
        let [first, rival, pruner] = [(); 3].map(|()| Random::new(self.random.bits()));
        self.spawn(Rc::clone(&self.backups).supervise(plan, first, false));
        if plan.has_rival {
            self.spawn(Rc::clone(&self.backups).supervise(plan, rival, true));
        }
        if plan.prunes {
            self.spawn(Rc::clone(&self.backups).prune(pruner));
        }
    }

    /// The object store.
    pub fn object_store(&self) -> &ObjectStore {
        &self.backups.store
    }

    /// The archive's files.
    pub fn archive(&self) -> &MemoryStore {
        &self.backups.store.files
    }

    /// Deletes the archive's files whose paths begin with `prefix`. The oracle checks no point afterwards.
    pub fn expire_archive_files(&self, prefix: &str) {
        self.backups.is_damaged.set(true);
        self.archive().files.borrow_mut().retain(|path, _| !path.starts_with(prefix));
    }

    /// When the round of the last complete restore point began.
    pub fn backed_up_at(&self) -> Option<Time> {
        self.backups.checked.borrow().as_ref().map(began)
    }

    /// Whether backups should have resumed since `since`, and have not.
    pub(super) fn is_backup_overdue(&self, since: Time) -> bool {
        // A cluster of mixed releases may reach level 3 late, or never.
        self.plan.backups.is_some() && self.plan.releases == Releases::Newest && self.backed_up_at() < Some(since)
    }

    pub(super) fn check_archive(&mut self) {
        if let Some(error) = self.backups.failure.take() {
            self.oracle.report(self.now, "archive", error);
        }
        if !self.backups.store.take_change() || self.backups.is_damaged.get() {
            return;
        }
        match self
            .backups
            .restore_new(self.plan.settings.memory_bytes)
            .now_or_never()
            .expect("files in memory are ready")
        {
            Ok(None) => {}
            Ok(Some((point, world))) => {
                self.stats.restore_points += 1;
                self.trace.note(self.now, || format!("op         record {} restores {world:?}", point.record));
                self.oracle.check_restore_point(self.now, began(&point), world);
            }
            Err(error) => self.oracle.report(self.now, "archive", error),
        }
    }
}
