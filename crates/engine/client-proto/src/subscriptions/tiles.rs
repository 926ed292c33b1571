//! Adds up the nodes' parts of the zoomed-out blocks. The nodes' shares cover every bucket exactly once.

use super::notice::TilesUpdate;
use super::stream::Share;
use crate::timers::Now;
use paxos::NodeId;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use world::{Block, Census};

type Parts = BTreeMap<NodeId, BTreeMap<u16, Census>>;

#[derive(Debug, Default)]
pub(super) struct Tiles {
    /// Empty while the blocks are subscribed nowhere.
    shares: BTreeMap<NodeId, Share>,
    /// Each share lacks no change from before this time.
    proven: BTreeMap<NodeId, Now>,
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

    pub fn insert(&mut self, block: Block) {
        self.blocks.insert(block, Parts::new());
    }

    pub fn remove(&mut self, block: Block) {
        self.blocks.remove(&block);
    }

    /// Replaces the shares. The parts so far would overlap the new ones, and are dropped.
    pub fn set_shares(&mut self, shares: BTreeMap<NodeId, Share>) {
        self.shares = shares;
        self.proven.clear();
        self.blocks.values_mut().for_each(Parts::clear);
    }

    pub fn prove(&mut self, node: NodeId, proven: Now) {
        self.proven.insert(node, proven);
    }

    fn proven(&self) -> Option<Now> {
        self.shares.keys().map(|node| self.proven.get(node).copied()).min().flatten()
    }

    /// The blocks that have all their parts, with their proof.
    pub fn freshness(&self) -> Vec<(Block, Now)> {
        let complete = self.blocks.iter().filter(|(_, parts)| parts.len() == self.shares.len());
        self.proven().map(|proven| complete.map(|(block, _)| (*block, proven)).collect()).unwrap_or_default()
    }

    /// Takes cells of the part of `node`. Returns their sums, once every node has sent its part.
    pub fn update(
        &mut self,
        node: NodeId,
        block: Block,
        is_whole: bool,
        cells: &[(u16, Census)],
    ) -> Option<TilesUpdate> {
        let proven = self.proven();
        let parts = self.blocks.get_mut(&block)?;
        let part = parts.entry(node).or_default();
        if is_whole {
            part.clear();
        }
        part.extend(cells.iter().copied());
        if parts.len() < self.shares.len() {
            return None;
        }

        let offsets: BTreeSet<u16> = if is_whole {
            parts.values().flat_map(BTreeMap::keys).copied().collect()
        } else {
            cells.iter().map(|(offset, _)| *offset).collect()
        };
        let sum =
            |offset| parts.values().filter_map(|part| part.get(&offset)).fold(Census::NOBODY, |sum, part| sum + *part);
        Some(TilesUpdate {
            block,
            is_whole,
            cells: offsets.into_iter().map(|offset| (offset, sum(offset))).collect(),
            proven,
        })
    }
}
