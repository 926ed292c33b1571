//! Tests the hub without a cluster: the tests supply the results of its reads.

mod screen;

use super::scene::Source;
use super::*;
use crate::fetcher::Query;
use client::{ChunkUpdate, Freshness, Notice, Now, TilesUpdate};
use paxos::NodeId;
use wire::{CheerCounts, Receipt};
use world::{Census, ChunkId, FieldId, FieldView, Terrain, Zoom};

const NODE: NodeId = NodeId(1);
const SHARD: ShardId = ShardId(4);
const MEMORY_LIMIT: usize = 8 << 20;

struct Harness {
    state: HubState,
    fetched: mpsc::Receiver<Fetched>,
    mailboxes: Vec<Arc<Mailbox>>,
}

/// A decoded frame: whether it is a snapshot, its slot, and its number of fields.
type Frame = (bool, u64, usize);

impl Harness {
    /// A hub with this many viewers.
    fn with(viewers: u64) -> Self {
        let (fetched_tx, fetched) = mpsc::channel(MAX_QUEUED_FETCHES);
        let fetcher = Fetcher {
            link: PendingClient(watch::channel(None).1),
            slow_link: PendingClient(watch::channel(None).1),
            fetched: fetched_tx,
        };
        let state = HubState::new(
            NODE.to_string(),
            fetcher,
            StreamClock::new(Instant::now()),
            SceneShares::new(MEMORY_LIMIT, 0, Arc::default()),
            ViewMeters::noop(),
        );
        let mut hub = Self { state, fetched, mailboxes: Vec::new() };
        for id in 0..viewers {
            let mailbox = Arc::<Mailbox>::default();
            hub.state.on_message(HubMessage::Join {
                id: ViewerId(id),
                caller: CallerId::at([10, 0, 0, 1].into()),
                mailbox: mailbox.clone(),
                follows: Follows { cheers: id == 0, ..Follows::default() },
            });
            hub.mailboxes.push(mailbox);
        }
        hub
    }

    fn look(&mut self, viewer: u64, columns: std::ops::Range<u32>) -> Result<(), ViewError> {
        let blocks = columns.map(|column| (block(column), None)).collect();
        self.state.look(ViewerId(viewer), view(Consistency::Session, blocks))
    }

    /// The next request that the hub has made; it stays unanswered.
    async fn query(&mut self) -> SceneKey {
        loop {
            if let Fetched::Snapshot(query, _) | Fetched::Delta(_, query, _) | Fetched::Counted(query, _) =
                self.fetched.recv().await.unwrap()
            {
                return query.key;
            }
        }
    }

    async fn queries(&mut self) -> usize {
        let asked = self.state.scenes.values().map(|scene| scene.in_flight as usize).sum();
        for _ in 0..asked {
            self.query().await;
        }
        asked
    }

    fn answer(&mut self, slot: u64, fields: &[FieldView]) {
        self.answered(self.query_for(key(0)), receipt(slot), fields);
    }

    fn answered(&mut self, query: Query, receipt: Receipt, fields: &[FieldView]) {
        self.state.on_fetched(Fetched::Snapshot(query, Ok((receipt, fields.to_vec()))));
    }

    /// No node can answer the request.
    fn failed(&mut self, key: SceneKey) {
        self.state.on_fetched(Fetched::Snapshot(self.query_for(key), Err(client::Error::Closed)));
    }

    /// The request as the hub would make it now.
    fn query_for(&self, key: SceneKey) -> Query {
        Query { key, loss_epoch: self.state.loss_epoch, sent: Instant::now() }
    }

    fn scene(&self, key: SceneKey) -> &Scene {
        &self.state.scenes[&key]
    }

    fn change(&mut self, slot: u64, fields: Vec<FieldView>) {
        self.change_in(SHARD, slot, fields);
    }

    fn change_in(&mut self, shard: ShardId, slot: u64, fields: Vec<FieldView>) {
        let Cache::Land(land) = &self.scene(key(0)).cache else { panic!() };
        let (since, receipt) = (land.position().unwrap(), Receipt { shard, ..receipt(slot) });
        self.push(ChunkUpdate { since, receipt, ..update(0, 0, fields) });
    }

