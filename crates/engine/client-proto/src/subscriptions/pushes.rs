//! Turns a node's pushes into notices.

use super::selector::Cluster;
use super::stream::{Stream, proven};
use super::{ChunkUpdate, Notice, Subscriptions};
use crate::packed_fields::PackedFields;
use paxos::NodeId;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use wire::records::RecordReply;
use wire::stream::{Heartbeat, Position, Push, Topic, Update};
use wire::{CheerCounts, Receipt, Reply};
use world::Document;

impl Subscriptions {
    pub fn handle_push(&mut self, node: NodeId, push: Push, cluster: Cluster<'_>) {
        let Some(stream) = self.streams.get_mut(&node).filter(|stream| stream.id() == push.stream) else { return };
        if !stream.accept(&push) {
            return self.end_stream(cluster.now, node);
        }
        let Push { seq, updates, moved, heartbeat, .. } = push;

        // This comes first, so that the tiles of this push state their age.
        if let Some(heartbeat) = heartbeat.as_ref().filter(|heartbeat| stream.covers_share(heartbeat)) {
            self.prove_share(node, heartbeat);
        }
        for (id, update) in updates {
            if let Some(&topic) = self.by_id.get(&id) {
                self.handle_update(node, seq, topic, update, cluster);
            }
        }

        if moved.iter().any(|shard| !self.selector.has_failed(node, *shard)) {
            self.retry_soon(cluster.now);
        }
        if !moved.is_empty() {
            self.note_failed_shards(node, &moved.into_iter().collect(), cluster);
            self.set_shares(BTreeMap::new());
        }
        if let Some(heartbeat) = heartbeat {
            self.handle_heartbeat(node, &heartbeat, cluster);
        }
    }

    fn handle_update(&mut self, node: NodeId, push: u64, topic: Topic, update: Update, cluster: Cluster<'_>) {
        let Some(subscription) = self.by_topic.get_mut(&topic) else { return };
        let notice = match (update, topic, subscription.seen) {
            (Update::Tiles { is_whole, cells }, Topic::Tiles(block), _) => {
                let Some(sums) = self.tiles.update(node, block, is_whole, &cells) else { return };
                Some(Notice::Tiles(sums))
            }
            (Update::State { reply, cheers, documents, receipt }, _, Some(since)) => {
                notice_of(topic, since, reply, cheers, documents, receipt)
                    .inspect(|_| subscription.seen = Some((receipt.shard, receipt.slot)))
            }
            _ => None,
        };
        let Some(notice) = notice else { return self.fail(topic, cluster) };

        subscription.is_polled = false;
        subscription.confirmed_by.get_or_insert(push);
        self.unconfirmed.remove(&topic);
        self.notices.push_back(notice);
    }

    fn prove_share(&mut self, node: NodeId, heartbeat: &Heartbeat) {
        let Some(share) = self.tiles.shares().get(&node) else { return };
        let worst = share.iter().try_fold(0, |worst, (shard, _)| Some(heartbeat.bound_of(*shard)?.max(worst)));
        if let Some(proven) = proven(heartbeat, worst) {
            self.tiles.prove(node, proven);
            self.has_had_proof = true;
        }
    }

    fn handle_heartbeat(&mut self, node: NodeId, heartbeat: &Heartbeat, cluster: Cluster<'_>) {
        let is_new_failure = |(shard, bound): &&(ShardId, Option<u64>)| {
            (bound.is_some() || self.has_had_proof) && !self.selector.has_failed(node, *shard)
        };
        let lagging: BTreeSet<ShardId> =
            heartbeat.lagging.iter().filter(is_new_failure).map(|(shard, _)| *shard).collect();

        // A usual heartbeat visits no subscription.
        let concerns_all = !lagging.is_empty() || !self.has_had_proof;
        let topics = self.streams.get(&node).into_iter().flat_map(Stream::topics);
        let mut stale = Vec::new();
        for topic in topics.take_while(|_| concerns_all) {
            let Some(subscription) = self.by_topic.get(&topic) else { continue };
            let Some((_, shard)) = subscription.source else { continue };

            self.has_had_proof |=
                subscription.confirmed_by.is_some() && proven(heartbeat, heartbeat.bound_of(shard)).is_some();
            stale.extend(lagging.contains(&shard).then_some(topic));
        }

        // Another replica may still hear from the leader.
        if !lagging.is_empty() {
            self.note_failed_shards(node, &lagging, cluster);
            for topic in stale {
                self.place(topic, cluster);
            }
            self.divide_shares(cluster);
        }

        if !self.streams.values().any(Stream::awaits_heartbeat) && self.round_deadline.take().is_some() {
            self.report_freshness();
        }
    }

    /// Avoids `node` for these shards, and looks them up: they may have moved, split or merged.
    fn note_failed_shards(&mut self, node: NodeId, shards: &BTreeSet<ShardId>, cluster: Cluster<'_>) {
        for row in cluster.routes.rows().iter().filter(|row| shards.contains(&row.shard)) {
            self.selector.note_failure(cluster.now, node, Some(row.shard));
            self.lookups.insert(row.first, node);
        }
    }
}

/// `None` if the reply does not fit the topic.
fn notice_of(
    topic: Topic,
    since: Position,
    reply: Reply,
    cheers: CheerCounts,
    documents: Vec<Document>,
    receipt: Receipt,
) -> Option<Notice> {
    match (topic, reply) {
        (Topic::Chunk(chunk), Reply::Changes(rows)) => {
            let fields = PackedFields::of(vec![rows.checked().ok()?]);
            Some(Notice::Chunk(ChunkUpdate { chunk, since, fields, cheers, documents, receipt }))
        }
        (Topic::Player(player), Reply::Record(record)) => {
            let RecordReply::Player(state) = *record else { return None };
            Some(Notice::Player(player, Box::new(state), receipt))
        }
        (Topic::Shared(id), Reply::Record(record)) => {
            let RecordReply::Shared(state) = *record else { return None };
            Some(Notice::Shared(id, state, receipt))
        }
        (Topic::Channel(id), Reply::Record(record)) => {
            let RecordReply::Channel(state) = *record else { return None };
            Some(Notice::Channel(id, state, receipt))
        }
        (Topic::Chunk(_) | Topic::Tiles(_) | Topic::Player(_) | Topic::Shared(_) | Topic::Channel(_), _) => None,
    }
}
