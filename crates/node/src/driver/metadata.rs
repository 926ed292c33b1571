//! Batches the host's metadata updates for the metadata thread, and tells the host when they are durable. The driver never blocks on them;
//! only work that depends on an update waits.
//!
//! * The host waits for incarnations and feature levels to be durable before it lets peers rely on them.
//! * The host takes a confirmation of boots to cover every boot that it knows. So while boots are being written, peers' boot reports are
//!   deferred, and those peers' votes do not count yet.
//! * A new disk that joins a cluster at a later feature level takes no network events until its `VERSION` file has that level: an earlier
//!   release must not open the data that would be written.

use super::Node;
use crate::error::NodeError;
use crate::founding_marker::FoundingMarker;
use crate::metadata_thread::{MetadataBatch, MetadataResults, MetadataThread};
use host::{Host, Now, StoredLevels};
use paxos::NodeId;
use placement::{KeyId, PeerBoots};
use std::collections::{BTreeMap, BTreeSet};
use storage::{AccessFile, DataDir, DataError};
use wire::peer::{Frame, PeerMessage};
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
    boots: BootReports,
    /// Whether the batch in flight has the outbox of cheers.
    cheers_in_flight: bool,
}

/// Defers peers' boot reports while earlier ones are being written.
#[derive(Default)]
struct BootReports {
    /// Whether boots are pending or in flight.
    writing: bool,
    /// Each peer's latest report since the write began.
    deferred: BTreeMap<NodeId, Frame>,
    /// Whether the host waits for boots to be durable. On a full disk it waits although nothing is being written.
    awaited: bool,
    /// The peers that have connected while the host waits. They may have rebooted, so that the write covers only their previous boot.
    connected: BTreeSet<NodeId>,
}

impl BootReports {
    /// Removes a boot report from the frame if it must be deferred.
    fn defer(&mut self, from: NodeId, frame: &mut Frame) {
        if self.writing {
            let Frame { epoch, incarnation, messages } = frame;
            let is_boot = |message: &mut PeerMessage| matches!(message, PeerMessage::Booted(_));
            if let Some(boot) = messages.extract_if(.., is_boot).last() {
                let (epoch, incarnation) = (*epoch, *incarnation);
                self.deferred.insert(from, Frame { epoch, incarnation, messages: vec![boot] });
            }
        }
    }

    /// Drops the report from the peer's previous connection, which may be stale.
    fn connected(&mut self, node: NodeId) {
        self.deferred.remove(&node);
        if self.awaited {
            self.connected.insert(node);
        }
    }

    /// Completes the write, which is `durable` unless the disk was full.
    fn written(&mut self, now: Now, durable: bool, host: &mut Host) {
        self.writing = false;
        if durable {
            self.awaited = false;
            host.handle_boots_stored();
            // The host now takes these peers' current boots for durable, so it must ask them again.
            for node in std::mem::take(&mut self.connected) {
                host.resynchronize(node);
            }
        }
        for (node, frame) in std::mem::take(&mut self.deferred) {
            host.handle_frame(now, node, frame);
        }
    }
}

impl MetadataWriter {
    pub fn new(data: DataDir, marker: FoundingMarker, access: AccessFile) -> std::io::Result<Self> {
        let level = data.level();
        Ok(Self::with_thread(MetadataThread::start(data, marker, access)?, level))
    }

    pub fn with_thread((thread, done): (MetadataThread, MetadataResults), level: FeatureLevel) -> Self {
        let (pending, boots) = (MetadataBatch::default(), BootReports::default());
        Self { thread, done, in_flight: false, pending, level: (level, level), boots, cheers_in_flight: false }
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

    /// Queues the peers' boots, for which the host waits.
    pub fn store_boots(&mut self, boots: BTreeMap<NodeId, PeerBoots>) {
        self.pending.boots = Some(boots);
        (self.boots.writing, self.boots.awaited) = (true, true);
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
    pub(super) fn metadata_done(&mut self, now: Now, durable: MetadataBatch) {
        let MetadataWriter { in_flight, pending, level, boots, cheers_in_flight, .. } = &mut self.metadata;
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
        if boots.writing && pending.boots.is_none() {
            boots.written(now, durable.boots.is_some(), &mut self.host);
        }
    }

    /// Handles a new connection to a peer.
    pub(super) fn peer_up(&mut self, now: Now, node: NodeId, key: KeyId, reads: FeatureLevel) {
        self.metadata.boots.connected(node);
        self.host.handle_connected(now, node, key, reads);
    }

    /// Handles a frame from a peer.
    pub(super) fn peer_frame(&mut self, now: Now, from: NodeId, mut frame: Frame) {
        self.metadata.boots.defer(from, &mut frame);
        self.host.handle_frame(now, from, frame);
    }
}