    fn push(&mut self, update: ChunkUpdate) {
        self.state.on_notice(Notice::Chunk(update));
        self.state.flush();
    }

    /// Every viewer has been shown the first chunk as of slot 10.
    async fn watching(viewers: u64) -> Self {
        let mut hub = Self::with(viewers);
        (0..viewers).for_each(|viewer| hub.look(viewer, 0..1).unwrap());
        hub.queries().await;
        hub.answer(10, &fields(5, 1));
        for viewer in 0..viewers {
            assert_eq!(hub.taken(viewer).await, [(true, 10, 5)]);
        }
        hub
    }

    async fn taken(&mut self, viewer: u64) -> Vec<Frame> {
        let mailbox = &self.mailboxes[usize::try_from(viewer).unwrap()];
        let taken = tokio::time::timeout(Duration::ZERO, mailbox.take()).await;
        let Ok(Some(post)) = taken else { return Vec::new() };
        if post.behind {
            self.state.on_message(HubMessage::Drained(ViewerId(viewer)));
        }
        let frames = post.frames.iter().map(|frame| {
            type Raw = (u8, u32, u32, bool, (u32, String, u64, String, Option<u64>), Vec<String>, Vec<Vec<Ignored>>);
            let raw: Raw = rmp_serde::from_slice(frame).unwrap();
            (raw.3, raw.4.2, raw.6.len())
        });
        frames.collect()
    }
}

/// A part of a frame that does not matter here.
type Ignored = serde::de::IgnoredAny;

fn view(consistency: Consistency, blocks: Vec<(Block, Option<Have>)>) -> View {
    View { consistency, blocks, screen: None }
}

fn block(column: u32) -> Block {
    Block::new(Zoom::FIELDS, column, 0).unwrap()
}

fn chunk() -> ChunkId {
    block(0).as_chunk().unwrap()
}

fn update(since: u64, slot: u64, fields: Vec<FieldView>) -> ChunkUpdate {
    ChunkUpdate {
        documents: Vec::new(),
        chunk: chunk(),
        since: (SHARD, Slot(since)),
        fields: fields.into_iter().collect(),
        cheers: CheerCounts::NONE,
        receipt: receipt(slot),
    }
}

fn key(column: u32) -> SceneKey {
    SceneKey { block: block(column), level: None }
}

fn receipt(slot: u64) -> Receipt {
    Receipt { shard: SHARD, node: NODE, slot: Slot(slot), level: Level::Eventual, bound_ms: Some(1) }
}

/// The first fields of the first chunk.
fn fields(count: u32, version: u32) -> Vec<FieldView> {
    let field = |nth: u32| FieldView {
        field: FieldId::new(nth % 64, nth / 64).unwrap(),
        terrain: Terrain::Snow,
        owner: Some("scrat".parse().unwrap()),
        character: None,
        crop: None,
        structures: Vec::new(),
        price: None,
        version,
    };
    (0..count).map(field).collect()
}

#[tokio::test]
async fn a_block_is_read_once_and_its_changes_reach_all_viewers() {
    let mut hub = Harness::with(3);
    for viewer in 0..3 {
        hub.look(viewer, 0..1).unwrap();
    }
    assert_eq!(hub.queries().await, 1);
    hub.answer(10, &fields(5, 1));
    hub.change(11, fields(2, 2));
    for viewer in 0..3 {
        assert_eq!(hub.taken(viewer).await, [(true, 10, 5), (false, 11, 2)]);
    }
    hub.look(2, 7..8).unwrap();
    hub.change(12, fields(1, 3));
    assert_eq!(hub.taken(1).await, [(false, 12, 1)]);
    assert_eq!(hub.taken(2).await, [], "it sees something else now");
}

