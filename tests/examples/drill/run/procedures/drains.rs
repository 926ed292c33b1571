//! Drains, during which no shard may lose a copy.

use crate::copies::{Copies, Shards, VOTERS};
use crate::copy_watch::CopyWatch;
use crate::run::Drill;
use crate::topology::count_zones;
use paxos::NodeId;
use std::collections::BTreeSet;
use std::time::Duration;

/// Longer than the controller keeps a standby that it considers needless.
const REBOOT: Duration = Duration::from_secs(45);

impl Drill {
    /// Empties a node. It returns after a restart, unless a new node had to take its place.
    pub(super) fn drain(&mut self) {
        let node = self.pick_node_to_drain();
        let needs_successor = !self.is_dispensable(node);
        if needs_successor {
            self.site.add_node(self.site.place(node));
        }

        let mut watch = CopyWatch::start(&self.site, self.await_copies());
        if self.has_regions() {
            // Otherwise a successor catches up too quickly for a gap to show.
            self.run("wan slow VA --by 100ms");
        }

        let rebooting = self.heirs(node, watch.before());
        self.site.kill(&rebooting);

        let words = format!("admin drain {node} --detach");
        if needs_successor {
            self.run_after_join(&words);
        } else {
            self.run_interrupted(&words);
        }
        if !rebooting.is_empty() {
            self.log(&format!("    {rebooting:?} are rebooting"));
            // The drain may end without them, or wait for them.
            let _ = harness::poll("the drain ends", REBOOT, || self.jobs_have_ended());
            watch.check(&self.site);
            self.power_up(&rebooting);
        }
        self.watch_moves(watch);
        if self.has_regions() {
            self.run("wan heal");
        }

        self.run(&format!("admin drain {node}"));
        for (shard, copies) in self.shards() {
            assert!(
                copies.members().all(|member| member != node),
                "{node} is drained, but has shard {shard}: {copies:?}"
            );
        }

        if needs_successor {
            self.run_interrupted(&format!("admin remove-node {node}"));
            self.site.dismiss(node);
        } else {
            self.site.crash(node);
            self.run_interrupted(&format!("admin undrain {node}"));
            self.arrangements.drains.remove(&node);
        }
    }

    /// Few nodes have standbys, so they are preferred.
    fn pick_node_to_drain(&mut self) -> NodeId {
        let standbys: BTreeSet<NodeId> = self.await_copies().values().flat_map(Copies::standbys).copied().collect();
        let takes_any = self.dice.one_in(2) || standbys.is_empty();
        *self.dice.pick(if takes_any { self.site.running() } else { &standbys })
    }

    /// The nodes that could take over the standbys of `node`, as far as every shard keeps its quorum without them.
    fn heirs(&self, node: NodeId, shards: &Shards) -> Vec<NodeId> {
        let mut left = self.site.running().clone();
        for copies in shards.values().filter(|copies| copies.standbys().contains(&node)) {
            for heir in self.site.running().difference(copies.voters()).filter(|heir| **heir != node) {
                let without = &left - &BTreeSet::from([*heir]);
                if shards.values().all(|copies| copies.has_quorum_among(&without)) {
                    left = without;
                }
            }
        }
        self.site.running().difference(&left).copied().collect()
    }

    /// Whether the other nodes can meet the policy.
    pub(super) fn is_dispensable(&self, node: NodeId) -> bool {
        let region = self.site.place(node).region;
        let others = self.site.running().iter().filter(|other| **other != node).map(|other| self.site.place(*other));
        let policy = self.site.cli().json("admin policy show", 0);
        let is_home = policy["policy"]["policies"][0]["homes"].get(region).is_some();
        let zones_needed = if is_home { 2 } else { 1 };

        count_zones(others.clone()) >= VOTERS
            && count_zones(others.filter(|place| place.region == region)) >= zones_needed
    }
}
