//! A player who farms in rounds, for the benchmarks of regions. It waits for each answer, so its latencies count from when it sends.
//!
//! | module | what it holds |
//! |---|---|
//! | `dealings` | purchases, trades, calls and orders |

mod dealings;

pub use dealings::{CALL_PRICE, neighbours};

use super::farm::FENCE_COST;
use super::fetch::Identity;
use super::page::Page;
use super::tally::Wait;
use super::visitor::Visitor;
use super::{Crowd, StepError};
use crate::population::rng::Rng;
use std::rc::Rc;
use std::time::Duration;
use tokio::time::Instant;

/// What a round includes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Round {
    /// Claim, harvest and plant.
    Land,
    /// Also wait for the harvest's acorns, and pay for a fence.
    LandAndWallet,
}

pub struct Settler {
    who: Identity,
    balance: u64,
    harvests: u32,
    player: Visitor,
    crowd: Rc<Crowd>,
    /// The mean pause before a command.
    pace: Duration,
    rng: Rng,
}

impl Settler {
    /// Registers, takes a field, and plants it.
    pub async fn arrive(crowd: &Rc<Crowd>, number: u32, pace: Duration) -> Result<Self, StepError> {
        let mut who = crowd.identity(number);
        let mut player = Visitor::enter(crowd, &mut who).await?;
        player.settle(&mut who).await?;
        Ok(Self {
            who,
            balance: crowd.rules.starting_acorns,
            harvests: 0,
            player,
            crowd: crowd.clone(),
            pace,
            rng: Rng::new(0, number, 2),
        })
    }

    pub fn who(&self) -> &Identity {
        &self.who
    }

    /// What the wallet must hold, by the answers so far.
    pub fn balance(&self) -> u64 {
        self.balance
    }

    pub fn harvests(&self) -> u32 {
        self.harvests
    }

    pub fn region(&self) -> &str {
        self.crowd.options.network.region(self.who.number)
    }

    /// Goes on with a new page at the gateways of `crowd`.
    pub async fn reconnect(&mut self, crowd: &Rc<Crowd>) -> Result<(), StepError> {
        (self.player, self.crowd) = (Visitor::resume(crowd, &self.who).await?, crowd.clone());
        Ok(())
    }

    /// Plays one round.
    pub async fn play(&mut self, round: Round) -> Result<(), StepError> {
        let due = self.pause(Duration::ZERO).await?;
        self.player.give(self.player.expansion(), due).await?;

        let (harvest, ripening) = self.player.farm().harvest().ok_or_else(|| StepError("a crop is gone".to_owned()))?;
        let due = self.pause(ripening).await?;
        self.balance += self.player.give(Some(harvest), due).await?;
        self.harvests += 1;
        if round == Round::LandAndWallet {
            self.see_balance().await?;
            self.crowd.note_wait(self.who.number, Wait::Wallet, due);
        }

        let due = self.pause(Duration::ZERO).await?;
        self.player.give(self.player.planting(), due).await?;

        if round == Round::LandAndWallet && self.balance >= FENCE_COST + dealings::SAVINGS {
            let due = self.pause(Duration::ZERO).await?;
            if let Some(fence) = self.player.farm().fence() {
                self.player.give(Some(fence), due).await?;
                self.balance -= FENCE_COST;
            }
        }
        Ok(())
    }

    /// Waits until the page shows the balance.
    pub async fn see_balance(&mut self) -> Result<(), StepError> {
        let is_shown = |page: &Page| page.acorns() == Some(self.balance);
        self.player.page().expect("the harvest's acorns", is_shown).await
    }

    /// Rests for a random time, so that the players do not act in step. Returns the time afterwards.
    async fn pause(&mut self, at_least: Duration) -> Result<Instant, StepError> {
        self.player.page().rest(Instant::now() + self.pace.mul_f64(2.0 * self.rng.unit()).max(at_least)).await?;
        Ok(Instant::now())
    }
}
