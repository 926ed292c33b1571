//! Measures where this node's requests go, for `admin hot` and the console.
//!
//! A quiet node counts every request. A busy one counts a random sample, in which each request stands for those skipped before it, so the
//! cost of a skipped request is one increment.

mod sketch;

use placement::ShardId;
use primitives::{Bucket, Millis, WorldSeed};
use sketch::Sketch;
use std::collections::{BTreeMap, VecDeque};
use wire::Envelope;
use wire::heat::{BUCKETS_PER_RANGE, HeatMinute, HeatReport, HeatSubject, HeavyWriter, MAX_MINUTES, ShardHeat};

const WINDOW_MS: u64 = 10_000;
const MINUTE_MS: u64 = 60_000;
/// The mean gap between samples grows by one request with each so many samples in a window.
const SAMPLES_PER_STEP: u64 = 256;
/// How many chunks a report names, and how many players and keys.
const MAX_CHUNKS: usize = 32;
const MAX_NAMES: usize = 8;

#[derive(Debug, Default)]
pub(crate) struct Heat {
    /// The requests since the last sample, and the number at which the next is taken.
    skipped: u64,
    gap: u64,
    random: u64,
    /// The samples in the current window.
    samples: u64,
    /// The number of the current window: the world's time over [`WINDOW_MS`].
    window: u64,
    current: Counts,
    previous: Counts,
    /// The earlier windows of the current minute.
    minute: Counts,
    past: VecDeque<HeatMinute>,
}

/// The requests that one sample stands for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Weight(u64);

#[derive(Clone, Debug, Default)]
struct Counts {
    shards: BTreeMap<ShardId, ShardHeat>,
    ranges: BTreeMap<u8, u64>,
    chunks: Sketch,
    players: Sketch,
    keys: Sketch,
}

impl Heat {
    /// Notes a request. If it is to be counted, returns its weight.
    #[inline]
    pub fn sample(&mut self) -> Option<Weight> {
        self.skipped += 1;
        (self.skipped > self.gap).then(|| self.draw_gap())
    }

    /// The gaps are random, because a fixed one could fall into step with a batch of requests.
    fn draw_gap(&mut self) -> Weight {
        self.samples += 1;
        // Knuth's MMIX generator, whose high bits are the good ones.
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        self.gap = (self.random >> 33) % (2 * (self.samples / SAMPLES_PER_STEP) + 1);
        Weight(std::mem::take(&mut self.skipped))
    }

    pub fn count_read(&mut self, now: Millis, shard: ShardId, Weight(weight): Weight) {
        self.advance(now);
        self.current.shard(shard).reads += weight;
    }

    pub fn count_write(&mut self, now: Millis, shard: ShardId, envelope: &Envelope, seed: WorldSeed, weight: Weight) {
        self.advance(now);
        let Weight(weight) = weight;
        let bucket = envelope.bucket(seed);
        let player = envelope.player();

        let counts = &mut self.current;
        counts.shard(shard).writes += weight;
        *counts.ranges.entry(range_of(bucket)).or_default() += weight;
        if let Some(chunk) = envelope.chunk().or_else(|| envelope.channel()?.holder.chunk()) {
            counts.chunks.add(HeatSubject::Chunk(chunk), bucket, player, weight);
        }
        if let Some(name) = player {
            counts.players.add(HeatSubject::Player(name), bucket, None, weight);
        }
        if let Some((key, key_bucket)) = envelope.shared_key(seed) {
            counts.keys.add(HeatSubject::Key(key), key_bucket, player, weight);
        }
    }

    /// Begins the window of `now`. The world's time may step back a little, which only prolongs a window.
    fn advance(&mut self, now: Millis) {
        let window = now.0 / WINDOW_MS;
        if window <= self.window && self.window - window <= 1 {
            return;
        }

        self.minute.absorb(&self.current);
        let ended = std::mem::take(&mut self.current);
        self.previous = if window == self.window + 1 { ended } else { Counts::default() };

        let minute = now.0 / MINUTE_MS;
        if minute != self.minute_number() {
            let ended = std::mem::take(&mut self.minute).into_minute(self.minute_number(), MINUTE_MS);
            self.past.extend(ended);
            self.past.retain(|past| past.minute < minute && past.minute + u64::from(MAX_MINUTES) > minute);
        }
        self.window = window;
        self.samples = 0;
    }

    fn minute_number(&self) -> u64 {
        self.window * WINDOW_MS / MINUTE_MS
    }