#[tokio::test]
async fn a_chunk_is_subscribed_once_from_the_slot_of_its_read() {
    let mut hub = Harness::watching(2).await;
    hub.state.read(key(0));
    hub.answer(12, &fields(5, 2));
    assert_eq!(hub.state.stream_changes, [StreamChange::Subscribe(Topic::Chunk(chunk()), Some((SHARD, Slot(10))))]);
}

#[tokio::test]
async fn a_slow_viewer_gets_one_delta_or_else_a_snapshot() {
    let mut hub = Harness::with(2);
    hub.look(0, 0..1).unwrap();
    hub.look(1, 0..1).unwrap();
    hub.queries().await;
    hub.answer(10, &fields(4_096, 1));
    assert_eq!(hub.taken(1).await, [(true, 10, 4_096)]);
    // The other viewer has taken nothing: what is sent to it is bounded.
    for slot in 11..=210 {
        hub.change(slot, fields(1_000, 2));
        assert_eq!(hub.taken(1).await, [(false, slot, 1_000)]);
    }
    let first = hub.taken(0).await;
    assert!(first[0] == (true, 10, 4_096) && first.len() < 12, "{first:?}");
    // More has changed since than is remembered: the chunk is read again, and shown as a whole.
    assert_eq!(hub.queries().await, 1);
    hub.answer(210, &fields(4_096, 2));
    assert_eq!(hub.taken(0).await, [(true, 210, 4_096)]);
    // If the changes that it has missed are still remembered, it is told of each field once.
    for slot in 211..=214 {
        hub.change(slot, fields(4_000, 3));
    }
    for slot in 215..=217 {
        hub.change(slot, fields(20, 4));
    }
    assert_eq!(hub.taken(0).await, [(false, 211, 4_000), (false, 212, 4_000), (false, 213, 4_000)]);
    assert_eq!(hub.taken(0).await, [(false, 217, 4_000)]);
}

#[tokio::test]
async fn notices_of_an_earlier_subscription_that_would_leave_a_gap_are_ignored() {
    let mut hub = Harness::watching(1).await;
    let vouch = |hub: &mut Harness, slot| {
        let chunks = vec![(chunk(), (SHARD, Slot(slot)), Now(3_600_000_000))];
        hub.state.on_notice(Notice::Freshness(Freshness { chunks, blocks: Vec::new() }));
        hub.scene(key(0)).bound_ms(Instant::now()) == Some(0)
    };

    hub.push(update(11, 12, fields(1, 3)));
    assert_eq!((hub.taken(0).await, vouch(&mut hub, 12)), (vec![], false));
    assert_eq!(hub.state.stream_changes[1], hub.state.stream_changes[0], "it subscribes again");
    hub.push(update(10, 12, fields(2, 3)));
    assert_eq!((hub.taken(0).await, vouch(&mut hub, 12)), (vec![(false, 12, 2)], true));
}

#[tokio::test]
async fn a_viewer_whose_session_is_ahead_waits_for_a_bounded_time() {
    // The leader of the land answers, or does not.
    for (leads, shown_then) in [(true, (true, 12, 5)), (false, (true, 10, 5))] {
        let mut hub = Harness::with(1);
        hub.state.on_message(HubMessage::Seen(ViewerId(0), SHARD, Slot(12)));
        hub.look(0, 0..1).unwrap();
        hub.queries().await;
        hub.answer(10, &fields(5, 1));
        assert_eq!(hub.taken(0).await, [], "this node is behind");
        let mut ticks = 0;
        let shown = loop {
            // The chunk is read again and again, and each answer of this node is still too old.
            hub.state.ticks += 1;
            ticks += 1;
            for key in std::mem::take(&mut hub.state.retry) {
                hub.state.escalate(key);
                hub.state.read(key);
            }
            if hub.queries().await > 0 {
                match hub.scene(key(0)).read_from_leader {
                    true if leads => {
                        let leaders = Receipt { node: NodeId(2), level: Level::Strong, ..receipt(12) };
                        hub.answered(hub.query_for(key(0)), leaders, &fields(5, 1));
                    }
                    true => hub.failed(key(0)),
                    false => hub.answer(10, &fields(5, 1)),
                }
            }
            match hub.taken(0).await {
                shown if !shown.is_empty() => break shown,
                _ => assert!(ticks < 2 * CATCH_UP_TICKS, "it waits for ever"),
            }
        };
        assert_eq!((shown, ticks), (vec![shown_then], CATCH_UP_TICKS + u64::from(!leads)));
        let scene = hub.scene(key(0));
        assert_eq!((scene.waiting_since, scene.read_from_leader), (None, false));
    }
}

