//! Places subscriptions at replicas, and withdraws them.

use super::selector::{Cluster, NoReplica};
use super::stream::{Share, Stream};
use super::{Notice, Subscriptions};
use crate::timers::Now;
use paxos::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::stream::{Resume, Subscribe, Topic};
use world::{Block, Bucket, Zoom};

/// The pause before a failed subscription is placed again. A lookup usually returns within it.
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// A larger share does not fit into a frame, so a gateway polls instead.
const MAX_SHARE: usize = 16_384;

impl Subscriptions {
    /// Ends the stream to `node`, and places its subscriptions again.
    pub fn end_stream(&mut self, now: Now, node: NodeId) {
        let Some(stream) = self.streams.remove(&node) else { return };
        if self.tiles.shares().contains_key(&node) {
            self.set_shares(BTreeMap::new());
        }

        for topic in stream.topics().filter(|topic| !matches!(topic, Topic::Tiles(_))) {
            self.withdraw(topic);
            self.unplaced.insert(topic);
        }
        self.retry_soon(now);
    }

    /// Moves the subscriptions away from a silent node, and keeps them away for a while.
    pub fn avoid(&mut self, now: Now, node: NodeId) {
        // Only a round lets the failure expire.
        if self.next_round.is_some() {
            self.selector.note_failure(now, node, None);
            self.end_stream(now, node);
        }
    }

    /// Schedules an attempt to place what has no replica.
    pub fn retry_soon(&mut self, now: Now) {
        if !self.by_topic.is_empty() {
            self.next_retry.get_or_insert(now.plus(RETRY_PAUSE));
        }
    }

    /// The replica of a chunk or a player cannot serve it.
    pub(super) fn fail(&mut self, topic: Topic, cluster: Cluster<'_>) {
        let Some((node, shard)) = self.by_topic.get(&topic).and_then(|it| it.source) else { return };
        // Once all replicas have failed, as during a merge, the next round retries.
        if !self.selector.has_failed(node, shard) {
            self.retry_soon(cluster.now);
        }
        self.selector.note_failure(cluster.now, node, Some(shard));
        self.lookups.extend(topic.bucket(cluster.seed).map(|bucket| (bucket, node)));

        self.withdraw(topic);
        self.unplaced.insert(topic);
    }

    pub(super) fn place_all(&mut self, cluster: Cluster<'_>) {
        for topic in std::mem::take(&mut self.unplaced) {
            self.place(topic, cluster);
        }
        if self.tiles.shares().is_empty() {
            self.divide_shares(cluster);
        }
    }

    /// Moves subscriptions to better replicas, and asks whether distant shards have nearer ones by now.
    pub(super) fn review(&mut self, cluster: Cluster<'_>) {
        self.selector.choose_partner(cluster);

        // A large gateway has hundreds of subscriptions at each replica, so the replicas are judged first.
        let mut good = BTreeSet::new();
        for row in cluster.routes.rows() {
            let nearby = row.voters.iter().chain(&row.standbys).copied().filter(|node| !cluster.nodes.is_far(*node));
            let kept = nearby.filter(|node| self.selector.select_for_topic(row, Some(*node), cluster) == Ok(*node));
            good.extend(kept.map(|node| (node, row.shard)));
        }

        let placed = self.by_topic.iter().filter_map(|(topic, it)| Some((*topic, it.source?)));
        for (topic, (node, _)) in placed.filter(|(_, source)| !good.contains(source)).collect::<Vec<_>>() {
            if matches!(topic, Topic::Chunk(_)) && cluster.nodes.is_far(node) {
                self.lookups.extend(topic.bucket(cluster.seed).map(|bucket| (bucket, node)));
            }
            self.place(topic, cluster);
        }
        self.divide_shares(cluster);
    }

    /// Subscribes to a chunk or a player at the best replica, unless that serves it already.
    pub(super) fn place(&mut self, topic: Topic, cluster: Cluster<'_>) {
        let (Some(bucket), Some(subscription)) = (topic.bucket(cluster.seed), self.by_topic.get(&topic)) else {
            return;
        };
        let (row, source, seen) = (cluster.routes.row(bucket), subscription.source, subscription.seen);
        let selected = self.selector.select_for_topic(row, source.map(|(node, _)| node), cluster);
        if selected.is_ok_and(|node| source == Some((node, row.shard))) {
            return;
        }

        self.withdraw(topic);
        match selected {
            Ok(node) => {
                let resume = Resume { shard: row.shard, seen: seen.unwrap_or((row.shard, paxos::Slot::ZERO)) };
                let id = self.assign_id(topic);
                self.by_topic
                    .entry(topic)
                    .and_modify(|it| (it.source, it.seen) = (Some((node, row.shard)), Some(resume.seen)));
                self.unconfirmed.insert(topic, 0);
                self.stream(node).subscribe(topic, Subscribe { id, resume: Some(resume) });
            }
            Err(why) => {
                self.unplaced.insert(topic);
                self.note_no_replica(why, bucket, [topic], cluster);
            }
        }
    }

