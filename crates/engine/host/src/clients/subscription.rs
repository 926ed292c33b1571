//! Collects, in each turn, the changes that this node's gateway has subscribed to.
//!
//! After a step, each replica is asked for its changes since the last published slot. Nothing is buffered per subscriber, and a slow
//! subscriber blocks nothing.
//!
//! Invariant: every change in a block is reported once, in order, from the subscription on.

use crate::replicas::Replicas;
use paxos::Slot;
use placement::ShardId;
use shard::game::Block;
use shard::{Replica, SubscribedBlocks};
use std::collections::BTreeMap;
use wire::News;

#[derive(Debug, Default)]
pub(crate) struct Subscription {
    blocks: SubscribedBlocks,
    /// The last published slot of each shard.
    last_slots: BTreeMap<ShardId, Slot>,
    news: Vec<News>,
}

impl Subscription {
    /// Publishes the changes in `block` from now on.
    pub fn add(&mut self, block: Block, replicas: &Replicas) {
        if self.blocks.is_empty() {
            self.last_slots = replicas.iter().map(|(shard, replica)| (shard, replica.applied())).collect();
        }
        self.blocks.insert(block);
    }

    pub fn remove(&mut self, block: Block) {
        self.blocks.remove(block);
    }

    pub fn len(&self) -> usize {
        self.blocks.len()
    }

    pub fn note_step(&mut self, shard: ShardId, replica: &Replica) {
        if self.blocks.is_empty() {
            return;
        }
        // A shard that this node has joined since starts at slot 0.
        let published = self.last_slots.entry(shard).or_default();
        debug_assert!(*published <= replica.applied(), "{shard}: a replica never goes back");
        self.news.extend(replica.news(&self.blocks, *published));
        *published = replica.applied();
    }

    pub fn forget(&mut self, shard: ShardId) {
        self.last_slots.remove(&shard);
    }

    pub fn take_news(&mut self) -> Vec<News> {
        std::mem::take(&mut self.news)
    }
}
