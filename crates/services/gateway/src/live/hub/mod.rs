//! The hub: one task that tracks what each viewer sees, and fans changes out to the viewers.
//!
//! A *scene* is a block at a read level, with its cache and its viewers. Local replicas push the changes in a scene if they can. Otherwise
//! a chunk is long-polled, and a zoomed-out block is recounted periodically. Each viewer has a cursor in each of its blocks.

mod delivery;
mod ingest;
mod maintenance;
#[cfg(test)]
mod tests;

use super::chunk_cache::{self, ChunkCache};
use super::fetcher::{Fetched, Fetcher, Subscription};
use super::ids::{LossEpoch, SceneKey, ViewerId};
use super::mailbox::Mailbox;
use super::tap::{TapEvent, TapRequest};
use super::tile_cache::TileCache;
use crate::access::rate_limits::RateLimit;
use crate::cluster::link::Link;
use crate::meters::Meters;
use crate::protocol::messages::Have;
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::AbortHandle;
use tokio::time::{MissedTickBehavior, interval, sleep_until};
use wire::{Level, Receipt};
use world::Block;

const MAX_QUEUED_MESSAGES: usize = 4_096;
/// Beyond this, the fetch tasks wait.
const MAX_QUEUED_FETCHES: usize = 1_024;
/// Changes within this time are combined into one frame.
const COALESCE_WINDOW: Duration = Duration::from_millis(33);
const TICK: Duration = Duration::from_millis(250);
const FRESHNESS_TICKS: u64 = 4;
/// Ticks between two recounts of a block that spans remote shards.
const RECOUNT_TICKS: u64 = 4;
/// How long a scene without viewers is kept, in case one scrolls back.
const IDLE_SCENE_TICKS: u64 = 40;
/// How many blocks may be in view at a time, for all viewers together.
const MAX_SCENES: usize = 65_536;
/// How many bytes of encoded blocks may be cached.
const MAX_ENCODED_BYTES: usize = 64 << 20;
const MAX_FIELD_HISTORY: usize = 262_144;
/// The most changes of owner in all histories together; each takes 24 bytes.
const MAX_OWNER_HISTORY: usize = 1 << 20;
/// The rate limit for changing a view. Each new block costs one, and each view costs one plus a sixteenth of its blocks.
const NEW_BLOCKS_PER_S: u32 = 512;
/// How long a viewer whose session is ahead waits for this node to catch up.
const CATCH_UP_TICKS: u64 = 12;
const MAX_SESSION_SHARDS: usize = 4_096;
/// How often a read is retried if a remote node answered despite a local replica, or if it lacks dropped changes.
const MAX_RETRIES: u32 = 3;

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

/// Why a view is refused. The viewer keeps the view that it had.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ViewError {
    /// All viewers together would see more blocks than a node allows.
    #[error("this node already shows as many blocks as it may ({MAX_SCENES}): use another node, or try again later")]
    TooMuch,
    /// The viewer has exceeded its rate limit.
    #[error("this viewer asks for new land faster than a node allows ({NEW_BLOCKS_PER_S} blocks a second)")]
    TooFast {
        /// When it may try again, in milliseconds.
        retry_after_ms: u64,
    },
}

enum HubMessage {
    Join(ViewerId, Arc<Mailbox>),
    Look {
        viewer: ViewerId,
        consistency: Consistency,
        blocks: Vec<(Block, Option<Have>)>,
        done: oneshot::Sender<Result<(), ViewError>>,
    },
    Seen(ViewerId, ShardId, Slot),
    Drained(ViewerId),
    Leave(ViewerId),
}

/// A handle to the hub. Clones share the hub.
#[derive(Clone, Debug)]
pub struct Hub(mpsc::Sender<HubMessage>);

impl Hub {
    /// Starts a hub for a node; it ends when its last handle is dropped.
    pub fn spawn(
        node: NodeId,
        link: Link,
        (tap_requests, events): (mpsc::Sender<TapRequest>, mpsc::Receiver<TapEvent>),
        recoveries: watch::Receiver<u32>,
        meters: Meters,
    ) -> Self {
        let (sender, messages) = mpsc::channel(MAX_QUEUED_MESSAGES);
        let (fetched_tx, fetched) = mpsc::channel(MAX_QUEUED_FETCHES);
        let state = HubState::new(node, Fetcher { link, tap_requests, fetched: fetched_tx }, meters);
        // Boxed, so that tokio does not instantiate it several times, which saves build time.
        let work: Pin<Box<dyn Future<Output = ()> + Send>> = Box::pin(state.run(messages, fetched, events, recoveries));
        tokio::spawn(work);
        Self(sender)
    }

