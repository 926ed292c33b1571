//! The counts of the zoomed-out blocks that any client watches. Each replica counts a block once, and then its changes of owner are added.

use super::Sources;
use crate::clock::{Micros, Mono};
use placement::ShardId;
use primitives::{Bucket, FieldId};
use shard::game::{Block, Census, Shift, Zoom};
use std::collections::{BTreeMap, BTreeSet};
use wire::{Query, Reply};

/// How long a block is kept without subscribers, since clients subscribe again whenever their share changes.
const LINGER: Micros = Micros::from_secs(5);
/// What counting a block costs of a turn's budget in each replica, besides the cells.
const COST_PER_REPLICA: usize = 8;

/// One block, over all replicas of this node.
#[derive(Debug, Default)]
pub(super) struct BlockCount {
    /// Kept per shard, because each client sums up other shards.
    cells: BTreeMap<(u16, ShardId), Census>,
    /// The replicas that have yet to count; `None` before the first does.
    uncounted: Option<BTreeSet<ShardId>>,
    idle_since: Option<Mono>,
}

impl BlockCount {
    /// The sums of the cells in which a shard that `is_shared` has an owned field.
    pub fn sums(&self, is_shared: impl Fn(ShardId) -> bool) -> Vec<(u16, Census)> {
        let mut sums: Vec<(u16, Census)> = Vec::new();
        for (&(offset, _), &part) in self.cells.iter().filter(|((_, shard), _)| is_shared(*shard)) {
            match sums.last_mut() {
                Some((last, sum)) if *last == offset => *sum += part,
                _ => sums.push((offset, part)),
            }
        }
        sums
    }

    pub fn sum(&self, offset: u16, is_shared: impl Fn(ShardId) -> bool) -> Census {
        let parts = self.cells.range((offset, ShardId(0))..=(offset, ShardId(u32::MAX)));
        parts.filter(|((_, shard), _)| is_shared(*shard)).fold(Census::NOBODY, |sum, (_, part)| sum + *part)
    }
}

#[derive(Debug, Default)]
pub(super) struct Overview {
    blocks: BTreeMap<Block, BlockCount>,
    /// The blocks whose count can go on.
    due: BTreeSet<Block>,
    /// The blocks that wait for a replica to load chunks.
    parked: BTreeMap<ShardId, BTreeSet<Block>>,
    /// How often a replica has counted a block.
    counts: u64,
}

impl Overview {
    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    pub fn has_due(&self) -> bool {
        !self.due.is_empty()
    }

    pub fn counts(&self) -> u64 {
        self.counts
    }

    pub fn watch(&mut self, block: Block) {
        self.blocks.entry(block).or_default().idle_since = None;
        if self.complete(block).is_none() {
            self.due.insert(block);
        }
    }

    /// The block, if all replicas have counted it.
    pub fn complete(&self, block: Block) -> Option<&BlockCount> {
        self.blocks.get(&block).filter(|count| count.uncounted.as_ref().is_some_and(BTreeSet::is_empty))
    }

    /// Whether `block` waits for the count of `shard`.
    pub fn awaits(&self, block: Block, shard: ShardId) -> bool {
        self.blocks.get(&block).and_then(|count| count.uncounted.as_ref()).is_some_and(|shards| shards.contains(&shard))
    }

    /// Adds a change of owner to `block`. Returns whether `shard` had counted that block.
    pub fn shift(&mut self, block: Block, shard: ShardId, field: FieldId, shift: Shift) -> bool {
        let Some(count) = self.blocks.get_mut(&block) else { return false };
        if count.uncounted.as_ref().is_none_or(|uncounted| uncounted.contains(&shard)) {
            return false;
        }

        let key = (block.offset(field), shard);
        let census = count.cells.entry(key).or_default();
        census.shift(shift);
        if *census == Census::NOBODY {
            count.cells.remove(&key);
        }
        true
    }

    /// Makes these replicas count all blocks again, because their changes are unknown.
    pub fn invalidate(&mut self, shards: &BTreeSet<ShardId>) {
        for (block, BlockCount { cells, uncounted, .. }) in &mut self.blocks {
            if let Some(uncounted) = uncounted {
                uncounted.extend(shards);
                cells.retain(|(_, shard), _| !shards.contains(shard));
            }
            self.due.insert(*block);
        }
    }

    pub fn wake(&mut self, shard: ShardId) {
        self.due.extend(self.parked.remove(&shard).unwrap_or_default());
    }

    /// Counts until the budget is spent. Returns the blocks that are complete now.
    pub fn count(&mut self, sources: &mut Sources<'_>, budget: &mut usize) -> Vec<Block> {
        let mut completed = Vec::new();
        while *budget > 0
            && let Some(block) = self.due.pop_first()
        {
            let Some(BlockCount { cells, uncounted, .. }) = self.blocks.get_mut(&block) else { continue };
            let uncounted = uncounted.get_or_insert_with(|| {
                *budget = budget.saturating_sub(sources.replicas().len());
                holders(block, sources)
            });

            uncounted.retain(|&shard| {
                if sources.replicas().get(shard).is_none_or(|replica| replica.state().game().is_none()) {
                    return false;
                }
                if *budget == 0 {
                    self.due.insert(block);
                    return true;
                }
                let Some((Reply::Census(part), _)) = sources.peek(shard, &Query::Census(block)) else {
                    self.parked.entry(shard).or_default().insert(block);
                    return true;
                };

                // A count visits at most the owned fields.
                let fields: usize = part.iter().map(|(_, census)| census.sum() as usize).sum();
                *budget = budget.saturating_sub(COST_PER_REPLICA + fields);
                self.counts += 1;
                cells.extend(part.into_iter().map(|(offset, census)| ((offset, shard), census)));
                false
            });
            completed.extend(uncounted.is_empty().then_some(block));
        }
        completed
    }

    /// Drops the blocks that have had no subscriber for a while.
    pub fn expire(&mut self, now: Mono, is_watched: impl Fn(Block) -> bool) {
        self.blocks
            .retain(|block, count| is_watched(*block) || now.since(*count.idle_since.get_or_insert(now)) < LINGER);
    }
}

/// The replicas that may hold a part of `block`.
fn holders(block: Block, sources: &Sources<'_>) -> BTreeSet<ShardId> {
    let buckets: Option<BTreeSet<Bucket>> = (block.zoom() < Zoom::CHUNKS)
        .then(|| block.chunks().map(|chunk| Bucket::of_chunk(sources.seed(), chunk)).collect());
    let overlaps =
        |(first, last): (Bucket, Bucket)| buckets.as_ref().is_none_or(|all| all.range(first..=last).next().is_some());

    sources.replicas().iter().filter(|(_, replica)| overlaps(replica.buckets())).map(|(shard, _)| shard).collect()
}
