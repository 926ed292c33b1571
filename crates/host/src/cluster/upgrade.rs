//! The cluster's feature level: which programs the nodes run, and when the cluster may move to a level that all of them read.
//!
//! With every round of probes, nodes tell each other which program they run and at which level their data is ([`Standing`]). The level is
//! raised in two steps, so that no step needs a coordinator and each can be interrupted:
//!
//! 1. An operator, or time, makes one node raise the level of its *data*: from then on no earlier program starts there. The others follow
//!    as soon as they hear of it.
//! 2. Once a node knows that every node has done so, the *cluster* is at that level, for ever: leaders raise the logs of their shards, and
//!    what belongs to the level may be written.
//!
//! If a node goes back to an earlier program between the two steps, that delays the second one, and nothing is lost.
//!
//! Invariants: a node's data never goes back to an earlier level; the cluster's level is at most that of any node's data; data is at most
//! at the level that its own program reads.

use crate::clock::{Micros, Mono};
use crate::config::UpgradeConfig;
use crate::effect::StoredLevels;
use crate::error::HostError;
use paxos::NodeId;
use primitives::FeatureLevel;
use std::collections::{BTreeMap, BTreeSet};
use wire::{Hold, NodeLevel, Standing, UpgradeOrder, UpgradeReport};

/// What is known of another node's program.
#[derive(Debug, Default)]
struct Peer {
    /// The level that it showed when it connected.
    speaks: Option<FeatureLevel>,
    /// What it has reported on this connection.
    standing: Option<Standing>,
}

impl Peer {
    /// The highest level that it is known to read.
    fn reads(&self) -> Option<FeatureLevel> {
        self.standing.as_ref().map(|standing| standing.reads).or(self.speaks)
    }

    fn data(&self) -> FeatureLevel {
        self.standing.as_ref().map_or(FeatureLevel::FIRST, |standing| standing.data)
    }

    fn born(&self) -> FeatureLevel {
        self.standing.as_ref().map_or(FeatureLevel::FIRST, |standing| standing.born)
    }
}

/// The levels of all nodes, as this one knows them.
#[derive(Debug)]
pub(crate) struct Upgrade {
    me: NodeId,
    own: Standing,
    peers: BTreeMap<NodeId, Peer>,
    finalize_after: Micros,
    /// The level to which every node could move, and since when all were heard and able.
    able: Option<(FeatureLevel, Mono)>,
    /// What the disk must remember.
    wanted: StoredLevels,
    /// What the disk was last told to remember.
    told: StoredLevels,
}

impl Upgrade {
    pub fn new(me: NodeId, nodes: impl IntoIterator<Item = NodeId>, config: &UpgradeConfig) -> Self {
        let UpgradeConfig { program, reads, data, oldest, hold, finalize_after } = config.clone();
        assert!(
            data <= reads,
            "data of level {data} is opened only by programs that read it, not by one that reads {reads}"
        );
        let kept = StoredLevels { data, oldest, hold };
        let mut upgrade = Self {
            me,
            own: Standing { program, reads, data, born: oldest, cluster: FeatureLevel::FIRST, hold },
            peers: nodes.into_iter().filter(|&node| node != me).map(|node| (node, Peer::default())).collect(),
            finalize_after,
            able: None,
            wanted: kept,
            told: kept,
        };
        // (A node that is alone has nobody to hear it from.)
        upgrade.raise_cluster();
        upgrade
    }

    /// The level that the whole cluster is at.
    pub fn cluster(&self) -> FeatureLevel {
        self.own.cluster
    }

    /// The highest level that this node's program reads.
    pub fn own_reads(&self) -> FeatureLevel {
        self.own.reads
    }

    /// The level of this node's data.
    pub fn data(&self) -> FeatureLevel {
        self.own.data
    }

    /// Whether the cluster reaches this level in a moment: it does, unless an earlier program has ever run in it, or still does.
    pub fn is_near(&self, level: FeatureLevel) -> bool {
        let new = |peer: &Peer| {
            peer.reads().is_none_or(|reads| reads >= level)
                && peer.standing.as_ref().is_none_or(|standing| standing.born >= level)
        };
        self.own.cluster >= level || !self.wanted.hold.on && self.wanted.oldest >= level && self.peers.values().all(new)
    }