#[tokio::test]
async fn only_followers_get_cheers_and_only_the_counts_that_have_grown() {
    let mut hub = Harness::watching(2).await;
    for (counts, expected) in [([2, 1], vec![(0, 2), (1, 1)]), ([1, 3], vec![(1, 3)])] {
        let cheers = fields(2, 1).iter().map(|view| view.field).zip(counts).collect();
        hub.push(ChunkUpdate { cheers, ..update(10, 10, Vec::new()) });

        assert_eq!(hub.mailboxes[0].take().await.unwrap().frames, [crate::frames::cheers(chunk(), expected)]);
        assert_eq!(hub.taken(1).await, []);
    }
}

#[tokio::test]
async fn a_chunk_on_older_nodes_is_polled_until_its_subscription_has_an_update() {
    let mut hub = Harness::watching(1).await;
    hub.state.on_notice(Notice::Unsupported(Topic::Chunk(chunk())));
    hub.state.on_fetched(Fetched::Polled(key(0), receipt(13), fields(1, 3)));
    hub.state.flush();
    assert_eq!(hub.taken(0).await, [(false, 13, 1)]);

    hub.push(update(10, 12, fields(1, 2)));
    hub.push(update(12, 14, fields(2, 3)));
    assert_eq!((hub.taken(0).await, hub.scene(key(0)).poller.is_none()), (vec![(false, 14, 2)], true));
}

#[tokio::test]
async fn land_whose_shard_was_merged_into_one_with_lower_slots_goes_on_being_shown() {
    let mut hub = Harness::with(2);
    let whole = ShardId(3);
    let have = Have(0, 0, SHARD.0, 100_000);
    hub.look(0, 0..1).unwrap();
    hub.queries().await;
    hub.answer(100_000, &fields(5, 1));
    hub.taken(0).await;
    // This read was asked for before the merge.
    hub.state.read(key(0));
    let before = hub.query_for(key(0));
    hub.change_in(whole, 501, fields(5, 2));
    assert_eq!(hub.queries().await, 1);
    hub.answered(before, receipt(100_000), &fields(5, 1));
    hub.change_in(whole, 502, fields(1, 3));
    assert_eq!(hub.taken(0).await, [(true, 501, 5), (false, 502, 1)]);
    // So does a viewer that comes with what it was shown elsewhere before the merge.
    hub.state.look(ViewerId(1), view(Consistency::Session, vec![(block(0), Some(have))])).unwrap();
    assert_eq!(hub.taken(1).await, [(true, 501, 5), (false, 502, 1)]);
}

#[tokio::test]
async fn a_polled_chunk_is_read_again_when_it_moves_to_another_shard() {
    let mut hub = Harness::with(1);
    hub.look(0, 0..1).unwrap();
    hub.queries().await;
    let remote = |shard, slot| Receipt { shard: ShardId(shard), node: NodeId(2), ..receipt(slot) };
    hub.answered(hub.query_for(key(0)), remote(9, 100_000), &fields(5, 1));
    hub.state.on_notice(Notice::Unsupported(Topic::Chunk(chunk())));
    assert_eq!(hub.taken(0).await, [(true, 100_000, 5)]);
    hub.state.on_fetched(Fetched::Polled(key(0), remote(8, 501), fields(5, 2)));
    hub.state.flush();
    assert_eq!((hub.taken(0).await, hub.queries().await), (vec![], 1));
    hub.answered(hub.query_for(key(0)), remote(8, 501), &fields(5, 2));
    hub.state.on_notice(Notice::Unsupported(Topic::Chunk(chunk())));
    hub.state.on_fetched(Fetched::Polled(key(0), remote(8, 502), fields(1, 3)));
    hub.state.flush();
    assert_eq!(hub.taken(0).await, [(true, 501, 5), (false, 502, 1)]);
}

