//! A compatibility layer for clients of feature level 1, which predate splits and merges.
//!
//! Such a client learns the shard map only from a welcome, so the node closes its connection once the map has changed. But its watch keeps
//! polling the shards that it began with: with a newer map it ends, or misses the land that has moved. So a connection is closed only when
//! it sends a request that needs the new map, and the node answers a watch's query on behalf of all shards that now hold the land.
//!
//! A query carries one slot, which cannot describe the watch's position in several shards. So the shards answer round-robin: after a delay,
//! one of them sends its whole part of the rectangle, and the client drops the versions that it has already shown. The receipt's slot,
//! which the next query echoes, encodes the next shard. No state outlives a query, and the shards need not be on one node.
//!
//! If such a client's watch reconnects, and its original shard no longer holds any of its land, it ends with status 2.

use crate::clock::micros;
use host::Mono;
use paxos::Slot;
use placement::{ShardId, ShardMap};
use shard::ConnId;
use std::collections::{HashMap, HashSet, VecDeque};
use std::time::Duration;
use wire::{Answer, AnswerBody, Query, Request, RequestBody};
use world::{Bucket, Rect, WorldSeed};

/// How long a rewritten query is delayed.
const POLL_DELAY: Duration = Duration::from_millis(200);
/// The maximum number of rewritten queries in progress. Further ones are dropped, and the client retries after its time-out.
const MAX_QUERIES: usize = 16_384;

/// The outdated connections and the rewritten queries.
#[derive(Debug, Default)]
pub struct LegacyClients {
    /// The connections that were welcomed with an earlier map.
    outdated: HashSet<ConnId>,
    /// Rewritten queries, and when each is due; the earliest first.
    delayed: VecDeque<(Mono, ConnId, Request)>,
    /// For each unanswered rewritten query, the shard that answers the next one.
    cursors: HashMap<(ConnId, u64), Cursor>,
}

/// A position in the round-robin over `count` shards.
#[derive(Clone, Copy, Debug)]
struct Cursor {
    index: u64,
    count: u64,
}

impl Cursor {
    /// Encodes the cursor as a slot. It rounds `applied` down, because the client's session will demand at least that slot.
    fn slot(self, applied: Slot) -> Slot {
        Slot(applied.0.saturating_sub(self.index) / self.count * self.count + self.index)
    }
}

impl LegacyClients {
    /// Records that the map has changed since these connections were welcomed.
    pub fn mark_outdated(&mut self, conns: Vec<ConnId>) {
        self.outdated.extend(conns);
    }

    /// Forgets a closed connection.
    pub fn down(&mut self, conn: ConnId) {
        self.outdated.remove(&conn);
    }

    /// Whether `conn` must connect again, and so learn the map, before it makes these requests.
    pub fn must_reconnect(&self, conn: ConnId, requests: &[Request]) -> bool {
        let needs_map = |body| as_watch(body).is_none() && !matches!(body, &RequestBody::Node | &RequestBody::Shards);
        self.outdated.contains(&conn) && requests.iter().any(|request| needs_map(&request.body))
    }

    /// Rewrites and delays a watch's query about land that was split off or merged; see [`LegacyClients::take_due`]. Returns any other
    /// request unchanged.
    pub fn intercept(
        &mut self,
        now: Mono,
        map: &ShardMap,
        seed: WorldSeed,
        conn: ConnId,
        request: Request,
    ) -> Option<Request> {
        let (Some((asked, rect, seen)), &RequestBody::Read { level, after, .. }) =
            (as_watch(&request.body), &request.body)
        else {
            return Some(request);
        };
        let Some(shards) = successors(map, seed, asked, rect) else { return Some(request) };
        if self.delayed.len().max(self.cursors.len()) < MAX_QUERIES {
            let count = shards.len() as u64;
            let index = seen.0 % count;
            let shard = shards[usize::try_from(index).expect("less than a length")];
            // The session's slot is meaningful only in the shard that the client addressed.
            let after = if shard == asked { after } else { Slot::ZERO };
            let query = Query::Changes { rect, seen: None, wait_ms: 0 };
            let body = RequestBody::Read { shard, query, level, after, past: Vec::new() };
            self.delayed.push_back((now.plus(micros(POLL_DELAY)), conn, Request::new(request.id, body)));
            self.cursors.insert((conn, request.id), Cursor { index: (index + 1) % count, count });
        }
        None
    }

    /// When the first delayed query is due.
    pub fn next_due(&self) -> Option<Mono> {
        self.delayed.front().map(|(due, ..)| *due)
    }

    /// Takes a due query, for the host.
    pub fn take_due(&mut self, now: Mono) -> Option<(ConnId, Request)> {
        self.delayed.pop_front_if(|(due, ..)| *due <= now).map(|(_, conn, request)| (conn, request))
    }

    /// Encodes the next cursor in the answers to rewritten queries.
    pub fn tag_answers(&mut self, conn: ConnId, answers: &mut [Answer]) {
        if self.cursors.is_empty() {
            return;
        }
        for Answer { id, body, .. } in answers {
            if let (Some(next), AnswerBody::Read { receipt, .. }) = (self.cursors.remove(&(conn, *id)), body) {
                receipt.slot = next.slot(receipt.slot);
            }
        }
    }
}

