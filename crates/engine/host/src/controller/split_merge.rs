//! Plans the steps of splits and merges.
//!
//! A split is one step: the shard's leader writes it into the log. For a merge, the child shard first gets the voters of its left
//! neighbour, and then freezes. From there on the two shards finish without the controller.

use super::{Action, ClusterView, change};
use paxos::NodeId;
use placement::directory::{Job, Move, Reason, Task};
use placement::planner::ShardView;
use placement::{JobId, ShardId};
use primitives::Bucket;
use std::collections::BTreeSet;
use wire::Change;
use wire::peer::ShardChange;

/// Whether these ranges span all buckets. Counting shards would not do: while one is split, another may have no leader.
pub(super) fn spans_all_buckets(shards: impl Iterator<Item = (Bucket, Bucket)>) -> bool {
    let mut shards: Vec<(Bucket, Bucket)> = shards.collect();
    shards.sort_unstable();
    let mut end = 0;
    shards.iter().all(|(first, last)| std::mem::replace(&mut end, u32::from(last.0) + 1) == u32::from(first.0))
        && end == Bucket::COUNT
}

impl ClusterView<'_> {
    pub(super) fn advance_splits_and_merges(&self) -> Vec<Action> {
        let next = |(_, job): (JobId, &Job)| match job.task {
            Task::Split { at, .. } if !job.paused => {
                // The shard may have been split or merged since the job began.
                let parent = self.shards.values().find(|view| view.buckets.0 < at && at <= view.buckets.1)?;
                self.excluded_member(parent).is_none().then(|| change(parent, ShardChange::Split(at)))
            }
            Task::Merge(child) => {
                let child = self.shards.get(&child).filter(|child| child.frozen || !job.paused)?;
                let parent = self.left_neighbour(child)?;
                // Moves in progress finish first, and `is_blocked_by_merge` prevents new ones.
                let moves = [child, parent].iter().any(|view| self.moves.contains_key(&view.shard));
                let waits = moves
                    || self.directory.jobs_under_way().any(|(_, first)| {
                        // A split's job must end before the split is undone.
                        matches!(first.task, Task::Split { at, .. } if at == child.buckets.0)
                            || first.task == Task::Merge(parent.shard)
                    });
                let next = self.next_to_merge(parent, child).filter(|_| !waits)?;
                match self.missing_copy(parent, child).filter(|_| next == ShardChange::Freeze) {
                    Some((view, copy)) => (!view.standbys.contains(&copy)).then(|| change(view, Change::Add(copy))),
                    None => Some(change(child, next)),
                }
            }
            Task::Split { .. }
            | Task::Drain(_)
            | Task::DrainLeaders(_)
            | Task::Remove(_)
            | Task::Replace(_)
            | Task::Rebalance => None,
        };
        self.directory.jobs_under_way().filter_map(next).collect()
    }

    pub(super) fn starting_at(&self, at: Bucket) -> Option<&ShardView> {
        self.shards.values().find(|view| view.buckets.0 == at).copied()
    }

    pub(super) fn left_neighbour(&self, child: &ShardView) -> Option<&ShardView> {
        self.shards.values().find(|view| view.buckets.1.0.checked_add(1) == Some(child.buckets.0.0)).copied()
    }

    /// The next step in merging `child` into `parent`: it gets the same voters, and then freezes.
    fn next_to_merge(&self, parent: &ShardView, child: &ShardView) -> Option<ShardChange> {
        let lacks = parent.voters.iter().copied().find(|node| !child.voters.contains(node));
        if lacks.is_some_and(|new| !self.is_up(new) || self.must_be_empty(new) || self.is_excluded(child.shard, new)) {
            // Wait until that voter is replaced or recovers.
            return None;
        }
        let surplus = child.voters.iter().copied().find(|node| !parent.voters.contains(node));
        let next = match (lacks, surplus) {
            (None, None) if child.frozen || self.excluded_member(parent).is_some() => return None,
            (None, None) => return Some(ShardChange::Freeze),
            (Some(new), _) if !child.standbys.contains(&new) => Change::Add(new),
            (_, Some(old)) if old == child.leader && child.voters.len() > 1 => {
                Change::Lead(self.successor(child, old)?)
            }
            (Some(new), Some(old)) if child.voters.len() > 1 => Change::Replace { old, new },
            (Some(new), _) => Change::Promote(new),
            // Remove no voter while another is down: if that one's disk is lost, the rest could lack a quorum for ever.
            (None, Some(old)) if child.voters.iter().all(|voter| *voter == old || self.is_up(*voter)) => {
                Change::Remove(old)
            }
            (None, Some(_)) => return None,
        };
        Some(next.into())
    }

    /// The child's remote copy ends with the merge, so one node abroad must first have both shards. Returns the shard that it lacks.
    fn missing_copy<'v>(&self, parent: &'v ShardView, child: &'v ShardView) -> Option<(&'v ShardView, NodeId)> {
        let both = || [parent, child].into_iter();
        let copy = both().filter_map(|view| self.remote_copy(view)).find(|copy| self.is_up(*copy) && !child.frozen)?;
        let has_caught_up = |view: &ShardView| view.members().any(|node| node == copy) && self.is_current(view, copy);
        both().find(|view| !has_caught_up(view)).map(|view| (view, copy))
    }

    /// What `task` waits for, if it is a split or a merge.
    pub(super) fn range_obstacle(&self, task: Task) -> Option<String> {
        let (parent, child) = match task {
            Task::Split { shard, .. } => (*self.shards.get(&shard)?, None),
            Task::Merge(child) => (self.left_neighbour(self.shards.get(&child)?)?, self.shards.get(&child)),
            Task::Drain(_) | Task::DrainLeaders(_) | Task::Remove(_) | Task::Replace(_) | Task::Rebalance => {
                return None;
            }
        };
        if let Some(node) = self.excluded_member(parent) {
            return Some(format!("shard {} has yet to leave {node}, whose region `only_in` excludes", parent.shard));
        }

        let (view, copy) = self.missing_copy(parent, child?)?;
        Some(format!("the remote copy of shard {} on {copy} has yet to catch up", view.shard))
    }

    pub(super) fn is_merged(&self, child: ShardId) -> bool {
        self.directory.has_ended(child) || self.shards.values().any(|view| view.ended.contains(&child))
    }

    /// The shards that take part in a merge which is not paused.
    pub(super) fn merging(&self) -> BTreeSet<ShardId> {
        let mut merging = BTreeSet::new();
        for (_, job) in self.directory.jobs_under_way().filter(|(_, job)| !job.paused) {
            let Task::Merge(child) = job.task else { continue };
            let parent = self.shards.get(&child).and_then(|child| self.left_neighbour(child));
            merging.extend(parent.map(|parent| parent.shard).into_iter().chain([child]));
        }
        merging
    }

    /// Whether a move must wait for a merge. The replicas of both shards stay in place, unless their node is lost, drained or
    /// excluded; then the merge waits instead, provided that the child has not frozen with that voter.
    pub(super) fn is_blocked_by_merge(&self, next: &Move) -> bool {
        let must_go = matches!(next.reason, Reason::Lost | Reason::Drained | Reason::Residency);
        self.directory.jobs_under_way().any(|(_, job)| {
            let Task::Merge(child) = job.task else { return false };
            let ends = self.shards.get(&child);
            let parent = ends.and_then(|child| self.left_neighbour(child));
            let concerns = child == next.shard || parent.is_some_and(|parent| parent.shard == next.shard);
            concerns && (!must_go || ends.is_none_or(|child| child.frozen && child.voters.contains(&next.from)))
        })
    }
}
