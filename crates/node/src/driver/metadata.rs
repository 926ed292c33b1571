//! What the host wants remembered, on its way to the disk. The driver never waits for that: it goes on, and tells the host when a note is
//! durable. Only what rests on a note waits for it.
//!
//! * The host itself waits for meetings and levels before it lets other nodes rely on them.
//! * It takes the news that starts are durable to be about all the starts that it knows. So while some are being written, other nodes' reports
//!   of their starts are held back. The votes of those nodes do not count until then.
//! * A new disk that joins a cluster at a later level gets nothing from the network until its `VERSION` says so: an earlier program must not
//!   open what would be written.

use super::Node;
use crate::error::NodeError;
use crate::founding_marker::FoundingMarker;
use crate::metadata_thread::{MetadataBatch, MetadataResults, MetadataThread};
use host::{Host, Kept, Now};
use paxos::NodeId;
use placement::{KeyId, Lives};
use std::collections::{BTreeMap, BTreeSet};
use storage::{DataDir, DataError};
use wire::peer::{Frame, PeerMessage};
use world::FeatureLevel;

/// The notes on their way to the disk.
pub(super) struct MetadataWriter {
    thread: MetadataThread,
    done: MetadataResults,
    in_flight: bool,
    /// What is written after that.
    pending: MetadataBatch,
    /// The level of the data on the disk, and the one that it is to have.
    level: (FeatureLevel, FeatureLevel),
    boots: BootReports,
}

/// What the host is told about other nodes' starts.
#[derive(Default)]
struct BootReports {
    /// Whether some are on their way to the disk.
    writing: bool,
    /// The last report of each node that has come meanwhile.
    deferred: BTreeMap<NodeId, Frame>,
    /// Whether the host waits for starts to be durable. (If the disk is full, it waits although nothing is being written.)
    awaited: bool,
    /// The nodes that have connected since then. They may have started again, while what becomes durable is about the start before.
    connected: BTreeSet<NodeId>,
}

impl BootReports {
    /// Takes out a node's report of its start, if that has to wait.
    fn defer(&mut self, from: NodeId, frame: &mut Frame) {
        if self.writing {
            let Frame { epoch, incarnation, messages } = frame;
            let is_boot = |message: &mut PeerMessage| matches!(message, PeerMessage::Started(_));
            if let Some(boot) = messages.extract_if(.., is_boot).last() {
                let (epoch, incarnation) = (*epoch, *incarnation);
                self.deferred.insert(from, Frame { epoch, incarnation, messages: vec![boot] });
            }
        }
    }

    /// This node has a new connection: what it reported on the one before may be out of date.
    fn connected(&mut self, node: NodeId) {
        self.deferred.remove(&node);
        if self.awaited {
            self.connected.insert(node);
        }
    }

    /// The write has ended. Unless the disk was full, the starts are durable.
    fn written(&mut self, now: Now, durable: bool, host: &mut Host) {
        self.writing = false;
        if durable {
            self.awaited = false;
            host.handle_lives_kept();
            // Now the host believes that it knows their present starts. So it must ask again.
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
    pub fn new(data: DataDir, marker: FoundingMarker) -> std::io::Result<Self> {
        let level = data.level();
        Ok(Self::with_thread(MetadataThread::start(data, marker)?, level))
    }

    pub fn with_thread((thread, done): (MetadataThread, MetadataResults), level: FeatureLevel) -> Self {
        let (pending, boots) = (MetadataBatch::default(), BootReports::default());
        Self { thread, done, in_flight: false, pending, level: (level, level), boots }
    }

    /// The next result of the thread.
    pub async fn done(&mut self) -> Result<MetadataBatch, NodeError> {
        Ok(self.done.recv().await.ok_or(NodeError::Thread("metadata"))??)
    }

    /// What is to be written next. A newer note takes the place of an older one.
    pub fn pending(&mut self) -> &mut MetadataBatch {
        &mut self.pending
    }

    /// The data goes on to another level, or the cluster is held at its level.
    pub fn store_levels(&mut self, levels: Kept) {
        self.pending.levels = Some(levels);
        self.level.1 = levels.data;
    }

    /// Other nodes have started, and the host waits until that is durable.
    pub fn store_boots(&mut self, boots: BTreeMap<NodeId, Lives>) {
        self.pending.boots = Some(boots);
        (self.boots.writing, self.boots.awaited) = (true, true);
    }

    /// Begins to write what has been gathered, unless a write is under way.
    pub fn flush(&mut self) {
        if !self.in_flight && self.pending != MetadataBatch::default() {
            self.in_flight = true;
            self.thread.submit(std::mem::take(&mut self.pending));
        }
    }

    /// Whether the data is about to reach a level at which the whole `cluster` is already.
    pub fn is_level_raise_pending(&self, cluster: FeatureLevel) -> bool {
        self.level.0 < self.level.1 && self.level.0 < cluster
    }

    /// Writes what is left, and lets the directory go.
    pub fn stop(mut self) -> Result<(), DataError> {
        self.thread.stop(self.pending);
        while let Ok(result) = self.done.try_recv() {
            result?;
        }
        Ok(())
    }
}

impl Node {
    /// These notes are durable: whatever waited for them goes on.
    pub(super) fn metadata_done(&mut self, now: Now, durable: MetadataBatch) {
        let MetadataWriter { in_flight, pending, level, boots, .. } = &mut self.metadata;
        *in_flight = false;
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
            self.host.handle_kept(levels);
        }
        if boots.writing && pending.boots.is_none() {
            boots.written(now, durable.boots.is_some(), &mut self.host);
        }
    }

    /// There is a new connection to this node.
    pub(super) fn peer_up(&mut self, now: Now, node: NodeId, key: KeyId, reads: FeatureLevel) {
        self.metadata.boots.connected(node);
        self.host.handle_connected(now, node, key, reads);
    }

    /// A frame has arrived from this node.
    pub(super) fn peer_frame(&mut self, now: Now, from: NodeId, mut frame: Frame) {
        self.metadata.boots.defer(from, &mut frame);
        self.host.handle_frame(now, from, frame);
    }
}
