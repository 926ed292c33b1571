//! Fires the due timers of the shards that the gateway's node leads. [The protocol](gateway_proto::timers) makes each take effect once.
//!
//! This file only paces the attempts. Timers get few slots and a limited rate, so a backlog drains behind players' commands and calls.

use super::calls::Answer;
use crate::cluster::Cluster;
use crate::cluster::process::Process;
use crate::game_server::{Failure, GameServer, Origin, RequestKind, Topic};
use client::Client;
use gateway_proto::timers;
use ring::digest::{SHA256, digest};
use serde::Serialize;
use shares::Scarcity;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};
use world::timer::TimerAnswer;
use world::{Bucket, CallAnswer, Millis, PlayerName, Timer};

/// The most attempts in flight.
const SLOTS: usize = 64;
/// The most attempts that a node begins in a second. A timer costs about as much as a command, so a backlog leaves the node's players most
/// of its capacity. With fewer than [`USUAL_VOTERS`] nodes, a timer costs less, and each node gets their share.
const ATTEMPTS_PER_S: u32 = 800;
const USUAL_VOTERS: u32 = 3;
/// So many attempts of one shard begin together, so that they share a few slots of its log.
const BATCH: usize = 16;
/// While players wait for their calls, an attempt takes up to this many slots.
const MAX_SLOTS_PER_ATTEMPT: usize = 8;
/// An attempt keeps its slots for this long if the game server is down, so that a backlog does not flood the log.
const OUTAGE_PAUSE: Duration = Duration::from_secs(1);
/// An attempt keeps its slots for this long while the nodes are saturated.
const SATURATION_PAUSE: Duration = Duration::from_millis(50);

/// What the game server gets.
#[derive(Serialize)]
#[serde(tag = "type", rename = "timer")]
struct Question {
    player: PlayerName,
    #[serde(flatten)]
    timer: api_json::Timer,
    #[serde(flatten)]
    origin: Origin,
}

struct Runner {
    cluster: Arc<Cluster>,
    client: Client,
    game_server: Arc<GameServer>,
    scarcity: Arc<Scarcity>,
    slots: Arc<Semaphore>,
    /// When the rate allows the next batch of attempts.
    next_turn: Mutex<Instant>,
    /// The players with an attempt in flight.
    busy: Mutex<BTreeSet<PlayerName>>,
}

/// Scans a shard after each of the node's `alarms`, unless a scan of it is running.
pub async fn run(
    cluster: Arc<Cluster>,
    game_server: Arc<GameServer>,
    scarcity: Arc<Scarcity>,
    mut alarms: mpsc::Receiver<(Bucket, Millis)>,
) {
    let Some(client) = cluster.link.client().await else { return };
    let slots = Arc::new(Semaphore::new(SLOTS));
    let runner = Arc::new(Runner {
        cluster,
        client,
        game_server,
        scarcity,
        slots,
        next_turn: Instant::now().into(),
        busy: Mutex::default(),
    });

    let (mut scans, mut scanning) = (JoinSet::new(), BTreeSet::new());
    while let Some(alarm @ (bucket, _)) = alarms.recv().await {
        while let Some(ended) = scans.try_join_next() {
            scanning.remove(&ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic())));
        }
        if scanning.insert(bucket) {
            let runner = runner.clone();
            scans.spawn(async move {
                if let Err(error) = runner.scan(alarm).await {
                    tracing::debug!(%error, "cannot read the due timers: the alarm will be repeated");
                }
                bucket
            });
        }
    }
}

impl Runner {
    /// Begins an attempt at each timer that is due at the alarm's time.
    async fn scan(self: &Arc<Self>, alarm: (Bucket, Millis)) -> Result<(), client::Failure> {
        let nodes = u32::try_from(self.client.known_nodes().len()).unwrap_or(u32::MAX).clamp(1, USUAL_VOTERS);
        let period = Duration::from_secs(nodes.into()) / (ATTEMPTS_PER_S * USUAL_VOTERS);

        let mut after = None;
        loop {
            // An attempt that ends during the read may or may not be in its result.
            let were_busy = self.busy().clone();
            let (mut due, next) = timers::due(&self.process(), alarm, after).await?;
            due.retain(|timer| !were_busy.contains(&timer.player));
            for batch in due.chunks(BATCH) {
                self.await_turn(period * u32::try_from(batch.len()).expect("a few")).await;
                for timer in batch {
                    let slots = self.take_slots().await;
                    if self.busy().insert(timer.player) {
                        tokio::spawn(self.clone().attempt(timer.clone(), alarm.1, slots));
                    }
                }
            }

            after = next;
            if after.is_none() {
                return Ok(());
            }
        }
    }

    /// Waits for the node's next free turn, and reserves `length` of its time.
    async fn await_turn(&self, length: Duration) {
        let now = Instant::now();
        let turn = {
            let mut next = self.next_turn.lock().unwrap_or_else(PoisonError::into_inner);
            let turn = now.max(*next);
            *next = turn + length;
            turn
        };
        if turn > now {
            sleep_until(turn).await;
        }
    }

    async fn take_slots(&self) -> OwnedSemaphorePermit {
        let count = (1 + self.game_server.callers()).min(MAX_SLOTS_PER_ATTEMPT);
        let slots = self.slots.clone().acquire_many_owned(u32::try_from(count).expect("a few"));
        slots.await.expect("the semaphore is never closed")
    }

    /// `time` is that of the alarm, which the client's estimate of the world's time may lag behind.
    async fn attempt(self: Arc<Self>, timer: Timer, time: Millis, _slots: OwnedSemaphorePermit) {
        let answer = self.ask(&timer, time.max(self.client.time())).await;
        let is_server_down = matches!(answer, Err(Failure::Silent(_) | Failure::NotConfigured));
        timers::submit(&self.process(), &timer, answer.unwrap_or(TimerAnswer::Missing)).await;
        self.busy().remove(&timer.player);

        if is_server_down {
            sleep(OUTAGE_PAUSE).await;
        } else if self.scarcity.are_nodes_saturated() {
            sleep(SATURATION_PAUSE).await;
        }
    }

    async fn ask(&self, timer: &Timer, time: Millis) -> Result<TimerAnswer, Failure> {
        let topic = Topic { kind: RequestKind::Timer, name: timer.name.as_str(), player: timer.player };
        let question = Question { player: timer.player, timer: timer.into(), origin: Origin::new(&self.cluster, time) };
        let check = |answer: Answer| {
            Ok(match answer.check(&self.client.rules())? {
                (CallAnswer::Done(_, change), _) => TimerAnswer::Done(change),
                _ => TimerAnswer::Refused,
            })
        };
        self.game_server.ask(topic, message_id(timer), &question, check).await
    }

    fn process(&self) -> Process<'_> {
        Process { cluster: &self.cluster, client: self.client.clone() }
    }

    fn busy(&self) -> MutexGuard<'_, BTreeSet<PlayerName>> {
        self.busy.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Every gateway gives one attempt the same id.
fn message_id(timer: &Timer) -> u128 {
    let attempt = wire::codec::encode(&(timer.player, &timer.name, timer.version, timer.attempts));
    u128::from_be_bytes(*digest(&SHA256, &attempt).as_ref().first_chunk().expect("it has 32 bytes"))
}
