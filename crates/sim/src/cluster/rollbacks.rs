//! Copies of disks, made while a machine was off and put back later: everything the disk has promised since is forgotten.

use super::Cluster;
use crate::machine::Machine;
use crate::network::index;
use crate::releases::Releases;
use crate::sabotage::Sabotage;
use paxos::NodeId;
use world::FeatureLevel;

impl Cluster {
    /// Copies the disk of a machine that is off. (The first release does not remember starts: if it may have run since,
    /// nothing shows that a disk was set back.)
    pub fn copy_disk(&mut self, node: NodeId) {
        if self.all_track_boots() {
            self.machines[index(node)].copy_disk();
        }
    }

    /// Whether no machine can run the first release any more.
    pub(super) fn all_track_boots(&self) -> bool {
        let levelled = |machine: &Machine| machine.levels().data() >= FeatureLevel::LEVELLED;
        matches!(self.plan.releases, Releases::Newest | Releases::Held) || self.machines.iter().all(levelled)
    }

    /// Replaces what these machines' disks hold now with the copies of them, as far as there are any.
    pub fn roll_back(&mut self, nodes: &[NodeId]) {
        let mut any = false;
        for &node in nodes {
            self.crash(node);
            if self.machines[index(node)].roll_back(self.plan.sabotage != Sabotage::HiddenRollbacks) {
                any = true;
                self.stats.rollbacks += 1;
                self.trace.note(self.now, || format!("{node}         has an older copy of its disk"));
            }
        }
        if any {
            self.discard_copies();
        }
    }

    /// Discards all copies. With a disk goes what it remembered of the other nodes' starts, and it may have been the
    /// only one that could tell that a copy is old.
    pub(super) fn discard_copies(&mut self) {
        self.machines.iter_mut().for_each(Machine::discard_copy);
    }

    /// A node has found out that its disk was set back: restarts it with an empty one.
    pub(super) fn discard_disk(&mut self, node: NodeId) {
        self.stats.discarded_disks += 1;
        self.trace.note(self.now, || format!("{node}         gives up its disk"));
        self.kill(node);
        self.machines[index(node)].replace_disk();
        self.schedule_repairs(node);
        self.start(node);
    }
}
