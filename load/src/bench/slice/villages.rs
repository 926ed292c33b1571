//! The farmers of the rest of the world. They give the crowd's mix of commands through the SDK, which costs far less than a page does.

use super::habits::{ACCOUNTS, COMMANDS, PLAYERS_PER_FARMER, Pace};
use crate::bench::drive::{Claimants, IN_FLIGHT, claim, submit_all};
use client::{Client, Job, Success};
use futures_util::future::try_join_all;
use generator::Failure;
use generator::common::fresh_land::FreshLand;
use generator::common::stats::Distribution;
use generator::crowd::{VILLAGERS, plot};
use std::cell::{Cell, RefCell};
use std::time::Duration;
use world::{Acorns, Command, CropId, FieldId, Outcome, PlayerName};

/// A farmer's commands repeat after this many: eight plantings and harvests, two claims, an offer, and a neighbour's purchase.
const CYCLE: usize = 20;
/// The fields with which a farmer begins. A watcher has one.
const FARM: usize = 12;
const PRICE: Acorns = Acorns(1);
const BATCH_TIME: Duration = Duration::from_millis(20);
const RIPENING: Duration = Duration::from_millis(1_500);

pub struct Villages {
    names: Claimants,
    /// The middle of each online player's plot.
    homes: Vec<(u32, u32)>,
    latency: RefCell<Distribution>,
    failed: Cell<u64>,
}

/// How the farmers were served.
pub struct Service {
    pub p99_ms: f64,
    /// The commands that have taken effect, as a part of those that were due.
    pub done: f64,
}

impl Villages {
    /// Gives the players their land, and brings each farmer to another point of its cycle.
    pub async fn settle(client: &Client, homes: Vec<(u32, u32)>) -> Result<Self, Failure> {
        let names = Claimants::new(u32::try_from(homes.len() * ACCOUNTS)?);
        let this = Self { names, homes, latency: Distribution::of_times().into(), failed: Cell::new(0) };

        let claims = |player: usize| {
            let (name, size) = (this.name(player), if player.is_multiple_of(PLAYERS_PER_FARMER) { FARM } else { 1 });
            plot(this.homes[player]).take(size).map(move |field| claim(name, field))
        };
        submit_all(client, &mut (0..this.players()).map(|player| Job::Do(this.name(player), Command::Register)))
            .await?;
        submit_all(client, &mut (0..this.players()).flat_map(claims)).await?;

        // A harvest earns what a purchase costs.
        for step in [0, 1] {
            submit_all(client, &mut (0..this.farmers()).map(|farmer| this.command(farmer, step))).await?;
            tokio::time::sleep(RIPENING).await;
        }
        submit_all(client, &mut (1..this.farmers()).step_by(2).map(|farmer| this.command(farmer, farmer % CYCLE - 1)))
            .await?;
        Ok(this)
    }

    /// Adds the accounts that are offline, each with a field elsewhere.
    pub async fn add_dormant(&self, client: &Client) -> Result<(), Failure> {
        let mut land = FreshLand::new(client.terrain(), 0);
        let names = (self.players()..self.players() * ACCOUNTS).map(|player| self.name(player));
        submit_all(
            client,
            &mut names.flat_map(|name| [Job::Do(name, Command::Register), claim(name, land.next(VILLAGERS))]),
        )
        .await
    }

    pub fn players(&self) -> usize {
        self.homes.len()
    }

    pub fn name(&self, player: usize) -> PlayerName {
        self.names.nth(player)
    }

    /// The `nth` field of a player's plot.
    pub fn field(&self, player: usize, nth: usize) -> FieldId {
        plot(self.homes[player]).nth(nth).expect("a run ends before a farmer has claimed its whole plot")
    }

    /// Farms until the future is dropped. The farmers are spread over the `links`. With a single one, the node is not what is
    /// measured, and batches leave more of the machine to the server that is.
    pub async fn farm(&self, links: &[Client]) -> Result<(), Failure> {
        let (submitters, completions): (Vec<_>, Vec<_>) = links.iter().map(|link| link.pipeline(IN_FLIGHT)).unzip();
        let (mut pace, schedule) = (Pace::new(self.rate()), Pace::new(self.rate()));

        let receive = async |mut completions: client::Completions| -> Result<(), Failure> {
            loop {
                let completion = completions.recv().await;
                self.latency.borrow_mut().note(schedule.due(usize::try_from(completion.tag)?).elapsed());
                self.failed.set(self.failed.get() + u64::from(!completion.result.as_ref().is_ok_and(is_done)));
            }
        };
        let send = async {
            loop {
                if links.len() == 1 && !pace.is_due() {
                    tokio::time::sleep(BATCH_TIME).await;
                }

                // A large prime scatters the turns, so that neighbours do not share a slot.
                let number = pace.next().await;
                let (farmer, round) = (number * 15_485_863 % self.farmers(), number / self.farmers());
                let job = self.command(farmer, farmer % CYCLE + round);
                submitters[farmer % links.len()].submit_all([(job, number as u64)]).await?;
            }
        };
        tokio::select! {
            ended = try_join_all(completions.into_iter().map(receive)) => ended.map(drop),
            ended = send => ended,
        }
    }

    /// The service since the last call, which was `time` ago.
    pub fn take_service(&self, time: Duration) -> Service {
        let latency = self.latency.replace(Distribution::of_times());
        let done = latency.histogram().len() - self.failed.take();
        Service { p99_ms: latency.ms(0.99), done: done as f64 / self.rate() / time.as_secs_f64() }
    }

    fn rate(&self) -> f64 {
        COMMANDS * (self.farmers() * PLAYERS_PER_FARMER) as f64
    }

    fn farmers(&self) -> usize {
        self.players().div_ceil(PLAYERS_PER_FARMER)
    }

    fn command(&self, farmer: usize, step: usize) -> Job {
        let (player, cycle) = (farmer * PLAYERS_PER_FARMER, step / CYCLE);
        let (name, field) = (self.name(player), |nth| self.field(player, nth));
        match step % CYCLE {
            nth @ 16..=17 => claim(name, field(FARM + 2 * cycle + nth % 2)),
            18 => Job::Do(name, Command::Offer { field: field(1 + cycle), price: Some(PRICE) }),
            19 => {
                let neighbour = self.name((farmer + 1) % self.farmers() * PLAYERS_PER_FARMER);
                Job::Do(neighbour, Command::Buy { field: field(1 + cycle), at_most: PRICE, version: None })
            }
            nth if nth.is_multiple_of(2) => Job::Do(name, Command::Plant { field: field(0), crop: CropId(0) }),
            _ => Job::Do(name, Command::Harvest { field: field(0) }),
        }
    }
}

fn is_done(success: &Success) -> bool {
    matches!(
        success,
        Success::Command { outcome: Outcome::Done { .. }, .. } | Success::Settled { outcome: Outcome::Done { .. }, .. }
    )
}
