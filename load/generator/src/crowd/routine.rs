//! When the players do what. Farmers give commands. The others watch, and now and then pan, zoom out, or leave and return.

use super::farm::Order;
use super::fetch::{Fetch, Identity};
use super::visitor::Visitor;
use super::{Crowd, StepError};
use crate::population::rng::Rng;
use crate::profile::{ActionKind, Intention};
use std::rc::Rc;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use world::{FieldId, Verb};

/// How long a player looks at another place, or stays away.
const AWAY: Duration = Duration::from_secs(2);

/// How a player comes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrival {
    /// It waits for its turn, so that the set-up does not overload the servers.
    Queued,
    /// It comes after this time, however many others do.
    After(Duration),
}

/// Plays for ever. After an error the player opens the page again.
pub async fn live(crowd: Rc<Crowd>, number: u32, role: Role, arrival: Arrival) {
    if let Arrival::After(delay) = arrival {
        sleep(delay).await;
    }

    let who = crowd.identity(number);
    // A player who comes online again must not repeat its choices, or its keys.
    let rng = Rng::new(crowd.options.seed, number, crowd.arrived());
    let mut routine = Routine { crowd, who, role, arrival, rng, has_arrived: false, next_command: None };
    loop {
        if let Err(error) = routine.visit().await {
            routine.crowd.steps().fail(number, &error.0);
            routine.crowd.counter.borrow_mut().note_error(error);
            routine.skip_overdue_commands();
        }
        sleep(AWAY.mul_f64(0.5 + routine.rng.unit())).await;
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Idle,
    Farmer,
    Watcher,
}

/// A farmer's next command.
enum Choice {
    Order(Option<Order>),
    Cheer(FieldId),
    Post(ActionKind, Fetch),
}

struct Routine {
    crowd: Rc<Crowd>,
    who: Identity,
    role: Role,
    arrival: Arrival,
    rng: Rng,
    has_arrived: bool,
    /// A farmer's schedule outlasts its page.
    next_command: Option<Instant>,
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

    async fn enter(&mut self) -> Result<Visitor, StepError> {
        let is_queued = self.arrival == Arrival::Queued && !self.has_arrived;
        let _turn = if is_queued { Some(self.crowd.entrance.acquire().await) } else { None };

        self.crowd.steps().begin(self.who.number, ActionKind::Enter, Instant::now());
        let mut player = Visitor::enter(&self.crowd, &mut self.who).await?;
        self.crowd.steps().end(self.who.number, false);
        if self.has_arrived {
            return Ok(player);
        }

        if player.farm().size() == 0 {
            player.settle(&mut self.who).await?;
        }
        if self.role == Role::Farmer && player.farm().size() == 1 {
            player.sell().await?;
        }
        self.has_arrived = true;
        self.crowd.arrived.set(self.crowd.arrived.get() + 1);
        Ok(player)
    }

    /// Gives commands on a fixed schedule, so that a slow answer also counts against the commands that it delays.
    async fn farm(&mut self, player: &mut Visitor) -> Result<(), StepError> {
        let interval = self.crowd.options.habits.command_every.0;
        self.skip_overdue_commands();
        loop {
            let due = *self.next_command.get_or_insert_with(|| Instant::now() + interval.mul_f64(self.rng.unit()));
            player.page().rest(due).await?;
            self.next_command = Some(due + interval);
            if self.crowd.is_playing.get() {
                match self.choose(player) {
                    Choice::Order(order) => {
                        if order.as_ref().is_some_and(|order| matches!(order.verb, Verb::Claim | Verb::Buy)) {
                            player.choose_field().await;
                        }
                        player.give(order, due).await?;
                    }
                    Choice::Cheer(field) => player.cheer(field, due).await?,
                    Choice::Post(kind, fetch) => player.post(kind, fetch, due).await?,
                }
            }
        }
    }

    fn skip_overdue_commands(&mut self) {
        while let Some(due) = self.next_command.filter(|due| *due < Instant::now()) {
            self.crowd.steps().skip(self.who.number, due);
            self.next_command = Some(due + self.crowd.options.habits.command_every.0);
        }
    }

    /// Answers an offer, or draws from the mix. What is not possible gives way to harvesting and planting.
    fn choose(&mut self, player: &mut Visitor) -> Choice {
        if let Some(trade) = player.page().take_offer() {
            return Choice::Post(ActionKind::Accept, Fetch::Accept(trade, self.rng.next_u64()));
        }

        let order = match self.crowd.options.habits.mix.draw(self.rng.unit()) {
            Intention::Farm => None,
            Intention::Claim => player.expansion(),
            Intention::Market => player.purchase().or_else(|| player.offer()),
            Intention::Trade => match player.farm().swap() {
                Some(swap) => return Choice::Post(ActionKind::Trade, Fetch::Swap(swap, self.rng.next_u64())),
                None => player.offer(),
            },
            Intention::Cheer => match player.farm().neighbours_fields().max_by_key(|_| self.rng.next_u64()) {
                Some(field) => return Choice::Cheer(field),
                None => None,
            },
            Intention::Document => {
                return Choice::Post(ActionKind::Document, Fetch::Document(self.who.home, self.rng.next_u64()));
            }
        };

        let harvest = || player.farm().harvest().filter(|(_, wait)| wait.is_zero()).map(|(order, _)| order);
        Choice::Order(order.or_else(harvest).or_else(|| player.planting()).or_else(|| player.expansion()))
    }

    /// Returns when the player leaves, after ten minutes on average.
    async fn watch(&mut self, player: &mut Visitor) -> Result<(), StepError> {
        loop {
            player.page().rest(Instant::now() + self.crowd.options.habits.move_every.0.mul_f64(self.rng.gap())).await?;
            match self.rng.below(10) {
                _ if !self.crowd.is_playing.get() => {}
                0 => return Ok(()),
                1 | 2 => player.zoom_out(AWAY).await?,
                _ => player.pan(AWAY).await?,
            }
        }
    }
}
