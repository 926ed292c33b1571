//! The hub without a cluster: its requests go nowhere, and the tests make up the answers.

use super::*;
use crate::live::fetcher::Question;
use crate::live::tap::TapRequest;
use wire::News;
use wire::news::Changes;
use world::{FieldId, FieldView, Terrain, Zoom};

const NODE: NodeId = NodeId(1);
const SHARD: ShardId = ShardId(4);

struct Stage {
    state: HubState,
    heard: mpsc::Receiver<Heard>,
    sights: mpsc::Receiver<TapRequest>,
    boxes: Vec<Arc<Mailbox>>,
}

/// What a viewer was told of one chunk: whether it was the whole chunk or only changes, up to which slot, and how many fields.
type Frame = (bool, u64, usize);

impl Stage {
    /// A hub with this many viewers, on a node with a replica of the only shard.
    async fn with(viewers: u64) -> Self {
        let (heard_in, heard) = mpsc::channel(HEARD);
        let (sights_in, sights) = mpsc::channel(ASKS);
        let sources = Sources { link: Link::nowhere(), sights: sights_in, heard: heard_in };
        let mut state = HubState::new(NODE, sources, Meters::noop());
        state.local.insert(SHARD, receipt(0));
        let mut stage = Self { state, heard, sights, boxes: Vec::new() };
        for id in 0..viewers {
            let mailbox = Arc::<Mailbox>::default();
            stage.state.asked(Ask::Join(ViewerId(id), mailbox.clone())).await;
            stage.boxes.push(mailbox);
        }
        stage
    }

    async fn look(&mut self, viewer: u64, columns: std::ops::Range<u32>) -> Result<(), LookError> {
        let blocks = columns.map(|column| (block(column), None)).collect();
        self.state.look(ViewerId(viewer), Sure::Session, blocks).await
    }

    /// The next request that the hub has made; it stays unanswered.
    async fn question(&mut self) -> Key {
        loop {
            tokio::select! {
                biased;
                Some(sight) = self.sights.recv() => if let TapRequest::Subscribe { done, .. } = sight {
                    let _ = done.send(());
                },
                Some(heard) = self.heard.recv() => {
                    let (Heard::Whole(question, _) | Heard::Since(_, question, _) | Heard::Counted(question, _)) = heard
                    else {
                        panic!("{heard:?}")
                    };
                    return question.key;
                }
            }
        }
    }

    /// How many requests the hub has made.
    async fn questions(&mut self) -> usize {
        let asked = self.state.scenes.values().map(|scene| scene.asked as usize).sum();
        for _ in 0..asked {
            self.question().await;
        }
        asked
    }

    fn answer(&mut self, slot: u64, fields: &[FieldView]) {
        self.answered(self.asked(key(0)), receipt(slot), fields);
    }

    fn answered(&mut self, question: Question, receipt: Receipt, fields: &[FieldView]) {
        self.state.heard(Heard::Whole(question, Ok((receipt, fields.to_vec()))));
    }

    /// No node can answer the request.
    fn failed(&mut self, key: Key) {
        self.state.heard(Heard::Whole(self.asked(key), Err(client::Error::Closed)));
    }

    /// The request as the hub would make it now.
    fn asked(&self, key: Key) -> Question {
        Question { key, losses: self.state.losses }
    }

    fn scene(&self, key: Key) -> &Scene {
        &self.state.scenes[&key]
    }

    fn change(&mut self, slot: u64, fields: Vec<FieldView>) {
        self.change_in(SHARD, slot, fields);
    }

    fn change_in(&mut self, shard: ShardId, slot: u64, fields: Vec<FieldView>) {
        let changes = Changes { fields, shifts: Vec::new() };
        let news = News { shard, slot: Slot(slot), changes: Some(changes) };
        self.state.told(Told { at: Instant::now(), news: Some(vec![news]) });
        self.state.flush();
    }

