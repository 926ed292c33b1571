//! A client's subscriptions. Each is *placed* at a replica, and placed again from its last position when that replica fails, lags or no
//! longer has the topic.
//!
//! | module | content |
//! |---|---|
//! | `notice` | what the embedder is told |
//! | `stream` | the stream to one node |
//! | `selector` | which replica serves a shard |
//! | `tiles` | the sums of zoomed-out blocks |
//! | `placing` | placing and withdrawing subscriptions |
//! | `pushes` | what a node's push means |

mod notice;
mod placing;
mod pushes;
mod selector;
mod stream;
mod tiles;

pub use notice::{ChunkUpdate, Freshness, Notice, TilesUpdate};
pub(crate) use selector::Cluster;

use crate::timers::Now;
use paxos::NodeId;
use placement::ShardId;
use selector::Selector;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use stream::Stream;
use tiles::Tiles;
use wire::stream::{Position, StreamAsk, Topic};
use world::Bucket;

/// A round asks every stream for a heartbeat.
const ROUND_INTERVAL: Duration = Duration::from_secs(1);
/// How long a round's [`Notice::Freshness`] waits for the last heartbeat.
const ROUND_TIMEOUT: Duration = Duration::from_millis(400);
/// A node that sends nothing, or does not confirm a subscription, for more rounds than this has failed.
const PATIENCE_ROUNDS: u32 = 2;
/// Once in this many rounds, subscriptions move to replicas that have become better.
const REVIEW_ROUNDS: u64 = 15;

#[derive(Debug)]
struct Subscription {
    /// The position of the last update; `None` for tiles.
    seen: Option<Position>,
    /// The label of its updates, while it is placed.
    id: Option<u64>,
    /// The replica that serves a chunk or a player.
    source: Option<(NodeId, ShardId)>,
    /// The number of the push with that replica's first update.
    confirmed_by: Option<u64>,
    proven: Option<Now>,
    /// Whether the embedder has been told to poll.
    is_polled: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Subscriptions {
    by_topic: BTreeMap<Topic, Subscription>,
    by_id: BTreeMap<u64, Topic>,
    /// The last id of a subscription or a stream.
    last_id: u64,
    /// The chunks and players without a replica.
    unplaced: BTreeSet<Topic>,
    /// Those whose replica has sent no update yet, each with the rounds since.
    unconfirmed: BTreeMap<Topic, u32>,
    streams: BTreeMap<NodeId, Stream>,
    selector: Selector,
    /// A cluster without leases proves no bound, and then the lack of one is no reason to move.
    has_had_proof: bool,
    tiles: Tiles,
    /// The streams' windows bound them.
    notices: VecDeque<Notice>,
    /// The shards to look up, by one of their buckets, each with the node to ask.
    lookups: BTreeMap<Bucket, NodeId>,
    rounds: u64,
    next_round: Option<Now>,
    round_deadline: Option<Now>,
    next_retry: Option<Now>,
    /// When the first of the asks is due that the streams have held back.
    next_ask: Option<Now>,
}

impl Subscriptions {
    pub fn subscribe(&mut self, topic: Topic, seen: Option<Position>, cluster: Cluster<'_>) {
        self.unsubscribe(topic);
        self.by_topic.insert(
            topic,
            Subscription { seen, id: None, source: None, confirmed_by: None, proven: None, is_polled: false },
        );
        if self.next_round.is_none() {
            self.next_round = Some(cluster.now.plus(ROUND_INTERVAL));
            self.selector.choose_partner(cluster);
        }

        let Topic::Tiles(block) = topic else { return self.place(topic, cluster) };
        self.tiles.insert(block, cluster.seed);
        if self.tiles.shares().is_empty() {
            self.next_retry = Some(cluster.now);
        } else {
            self.place_block(block);
        }
    }

    pub fn unsubscribe(&mut self, topic: Topic) {
        self.withdraw(topic);
        self.by_topic.remove(&topic);
        self.unplaced.remove(&topic);

        if let Topic::Tiles(block) = topic {
            self.tiles.remove(block);
            if self.tiles.blocks().len() == 0 {
                self.set_shares(BTreeMap::new());
            }
        }
    }

