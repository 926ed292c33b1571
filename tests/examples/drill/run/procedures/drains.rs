//! Drains, during which no shard may lose a copy.

use crate::copies::{Copies, VOTERS};
use crate::run::Drill;
use crate::topology::count_zones;
use paxos::NodeId;
use std::collections::BTreeSet;

impl Drill {
    /// Empties a node. It returns after a restart, unless a new node had to take its place.
    pub(super) fn drain(&mut self) {
        let node = self.pick_node_to_drain();
        let needs_successor = !self.is_dispensable(node);
        if needs_successor {
            self.site.add_node(self.site.place(node));
        }
        let before = self.await_copies();

        // A rebooting neighbour cannot take over the copies, though it is their natural heir.
        let region = self.site.place(node).region;
        let neighbour = self.site.running_at(|place| place.region == region).into_iter().rfind(|other| *other != node);
        let reboots = self.dice.one_in(2);
        let rebooting = neighbour.filter(|_| reboots);
        if let Some(neighbour) = rebooting {
            self.log(&format!("    {neighbour} reboots"));
            self.site.kill(&[neighbour]);
        }

        self.run_interrupted(&format!("admin drain {node} --detach"));
        if let Some(neighbour) = rebooting {
            self.play();
            self.check_copies_kept(&before);
            self.site.start_node(neighbour, None);
        }
        self.watch_moves(&before);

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
        }
    }

    /// Few nodes have standbys, so they are preferred.
    fn pick_node_to_drain(&mut self) -> NodeId {
        let standbys: BTreeSet<NodeId> = self.await_copies().values().flat_map(Copies::standbys).copied().collect();
        let takes_any = self.dice.one_in(2) || standbys.is_empty();
        *self.dice.pick(if takes_any { self.site.running() } else { &standbys })
    }

    /// Whether the other nodes can meet the policy.
    fn is_dispensable(&self, node: NodeId) -> bool {
        let region = self.site.place(node).region;
        let others = self.site.running().iter().filter(|other| **other != node).map(|other| self.site.place(*other));
        let policy = self.site.cli().json("admin policy show", 0);
        let is_home = policy["policy"]["policies"][0]["homes"].get(region).is_some();
        let zones_needed = if is_home { 2 } else { 1 };

        count_zones(others.clone()) >= VOTERS
            && count_zones(others.filter(|place| place.region == region)) >= zones_needed
    }
}
