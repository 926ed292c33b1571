//! The load of the benchmarks that use the SDK: claims of free land, as fast as possible, or at a fixed rate during a disturbance.

use super::report::Figures;
use client::{Client, Job, Success};
use futures_util::FutureExt;
use generator::closed_loop::Timing;
use generator::cluster::total;
use generator::common::fresh_land::FreshLand;
use generator::common::stats::{Distribution, figure};
use generator::population::names::Names;
use generator::{Failure, WrongAnswer, closed_loop};
use serde::Serialize;
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::{Duration, Instant};
use world::{CharacterId, Command, Deed, FieldId, Outcome, PlayerName};

/// The usual numbers of commands in flight, and of claims in each chunk.
pub const IN_FLIGHT: usize = 4_096;
pub const PER_CHUNK: u32 = 32;
/// As many players as the game expects claim land, unless the command line says otherwise.
pub const PLAYERS: u32 = 1_000_000;

/// The players that claim, each in turn. Their names have the maximum length, so that a claim has its full size.
#[derive(Debug)]
pub struct Claimants {
    names: Vec<PlayerName>,
    /// How many claims in a row a player makes.
    each: usize,
    /// How many claims were made before.
    made: usize,
}

impl Claimants {
    /// At least one player; they claim a field each in turn.
    pub fn new(players: u32) -> Self {
        Self::with_farms(players, 1)
    }

    /// At least one player; they claim this many fields each in turn: the fields lie side by side.
    pub fn with_farms(players: u32, each: usize) -> Self {
        let names = Names::new(0, world::name::MAX_NAME);
        Self { names: (0..players.max(1)).map(|nth| names.of(nth)).collect(), each: each.max(1), made: 0 }
    }

    /// Advances past this many claims.
    pub fn skip(&mut self, claims: usize) {
        self.made += claims;
    }

    /// The player who makes this claim.
    pub fn nth(&self, nth: usize) -> PlayerName {
        self.names[(self.made + nth) / self.each % self.names.len()]
    }
}

/// How long measuring waits while connections and batches reach their final size.
const WARM_UP: Duration = Duration::from_secs(1);

/// When a loop ends.
#[derive(Clone, Copy, Debug)]
pub enum Until {
    /// After this much measured time. [`Claims::run`] warms up first.
    Time(Duration),
    /// After this many operations, with no warm-up.
    Count(u64),
}

/// The results of a loop, without the warm-up.
#[derive(Debug)]
pub struct Outcomes {
    /// Claims that were acknowledged, including the warm-up.
    pub all_claims: u64,
    /// The time that was measured.
    pub time: Duration,
    /// From submission to answer, for each claim that was acknowledged in that time.
    pub latency: Distribution,
}

impl Outcomes {
    /// Claims per second.
    pub fn per_s(&self) -> f64 {
        self.latency.histogram().len() as f64 / self.time.as_secs_f64()
    }
}

/// The job that claims `field` for `player`.
pub fn claim(player: PlayerName, field: FieldId) -> Job {
    Job::Do(player, Command::Claim { field, character: CharacterId(0) })
}

/// Checks the answer to a claim of a field that was free.
pub fn check_claimed(player: PlayerName, field: FieldId, success: &Success) -> Result<(), Failure> {
    match success {
        Success::Command { outcome: Outcome::Done { deed: Deed::Claimed, field: view }, .. }
            if view.field == field && view.owner == Some(player) =>
        {
            Ok(())
        }
        other => Err(WrongAnswer(format!("{player} claimed the free {field}: {other:?}")).into()),
    }
}

/// Claims each of these free fields for its player.
pub async fn claim_all(
    client: &Client,
    claims: &mut dyn Iterator<Item = (PlayerName, FieldId)>,
) -> Result<(), Failure> {
    let jobs = claims.map(|(player, field)| (claim(player, field), (player, field)));
    closed_loop::run(client, IN_FLIGHT, jobs, |(player, field), done, _| check_claimed(player, field, done)).await
}

/// Gives commands, each of which must end in this kind of `deed`.
pub async fn do_all(
    client: &Client,
    deed: Deed,
    commands: &mut dyn Iterator<Item = (PlayerName, Command)>,
) -> Result<(), Failure> {
    let jobs = commands.map(|(player, command)| {
        let field = command.field();
        (Job::Do(player, command), field)
    });
    let is_expected = |done: &Deed| std::mem::discriminant(done) == std::mem::discriminant(&deed);
    closed_loop::run(client, IN_FLIGHT, jobs, |field, success, _| match success {
        Success::Command { outcome: Outcome::Done { deed, .. }, .. } if is_expected(deed) => Ok(()),
        other => Err(WrongAnswer(format!("{field:?} should be {deed:?}: {other:?}")).into()),
    })
    .await
}