#[tokio::test]
async fn an_idle_scene_is_not_polled_and_is_read_again_when_a_viewer_returns() {
    let mut hub = Harness::with(1);
    let strong = SceneKey { block: block(0), level: Some(Level::Strong) };
    let look = |blocks: Vec<u32>| blocks.into_iter().map(|column| (block(column), None)).collect::<Vec<_>>();
    let consistency = Consistency::At(Level::Strong);
    hub.state.look(ViewerId(0), view(consistency, look(vec![0]))).unwrap();
    hub.queries().await;
    hub.answered(hub.query_for(strong), receipt(10), &fields(5, 1));
    assert!(hub.scene(strong).poller.is_some());
    assert_eq!(hub.taken(0).await, [(true, 10, 5)]);
    hub.state.look(ViewerId(0), view(consistency, look(vec![1]))).unwrap();
    assert!(hub.scene(strong).poller.is_none());
    hub.queries().await;
    // A late answer does not start following the scene again.
    hub.state.scenes.get_mut(&strong).unwrap().in_flight += 1;
    hub.answered(hub.query_for(strong), receipt(11), &fields(5, 1));
    assert!(hub.scene(strong).poller.is_none());
    hub.state.look(ViewerId(0), view(consistency, look(vec![0, 1]))).unwrap();
    assert_eq!(hub.query().await, strong);
    hub.answered(hub.query_for(strong), receipt(12), &fields(5, 2));
    assert!(hub.scene(strong).poller.is_some());
    assert_eq!(hub.taken(0).await, [(true, 12, 5)]);
}

#[tokio::test]
async fn a_viewer_with_a_full_mailbox_gets_no_freshness_report() {
    let mut hub = Harness::with(1);
    hub.look(0, 0..2).unwrap();
    hub.queries().await;
    let remote = |bound_ms| Receipt { shard: ShardId(9), node: NodeId(2), bound_ms, ..receipt(10) };
    for (column, bound_ms) in [(0, Some(40)), (1, Some(9_000))] {
        let query = hub.query_for(key(column));
        hub.answered(query, remote(bound_ms), &[]);
    }
    let bound = |hub: &Harness| {
        let receipts = hub.state.freshness(ViewerId(0), &hub.state.scenes_of(&hub.state.viewers[&ViewerId(0)]));
        assert_eq!(receipts.len(), 1);
        receipts[0].4.unwrap()
    };
    assert!((9_000..60_000).contains(&bound(&hub)), "of two blocks of one shard, the older counts");
    hub.state.viewers.get_mut(&ViewerId(0)).unwrap().full = true;
    assert!(hub.state.viewers.values().all(|viewer| viewer.full));
}

#[tokio::test]
async fn a_block_without_an_answer_is_of_unknown_age_and_one_with_an_answer_is_not() {
    let mut hub = Harness::with(1);
    hub.look(0, 0..2).unwrap();
    hub.queries().await;
    hub.answer(10, &fields(5, 1));
    let bounds = |hub: &Harness| {
        let receipts = hub.state.freshness(ViewerId(0), &hub.state.scenes_of(&hub.state.viewers[&ViewerId(0)]));
        receipts.into_iter().map(|receipt| (receipt.0, receipt.4.is_some())).collect::<Vec<_>>()
    };
    assert_eq!(bounds(&hub), [(SHARD.0, true)], "the other was asked for just now");
    hub.state.ticks += FRESHNESS_TICKS;
    assert_eq!(bounds(&hub), [(SHARD.0, true), (crate::rows::ALL_SHARDS, false)]);
    hub.look(0, 0..1).unwrap();
    assert_eq!(bounds(&hub), [(SHARD.0, true)]);
}

