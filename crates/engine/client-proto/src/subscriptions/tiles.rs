//! Adds up the nodes' parts of the zoomed-out blocks. The nodes' shares cover every bucket exactly once.
//!
//! A node's *share* names the range of each shard that is assigned to it, so a split or a merge voids the share, and no bucket counts twice.
//! A new subscription costs a request at each node that has a chunk of the block, so a gateway keeps it for a minute after the last viewer.

use super::notice::TilesUpdate;
use super::stream::Share;
use crate::timers::Now;
use paxos::NodeId;
use placement::ShardId;
use std::collections::BTreeMap;
use world::{Block, Bucket, Census, WorldSeed, Zoom};

#[derive(Debug, Default)]
struct Parts {
    /// The buckets of a block with few chunks; `None` if any shard may have a part.
    buckets: Option<Vec<Bucket>>,
    /// The nodes whose shares have a part, and whether it has arrived.
    by_node: BTreeMap<NodeId, bool>,
    missing: usize,
    /// Ordered by cell, so that a cell's sum visits only the nodes that have land in it.
    counts: BTreeMap<(u16, NodeId), Census>,
}

impl Parts {
    fn total(&self, offset: u16) -> Census {
        let counts = self.counts.range((offset, NodeId(0))..=(offset, NodeId(u32::MAX)));
        counts.fold(Census::NOBODY, |sum, (_, count)| sum + *count)
    }

    fn totals(&self) -> Vec<(u16, Census)> {
        let mut totals: Vec<(u16, Census)> = Vec::new();
        for (&(offset, _), &count) in &self.counts {
            match totals.last_mut() {
                Some((last, sum)) if *last == offset => *sum += count,
                _ => totals.push((offset, count)),
            }
        }
        totals
    }
}

#[derive(Debug, Default)]
pub(super) struct Tiles {
    /// Empty while the blocks are subscribed nowhere.
    shares: BTreeMap<NodeId, Share>,
    /// The node that counts each shard, by the shard's last bucket.
    by_bucket: BTreeMap<Bucket, NodeId>,
    /// Each share lacks no change from before this time.
    proofs: BTreeMap<NodeId, Now>,
    /// The earliest of those, once every share has one.
    proven: Option<Now>,
    blocks: BTreeMap<Block, Parts>,
}

impl Tiles {
    pub fn shares(&self) -> &BTreeMap<NodeId, Share> {
        &self.shares
    }

    /// The node that counts each shard.
    pub fn counters(&self) -> BTreeMap<ShardId, NodeId> {
        self.shares.iter().flat_map(|(node, share)| share.iter().map(|(shard, _)| (*shard, *node))).collect()
    }

    pub fn blocks(&self) -> impl ExactSizeIterator<Item = Block> {
        self.blocks.keys().copied()
    }

    pub fn insert(&mut self, block: Block, seed: WorldSeed) {
        let buckets =
            (block.zoom() < Zoom::CHUNKS).then(|| block.chunks().map(|it| Bucket::of_chunk(seed, it)).collect());
        self.blocks.insert(block, Parts { buckets, ..Parts::default() });
    }

    pub fn remove(&mut self, block: Block) {
        self.blocks.remove(&block);
    }

    /// Replaces the shares. Every block must be [assigned](Self::assign) again.
    pub fn set_shares(&mut self, shares: BTreeMap<NodeId, Share>) {
        self.by_bucket = shares.iter().flat_map(|(node, share)| share.iter().map(|(_, last)| (*last, *node))).collect();
        (self.shares, self.proven) = (shares, None);
        self.proofs.clear();
    }

    /// Drops the parts of `block`, and awaits one from each node whose share overlaps it.
    pub fn assign(&mut self, block: Block) {
        let Some(parts) = self.blocks.get_mut(&block) else { return };
        let counter = |bucket: &Bucket| Some((*self.by_bucket.range(bucket..).next()?.1, false));
        parts.by_node = match &parts.buckets {
            Some(buckets) => buckets.iter().filter_map(counter).collect(),
            None => self.shares.keys().map(|node| (*node, false)).collect(),
        };
        parts.missing = parts.by_node.len();
        parts.counts.clear();
    }

    /// The nodes to which `block` is assigned.
    pub fn nodes_of(&self, block: Block) -> impl Iterator<Item = NodeId> {
        self.blocks.get(&block).into_iter().flat_map(|parts| parts.by_node.keys().copied())
    }

    pub fn prove(&mut self, node: NodeId, proven: Now) {
        self.proofs.insert(node, proven);
        self.proven = self.proofs.values().min().copied().filter(|_| self.proofs.len() == self.shares.len());
    }

    /// The blocks that have all their parts, with their proof.
    pub fn freshness(&self) -> Vec<(Block, Now)> {
        let complete = self.blocks.iter().filter(|(_, parts)| parts.missing == 0);
        self.proven.map(|proven| complete.map(|(block, _)| (*block, proven)).collect()).unwrap_or_default()
    }

    /// Takes cells of the part of `node`. Returns their sums, once every node has sent its part.
    pub fn update(
        &mut self,
        node: NodeId,
        block: Block,
        is_whole: bool,
        cells: &[(u16, Census)],
    ) -> Option<TilesUpdate> {
        let parts = self.blocks.get_mut(&block)?;
        let had_part = std::mem::replace(parts.by_node.get_mut(&node)?, true);
        parts.missing -= usize::from(!had_part);
        if had_part && is_whole {
            parts.counts.retain(|(_, counter), _| *counter != node);
        }
        parts.counts.extend(cells.iter().map(|&(offset, count)| ((offset, node), count)));
        if parts.missing > 0 {
            return None;
        }

        let cells = if is_whole {
            parts.totals()
        } else {
            cells.iter().map(|&(offset, _)| (offset, parts.total(offset))).collect()
        };
        Some(TilesUpdate { block, is_whole, cells, proven: self.proven })
    }
}