    /// What this node reports of itself; `None` if its program is too old for that.
    pub fn standing(&self) -> Option<&Standing> {
        Some(&self.own).filter(|own| own.reads >= FeatureLevel::LEVELLED)
    }

    /// The highest level that `node` is known to read. Messages that came with a later level are not sent to it.
    pub fn reads(&self, node: NodeId) -> FeatureLevel {
        self.peers.get(&node).and_then(Peer::reads).unwrap_or_default()
    }

    /// `node` has joined the cluster.
    pub fn add(&mut self, node: NodeId) {
        self.peers.entry(node).or_default();
    }

    /// `node` has left the cluster, and holds up no upgrade any more.
    pub fn remove(&mut self, node: NodeId) {
        self.peers.remove(&node);
        self.raise_cluster();
    }

    /// There is a new connection to `node`, whose program speaks at least the protocol of level `speaks`.
    pub fn connected(&mut self, node: NodeId, speaks: FeatureLevel) {
        if let Some(peer) = self.peers.get_mut(&node) {
            *peer = Peer { speaks: Some(speaks), standing: None };
            // (Whoever speaks the later protocol says itself what its program reads.)
            if speaks < FeatureLevel::LEVELLED {
                self.ran(speaks);
            }
        }
    }

    /// A log of this node is at `level`, so the cluster is.
    pub fn saw_log(&mut self, level: FeatureLevel) {
        self.own.cluster = self.own.cluster.max(level);
    }

    /// `node` reports its program and levels. An error means that the cluster has left this program behind.
    pub fn hear(&mut self, node: NodeId, standing: Standing) -> Result<(), HostError> {
        let Some(peer) = self.peers.get_mut(&node) else { return Ok(()) };
        let (data, cluster, hold) = (standing.data, standing.cluster, standing.hold);
        let ran = standing.born.min(standing.reads);
        if cluster > self.own.reads {
            let (reads, program) = (self.own.reads, standing.program);
            return Err(HostError::LeftBehind { cluster, reads, node, program });
        }
        peer.standing = Some(standing);
        self.wanted.hold = self.wanted.hold.max(hold);
        self.ran(ran);
        self.own.cluster = self.own.cluster.max(cluster);
        if data <= self.own.reads {
            self.raise_data(data);
        }
        self.raise_cluster();
        Ok(())
    }

    /// Checks whether it is time for the next level. `heard` are the nodes that answer.
    pub fn look(&mut self, now: Mono, heard: &BTreeSet<NodeId>) {
        let target = self.target(heard).ok().filter(|&target| target > self.wanted.data);
        self.able = target.map(|target| match self.able {
            Some((before, since)) if before == target => (target, since),
            _ => (target, now),
        });
        if let Some((target, _)) = self.able
            && self.due_in(now) == Some(Micros::ZERO)
        {
            self.raise_data(target);
        }
    }

    /// Carries out an operator's order.
    pub fn order(&mut self, order: UpgradeOrder, heard: &BTreeSet<NodeId>) -> Result<(), String> {
        match order {
            UpgradeOrder::Status => {}
            UpgradeOrder::Finalize => {
                let target = self.target(heard)?;
                self.raise_data(target);
                if self.wanted.hold.on {
                    self.hold(false);
                }
            }
            UpgradeOrder::Hold(on) if on == self.wanted.hold.on => {}
            UpgradeOrder::Hold(true) if self.wanted.data > self.own.cluster => {
                let data = self.wanted.data;
                return Err(format!("the cluster is on its way to level {data} already, and nothing can hold it back"));
            }
            UpgradeOrder::Hold(on) => self.hold(on),
        }
        Ok(())
    }

    fn hold(&mut self, on: bool) {
        self.wanted.hold = Hold { number: self.wanted.hold.number + 1, on };
    }

    /// A program that reads no more than `level` has run in the cluster: somebody may want to go back to it. This is kept, since the disks
    /// that know it may all be replaced, one after the other.
    fn ran(&mut self, level: FeatureLevel) {
        self.wanted.oldest = self.wanted.oldest.min(level);
    }