#[tokio::test]
async fn a_viewer_above_its_rate_limit_keeps_its_old_view() {
    let mut hub = Harness::with(1);
    hub.look(0, 0..1).unwrap();
    hub.queries().await;
    hub.answer(10, &fields(5, 1));
    hub.taken(0).await;
    let mut column = 100;
    let wait = loop {
        let mut look = (column..column + 100).collect::<Vec<_>>();
        look.push(0);
        let blocks = look.into_iter().map(|column| (block(column), None)).collect();
        match hub.state.look(ViewerId(0), view(Consistency::Session, blocks)) {
            Ok(()) => column += 100,
            Err(ViewError::TooFast { retry_after_ms }) => break retry_after_ms,
            Err(other) => panic!("{other}"),
        }
    };
    assert!((900..=1_200).contains(&column) && (1..=300).contains(&wait), "{column} {wait}");
    hub.change(11, fields(1, 2));
    assert_eq!(hub.taken(0).await, [(false, 11, 1)]);
}

#[tokio::test]
async fn only_idle_scenes_are_evicted_for_new_ones() {
    let mut hub = Harness::with(3);
    hub.state.shares.max_scenes = 20;
    hub.look(0, 0..10).unwrap();
    hub.look(1, 10..20).unwrap();
    assert_eq!(hub.look(2, 100..101), Err(ViewError::TooMuch), "all of it is seen");
    hub.look(1, 10..12).unwrap();
    assert_eq!(hub.look(2, 100..101), Err(ViewError::TooMuch), "they have been asked for, and no answer came");
    assert_eq!(hub.queries().await, 20);
    for column in 0..20 {
        hub.failed(key(column));
        hub.state.scenes.get_mut(&key(column)).unwrap().source = Source::Stream;
    }
    hub.look(2, 100..104).unwrap();
    let kept: Vec<bool> = (0..20).map(|column| hub.state.scenes.contains_key(&key(column))).collect();
    assert_eq!((&kept[..12], hub.state.scenes.len()), (&[true; 12][..], 20), "{kept:?}");
    let away = hub.state.stream_changes.iter().filter(|change| matches!(change, StreamChange::Unsubscribe(_))).count();
    assert_eq!(away, 4, "evicted scenes are unsubscribed");
}

#[tokio::test]
async fn an_idle_scene_expires() {
    let mut hub = Harness::with(1);
    hub.look(0, 0..2).unwrap();
    assert_eq!(hub.queries().await, 2);
    for column in 0..2 {
        hub.failed(key(column));
    }
    hub.look(0, 0..1).unwrap();
    hub.state.ticks += IDLE_SCENE_TICKS - 1;
    hub.state.maintain();
    assert_eq!(hub.state.scenes.len(), 2, "it has not expired yet");
    hub.state.ticks += 1;
    hub.state.maintain();
    assert_eq!(hub.state.scenes.len(), 1);
}

#[tokio::test]
async fn a_zoomed_out_block_stays_subscribed_longer_than_a_chunk() {
    let mut hub = Harness::with(1);
    let tiles = Block::new(1.try_into().unwrap(), 0, 0).unwrap();
    hub.state.look(ViewerId(0), view(Consistency::Session, vec![(tiles, None)])).unwrap();
    hub.look(0, 0..0).unwrap();

    for (ticks, scenes) in [(IDLE_SCENE_TICKS, 1), (IDLE_TILES_TICKS, 0)] {
        hub.state.ticks = ticks;
        hub.state.maintain();
        assert_eq!(hub.state.scenes.len(), scenes);
    }
}

#[tokio::test]
async fn a_gateway_with_more_sockets_has_room_for_more_blocks() {
    let mut hub = Harness::with(600);
    hub.state.shares = SceneShares::new(MEMORY_LIMIT, 100_000, Arc::default());
    for viewer in 0..600 {
        let blocks = (0..128).map(|bx| (Block::new(1.try_into().unwrap(), bx, viewer).unwrap(), None));
        hub.state.look(ViewerId(viewer.into()), view(Consistency::Session, blocks.collect())).unwrap();
    }
    assert_eq!(hub.state.scenes.len(), 76_800);
}

