//! This node's shard map, and the announcements that keep other nodes' maps current.
//!
//! Invariant: after a configuration change, the leader announces the members to every non-member until that node acknowledges them.

use crate::outbox::Outbox;
use paxos::{Configuration, NodeId};
use placement::directory::HOME;
use placement::policy::ReadEntry;
use placement::{PolicyBook, ReadLevels, ShardId, ShardMap};
use primitives::{Bucket, SeededMap};
use shard::state::State;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::PeerMessage;

#[derive(Debug)]
pub(crate) struct RoutingTable {
    map: ShardMap,
    /// The policy entries from which `read_levels` was computed.
    reads: Vec<ReadEntry>,
    read_levels: ReadLevels,
    /// The standbys of the shards that have some.
    standbys: BTreeMap<ShardId, Vec<NodeId>>,
    /// Each local replica's configuration number, and whether it led, as of its last step.
    known: SeededMap<ShardId, (u64, bool)>,
    /// For each shard led here, the nodes that have not acknowledged the announcement.
    unannounced: BTreeMap<ShardId, BTreeSet<NodeId>>,
    changes: ChangeLog,
    local_version: u64,
}

/// Numbers the changes of members, and keeps the latest of each shard, by its first bucket.
#[derive(Debug, Default)]
struct ChangeLog {
    by_number: BTreeMap<u64, Bucket>,
    by_bucket: BTreeMap<Bucket, u64>,
}

impl ChangeLog {
    fn push(&mut self, first: Bucket) {
        let number = self.by_number.last_key_value().map_or(1, |(last, _)| last + 1);
        self.by_number.insert(number, first);
        if let Some(earlier) = self.by_bucket.insert(first, number) {
            self.by_number.remove(&earlier);
        }
    }
}

impl RoutingTable {
    pub fn new(map: ShardMap) -> Self {
        let (reads, standbys, known, unannounced, changes) = Default::default();
        Self {
            map,
            reads,
            read_levels: PolicyBook::default().read_levels(1),
            standbys,
            known,
            unannounced,
            changes,
            local_version: 0,
        }
    }

    pub fn map(&self) -> &ShardMap {
        &self.map
    }

    /// The shard that holds the directory.
    pub fn directory_shard(&self) -> ShardId {
        // Every turn asks, and a search in a large map would miss the cache.
        const _: () = assert!(HOME.0 == 0);
        self.map.shards()[0].shard
    }

    /// Takes the default read levels from `book`, for a world that was founded with this many shards.
    pub fn set_read_levels(&mut self, book: PolicyBook, shards: u32) {
        if book.reads != self.reads {
            self.read_levels = book.read_levels(shards);
            self.map.set_read_levels(&self.read_levels);
            self.reads = book.reads;
        }
    }

    pub fn read_levels(&self) -> &ReadLevels {
        &self.read_levels
    }

    /// Replaces the founding map from this node's file by the cluster's actual one.
    pub fn correct_founding(&mut self, first: &ShardMap) {
        self.map.correct_founding(first);
    }

    /// The voters of `shard`, in the order in which they stand for election.
    pub fn voters(&self, shard: ShardId) -> &[NodeId] {
        self.map.get(shard).map_or(&[], |info| &info.voters)
    }

    /// Adds the child `shard` to the map. Returns whether it is new.
    pub fn add_child(&mut self, shard: ShardId) -> bool {
        self.map.learn(shard)
    }

    /// Removes the merged `shard` from the map. Returns whether the map has changed.
    pub fn end(&mut self, shard: ShardId) -> bool {
        self.map.end(shard)
    }

    /// Updates the map with the splits and merges that a local replica's `state` shows.
    pub fn reconcile(&mut self, shard: ShardId, state: &State) {
        let Some(last) = state.genesis().map(|genesis| genesis.buckets.1) else { return };
        for ended in state.ended().shards() {
            self.map.end(ended);
        }
        if self.map.get(shard).is_some_and(|info| last < info.last) {
            // A child holds the rest, unless this state predates the merge of a shard that began there.
            let next = Bucket(last.0 + 1);
            if !self.map.ended().began_at(next) {
                self.map.learn(self.map.next_at(next));
            }
        }
    }

