//! The operator's own drains, pins, pause of balancing and policy, which the other procedures then meet.

use crate::arrangements::{Arrangements, LEADERS, REPLICAS};
use crate::run::Drill;
use crate::site::SHARDS;
use crate::topology::Place;
use cluster_tests::{LONG, must, until, until_contains};
use paxos::NodeId;
use std::fs;

impl Drill {
    /// Replaces all arrangements with new ones.
    pub fn rearrange(&mut self) {
        self.change_policy();
        let spare = self.site.running_at(|place| !self.is_needed_to_lead(place));
        let node = self.dice.pick(spare);
        self.drain_leaders_instead(node);

        for shard in std::mem::take(&mut self.arrangements.pinned) {
            self.run_interrupted(&format!("admin unpin {shard}"));
        }
        // No merge ends a founding shard, and with it its pin.
        let shard = 1 + self.dice.below(SHARDS);
        self.run_after_join(&format!("admin pin {shard}"));
        self.arrangements.pinned.insert(shard.into());

        let is_paused = self.dice.one_in(2);
        self.run_interrupted(if is_paused { "admin balancing pause" } else { "admin balancing resume" });
        self.arrangements.is_balancing_paused = is_paused;
    }

    /// Applies the policy in force, with a value that no node's file has.
    fn change_policy(&mut self) {
        let shown = until_contains("The policy in force", || self.site.cli().words("admin policy show").stdout);
        let rest: Vec<&str> = shown.lines().filter(|line| !line.starts_with("replace_after_s")).collect();
        let policy = format!("replace_after_s = {}\n{}", 700 + self.dice.below(300), rest.join("\n"));
        must(fs::write(self.site.folder().join("policy.toml"), policy));
        self.run_after_join("admin policy apply policy.toml");
        self.note_policy();
    }

    /// Expects the policy that was just applied from now on.
    pub(super) fn note_policy(&mut self) {
        self.arrangements.policy = until("the policy is shown", LONG, || Arrangements::read(self.site.cli())).policy;
    }

    /// Sometimes drains the node that a rolling restart is about to stop.
    pub(super) fn maybe_drain_during_turn(&mut self, node: NodeId) {
        if self.arrangements.drains.values().any(|kind| kind == REPLICAS) {
            return;
        }
        match self.dice.below(4) {
            0 if !self.is_needed_to_lead(self.site.place(node)) => self.drain_leaders_instead(node),
            1 if self.is_dispensable(node) => {
                self.run_after_join(&format!("admin drain {node}"));
                self.arrangements.drains.insert(node, REPLICAS.to_owned());
            }
            _ => {}
        }
    }

    /// A shard that survives a region has a single voter in its home, which must lead. No policy of the drill has a home in TO.
    fn is_needed_to_lead(&self, place: Place) -> bool {
        self.has_regions() && place.region != "TO"
    }

    /// Only one node's leaders are drained at a time, so that others can lead during any procedure.
    fn drain_leaders_instead(&mut self, node: NodeId) {
        self.undrain_all(LEADERS);
        self.run_after_join(&format!("admin drain {node} --leaders"));
        self.arrangements.drains.insert(node, LEADERS.to_owned());
    }

    /// Ends the drains of one kind.
    pub(super) fn undrain_all(&mut self, kind: &str) {
        let drained: Vec<_> = self.arrangements.drains.extract_if(.., |_, other| other == kind).collect();
        for (node, _) in drained {
            self.run_interrupted(&format!("admin undrain {node}"));
        }
    }
}
