//! The hub: one task that tracks what each viewer sees, and fans changes out to the viewers.
//!
//! A *scene* is a block at a read level, with its cache and its viewers. A chunk is read once, and then subscribed from the
//! slot of that read. Each viewer has a cursor in each of its blocks.

mod delivery;
mod freshness;
mod ingest;
mod maintenance;
mod scene;
mod scene_shares;
mod screen;
#[cfg(test)]
mod tests;

pub use scene_shares::SceneShares;
pub use screen::Screen;

use super::document_cache::DocumentCursor;
use super::fetcher::{Fetched, Fetcher};
use super::ids::{LossEpoch, SceneKey, ViewerId};
use super::mailbox::Mailbox;
use crate::meters::ViewMeters;
use crate::rows::Have;
use bytes::Bytes;
use client::{LandStream, Now, PendingClient, StreamClock};
use foldhash::HashMap;
use freshness::{DueReports, Reporting};
use futures_util::FutureExt;
use paxos::Slot;
use placement::ShardId;
use scene::{Cache, Scene};
use screen::{Changes, Holds};
use shares::{CallerId, RateLimit};
use std::collections::{BTreeMap, BTreeSet};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Waker;
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{MissedTickBehavior, interval, sleep_until};
use wire::Level;
use wire::stream::{Position, Topic};
use world::{Block, ChunkId};

const MAX_QUEUED_MESSAGES: usize = 4_096;
const MAX_BATCH: usize = 64;
const MAX_NOTICES: usize = 1_024;
/// Beyond this, the fetch tasks wait.
const MAX_QUEUED_FETCHES: usize = 1_024;
/// A flush that wakes this many viewers is followed by a window. The nodes have combined the changes once already, so a second wait pays
/// only if it saves many writes.
const VIEWERS_WORTH_A_WINDOW: usize = 64;
const WINDOW: Duration = Duration::from_millis(pacing::FAN_OUT_WINDOW_MS);
const TICK: Duration = Duration::from_millis(250);
const FRESHNESS_TICKS: u64 = 4;
/// Ticks between two passes over all scenes.
const MAINTENANCE_TICKS: u64 = 4;
/// How long a scene without viewers is kept, in case one scrolls back.
const IDLE_SCENE_TICKS: u64 = 40;
/// The same for a zoomed-out block. It changes rarely, and subscribing again makes a node count for each of its chunks.
const IDLE_TILES_TICKS: u64 = 240;
/// The caches' budgets, for each scene that the hub may have.
const ENCODED_BYTES_PER_SCENE: usize = 1_024;
const FIELD_HISTORY_PER_SCENE: usize = 4;
/// The rate limit for changing a view. Each new block costs one, and each view costs one plus a sixteenth of its blocks.
const NEW_BLOCKS_PER_S: u32 = 512;
/// How long a viewer whose session is ahead waits for this node to catch up.
const CATCH_UP_TICKS: u64 = 12;
const MAX_SESSION_SHARDS: usize = 4_096;
/// How often, and how long, a request over HTTP looks for the counts of a block that nobody has watched.
const TILES_INTERVAL: Duration = Duration::from_millis(20);
const TILES_TIMEOUT: Duration = Duration::from_secs(5);

/// How fresh a view must be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consistency {
    /// At least what the viewer has seen and written.
    Session,
    /// Whatever the nearest replica has.
    Eventual,
    /// Every update is read at this level.
    At(Level),
}

impl Consistency {
    fn level(self) -> Option<Level> {
        if let Self::At(level) = self { Some(level) } else { None }
    }
}

/// What a viewer wants to see.
#[derive(Debug)]
pub struct View {
    /// How fresh it must be.
    pub consistency: Consistency,
    /// The blocks, each with what the viewer holds of it.
    pub blocks: Vec<(Block, Option<Have>)>,
    /// If set, changes of other fields are held back.
    pub screen: Option<Screen>,
}

/// Why a view is refused. The viewer keeps the view that it had.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ViewError {
    /// All viewers together would see more blocks than a node allows.
    #[error("this node already shows as many blocks as it may: use another node, or try again later")]
    TooMuch,
    /// The viewer has exceeded its rate limit.
    #[error("this viewer asks for new land faster than a node allows ({NEW_BLOCKS_PER_S} blocks a second)")]
    TooFast {
        /// When it may try again, in milliseconds.
        retry_after_ms: u64,
    },
}

