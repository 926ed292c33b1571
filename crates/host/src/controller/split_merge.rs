//! Splits and merges, one step at a time.
//!
//! A split is a single step: the shard's leader writes it into the log. For a merge, the shard that is to end first gets the voters of the
//! one before it. Then it freezes, and from there on the two shards finish by themselves, whoever looks after the directory.

use super::{Action, ClusterView, change};
use paxos::NodeId;
use placement::directory::{Job, Move, Reason, Task};
use placement::planner::ShardView;
use placement::{JobId, ShardId};
use primitives::Bucket;
use wire::Change;
use wire::peer::ShardChange;

/// Whether shards with these buckets are the whole world. (How many there are says little: while one is split, another may have no leader.)
pub(super) fn is_whole(shards: impl Iterator<Item = (Bucket, Bucket)>) -> bool {
    let mut shards: Vec<(Bucket, Bucket)> = shards.collect();
    shards.sort_unstable();
    let mut end = 0;
    shards.iter().all(|(first, last)| std::mem::replace(&mut end, u32::from(last.0) + 1) == u32::from(first.0))
        && end == Bucket::COUNT
}

impl ClusterView<'_> {
    /// Takes the next steps of splits and merges.
    pub(super) fn reshape(&self) -> Vec<Action> {
        let next = |(_, job): (JobId, &Job)| match job.task {
            Task::Split { at, .. } if !job.paused => {
                // (The shard may have been split elsewhere since, or merged.)
                let whole = self.shards.values().find(|view| view.buckets.0 < at && at <= view.buckets.1)?;
                Some(change(whole, ShardChange::Split(at)))
            }
            Task::Merge(half) => {
                let half = self.shards.get(&half).filter(|half| half.frozen || !job.paused)?;
                let whole = self.before(half)?;
                // What moves arrives first; nothing else of these two begins to move: see `is_bound`.
                let moves = [half, whole].iter().any(|view| self.moves.contains_key(&view.shard));
                let waits = moves
                    || self.directory.jobs_under_way().any(|(_, first)| match first.task {
                        // A split is known to have succeeded before it is undone.
                        Task::Split { at, .. } => at == half.buckets.0,
                        Task::Merge(shard) => shard == whole.shard,
                        _ => false,
                    });
                Some(change(half, self.next_to_merge(whole, half).filter(|_| !waits)?))
            }
            _ => None,
        };
        self.directory.jobs_under_way().filter_map(next).collect()
    }

    /// The shard that begins with this bucket.
    pub(super) fn beginning(&self, at: Bucket) -> Option<&ShardView> {
        self.shards.values().find(|view| view.buckets.0 == at).copied()
    }

    /// The shard before `half`.
    fn before(&self, half: &ShardView) -> Option<&ShardView> {
        self.shards.values().find(|view| view.buckets.1.0.checked_add(1) == Some(half.buckets.0.0)).copied()
    }

    /// The next step for `half` on its way to be a part of `whole`: it gets the same voters, and then freezes. The rest follows by itself.
    fn next_to_merge(&self, whole: &ShardView, half: &ShardView) -> Option<ShardChange> {
        let lacks = whole.voters.iter().copied().find(|node| !half.voters.contains(node));
        if lacks.is_some_and(|new| !self.is_up(new) || self.holds_nothing(new)) {
            // That one is about to be replaced, or comes back.
            return None;
        }
        let surplus = half.voters.iter().copied().find(|node| !whole.voters.contains(node));
        let next = match (lacks, surplus) {
            (None, None) => return (!half.frozen).then_some(ShardChange::Freeze),
            (Some(new), _) if !half.standbys.contains(&new) => Change::Add(new),
            (_, Some(old)) if old == half.leader && half.voters.len() > 1 => Change::Lead(self.successor(half, old)?),
            (Some(new), Some(old)) if half.voters.len() > 1 => Change::Replace { old, new },
            (Some(new), _) => Change::Promote(new),
            // While another voter is gone, nobody is taken out: without that one's disk, those who are left could be too few for ever.
            (None, Some(old)) if half.voters.iter().all(|voter| *voter == old || self.is_up(*voter)) => {
                Change::Remove(old)
            }
            (None, Some(_)) => return None,
        };
        Some(next.into())
    }

    fn is_up(&self, node: NodeId) -> bool {
        self.nodes.iter().any(|view| view.node == node && view.up)
    }

    /// Whether a shard is a part of the one before it by now.
    pub(super) fn is_merged(&self, half: ShardId) -> bool {
        self.directory.has_ended(half) || self.shards.values().any(|view| view.ended.contains(&half))
    }

    /// Whether a move has to wait for a merge: the replicas of both shards stay where they are, unless their node is lost or to be emptied.
    /// Then the merge waits, if it can.
    pub(super) fn is_bound(&self, next: &Move) -> bool {
        let must_go = matches!(next.reason, Reason::Lost | Reason::Drained);
        self.directory.jobs_under_way().any(|(_, job)| match job.task {
            Task::Merge(half) => {
                let ends = self.shards.get(&half);
                let whole = ends.and_then(|half| self.before(half));
                let concerns = half == next.shard || whole.is_some_and(|whole| whole.shard == next.shard);
                concerns && (!must_go || ends.is_none_or(|half| half.frozen))
            }
            _ => false,
        })
    }
}