    /// Records the members of `shard`, unless a later configuration is known.
    pub fn set_members(&mut self, shard: ShardId, configuration: &Configuration) {
        if let Some(known) = self.map.get(shard).filter(|known| known.configuration <= configuration.number) {
            if known.configuration < configuration.number || !self.standbys(shard).iter().eq(&configuration.standbys) {
                self.changes.push(known.first);
            }
            if configuration.standbys.is_empty() {
                self.standbys.remove(&shard);
            } else {
                self.standbys.insert(shard, configuration.standbys.iter().copied().collect());
            }
        }
        self.map.set_members(shard, configuration.number, configuration.quorum.voters());
    }

    /// The first bucket of each shard whose members have changed after change `number`, with the number of that change.
    pub fn changes_after(&self, number: u64) -> impl Iterator<Item = (u64, Bucket)> {
        self.changes.by_number.range(number + 1..).map(|(number, first)| (*number, *first))
    }

    pub fn standbys(&self, shard: ShardId) -> &[NodeId] {
        self.standbys.get(&shard).map_or(&[], Vec::as_slice)
    }

    /// Returns whether the stepped `replica` has a new configuration or role. If it leads, an announcement to `others` is then due.
    pub fn note_step(
        &mut self,
        shard: ShardId,
        replica: &paxos::Replica,
        others: impl Iterator<Item = NodeId>,
    ) -> bool {
        let configuration = replica.configuration();
        let now = (configuration.number, replica.is_leader());
        let before = self.known.insert(shard, now);
        if before == Some(now) {
            return false;
        }
        debug_assert!(before.is_none_or(|(number, _)| number <= now.0), "{shard}: configurations are numbered upwards");
        self.local_version += 1;
        self.set_members(shard, configuration);
        self.unannounced.remove(&shard);
        if let (1.., true) = now {
            let unannounced: BTreeSet<NodeId> = others.filter(|node| !configuration.contains(*node)).collect();
            if !unannounced.is_empty() {
                self.unannounced.insert(shard, unannounced);
            }
        }
        true
    }

    /// Changes whenever a local replica comes, goes, or has other members.
    pub fn local_version(&self) -> u64 {
        self.local_version
    }

    /// The shards with unacknowledged announcements.
    pub fn unannounced(&self) -> impl Iterator<Item = ShardId> + '_ {
        self.unannounced.keys().copied()
    }

    /// Announces the members of `shard` to the nodes that have not acknowledged them. Those nodes redirect clients, and one may not
    /// know that it was removed.
    pub fn announce(
        &self,
        shard: ShardId,
        configuration: &Configuration,
        is_reachable: &dyn Fn(NodeId) -> bool,
        outbox: &mut Outbox,
    ) {
        for &node in self.unannounced.get(&shard).into_iter().flatten().filter(|&&node| is_reachable(node)) {
            outbox.send(node, PeerMessage::Members { shard, configuration: configuration.clone() });
        }
    }

    /// Schedules another announcement to `node`, which has restarted or was unreachable.
    pub fn announce_again(&mut self, node: NodeId, shard: ShardId, configuration: &Configuration) {
        if configuration.number > 0 && !configuration.contains(node) {
            self.unannounced.entry(shard).or_default().insert(node);
        }
    }

    /// `node` has acknowledged the members in configuration `number` of `shard`.
    pub fn handle_announcement_ack(&mut self, node: NodeId, shard: ShardId, number: u64) {
        if self.known.get(&shard).is_some_and(|(known, _)| *known == number)
            && let Some(unannounced) = self.unannounced.get_mut(&shard)
        {
            unannounced.remove(&node);
            if unannounced.is_empty() {
                self.unannounced.remove(&shard);
            }
        }
    }

    pub fn forget(&mut self, shard: ShardId) {
        self.local_version += 1;
        self.known.remove(&shard);
        self.unannounced.remove(&shard);
    }
}