    pub fn poll_notice(&mut self) -> Option<Notice> {
        self.notices.pop_front()
    }

    pub fn poll_lookup(&mut self) -> Option<(Bucket, NodeId)> {
        self.lookups.pop_first()
    }

    pub fn has_stream(&self, node: NodeId) -> bool {
        self.streams.contains_key(&node)
    }

    /// The next ask. `connect` says whether a node is connected, and dials it otherwise.
    pub fn poll_ask(&mut self, now: Now, mut connect: impl FnMut(NodeId) -> bool) -> Option<(NodeId, StreamAsk)> {
        let has_consumed = self.notices.is_empty();
        self.next_ask = None;
        for (node, stream) in &mut self.streams {
            if !stream.has_asked() && !connect(*node) {
                continue;
            }
            if let Some(ask) = stream.poll_ask(now, has_consumed) {
                return Some((*node, ask));
            }
            self.next_ask = self.next_ask.into_iter().chain(stream.next_ask()).min();
        }
        None
    }

    pub fn next_timeout(&self) -> Option<Now> {
        [self.next_round, self.round_deadline, self.next_retry, self.next_ask].into_iter().flatten().min()
    }

    pub fn handle_timeout(&mut self, cluster: Cluster<'_>) {
        let is_due = |at: &mut Now| *at <= cluster.now;
        self.next_ask.take_if(is_due);
        if self.round_deadline.take_if(is_due).is_some() {
            self.report_freshness();
        }
        if self.next_round.take_if(is_due).is_some() {
            self.begin_round(cluster);
        }
        if self.next_retry.take_if(is_due).is_some() {
            self.place_all(cluster);
        }
    }

    fn begin_round(&mut self, cluster: Cluster<'_>) {
        let now = cluster.now;
        // The node ends a stream that asks for nothing.
        self.streams.retain(|node, stream| !stream.is_unused() || self.tiles.shares().contains_key(node));
        self.selector.expire(now);
        if self.by_topic.is_empty() && self.streams.is_empty() {
            return;
        }
        self.rounds += 1;
        (self.next_round, self.round_deadline) = (Some(now.plus(ROUND_INTERVAL)), Some(now.plus(ROUND_TIMEOUT)));

        let silent =
            self.streams.iter_mut().filter_map(|(node, it)| (it.begin_round() > PATIENCE_ROUNDS).then_some(*node));
        for node in silent.collect::<Vec<_>>() {
            self.avoid(now, node);
        }

        if !self.streams.values().any(Stream::is_blocked) {
            self.unconfirmed.values_mut().for_each(|rounds| *rounds += 1);
        }
        let overdue = self.unconfirmed.extract_if(.., |_, rounds| *rounds > PATIENCE_ROUNDS);
        for (topic, _) in overdue.collect::<Vec<_>>() {
            self.fail(topic, cluster);
        }

        if self.rounds.is_multiple_of(REVIEW_ROUNDS) {
            self.review(cluster);
        }
        self.next_retry = Some(now);
    }

    fn report_freshness(&mut self) {
        // Only chunks report their bounds. They sort first, and a gateway has as many players.
        let mut chunks = Vec::new();
        for (topic, subscription) in &mut self.by_topic {
            let Topic::Chunk(chunk) = topic else { break };
            if let Some((node, shard)) = subscription.source
                && let Some(confirmed_by) = subscription.confirmed_by
                && let Some(stream) = self.streams.get(&node)
            {
                subscription.proven = subscription.proven.max(stream.proof(shard, confirmed_by));
            }
            chunks.extend(subscription.seen.zip(subscription.proven).map(|(seen, proven)| (*chunk, seen, proven)));
        }
        let freshness = Freshness { chunks, blocks: self.tiles.freshness() };

        // No window bounds these notices.
        self.notices.retain(|notice| !matches!(notice, Notice::Freshness(_)));
        self.notices.push_back(Notice::Freshness(freshness));
    }
}
