//! Which viewer sees what, and the order in which things are handled.
//!
//! A block that has a viewer is a *scene*. A scene is *near* if this node's own replicas report the changes in it. Otherwise it is
//! followed by requests that wait at another node, or (for coarse blocks) read again from time to time. A viewer's view records, for each
//! block, up to where the viewer was told.

mod delivery;
mod ingest;
mod maintenance;
#[cfg(test)]
mod tests;

use super::chunk_cache::{self, Land};
use super::fetcher::{Heard, Sources};
use super::ids::{Key, Losses, ViewerId};
use super::mailbox::Mailbox;
use super::tap::{Tap, Told};
use super::tile_cache::Tiles;
use crate::access::rate_limits::Limit;
use crate::cluster::link::Link;
use crate::meters::Meters;
use crate::protocol::messages::Have;
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;
use tokio::time::{MissedTickBehavior, interval, sleep_until};
use wire::{Level, Receipt};
use world::Block;

/// How many requests of viewers may wait.
const ASKS: usize = 4_096;
/// How many answers from the cluster may wait; beyond that, the tasks that deliver them wait too.
const HEARD: usize = 1_024;
/// Changes within this time are combined into one frame.
const GATHER: Duration = Duration::from_millis(33);
/// The interval between two rounds of periodic work.
const TICK: Duration = Duration::from_millis(250);
/// How many ticks there are between two reports to viewers of how fresh their land is.
const FRESH_TICKS: u64 = 4;
/// How many ticks there are between two reads of scenes whose changes are not reported.
const RECOUNT_TICKS: u64 = 4;
/// How many ticks a scene without viewers is kept, for a viewer that turns back.
const KEPT_TICKS: u64 = 40;
/// How many blocks may be in view at a time, for all viewers together.
const SCENES: usize = 65_536;
/// How many bytes of encoded blocks may be cached.
const CACHED: usize = 64 << 20;
/// How many changes may be remembered, for all scenes together.
const REMEMBERED: usize = 262_144;
/// How many changes of owners may be remembered, for all scenes together; each takes 24 bytes.
const SHIFTS: usize = 1 << 20;
/// How much new land a viewer may turn to in a second, and twice as much in a burst. Each block that is new in its view costs one, and
/// each view costs one and a sixteenth of its blocks.
const LOOKS_PER_S: u32 = 512;
/// How many ticks a viewer that has seen newer land elsewhere waits for this node to catch up.
const PATIENCE_TICKS: u64 = 12;
/// For how many shards the hub remembers what a viewer has seen elsewhere.
const ELSEWHERE: usize = 4_096;
/// How often a block is read again if another node answered although this one has a replica, or if changes since were forgotten.
const TRIES: u32 = 3;

/// The consistency that a viewer wants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sure {
    /// At least what the viewer has seen and written.
    Session,
    /// Whatever the nearest replica has.
    Eventual,
    /// Everything that the viewer is told was read at this level.
    At(Level),
}

impl Sure {
    fn level(self) -> Option<Level> {
        if let Self::At(level) = self { Some(level) } else { None }
    }
}

/// Why a view is refused. The viewer keeps the view that it had.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LookError {
    /// All viewers together would see more blocks than a node allows.
    #[error("this node already shows as many blocks as it may ({SCENES}): use another node, or try again later")]
    TooMuch,
    /// This viewer turns to new land more often than it may.
    #[error("this viewer asks for new land faster than a node allows ({LOOKS_PER_S} blocks a second)")]
    TooFast {
        /// When it may try again, in milliseconds.
        retry_after_ms: u64,
    },
}

enum Ask {
    Join(ViewerId, Arc<Mailbox>),
    Look {
        viewer: ViewerId,
        sure: Sure,
        blocks: Vec<(Block, Option<Have>)>,
        done: oneshot::Sender<Result<(), LookError>>,
    },
    Seen(ViewerId, ShardId, Slot),
    Drained(ViewerId),
    Leave(ViewerId),
}

/// A handle to the hub. Clones share the hub.
#[derive(Clone, Debug)]
pub struct Hub(mpsc::Sender<Ask>);

impl Hub {
    /// Starts a hub for a node; it ends when its last handle is dropped.
    pub fn begin(node: NodeId, link: Link, tap: Tap, meters: Meters) -> Self {
        let (asks_in, asks) = mpsc::channel(ASKS);
        let (heard_in, heard) = mpsc::channel(HEARD);
        let Tap { sights, told } = tap;
        let state = HubState::new(node, Sources { link, sights, heard: heard_in }, meters);
        // (Boxed, it is compiled once, and not for each way in which tokio can run it.)
        let work: Pin<Box<dyn Future<Output = ()> + Send>> = Box::pin(state.run(asks, heard, told));
        tokio::spawn(work);
        Self(asks_in)
    }

