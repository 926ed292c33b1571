//! A crowd in a run. The players are tasks with timers of their own; this file brings them online and records their steps.

use super::faults::Faults;
use super::recorder::Recorder;
use super::results::RunOutcome;
use super::runner::{Activity, Players, Runner, undo_faults};
use super::servers::Server;
use super::{Plan, SECOND};
use crate::common::grouped;
use crate::common::stats::Distribution;
use crate::crowd::steps::{EndedStep, StepEnd};
use crate::crowd::{self, Crowd, Options};
use crate::profile::{ActionKind, CrowdProfile, Timing};
use crate::progress::Progress;
use crate::protocol::dialer::raise_open_file_limit;
use crate::{Failure, Interrupted, Usage};
use harness::procfs;
use std::ops::Range;
use std::pin::pin;
use std::rc::Rc;
use std::time::{Duration, Instant};
use tokio::task::{AbortHandle, spawn_local};
use tokio::time::sleep;

/// How often the number of players online is adjusted.
const TICK: Duration = Duration::from_millis(10);
/// The open files beside the players' WebSockets.
const SPARE_FILES: u64 = 512;

/// Finds the gateways, and prepares this generator's players if there is an operator's token.
pub async fn prepare(
    plan: &Plan,
    habits: &CrowdProfile,
    servers: &[Server],
    progress: &mut Progress,
) -> Result<Rc<Crowd>, Failure> {
    let is_pinned = !plan.gateways.is_empty();
    let nodes = servers.iter().map(|server| server.http.clone()).collect();
    let gateways = if is_pinned { plan.gateways.clone() } else { crowd::find_gateways(&plan.dialer, nodes).await? };
    progress.event(&format!("gateways: {}", gateways.join(", ")));

    let options = Options {
        gateways: gateways.into(),
        is_pinned,
        dialer: plan.dialer.clone(),
        seed: plan.seed,
        habits: habits.clone(),
        players: plan.profile.players.count,
        ..Options::default()
    };
    let crowd = Crowd::new(options).await?;
    if plan.token.is_empty() {
        progress.event("without --cluster, each player registers as a newcomer when it comes online");
        return Ok(crowd);
    }

    let numbers = own_players(plan);
    let count = grouped(numbers.len() as u64);
    let begun = Instant::now();
    let mut preparing = pin!(crowd.prepare(numbers, &plan.token));
    let new = loop {
        tokio::select! {
            new = &mut preparing => break grouped(new?.into()),
            () = sleep(5 * SECOND) => progress.event(&format!("preparing: {} of {count} players", grouped(crowd.registered() as u64))),
        }
    };
    progress
        .event(&format!("{count} players are prepared, {new} of them new, in {:.1} s", begun.elapsed().as_secs_f64()));
    Ok(crowd.clone())
}

/// Must run in a `LocalSet`, with which the players end.
pub(super) async fn play(
    runner: Runner<'_>,
    habits: &CrowdProfile,
    progress: &mut Progress,
    stop: impl Future<Output = Interrupted>,
) -> Result<RunOutcome, Failure> {
    let Runner { plan, servers, .. } = runner;
    let numbers = own_players(plan);
    check_open_files(numbers.len() as u64)?;

    let mut stop = pin!(stop);
    let mut faults = Faults::new(&plan.profile.faults, servers)?;
    let memory = || procfs::memory_bytes(std::process::id(), "VmHWM");
    let memory_before = memory()?;
    let crowd = tokio::select! {
        signal = &mut stop => return Err(signal.into()),
        crowd = prepare(plan, habits, servers, progress) => crowd?,
    };

    let mut players = CrowdRun::new(crowd.clone(), habits, plan.profile.run, numbers);
    let mut measured = runner.measure(&mut players, &mut faults, progress, stop.as_mut()).await?;
    let outcome = &mut measured.outcome;

    progress.event("waiting for the last answers");
    players.drain().await;
    undo_faults(faults, progress);
    outcome.crowd = Some(crowd.take_tally());
    outcome.bytes_per_player = memory()?.saturating_sub(memory_before) / players.counts.len().max(1) as u64;
    outcome.steps = Distribution::counting(players.counts.into_iter());

    if outcome.interrupted.is_none() {
        progress.event("comparing the land with the commands");
        tokio::select! {
            signal = &mut stop => outcome.interrupted = Some(signal),
            audit = crowd.audit() => match audit {
                Ok(audit) => {
                    outcome.checked.fields = audit.fields as usize;
                    if let Some(first) = audit.first_mismatch {
                        players.recorder.wrong(format!("{} commands are lost, and {} doubled: {first}", audit.lost, audit.doubled));
                    }
                }
                Err(failure) => outcome.unchecked = Some(failure.to_string()),
            },
        }
    }
    Ok(runner.conclude(measured, players.recorder.finish(), progress).await)
}

fn own_players(plan: &Plan) -> Range<u32> {
    let first_of = |part: u32| {
        let first = u64::from(plan.profile.players.count) * u64::from(part) / u64::from(plan.part.of);
        u32::try_from(first).expect("it is at most the number of players")
    };
    first_of(plan.part.nth)..first_of(plan.part.nth + 1)
}