    /// Adds a viewer, which sees nothing yet.
    pub async fn join(&self, viewer: ViewerId, mailbox: Arc<Mailbox>) {
        self.send(HubMessage::Join(viewer, mailbox)).await;
    }

    /// Sets the viewer's blocks: it sees these from now on, and no others. Blocks that it holds from before are brought up to date.
    pub async fn look(
        &self,
        viewer: ViewerId,
        consistency: Consistency,
        blocks: Vec<(Block, Option<Have>)>,
    ) -> Result<(), ViewError> {
        let (done, looks) = oneshot::channel();
        self.send(HubMessage::Look { viewer, consistency, blocks, done }).await;
        // A hub that has ended shows nothing, and the closed mailbox says so.
        looks.await.unwrap_or(Ok(()))
    }

    /// The viewer has seen `shard` up to `slot` elsewhere.
    pub async fn seen(&self, viewer: ViewerId, shard: ShardId, slot: Slot) {
        self.send(HubMessage::Seen(viewer, shard, slot)).await;
    }

    pub async fn drained(&self, viewer: ViewerId) {
        self.send(HubMessage::Drained(viewer)).await;
    }

    pub async fn leave(&self, viewer: ViewerId) {
        self.send(HubMessage::Leave(viewer)).await;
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
    Land(chunk_cache::Position),
    /// A version of a zoomed-out block.
    Tiles(u64),
}

struct Viewer {
    mailbox: Arc<Mailbox>,
    looks: RateLimit,
    consistency: Consistency,
    /// The blocks in view, each with its cursor.
    view: BTreeMap<Block, Option<Cursor>>,
    /// Whether its mailbox is full; the blocks in `behind` have more for it.
    full: bool,
    behind: BTreeSet<Block>,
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

enum Cache {
    Land(ChunkCache),
    Tiles(TileCache),
}

struct Scene {
    cache: Cache,
    viewers: BTreeSet<ViewerId>,
    /// Viewers that wait for a read of the scene.
    waiting: BTreeSet<ViewerId>,
    reading: bool,
    /// Reads in flight. The scene is kept until they end, because one may be about to subscribe to it.
    in_flight: u32,
    /// Set if the node's own replicas report the changes in it.
    subscription: Option<Subscription>,
    /// Consecutive reads whose result was unusable.
    retries: u32,
    /// The tick since which a viewer waits, if any does.
    waiting_since: Option<u64>,
    /// Set when the local replica has been behind a viewer's session for too long.
    read_from_leader: bool,
    /// Results of queries from earlier epochs may lack changes.
    min_epoch: LossEpoch,
    poller: Option<AbortHandle>,
    /// Whether parts of it must be read again from time to time.
    recount: bool,
    /// When the last read or long poll returned.
    last_fetched: Instant,
    /// The tick since which it has no viewers.
    idle_since: Option<u64>,
}

struct HubState {
    node: NodeId,
    fetcher: Fetcher,
    meters: Meters,
    max_scenes: usize,
    viewers: HashMap<ViewerId, Viewer>,
    scenes: HashMap<SceneKey, Scene>,
    /// The shards of which this node has a replica, and how fresh each replica is.
    local: BTreeMap<ShardId, Receipt>,
    /// Scenes with changes that are not delivered yet.
    dirty: BTreeSet<SceneKey>,
    /// Scenes to read again at the next tick.
    retry: BTreeSet<SceneKey>,
    loss_epoch: LossEpoch,
    /// When the oldest undelivered change was applied.
    oldest_unsent: Option<Instant>,
    flushed: Instant,
    ticks: u64,
}

impl HubState {
    fn new(node: NodeId, fetcher: Fetcher, meters: Meters) -> Self {
        Self {
            node,
            fetcher,
            meters,
            max_scenes: MAX_SCENES,
            viewers: HashMap::new(),
            scenes: HashMap::new(),
            local: BTreeMap::new(),
            dirty: BTreeSet::new(),
            retry: BTreeSet::new(),
            loss_epoch: LossEpoch::default(),
            oldest_unsent: None,
            flushed: Instant::now(),
            ticks: 0,
        }
    }