    /// Empties a viewer's mailbox and returns the frames.
    async fn taken(&mut self, viewer: u64) -> Vec<Frame> {
        let mailbox = &self.boxes[usize::try_from(viewer).unwrap()];
        let taken = tokio::time::timeout(Duration::ZERO, mailbox.take()).await;
        let Ok(Some(post)) = taken else { return Vec::new() };
        if post.behind {
            self.state.asked(Ask::Drained(ViewerId(viewer))).await;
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

fn block(column: u32) -> Block {
    Block::new(Zoom::FIELDS, column, 0).unwrap()
}

fn key(column: u32) -> Key {
    Key { block: block(column), at: None }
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
async fn a_block_is_read_once_however_many_see_it_and_then_all_hear_what_changes() {
    let mut stage = Stage::with(3).await;
    for viewer in 0..3 {
        stage.look(viewer, 0..1).await.unwrap();
    }
    assert_eq!(stage.questions().await, 1);
    stage.answer(10, &fields(5, 1));
    stage.change(11, fields(2, 2));
    for viewer in 0..3 {
        assert_eq!(stage.taken(viewer).await, [(true, 10, 5), (false, 11, 2)]);
    }
    stage.look(2, 7..8).await.unwrap();
    stage.change(12, fields(1, 3));
    assert_eq!(stage.taken(1).await, [(false, 12, 1)]);
    assert_eq!(stage.taken(2).await, [], "it sees something else now");
}

#[tokio::test]
async fn changes_during_a_read_are_told_after_it() {
    let mut stage = Stage::with(1).await;
    stage.look(0, 0..1).await.unwrap();
    assert_eq!(stage.questions().await, 1);
    stage.change(11, fields(1, 2));
    assert_eq!(stage.taken(0).await, [], "nobody knows yet what was before");
    stage.answer(10, &fields(5, 1));
    assert_eq!(stage.taken(0).await, [(true, 10, 5), (false, 11, 1)]);
}

#[tokio::test]
async fn a_viewer_that_falls_behind_is_told_of_each_field_once_or_shown_everything_if_that_is_too_much() {
    let mut stage = Stage::with(2).await;
    stage.look(0, 0..1).await.unwrap();
    stage.look(1, 0..1).await.unwrap();
    stage.questions().await;
    stage.answer(10, &fields(4_096, 1));
    assert_eq!(stage.taken(1).await, [(true, 10, 4_096)]);
    // The other viewer has taken nothing: what is sent to it is bounded.
    for slot in 11..=210 {
        stage.change(slot, fields(1_000, 2));
        assert_eq!(stage.taken(1).await, [(false, slot, 1_000)]);
    }
    let first = stage.taken(0).await;
    assert!(first[0] == (true, 10, 4_096) && first.len() < 12, "{first:?}");
    // More has changed since than is remembered: the chunk is read again, and shown as a whole.
    assert_eq!(stage.questions().await, 1);
    stage.answer(210, &fields(4_096, 2));
    assert_eq!(stage.taken(0).await, [(true, 210, 4_096)]);
    // If the changes that it has missed are still remembered, it is told of each field once.
    for slot in 211..=214 {
        stage.change(slot, fields(4_000, 3));
    }
    for slot in 215..=217 {
        stage.change(slot, fields(20, 4));
    }
    assert_eq!(stage.taken(0).await, [(false, 211, 4_000), (false, 212, 4_000), (false, 213, 4_000)]);
    assert_eq!(stage.taken(0).await, [(false, 217, 4_000)]);
}

#[tokio::test]
async fn news_that_were_lost_are_made_good_by_reading_again() {
    let mut stage = Stage::with(1).await;
    stage.look(0, 0..1).await.unwrap();
    stage.questions().await;
    stage.answer(10, &fields(5, 1));
    stage.taken(0).await;
    stage.state.told(Told { at: Instant::now(), news: None });
    stage.state.flush();
    assert_eq!((stage.taken(0).await, stage.questions().await), (vec![], 1));
    stage.answer(15, &fields(6, 2));
    assert_eq!(stage.taken(0).await, [(true, 15, 6)]);
}

#[tokio::test]
async fn a_viewer_that_has_seen_more_elsewhere_waits_for_it_but_not_for_ever() {
    // The leader of the land answers, or does not.
    for (leads, shown_then) in [(true, (true, 12, 5)), (false, (true, 10, 5))] {
        let mut stage = Stage::with(1).await;
        stage.state.asked(Ask::Seen(ViewerId(0), SHARD, Slot(12))).await;
        stage.look(0, 0..1).await.unwrap();
        stage.questions().await;
        stage.answer(10, &fields(5, 1));
        assert_eq!(stage.taken(0).await, [], "this node is behind");
        let mut ticks = 0;
        let shown = loop {
            // The chunk is read again and again, and each answer of this node is still too old.
            stage.state.ticks += 1;
            ticks += 1;
            for key in std::mem::take(&mut stage.state.stalled) {
                stage.state.give_in(key);
                stage.state.read(key);
            }
            if stage.questions().await > 0 {
                match stage.scene(key(0)).ahead {
                    true if leads => {
                        let leaders = Receipt { node: NodeId(2), level: Level::Strong, ..receipt(12) };
                        stage.answered(stage.asked(key(0)), leaders, &fields(5, 1));
                    }
                    true => stage.failed(key(0)),
                    false => stage.answer(10, &fields(5, 1)),
                }
            }
            match stage.taken(0).await {
                shown if !shown.is_empty() => break shown,
                _ => assert!(ticks < 2 * PATIENCE_TICKS, "it waits for ever"),
            }
        };
        assert_eq!((shown, ticks), (vec![shown_then], PATIENCE_TICKS + u64::from(!leads)));
        let scene = stage.scene(key(0));
        assert_eq!((scene.waits, scene.ahead, scene.follower.is_some()), (None, false, leads));
    }
}

#[tokio::test]
async fn an_answer_that_may_miss_what_was_lost_is_asked_for_again() {
    let mut stage = Stage::with(1).await;
    stage.look(0, 0..1).await.unwrap();
    assert_eq!(stage.questions().await, 1);
    let before = stage.asked(key(0));
    // The change at slot 101 is lost before an answer arrives that knows only slot 100.
    stage.state.told(Told { at: Instant::now(), news: None });
    stage.answered(before, receipt(100), &fields(5, 1));
    assert_eq!((stage.taken(0).await, stage.questions().await), (vec![], 1));
    stage.answer(101, &fields(5, 2));
    assert_eq!(stage.taken(0).await, [(true, 101, 5)]);
    // The same goes for changes since the viewer saw the chunk elsewhere.
    stage.look(0, 0..0).await.unwrap();
    stage.state.scenes.get_mut(&key(0)).unwrap().forget_cached();
    let have = Have(0, 0, SHARD.0, 99);
    stage.state.look(ViewerId(0), Sure::Session, vec![(block(0), Some(have))]).await.unwrap();
    assert_eq!(stage.questions().await, 1);
    let before = stage.asked(key(0));
    stage.state.told(Told { at: Instant::now(), news: None });
    stage.state.heard(Heard::Since(ViewerId(0), before, Ok((receipt(101), Vec::new()))));
    assert_eq!((stage.taken(0).await, stage.questions().await), (vec![], 1));
}

#[tokio::test]
async fn land_whose_replica_leaves_the_node_is_read_again_and_followed() {
    let mut stage = Stage::with(1).await;
    stage.look(0, 0..1).await.unwrap();
    stage.questions().await;
    stage.answer(10, &fields(5, 1));
    stage.taken(0).await;
    assert!(stage.scene(key(0)).follower.is_none(), "its own replica tells");
    stage.state.replicas(vec![receipt(10)]);
    stage.state.flush();
    assert_eq!(stage.questions().await, 0);
    stage.state.replicas(Vec::new());
    stage.state.flush();
    assert_eq!(stage.questions().await, 1);
    stage.answered(stage.asked(key(0)), Receipt { node: NodeId(2), ..receipt(12) }, &fields(6, 2));
    assert!(stage.scene(key(0)).follower.is_some());
    stage.state.flush();
    assert_eq!(stage.taken(0).await, [(true, 12, 6)]);
    let moved = Heard::Followed(key(0), Receipt { node: NodeId(2), ..receipt(13) }, fields(1, 3));
    stage.state.heard(moved);
    stage.state.flush();
    assert_eq!(stage.taken(0).await, [(false, 13, 1)]);
}

#[tokio::test]
async fn land_whose_shard_was_merged_into_one_with_lower_slots_goes_on_being_shown() {
    let mut stage = Stage::with(2).await;
    let whole = ShardId(3);
    stage.state.local.insert(whole, Receipt { shard: whole, ..receipt(0) });
    let have = Have(0, 0, SHARD.0, 100_000);
    stage.look(0, 0..1).await.unwrap();
    stage.questions().await;
    stage.answer(100_000, &fields(5, 1));
    stage.taken(0).await;
    // This read was asked for before the merge.
    stage.state.read(key(0));
    let before = stage.asked(key(0));
    stage.change_in(whole, 501, fields(1, 2));
    assert_eq!(stage.questions().await, 1);
    stage.answered(before, receipt(100_000), &fields(5, 1));
    assert_eq!((stage.taken(0).await, stage.questions().await), (vec![], 1), "it may be older than the change");
    stage.answered(stage.asked(key(0)), Receipt { shard: whole, ..receipt(501) }, &fields(5, 2));
    stage.change_in(whole, 502, fields(1, 3));
    assert_eq!(stage.taken(0).await, [(true, 501, 5), (false, 502, 1)]);
    // So does a viewer that comes with what it was shown elsewhere before the merge.
    stage.state.look(ViewerId(1), Sure::Session, vec![(block(0), Some(have))]).await.unwrap();
    assert_eq!(stage.taken(1).await, [(true, 501, 5), (false, 502, 1)]);
}

#[tokio::test]
async fn land_that_is_followed_elsewhere_is_read_anew_when_it_moves_to_another_shard() {
    let mut stage = Stage::with(1).await;
    stage.look(0, 0..1).await.unwrap();
    stage.questions().await;
    let remote = |shard, slot| Receipt { shard: ShardId(shard), node: NodeId(2), ..receipt(slot) };
    stage.answered(stage.asked(key(0)), remote(9, 100_000), &fields(5, 1));
    assert_eq!(stage.taken(0).await, [(true, 100_000, 5)]);
    stage.state.heard(Heard::Followed(key(0), remote(8, 501), fields(5, 2)));
    stage.state.flush();
    assert_eq!((stage.taken(0).await, stage.questions().await), (vec![], 1));
    stage.answered(stage.asked(key(0)), remote(8, 501), &fields(5, 2));
    stage.state.heard(Heard::Followed(key(0), remote(8, 502), fields(1, 3)));
    stage.state.flush();
    assert_eq!(stage.taken(0).await, [(true, 501, 5), (false, 502, 1)]);
}

#[tokio::test]
async fn a_scene_that_nobody_sees_is_not_followed_and_is_read_again_when_a_viewer_returns() {
    let mut stage = Stage::with(1).await;
    let strong = Key { block: block(0), at: Some(Level::Strong) };
    let look = |blocks: Vec<u32>| blocks.into_iter().map(|column| (block(column), None)).collect::<Vec<_>>();
    let sure = Sure::At(Level::Strong);
    stage.state.look(ViewerId(0), sure, look(vec![0])).await.unwrap();
    stage.questions().await;
    stage.answered(stage.asked(strong), receipt(10), &fields(5, 1));
    assert!(stage.scene(strong).follower.is_some());
    assert_eq!(stage.taken(0).await, [(true, 10, 5)]);
    stage.state.look(ViewerId(0), sure, look(vec![1])).await.unwrap();
    assert!(stage.scene(strong).follower.is_none());
    stage.questions().await;
    // A late answer does not start following the scene again.
    stage.state.scenes.get_mut(&strong).unwrap().asked += 1;
    stage.answered(stage.asked(strong), receipt(11), &fields(5, 1));
    assert!(stage.scene(strong).follower.is_none());
    stage.state.look(ViewerId(0), sure, look(vec![0, 1])).await.unwrap();
    assert_eq!(stage.question().await, strong);
    stage.answered(stage.asked(strong), receipt(12), &fields(5, 2));
    assert!(stage.scene(strong).follower.is_some());
    assert_eq!(stage.taken(0).await, [(true, 12, 5)]);
}

#[tokio::test]
async fn a_viewer_that_is_behind_is_not_told_that_its_view_is_fresh() {
    let mut stage = Stage::with(1).await;
    stage.look(0, 0..2).await.unwrap();
    stage.questions().await;
    let remote = |bound_ms| Receipt { shard: ShardId(9), node: NodeId(2), bound_ms, ..receipt(10) };
    for (column, bound_ms) in [(0, Some(40)), (1, Some(9_000))] {
        let question = stage.asked(key(column));
        stage.answered(question, remote(bound_ms), &[]);
    }
    let bound = |stage: &Stage| {
        let receipts = stage.state.freshness(ViewerId(0), &stage.state.viewers[&ViewerId(0)]);
        assert_eq!(receipts.len(), 1);
        receipts[0].4.unwrap()
    };
    assert!((9_000..60_000).contains(&bound(&stage)), "of two blocks of one shard, the older counts");
    stage.state.viewers.get_mut(&ViewerId(0)).unwrap().full = true;
    assert!(stage.state.up_to_date().next().is_none());
}

#[tokio::test]
async fn a_block_without_an_answer_is_of_unknown_age_and_one_with_an_answer_is_not() {
    let mut stage = Stage::with(1).await;
    stage.look(0, 0..2).await.unwrap();
    stage.questions().await;
    stage.answer(10, &fields(5, 1));
    let bounds = |stage: &Stage| {
        let receipts = stage.state.freshness(ViewerId(0), &stage.state.viewers[&ViewerId(0)]);
        receipts.into_iter().map(|receipt| (receipt.0, receipt.4)).collect::<Vec<_>>()
    };
    assert_eq!(bounds(&stage), [(SHARD.0, Some(1))], "the other was asked for just now");
    stage.state.ticks += FRESH_TICKS;
    assert_eq!(bounds(&stage), [(SHARD.0, Some(1)), (crate::protocol::messages::ALL_SHARDS, None)]);
    stage.look(0, 0..1).await.unwrap();
    assert_eq!(bounds(&stage), [(SHARD.0, Some(1))]);
}

#[tokio::test]
async fn a_viewer_that_turns_to_new_land_too_fast_is_told_when_to_retry_and_keeps_its_old_view() {
    let mut stage = Stage::with(1).await;
    stage.look(0, 0..1).await.unwrap();
    stage.questions().await;
    stage.answer(10, &fields(5, 1));
    stage.taken(0).await;
    let mut column = 100;
    let wait = loop {
        let mut look = (column..column + 100).collect::<Vec<_>>();
        look.push(0);
        let blocks = look.into_iter().map(|column| (block(column), None)).collect();
        match stage.state.look(ViewerId(0), Sure::Session, blocks).await {
            Ok(()) => column += 100,
            Err(LookError::TooFast { retry_after_ms }) => break retry_after_ms,
            Err(other) => panic!("{other}"),
        }
    };
    assert!((900..=1_200).contains(&column) && (1..=300).contains(&wait), "{column} {wait}");
    stage.change(11, fields(1, 2));
    assert_eq!(stage.taken(0).await, [(false, 11, 1)]);
}

#[tokio::test]
async fn scenes_that_nobody_sees_give_way_to_new_ones_and_scenes_in_view_do_not() {
    let mut stage = Stage::with(3).await;
    stage.state.room = 20;
    stage.look(0, 0..10).await.unwrap();
    stage.look(1, 10..20).await.unwrap();
    assert_eq!(stage.look(2, 100..101).await, Err(LookError::TooMuch), "all of it is seen");
    stage.look(1, 10..12).await.unwrap();
    assert_eq!(stage.look(2, 100..101).await, Err(LookError::TooMuch), "they have been asked for, and no answer came");
    assert_eq!(stage.questions().await, 20);
    for column in 0..20 {
        stage.failed(key(column));
    }
    stage.look(2, 100..104).await.unwrap();
    let kept: Vec<bool> = (0..20).map(|column| stage.state.scenes.contains_key(&key(column))).collect();
    assert_eq!((&kept[..12], stage.state.scenes.len()), (&[true; 12][..], 20), "{kept:?}");
    let mut away = 0;
    while let Ok(sight) = stage.sights.try_recv() {
        away += usize::from(matches!(sight, TapRequest::Unsubscribe(_)));
    }
    assert_eq!(away, 4, "the node is told that nobody looks there");
}

#[tokio::test]
async fn a_scene_that_nobody_has_seen_for_a_while_is_forgotten() {
    let mut stage = Stage::with(1).await;
    stage.look(0, 0..2).await.unwrap();
    assert_eq!(stage.questions().await, 2);
    for column in 0..2 {
        stage.failed(key(column));
    }
    stage.look(0, 0..1).await.unwrap();
    stage.state.ticks += KEPT_TICKS - 1;
    stage.state.forget().await;
    assert_eq!(stage.state.scenes.len(), 2, "whoever turns back finds it");
    stage.state.ticks += 1;
    stage.state.forget().await;
    assert_eq!(stage.state.scenes.len(), 1);
}

#[tokio::test]
async fn the_changes_remembered_of_all_scenes_together_are_bounded() {
    let mut stage = Stage::with(1).await;
    let busy = u32::try_from(REMEMBERED / 4_096 + 10).unwrap();
    stage.look(0, 0..busy).await.unwrap();
    for column in 0..busy {
        let Some(Scene { what: What::Land(land), .. }) = stage.state.scenes.get_mut(&key(column)) else { panic!() };
        land.changed(receipt(10), fields(4_096, 1));
    }
    let of = |scene: &Scene| if let What::Land(land) = &scene.what { land.remembered() } else { 0 };
    let remembered = |stage: &Stage| stage.state.scenes.values().map(of).sum::<usize>();
    assert!(remembered(&stage) > REMEMBERED);
    stage.state.forget().await;
    assert!(remembered(&stage) <= REMEMBERED);
}

#[tokio::test]
async fn a_count_that_lacks_forgotten_changes_is_made_again_but_not_for_ever() {
    let mut stage = Stage::with(1).await;
    let far = Key { block: Block::new(Zoom::try_from(1).unwrap(), 0, 0).unwrap(), at: None };
    stage.state.look(ViewerId(0), Sure::Session, vec![(far.block, None)]).await.unwrap();
    assert_eq!(stage.question().await, far);
    let banner = Some(world::Banner::of(&"scrat".parse().unwrap()));
    let come = (FieldId::new(0, 0).unwrap(), world::Shift { from: None, to: banner });
    let changes = Changes { fields: Vec::new(), shifts: vec![come; 10] };
    let news = News { shard: SHARD, slot: Slot(20), changes: Some(changes) };
    stage.state.told(Told { at: Instant::now(), news: Some(vec![news]) });
    let Some(Scene { what: What::Tiles(tiles), .. }) = stage.state.scenes.get_mut(&far) else { panic!() };
    tiles.forget_half();
    let count = |stage: &mut Stage, slot| {
        let read = client::CensusRead { cells: Vec::new(), receipts: vec![receipt(slot)] };
        let question = stage.asked(far);
        stage.state.scenes.get_mut(&far).unwrap().asked = 1;
        stage.state.heard(Heard::Counted(question, Ok(read)));
    };
    let known = |stage: &Stage| matches!(&stage.scene(far).what, What::Tiles(tiles) if tiles.is_known());
    for _ in 0..TRIES {
        count(&mut stage, 19);
        assert!(!known(&stage) && stage.state.stalled.remove(&far), "it is counted again after a pause");
    }
    count(&mut stage, 19);
    assert!(known(&stage) && stage.scene(far).recount, "it is better than nothing, and soon replaced");
    count(&mut stage, 20);
    assert!(!stage.scene(far).recount);
}

#[test]
fn the_worst_bound_is_the_largest_and_an_unknown_one_is_worse() {
    assert_eq!(worst([Some(3), Some(9), Some(1)]), Some(9));
    assert_eq!(worst([Some(3), None]), None);
    assert_eq!(worst([]), Some(0));
}
