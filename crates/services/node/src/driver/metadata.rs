//! Batches the host's metadata updates for the metadata thread, and tells the host when they are durable. The driver never blocks on them;
//! only work that depends on an update waits.
//!
//! * The host waits for incarnations, boots and feature levels to be durable before it lets peers rely on them.
//! * A new disk that joins a cluster at a later feature level takes no network events until its `VERSION` file has that level: an earlier
//!   release must not open the data that would be written.

use super::Node;
use crate::error::NodeError;
use crate::founding_marker::FoundingMarker;
use crate::metadata_thread::{MetadataBatch, MetadataResults, MetadataThread};
use host::StoredLevels;
use storage::{AccessFile, DataDir, DataError};
use world::FeatureLevel;

/// The driver's side of the metadata thread.
pub(super) struct MetadataWriter {
    thread: MetadataThread,
    done: MetadataResults,
    in_flight: bool,
    /// The batch that follows the one in flight.
    pending: MetadataBatch,
    /// The data's durable feature level, and its target.
    level: (FeatureLevel, FeatureLevel),
    /// Whether the batch in flight has the outbox of cheers.
    cheers_in_flight: bool,
}

impl MetadataWriter {
    pub fn new(data: DataDir, marker: FoundingMarker, access: AccessFile) -> std::io::Result<Self> {
        let level = data.level();
        Ok(Self::with_thread(MetadataThread::start(data, marker, access)?, level))
    }

    pub fn with_thread((thread, done): (MetadataThread, MetadataResults), level: FeatureLevel) -> Self {
        let pending = MetadataBatch::default();
        Self { thread, done, in_flight: false, pending, level: (level, level), cheers_in_flight: false }
    }

    /// The next result of the thread.
    pub async fn done(&mut self) -> Result<MetadataBatch, NodeError> {
        Ok(self.done.recv().await.ok_or(NodeError::Thread("metadata"))??)
    }

    /// The batch that is written next. A newer value replaces an older one.
    pub fn pending(&mut self) -> &mut MetadataBatch {
        &mut self.pending
    }

    /// Queues the data's feature level and the upgrade hold.
    pub fn store_levels(&mut self, levels: StoredLevels) {
        self.pending.levels = Some(levels);
        self.level.1 = levels.data;
    }

    /// Submits the pending batch, unless one is in flight.
    pub fn flush(&mut self) {
        if !self.in_flight && self.pending != MetadataBatch::default() {
            self.in_flight = true;
            self.cheers_in_flight = self.pending.cheers.is_some();
            self.thread.submit(std::mem::take(&mut self.pending));
        }
    }

    /// Whether the durable level is below the `cluster`'s, and a write that raises it is outstanding.
    pub fn is_level_raise_pending(&self, cluster: FeatureLevel) -> bool {
        self.level.0 < self.level.1 && self.level.0 < cluster
    }

    /// Writes the pending batch, and unlocks the directory.
    pub fn stop(mut self) -> Result<(), DataError> {
        self.thread.stop(self.pending);
        while let Ok(result) = self.done.try_recv() {
            result?;
        }
        Ok(())
    }
}

impl Node {
    /// Resumes the work that waited for this batch.
    pub(super) fn metadata_done(&mut self, durable: MetadataBatch) {
        let MetadataWriter { in_flight, level, cheers_in_flight, .. } = &mut self.metadata;
        *in_flight = false;
        if std::mem::take(cheers_in_flight) {
            self.host.handle_cheers_stored(durable.cheers.is_some());
        }
        if let Some(roster) = durable.roster {
            self.keys.note_stored(roster.record.keyring);
        }
        for (node, incarnation) in durable.meetings {
            self.host.handle_met(node, incarnation);
        }
        if let Some(levels) = durable.levels {
            if levels.data > level.0 {
                tracing::info!(
                    level = levels.data.0,
                    "data raised: earlier versions of the program can no longer start on it"
                );
            }
            level.0 = levels.data;
            self.host.handle_levels_stored(levels);
        }
        if let Some(boots) = &durable.boots {
            self.host.handle_boots_stored(boots);
        }
    }
}
