//! Adds up the nodes' parts of the zoomed-out blocks. The nodes' shares cover every bucket exactly once.

use super::notice::TilesUpdate;
use super::stream::Share;
use crate::timers::Now;
use paxos::NodeId;
use placement::ShardId;
use std::collections::BTreeMap;
use world::{Block, Bucket, Census, WorldSeed, Zoom};

/// One node's counts, ascending by cell.
type Part = Vec<(u16, Census)>;

#[derive(Debug, Default)]
struct Parts {
    /// The buckets of a block with few chunks; `None` if any shard may have a part.
    buckets: Option<Vec<Bucket>>,
    /// The nodes whose shares have a part, each with that part once it has arrived.
    by_node: BTreeMap<NodeId, Option<Part>>,
    missing: usize,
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
        let counter = |bucket: &Bucket| Some((*self.by_bucket.range(bucket..).next()?.1, None));
        parts.by_node = match &parts.buckets {
            Some(buckets) => buckets.iter().filter_map(counter).collect(),
            None => self.shares.keys().map(|node| (*node, None)).collect(),
        };
        parts.missing = parts.by_node.len();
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
        let Parts { by_node, missing, .. } = self.blocks.get_mut(&block)?;
        let part = by_node.get_mut(&node)?;
        *missing -= usize::from(part.is_none());
        match part {
            Some(part) if !is_whole => cells.iter().for_each(|cell| set(part, *cell)),
            _ => part.insert(cells.to_vec()).sort_by_key(|(offset, _)| *offset),
        }
        if *missing > 0 {
            return None;
        }

        let parts = by_node.values().flatten();
        let cells = if is_whole {
            let mut all: Vec<&(u16, Census)> = parts.flatten().collect();
            all.sort_by_key(|(offset, _)| *offset);
            all.chunk_by(|a, b| a.0 == b.0).map(|cell| (cell[0].0, sum(cell.iter().map(|it| it.1)))).collect()
        } else {
            let total = |offset| sum(parts.clone().filter_map(|part| Some(part[find(part, offset).ok()?].1)));
            cells.iter().map(|&(offset, _)| (offset, total(offset))).collect()
        };
        Some(TilesUpdate { block, is_whole, cells, proven: self.proven })
    }
}

fn find(part: &Part, offset: u16) -> Result<usize, usize> {
    part.binary_search_by_key(&offset, |(offset, _)| *offset)
}

fn set(part: &mut Part, cell: (u16, Census)) {
    match find(part, cell.0) {
        Ok(at) => part[at] = cell,
        Err(at) => part.insert(at, cell),
    }
}

fn sum(counts: impl Iterator<Item = Census>) -> Census {
    counts.fold(Census::NOBODY, |sum, count| sum + count)
}
