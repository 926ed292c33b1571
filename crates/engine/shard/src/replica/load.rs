//! Measures how a shard's fields and commands are spread over its buckets, while the controller considers a split.

use super::Replica;
use crate::clock::{Micros, Mono, SECOND};
use crate::log::Item;
use placement::splits::{Load, LoadProfile};
use primitives::{Bucket, ChunkId, WorldSeed};

/// Commands are counted for this long, so that a burst splits nothing.
const WINDOW: Micros = Micros::from_secs(30);
/// The counting ends when the controller has not asked for this long.
const IDLE_TIMEOUT: Micros = Micros::from_secs(5);

/// The load of each bucket of a shard.
#[derive(Debug)]
struct Histogram {
    buckets: (Bucket, Bucket),
    loads: Vec<u64>,
    /// Boyer and Moore's majority vote: if one chunk has most of the load, it is this one. The number is its lead.
    candidate: (Option<ChunkId>, u64),
}

impl Histogram {
    fn new(buckets: (Bucket, Bucket)) -> Self {
        Self { buckets, loads: vec![0; usize::from(buckets.1.0 - buckets.0.0) + 1], candidate: (None, 0) }
    }

    fn add(&mut self, bucket: Bucket, chunk: Option<ChunkId>, load: u64) {
        let offset = bucket.0.checked_sub(self.buckets.0.0);
        let Some(sum) = offset.and_then(|offset| self.loads.get_mut(usize::from(offset))) else { return };
        *sum += load;

        self.candidate = match self.candidate {
            unchanged if chunk.is_none() => unchanged,
            (leader, lead) if leader == chunk => (leader, lead + load),
            (leader, lead) if lead >= load => (leader, lead - load),
            (_, lead) => (chunk, load - lead),
        };
    }

    fn profile(&self, seed: WorldSeed) -> LoadProfile {
        let mut profile = LoadProfile::new(self.buckets, &self.loads);
        let (chunk, lead) = self.candidate;

        // The lead is a lower bound of the chunk's load. A small one may be chance, while a wallet makes the bucket hot.
        let is_cause =
            |chunk: &ChunkId| Bucket::of_chunk(seed, *chunk) == profile.peak.bucket && 5 * lead >= profile.peak.load;
        profile.peak.chunk = chunk.filter(is_cause);
        profile
    }
}

/// The commands that a leader has proposed in the current window.
#[derive(Debug)]
pub(super) struct CommandMeter {
    histogram: Histogram,
    since: Mono,
    asked_at: Mono,
}

impl CommandMeter {
    fn is_idle(&self, now: Mono) -> bool {
        now.since(self.asked_at) > IDLE_TIMEOUT
    }
}

impl Replica {
    /// How this leader's `load` is spread. Commands are counted from the first call on, and have a profile once per window.
    pub fn load_profile(&mut self, now: Mono, load: Load) -> Option<LoadProfile> {
        let game = self.machine.game().filter(|_| self.leadership.leads())?;
        let (buckets, seed) = (self.machine.buckets(), self.machine.seed());
        if load == Load::Journal {
            return None;
        }
        if load == Load::Fields {
            let mut histogram = Histogram::new(buckets);
            for (chunk, fields) in game.owned_by_chunk() {
                histogram.add(Bucket::of_chunk(seed, chunk), Some(chunk), fields.into());
            }
            return Some(histogram.profile(seed));
        }

        let fresh = || Box::new(CommandMeter { histogram: Histogram::new(buckets), since: now, asked_at: now });
        self.meter.take_if(|meter| meter.is_idle(now) || meter.histogram.buckets != buckets);
        let meter = self.meter.get_or_insert_with(fresh);
        meter.asked_at = now;

        let window = now.since(meter.since);
        let per_second = |count: u64| (count.saturating_mul(SECOND.0) + window.0 / 2) / window.0;
        (window >= WINDOW).then(|| std::mem::replace(meter, fresh()).histogram.profile(seed).scaled(per_second))
    }

    /// Counts the items of a new batch, if the controller has asked for that.
    pub(super) fn meter_batch(&mut self, now: Mono, items: &[Item]) {
        self.meter.take_if(|meter| meter.is_idle(now));
        let (Some(meter), seed) = (&mut self.meter, self.machine.seed()) else { return };
        for input in items.iter().filter_map(Item::input) {
            meter.histogram.add(input.bucket(seed), input.chunk(), 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SEED: WorldSeed = WorldSeed(7);

    fn chunk(cx: u32) -> ChunkId {
        ChunkId::new(cx, 0).unwrap()
    }

    #[test]
    fn the_peak_names_a_chunk_only_if_that_chunk_causes_it() {
        let mut histogram = Histogram::new((Bucket(0), Bucket(u16::MAX)));
        let hot = Bucket::of_chunk(SEED, chunk(0));
        for cx in 1..100 {
            histogram.add(hot, Some(chunk(0)), 3);
            histogram.add(Bucket::of_chunk(SEED, chunk(cx)), Some(chunk(cx)), 1);
        }
        assert_eq!(histogram.profile(SEED).peak.chunk, Some(chunk(0)));

        // A wallet in the same bucket.
        histogram.add(hot, None, 10_000);
        assert_eq!((histogram.profile(SEED).peak.bucket, histogram.profile(SEED).peak.chunk), (hot, None));
    }
}