/// Fails unless this process may open a socket for each player.
pub fn check_open_files(players: u64) -> Result<(), Usage> {
    let limit = raise_open_file_limit();
    if limit >= players + SPARE_FILES {
        return Ok(());
    }
    Err(Usage(format!(
        "{players} players need {} open files, and the limit is {limit}: raise `ulimit -Hn`, or divide the players with `run --part`",
        players + SPARE_FILES
    )))
}

struct CrowdRun<'a> {
    crowd: Rc<Crowd>,
    habits: &'a CrowdProfile,
    timing: Timing,
    numbers: Range<u32>,
    /// The tasks of the first of these players.
    online: Vec<(u32, AbortHandle)>,
    /// Each player's steps in the measured time.
    counts: Vec<u32>,
    recorder: Recorder,
    begin: Instant,
    measured: Range<Duration>,
    is_warm: bool,
    next_tick: Duration,
}

impl<'a> CrowdRun<'a> {
    fn new(crowd: Rc<Crowd>, habits: &'a CrowdProfile, timing: Timing, numbers: Range<u32>) -> Self {
        Self {
            crowd,
            habits,
            timing,
            online: Vec::new(),
            counts: vec![0; numbers.len()],
            numbers,
            recorder: Recorder::new(Vec::new()),
            begin: Instant::now(),
            measured: timing.warm_up.0..timing.warm_up.0 + timing.duration.0,
            is_warm: false,
            next_tick: Duration::ZERO,
        }
    }

    /// A player who waits for an answer leaves only afterwards, so that no slow step goes unrecorded.
    fn set_online(&mut self, count: usize) {
        for number in self.numbers.clone().take(count).skip(self.online.len()) {
            self.online.push((number, spawn_local(self.crowd.play_as(number)).abort_handle()));
        }
        while self.online.len() > count
            && let Some((_, task)) = self.online.pop_if(|(number, _)| !self.crowd.steps().is_waiting(*number))
        {
            task.abort();
        }
    }

    fn record_steps(&mut self) {
        let ended = self.crowd.steps().take_ended();
        for EndedStep { player, due, at, end } in ended {
            let is_measured = self.measured.contains(&(due.into_std() - self.begin));
            if is_measured {
                self.recorder.due();
                self.counts[(player - self.numbers.start) as usize] += 1;
            }

            match end {
                StepEnd::Answered { kind, .. } if at - due > self.timing.timeout.0 => {
                    self.recorder.error(0, Some(kind), "timeout", at - due, is_measured);
                }
                StepEnd::Answered { kind, is_rejected } => {
                    self.recorder.answered(0, kind, at - due, is_measured);
                    if self.measured.contains(&(at.into_std() - self.begin)) {
                        // Syncs are measured only for prepared players, who enter without a command.
                        self.recorder.counts(0, kind.is_write() && kind != ActionKind::Enter);
                    }
                    if is_rejected && is_measured {
                        self.recorder.rejected(kind);
                    }
                }
                StepEnd::Failed { kind, reason } => {
                    // A player who has been stuck since the warm-up is missing from the measured load.
                    let counts = due.into_std() - self.begin < self.measured.end && self.is_warm;
                    self.recorder.error(0, kind, &reason, (at - due).max(self.timing.timeout.0), counts);
                }
            }
        }
    }

    /// Waits for the steps that have begun, and takes all players offline.
    async fn drain(&mut self) {
        let deadline = Instant::now() + self.timing.timeout.0;
        while self.crowd.steps().waiting().len() > 0 && Instant::now() < deadline {
            sleep(TICK).await;
        }

        let unanswered: Vec<_> = self.crowd.steps().waiting().collect();
        for (player, _) in unanswered {
            self.crowd.steps().fail(player, "timeout");
        }
        self.record_steps();
        self.set_online(0);
    }
}

impl Players for CrowdRun<'_> {
    fn begin(&mut self, at: Instant) {
        self.begin = at;
        self.crowd.begin_play();
    }

    async fn step(&mut self, now: Duration) -> Result<Option<Duration>, Failure> {
        self.record_steps();
        if !self.is_warm && now >= self.measured.start {
            self.is_warm = true;
            self.crowd.take_tally();
        }

        if now >= self.next_tick {
            // A new task waits behind the players that are ready to run, so it measures their delay.
            spawn_local(async {}).await?;
            if self.is_warm {
                self.recorder.began(self.begin.elapsed().saturating_sub(self.next_tick), Duration::ZERO);
            }
            self.next_tick = now + TICK;

            #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a share of a count")]
            self.set_online((self.habits.online_at(now, self.timing) * self.numbers.len() as f64).round() as usize);
        }
        Ok(Some(self.next_tick))
    }

    fn is_behind(&self, now: Duration, limit: Duration) -> bool {
        now > self.next_tick + limit
    }

    fn end_second(&mut self, _: Duration) -> Activity<'_> {
        self.record_steps();
        let mut by_kind = [0; ActionKind::ALL.len()];
        self.crowd.steps().waiting().for_each(|(_, kind)| by_kind[kind.index()] += 1);

        let players = u32::try_from(self.crowd.roster().online()).unwrap_or(u32::MAX);
        self.recorder.online(players);
        self.recorder.tick(by_kind.iter().sum());
        Activity { results: self.recorder.results(), by_kind, players }
    }

    fn end(&mut self, at: Duration) {
        self.measured.end = at;
        self.crowd.end_play();
    }
}
