//! What a restore from an archive, and a recovery without a majority, do to the directory.

use super::{Directory, Level3State, Level4State, Roster};
use crate::{ClusterRecord, HomeMap, Keyring, MergedShards};
use paxos::NodeId;
use primitives::Edition;

/// More changes of the roster than the lost end of a log can hold.
const SKIPPED_VERSIONS: u64 = 1 << 20;

impl<R: Edition> Directory<R> {
    /// The directory of a new cluster with the same world, in which the shards `ended` were merged. It keeps the rules, the settings, the
    /// policy, its homes and a pause of balancing, and forgets nodes, jobs, pins and the world's id.
    #[must_use]
    pub fn restored(&self, ended: MergedShards, keyring: Keyring) -> Self {
        let homes = HomeMap { pins: Vec::new(), ..self.third.record.homes.clone() };
        let ClusterRecord { policy, settings, .. } = self.third.record.clone();
        let record = ClusterRecord { policy, keyring, homes, settings, ..ClusterRecord::default() };
        let fourth = Level4State { sixth: self.third.fourth.sixth.restored(), ..Level4State::default() };
        let third = Level3State { record, fourth, ..Level3State::default() };
        Self { version: 1, rules: self.rules.clone(), ended, third, ..Self::default() }
    }

    /// Moves the version past that of any roster from a lost history.
    pub fn skip_versions(&mut self) {
        self.version += SKIPPED_VERSIONS;
    }

    /// Adopts what a survivor's `roster` has of the lost end of the log: rotations, removed nodes, the policy and the rules.
    pub fn salvage(&mut self, roster: Roster<R>) {
        if roster.version <= self.version {
            return;
        }

        self.version = roster.version;
        self.rules = roster.rules.or(self.rules.take());
        // The survivor's counter already includes this recovery's fence.
        self.third.record = ClusterRecord { recoveries: self.third.record.recoveries, ..roster.record };
        self.forget(&roster.removed.difference(&self.removed).copied().collect::<Vec<_>>());
    }

    pub(super) fn expel(&mut self, nodes: &[NodeId]) {
        self.forget(nodes);
        self.third.record.recoveries = (self.third.record.recoveries | 1) + 1;
    }

    fn forget(&mut self, nodes: &[NodeId]) {
        for node in nodes {
            self.remove(*node);
        }
        self.moves.retain(|_, begun| !nodes.contains(&begun.from) && !nodes.contains(&begun.to));
        self.cancel_jobs(|task| task.node().is_some_and(|node| nodes.contains(&node)), "the node was declared lost");
    }
}
