//! The arrival process: decides which player acts when.
//!
//! In an open loop each player acts at its own pace, no matter how fast the answers come: the gaps between its actions are exponentially
//! distributed, so all players together form a Poisson process. The rate may change during the run, so gaps are measured not in seconds but
//! in *work*, and the rate curve determines how much work is done per second. A change of the rate thus speeds up or slows down all players
//! at once. A player whose last action is still under way when the next one is due begins late; its latency counts from when it was due
//! (leaving that out is called *coordinated omission*, after Gil Tene).
//!
//! In a closed loop the next player acts as soon as any player has been answered.

use crate::population::rng::Rng;
use crate::profile::{Curve, Join};
use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::ops::Range;
use std::time::Duration;

/// The rate is treated as constant for this long.
const TICK: Duration = Duration::from_millis(1);

/// The work done is sampled once in this many ticks, to find the time at which an overdue turn was due.
const REMEMBERED: u32 = 10;

/// Decides which player acts when.
#[derive(Debug)]
pub enum Arrivals {
    /// An open loop: each player acts at its own pace.
    Open(Box<Open>),
    /// A closed loop: a player acts whenever an answer makes room.
    Closed(Closed),
}

/// An open loop: each player acts at its own pace.
#[derive(Debug)]
pub struct Open {
    curve: Curve,
    players: f64,
    seed: u64,
    warm_up: Duration,
    /// The amount of work at which each waiting player acts next.
    due: BinaryHeap<Reverse<Due>>,
    /// The work done by `time`, and the work done in the tick that begins there; both in units of a player's mean gap.
    work: f64,
    tick_work: f64,
    time: Duration,
    /// The work done by every tenth tick.
    past: Vec<f64>,
    ticks: u32,
    /// The players who have not joined yet.
    joiners: Option<Joiners>,
}

/// Players who join at random moments, one after the other.
#[derive(Clone, Debug)]
struct Joiners {
    players: Range<u32>,
    /// When the next of them joins, and when all have joined.
    next: Duration,
    end: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Due {
    /// The bits of a positive number; they sort in the same order as the number.
    work: u64,
    player: u32,
    /// When the player's last action ended, in milliseconds of the run.
    free_ms: u32,
}

/// A closed loop: a player acts whenever an answer makes room.
#[derive(Debug)]
pub struct Closed {
    /// The players that wait for their turn, in order.
    waiting: VecDeque<u32>,
    /// How many more players may act now.
    room: usize,
}

/// One player's turn to act.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Turn {
    /// The player whose turn it is.
    pub player: u32,
    /// When the turn was due, since the beginning of the run; the latency counts from here.
    pub at: Duration,
    /// When the player could have taken it: when it was due, or when the player's last action ended, if that was later. A delay up to here
    /// is the cluster's, and one from here on is the generator's.
    pub ready: Duration,
    /// The work at which it was due; the player's next turn depends on it.
    work: f64,
}

impl Turn {
    /// The same turn, if its player could not take it before this moment.
    #[must_use]
    pub fn delayed_until(self, ready: Duration) -> Self {
        Self { ready, ..self }
    }
}

impl Arrivals {
    /// An open loop. Each of the `players` begins at a time of its own, or when it joins; the curve's time begins at the end of the
    /// warm-up.
    pub fn open(curve: Curve, players: Range<u32>, join: Option<Join>, seed: u64, warm_up: Duration) -> Self {
        let mut open = Open {
            curve,
            players: f64::from(players.end - players.start),
            seed,
            warm_up,
            due: BinaryHeap::new(),
            work: 0.0,
            tick_work: 0.0,
            time: Duration::ZERO,
            past: vec![0.0],
            ticks: 0,
            joiners: None,
        };
        open.tick_work = open.work_of_tick();
        if let Some(join) = join {
            let begin = warm_up + join.at.0;
            open.joiners = Joiners { players, next: begin, end: begin + join.over.0 }.after(begin, seed);
        } else {
            let first = |player| Reverse(Due { work: gap(seed, player, u32::MAX).to_bits(), player, free_ms: 0 });
            open.due = players.map(first).collect::<Vec<_>>().into();
        }
        Self::Open(Box::new(open))
    }

    /// A closed loop in which `in_flight` players act at any time.
    pub fn closed(players: Range<u32>, in_flight: usize) -> Self {
        Self::Closed(Closed { waiting: players.collect(), room: in_flight })
    }