    /// The report with the last `minutes`, including the current one. `viewers` has subscriptions by shard.
    pub fn report(&mut self, now: Millis, minutes: u8, viewers: impl Iterator<Item = (ShardId, usize)>) -> HeatReport {
        self.advance(now);
        let mut recent = self.previous.clone();
        recent.absorb(&self.current);
        for (shard, count) in viewers {
            recent.shard(shard).viewers += count as u64;
        }

        let minute = self.minute_number();
        let mut so_far = self.minute.clone();
        so_far.absorb(&self.current);
        let so_far = so_far.into_minute(minute, now.0.saturating_sub(minute * MINUTE_MS));
        let is_wanted = |past: &&HeatMinute| past.minute + u64::from(minutes) > minute;

        HeatReport {
            time: now,
            span_ms: WINDOW_MS + now.0.saturating_sub(self.window * WINDOW_MS),
            heaviest: recent.heaviest(),
            shards: recent.shards.into_values().collect(),
            minutes: self.past.iter().chain(&so_far).filter(is_wanted).cloned().collect(),
        }
    }
}

impl Counts {
    fn shard(&mut self, shard: ShardId) -> &mut ShardHeat {
        self.shards.entry(shard).or_insert(ShardHeat { shard, writes: 0, reads: 0, viewers: 0 })
    }

    fn absorb(&mut self, later: &Self) {
        for heat in later.shards.values() {
            let sum = self.shard(heat.shard);
            sum.writes += heat.writes;
            sum.reads += heat.reads;
        }
        for (range, writes) in &later.ranges {
            *self.ranges.entry(*range).or_default() += writes;
        }
        self.chunks.absorb(&later.chunks);
        self.players.absorb(&later.players);
        self.keys.absorb(&later.keys);
    }

    fn heaviest(&self) -> Vec<HeavyWriter> {
        [self.chunks.heaviest(MAX_CHUNKS), self.players.heaviest(MAX_NAMES), self.keys.heaviest(MAX_NAMES)].concat()
    }

    /// `None` without a write.
    fn into_minute(self, minute: u64, span_ms: u64) -> Option<HeatMinute> {
        let heaviest = self.heaviest();
        let ranges: Vec<(u8, u64)> = self.ranges.into_iter().collect();
        (!ranges.is_empty()).then_some(HeatMinute { minute, span_ms, ranges, heaviest })
    }
}

fn range_of(bucket: Bucket) -> u8 {
    u8::try_from(bucket.0 / BUCKETS_PER_RANGE).unwrap_or(u8::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::Command;

    const SEED: WorldSeed = WorldSeed(7);

    fn write(heat: &mut Heat, now: Millis, shard: u32) {
        let envelope = Envelope::unnumbered(format!("player{shard}").parse().unwrap(), Command::Register);
        if let Some(weight) = heat.sample() {
            heat.count_write(now, ShardId(shard), &envelope, SEED, weight);
        }
    }

    #[test]
    fn a_busy_node_counts_a_small_sample_and_still_gets_the_shares_right() {
        let mut heat = Heat::default();
        for nth in 0..1_000_000 {
            write(&mut heat, Millis(5_000), if nth % 4 == 0 { 1 } else { 2 });
        }
        assert!(heat.samples < 25_000, "{}", heat.samples);

        let report = heat.report(Millis(5_000), 0, std::iter::empty());
        assert!((240_000..260_000).contains(&report.shards[0].writes), "{report:?}");
        assert!((740_000..760_000).contains(&report.shards[1].writes), "{report:?}");
        assert_eq!(report.minutes, []);
    }

    #[test]
    fn the_last_hour_is_kept_and_an_idle_node_cools_down() {
        let mut heat = Heat::default();
        for second in 0..2 * 3_600 {
            write(&mut heat, Millis(second * 1_000), 1);
        }
        let report = heat.report(Millis(7_199_000), MAX_MINUTES, std::iter::empty());
        assert!(report.minutes.iter().map(|it| it.minute).eq(60..120));
        assert!(report.minutes.iter().all(|it| it.ranges[0].1 == 60 && it.heaviest[0].writes == 60));
        assert_eq!((report.span_ms, report.shards[0].writes), (19_000, 20));

        let report = heat.report(Millis(7_230_000), 2, std::iter::empty());
        assert_eq!((report.shards.len(), report.minutes.len()), (0, 1));
    }
}
