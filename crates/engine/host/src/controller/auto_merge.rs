//! Decides which of the automatically split shards to merge again.
//!
//! A child and its left neighbour merge after they have together stayed within half of every limit for ten minutes. So the load must
//! double before they are split again.

use super::{Action, ClusterView};
use crate::clock::{Micros, Mono};
use placement::ShardId;
use placement::directory::Task;
use placement::planner::ShardView;
use placement::splits::Load;
use primitives::Bucket;
use std::collections::{BTreeMap, BTreeSet};
use wire::Order;

const QUIET_PERIOD: Micros = Micros::from_secs(600);

/// Since when each child has been quiet.
pub(super) type QuietChildren = BTreeMap<ShardId, Mono>;

impl ClusterView<'_> {
    /// The merges to begin, and the successor of `quiet`. Shards that are `busy` are not merged.
    pub(super) fn plan_merges(
        &self,
        now: Mono,
        quiet: &QuietChildren,
        busy: &BTreeSet<ShardId>,
    ) -> (Vec<Action>, QuietChildren) {
        if !self.is_complete || self.directory.mergeable().is_empty() {
            return (Vec::new(), quiet.clone());
        }
        let ending_at: BTreeMap<Bucket, &ShardView> =
            self.shards.values().map(|view| (view.buckets.1, *view)).collect();
        let may_begin = self.homes.are_rates_settled && !self.is_balancing_held();
        let mut occupied = self.occupied();

        let mut actions = Vec::new();
        let mut still_quiet = QuietChildren::new();
        for child in self.directory.mergeable().iter().filter_map(|child| self.shards.get(child).copied()) {
            let Some((_, &parent)) = ending_at.range(..child.buckets.0).next_back() else { continue };
            if !self.is_well_within_limits(parent, child) {
                continue;
            }
            let since = quiet.get(&child.shard).copied().unwrap_or(now);
            still_quiet.insert(child.shard, since);

            let is_free = |view: &ShardView| {
                !busy.contains(&view.shard)
                    && !self.homes.pinned.contains(&view.shard)
                    && self.split_obstacle(view, &occupied).is_none()
            };
            if may_begin && now.since(since) >= QUIET_PERIOD && is_free(parent) && is_free(child) {
                occupied.reserve(parent);
                occupied.reserve(child);
                actions.push(Action::Order(Order::Begin { task: Task::Merge(child.shard), of: 1 }));
            }
        }
        (actions, still_quiet)
    }

    /// Without any limit, nothing says that the load is low.
    fn is_well_within_limits(&self, parent: &ShardView, child: &ShardView) -> bool {
        let limits = self.policies.of(parent.shard).split;
        let sum = |load: Load| self.load_of(parent, load) + self.load_of(child, load);
        limits.has_any() && Load::ALL.into_iter().all(|load| limits.of(load).is_none_or(|limit| 2 * sum(load) <= limit))
    }
}
