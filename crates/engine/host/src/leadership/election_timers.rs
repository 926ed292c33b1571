//! When the replica of a leaderless shard campaigns.
//!
//! Voters are ranked by placement. The first unsuspected one campaigns almost at once, the others after a delay per rank. Shards that lose
//! their leader together draw the same jitter, so a dead node's shards move in one coalesced round. A failed campaign is retried with
//! randomized exponential back-off, which resolves duelling candidates.

use crate::clock::{Micros, Mono};
use placement::ShardId;
use rand_core::Rng;
use rand_xoshiro::Xoshiro256PlusPlus;
use std::collections::{BTreeMap, BTreeSet};

/// The back-off grows to the time-out times two to the power of this.
const MAX_DOUBLINGS: u32 = 3;

#[derive(Debug)]
pub(crate) struct ElectionTimers {
    timeout: Micros,
    rng: Xoshiro256PlusPlus,
    /// The last random number, and the moment for which it was drawn.
    drawn: Option<(Mono, u64)>,
    waiting: BTreeMap<ShardId, Waiting>,
    due: BTreeSet<(Mono, ShardId)>,
}

#[derive(Clone, Copy, Debug)]
struct Waiting {
    due: Mono,
    attempts: u32,
}

impl ElectionTimers {
    pub fn new(timeout: Micros, rng: Xoshiro256PlusPlus) -> Self {
        Self { timeout, rng, drawn: None, waiting: BTreeMap::new(), due: BTreeSet::new() }
    }

    /// Timers that are running keep their time.
    pub fn set_timeout(&mut self, timeout: Micros) {
        self.timeout = timeout;
    }

    /// `rank` is `None` if `shard` has a leader, and otherwise the number of voters that campaign before this node.
    pub fn note(&mut self, now: Mono, shard: ShardId, rank: Option<usize>) {
        match rank {
            Some(rank) => {
                self.start(now, shard, rank);
                self.rerank(now, shard, rank);
            }
            None => self.cancel(shard),
        }
    }

    /// Starts the timer, unless it is running.
    fn start(&mut self, now: Mono, shard: ShardId, rank: usize) {
        if !self.waiting.contains_key(&shard) {
            let due = now.plus(self.delay(now, rank));
            self.schedule(shard, due, 0);
        }
    }

    /// Forgets failed campaigns, whose cause is gone.
    pub fn reset_backoff(&mut self, now: Mono, shard: ShardId, rank: usize) {
        if self.waiting.get(&shard).is_some_and(|waiting| waiting.attempts > 0) {
            let due = now.plus(self.delay(now, rank));
            self.schedule(shard, due, 0);
        }
    }

    /// Brings the first campaign forward if the new rank is due sooner.
    fn rerank(&mut self, now: Mono, shard: ShardId, rank: usize) {
        if let Some(&Waiting { due, attempts: 0 }) = self.waiting.get(&shard) {
            let due = due.min(now.plus(self.delay(now, rank)));
            self.schedule(shard, due, 0);
        }
    }

    pub fn cancel(&mut self, shard: ShardId) {
        if let Some(waiting) = self.waiting.remove(&shard) {
            self.due.remove(&(waiting.due, shard));
        }
    }

    /// The shards that are due to campaign. Each is rescheduled with a longer delay, in case the campaign fails.
    pub fn poll_due(&mut self, now: Mono) -> Vec<ShardId> {
        let mut shards = Vec::new();
        while let Some(&(due, shard)) = self.due.first()
            && due <= now
        {
            let attempts = self.waiting.get(&shard).map_or(0, |waiting| waiting.attempts) + 1;
            let longest = Micros(self.timeout.0 << attempts.min(MAX_DOUBLINGS));
            let delay = longest / 4 + self.jitter(now, longest / 2);
            self.schedule(shard, now.plus(delay), attempts);
            shards.push(shard);
        }
        shards
    }