/// What a viewer gets beside the land.
#[derive(Clone, Copy, Debug, Default)]
pub struct Follows {
    /// The fields' cheers.
    pub cheers: bool,
    /// The fields' public documents.
    pub documents: bool,
    /// Whether it does without periodic reports on freshness.
    pub is_quiet: bool,
}

enum HubMessage {
    Join { id: ViewerId, caller: CallerId, mailbox: Arc<Mailbox>, follows: Follows },
    Tiles(Block, oneshot::Sender<Result<Option<Bytes>, ViewError>>),
    Look { viewer: ViewerId, view: View, done: oneshot::Sender<Result<(), ViewError>> },
    Seen(ViewerId, ShardId, Slot),
    Drained(ViewerId),
    ReportFreshness(ViewerId, oneshot::Sender<()>),
    Leave(ViewerId),
    Ping(oneshot::Sender<()>),
}

/// A handle to the hub. Clones share the hub.
#[derive(Clone, Debug)]
pub struct Hub(mpsc::Sender<HubMessage>);

impl Hub {
    /// Starts the hub of the gateway `name`; it ends when its last handle is dropped.
    pub fn spawn(
        name: String,
        link: PendingClient,
        slow_link: PendingClient,
        recoveries: watch::Receiver<u32>,
        shares: SceneShares,
        meters: ViewMeters,
    ) -> Self {
        let (sender, messages) = mpsc::channel(MAX_QUEUED_MESSAGES);
        let (fetched_tx, fetched) = mpsc::channel(MAX_QUEUED_FETCHES);
        // Boxed, so that tokio does not instantiate it several times, which saves build time.
        let work: Pin<Box<dyn Future<Output = ()> + Send>> = Box::pin(async move {
            let Some(stream) = link.client().await.map(|client| client.land_stream()) else { return };
            let fetcher = Fetcher { link, slow_link, fetched: fetched_tx };
            let state = HubState::new(name, fetcher, stream.clock(), shares, meters);
            state.run(stream, messages, fetched, recoveries).await;
        });
        tokio::spawn(work);
        Self(sender)
    }

    /// Adds a viewer, which sees nothing yet.
    pub async fn join(&self, id: ViewerId, caller: CallerId, mailbox: Arc<Mailbox>, follows: Follows) {
        self.send(HubMessage::Join { id, caller, mailbox, follows }).await;
    }

    /// The counts of a zoomed-out block, as JSON; `None` if they do not arrive in time.
    pub async fn tiles(&self, block: Block) -> Result<Option<Bytes>, ViewError> {
        let began = Instant::now();
        loop {
            let (done, tiles) = oneshot::channel();
            self.send(HubMessage::Tiles(block, done)).await;
            match tiles.await {
                Ok(Ok(None)) if began.elapsed() < TILES_TIMEOUT => {
                    tokio::time::sleep(TILES_INTERVAL.max(began.elapsed() / 4)).await;
                }
                result => return result.unwrap_or(Ok(None)),
            }
        }
    }

    /// Sets the viewer's blocks: it sees these from now on, and no others. Blocks that it holds from before are brought up to date.
    pub async fn look(&self, viewer: ViewerId, view: View) -> Result<(), ViewError> {
        let (done, looks) = oneshot::channel();
        self.send(HubMessage::Look { viewer, view, done }).await;
        // A hub that has ended shows nothing, and the closed mailbox says so.
        looks.await.unwrap_or(Ok(()))
    }

    /// The viewer has seen `shard` up to `slot` elsewhere.
    pub async fn seen(&self, viewer: ViewerId, shard: ShardId, slot: Slot) {
        self.send(HubMessage::Seen(viewer, shard, slot)).await;
    }

    /// Sends the viewer its staleness bounds. Unless changes are being combined, they are in its mailbox when this returns.
    pub async fn report_freshness(&self, viewer: ViewerId) {
        let (done, reported) = oneshot::channel();
        self.send(HubMessage::ReportFreshness(viewer, done)).await;
        let _ = reported.await;
    }

    /// Reports that a viewer who was behind has emptied its mailbox.
    pub async fn drained(&self, viewer: ViewerId) {
        self.send(HubMessage::Drained(viewer)).await;
    }

    /// Removes a viewer.
    pub async fn leave(&self, viewer: ViewerId) {
        self.send(HubMessage::Leave(viewer)).await;
    }

