//! Copies a stopped node's disk and restores the copy later, so that the node forgets everything it has promised in between.

use super::Cluster;
use crate::machine::Machine;
use crate::network::index;
use crate::releases::Releases;
use crate::sabotage::Sabotage;
use paxos::NodeId;
use world::FeatureLevel;

impl Cluster {
    /// Copies a stopped node's disk. Does nothing while the first release may run: it does not record boots, so a rollback would be
    /// undetectable.
    pub fn copy_disk(&mut self, node: NodeId) {
        if self.all_track_boots() {
            self.machines[index(node)].copy_disk();
        }
    }

    /// Whether no machine can run the first release any more.
    pub(super) fn all_track_boots(&self) -> bool {
        let levelled = |machine: &Machine| machine.levels().data() >= FeatureLevel::SECOND;
        matches!(self.plan.releases, Releases::Newest | Releases::OnHold) || self.machines.iter().all(levelled)
    }

    /// Crashes these nodes and restores the copies of their disks, where there are any.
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

    /// Discards all copies. A lost disk takes its record of the peers' boots with it, and may have been the only one that could expose a
    /// copy as stale.
    pub(super) fn discard_copies(&mut self) {
        self.machines.iter_mut().for_each(Machine::discard_copy);
    }

    /// Replaces a rolled-back disk with an empty one, and restarts its node.
    pub(super) fn discard_disk(&mut self, node: NodeId) {
        self.stats.discarded_disks += 1;
        self.trace.note(self.now, || format!("{node}         discards its rolled-back disk"));
        self.kill(node);
        self.machines[index(node)].replace_disk();
        self.schedule_repairs(node);
        self.start(node);
    }
}