    /// The next player whose turn has come, if any.
    pub fn next(&mut self, now: Duration) -> Option<Turn> {
        match self {
            Self::Open(open) => open.next(now),
            Self::Closed(closed) => closed.next(now),
        }
    }

    /// The next turn of an open loop that was due by `end` and has not been taken, if any. (A closed loop owes none.)
    pub fn overdue(&mut self, end: Duration) -> Option<Turn> {
        match self {
            Self::Open(open) => open.next(end),
            Self::Closed(_) => None,
        }
    }

    /// The approximate time of the next turn; `None` if it has to wait for an answer.
    pub fn wake(&self) -> Option<Duration> {
        match self {
            Self::Open(open) => open.wake(),
            Self::Closed(_) => None,
        }
    }

    /// Records that the player's action has ended now, which was its `steps`th.
    pub fn ended(&mut self, turn: Turn, steps: u32, now: Duration) {
        match self {
            Self::Open(open) => {
                let Turn { player, work, .. } = turn;
                let work = (work + gap(open.seed, player, steps)).to_bits();
                let free_ms = u32::try_from(now.as_millis()).unwrap_or(u32::MAX);
                open.due.push(Reverse(Due { work, player, free_ms }));
            }
            Self::Closed(closed) => {
                closed.room += 1;
                closed.waiting.push_back(turn.player);
            }
        }
    }

    /// Records that the player has now waited for something that is not measured, such as a change in its view. Nothing was due meanwhile:
    /// the wait must not look like a delay of the next action.
    pub fn waited(&mut self, turn: Turn, steps: u32, now: Duration) {
        let work = match self {
            Self::Open(open) => open.work_by(now),
            Self::Closed(_) => turn.work,
        };
        self.ended(Turn { work, ..turn }, steps, now);
    }

    /// The turns after this one, its `steps`th, that were due by `end` for a player who has been blocked until `now`. A closed loop has none.
    pub fn missed_turns(&mut self, turn: Turn, steps: u32, end: Duration, now: Duration) -> Vec<Turn> {
        match self {
            Self::Open(open) => open.later(turn, steps, end).map(|turn| turn.delayed_until(now)).collect(),
            Self::Closed(_) => Vec::new(),
        }
    }

    /// Whether a player could have acted more than `late` ago, and has not.
    pub fn is_behind(&self, now: Duration, late: Duration) -> bool {
        matches!(self, Self::Open(open) if open.ready().is_some_and(|ready| ready + late < now))
    }
}

impl Open {
    fn next(&mut self, now: Duration) -> Option<Turn> {
        loop {
            if self.joiners.is_some()
                && let Some(turn) = self.join(now)
            {
                return Some(turn);
            }
            let first = self.due.peek().copied();
            if first.is_none() && self.joiners.is_none() {
                return None;
            }
            if let Some(Reverse(Due { work, player, free_ms })) = first
                && let Some(at) = self.within_tick(f64::from_bits(work))
            {
                if at > now {
                    return None;
                }
                self.due.pop();
                let ready = at.max(Duration::from_millis(free_ms.into()));
                return Some(Turn { player, at, ready, work: f64::from_bits(work) });
            }
            if self.time + TICK > now {
                return None;
            }
            self.tick();
        }
    }

    fn tick(&mut self) {
        self.work += self.tick_work;
        self.time += TICK;
        self.ticks += 1;
        if self.ticks.is_multiple_of(REMEMBERED) {
            self.past.push(self.work);
        }
        self.tick_work = self.work_of_tick();
    }

    /// The work that is done by `now`.
    fn work_by(&mut self, now: Duration) -> f64 {
        while self.time + TICK <= now {
            self.tick();
        }
        self.work + self.tick_work * (now.saturating_sub(self.time).as_secs_f64() / TICK.as_secs_f64())
    }

    /// The turns that follow this one, up to `end`, as if no answer were missing.
    fn later(&mut self, turn: Turn, steps: u32, end: Duration) -> impl Iterator<Item = Turn> {
        while self.time + TICK <= end {
            self.tick();
        }
        let (open, mut work) = (&*self, turn.work);
        let turns = (steps..).map_while(move |steps| {
            work += gap(open.seed, turn.player, steps);
            let at = open.within_tick(work)?;
            Some(Turn { at, ready: at, work, ..turn })
        });
        turns.take_while(move |turn| turn.at < end)
    }

