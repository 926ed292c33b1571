//! The event loop of warm-up and measurement, for either kind of players. It injects the faults, scrapes the nodes and shows progress.

use super::faults::Faults;
use super::results::{FaultMark, Results, RunOutcome};
use super::scraper::{BoundaryScrapes, Scraper};
use super::servers::Server;
use super::sla_ranks::SlaRanks;
use super::timer::PreciseTimer;
use super::{Plan, SECOND};
use crate::profile::ActionKind;
use crate::progress::{Progress, Snapshot};
use crate::{Failure, Interrupted, Usage};
use client::{Client, Completion};
use harness::procfs;
use std::pin::Pin;
use std::time::{Duration, Instant, SystemTime};

/// The generator counts as saturated if the p99 of its own delay exceeds this,
const MAX_LATENESS: Duration = Duration::from_millis(5);
/// unless the p99 latency is more than this many times as long anyway.
const NEGLIGIBLE_RATIO: f64 = 4.0;
/// It also counts as saturated if it is behind at the end of more than this fraction of its seconds. A single second is noise.
const MAX_BEHIND_SHARE: f64 = 0.1;

/// Players whom a [`Runner`] drives. Times count from [`Players::begin`].
pub(super) trait Players {
    fn begin(&mut self, at: Instant);

    /// Begins what is due, and returns when something is due next.
    async fn step(&mut self, now: Duration) -> Result<Option<Duration>, Failure>;

    /// Waits for answers, unless the players are tasks that handle their own. It must be cancel safe.
    async fn answers(&mut self) -> Option<Vec<Completion>> {
        std::future::pending().await
    }

    /// Handles these answers, and all others that have arrived.
    async fn handle(&mut self, _answers: Option<Vec<Completion>>) -> Result<(), Failure> {
        Ok(())
    }

    /// Whether something that was due more than `limit` ago has not begun, by the generator's own fault.
    fn is_behind(&self, now: Duration, limit: Duration) -> bool;

    /// Ends a second of the results.
    fn end_second(&mut self, now: Duration) -> Activity<'_>;

    /// The measured time is over.
    fn end(&mut self, at: Duration);
}

/// What the players are doing.
pub(super) struct Activity<'a> {
    pub results: &'a Results,
    pub by_kind: [usize; ActionKind::ALL.len()],
    pub players: u32,
}

/// What a run has around it.
#[derive(Clone, Copy)]
pub(super) struct Runner<'a> {
    pub plan: &'a Plan,
    pub clients: &'a [Client],
    pub servers: &'a [Server],
}

/// The counters at one end of the measured time.
struct Counters {
    own_cpu_s: f64,
    overloads: u64,
    ranks: Option<SlaRanks>,
}

/// A run whose measured time is over.
pub(super) struct Measured {
    /// Still without the players' results and the servers' usage.
    pub outcome: RunOutcome,
    boundaries: BoundaryScrapes,
    scraper: Scraper,
}