    /// Waits until the hub has handled all earlier messages.
    pub async fn ping(&self) {
        let (done, pong) = oneshot::channel();
        self.send(HubMessage::Ping(done)).await;
        let _ = pong.await;
    }

    async fn send(&self, message: HubMessage) {
        // If the hub has ended, the mailbox is closed, which ends the viewer's session.
        let _ = self.0.send(message).await;
    }
}

/// How far a viewer has received a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cursor {
    /// A position in a chunk.
    Land(Position),
    /// A version of a zoomed-out block.
    Tiles(u64),
}

/// How far a viewer has received everything in a block.
#[derive(Clone, Copy, Debug, Default)]
struct Cursors {
    block: Option<Cursor>,
    /// A version of the block's cheers.
    cheers: u64,
    documents: DocumentCursor,
}

struct Viewer {
    caller: CallerId,
    mailbox: Arc<Mailbox>,
    looks: RateLimit,
    consistency: Consistency,
    /// The blocks in view.
    view: BTreeMap<Block, Cursors>,
    follows: Follows,
    screen: Option<Screen>,
    /// The tick at which its mailbox last began to hold frames.
    held_since: Option<u64>,
    /// Whether its mailbox is full; the blocks in `behind` have more for it.
    full: bool,
    behind: BTreeSet<Block>,
    reporting: Reporting,
    /// The slots that it has seen through commands, reads or other gateways.
    session_slots: BTreeMap<ShardId, Slot>,
}

impl Viewer {
    fn key(&self, block: Block) -> SceneKey {
        SceneKey { block, level: self.consistency.level() }
    }

    fn sees(&self, key: SceneKey) -> bool {
        self.view.contains_key(&key.block) && self.key(key.block) == key
    }