    /// Adds a viewer, which sees nothing yet.
    pub async fn join(&self, viewer: ViewerId, mailbox: Arc<Mailbox>) {
        self.ask(Ask::Join(viewer, mailbox)).await;
    }

    /// Sets the viewer's blocks: it sees these from now on, and no others. Blocks that it holds from before are brought up to date.
    pub async fn look(
        &self,
        viewer: ViewerId,
        sure: Sure,
        blocks: Vec<(Block, Option<Have>)>,
    ) -> Result<(), LookError> {
        let (done, looks) = oneshot::channel();
        self.ask(Ask::Look { viewer, sure, blocks, done }).await;
        // A hub that has ended shows nothing, and the closed mailbox says so.
        looks.await.unwrap_or(Ok(()))
    }

    /// The viewer has seen `shard` up to `slot` elsewhere.
    pub async fn seen(&self, viewer: ViewerId, shard: ShardId, slot: Slot) {
        self.ask(Ask::Seen(viewer, shard, slot)).await;
    }

    /// The viewer has emptied its mailbox.
    pub async fn drained(&self, viewer: ViewerId) {
        self.ask(Ask::Drained(viewer)).await;
    }

    /// The viewer has gone.
    pub async fn leave(&self, viewer: ViewerId) {
        self.ask(Ask::Leave(viewer)).await;
    }

    async fn ask(&self, ask: Ask) {
        // If the hub has ended, the mailbox is closed, which ends the viewer's session.
        let _ = self.0.send(ask).await;
    }
}

/// Up to where a viewer was told of a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Upto {
    /// Of fields.
    Land(chunk_cache::Seen),
    /// Of coarser cells: a version.
    Tiles(u64),
}

struct Viewer {
    mailbox: Arc<Mailbox>,
    looks: Limit,
    sure: Sure,
    /// The blocks in view, and up to where the viewer was told of each.
    view: BTreeMap<Block, Option<Upto>>,
    /// Whether its mailbox is full; the blocks in `behind` have more for it.
    full: bool,
    behind: BTreeSet<Block>,
    /// The slots up to which it has seen shards elsewhere.
    elsewhere: BTreeMap<ShardId, Slot>,
}

impl Viewer {
    fn key(&self, block: Block) -> Key {
        Key { block, at: self.sure.level() }
    }

    fn sees(&self, key: Key) -> bool {
        self.view.contains_key(&key.block) && self.key(key.block) == key
    }

    /// The viewer says that it has seen `shard` up to `slot`. (Since it may say anything, only a limited number of shards is remembered.)
    fn has_seen(&mut self, shard: ShardId, slot: Slot) {
        if self.elsewhere.len() < ELSEWHERE || self.elsewhere.contains_key(&shard) {
            let seen = self.elsewhere.entry(shard).or_default();
            *seen = slot.max(*seen);
        }
    }
}

enum What {
    Land(Land),
    Tiles(Tiles),
}

struct Scene {
    what: What,
    viewers: BTreeSet<ViewerId>,
    /// Viewers that can be told nothing before the scene has been read.
    waiting: BTreeSet<ViewerId>,
    reading: bool,
    /// Requests for it that have no answer yet. The scene is kept until they have, since one of them may be about to subscribe to its
    /// changes.
    asked: u32,
    /// Whether the node's own replicas report the changes in it.
    looked: bool,
    /// How often it was read in vain.
    tries: u32,
    /// The tick since which a viewer waits, if any does.
    waits: Option<u64>,
    /// Whether the land's leader is asked, because this node has been behind for long.
    ahead: bool,
    /// Answers to requests made before these losses may lack changes.
    lost: Losses,
    follower: Option<AbortHandle>,
    /// Whether parts of it must be read again from time to time.
    recount: bool,
    /// When another node last sent anything about it.
    heard: Instant,
    /// The tick since which it has no viewers.
    left: Option<u64>,
}

struct HubState {
    node: NodeId,
    sources: Sources,
    meters: Meters,
    /// How many scenes there may be.
    room: usize,
    viewers: HashMap<ViewerId, Viewer>,
    scenes: HashMap<Key, Scene>,
    /// The shards of which this node has a replica, and how fresh each replica is.
    local: BTreeMap<ShardId, Receipt>,
    /// Scenes with changes that viewers have yet to be told.
    dirty: BTreeSet<Key>,
    /// Scenes that must be read again.
    stalled: BTreeSet<Key>,
    losses: Losses,
    /// When the oldest change was applied that viewers have not been told.
    since: Option<Instant>,
    flushed: Instant,
    ticks: u64,
}

