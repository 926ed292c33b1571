//! Rolling upgrades: which programs the nodes run, and when the cluster moves to a feature level that all of them read.
//!
//! With every round of probes, nodes exchange their program versions and data levels ([`NodeVersion`]). The level is raised in two steps, each
//! of which needs no coordinator and can be interrupted:
//!
//! 1. An operator or a timer makes one node raise the level of its *data*; from then on no older program starts there. The other nodes
//!    follow as soon as they learn of it.
//! 2. Once a node knows that every node has done so, the *cluster* is permanently at that level: leaders raise the logs of their shards,
//!    and the level's features may be written.
//!
//! The first step waits for the gateways, archivers and history processes too. An archiver and the history service replay the logs, and
//! cannot follow to a level that they do not read.
//!
//! A node that is downgraded between the two steps only delays the second one.
//!
//! Invariants: a node's data level never falls; the cluster's level is at most any node's data level; a data level is at most what the
//! node's program reads.

use crate::clock::{Micros, Mono};
use crate::config::UpgradeConfig;
use crate::effect::StoredLevels;
use crate::error::HostError;
use paxos::NodeId;
use primitives::FeatureLevel;
use std::collections::{BTreeMap, BTreeSet};
use wire::{Hold, NodeLevel, NodeVersion, ProcessLevel, UpgradeOrder, UpgradeReport};

/// What is known of another node's program.
#[derive(Debug, Default)]
struct Peer {
    /// The level that it showed when it connected.
    speaks: Option<FeatureLevel>,
    /// What it has reported on this connection.
    version: Option<NodeVersion>,
}

impl Peer {
    /// The highest level that it is known to read.
    fn reads(&self) -> Option<FeatureLevel> {
        self.version.as_ref().map(|version| version.reads).or(self.speaks)
    }

    /// Whether [`Self::reads`] is exact. A program of the first release sends no report.
    fn is_known(&self) -> bool {
        self.version.is_some() || self.speaks == Some(FeatureLevel::FIRST)
    }

    fn data(&self) -> FeatureLevel {
        self.version.as_ref().map_or(FeatureLevel::FIRST, |version| version.data)
    }

    fn oldest(&self) -> FeatureLevel {
        self.version.as_ref().map_or(FeatureLevel::FIRST, |version| version.oldest)
    }
}

#[derive(Debug)]
pub(crate) struct Upgrade {
    me: NodeId,
    own: NodeVersion,
    /// What `own` was at the last round of probes.
    announced: Option<NodeVersion>,
    peers: BTreeMap<NodeId, Peer>,
    processes: Vec<ProcessLevel>,
    finalize_after: Micros,
    /// The level to which every node could move, and since when all have been reachable and able to.
    ready: Option<(FeatureLevel, Mono)>,
    wanted: StoredLevels,
    /// The levels last handed to the driver for storing.
    requested: StoredLevels,
}

impl Upgrade {
    pub fn new(me: NodeId, nodes: impl IntoIterator<Item = NodeId>, config: &UpgradeConfig) -> Self {
        let UpgradeConfig { program, reads, data, oldest, hold, finalize_after } = config.clone();
        assert!(data <= reads, "a program that reads level {reads} has opened data of level {data}");
        let stored = StoredLevels { data, oldest, hold };
        let mut upgrade = Self {
            me,
            own: NodeVersion { program, reads, data, oldest, cluster: FeatureLevel::FIRST, hold },
            peers: nodes.into_iter().filter(|&node| node != me).map(|node| (node, Peer::default())).collect(),
            processes: Vec::new(),
            finalize_after,
            announced: None,
            ready: None,
            wanted: stored,
            requested: stored,
        };
        // A single node gets no report that would trigger this.
        upgrade.raise_cluster();
        upgrade
    }

    pub fn cluster(&self) -> FeatureLevel {
        self.own.cluster
    }

    /// The highest level that this node's program reads.
    pub fn own_reads(&self) -> FeatureLevel {
        self.own.reads
    }

    pub fn data(&self) -> FeatureLevel {
        self.own.data
    }

