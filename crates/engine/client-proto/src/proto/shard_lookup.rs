//! Looks up shards that have moved, and the addresses of their new replicas.
//!
//! A client's shard map may be old, and that of a large world was never sent whole. A node that is asked about a shard elsewhere names one
//! of its voters. The client then also asks it for the shard's row, which has all voters and their addresses.

use super::{ClientProto, NO_PART};
use crate::parts::{Body, Target};
use crate::slab::Key;
use crate::timers::Now;
use paxos::NodeId;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::{Request, RequestBody, ShardLocation};
use world::{Bucket, FeatureLevel, RuleBook};

/// A shard is looked up at most this often, however many requests wait for it.
const LOOKUP_INTERVAL: Duration = Duration::from_millis(100);

/// A shard that is read from far away is looked up again after this long: it may have a replica that is nearer by now.
const NEARER_LOOKUP_INTERVAL: Duration = Duration::from_secs(5);

/// Changes to the cluster that nodes have reported.
#[derive(Debug, Default)]
pub struct ClusterUpdates {
    /// The addresses of nodes, some of which may be new.
    pub nodes: BTreeMap<NodeId, String>,
    /// The nodes that were removed from the cluster.
    pub removed: Vec<NodeId>,
    /// The world's rules, if they have changed.
    pub rules: Option<Box<RuleBook>>,
    /// Whether a node has corrected the cluster's time.
    pub has_new_time: bool,
}

/// Pending shard lookups, and the updates that their answers brought.
#[derive(Debug, Default)]
pub(super) struct Lookups {
    /// When each shard was last looked up, by its first bucket.
    last: BTreeMap<Bucket, Now>,
    due: Vec<(NodeId, Bucket)>,
    /// The updates that the embedder has not taken yet.
    updates: ClusterUpdates,
}

impl ClientProto {
    /// Takes the updates since the last call. The embedder should connect to new nodes: a node cannot be asked before it has greeted a
    /// connection.
    pub fn take_updates(&mut self) -> ClusterUpdates {
        std::mem::take(&mut self.lookups.updates)
    }

    pub(super) fn note_time(&mut self, node: NodeId, time: world::Millis) {
        self.nodes.note_time(self.now, node, time);
        self.lookups.updates.has_new_time = true;
    }

    /// Asks `node` where the shard of a part is now.
    pub(super) fn look_up(&mut self, node: NodeId, key: Key) {
        self.look_up_after(LOOKUP_INTERVAL, node, key);
    }

    /// A read goes to `node`, which is far away: asks it now and then whether the shard has other replicas.
    pub(super) fn look_up_nearer_replicas(&mut self, node: NodeId, key: Key) {
        self.look_up_after(NEARER_LOOKUP_INTERVAL, node, key);
    }

    fn look_up_after(&mut self, pause: Duration, node: NodeId, key: Key) {
        let Some((Target::Bucket(bucket), body)) = self.parts.get(key).map(|part| (part.target, &part.body)) else {
            return;
        };
        // The end of the shard's range may have been split off.
        let end = matches!(body, Body::Read { query, .. } if query.is_gathered()).then(|| self.routes.last(bucket));
        self.schedule_lookup(pause, node, bucket, end);
    }

    /// Asks `node` where `bucket` and the end of its shard are now.
    pub(super) fn look_up_range(&mut self, node: NodeId, bucket: Bucket) {
        self.schedule_lookup(LOOKUP_INTERVAL, node, bucket, Some(self.routes.last(bucket)));
    }

    fn schedule_lookup(&mut self, pause: Duration, node: NodeId, bucket: Bucket, end: Option<Bucket>) {
        let (first, now) = (self.routes.row(bucket).first, self.now);
        let was_asked = self.lookups.last.get(&first).is_some_and(|last| now.since(*last) < pause);
        if !was_asked && self.nodes.reads(node) >= FeatureLevel::SECOND {
            self.lookups.last.insert(first, now);
            self.lookups.due.extend(end.into_iter().chain([bucket]).map(|bucket| (node, bucket)));
        }
    }

    /// The next lookup to send.
    pub(super) fn send_lookup(&mut self) -> Option<(NodeId, Request)> {
        while let Some((node, bucket)) = self.lookups.due.pop() {
            if self.nodes.is_connected(node) {
                return Some((node, Request::new(NO_PART, RequestBody::Locate(bucket))));
            }
        }
        None
    }

    /// Handles a lookup's answer, or an update that a node pushed.
    pub(super) fn located(&mut self, ShardLocation { row, nodes, removed, standbys, rules, ended }: ShardLocation) {
        let mut ranges_changed = row.as_ref().is_some_and(|row| self.routes.notice_recovery(row.configuration));
        ranges_changed |= !ended.is_empty() && self.routes.end(&ended);
        if let Some(row) = &row {
            ranges_changed |= self.routes.learn(row, standbys);
        }
        if ranges_changed {
            self.rescatter();
        }
        self.lookups.updates.nodes.extend(nodes);
        self.lookups.updates.rules = rules.or(self.lookups.updates.rules.take());
        if !removed.is_empty() {
            // It is the whole list each time.
            self.lookups.updates.removed = removed;
        }
    }
}
