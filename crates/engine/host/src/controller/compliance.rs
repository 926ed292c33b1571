//! Whether the shards meet the policy, and whether the cluster could meet a new one, or do without a node.

use super::ClusterView;
use placement::directory::{Duty, Task};
use placement::homes::HomeSource;
use placement::planner::{NodeView, ShardView};
use placement::{Allowed, ClusterPolicy, HomePolicy, PolicyBook, Survive, Topology};
use std::collections::BTreeMap;
use wire::{PolicyReview, Unmet};

/// The topology of those `nodes` that may hold replicas.
pub(super) fn in_service<'a>(nodes: impl IntoIterator<Item = &'a NodeView>) -> Topology<'a> {
    nodes.into_iter().filter(|node| node.duty != Duty::Nothing).map(NodeView::place).collect()
}

impl ClusterView<'_> {
    /// The shards that do not meet the policy, in a world whose shards were founded with this many `voters`.
    pub(super) fn unmet(&self, voters: usize) -> Unmet {
        let parts = self.parts_of(&in_service(&self.nodes));
        let mut unmet = Unmet::default();
        for (&shard, view) in &self.shards {
            let (policy, count) = (self.policies.of(shard), view.voters.len());
            if policy.replicas.map_or(count < voters, |replicas| count != replicas) {
                unmet.replicas.push(shard);
            }
            if !self.is_spread(view, &parts[&self.allowed(shard)]) {
                unmet.spread.push(shard);
            }
            if self.excluded_member(view).is_some() {
                unmet.residency.push(shard);
            }

            let is_overruled =
                self.directory.homes().get(&shard).is_some_and(|home| home.chosen == HomeSource::Operator);
            let home = self.policies.home_of(shard, &self.directory.record().homes);
            let is_away = self.awaits_home(shard)
                || home.zip(self.region(view.leader)).is_some_and(|(home, region)| region != home);
            if policy.home != HomePolicy::Players && is_away && !is_overruled {
                unmet.home.push(shard);
            }
        }
        unmet
    }

    /// The part of `cluster` that is open to each restriction, and to none. Many shards share one.
    fn parts_of<'n>(&self, cluster: &Topology<'n>) -> BTreeMap<Allowed<'_>, Topology<'n>> {
        let only_in = self.policies.only_in();
        let restrictions = only_in.0.keys().map(|home| only_in.of(home.as_str())).chain([Allowed::default()]);
        restrictions.map(|allowed| (allowed, cluster.within(allowed))).collect()
    }

    /// The book that would be in force after `change`, if that has one.
    fn book_after(&self, change: &ClusterPolicy) -> Option<PolicyBook> {
        self.policy.clone().updated(change.clone()).book.filter(|_| change.book.is_some())
    }

    /// Whether a shard's replicas are where `survive` wants them, or else as far apart as the `cluster` allows.
    fn is_spread(&self, view: &ShardView, cluster: &Topology<'_>) -> bool {
        let (voters, count) = (self.topology_of(view), view.voters.len());
        // The directory of a new cluster does not list every node yet.
        if voters.nodes() < count {
            return true;
        }

        if self.homes.zoned.contains(&view.shard) {
            let home = self.homes.of.get(&view.shard).and_then(|homes| homes.first());
            let is_at_home = |home: &str| voters.nodes_in(home) >= cluster.room_in(home, count);
            return voters.survives_zone(count)
                && home.map_or_else(|| voters.regions().any(is_at_home), |home| is_at_home(home))
                && !self.lacks_remote_copy(view);
        }

        let could_spread =
            || cluster.least_crowding(count).is_some_and(|least| Some(least) < voters.least_crowding(count));
        voters.survives_region(count) || !self.homes.spread.contains(&view.shard) && !could_spread()
    }

    /// The regions and zones of a shard's voters.
    fn topology_of(&self, view: &ShardView) -> Topology<'_> {
        view.voters.iter().filter_map(|voter| self.node(*voter)).map(NodeView::place).collect()
    }

    /// Refuses a policy that is malformed, or that the nodes in service cannot meet. `founded` has the numbers of shards and voters at
    /// founding.
    pub(super) fn admit(&self, policy: &ClusterPolicy, founded: (u32, usize)) -> Result<(), String> {
        // Any client may have built the value, so it passes through the checks of a file.
        ClusterPolicy::parse("the policy", &policy.to_string(), founded.0).map_err(|error| error.problem)?;
        let Some(book) = self.book_after(policy) else { return Ok(()) };
        let obstacles = Vec::from_iter(book.obstacles(&in_service(&self.nodes), founded));
        if obstacles.is_empty() {
            return self.check_residency(&book);
        }
        Err(format!("[[policies]] {}: add nodes first, or change the policy", obstacles.join("; and ")))
    }

    /// What an admitted policy would mean for this cluster.
    pub(super) fn review(&self, policy: &ClusterPolicy, founded: (u32, usize)) -> PolicyReview {
        let Some(book) = self.book_after(policy) else { return PolicyReview::default() };
        let mut caveats = book.caveats(&in_service(&self.nodes), founded);
        if !self.is_complete && book.policies.iter().any(|entry| entry.home.is_some()) {
            caveats.push(
                "some shards have no leader: their land is not counted, and no shares change until all have one"
                    .to_owned(),
            );
        }

        let policies = book.policies(founded.0);
        let after = self.reassigned(&policies);
        caveats.extend(self.directory.record().homes.caveats(&after, &policies));
        PolicyReview { homes: self.home_changes(&after), caveats }
    }

    /// Refuses a task after which some shard could no longer meet the policy.
    pub(super) fn allow(&self, task: Task) -> Result<(), String> {
        if let Task::Merge(child) = task {
            return self.allow_merge(child);
        }

        let (Task::Drain(leaves) | Task::Remove(leaves)) = task else { return Ok(()) };
        // A removal that waited would give the copy up as soon as the node restarts.
        if let Some(reason) =
            self.irreplaceable_copy(leaves).filter(|_| task == Task::Remove(leaves) && self.is_up(leaves))
        {
            return Err(reason);
        }

        let parts = self.parts_of(&in_service(self.nodes.iter().filter(|view| view.node != leaves && view.up)));
        for (shard, view) in &self.shards {
            let voters = view.voters.len();
            let allowed = self.allowed(*shard);
            let rest = &parts[&allowed];
            if self.is_excluded(*shard, leaves) {
                continue;
            }
            if allowed.is_restricted() && rest.nodes() < voters {
                return Err(format!(
                    "`only_in` keeps shard {shard} in {allowed}, and without {leaves} there would be too few nodes for its {voters} \
                     voters: add a node there first"
                ));
            }

            let domain = match self.policies.of(*shard).survive {
                Survive::Region if !rest.survives_region(voters) => "region",
                Survive::Zone if !rest.survives_zone(voters) => "zone",
                Survive::Node | Survive::Region | Survive::Zone => continue,
            };
            return Err(format!(
                "shard {shard} is to survive the loss of a {domain}, and without {leaves} there would be too few nodes in other \
                 {domain}s for its {voters} voters: add a node first"
            ));
        }

        // The policy may be so new that the shards do not have their voters yet.
        let left = parts[&Allowed::default()].nodes();
        match self.shards.keys().filter_map(|shard| self.policies.of(*shard).replicas).max() {
            Some(replicas) if replicas == left + 1 => Err(format!(
                "the policy asks for {replicas} replicas of a shard, and without {leaves} there would be {left} nodes: add a node first"
            )),
            _ => Ok(()),
        }
    }
}
