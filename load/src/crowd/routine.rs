//! When the players of the benchmark do what. Every fifth one farms. The others watch, and now and then pan, zoom out, or leave and return.

use super::farm::Order;
use super::fetch::Identity;
use super::player::{Player, newcomer};
use super::{Crowd, StepError};
use crate::population::rng::Rng;
use std::rc::Rc;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use world::Verb;

/// The time between two commands of a farmer.
pub const COMMAND_INTERVAL: Duration = Duration::from_secs(5);
/// One in so many players farms.
const FARMS_ONE_IN: u32 = 5;
/// The mean time for which the others only watch.
const WATCHING: Duration = Duration::from_mins(1);
/// How long a player looks at another place, or stays away.
const AWAY: Duration = Duration::from_secs(2);

/// How a player comes, and whether it plays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrival {
    /// It waits for its turn, so that the set-up does not overload the servers.
    Queued { is_idle: bool },
    /// It comes after this time, however many others do.
    After(Duration),
}

/// Plays for ever. After an error the player opens the page again.
pub async fn live(crowd: Rc<Crowd>, number: u32, arrival: Arrival) {
    if let Arrival::After(delay) = arrival {
        sleep(delay).await;
    }

    let role = match number % FARMS_ONE_IN {
        _ if arrival == (Arrival::Queued { is_idle: true }) => Role::Idle,
        0 => Role::Farmer,
        _ => Role::Watcher,
    };
    let mut routine =
        Routine { crowd, who: newcomer(number), role, arrival, rng: Rng::new(0, number, 0), has_arrived: false };
    loop {
        if let Err(error) = routine.visit().await {
            routine.crowd.counter.borrow_mut().note_error(error);
        }
        sleep(AWAY.mul_f64(0.5 + routine.rng.unit())).await;
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Idle,
    Farmer,
    Watcher,
}

struct Routine {
    crowd: Rc<Crowd>,
    who: Identity,
    role: Role,
    arrival: Arrival,
    rng: Rng,
    has_arrived: bool,
}

impl Routine {
    /// Plays from opening the page until leaving it.
    async fn visit(&mut self) -> Result<(), StepError> {
        let mut player = Box::pin(self.enter()).await?;
        match self.role {
            Role::Farmer => self.farm(&mut player).await,
            Role::Watcher => self.watch(&mut player).await,
            Role::Idle => loop {
                player.page().rest(Instant::now() + Duration::from_hours(1)).await?;
            },
        }
    }

    async fn enter(&mut self) -> Result<Player, StepError> {
        if self.has_arrived {
            return Player::enter(&self.crowd, &mut self.who).await;
        }

        let _turn = match self.arrival {
            Arrival::Queued { .. } => Some(self.crowd.entrance.acquire().await),
            Arrival::After(_) => None,
        };
        let mut player = Player::enter(&self.crowd, &mut self.who).await?;
        player.settle(&mut self.who).await?;
        if self.role == Role::Farmer {
            player.sell().await?;
        }
        self.has_arrived = true;
        self.crowd.arrived.set(self.crowd.arrived.get() + 1);
        Ok(player)
    }

    /// Gives commands on a fixed schedule, so that a slow answer also counts against the commands that it delays.
    async fn farm(&mut self, player: &mut Player) -> Result<(), StepError> {
        let mut due = Instant::now() + COMMAND_INTERVAL.mul_f64(self.rng.unit());
        loop {
            player.page().rest(due).await?;
            if self.crowd.is_playing.get() {
                let order = self.choose(player);
                if order.as_ref().is_some_and(|order| matches!(order.verb, Verb::Claim | Verb::Buy)) {
                    player.choose_field();
                }
                player.give(order, due).await?;
            }
            due += COMMAND_INTERVAL;
        }
    }

    /// A tenth of the commands claim, and a tenth buy or offer. The rest, and those that are not possible, harvest and plant.
    fn choose(&mut self, player: &Player) -> Option<Order> {
        let wish = match self.rng.below(10) {
            0 => player.expansion(),
            1 => player.purchase().or_else(|| player.offer()),
            _ => None,
        };
        let harvest = || player.farm().harvest().filter(|(_, wait)| wait.is_zero()).map(|(order, _)| order);
        wish.or_else(harvest).or_else(|| player.farm().plant()).or_else(|| player.expansion())
    }

    /// Returns when the player leaves, after ten minutes on average.
    async fn watch(&mut self, player: &mut Player) -> Result<(), StepError> {
        loop {
            player.page().rest(Instant::now() + WATCHING.mul_f64(self.rng.gap())).await?;
            match self.rng.below(10) {
                _ if !self.crowd.is_playing.get() => {}
                0 => return Ok(()),
                1 | 2 => player.zoom_out(AWAY).await?,
                _ => player.pan(AWAY).await?,
            }
        }
    }
}
