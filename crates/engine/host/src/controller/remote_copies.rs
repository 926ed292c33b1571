//! The remote copy: the standby, in another region, of a shard whose voters are all in one.
//!
//! Invariant: the controller removes a shard's last replica outside that region only after another has caught up, or when an operator
//! removes its node while the node is down, or when residency excludes it and no other region may have a copy.

use super::{Action, ClusterView};
use paxos::NodeId;
use placement::directory::Task;
use placement::homes::is_much_nearer;
use placement::planner::{NodeView, ShardView};
use primitives::FeatureLevel;
use std::collections::BTreeSet;
use wire::peer::ShardChange;
use wire::{Change, Order};

impl ClusterView<'_> {
    /// The region that has all voters of a shard which should survive a zone, or has yet to spread over regions.
    pub(super) fn gathered_in(&self, view: &ShardView) -> Option<&str> {
        self.region_of_all(view, view.voters.iter().copied())
    }

    fn region_of_all(&self, view: &ShardView, mut voters: impl Iterator<Item = NodeId>) -> Option<&str> {
        let needs_copy = self.homes.zoned.contains(&view.shard) || self.homes.spread.contains(&view.shard);
        let home = self.region(voters.next().filter(|_| needs_copy)?)?;
        voters.all(|voter| self.region(voter) == Some(home)).then_some(home)
    }

    /// The standby from which a gathered shard should be recovered: the nearest that is up.
    pub(super) fn remote_copy(&self, view: &ShardView) -> Option<NodeId> {
        let home = self.gathered_in(view)?;
        let distance = |node| self.region(node).map(|region| self.homes.distances.between(home, region));
        let must_go = |node| self.must_be_empty(node) || self.is_lost(node) || self.is_excluded(view.shard, node);
        let staying = self.standbys_outside(view, home).filter(|node| !must_go(*node));
        staying.min_by_key(|node| (!self.is_up(*node), distance(*node), !self.is_marked(view, *node)))
    }

    fn standbys_outside(&self, view: &ShardView, home: &str) -> impl Iterator<Item = NodeId> {
        view.standbys.iter().copied().filter(move |node| self.region(*node).is_some_and(|region| region != home))
    }

    /// Whether the standby on `node` is up, and has caught up with the leader.
    pub(super) fn is_current(&self, view: &ShardView, node: NodeId) -> bool {
        self.is_up(node) && self.lagging.get(&view.shard).is_none_or(|nodes| !nodes.contains(&node))
    }

    /// Whether a gathered shard has no current copy in another region, although there is one that may have it.
    pub(super) fn lacks_remote_copy(&self, view: &ShardView) -> bool {
        self.gathered_in(view).is_some_and(|home| {
            let allowed = self.allowed(view.shard);
            let may_hold = |node: &NodeView| allowed.contains(&node.region) && !self.must_be_empty(node.node);
            allowed.0.is_none_or(|regions| regions.iter().any(|region| region.as_str() != home))
                && !self.standbys_outside(view, home).any(|node| self.is_current(view, node))
                && self.nodes.iter().any(|node| node.region != home && may_hold(node))
        })
    }

    /// Which of the `open` regions should get a new remote copy of the shard, if any.
    pub(super) fn region_for_copy<'r>(&self, view: &ShardView, open: &BTreeSet<&'r str>) -> Option<&'r str> {
        let home = self.gathered_in(view)?;
        let distance = |region: &str| self.homes.distances.between(home, region);
        let allowed = self.allowed(view.shard);
        let abroad = open.iter().copied().filter(|region| *region != home && allowed.contains(region));
        let nearest = abroad.min_by_key(|region| distance(region))?;

        let is_far = |copy| self.region(copy).is_some_and(|region| is_much_nearer(distance(nearest), distance(region)));
        let needs_successor =
            |copy| self.replaces_silent && self.absent.contains(&copy) || self.is_marked(view, copy) && is_far(copy);
        self.remote_copy(view).is_none_or(needs_successor).then_some(nearest)
    }

    /// Whether the standby on `node` must stay, because the shard has no other remote copy that has caught up.
    pub(super) fn awaits_successor(&self, view: &ShardView, node: NodeId) -> bool {
        let is_remote = |home| self.standbys_outside(view, home).any(|standby| standby == node);
        self.gathered_in(view).is_some_and(is_remote)
            && match self.remote_copy(view) {
                Some(copy) if self.is_up(copy) => copy == node || !self.is_current(view, copy),
                Some(_) | None if self.is_excluded(view.shard, node) => self.has_heir(view, node),
                Some(_) | None => !self.is_given_up(node),
            }
    }

    /// Whether another node could take over the remote copy on `node`.
    fn has_heir(&self, view: &ShardView, node: NodeId) -> bool {
        let allowed = self.allowed(view.shard);
        self.gathered_in(view).is_some_and(|home| {
            self.open_nodes().any(|(other, region)| other != node && region != home && allowed.contains(region))
        })
    }

    fn is_given_up(&self, node: NodeId) -> bool {
        self.absent.contains(&node) && self.directory.jobs_under_way().any(|(_, job)| job.task == Task::Remove(node))
    }

    /// Why `node` cannot be emptied now: it has a last remote copy, and no node could take over.
    pub(super) fn irreplaceable_copy(&self, node: NodeId) -> Option<String> {
        let mut last_copies = self.shards.values().filter(|view| self.awaits_successor(view, node));
        let shard = last_copies.find(|view| !self.has_heir(view, node))?.shard;
        Some(format!(
            "{node} has the last copy of shard {shard} outside its home: start or add a node in another region that may hold it; to do without that \
             copy, stop {node}, and then run `icefarm admin remove-node {node}`"
        ))
    }

    /// Turns each removal of a shard's last voter abroad into a demotion, so that its replica becomes the remote copy.
    pub(super) fn demote_last_remote_voters(&self, level: FeatureLevel, actions: &mut Vec<Action>) {
        if level < FeatureLevel::FIFTH {
            return;
        }

        let mut marks = Vec::new();
        actions.retain_mut(|action| {
            let Action::Change { shard, change, .. } = action else { return true };
            let (old, new) = match *change {
                ShardChange::Members(Change::Remove(old)) => (old, None),
                ShardChange::Members(Change::Replace { old, new }) => (old, Some(new)),
                ShardChange::Members(_)
                | ShardChange::Quorum(_)
                | ShardChange::Split(_)
                | ShardChange::Freeze
                | ShardChange::Demote { .. } => return true,
            };
            let Some(view) = self.shards.get(shard).filter(|view| self.is_last_remote_voter(view, old, new)) else {
                return true;
            };

            // Without a mark, the standby would count as an operator's.
            if !self.is_marked(view, old) {
                marks.push((self.mark(view, old), true));
                return false;
            }
            *change = ShardChange::Demote { old, new };
            true
        });
        actions.extend((!marks.is_empty()).then_some(Action::Order(Order::MarkStandbys(marks))));
    }

    fn is_last_remote_voter(&self, view: &ShardView, old: NodeId, new: Option<NodeId>) -> bool {
        let remaining = view.voters.iter().copied().filter(|voter| *voter != old).chain(new);
        let is_abroad = |home| self.region(old) != Some(home);
        view.voters.contains(&old)
            && !self.directory.was_removed(old)
            && self.region_of_all(view, remaining).is_some_and(is_abroad)
    }
}
