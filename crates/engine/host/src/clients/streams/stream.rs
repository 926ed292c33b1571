//! One client's stream: its subscriptions, its flow control and its heartbeats.

use super::Sources;
use super::overview::Overview;
use super::subscription::{Change, Subscription};
use crate::clock::{Micros, Mono};
use crate::replicas::Replicas;
use paxos::Slot;
use placement::ShardId;
use primitives::Bucket;
use std::collections::{BTreeMap, BTreeSet};
use wire::stream::{Heartbeat, LAGGING_MS, Push, StreamAsk, Subscribe, Topic, Update, WINDOW};

/// The least time between two pushes of changes, so that a busy stream batches them and a quiet one delays nothing.
const PUSH_INTERVAL: Micros = Micros::from_ms(20);
/// A push ends with the update that exceeds this weight.
const PUSH_WEIGHT: usize = 4_096;
/// A client asks for a heartbeat every second. Its stream ends after this long without an ask.
const TIMEOUT: Micros = Micros::from_secs(10);
const MAX_SUBSCRIPTIONS: usize = 1 << 20;

#[derive(Debug, Default)]
pub(super) struct Stream {
    id: u64,
    /// The numbers of the last ask and of the last push.
    asks: u64,
    pushes: u64,
    /// The weight that was pushed, and how much of it the client has consumed.
    pushed: u64,
    consumed: u64,
    heard: Mono,
    next_push: Mono,
    subscriptions: BTreeMap<Topic, Subscription>,
    /// The topics by [`Subscription::shard`].
    by_shard: BTreeMap<Option<ShardId>, BTreeSet<Topic>>,
    /// The dirty topics that can be read. They are served round-robin from `cursor`.
    due: BTreeSet<Topic>,
    cursor: Option<Topic>,
    /// The number of subscriptions that are [behind](Subscription::is_behind).
    behind: usize,
    share: BTreeMap<ShardId, Bucket>,
    is_share_valid: bool,
    /// See [`Push::moved`].
    moved: Vec<ShardId>,
    heartbeat: Option<u64>,
}

/// The topics for which a push has no state.
#[derive(Debug, Default)]
pub(super) struct Leftovers {
    /// They wait for the next step of this shard.
    pub parked: Vec<(ShardId, Topic)>,
    /// Their subscriptions must be ended.
    pub moved: Vec<Topic>,
}

impl Stream {
    pub fn new(id: u64) -> Self {
        Self { id, ..Self::default() }
    }

    pub fn id(&self) -> u64 {
        self.id
    }

    pub fn topics(&self) -> impl Iterator<Item = Topic> {
        self.subscriptions.keys().copied()
    }

    /// The shards with subscriptions to chunks, each with their number.
    pub fn watched_chunks(&self) -> impl Iterator<Item = (ShardId, usize)> {
        let chunks = |topics: &BTreeSet<Topic>| topics.iter().take_while(|it| matches!(it, Topic::Chunk(_))).count();
        self.by_shard.iter().filter_map(move |(shard, topics)| Some(((*shard)?, chunks(topics)))).filter(|it| it.1 > 0)
    }

    pub fn has_expired(&self, now: Mono) -> bool {
        now.since(self.heard) >= TIMEOUT
    }

    /// Takes everything of an ask but its topics. Returns `false` if the stream must end.
    pub fn accept(&mut self, now: Mono, ask: &StreamAsk, replicas: &Replicas) -> bool {
        if ask.seq != self.asks + 1 || self.subscriptions.len() > MAX_SUBSCRIPTIONS {
            return false;
        }

        (self.asks, self.heard, self.next_push) = (ask.seq, now, now);
        self.consumed = ask.consumed.min(self.pushed);
        self.heartbeat = ask.heartbeat.or(self.heartbeat);

        if let Some(share) = &ask.share {
            self.share = share.iter().copied().collect();
            self.moved = self.share.keys().copied().filter(|shard| self.has_moved(*shard, replicas)).collect();
            self.is_share_valid = self.moved.is_empty();
        }
        true
    }

    fn has_moved(&self, shard: ShardId, replicas: &Replicas) -> bool {
        let Some(&last) = self.share.get(&shard) else { return false };
        replicas.get(shard).is_none_or(|it| it.state().game().is_none() || !it.holds(last) || it.buckets().1 != last)
    }

    /// Adds a topic that has no subscription.
    pub fn subscribe(&mut self, topic: Topic, subscribe: Subscribe) {
        let subscription = Subscription::new(subscribe);
        self.by_shard.entry(subscription.shard()).or_default().insert(topic);
        self.subscriptions.insert(topic, subscription);
        self.due.insert(topic);
    }

    pub fn unsubscribe(&mut self, topic: Topic) -> Option<Subscription> {
        let subscription = self.subscriptions.remove(&topic)?;
        self.behind -= usize::from(subscription.is_behind());
        self.due.remove(&topic);
        super::remove_from(&mut self.by_shard, &subscription.shard(), &topic);
        Some(subscription)
    }