impl HubState {
    fn new(node: NodeId, sources: Sources, meters: Meters) -> Self {
        Self {
            node,
            sources,
            meters,
            room: SCENES,
            viewers: HashMap::new(),
            scenes: HashMap::new(),
            local: BTreeMap::new(),
            dirty: BTreeSet::new(),
            stalled: BTreeSet::new(),
            losses: Losses::default(),
            since: None,
            flushed: Instant::now(),
            ticks: 0,
        }
    }

    async fn run(
        mut self,
        mut asks: mpsc::Receiver<Ask>,
        mut heard: mpsc::Receiver<Heard>,
        mut told: mpsc::Receiver<Told>,
    ) {
        let mut tick = interval(TICK);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let due = self.flushed + GATHER;
            tokio::select! {
                ask = asks.recv() => match ask {
                    Some(ask) => self.asked(ask).await,
                    None => break,
                },
                Some(heard) = heard.recv() => self.heard(heard),
                news = told.recv() => match news {
                    Some(news) => self.told(news),
                    None => break,
                },
                _ = tick.tick() => self.tick().await,
                () = sleep_until(due.into()), if !self.dirty.is_empty() => {}
            }
            if !self.dirty.is_empty() && self.flushed.elapsed() >= GATHER {
                self.flush();
            }
            self.meters.watching(self.viewers.len(), self.scenes.len());
        }
        for viewer in self.viewers.values() {
            viewer.mailbox.close();
        }
        for follower in self.scenes.values().filter_map(|scene| scene.follower.as_ref()) {
            follower.abort();
        }
    }

    fn flush(&mut self) {
        for key in std::mem::take(&mut self.dirty) {
            let Some(scene) = self.scenes.get_mut(&key) else { continue };
            if let What::Tiles(tiles) = &mut scene.what {
                tiles.seal();
            }
            let viewers = std::mem::take(&mut scene.viewers);
            for id in &viewers {
                self.bring(*id, key);
            }
            if let Some(scene) = self.scenes.get_mut(&key) {
                scene.viewers = viewers;
            }
        }
        self.since = None;
        self.flushed = Instant::now();
    }

    async fn tick(&mut self) {
        self.ticks += 1;
        for key in std::mem::take(&mut self.stalled) {
            self.give_in(key);
            self.read(key);
        }
        if self.ticks.is_multiple_of(RECOUNT_TICKS) {
            let due: Vec<Key> = self
                .scenes
                .iter()
                .filter(|(_, scene)| scene.recount && !scene.viewers.is_empty())
                .map(|(key, _)| *key)
                .collect();
            for key in due {
                self.read(key);
            }
        }
        if self.ticks % FRESH_TICKS == 1 {
            let receipts = self.sources.fresh().await;
            self.replicas(receipts);
            self.tell_fresh();
        }
        self.forget().await;
    }

    /// If viewers that have seen newer land elsewhere have waited long enough, its leader will be asked. If that does not help, they will be
    /// shown what there is.
    fn give_in(&mut self, key: Key) {
        let Some(scene) = self.scenes.get_mut(&key) else { return };
        if scene.waits.is_none_or(|since| self.ticks - since < PATIENCE_TICKS) {
            return;
        }
        if let What::Land(land) = &scene.what
            && let Some(shard) = land.shard()
        {
            if key.at.is_none() && !std::mem::replace(&mut scene.ahead, true) {
                // From then on the land is followed there.
                scene.tries = TRIES;
                return;
            }
            scene.ahead = false;
            for id in &scene.waiting {
                if let Some(viewer) = self.viewers.get_mut(id) {
                    viewer.elsewhere.remove(&shard);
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
        let what = match block.as_chunk() {
            Some(chunk) => What::Land(Land::new(chunk)),
            None => What::Tiles(Tiles::new(block)),
        };
        Self {
            what,
            viewers: BTreeSet::new(),
            waiting: BTreeSet::new(),
            reading: false,
            asked: 0,
            looked: false,
            tries: 0,
            waits: None,
            ahead: false,
            lost: Losses::default(),
            follower: None,
            recount: false,
            heard: Instant::now(),
            left: None,
        }
    }

    /// Whether the scene can be dropped.
    fn is_left(&self) -> bool {
        self.left.is_some() && self.asked == 0
    }

    /// The scene has no viewers now: it is no longer followed, and is read again when a viewer comes back.
    fn rest(&mut self) {
        if let Some(follower) = self.follower.take() {
            follower.abort();
            if let What::Land(land) = &mut self.what {
                land.lost();
            }
        }
    }

    fn cached(&self) -> usize {
        match &self.what {
            What::Land(land) => land.cached(),
            What::Tiles(tiles) => tiles.cached(),
        }
    }

    fn forget_cached(&mut self) {
        match &mut self.what {
            What::Land(land) => land.forget_cached(),
            What::Tiles(tiles) => tiles.forget_cached(),
        }
    }
}
