//! The farmers of the rest of the world. They give the crowd's mix of commands through the SDK, which costs far less than a page does.

use super::habits::{ACCOUNTS, COMMANDS, PLAYERS_PER_FARMER, Pace};
use super::sample::{MIN_DONE, Sample};
use crate::bench::drive::{Claimants, IN_FLIGHT, claim, submit_all};
use crate::bench::meter::Meter;
use client::{Client, Job, Success};
use futures_util::future::try_join_all;
use generator::Failure;
use generator::common::fresh_land::FreshLand;
use generator::common::stats::Distribution;
use generator::crowd::{VILLAGERS, plot};
use pacing::Grid;
use std::cell::{Cell, RefCell};
use std::time::{Duration, UNIX_EPOCH};
use world::{Acorns, Command, CropId, FieldId, Outcome, PlayerName};

/// A farmer's commands repeat after this many: eight plantings and harvests, two claims, an offer, and a neighbour's purchase.
const CYCLE: usize = 20;
/// The fields with which a farmer begins. A watcher has one.
const FARM: usize = 12;
const PRICE: Acorns = Acorns(1);
/// The part of the commands that change an owner.
const NEW_OWNERS: f64 = 3.0 / CYCLE as f64;
const RIPENING: Duration = Duration::from_millis(1_500);

pub struct Villages {
    names: Claimants,
    /// The middle of each online player's plot.
    homes: Vec<(u32, u32)>,
    /// Whether the farmers only claim.
    is_distant: bool,
    /// How fast they act, relative to the crowd.
    pub pace: f64,
    latency: RefCell<Distribution>,
    done: Cell<u64>,
}

impl Villages {
    /// Villages that are seen only from afar, where nothing but owners shows.
    pub async fn distant(client: &Client, homes: Vec<(u32, u32)>) -> Result<Self, Failure> {
        let names = Claimants::new(u32::try_from(homes.len().max(1) * ACCOUNTS)?);
        let latency = Distribution::of_times().into();
        let this = Self { names, homes, is_distant: true, pace: 1.0, latency, done: Cell::new(0) };

        let claims = |player: usize| {
            let name = this.name(player);
            let size = if player.is_multiple_of(PLAYERS_PER_FARMER) { FARM } else { 1 };
            plot(this.homes[player]).take(size).map(move |field| claim(name, field))
        };
        submit_all(client, &mut (0..this.players()).flat_map(claims)).await?;
        Ok(this)
    }

    /// Gives the players their land, and brings each farmer to another point of its cycle.
    pub async fn settle(client: &Client, homes: Vec<(u32, u32)>) -> Result<Self, Failure> {
        let this = Self { is_distant: false, ..Self::distant(client, homes).await? };
        submit_all(client, &mut (0..this.players()).map(|player| Job::Do(this.name(player), Command::Register)))
            .await?;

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

    /// Farms until the future is dropped, in large batches, which leave most of the machine to the measured server.
    pub async fn farm(&self, client: &Client) -> Result<(), Failure> {
        self.farm_through(std::slice::from_ref(client), Some(pacing::PUSHES), &|_, _| 0).await
    }

    /// Farms as gateways would, in batches on their `grid`. `route` gives the link for a player's job.
    pub async fn farm_through(
        &self,
        links: &[Client],
        grid: Option<Grid>,
        route: &dyn Fn(usize, &Job) -> usize,
    ) -> Result<(), Failure> {
        if self.homes.is_empty() {
            return Ok(());
        }

        let (submitters, completions): (Vec<_>, Vec<_>) = links.iter().map(|link| link.pipeline(IN_FLIGHT)).unzip();
        let mut pace = Pace::new(self.rate());
        let schedule = Pace::new(self.rate());

        // The last of several links leads to the driver's nodes, and a purchase waits for those too.
        let timed_links = links.len().max(2) - 1;
        let receive = async |(link, mut completions): (usize, client::Completions)| -> Result<(), Failure> {
            loop {
                let completion = completions.recv().await;
                if link < timed_links && !matches!(completion.result, Ok(Success::Settled { .. })) {
                    self.latency.borrow_mut().note(schedule.due(usize::try_from(completion.tag)?).elapsed());
                }
                self.done.set(self.done.get() + u64::from(completion.result.as_ref().is_ok_and(is_done)));
            }
        };
        let send = async {
            loop {
                while let Some(grid) = grid.filter(|_| !pace.is_due()) {
                    let wall_ms = u64::try_from(UNIX_EPOCH.elapsed()?.as_millis())?;
                    tokio::time::sleep(Duration::from_millis(grid.wait_ms(wall_ms))).await;
                }

                // A large prime scatters the turns, so that neighbours do not share a slot.
                let number = pace.next().await;
                let (farmer, round) = (number * 15_485_863 % self.farmers(), number / self.farmers());
                let job = self.command(farmer, farmer % CYCLE + round);
                submitters[route(farmer * PLAYERS_PER_FARMER, &job)].submit_all([(job, number as u64)]).await?;
            }
        };
        tokio::select! {
            ended = try_join_all(completions.into_iter().enumerate().map(receive)) => ended.map(drop),
            ended = send => ended,
        }
    }

    /// Measures a server, and how it serves these farmers.
    pub async fn sample(&self, meter: Meter, time: Duration) -> Result<Sample, Failure> {
        self.latency.replace(Distribution::of_times());
        self.done.set(0);
        let sample = Sample::take(meter, time).await?;

        let latency = self.latency.borrow();
        let done = self.done.get() as f64 / (self.rate() * time.as_secs_f64());
        let sample = sample.require(done >= MIN_DONE, || format!("{:.0} % of the commands were done", 100.0 * done));
        Ok(Sample { p99_ms: latency.ms(0.99), ..sample })
    }

    fn rate(&self) -> f64 {
        self.pace
            * if self.is_distant { NEW_OWNERS } else { 1.0 }
            * COMMANDS
            * (self.farmers() * PLAYERS_PER_FARMER) as f64
    }

    fn farmers(&self) -> usize {
        self.players().div_ceil(PLAYERS_PER_FARMER)
    }

    fn command(&self, farmer: usize, step: usize) -> Job {
        let (player, cycle) = (farmer * PLAYERS_PER_FARMER, step / CYCLE);
        let (name, field) = (self.name(player), |nth| self.field(player, nth));
        match step % CYCLE {
            _ if self.is_distant => claim(name, field(FARM + step - farmer % CYCLE)),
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