impl Runner<'_> {
    /// Runs the warm-up and then the measured time.
    pub async fn measure(
        self,
        players: &mut impl Players,
        faults: &mut Faults,
        progress: &mut Progress,
        mut stop: Pin<&mut impl Future<Output = Interrupted>>,
    ) -> Result<Measured, Failure> {
        let timer = PreciseTimer::new()?;
        let mut scraper = Scraper::new(self.servers).await;
        tokio::select! {
            signal = &mut stop => return Err(signal.into()),
            started = self.await_start(progress) => started?,
        }

        let warm_up = self.plan.profile.run.warm_up.0;
        let end = warm_up + self.plan.profile.run.duration.0;
        let began_ms = u64::try_from(SystemTime::UNIX_EPOCH.elapsed()?.as_millis()).ok();
        let mut outcome = RunOutcome { began_ms, ..RunOutcome::default() };
        let mut boundaries = BoundaryScrapes::default();
        let mut before = None;
        let mut seconds_behind = 0_u32;
        let mut next_second = SECOND;

        let begin = Instant::now();
        players.begin(begin);
        while begin.elapsed() < end && outcome.interrupted.is_none() {
            let now = begin.elapsed();
            if before.is_none() && now >= warm_up {
                boundaries.scrape(self.servers);
                before = Some(self.counters().await?);
            }
            if now >= next_second {
                next_second += SECOND;
                seconds_behind += u32::from(players.is_behind(now, MAX_LATENESS));
                self.show(&players.end_second(now), &scraper, progress);
                // The parts of a run take turns, so that the nodes are scraped once a second in all.
                if now.as_secs() % u64::from(self.plan.part.of) == u64::from(self.plan.part.nth) {
                    scraper.scrape();
                }
            }
            if let Some(since) = now.checked_sub(warm_up) {
                for (kind, node) in faults.due(since)? {
                    let what = format!("{kind} {node}");
                    progress.event(&what);
                    outcome.faults.push(FaultMark { at_s: since.as_secs_f64(), what });
                }
            }

            let due =
                [players.step(now).await?, faults.next().map(|at| warm_up + at), before.is_none().then_some(warm_up)];
            let wake = due.into_iter().flatten().fold(next_second.min(end), Duration::min);
            let mut answers = None;
            tokio::select! {
                biased;
                first = players.answers() => answers = first,
                () = scraper.scraped() => {}
                signal = &mut stop => outcome.interrupted = Some(signal),
                fired = timer.after(wake.saturating_sub(begin.elapsed())) => fired?,
            }
            players.handle(answers).await?;
        }

        // Answers that come after the end do not count for the throughput, so neither does the time.
        let ended = begin.elapsed().min(end);
        players.end(ended);
        while next_second <= ended {
            next_second += SECOND;
            self.show(&players.end_second(ended), &scraper, progress);
        }

        boundaries.scrape(self.servers);
        let after = self.counters().await?;
        let before = before.as_ref().unwrap_or(&after);
        outcome.time = ended.saturating_sub(warm_up);
        outcome.client_cpu_s = after.own_cpu_s - before.own_cpu_s;
        outcome.retries = after.overloads - before.overloads;
        outcome.sla = after.ranks.clone().zip(before.ranks.as_ref()).map(|(all, earlier)| all.since(earlier));
        outcome.saturated = seconds_behind > 1 && f64::from(seconds_behind) > MAX_BEHIND_SHARE * ended.as_secs_f64();
        Ok(Measured { outcome, boundaries, scraper })
    }

    /// Adds the players' final results.
    pub async fn conclude(self, measured: Measured, results: Results, progress: &mut Progress) -> RunOutcome {
        let Measured { mut outcome, boundaries, scraper } = measured;
        for description in &results.violations {
            progress.event(&format!("WRONG ANSWER: {description}"));
        }

        let late_ms = results.late.ms(0.99);
        outcome.saturated |=
            late_ms > MAX_LATENESS.as_secs_f64() * 1e3 && late_ms > results.all.ms(0.99) / NEGLIGIBLE_RATIO;
        let usage = boundaries.usage(scraper.finish()).await.filter(|_| !self.servers.is_empty());
        RunOutcome { results, servers: usage.map(|usage| usage.shared_by(self.plan.part.of)), ..outcome }
    }

    async fn await_start(self, progress: &mut Progress) -> Result<(), Usage> {
        let Some(start_at) = self.plan.start_at else { return Ok(()) };
        let late =
            |_| Usage("the moment in --start-at passed before the players were ready: choose a later one".to_owned());
        let pause = start_at.duration_since(SystemTime::now()).map_err(late)?;

        progress.event(&format!("ready, {:.0} s before the players begin", pause.as_secs_f64()));
        tokio::time::sleep(pause).await;
        Ok(())
    }

    async fn counters(self) -> Result<Counters, Failure> {
        Ok(Counters {
            own_cpu_s: procfs::cpu_seconds(std::process::id())?,
            overloads: self.clients.iter().map(Client::overloads).sum(),
            ranks: SlaRanks::of(self.plan.profile.reads.sla.as_ref(), self.clients).await?,
        })
    }

    fn show(self, &Activity { results, by_kind, players }: &Activity<'_>, scraper: &Scraper, progress: &mut Progress) {
        let second = results.seconds.last().expect("it ended just now");
        let warm = Duration::from_secs(second.nth.into()) >= self.plan.profile.run.warm_up.0;
        progress.second(&Snapshot {
            second,
            results,
            warm,
            servers: self.servers,
            metrics: scraper.latest(),
            by_kind,
            players,
        });
    }
}

/// Resumes the paused nodes, and names those that stay down.
pub(super) fn undo_faults(mut faults: Faults, progress: &mut Progress) {
    match faults.undo() {
        Ok(down) => down.iter().for_each(|node| {
            progress.event(&format!("{node} is still down: `icefarm node --config` on its node.toml starts it"));
        }),
        Err(failure) => progress.event(&failure.to_string()),
    }
}