    /// `shard` has changed `topic` after slot `before`.
    pub fn mark(&mut self, topic: Topic, (shard, before): (ShardId, Slot), change: Change) {
        let Some(subscription) = self.subscriptions.get_mut(&topic) else { return };
        // During a split or a merge, two replicas here may have the topic.
        let is_source = subscription.shard().map_or_else(|| self.share.contains_key(&shard), |own| own == shard);
        if is_source && subscription.mark(change, before) {
            self.behind += 1;
            self.due.insert(topic);
        }
    }

    /// The changes of `shard` after slot `before` are unknown, and it may be gone.
    pub fn invalidate(&mut self, (shard, before): (ShardId, Slot), replicas: &Replicas) {
        if self.is_share_valid && self.has_moved(shard, replicas) {
            (self.is_share_valid, self.moved) = (false, vec![shard]);
        }

        let topics = [Some(shard), None].into_iter().filter_map(|key| self.by_shard.get(&key)).flatten();
        for topic in topics.copied().collect::<Vec<_>>() {
            self.mark(topic, (shard, before), Change::Unknown);
        }
    }

    /// The state of every player in `shard` has changed after slot `before`.
    pub fn mark_players(&mut self, shard: ShardId, before: Slot) {
        let players = self.by_shard.get(&Some(shard)).into_iter().flatten().filter(|it| matches!(it, Topic::Player(_)));
        for topic in players.copied().collect::<Vec<_>>() {
            self.mark(topic, (shard, before), Change::State);
        }
    }

    /// Tries a parked topic again in this turn, before its chunk can be evicted.
    pub fn wake(&mut self, topic: Topic) {
        if self.subscriptions.get(&topic).is_some_and(Subscription::is_dirty) {
            self.due.insert(topic);
            self.next_push = Mono(0);
        }
    }

    /// When the next push is due, if there is something to push and the client has room for it.
    pub fn next_push(&self) -> Option<Mono> {
        let has_work = !self.due.is_empty() || !self.moved.is_empty() || self.heartbeat.is_some() && self.behind == 0;
        (has_work && self.pushed - self.consumed < WINDOW).then_some(self.next_push)
    }

    pub fn push(&mut self, now: Mono, sources: &mut Sources<'_>, overview: &Overview) -> (Option<Push>, Leftovers) {
        let (mut updates, mut weight, mut leftovers) = (Vec::new(), 0, Leftovers::default());
        while weight < PUSH_WEIGHT
            && let Some(topic) = self.pop_due()
            && let Some(subscription) = self.subscriptions.get_mut(&topic)
        {
            let was_behind = subscription.is_behind();
            let update = if let Topic::Tiles(block) = topic {
                let count = overview.complete(block).filter(|_| self.is_share_valid);
                count.map(|count| subscription.take_tiles(count, |shard| self.share.contains_key(&shard)))
            } else {
                subscription.take_state(topic, sources)
            };

            match &update {
                None => leftovers.parked.extend(subscription.shard().map(|shard| (shard, topic))),
                Some(Update::Moved) => leftovers.moved.push(topic),
                Some(_) => self.behind -= usize::from(was_behind),
            }
            weight += update.as_ref().map_or(1, Update::weight);
            updates.extend(update.map(|update| (subscription.id(), update)));
        }

        let heartbeat = self.heartbeat.take_if(|_| self.behind == 0).map(|asked| self.heartbeat(asked, sources));
        if updates.is_empty() && self.moved.is_empty() && heartbeat.is_none() {
            return (None, leftovers);
        }

        self.pushes += 1;
        let push =
            Push { stream: self.id, seq: self.pushes, updates, moved: std::mem::take(&mut self.moved), heartbeat };
        self.pushed += push.weight();
        self.next_push = if self.due.is_empty() { now.plus(PUSH_INTERVAL) } else { now };
        (Some(push), leftovers)
    }

    fn pop_due(&mut self) -> Option<Topic> {
        let after = self.cursor.and_then(|cursor| self.due.range(cursor..).find(|topic| **topic != cursor));
        let topic = *after.or_else(|| self.due.first())?;
        self.cursor = Some(topic);
        self.due.take(&topic)
    }

    fn heartbeat(&self, asked: u64, sources: &Sources<'_>) -> Heartbeat {
        let mut heartbeat = Heartbeat { asked, ..Heartbeat::default() };
        let unshared = self.by_shard.keys().flatten().filter(|shard| !self.share.contains_key(shard));
        for &shard in self.share.keys().chain(unshared) {
            match sources.receipt(shard).and_then(|receipt| receipt.bound_ms) {
                Some(bound) if bound <= LAGGING_MS => heartbeat.bound_ms = heartbeat.bound_ms.max(bound),
                bound => heartbeat.lagging.push((shard, bound)),
            }
        }

        heartbeat.lagging.sort_unstable();
        heartbeat
    }
}