    /// Whether the cluster is at `level` or about to reach it. It waits only under a hold, or if an older program has ever run in it.
    pub fn is_near(&self, level: FeatureLevel) -> bool {
        let new = |peer: &Peer| {
            peer.reads().is_none_or(|reads| reads >= level)
                && peer.version.as_ref().is_none_or(|version| version.oldest >= level)
        };
        self.own.cluster >= level || !self.wanted.hold.on && self.wanted.oldest >= level && self.peers.values().all(new)
    }

    /// What this node reports of itself; `None` if its program is too old for that.
    pub fn own_version(&self) -> Option<&NodeVersion> {
        Some(&self.own).filter(|own| own.reads >= FeatureLevel::SECOND)
    }

    /// Whether this node's report has changed since the last call.
    pub fn take_changed(&mut self) -> bool {
        self.announced.replace(self.own.clone()).as_ref() != Some(&self.own)
    }

    /// The highest level that `node` is known to read. Messages that came with a later level are not sent to it.
    pub fn reads(&self, node: NodeId) -> FeatureLevel {
        self.peers.get(&node).and_then(Peer::reads).unwrap_or_default()
    }

    /// The level that this node's data has, or is being raised to because a peer's data has it.
    pub fn wanted_data(&self) -> FeatureLevel {
        self.wanted.data.max(self.own.data)
    }

    /// Whether `node` is known to run a program from before `level`, which may be that of the first release.
    pub fn predates(&self, node: NodeId, level: FeatureLevel) -> bool {
        self.peers.get(&node).is_some_and(Peer::is_known) && self.reads(node) < level
    }

    /// Whether the level of any peer's data is known.
    pub fn knows_a_peer(&self) -> bool {
        self.peers.values().any(Peer::is_known)
    }

    /// Whether `node` has reported a program that cannot read `level`. Until that report, [`Self::reads`] is only a lower bound.
    pub fn is_known_to_lack(&self, node: NodeId, level: FeatureLevel) -> bool {
        self.peers.get(&node).and_then(|peer| peer.version.as_ref()).is_some_and(|version| version.reads < level)
    }

    pub fn add(&mut self, node: NodeId) {
        self.peers.entry(node).or_default();
    }

    pub fn remove(&mut self, node: NodeId) {
        self.peers.remove(&node);
        self.raise_cluster();
    }

    /// There is a new connection to `node`, whose program speaks at least the protocol of level `speaks`.
    pub fn connected(&mut self, node: NodeId, speaks: FeatureLevel) {
        if let Some(peer) = self.peers.get_mut(&node) {
            *peer = Peer { speaks: Some(speaks), version: None };
            // A newer program reports its level itself.
            if speaks < FeatureLevel::SECOND {
                self.note_program(speaks);
            }
        }
    }

    pub fn set_processes(&mut self, processes: Vec<ProcessLevel>) {
        self.processes = processes;
    }

    pub fn note_log_level(&mut self, level: FeatureLevel) {
        self.own.cluster = self.own.cluster.max(level);
    }

    /// Fails if the cluster's level is higher than this program reads.
    pub fn handle_version(&mut self, node: NodeId, version: NodeVersion) -> Result<(), HostError> {
        let Some(peer) = self.peers.get_mut(&node) else { return Ok(()) };
        let (data, cluster, hold) = (version.data, version.cluster, version.hold);
        let oldest = version.oldest.min(version.reads);
        if cluster > self.own.reads {
            let (reads, program) = (self.own.reads, version.program);
            return Err(HostError::LeftBehind { cluster, reads, node, program });
        }
        peer.version = Some(version);
        self.wanted.hold = self.wanted.hold.max(hold);
        self.note_program(oldest);
        self.own.cluster = self.own.cluster.max(cluster);
        if data <= self.own.reads {
            self.raise_data(data);
        }
        self.raise_cluster();
        Ok(())
    }

    /// Raises the data level if that is due.
    pub fn check(&mut self, now: Mono, reachable: &BTreeSet<NodeId>) {
        let target = self.target(reachable).ok().filter(|&target| target > self.wanted.data);
        self.ready = target.map(|target| match self.ready {
            Some((before, since)) if before == target => (target, since),
            _ => (target, now),
        });
        if let Some((target, _)) = self.ready
            && self.due_in(now) == Some(Micros::ZERO)
        {
            self.raise_data(target);
        }
    }