/// Runs jobs that must be answered, whatever their outcomes.
pub async fn submit_all(client: &Client, jobs: &mut dyn Iterator<Item = Job>) -> Result<(), Failure> {
    closed_loop::run(client, IN_FLIGHT, jobs.map(|job| (job, "preparing")), |_, _, _| Ok(())).await
}

/// Claims of fresh fields for all players in turn. Any answer but a successful claim ends the run.
pub struct Claims {
    pub client: Client,
    pub land: Rc<RefCell<FreshLand>>,
    pub players: Claimants,
    pub per_chunk: u32,
    pub in_flight: usize,
}

impl Claims {
    /// Claims in a closed loop.
    pub async fn run(&self, until: Until) -> Result<Outcomes, Failure> {
        // A new round starts in chunks of its own.
        self.land.borrow_mut().leave_chunk();
        let begun = Instant::now();
        let (warm, end, count) = match until {
            Until::Time(time) => (begun + WARM_UP, Some(begun + WARM_UP + time), usize::MAX),
            Until::Count(count) => (begun, None, usize::try_from(count)?),
        };

        let mut latency = Distribution::of_times();
        let is_open = |nth| nth < count && end.is_none_or(|end| Instant::now() < end);
        let mut note = |took: Timing| {
            if took.ended >= warm && end.is_none_or(|end| took.ended < end) {
                latency.note(took.time());
            }
        };
        let all_claims = self.drive(None, &is_open, &mut note).await?;
        Ok(Outcomes { all_claims, time: end.map_or(begun.elapsed(), |end| end - warm), latency })
    }

    /// The same claims at `rate` a second.
    pub fn at(&self, rate: f64) -> OpenLoop<'_> {
        OpenLoop { claims: self, rate, answered: Cell::new(0), latency: RefCell::default() }
    }

    /// Returns the number of claims.
    async fn drive(
        &self,
        rate: Option<f64>,
        is_open: &dyn Fn(usize) -> bool,
        note: &mut dyn FnMut(Timing),
    ) -> Result<u64, Failure> {
        let jobs = (0..usize::MAX).take_while(|nth| is_open(*nth)).map(|nth| {
            let field = self.land.borrow_mut().next(self.per_chunk);
            let player = self.players.nth(nth);
            (claim(player, field), (field, player))
        });

        let mut answered = 0;
        closed_loop::run_at(&self.client, self.in_flight, rate, jobs, |(field, player), success, took| {
            answered += 1;
            note(took);
            check_claimed(player, field, success)
        })
        .await?;
        Ok(answered)
    }
}

/// Claims at a steady rate. A claim's latency counts from when it was due.
pub struct OpenLoop<'a> {
    claims: &'a Claims,
    rate: f64,
    answered: Cell<u64>,
    latency: RefCell<Distribution>,
}

/// What one step of a disturbance took, and what players noticed of it.
#[derive(Debug, Serialize)]
pub struct Step {
    what: String,
    pub seconds: f64,
    /// Bytes of checkpoints that went from node to node, in millions.
    pub moved_mb: f64,
    pub claims: u64,
    p99_ms: f64,
    max_ms: f64,
}

impl OpenLoop<'_> {
    /// The number of answers so far.
    pub fn answered(&self) -> u64 {
        self.answered.get()
    }

    /// Claims for as long as `work` takes, and then waits for the last answers.
    pub async fn during<T>(&self, work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
        let is_working = Cell::new(true);
        let work = Box::pin(work).inspect(|_| is_working.set(false));
        let is_open = |_| is_working.get();
        let mut note = |took: Timing| {
            self.answered.set(self.answered.get() + 1);
            self.latency.borrow_mut().note(took.time());
        };
        Ok(tokio::try_join!(self.claims.drive(Some(self.rate), &is_open, &mut note), work)?.1)
    }

    /// Measures one step of the work of [`Self::during`].
    pub async fn step(&self, what: &str, work: impl Future<Output = Result<(), Failure>>) -> Result<Step, Failure> {
        let moved = || total(&self.claims.client, |node| node.snapshot_bytes);
        let moved_before = moved().await?;
        self.latency.take();
        let begun = Instant::now();
        work.await?;

        let latency = self.latency.take();
        let step = Step {
            what: what.to_owned(),
            seconds: begun.elapsed().as_secs_f64(),
            moved_mb: figure(moved().await?.saturating_sub(moved_before)) / 1e6,
            claims: latency.histogram().len(),
            p99_ms: latency.ms(0.99),
            max_ms: latency.ms(1.0),
        };
        eprintln!("{}", Figures::of(&step).line());
        Ok(step)
    }
}
