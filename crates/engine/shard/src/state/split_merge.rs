//! Splits a shard's state in two, or merges its right neighbour into it. A log item decides either, and it takes effect after the batch.

use super::{Restored, State};
use crate::checkpoint::{CheckpointDelta, ChildCheckpoint, Division, RangeChange, RangeHistory};
use crate::log::{Batch, Item};
use paxos::{Configuration, Slot};
use placement::{MergedShards, ShardId};
use primitives::Bucket;
use primitives::FeatureLevel;
use primitives::part::{Cut, Part};

/// A change of the shard's range that is due after a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RangeOperation {
    /// [`State::split`].
    Split(Bucket, Box<Configuration>),
    /// [`State::freeze`].
    Freeze,
    /// [`State::absorb`].
    Absorb(ShardId),
}

/// A shard that was split off and is not durable yet.
#[derive(Debug)]
pub struct ChildShard {
    /// Its id.
    pub shard: ShardId,
    /// The number of its first configuration.
    pub number: u64,
    /// Its state.
    pub restored: Restored,
}

/// A frozen shard, ready to be merged into its left neighbour.
#[derive(Debug)]
pub struct FrozenShard {
    /// Its id.
    pub shard: ShardId,
    /// Its state.
    pub state: State,
    /// The changes since its last checkpoint.
    pub delta: CheckpointDelta,
}

impl State {
    /// The slot at which the shard froze. It changes no more after that.
    pub fn frozen(&self) -> Option<Slot> {
        self.history.frozen
    }

    /// The shards that were merged into this one.
    pub fn ended(&self) -> &MergedShards {
        &self.history.ended
    }

    /// Whether `shard` is this one's right neighbour, and was not merged into it yet.
    pub fn is_next(&self, shard: ShardId) -> bool {
        let last = self.genesis.as_ref().map(|genesis| genesis.buckets.1);
        shard.begins().is_some_and(|first| last == Some(Bucket(first.0 - 1))) && !self.history.ended.has(shard)
    }

    /// The frozen shard that `batch` merges in, and without which it cannot be applied.
    pub fn merge_source(&self, batch: &Batch) -> Option<ShardId> {
        let mut absorbed =
            batch.items.iter().filter_map(|item| if let Item::Absorb(shard, _) = item { Some(*shard) } else { None });
        absorbed.find(|shard| self.is_next(*shard)).filter(|_| self.history.frozen.is_none())
    }

    /// A split is void if the shard's configuration has changed since it was proposed.
    pub(super) fn schedule_split(&mut self, first: Bucket, configuration: &Configuration) {
        let number = self.configuration.as_ref().map_or(0, |now| now.number);
        let is_inside = self.genesis.as_ref().is_some_and(|genesis| genesis.buckets.0 < first) && self.holds(first);
        if configuration.number == number && is_inside && self.due.is_none() {
            self.due = Some(RangeOperation::Split(first, Box::new(configuration.clone())));
        }
    }

    /// The shard with the world's first bucket has no left neighbour, and never freezes.
    pub(super) fn schedule_freeze(&mut self) {
        if !self.holds(Bucket(0)) {
            self.due.get_or_insert(RangeOperation::Freeze);
        }
    }

    /// A merge overrides a split or freeze in the same batch, because the frozen shard's replica is already gone.
    pub(super) fn schedule_merge(&mut self, shard: ShardId) {
        if self.is_next(shard) {
            self.due = Some(RangeOperation::Absorb(shard));
        }
    }

    /// Takes the operation that is due after the batch that was just applied.
    pub fn take_due(&mut self) -> Option<RangeOperation> {
        self.due.take()
    }

    /// Freezes the shard at `slot`.
    pub fn freeze(&mut self, slot: Slot) {
        self.history.frozen = Some(slot);
    }

    /// Merges the right neighbour in. Returns the delta that stores the merge.
    pub fn absorb(&mut self, slot: Slot, FrozenShard { shard, state, delta }: FrozenShard) -> CheckpointDelta {
        let (Some(genesis), Some(game)) = (&mut self.genesis, &mut self.game) else { return self.take_delta(slot) };
        if let (Some(theirs), Some(other)) = (state.genesis, state.game) {
            genesis.buckets.1 = theirs.buckets.1;
            if theirs.rules.version > genesis.rules.version {
                genesis.rules = theirs.rules;
            }
            game.absorb(other);
        }
        self.parts.absorb(state.parts);
        self.log_time = self.log_time.max(state.log_time);
        self.history.ended.extend(state.history.ended.shards().chain([shard]));
        CheckpointDelta { range_change: Some(RangeChange::Merged(shard, Box::new(delta))), ..self.take_delta(slot) }
    }

    /// Splits off the buckets from `first` on. Returns the child shard, and the delta that stores both.
    pub fn split(
        &mut self,
        slot: Slot,
        first: Bucket,
        configuration: Configuration,
    ) -> Option<(ChildShard, CheckpointDelta)> {
        let before = self.take_delta(slot);
        let (genesis, game) = (self.genesis.as_mut()?, self.game.as_mut()?);
        let shard = self.history.ended.next_at(first);
        // Both shards remember an earlier shard that began at `first` and has ended.
        let ended = self.history.ended.split_off(first);
        self.history.ended.extend(ended.within(first..=first));
        let (seed, last) = (genesis.seed, genesis.buckets.1);
        let mut child_genesis = genesis.clone();
        (genesis.buckets.1, child_genesis.buckets) = (Bucket(first.0 - 1), (first, last));
        let number = configuration.number + 1;
        let mut state = Self {
            genesis: Some(child_genesis),
            game: Some(game.split_off(first)),
            parts: self.parts.split_off(Cut { seed, first }),
            configuration: Some(Box::new(Configuration { number, ..configuration })),
            since: slot,
            history: RangeHistory { split: true, ended, frozen: None },
            log_time: self.log_time,
            level: self.level,
            checksum: self.checksum,
            ..Self::default()
        };
        self.history.split = true;
        let (parent, child) = (self.take_delta(slot), state.take_delta(slot));
        let (division, may_defer) = (Division { seed, first }, self.level >= FeatureLevel::FIFTH);
        let child = ChildCheckpoint { shard, number, head: child.head, pages: child.pages, division, may_defer };
        let pages = before.pages.into_iter().chain(parent.pages).collect();
        let range_change = Some(RangeChange::Split(Box::new(child)));
        let delta = CheckpointDelta { slot, head: parent.head, pages, range_change };
        Some((ChildShard { shard, number, restored: Restored { slot, state } }, delta))
    }
}