/// The shard, rectangle and last seen slot of a watch's long poll.
fn as_watch(body: &RequestBody) -> Option<(ShardId, Rect, Slot)> {
    match *body {
        RequestBody::Read { shard, query: Query::Changes { rect, seen: Some(seen), wait_ms: 1.. }, .. } => {
            Some((shard, rect, seen))
        }
        _ => None,
    }
}

/// The current owners of the chunks of `rect` that `shard` may ever have held. `None` if `shard` has always held them all.
fn successors(map: &ShardMap, seed: WorldSeed, shard: ShardId, rect: Rect) -> Option<Vec<ShardId>> {
    // A shard keeps its first bucket, and never grows beyond the founding shard that it is a part of.
    let first = shard.begins().or_else(|| Some(map.get(shard)?.first))?;
    let later = &map.shards()[map.shards().partition_point(|info| info.first <= first)..];
    let last = later.iter().take_while(|info| info.shard.begins().is_some()).last().unwrap_or(map.shard_of(first)).last;
    let buckets = rect.chunks().map(|chunk| Bucket::of_chunk(seed, chunk));
    let mut shards: Vec<ShardId> =
        buckets.filter(|bucket| (first..=last).contains(bucket)).map(|bucket| map.shard_of(bucket).shard).collect();
    shards.sort_unstable();
    shards.dedup();
    // After a merge, the client may still send a slot of the shard that has ended.
    let was_merged = map.ended().within(first..=last).next().is_some();
    (!shards.is_empty() && (shards != [shard] || was_merged)).then_some(shards)
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::NodeId;
    use wire::{Level, Receipt, Reply};
    use world::FieldId;

    const CONN: ConnId = ConnId(1);
    const SEED: WorldSeed = WorldSeed(7);

    fn watch(shard: ShardId, seen: Slot) -> Request {
        let rect = Rect::new(FieldId::new(0, 0).unwrap(), 256, 256).unwrap();
        let query = Query::Changes { rect, seen: Some(seen), wait_ms: 1_000 };
        Request::new(5, RequestBody::Read { shard, query, level: Level::Eventual, after: seen, past: Vec::new() })
    }

    /// The shards that answer four queries of a watch of `shard`, if they are rewritten.
    fn answering(map: &ShardMap, shard: ShardId) -> Option<Vec<ShardId>> {
        let (mut legacy, mut seen, mut shards) = (LegacyClients::default(), Slot(12), Vec::new());
        for applied in [100, 7, 7, 31].map(Slot) {
            if legacy.intercept(Mono(0), map, SEED, CONN, watch(shard, seen)).is_some() {
                return None;
            }
            assert_eq!(
                (legacy.take_due(Mono(micros(POLL_DELAY).0 - 1)), legacy.next_due()),
                (None, Some(Mono(micros(POLL_DELAY).0)))
            );
            let (_, Request { id, body, .. }) = legacy.take_due(Mono(micros(POLL_DELAY).0))?;
            let (shard, _, level) = body.read()?;
            let receipt = Receipt { shard, node: NodeId(1), slot: applied, level, bound_ms: None };
            let mut answers = [Answer::new(id, AnswerBody::Read { reply: Reply::Player(None), receipt })];
            legacy.tag_answers(CONN, &mut answers);
            let AnswerBody::Read { receipt, .. } = answers[0].body else { return None };
            assert!(receipt.slot <= applied && legacy.cursors.is_empty());
            seen = receipt.slot;
            shards.push(shard);
        }
        Some(shards)
    }

    #[test]
    fn the_shards_that_hold_a_watched_shards_land_answer_in_turn() {
        let (mut map, parent) = (ShardMap::initial(1, &[NodeId(1)], 1).unwrap(), ShardId(1));
        assert_eq!(answering(&map, parent), None);
        let child = map.next_at(map.middle(parent).unwrap());
        map.learn(child);
        assert_eq!(answering(&map, parent), Some(vec![parent, child, parent, child]));
        assert_eq!(answering(&map, child), None);
        map.end(child);
        assert_eq!(answering(&map, parent), Some(vec![parent; 4]));
        assert_eq!(answering(&map, child), Some(vec![parent; 4]));
    }

    #[test]
    fn an_outdated_connection_stays_as_long_as_it_needs_no_map() {
        let mut legacy = LegacyClients::default();
        let harmless = [watch(ShardId(1), Slot(1)), Request::new(6, RequestBody::Node)];
        let query = Query::Field(FieldId::new(0, 0).unwrap());
        let body =
            RequestBody::Read { shard: ShardId(1), query, level: Level::Eventual, after: Slot::ZERO, past: Vec::new() };
        let read = [Request::new(7, body)];
        assert!(!legacy.must_reconnect(CONN, &read));
        legacy.mark_outdated(vec![CONN]);
        assert!(!legacy.must_reconnect(CONN, &harmless) && legacy.must_reconnect(CONN, &read));
    }
}
