//! Players who do over HTTP and WebSocket what the web page does. `game-client/e2e/crowd.spec.ts` compares them with the real page.
//!
//! A player is one task with one timer, and all of them share a thread, so that most of the machine is left to the servers.
//!
//! | module | what it holds |
//! |---|---|
//! | `routine` | when a player of the benchmark does what |
//! | `visit` | `visit`: each step once, for tests |
//! | `player` | the steps: arrive, give a command, pan, zoom out, leave and return |
//! | `farm` | a player's fields, and the commands that they allow |
//! | `page` | an open page: its WebSocket, its view, and its answers |
//! | `background` | what a page requests by itself, with push and with polling |
//! | `fetch` | a page's HTTP requests |
//! | `control` | the gateway's control messages |
//! | `view` | what fits on a screen |
//! | `village` | where players live, and which neighbours have seen a change |
//! | `tally` | counts and latencies |

mod background;
mod control;
mod farm;
mod fetch;
mod page;
mod player;
mod routine;
pub mod tally;
mod view;
mod village;
pub mod visit;

pub use routine::COMMAND_INTERVAL;

use crate::{Failure, NoAnswer};
use control::Welcome;
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;
use tally::{Counter, Tally};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use village::{VILLAGERS, Village};
use world::{TerrainMap, WorldSeed};

/// A player gives a request up after this time.
const TIMEOUT: Duration = Duration::from_secs(20);
/// The players who arrive at the same time. Each has an HTTP connection beside its WebSocket.
const ARRIVING: usize = 256;
/// How long after the last answer neighbours may still see a measured change.
const LAST_SIGHTINGS: Duration = Duration::from_secs(2);

/// Who plays, and where.
#[derive(Debug)]
pub struct Options {
    /// `host:port` of each gateway. Neighbours use different ones.
    pub gateways: Vec<String>,
    pub players: u32,
    /// Whether the pages poll even if the cluster can push.
    pub polls: bool,
}

/// Why a step has failed. Equal texts are counted together, so they name no player and no field.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct StepError(String);

/// What all players share.
#[derive(Debug)]
pub struct Crowd {
    options: Options,
    rules: control::Rules,
    villages: Vec<Village>,
    counter: RefCell<Counter>,
    entrance: Semaphore,
    arrived: Cell<u32>,
    /// Whether the players have begun to play. Until then, those who have arrived are idle.
    has_begun: Cell<bool>,
}

impl Crowd {
    /// Asks a gateway about the world, and lays out the villages.
    pub async fn new(mut options: Options) -> Result<Rc<Self>, Failure> {
        let host = options.gateways.first().ok_or("a crowd needs a gateway")?;
        let welcome = timeout(TIMEOUT, Welcome::fetch(host)).await.unwrap_or_else(|late| Err(late.into()));
        let Welcome { seed, rules, features } =
            welcome.map_err(|error| NoAnswer(format!("no welcome from {host}: {error}")))?;
        options.polls |= !features.iter().any(|feature| feature == "follows");

        Ok(Rc::new(Self {
            villages: village::lay_out(&TerrainMap::new(WorldSeed(seed)), options.players)?,
            options,
            rules,
            counter: RefCell::default(),
            entrance: Semaphore::new(ARRIVING),
            arrived: Cell::new(0),
            has_begun: Cell::new(false),
        }))
    }

    /// Starts all players on the current `LocalSet`. They stay until the tasks are dropped.
    pub fn spawn(self: &Rc<Self>, is_idle: bool) -> JoinSet<()> {
        let mut tasks = JoinSet::new();
        for number in 0..self.options.players {
            tasks.spawn_local(routine::live(self.clone(), number, is_idle));
        }
        tasks
    }

    /// Whether the pages poll.
    pub fn polls(&self) -> bool {
        self.options.polls
    }

    /// The number of players who have got their land.
    pub fn arrived(&self) -> u32 {
        self.arrived.get()
    }

    /// Lets the players begin their routines.
    pub fn begin_play(&self) {
        self.has_begun.set(true);
    }

    /// Returns what has happened so far, and begins a new tally.
    pub fn take_tally(&self) -> Tally {
        self.counter.take().into_tally()
    }

    /// Closes the tally, and returns it once its commands have ended. The players go on, so the last commands meet the same load.
    pub async fn finish(&self) -> Tally {
        self.counter.borrow_mut().close();
        while self.counter.borrow().has_unanswered() {
            sleep(Duration::from_millis(50)).await;
        }
        sleep(LAST_SIGHTINGS).await;
        self.take_tally()
    }

    fn village(&self, player: u32) -> &Village {
        &self.villages[(player / VILLAGERS) as usize]
    }

    fn gateway(&self, player: u32) -> &str {
        &self.options.gateways[player as usize % self.options.gateways.len()]
    }
}