    /// Reports what is known. `behind` is how many logs of this node are below the cluster's level.
    pub fn report(&self, now: Mono, heard: &BTreeSet<NodeId>, behind: u32) -> UpgradeReport {
        let own = NodeLevel {
            node: self.me,
            heard: true,
            program: Some(self.own.program.clone()),
            reads: Some(self.own.reads),
            data: self.own.data,
        };
        let others = self.peers.iter().map(|(&node, peer)| NodeLevel {
            node,
            heard: heard.contains(&node),
            program: peer.standing.as_ref().map(|standing| standing.program.clone()),
            reads: peer.reads(),
            data: peer.data(),
        });
        let mut nodes: Vec<NodeLevel> = others.chain([own]).collect();
        nodes.sort_by_key(|level| level.node);
        let readable = self.peers.values().map(|peer| peer.reads().unwrap_or_default()).min();
        UpgradeReport {
            cluster: self.own.cluster,
            target: readable.unwrap_or(self.own.reads).min(self.own.reads).max(self.wanted.data),
            held: self.wanted.hold.on,
            due_ms: self.due_in(now).map(Micros::ceil_ms),
            nodes,
            behind,
        }
    }

    /// Takes what the disk must remember from now on, if that has changed.
    pub fn poll_keep(&mut self) -> Option<StoredLevels> {
        (self.wanted != self.told).then(|| {
            self.told = self.wanted;
            self.wanted
        })
    }

    /// `kept` is durable.
    pub fn kept(&mut self, kept: StoredLevels) {
        debug_assert!(kept.data >= self.own.data, "data never goes back to an earlier level");
        (self.own.data, self.own.born, self.own.hold) = (kept.data, kept.oldest, kept.hold);
        self.raise_cluster();
    }

    /// The highest level that every node reads. An error names the nodes that are in the way.
    fn target(&self, heard: &BTreeSet<NodeId>) -> Result<FeatureLevel, String> {
        let silent: Vec<String> =
            self.peers.keys().filter(|node| !heard.contains(node)).map(ToString::to_string).collect();
        if !silent.is_empty() {
            return Err(format!("{} cannot be reached: every node must report what it can read", silent.join(", ")));
        }
        let unsure = |peer: &Peer| peer.standing.is_none() && peer.speaks != Some(FeatureLevel::FIRST);
        if let Some((node, _)) = self.peers.iter().find(|(_, peer)| unsure(peer)) {
            return Err(format!("{node} has not reported yet what it can read: try again in a moment"));
        }
        let others = self.peers.values().filter_map(Peer::reads).min();
        let target = others.unwrap_or(self.own.reads).min(self.own.reads);
        let old = self.peers.iter().filter(|(_, peer)| peer.reads() == Some(target) && target < self.own.reads);
        let old: Vec<String> = old.map(|(node, _)| node.to_string()).collect();
        if target <= self.wanted.data && !old.is_empty() {
            let (own, program) = (self.own.reads, &self.own.program);
            return Err(format!(
                "{} runs a program that reads only up to level {target}: start version {program} there, which reads {own}",
                old.join(", ")
            ));
        }
        Ok(target)
    }

    /// The time until the cluster will raise its level by itself; `None` if it will not as things are.
    fn due_in(&self, now: Mono) -> Option<Micros> {
        let (target, since) = self.able.filter(|_| !self.wanted.hold.on)?;
        // If no earlier program has ever run in the cluster, there is nothing to go back to.
        let new = self.wanted.oldest >= target && self.peers.values().all(|peer| peer.born() >= target);
        Some(if new { Micros::ZERO } else { self.finalize_after - now.since(since).min(self.finalize_after) })
    }

    fn raise_data(&mut self, level: FeatureLevel) {
        assert!(level <= self.own.reads, "data goes no further than its program reads");
        self.wanted.data = self.wanted.data.max(level);
    }

    fn raise_cluster(&mut self) {
        let lowest = self.peers.values().map(Peer::data).min().unwrap_or(self.own.data);
        self.own.cluster = self.own.cluster.max(lowest.min(self.own.data));
        debug_assert!(self.own.cluster <= self.own.reads, "the cluster has left this program behind");
    }
}

#[cfg(test)]
mod tests;