    /// The first turn of a newcomer who joins within this tick, if that is not in the future.
    fn join(&mut self, now: Duration) -> Option<Turn> {
        let joiners = self.joiners.as_ref()?;
        let (player, at) = (joiners.players.start, joiners.next);
        if at > now || at >= self.time + TICK {
            return None;
        }
        let into = at.saturating_sub(self.time).as_secs_f64() / TICK.as_secs_f64();
        self.joiners = self.joiners.take().and_then(|joiners| joiners.joined(self.seed));
        Some(Turn { player, at, ready: at, work: self.work + self.tick_work * into })
    }

    fn wake(&self) -> Option<Duration> {
        self.first().map(|(due, _)| due).into_iter().chain(self.next_joiner()).min()
    }

    /// When the next player could act.
    fn ready(&self) -> Option<Duration> {
        self.first().map(|(due, free)| due.max(free)).into_iter().chain(self.next_joiner()).min()
    }

    /// When the first of the waiting players is due, and since when it has been free.
    fn first(&self) -> Option<(Duration, Duration)> {
        let Reverse(Due { work, free_ms, .. }) = *self.due.peek()?;
        // The rate may change after this tick, so check again then.
        let due = self.within_tick(f64::from_bits(work)).unwrap_or(self.time + TICK);
        Some((due, Duration::from_millis(free_ms.into())))
    }

    fn next_joiner(&self) -> Option<Duration> {
        self.joiners.as_ref().map(|joiners| joiners.next)
    }

    /// The time at which this much work is done, if that is in the past or within this tick.
    fn within_tick(&self, work: f64) -> Option<Duration> {
        let into = work - self.work;
        if into < 0.0 {
            return Some(self.when(work));
        }
        (into < self.tick_work).then(|| self.time + TICK.mul_f64(into / self.tick_work))
    }

    /// The time in the past at which this much work was done, interpolated between samples.
    fn when(&self, work: f64) -> Duration {
        let after = self.past.partition_point(|done| *done <= work).max(1);
        let (from, before) = (TICK * REMEMBERED * u32::try_from(after - 1).unwrap_or(u32::MAX), self.past[after - 1]);
        let (to, then) = match self.past.get(after) {
            Some(then) => (from + TICK * REMEMBERED, *then),
            None => (self.time, self.work),
        };
        let share = (work - before) / (then - before).max(f64::MIN_POSITIVE);
        from + to.saturating_sub(from).mul_f64(share.clamp(0.0, 1.0))
    }

    fn work_of_tick(&self) -> f64 {
        self.curve.at(self.time.saturating_sub(self.warm_up)) / self.players * TICK.as_secs_f64()
    }
}

impl Joiners {
    /// The others, after the first has joined; `None` if there are none.
    fn joined(mut self, seed: u64) -> Option<Self> {
        self.players.next();
        let now = self.next;
        self.after(now, seed)
    }

    /// When the next of them joins, if all join at random moments between `now` and the end.
    fn after(mut self, now: Duration, seed: u64) -> Option<Self> {
        if self.players.is_empty() {
            return None;
        }
        // The minimum of `remaining` uniform random times.
        let remaining = f64::from(self.players.end - self.players.start);
        let drawn = Rng::new(seed, self.players.start, u32::MAX - 2).unit();
        let share = 1.0 - (1.0 - drawn).powf(remaining.recip());
        self.next = now + self.end.saturating_sub(now).mul_f64(share);
        Some(self)
    }
}

impl Closed {
    fn next(&mut self, now: Duration) -> Option<Turn> {
        self.room = self.room.checked_sub(1)?;
        let Some(player) = self.waiting.pop_front() else {
            self.room += 1;
            return None;
        };
        Some(Turn { player, at: now, ready: now, work: 0.0 })
    }
}

/// The gap between a player's action and its next one, in work. Players differ in pace: from half the mean to one and a half times the
/// mean.
fn gap(seed: u64, player: u32, steps: u32) -> f64 {
    let pace = 0.5 + Rng::new(seed, player, u32::MAX - 1).unit();
    Rng::new(seed, player, steps).gap() / pace
}

#[cfg(test)]
mod tests;
