//! The thread that owns the data directory's small files: whom this node has met, which nodes there are, and the like. Each note replaces a
//! file and waits for the disk several times. That can take seconds, and the driver must send heartbeats meanwhile.

use crate::founding_marker::FoundingMarker;
use host::Kept;
use paxos::{Incarnation, NodeId};
use placement::{Founding, Lives};
use std::collections::BTreeMap;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::Duration;
use storage::{DataDir, DataError, Upgrade};
use tokio::sync::mpsc;
use wire::Roster;

/// What is to be remembered durably. The driver hands in one batch at a time and gathers the next one meanwhile, in which a newer note takes
/// the place of an older one. So nothing piles up behind a slow disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MetadataBatch {
    /// How the cluster was founded.
    pub founding: Option<Founding>,
    /// Nodes that were met, with the incarnations of their disks. (There is at most one meeting with each node.)
    pub meetings: Vec<(NodeId, Incarnation)>,
    /// The level of the data, and whether the cluster is held at its level.
    pub levels: Option<Kept>,
    /// Which nodes belong to the cluster.
    pub roster: Option<Roster>,
    /// The other nodes' starts.
    pub boots: Option<BTreeMap<NodeId, Lives>>,
    /// These files are copies, and the newest.
    pub trusted: bool,
    /// How far the other nodes' logs have come, when this node stops. It is only good to know.
    pub final_boots: Option<BTreeMap<NodeId, Lives>>,
    /// No promise of support from earlier starts still stands, only those of this length.
    pub lease_grant: Option<Duration>,
    /// This disk was set back, and becomes an empty one with this incarnation.
    pub reset_to: Option<Incarnation>,
}

impl MetadataBatch {
    /// Writes everything down, in the order in which one note rests on another. Returns what is durable now: a full disk may refuse notes
    /// that this node will be told again.
    fn write(mut self, data: &mut DataDir, marker: &mut FoundingMarker) -> Result<Self, DataError> {
        let world = self.roster.as_ref().and_then(|roster| roster.record.world);
        if self.founding.is_some() || world.is_some() {
            marker.record(data.identity().incarnation, world);
        }
        if let Some(founding) = &self.founding {
            data.keep_founding(founding)?;
        }
        for &(node, incarnation) in &self.meetings {
            data.meet(node, incarnation)?;
        }
        if let Some(Kept { data: level, born, hold }) = self.levels {
            data.raise_level(level)?;
            data.keep_upgrade(Upgrade { born, hold: (hold.number, hold.on) })?;
        }
        if let Some(roster) = self.roster.take() {
            unless_full(data.keep_roster(&roster), "the cluster's nodes are not written down")?;
        }
        if let Some(boots) = &self.boots
            && !unless_full(data.keep_lives(boots), "other nodes' starts are not written down")?
        {
            self.boots = None;
        }
        if self.trusted {
            data.trust()?;
        }
        if let Some(boots) = &self.final_boots
            && let Err(error) = data.keep_lives(boots)
        {
            tracing::warn!(%error, "cannot save how far the other nodes' logs have come");
        }
        if let Some(grant) = self.lease_grant {
            data.outlived_support(grant)?;
        }
        if let Some(incarnation) = self.reset_to {
            data.forget(incarnation)?;
        }
        Ok(self)
    }
}

/// Whether a note was written that a full disk may refuse.
fn unless_full(written: Result<(), DataError>, warning: &str) -> Result<bool, DataError> {
    match written {
        Err(error) if error.is_full() => {
            tracing::warn!(%error, "{warning}");
            Ok(false)
        }
        written => written.map(|()| true),
    }
}

/// The results of the thread: what has become durable of each batch. After an error there are no more.
pub type MetadataResults = mpsc::Receiver<Result<MetadataBatch, DataError>>;

/// The driver's handle to the thread.
#[derive(Debug)]
pub struct MetadataThread {
    batches: SyncSender<MetadataBatch>,
    thread: JoinHandle<()>,
}

impl MetadataThread {
    /// Starts the thread. It holds the directory until it ends, so that no other process uses it.
    pub fn start(mut data: DataDir, mut marker: FoundingMarker) -> std::io::Result<(Self, MetadataResults)> {
        Self::start_with(move |batch| batch.write(&mut data, &mut marker))
    }

    /// Starts the thread with another way to keep notes.
    pub(crate) fn start_with(
        mut write: impl FnMut(MetadataBatch) -> Result<MetadataBatch, DataError> + Send + 'static,
    ) -> std::io::Result<(Self, MetadataResults)> {
        let (batches, queue): (_, Receiver<MetadataBatch>) = sync_channel(1);
        // There is room for the batch under way and for the last one, so the thread never waits for the driver.
        let (done, results) = mpsc::channel(2);
        let thread = std::thread::Builder::new().name("metadata".into()).spawn(move || {
            for batch in queue {
                let result = write(batch);
                let failed = result.is_err();
                // The receiver is gone only when the node is ending.
                let _ = done.blocking_send(result);
                if failed {
                    return;
                }
            }
        })?;
        Ok((Self { batches, thread }, results))
    }

    /// Hands in the next batch. The driver has received the result of the one before, so this does not wait.
    pub fn submit(&self, batch: MetadataBatch) {
        // A thread that has ended has reported why.
        let _ = self.batches.send(batch);
    }

    /// Lets the thread finish the batch under way, and then this last one.
    pub fn stop(self, last: MetadataBatch) {
        self.submit(last);
        drop(self.batches);
        if self.thread.join().is_err() {
            tracing::error!("the notes' thread ended in a panic");
        }
    }
}
