//! The changes that this node's gateway has subscribed to: in each turn it gets what is new.
//!
//! Whenever a replica has applied something, it is asked for what is new since it was last asked. Nothing is stored for subscribers, and
//! nothing waits for them. Without subscriptions this costs nothing.
//!
//! Invariant: every change in a block is reported once, in order, from the subscription on.

use crate::replicas::Replicas;
use paxos::Slot;
use placement::ShardId;
use shard::game::Block;
use shard::{Replica, SubscribedBlocks};
use std::collections::BTreeMap;
use wire::News;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Subscription {
    blocks: SubscribedBlocks,
    /// The slot up to which the gateway was told of each shard.
    told: BTreeMap<ShardId, Slot>,
    news: Vec<News>,
}

impl Subscription {
    /// From now on changes in this block are reported. The gateway asks for the state before that like any client.
    pub fn add(&mut self, block: Block, replicas: &Replicas) {
        if self.blocks.is_empty() {
            self.told = replicas.iter().map(|(shard, replica)| (shard, replica.applied())).collect();
        }
        self.blocks.insert(block);
    }

    /// Changes in this block are no longer reported.
    pub fn remove(&mut self, block: Block) {
        self.blocks.remove(block);
    }

    /// How many blocks are subscribed to.
    pub fn len(&self) -> usize {
        self.blocks.len()
    }

    /// `replica` has been stepped.
    pub fn note_step(&mut self, shard: ShardId, replica: &Replica) {
        if self.blocks.is_empty() {
            return;
        }
        // (If this node has joined the shard since, all of it is new.)
        let told = self.told.entry(shard).or_default();
        debug_assert!(*told <= replica.applied(), "{shard}: a replica never goes back");
        self.news.extend(replica.news(&self.blocks, *told));
        *told = replica.applied();
    }

    /// There is no replica of `shard` here any more. If there is one again, it begins anew.
    pub fn forget(&mut self, shard: ShardId) {
        self.told.remove(&shard);
    }

    /// What is new since the last turn.
    pub fn take_news(&mut self) -> Vec<News> {
        std::mem::take(&mut self.news)
    }
}