    pub fn handle_order(&mut self, order: UpgradeOrder, reachable: &BTreeSet<NodeId>) -> Result<(), String> {
        match order {
            UpgradeOrder::Status => {}
            UpgradeOrder::Finalize => {
                let target = self.target(reachable)?;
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

    /// Records that a program of `level` has run in the cluster, so an operator may want to downgrade to it. Every node stores this, since
    /// all disks may be replaced one after another.
    fn note_program(&mut self, level: FeatureLevel) {
        self.wanted.oldest = self.wanted.oldest.min(level);
    }

    /// `behind` is how many logs of this node are below the cluster's level.
    pub fn report(&self, now: Mono, reachable: &BTreeSet<NodeId>, behind: u32) -> UpgradeReport {
        let own = NodeLevel {
            node: self.me,
            heard: true,
            program: Some(self.own.program.clone()),
            reads: Some(self.own.reads),
            data: self.own.data,
        };
        let others = self.peers.iter().map(|(&node, peer)| NodeLevel {
            node,
            heard: reachable.contains(&node),
            program: peer.version.as_ref().map(|version| version.program.clone()),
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
            processes: self.processes.clone(),
        }
    }

    /// Takes the levels to store, if they have changed.
    pub fn take_unstored(&mut self) -> Option<StoredLevels> {
        (std::mem::replace(&mut self.requested, self.wanted) != self.wanted).then_some(self.wanted)
    }

    pub fn note_stored(&mut self, stored: StoredLevels) {
        debug_assert!(stored.data >= self.own.data, "data never goes back to an earlier level");
        (self.own.data, self.own.oldest, self.own.hold) = (stored.data, stored.oldest, stored.hold);
        self.raise_cluster();
    }

    /// The highest level that every node reads. An error names the nodes or the processes that prevent an upgrade.
    fn target(&self, reachable: &BTreeSet<NodeId>) -> Result<FeatureLevel, String> {
        let silent: Vec<String> =
            self.peers.keys().filter(|node| !reachable.contains(node)).map(ToString::to_string).collect();
        if !silent.is_empty() {
            return Err(format!("{} cannot be reached: every node must report what it can read", silent.join(", ")));
        }
        if let Some((node, _)) = self.peers.iter().find(|(_, peer)| !peer.is_known()) {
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

        // At the first level nothing replays the logs, and a founding must not wait for a gateway that has crashed.
        if target > self.wanted.data && self.wanted.data > FeatureLevel::FIRST {
            let obstacles: Vec<String> = self.processes.iter().filter_map(|process| process.obstacle(target)).collect();
            if !obstacles.is_empty() {
                return Err(obstacles.join("; "));
            }
        }
        Ok(target)
    }

    /// The time until the cluster will raise its level by itself; `None` if it will not as things are.
    fn due_in(&self, now: Mono) -> Option<Micros> {
        let (target, since) = self.ready.filter(|_| !self.wanted.hold.on)?;
        // If no older program has ever run in the cluster, there is nothing to downgrade to.
        let new = self.wanted.oldest >= target && self.peers.values().all(|peer| peer.oldest() >= target);
        Some(if new { Micros::ZERO } else { self.finalize_after - now.since(since).min(self.finalize_after) })
    }

    fn raise_data(&mut self, level: FeatureLevel) {
        assert!(level <= self.own.reads, "data goes no further than its program reads");
        self.wanted.data = self.wanted.data.max(level);
    }

    fn raise_cluster(&mut self) {
        // Every peer's report leads here, so the usual case must not look at all peers.
        if self.own.cluster >= self.own.data {
            return;
        }

        let lowest = self.peers.values().map(Peer::data).min().unwrap_or(self.own.data);
        self.own.cluster = self.own.cluster.max(lowest.min(self.own.data));
        debug_assert!(self.own.cluster <= self.own.reads, "the cluster has left this program behind");
    }
}

#[cfg(test)]
mod tests;