    async fn run(
        mut self,
        mut messages: mpsc::Receiver<HubMessage>,
        mut fetched: mpsc::Receiver<Fetched>,
        mut events: mpsc::Receiver<TapEvent>,
        mut recoveries: watch::Receiver<u32>,
    ) {
        let mut tick = interval(TICK);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let due = self.flushed + COALESCE_WINDOW;
            tokio::select! {
                message = messages.recv() => match message {
                    Some(message) => self.on_message(message).await,
                    None => break,
                },
                Some(fetched) = fetched.recv() => self.on_fetched(fetched),
                news = events.recv() => match news {
                    Some(news) => self.on_tap_event(news),
                    None => break,
                },
                Ok(()) = recoveries.changed() => self.on_recovery().await,
                _ = tick.tick() => self.tick().await,
                () = sleep_until(due.into()), if !self.dirty.is_empty() => {}
            }
            if !self.dirty.is_empty() && self.flushed.elapsed() >= COALESCE_WINDOW {
                self.flush();
            }
            self.meters.watching(self.viewers.len(), self.scenes.len());
        }
        for viewer in self.viewers.values() {
            viewer.mailbox.close();
        }
        for poller in self.scenes.values().filter_map(|scene| scene.poller.as_ref()) {
            poller.abort();
        }
    }

    fn flush(&mut self) {
        for key in std::mem::take(&mut self.dirty) {
            let Some(scene) = self.scenes.get_mut(&key) else { continue };
            if let Cache::Tiles(tiles) = &mut scene.cache {
                tiles.commit_version();
            }
            let viewers = std::mem::take(&mut scene.viewers);
            for id in &viewers {
                self.deliver(*id, key);
            }
            if let Some(scene) = self.scenes.get_mut(&key) {
                scene.viewers = viewers;
            }
        }
        self.oldest_unsent = None;
        self.flushed = Instant::now();
    }

    async fn tick(&mut self) {
        self.ticks += 1;
        for key in std::mem::take(&mut self.retry) {
            self.escalate(key);
            self.read(key);
        }
        if self.ticks.is_multiple_of(RECOUNT_TICKS) {
            let due: Vec<SceneKey> = self
                .scenes
                .iter()
                .filter(|(_, scene)| scene.recount && !scene.viewers.is_empty())
                .map(|(key, _)| *key)
                .collect();
            for key in due {
                self.read(key);
            }
        }
        if self.ticks % FRESHNESS_TICKS == 1 {
            let receipts = self.fetcher.freshness().await;
            self.set_local_replicas(receipts);
            self.send_freshness();
        }
        self.evict().await;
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
                // Accept a remote answer, and long-poll from then on.
                scene.retries = MAX_RETRIES;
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

impl Scene {
    fn new(block: Block) -> Self {
        let cache = match block.as_chunk() {
            Some(chunk) => Cache::Land(ChunkCache::new(chunk)),
            None => Cache::Tiles(TileCache::new(block)),
        };
        Self {
            cache,
            viewers: BTreeSet::new(),
            waiting: BTreeSet::new(),
            reading: false,
            in_flight: 0,
            subscription: None,
            retries: 0,
            waiting_since: None,
            read_from_leader: false,
            min_epoch: LossEpoch::default(),
            poller: None,
            recount: false,
            last_fetched: Instant::now(),
            idle_since: None,
        }
    }

    /// The subscription that a read of the scene `key` must wait for. A scene at a strong or bounded level has none.
    fn subscribe(&mut self, key: SceneKey) -> Option<Subscription> {
        key.level.is_none().then(|| self.subscription.get_or_insert_default().clone())
    }

    fn is_droppable(&self) -> bool {
        self.idle_since.is_some() && self.in_flight == 0
    }

    /// Stops the long poll. The scene must be read again before it is shown.
    fn stop_polling(&mut self) {
        if let Some(poller) = self.poller.take() {
            poller.abort();
            if let Cache::Land(land) = &mut self.cache {
                land.invalidate();
            }
        }
    }

    fn encoded_bytes(&self) -> usize {
        match &self.cache {
            Cache::Land(land) => land.encoded_bytes(),
            Cache::Tiles(tiles) => tiles.encoded_bytes(),
        }
    }

    fn drop_encoded(&mut self) {
        match &mut self.cache {
            Cache::Land(land) => land.drop_encoded(),
            Cache::Tiles(tiles) => tiles.drop_encoded(),
        }
    }
}
