//! Puts the fetched slots of all shards into one order, causes first, without applying any.
//!
//! Among the slots whose causes are in the order, the one with the lowest log time goes next, and then the lowest shard. A shard's state
//! depends only on its own log, so the shards can then apply their slots in parallel, and the order is the same on any number of threads.

use crate::cut::{Round, unfrozen};
use crate::error::Error;
use crate::layout::Run;
use crate::logs::{Lack, LogFetcher};
use crate::replay::{Replay, decode};
use paxos::{Slot, Value};
use placement::ShardId;
use shard::{Batch, Item};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use world::Millis;

/// A queue below this size is refilled whenever another is, so that the shards do not run dry one round trip after the other.
const REFILL_BYTES: usize = 16 << 10;
/// Bounds the events and the loaded chunks of a sequence.
const SEQUENCE_BYTES: usize = 512 << 10;

/// A decoded slot.
pub(crate) struct Entry {
    pub shard: ShardId,
    pub value: Value,
    pub batch: Option<Batch>,
    /// Whether it may split, freeze or merge its shard.
    pub changes_range: bool,
    causes: Vec<(ShardId, Slot)>,
}

impl Entry {
    pub fn decode_all(Run { shard, after, values }: Run) -> Result<Vec<Self>, Error> {
        let entry = |value| {
            let (batch, mut causes, mut changes_range) = (decode(shard, after, &value)?, Vec::new(), false);
            for item in batch.iter().flat_map(|batch| &batch.items) {
                changes_range |= matches!(item, Item::Split(..) | Item::Freeze | Item::Absorb(..));
                if let Item::Causes(more) = item {
                    causes.extend(more.iter().copied());
                }
            }
            Ok(Self { shard, value, batch, changes_range, causes })
        };
        values.into_iter().map(entry).collect()
    }

    fn priority(&self) -> (Millis, ShardId) {
        (self.batch.as_ref().map_or(Millis(0), |batch| batch.time), self.shard)
    }
}

/// The slots that wait for their turn. No queue is empty.
#[derive(Default)]
pub(crate) struct Sequencer(BTreeMap<ShardId, VecDeque<Entry>>);

impl Sequencer {
    pub fn push(&mut self, entry: Entry) {
        self.0.entry(entry.shard).or_default().push_back(entry);
    }

    /// What to fetch before the next sequence; nothing unless a shard has run dry.
    pub fn wanted(&self, world: &Replay, round: &Round, logs: &LogFetcher<'_>) -> Vec<Lack> {
        let open = || unfrozen(world).filter(|(shard, _)| !logs.is_stuck(*shard));
        let dry = open().filter(|(shard, _)| !self.0.contains_key(shard));
        let mut wanted: Vec<Lack> = dry.filter_map(|(shard, slot)| round.lacks(shard, slot)).collect();
        if wanted.is_empty() {
            return wanted;
        }

        let is_low = |queue: &&VecDeque<Entry>| queue.iter().map(|it| it.value.len()).sum::<usize>() < REFILL_BYTES;
        wanted.extend(open().filter_map(|(shard, Slot(slot))| {
            round.lacks(shard, Slot(slot + self.0.get(&shard).filter(is_low)?.len() as u64))
        }));
        wanted
    }

    /// The next slots. They end where a shard needs another fetch, and only the last can change a range. Missing causes raise the
    /// targets of `round`.
    pub fn next_sequence(&mut self, world: &Replay, round: &mut Round, logs: &LogFetcher<'_>) -> Vec<Entry> {
        // Nothing changes in a frozen shard.
        let mut reached: BTreeMap<ShardId, Slot> = unfrozen(world).collect();
        self.0.retain(|shard, _| reached.contains_key(shard));

        let mut ready: BTreeSet<_> = self.0.values().filter_map(VecDeque::front).map(Entry::priority).collect();
        let (mut blocked_by, mut sequence, mut bytes) = (BTreeMap::<ShardId, Vec<_>>::new(), Vec::new(), 0);
        while let Some((time, shard)) = ready.pop_first() {
            let Some(queue) = self.0.get_mut(&shard) else { continue };
            if let Some(blocker) = queue.front().and_then(|entry| blocker(entry, world, &reached, round)) {
                blocked_by.entry(blocker).or_default().push((time, shard));
                continue;
            }

            let (Some(entry), Some(slot)) = (queue.pop_front(), reached.get_mut(&shard)) else { continue };
            (*slot, bytes) = (slot.next(), bytes + entry.value.len());
            let is_dry = queue.is_empty() && round.lacks(shard, *slot).is_some() && !logs.is_stuck(shard);
            let is_last = entry.changes_range || is_dry || bytes >= SEQUENCE_BYTES;
            sequence.push(entry);
            if is_last {
                break;
            }
            ready.extend(blocked_by.remove(&shard).into_iter().flatten().chain(queue.front().map(Entry::priority)));
        }

        self.0.retain(|_, queue| !queue.is_empty());
        sequence
    }
}

/// A shard that must go on before `entry`. `reached` has the unfrozen shards.
fn blocker(entry: &Entry, world: &Replay, reached: &BTreeMap<ShardId, Slot>, round: &mut Round) -> Option<ShardId> {
    let is_missing = |(of, slot): &&(ShardId, Slot)| {
        !world.ended().has(*of) && reached.get(of).map_or_else(|| world.get(*of).is_none(), |reached| reached < slot)
    };
    let mut blocker = None;
    for &(of, slot) in entry.causes.iter().filter(is_missing) {
        round.raise(of, slot);
        blocker = Some(of);
    }

    let batch = entry.batch.as_ref().filter(|_| entry.changes_range);
    if let Some(awaited) = batch.and_then(|batch| world.awaited_merge(entry.shard, batch)) {
        round.await_merge(entry.shard, awaited);
        blocker = Some(awaited.0);
    }
    blocker
}