    /// Adds a slot to the session. The client controls the input, so the number of shards is bounded.
    fn has_seen(&mut self, shard: ShardId, slot: Slot) {
        if self.session_slots.len() < MAX_SESSION_SHARDS || self.session_slots.contains_key(&shard) {
            let seen = self.session_slots.entry(shard).or_default();
            *seen = slot.max(*seen);
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StreamChange {
    Subscribe(Topic, Option<Position>),
    Unsubscribe(Topic),
}

struct HubState {
    name: String,
    fetcher: Fetcher,
    meters: ViewMeters,
    shares: SceneShares,
    viewers: HashMap<ViewerId, Viewer>,
    scenes: HashMap<SceneKey, Scene>,
    /// What the event loop has yet to pass to the stream.
    stream_changes: Vec<StreamChange>,
    clock: StreamClock,
    /// The tick of the stream's last report on freshness.
    last_round: Option<u64>,
    /// The part of that report which the scenes have yet to get.
    proofs: Vec<(ChunkId, Position, Now)>,
    reports: DueReports,
    /// The sessions that have new frames.
    wakers: Vec<Waker>,
    /// Scenes with changes that are not delivered yet.
    dirty: BTreeMap<SceneKey, Changes>,
    holds: Holds,
    /// Scenes to read again at the next tick.
    retry: BTreeSet<SceneKey>,
    loss_epoch: LossEpoch,
    /// When the oldest undelivered change arrived.
    oldest_unsent: Option<Instant>,
    next_flush: Instant,
    ticks: u64,
}

impl HubState {
    fn new(name: String, fetcher: Fetcher, clock: StreamClock, shares: SceneShares, meters: ViewMeters) -> Self {
        Self {
            name,
            fetcher,
            meters,
            shares,
            viewers: HashMap::default(),
            scenes: HashMap::default(),
            stream_changes: Vec::new(),
            clock,
            last_round: None,
            proofs: Vec::new(),
            reports: DueReports::default(),
            wakers: Vec::new(),
            dirty: BTreeMap::new(),
            holds: Holds::new(),
            retry: BTreeSet::new(),
            loss_epoch: LossEpoch::default(),
            oldest_unsent: None,
            next_flush: Instant::now(),
            ticks: 0,
        }
    }

    async fn run(
        mut self,
        mut stream: LandStream,
        mut messages: mpsc::Receiver<HubMessage>,
        mut fetched: mpsc::Receiver<Fetched>,
        mut recoveries: watch::Receiver<u32>,
    ) {
        let mut tick = interval(TICK);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut batch = Vec::new();
        let mut window = pin!(sleep_until(self.next_flush.into()));
        loop {
            let due = self.next_flush.into();
            if self.has_unsent() && window.deadline() != due {
                window.as_mut().reset(due);
            }

            tokio::select! {
                count = messages.recv_many(&mut batch, MAX_BATCH) => {
                    if count == 0 {
                        break;
                    }
                    batch.drain(..).for_each(|message| self.on_message(message));
                }
                Some(fetched) = fetched.recv() => self.on_fetched(fetched),
                Some(notice) = stream.next() => {
                    // The changes of one push belong into one flush.
                    let ready = std::iter::from_fn(|| stream.next().now_or_never().flatten());
                    std::iter::once(notice).chain(ready.take(MAX_NOTICES)).for_each(|notice| self.on_notice(notice));
                }
                Ok(()) = recoveries.changed() => self.on_recovery(),
                () = tokio::task::yield_now(), if !self.proofs.is_empty() => {}
                _ = tick.tick() => self.tick(),
                () = &mut window, if self.has_unsent() => {}
            }

            if !self.proofs.is_empty() {
                self.apply_proofs();
            }
            for change in self.stream_changes.drain(..) {
                match change {
                    StreamChange::Subscribe(topic, seen) => stream.subscribe(topic, seen),
                    StreamChange::Unsubscribe(topic) => stream.unsubscribe(topic),
                }
            }
            if self.has_unsent() && Instant::now() >= self.next_flush {
                self.flush();
            }
            self.wakers.drain(..).for_each(Waker::wake);
            self.meters.watching(self.viewers.len(), self.scenes.len());
        }
        for viewer in self.viewers.values() {
            viewer.mailbox.close();
        }
    }

    fn has_unsent(&self) -> bool {
        !self.dirty.is_empty() || !self.reports.is_empty()
    }

    fn flush(&mut self) {
        for (key, changes) in std::mem::take(&mut self.dirty) {
            let Some(scene) = self.scenes.get_mut(&key) else { continue };
            if let Cache::Tiles(tiles) = &mut scene.cache {
                tiles.commit_version();
            }
            let viewers = std::mem::take(&mut scene.viewers);
            for id in &viewers {
                self.deliver_changes(*id, key, Some(&changes));
            }
            if let Some(scene) = self.scenes.get_mut(&key) {
                scene.viewers = viewers;
            }
        }

        // A bound follows the changes that it vouches for.
        self.send_reports();
        self.oldest_unsent = None;

        // Without a pause between its parts, a round of reports would keep the thread.
        if self.wakers.len() >= VIEWERS_WORTH_A_WINDOW || !self.reports.is_empty() {
            self.next_flush = Instant::now() + WINDOW;
        }
    }

    fn tick(&mut self) {
        self.ticks += 1;
        self.end_overdue_holds();
        for key in std::mem::take(&mut self.retry) {
            self.escalate(key);
            self.read(key);
        }
        // While there are subscriptions, viewers are told right after the heartbeats, when the bounds are lowest.
        let has_rounds = self.last_round.is_some_and(|tick| self.ticks - tick <= FRESHNESS_TICKS + 1);
        if !has_rounds && self.ticks % FRESHNESS_TICKS == 1 {
            self.begin_reports();
        }
        if self.ticks.is_multiple_of(MAINTENANCE_TICKS) {
            self.maintain();
        }
    }

    /// When viewers whose sessions are ahead have waited for [`CATCH_UP_TICKS`], reads from the leader. If that fails too, gives up their
    /// session guarantee for this shard.
    fn escalate(&mut self, key: SceneKey) {
        let Some(scene) = self.scenes.get_mut(&key) else { return };
        if scene.waiting_since.is_none_or(|since| self.ticks - since < CATCH_UP_TICKS) {
            return;
        }
        if let Cache::Land(land) = &scene.cache
            && let Some(shard) = land.shard()
        {
            if key.level.is_none() && !std::mem::replace(&mut scene.read_from_leader, true) {
                return;
            }
            scene.read_from_leader = false;
            for id in &scene.waiting {
                if let Some(viewer) = self.viewers.get_mut(id) {
                    viewer.session_slots.remove(&shard);
                }
            }
        }
    }
}

/// The largest of several bounds; `None` if any of them is unknown.
fn worst(bounds: impl IntoIterator<Item = Option<u64>>) -> Option<u64> {
    bounds.into_iter().try_fold(0, |worst, bound| Some(bound?.max(worst)))
}
