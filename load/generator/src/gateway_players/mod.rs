//! Players who come through a gateway, as scripts and web pages do: over HTTP, or with a WebSocket that stays open.
//!
//! Each player has a connection of its own. If that breaks, or the node has no room, the player tries the next node with the same command
//! number, until it has an answer or times out. So connection failures show in the latencies.
//!
//! | module | what it holds |
//! |---|---|
//! | `agent` | one player: its token, its connection, and its retries |
//! | `json_answers` | a gateway's JSON answers as the SDK's types |
//! | `session` | a WebSocket's requests and its view |

mod agent;
pub mod json_answers;
mod session;

use crate::common::stats::Distribution;
use crate::profile::{Group, Through};
use crate::protocol::dialer::Dialer;
use crate::run::results::Storm;
use agent::{Agent, Reconnect};
use client::{Completion, Job};
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;
use world::{PlayerName, RuleBook, TerrainMap};

/// What all players of a group share.
#[derive(Debug)]
pub struct Gateways {
    /// The address of each gateway.
    pub nodes: Vec<String>,
    pub dialer: Arc<Dialer>,
    /// With this token, a player who is in the world already gets a token of its own.
    pub operator: String,
    /// The rule book, for names.
    pub rules: Arc<RuleBook>,
    /// The terrain, which a gateway does not send.
    pub terrain: TerrainMap,
    /// An action that has no answer after this time has failed.
    pub timeout: Duration,
}

/// The players of one group, and their connections.
#[derive(Debug)]
pub struct GatewayGroup {
    through: Through,
    gateways: Arc<Gateways>,
    /// The number of the first player.
    first: u32,
    agents: Vec<Arc<Mutex<Agent>>>,
    done: mpsc::Sender<Vec<Completion>>,
    /// Cuts all connections.
    disconnects: watch::Sender<()>,
    /// When the next storms begin.
    storms: VecDeque<Duration>,
    /// The players who are reconnecting, each with the number of its storm and the time that it took.
    reconnecting: JoinSet<(usize, Reconnect, Duration)>,
    /// The storms so far.
    past: Vec<Storm>,
}

impl GatewayGroup {
    /// The players of `group`, who come this way, and connect when they first act. Their storms are counted from `warm_up` on.
    pub fn new(
        through: Through,
        group: &Group,
        players: Range<u32>,
        gateways: Arc<Gateways>,
        done: mpsc::Sender<Vec<Completion>>,
        warm_up: Duration,
    ) -> Self {
        let mut storms: Vec<Duration> = group.storms.iter().map(|at| warm_up + at.0).collect();
        storms.sort_unstable();
        Self { storms: storms.into(), ..Self::without_storms(through, players, gateways, done) }
    }

    /// Players who keep their connections for as long as those work.
    pub fn without_storms(
        through: Through,
        players: Range<u32>,
        gateways: Arc<Gateways>,
        done: mpsc::Sender<Vec<Completion>>,
    ) -> Self {
        let disconnects = watch::Sender::new(());
        let nodes = gateways.nodes.len();
        let agent = |player: u32| Arc::new(Mutex::new(Agent::new(player as usize % nodes, disconnects.subscribe())));
        Self {
            through,
            gateways,
            first: players.start,
            agents: players.map(agent).collect(),
            done,
            disconnects,
            storms: VecDeque::new(),
            reconnecting: JoinSet::new(),
            past: Vec::new(),
        }
    }

    /// Begins an action of `player`; its outcome comes back with `tag`.
    pub fn begin(&self, player: u32, name: PlayerName, job: Job, tag: u64) {
        let agent = self.agents[(player - self.first) as usize].clone();
        let (through, gateways, done) = (self.through, self.gateways.clone(), self.done.clone());
        // The time that a player still needs to reconnect counts towards the timeout.
        let end = Instant::now() + gateways.timeout;
        tokio::spawn(async move {
            let result = agent.lock().await.act(through, &gateways, name, job, end).await;
            // When the run has ended, nobody waits any more.
            let _ = done.send(vec![Completion { tag, result }]).await;
        });
    }

    /// When the next storm begins.
    pub fn wake(&self) -> Option<Duration> {
        self.storms.front().copied()
    }

    /// Cuts the connections of all players at once if that is due. Each reconnects as fast as it can, whether or not it has anything to do.
    pub fn storm(&mut self, now: Duration) {
        while self.storms.front().is_some_and(|at| *at <= now) {
            self.storms.pop_front();
            self.disconnects.send_replace(());
            let (nth, begin) = (self.past.len(), Instant::now());
            self.past.push(Storm { at: now, players: 0, back: Distribution::of_times() });
            for agent in &self.agents {
                let (agent, through, gateways) = (agent.clone(), self.through, self.gateways.clone());
                self.reconnecting.spawn(async move {
                    let outcome = agent.lock().await.reconnect(through, &gateways, begin + gateways.timeout).await;
                    (nth, outcome, begin.elapsed())
                });
            }
        }
    }

    /// The reconnect storms, once every player has reconnected or given up.
    pub async fn storms(&mut self) -> Vec<Storm> {
        while let Some(back) = self.reconnecting.join_next().await {
            let Ok((nth, outcome, took)) = back else { continue };
            let storm = &mut self.past[nth];
            storm.players += u32::from(outcome != Reconnect::NeverConnected);
            if outcome == Reconnect::Back {
                storm.back.note(took);
            }
        }
        std::mem::take(&mut self.past)
    }
}