    fn note_no_replica(
        &mut self,
        why: NoReplica,
        bucket: Bucket,
        topics: impl IntoIterator<Item = Topic>,
        cluster: Cluster<'_>,
    ) {
        if why == NoReplica::Disconnected {
            // All nodes that had the shard may have left.
            return self.lookups.extend(cluster.nodes.any_responsive().map(|node| (bucket, node)));
        }

        for topic in topics {
            if self.by_topic.get_mut(&topic).is_some_and(|it| !std::mem::replace(&mut it.is_polled, true)) {
                self.notices.push_back(Notice::Unsupported(topic));
            }
        }
    }

    /// Selects a replica of every shard to count the blocks.
    pub(super) fn divide_shares(&mut self, cluster: Cluster<'_>) {
        let mut topics: Vec<Topic> = self.tiles.blocks().map(Topic::Tiles).collect();
        if topics.is_empty() {
            return;
        }

        let (counters, mut shares, mut is_complete) = (self.tiles.counters(), BTreeMap::<NodeId, Share>::new(), true);
        for row in cluster.routes.rows() {
            let selected = self.selector.select(row, counters.get(&row.shard).copied(), cluster);
            match selected.map(|node| shares.entry(node).or_default()) {
                Ok(share) if share.len() < MAX_SHARE => {
                    share.push((row.shard, cluster.routes.last(row.first)));
                    continue;
                }
                Err(why @ NoReplica::Disconnected) => {
                    self.note_no_replica(why, row.first, [], cluster);
                    // A block of a few chunks may not need that shard.
                    let fine =
                        topics.drain(..).filter(|it| matches!(it, Topic::Tiles(block) if block.zoom() < Zoom::CHUNKS));
                    self.note_no_replica(NoReplica::Unsupported, row.first, fine, cluster);
                }
                Ok(_) | Err(NoReplica::Unsupported) => {
                    self.note_no_replica(NoReplica::Unsupported, row.first, topics.drain(..), cluster);
                }
            }
            is_complete = false;
        }
        self.set_shares(if is_complete { shares } else { BTreeMap::new() });
    }

    /// Subscribes to all blocks again if the shares differ, so that no part of the former shares is added to one of the new.
    pub(super) fn set_shares(&mut self, shares: BTreeMap<NodeId, Share>) {
        if *self.tiles.shares() == shares {
            return;
        }

        let blocks: Vec<Block> = self.tiles.blocks().collect();
        for block in &blocks {
            self.withdraw(Topic::Tiles(*block));
        }
        for node in self.tiles.shares().keys() {
            self.streams.entry(*node).and_modify(|stream| stream.set_share(Share::new()));
        }

        for (node, share) in &shares {
            self.stream(*node).set_share(share.clone());
        }
        self.tiles.set_shares(shares);
        for block in blocks {
            self.place_block(block);
        }
    }

    pub(super) fn place_block(&mut self, block: Block) {
        let topic = Topic::Tiles(block);
        let subscribe = Subscribe { id: self.assign_id(topic), resume: None };
        self.tiles.assign(block);
        for node in self.tiles.nodes_of(block) {
            self.streams.entry(node).and_modify(|stream| stream.subscribe(topic, subscribe));
        }
    }

    /// Unsubscribes at the nodes. Updates that are on their way will be ignored.
    pub(super) fn withdraw(&mut self, topic: Topic) {
        let Some(subscription) = self.by_topic.get_mut(&topic) else { return };
        let Some(id) = subscription.id.take() else { return };
        subscription.confirmed_by = None;
        self.by_id.remove(&id);
        self.unconfirmed.remove(&topic);

        let counters = if let Topic::Tiles(block) = topic { Some(self.tiles.nodes_of(block)) } else { None };
        for node in counters.into_iter().flatten().chain(subscription.source.take().map(|(node, _)| node)) {
            self.streams.entry(node).and_modify(|stream| stream.unsubscribe(topic));
        }
    }

    fn assign_id(&mut self, topic: Topic) -> u64 {
        self.last_id += 1;
        self.by_id.insert(self.last_id, topic);
        self.by_topic.entry(topic).and_modify(|it| it.id = Some(self.last_id));
        self.last_id
    }

    fn stream(&mut self, node: NodeId) -> &mut Stream {
        self.streams.entry(node).or_insert_with(|| {
            self.last_id += 1;
            Stream::new(self.last_id)
        })
    }
}
