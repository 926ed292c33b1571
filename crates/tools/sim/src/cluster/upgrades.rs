//! Rolling upgrades and downgrades: chooses the release that each node boots, and forwards orders to raise the feature level.

use super::Cluster;
use crate::machine::{Machine, key_of};
use crate::network::index;
use crate::releases::Releases;
use host::StoredLevels;
use paxos::NodeId;
use shard::ConnId;
use wire::{Request, RequestBody, UpgradeOrder};
use world::FeatureLevel;

impl Cluster {
    /// Chooses the release that `node` boots next, identified by the highest feature level it reads.
    pub(super) fn choose_release(&mut self, node: NodeId) -> FeatureLevel {
        let (releases, is_repaired) = (self.plan.releases, self.repaired_at().is_some());
        let is_old = matches!(releases, Releases::Mixed(_))
            && !is_repaired
            && self.unmounted.is_none()
            && self.random.chance(400_000);
        let released: Vec<FeatureLevel> = (FeatureLevel::FIRST.0..FeatureLevel::NEWEST.0).map(FeatureLevel).collect();
        let old = is_old.then(|| *self.random.pick(&released));
        let reads = old.filter(|old| self.may_run(node, *old)).unwrap_or(FeatureLevel::NEWEST);
        let reads = if releases == Releases::First { FeatureLevel::FIRST } else { reads };
        let levels = self.machines[index(node)].levels();
        self.stats.upgrades += u64::from(levels.is_upgrade(reads));
        self.stats.downgrades += u64::from(reads < levels.reads());
        reads
    }

    /// Whether `node` may boot a release that reads up to `reads`: it must be able to open its data, and on a new disk its peers' data too.
    fn may_run(&self, node: NodeId, reads: FeatureLevel) -> bool {
        let is_readable = |machine: &Machine| machine.levels().data() <= reads;
        let machine = &self.machines[index(node)];
        is_readable(machine)
            && !machine.is_rolled_back()
            && (machine.has_first_disk() || self.machines.iter().all(is_readable))
    }

    /// Connects a node that has just booted to its peers. Each side learns the other's feature level.
    pub(super) fn introduce(&mut self, node: NodeId) {
        let speaks = |machine: &Machine| machine.levels().reads();
        let newcomer = &self.machines[index(node)];
        let knows = |machine: &&Machine| newcomer.knows(machine.id()) && machine.knows(node);
        let others = self.machines.iter().filter(|machine| machine.id() != node).filter(knows);
        let others: Vec<(NodeId, FeatureLevel)> = others.map(|machine| (machine.id(), speaks(machine))).collect();
        let newcomer = speaks(newcomer);
        for (other, reads) in others {
            for (at, from, speaks) in [(other, node, newcomer), (node, other, reads)] {
                let machine = &mut self.machines[index(at)];
                let now = machine.now(self.now);
                if let Some(host) = machine.host_mut() {
                    host.handle_connected(now, from, key_of(from), speaks);
                }
            }
        }
    }

    /// Stores the feature-level state of `node`.
    pub(super) fn keep_levels(&mut self, node: NodeId, kept: StoredLevels) {
        self.stats.raised += u64::from(self.machines[index(node)].keep_levels(kept));
        self.trace.note(self.now, || format!("{node}         has data of level {}", kept.data));
        self.wake_machine(node);
    }

    /// Asks `node` to raise or hold the cluster's feature level.
    pub(super) fn order_upgrade(&mut self, node: NodeId, order: UpgradeOrder) {
        let machine = &mut self.machines[index(node)];
        let now = machine.now(self.now);
        let knows = machine.levels().reads() >= FeatureLevel::SECOND;
        let Some(host) = machine.awake().filter(|_| knows) else { return };
        host.handle_request(now, ConnId(0), Request::new(0, RequestBody::Upgrade(order)));
        self.wake_machine(node);
    }
}
