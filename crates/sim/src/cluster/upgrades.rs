//! Machines are upgraded and downgraded while everything else goes on, and an operator raises the cluster's level.

use super::Cluster;
use crate::machine::{Machine, key_of};
use crate::network::index;
use crate::releases::Releases;
use host::Kept;
use paxos::NodeId;
use shard::ConnId;
use wire::{Request, RequestBody, UpgradeOrder};
use world::FeatureLevel;

impl Cluster {
    /// Chooses a program for the next start of `node`, by the highest feature level that it reads.
    pub(super) fn choose_release(&mut self, node: NodeId) -> FeatureLevel {
        let (releases, calm) = (self.plan.releases, self.repaired_at().is_some());
        let is_old =
            matches!(releases, Releases::Mixed(_)) && !calm && self.unmounted.is_none() && self.random.chance(400_000);
        let old = is_old.then(|| *self.random.pick(&[FeatureLevel::FIRST, FeatureLevel::LEVELLED]));
        let reads = old.filter(|old| self.may_run(node, *old)).unwrap_or(FeatureLevel::NEWEST);
        let reads = if releases == Releases::First { FeatureLevel::FIRST } else { reads };
        let levels = self.machines[index(node)].levels();
        self.stats.upgrades += u64::from(levels.is_upgrade(reads));
        self.stats.downgrades += u64::from(reads < levels.reads());
        reads
    }

    /// A program cannot open data of a later level than it `reads`, nor is it let in where the other nodes have such data.
    fn may_run(&self, node: NodeId, reads: FeatureLevel) -> bool {
        let is_readable = |machine: &Machine| machine.levels().data() <= reads;
        let machine = &self.machines[index(node)];
        is_readable(machine)
            && !machine.is_rolled_back()
            && (machine.has_first_disk() || self.machines.iter().all(is_readable))
    }

    /// Connects `node`, which has just been started, with the others. Each connection shows what the two programs read.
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

    /// Notes what the disk of `node` remembers from now on.
    pub(super) fn keep_levels(&mut self, node: NodeId, kept: Kept) {
        self.stats.raised += u64::from(self.machines[index(node)].keep_levels(kept));
        self.trace.note(self.now, || format!("{node}         has data of level {}", kept.data));
        self.wake_machine(node);
    }

    /// Has an operator ask `node` to raise the cluster's level, or to hold it.
    pub(super) fn order_upgrade(&mut self, node: NodeId, order: UpgradeOrder) {
        let machine = &mut self.machines[index(node)];
        let now = machine.now(self.now);
        let knows = machine.levels().reads() >= FeatureLevel::LEVELLED;
        let Some(host) = machine.awake().filter(|_| knows) else { return };
        host.handle_request(now, ConnId(0), Request { id: 0, body: RequestBody::Upgrade(order) });
        self.wake_machine(node);
    }
}
