//! The thread that writes the data directory's metadata files: peers' incarnations and boots, the roster, feature levels, cheers and the
//! access list. Each update syncs several times, which can take seconds, while the driver must keep sending heartbeats.

use crate::founding_marker::FoundingMarker;
use host::StoredLevels;
use paxos::{Incarnation, NodeId};
use placement::{Founding, PeerBoots};
use std::collections::BTreeMap;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::Duration;
use storage::{AccessFile, DataDir, DataError, Upgrade};
use tokio::sync::mpsc;
use wire::Roster;
use world::Cheer;
use world::access::AccessRecord;

/// Metadata updates that are written together. One batch is in flight while the driver collects the next, in which a newer value replaces
/// an older one, so nothing piles up behind a slow disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MetadataBatch {
    /// How the cluster was founded.
    pub founding: Option<Founding>,
    /// Peers met for the first time, with their incarnations. Each peer appears at most once.
    pub meetings: Vec<(NodeId, Incarnation)>,
    /// The data's feature level, and whether upgrades are on hold.
    pub levels: Option<StoredLevels>,
    /// Which nodes belong to the cluster.
    pub roster: Option<Roster>,
    /// The peers' boots.
    pub boots: Option<BTreeMap<NodeId, PeerBoots>>,
    /// The outbox of cheers.
    pub cheers: Option<Vec<Cheer>>,
    /// New records of the access list, in order.
    pub access: Vec<AccessRecord>,
    /// The length of the list with them.
    pub access_len: usize,
    /// The directory is a copy, and the peers have confirmed that it is current.
    pub trusted: bool,
    /// The peers' boots and log positions at shutdown. Written on a best-effort basis.
    pub final_boots: Option<BTreeMap<NodeId, PeerBoots>>,
    /// All lease grants of earlier boots have expired; outstanding grants have this duration.
    pub lease_grant: Option<Duration>,
    /// The disk was rolled back: wipe it, and continue with this incarnation.
    pub reset_to: Option<Incarnation>,
}

impl MetadataBatch {
    /// Writes the updates in dependency order, and returns those that are durable. On a full disk, updates that the peers will repeat are
    /// skipped.
    fn write(
        mut self,
        data: &mut DataDir,
        marker: &mut FoundingMarker,
        access: &mut AccessFile,
    ) -> Result<Self, DataError> {
        let world = self.roster.as_ref().and_then(|roster| roster.record.world);
        if self.founding.is_some() || world.is_some() {
            marker.record(data.identity().incarnation, world, self.founding.as_ref().map(|founding| founding.seed));
        }
        if let Some(founding) = &self.founding {
            data.store_founding(founding)?;
        }
        for &(node, incarnation) in &self.meetings {
            data.meet(node, incarnation)?;
        }
        if let Some(StoredLevels { data: level, oldest, hold }) = self.levels {
            data.raise_level(level)?;
            data.store_upgrade(Upgrade { oldest, hold: (hold.number, hold.on) })?;
        }
        if let Some(roster) = &self.roster
            && !unless_full(data.store_roster(roster), "cannot store the roster")?
        {
            self.roster = None;
        }
        if !self.access.is_empty() {
            let appended = access.append(&std::mem::take(&mut self.access));
            unless_full(appended.and_then(|()| access.compact(self.access_len)), "cannot store the access list")?;
        }
        if let Some(boots) = &self.boots
            && !unless_full(data.store_peer_boots(boots), "cannot store the peers' boots")?
        {
            self.boots = None;
        }
        if let Some(cheers) = &self.cheers
            && !unless_full(data.store_cheers(cheers), "cannot store the outbox of cheers")?
        {
            self.cheers = None;
        }
        if self.trusted {
            data.trust()?;
        }
        if let Some(boots) = &self.final_boots
            && let Err(error) = data.store_peer_boots(boots)
        {
            tracing::warn!(%error, "cannot store the peers' log positions");
        }
        if let Some(grant) = self.lease_grant {
            data.expire_old_lease_grants(grant)?;
        }
        if let Some(incarnation) = self.reset_to {
            data.forget(incarnation)?;
        }
        Ok(self)
    }
}

/// Turns a full disk into a warning. Returns whether the write succeeded.
fn unless_full(written: Result<(), DataError>, warning: &str) -> Result<bool, DataError> {
    match written {
        Err(error) if error.is_full() => {
            tracing::warn!(%error, "{warning}");
            Ok(false)
        }
        written => written.map(|()| true),
    }
}

/// The durable part of each batch. The channel closes after an error.
pub type MetadataResults = mpsc::Receiver<Result<MetadataBatch, DataError>>;

/// The driver's handle to the thread.
#[derive(Debug)]
pub struct MetadataThread {
    batches: SyncSender<MetadataBatch>,
    thread: JoinHandle<()>,
}

impl MetadataThread {
    /// Starts the thread, which holds the directory's lock until it exits.
    pub fn start(
        mut data: DataDir,
        mut marker: FoundingMarker,
        mut access: AccessFile,
    ) -> std::io::Result<(Self, MetadataResults)> {
        Self::start_with(move |batch| batch.write(&mut data, &mut marker, &mut access))
    }

    /// Starts the thread with a custom writer.
    pub(crate) fn start_with(
        mut write: impl FnMut(MetadataBatch) -> Result<MetadataBatch, DataError> + Send + 'static,
    ) -> std::io::Result<(Self, MetadataResults)> {
        let (batches, queue): (_, Receiver<MetadataBatch>) = sync_channel(1);
        // With room for the batch in flight and the final one, the thread never blocks on the driver.
        let (done, results) = mpsc::channel(2);
        let thread = std::thread::Builder::new().name("metadata".into()).spawn(move || {
            for batch in queue {
                let result = write(batch);
                let failed = result.is_err();
                // The receiver is dropped only at shutdown.
                let _ = done.blocking_send(result);
                if failed {
                    return;
                }
            }
        })?;
        Ok((Self { batches, thread }, results))
    }

    /// Submits the next batch. This never blocks, because the driver has received the previous result.
    pub fn submit(&self, batch: MetadataBatch) {
        // A thread that has ended has reported why.
        let _ = self.batches.send(batch);
    }

    /// Writes the batch in flight and then `last`, and joins the thread.
    pub fn stop(self, last: MetadataBatch) {
        self.submit(last);
        drop(self.batches);
        if self.thread.join().is_err() {
            tracing::error!("the metadata thread panicked");
        }
    }
}
