//! Which nodes take part in each shard, as far as this node knows, and which nodes must still be told.
//!
//! Invariant: the leader of a shard whose members have changed tells every node that is not a member, until that node acknowledges it.

use crate::outbox::Outbox;
use paxos::{Configuration, NodeId};
use placement::directory::HOME;
use placement::policy::ReadEntry;
use placement::{PolicyBook, ReadLevels, ShardId, ShardMap};
use primitives::Bucket;
use shard::state::State;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::PeerMessage;

/// See the module.
#[derive(Debug)]
pub(crate) struct RoutingTable {
    map: ShardMap,
    /// The entries from which the map has its default read levels.
    reads: Vec<ReadEntry>,
    read_levels: ReadLevels,
    /// The standbys of the shards that have some.
    standbys: BTreeMap<ShardId, Vec<NodeId>>,
    /// For each shard, the number of its configuration and whether it was led here when last looked at.
    known: BTreeMap<ShardId, (u64, bool)>,
    /// For each shard led here, the nodes that have not acknowledged its members yet.
    untold: BTreeMap<ShardId, BTreeSet<NodeId>>,
}

impl RoutingTable {
    /// Starts from the shard map that this node knew when it started.
    pub fn new(map: ShardMap) -> Self {
        Self {
            map,
            reads: Vec::new(),
            read_levels: PolicyBook::default().read_levels(1),
            standbys: BTreeMap::new(),
            known: BTreeMap::new(),
            untold: BTreeMap::new(),
        }
    }

    /// All shards.
    pub fn map(&self) -> &ShardMap {
        &self.map
    }

    /// The shard that holds the directory.
    pub fn directory_shard(&self) -> ShardId {
        self.map.shard_of(HOME).shard
    }

    /// Takes the default read levels from `book`, for a world that was founded with this many shards.
    pub fn follow_reads(&mut self, book: PolicyBook, shards: u32) {
        if book.reads != self.reads {
            self.read_levels = book.read_levels(shards);
            self.map.set_read_levels(&self.read_levels);
            self.reads = book.reads;
        }
    }

    /// The default read levels in the map.
    pub fn read_levels(&self) -> &ReadLevels {
        &self.read_levels
    }

    /// The cluster was founded with the map `first`, and not with the one that this node's file gave.
    pub fn correct_founding(&mut self, first: &ShardMap) {
        self.map.correct_founding(first);
    }

    /// The voters of `shard`, in the order in which they stand for election.
    pub fn voters(&self, shard: ShardId) -> &[NodeId] {
        self.map.get(shard).map_or(&[], |info| &info.voters)
    }

    /// `shard` exists. Returns whether that is news: it was split off from another one.
    pub fn meet(&mut self, shard: ShardId) -> bool {
        self.map.learn(shard)
    }

    /// `shard` has ended. Returns whether that is news.
    pub fn end(&mut self, shard: ShardId) -> bool {
        self.map.end(shard)
    }

    /// Compares the map with what the state of a replica here says of its shard's buckets. Returns whether the map has changed.
    pub fn reconcile(&mut self, shard: ShardId, state: &State) -> bool {
        let Some(last) = state.genesis().map(|genesis| genesis.buckets.1) else { return false };
        let before = self.map.version();
        for ended in state.ended().shards() {
            self.map.end(ended);
        }
        if self.map.get(shard).is_some_and(|info| last < info.last) {
            // Another one holds the rest. (If one that began there has ended, this state may be from before that.)
            let next = Bucket(last.0 + 1);
            if !self.map.ended().began_at(next) {
                self.map.learn(self.map.next_at(next));
            }
        }
        self.map.version() > before
    }

    /// `configuration` names the members of `shard`.
    pub fn learn(&mut self, shard: ShardId, configuration: &Configuration) {
        if self.map.get(shard).is_some_and(|known| known.configuration <= configuration.number) {
            if configuration.standbys.is_empty() {
                self.standbys.remove(&shard);
            } else {
                self.standbys.insert(shard, configuration.standbys.iter().copied().collect());
            }
        }
        self.map.set_members(shard, configuration.number, configuration.quorum.voters());
    }

    /// The standbys of `shard`.
    pub fn standbys(&self, shard: ShardId) -> &[NodeId] {
        self.standbys.get(&shard).map_or(&[], Vec::as_slice)
    }

    /// The replica of `shard` has been stepped. Returns whether its members or its leadership have changed; then `others` may have to be
    /// told.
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
        self.learn(shard, configuration);
        self.untold.remove(&shard);
        if let (1.., true) = now {
            let untold: BTreeSet<NodeId> = others.filter(|node| !configuration.contains(*node)).collect();
            if !untold.is_empty() {
                self.untold.insert(shard, untold);
            }
        }
        true
    }

    /// The shards whose members must still be told to some node.
    pub fn untold(&self) -> impl Iterator<Item = ShardId> + '_ {
        self.untold.keys().copied()
    }

    /// Tells the members of `shard` to the nodes that have not acknowledged them: clients may ask those nodes, or they may not know that
    /// they have left.
    pub fn tell(
        &self,
        shard: ShardId,
        configuration: &Configuration,
        hears: &dyn Fn(NodeId) -> bool,
        outbox: &mut Outbox,
    ) {
        for &node in self.untold.get(&shard).into_iter().flatten().filter(|&&node| hears(node)) {
            outbox.send(node, PeerMessage::Members { shard, configuration: configuration.clone() });
        }
    }

    /// `node` may have forgotten or missed who the members of `shard` are. This node leads the shard.
    pub fn tell_again(&mut self, node: NodeId, shard: ShardId, configuration: &Configuration) {
        if configuration.number > 0 && !configuration.contains(node) {
            self.untold.entry(shard).or_default().insert(node);
        }
    }

    /// `node` has acknowledged the members in configuration `number` of `shard`.
    pub fn was_heard(&mut self, node: NodeId, shard: ShardId, number: u64) {
        if self.known.get(&shard).is_some_and(|(known, _)| *known == number)
            && let Some(untold) = self.untold.get_mut(&shard)
        {
            untold.remove(&node);
            if untold.is_empty() {
                self.untold.remove(&shard);
            }
        }
    }

    /// The node leaves `shard`.
    pub fn forget(&mut self, shard: ShardId) {
        self.known.remove(&shard);
        self.untold.remove(&shard);
    }
}