#[tokio::test]
async fn the_total_history_is_bounded() {
    let mut hub = Harness::with(1);
    let limit = FIELD_HISTORY_PER_SCENE * hub.state.shares.max_scenes;
    let busy = u32::try_from(limit / 4_096 + 10).unwrap();
    hub.look(0, 0..busy).unwrap();
    for column in 0..busy {
        let Some(Scene { cache: Cache::Land(land), .. }) = hub.state.scenes.get_mut(&key(column)) else { panic!() };
        land.changed(receipt(10), fields(4_096, 1));
    }
    let of = |scene: &Scene| if let Cache::Land(land) = &scene.cache { land.history_len() } else { 0 };
    let history_len = |hub: &Harness| hub.state.scenes.values().map(of).sum::<usize>();
    assert!(history_len(&hub) > limit);
    hub.state.maintain();
    assert!(history_len(&hub) <= limit);
}

#[tokio::test]
async fn tiles_are_subscribed_once_and_counted_only_on_older_nodes() {
    let mut hub = Harness::with(2);
    let block = Block::new(Zoom::CHUNKS, 0, 0).unwrap();
    for viewer in 0..2 {
        hub.state.look(ViewerId(viewer), view(Consistency::Session, vec![(block, None)])).unwrap();
    }
    let cells = vec![(0, Census([1; 8]))];
    hub.state.on_notice(Notice::Tiles(TilesUpdate { block, is_whole: true, cells: cells.clone(), proven: None }));
    (0..MAINTENANCE_TICKS).for_each(|_| hub.state.tick());

    assert_eq!(hub.mailboxes[1].take().await.unwrap().frames, [crate::frames::tiles(block, true, None, cells)]);
    assert_eq!(hub.state.stream_changes, [StreamChange::Subscribe(Topic::Tiles(block), None)]);
    assert_eq!(hub.queries().await, 0);
    hub.state.on_notice(Notice::Unsupported(Topic::Tiles(block)));
    assert_eq!(hub.queries().await, 1);
}

#[test]
fn the_worst_bound_is_the_largest_and_an_unknown_one_is_worse() {
    assert_eq!(worst([Some(3), Some(9), Some(1)]), Some(9));
    assert_eq!(worst([Some(3), None]), None);
    assert_eq!(worst([]), Some(0));
}

#[tokio::test]
async fn a_player_gets_blocks_from_the_address_that_watches_them_all() {
    let mut hub = Harness::with(4);
    hub.state.shares.max_scenes = 300;
    for viewer in 0..3 {
        hub.look(viewer.into(), viewer * 100..(viewer + 1) * 100).unwrap();
    }
    (0..300).for_each(|column| hub.answered(hub.query_for(key(column)), receipt(1), &[]));
    assert!(hub.look(3, 500..510).is_err());

    let caller = CallerId::Player("sid".parse().unwrap());
    hub.state.on_message(HubMessage::Join {
        id: ViewerId(9),
        caller,
        mailbox: Arc::default(),
        follows: Follows::default(),
    });
    hub.look(9, 500..510).unwrap();
    assert_eq!(hub.mailboxes.iter().map(|it| it.is_displaced()).collect::<Vec<_>>(), [true, false, false, false]);
    assert!(hub.look(3, 600..601).is_err(), "the freed room is for others");
}

#[tokio::test]
async fn cached_documents_stay_within_their_budget() {
    let mut hub = Harness::watching(1).await;
    let value = world::Json::parse(&format!("\"{}\"", "x".repeat(1_000))).unwrap();
    let sign =
        |view: &FieldView| world::Document::new(Some(view.field), "sign".parse().unwrap(), 1, Some(value.clone()));

    for (count, is_over) in [(500, false), (1_500, true)] {
        hub.push(ChunkUpdate { documents: fields(count, 1).iter().map(sign).collect(), ..update(10, 10, Vec::new()) });
        hub.state.maintain();
        assert_eq!((hub.mailboxes[0].is_displaced(), hub.state.scenes.is_empty()), (is_over, is_over));
    }
}