    /// The shards without a leader that this node would follow.
    pub fn waiting(&self) -> impl Iterator<Item = ShardId> + '_ {
        self.waiting.keys().copied()
    }

    pub fn next_tick(&self) -> Option<Mono> {
        self.due.first().map(|&(due, _)| due)
    }

    fn delay(&mut self, now: Mono, rank: usize) -> Micros {
        let rank = u64::try_from(rank).unwrap_or(u64::MAX);
        match rank {
            // This leaves time for a candidate that has this node's promise to announce that it leads.
            0 => self.jitter(now, self.timeout / 16),
            _ => Micros(rank.saturating_mul(self.timeout.0 / 2)) + self.jitter(now, self.timeout / 8),
        }
    }

    fn schedule(&mut self, shard: ShardId, due: Mono, attempts: u32) {
        self.cancel(shard);
        self.waiting.insert(shard, Waiting { due, attempts });
        self.due.insert((due, shard));
        debug_assert_eq!(self.due.len(), self.waiting.len(), "each shard has one timer");
    }

    /// A random duration below `below`. All calls at one moment use the same random bits.
    fn jitter(&mut self, now: Mono, below: Micros) -> Micros {
        let bits = match self.drawn {
            Some((moment, bits)) if moment == now => bits,
            _ => self.rng.next_u64(),
        };
        self.drawn = Some((now, bits));
        Micros(bits.checked_rem(below.0).unwrap_or(0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand_core::SeedableRng;

    const SECOND: u64 = 1_000_000;
    const SHARD: ShardId = ShardId(1);

    fn timers() -> ElectionTimers {
        ElectionTimers::new(Micros(SECOND), Xoshiro256PlusPlus::seed_from_u64(7))
    }

    #[test]
    fn the_second_rank_campaigns_after_the_first() {
        let mut timers = timers();
        timers.start(Mono(0), SHARD, 0);
        timers.start(Mono(0), ShardId(2), 1);
        assert_eq!(timers.poll_due(Mono(SECOND / 16)), [SHARD]);
        assert_eq!(timers.poll_due(Mono(SECOND / 2 - 1)), []);
        assert_eq!(timers.poll_due(Mono(SECOND / 2 + SECOND / 8)), [ShardId(2)]);
    }

    #[test]
    fn shards_that_lose_their_leader_together_campaign_and_retry_together() {
        let mut timers = timers();
        let shards: Vec<ShardId> = (1..=100).map(ShardId).collect();
        let mut dues = BTreeSet::new();
        for moment in 0..10 {
            let now = Mono(moment * 100 * SECOND);
            for shard in &shards {
                timers.start(now, *shard, 1);
            }
            for _ in 0..3 {
                let due = timers.next_tick().expect("they wait");
                dues.insert(due.since(now).0);
                assert_eq!(timers.poll_due(due), shards);
            }
            for shard in &shards {
                timers.cancel(*shard);
            }
        }
        assert!(dues.len() > 20, "other moments, other delays: {dues:?}");
    }

    #[test]
    fn the_back_off_grows_up_to_a_bound() {
        let mut timers = timers();
        timers.start(Mono(0), SHARD, 0);
        let (mut now, mut waits) = (Mono(0), Vec::new());
        for _ in 0..12 {
            let due = timers.next_tick().expect("it waits until it has a leader");
            waits.push(due.since(now).0);
            now = due;
            assert_eq!(timers.poll_due(now), [SHARD]);
        }
        assert!(waits[1] >= SECOND / 2, "{waits:?}");
        assert!(waits[3..].iter().all(|&wait| (2 * SECOND..=6 * SECOND).contains(&wait)), "{waits:?}");
    }

    /// The least and the greatest delay over very many moments, in 64ths of the time-out.
    fn range(wait: impl Fn(&mut ElectionTimers, Mono) -> u64) -> (u64, u64) {
        let mut timers = timers();
        let waits: Vec<u64> = (0..2_000).map(|moment| wait(&mut timers, Mono(moment * 100 * SECOND))).collect();
        let (least, most) = (waits.iter().min().unwrap(), waits.iter().max().unwrap());
        (least * 64 / SECOND, most * 64 / SECOND)
    }

    #[test]
    fn each_rank_waits_half_a_time_out_longer() {
        let wait = |rank| {
            range(|timers, now| {
                timers.cancel(SHARD);
                timers.start(now, SHARD, rank);
                timers.next_tick().unwrap().since(now).0
            })
        };
        assert_eq!([wait(0), wait(1), wait(2), wait(4)], [(0, 3), (32, 39), (64, 71), (128, 135)]);
    }

    #[test]
    fn the_back_off_doubles_three_times() {
        let wait = |attempt| {
            range(|timers, mut now| {
                timers.cancel(SHARD);
                timers.start(now, SHARD, 0);
                for _ in 0..attempt {
                    now = timers.next_tick().unwrap();
                    assert_eq!(timers.poll_due(now), [SHARD]);
                }
                timers.next_tick().unwrap().since(now).0
            })
        };
        assert_eq!([wait(1), wait(2), wait(3), wait(4)], [(32, 95), (64, 191), (128, 383), (128, 383)]);
    }

    #[test]
    fn a_better_rank_brings_only_the_first_campaign_forward() {
        let mut timers = timers();
        timers.start(Mono(0), SHARD, 2);
        let first = timers.next_tick();
        timers.start(Mono(0), SHARD, 0);
        timers.reset_backoff(Mono(5), SHARD, 0);
        timers.rerank(Mono(5), SHARD, 3);
        assert_eq!((timers.next_tick(), timers.waiting().count()), (first, 1), "none of this moves the timer");
        timers.rerank(Mono(5), SHARD, 0);
        let second = timers.next_tick().unwrap();
        assert!(second < Mono(5 + SECOND / 16));
        timers.poll_due(second);
        let third = timers.next_tick();
        timers.rerank(second, SHARD, 0);
        assert_eq!(timers.next_tick(), third, "the back-off applies at every rank");
        timers.start(Mono(0), ShardId(2), 0);
        assert_eq!(timers.waiting().count(), 2);
    }

    #[test]
    fn a_shard_with_a_leader_does_not_campaign() {
        let mut timers = timers();
        timers.start(Mono(0), SHARD, 0);
        timers.cancel(SHARD);
        assert_eq!((timers.poll_due(Mono(u64::MAX)), timers.waiting().count()), (vec![], 0));
    }

    #[test]
    fn a_reset_clears_the_back_off() {
        let mut timers = timers();
        timers.start(Mono(0), SHARD, 0);
        let mut now = Mono(0);
        for _ in 0..5 {
            now = timers.next_tick().expect("it waits");
            timers.poll_due(now);
        }
        timers.reset_backoff(now, SHARD, 0);
        assert_eq!(timers.poll_due(now.plus(Micros(SECOND / 16))), [SHARD]);
    }
}
