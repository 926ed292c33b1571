//! Paces the [sweeps](shard::game::Sweep) of the shards that this node leads, one step at a time.
//!
//! A *round* sweeps the shards that were due when it began. The node then rests for nine times the round's work. So a small world is swept
//! at once, and a large one costs a tenth of [`BYTES_PER_MICROSECOND`], however often its players are deleted.

use crate::clock::{Micros, Mono};
use crate::effect::Effect;
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use crate::replicas::timers::Timers;
use bytes::Bytes;
use placement::ShardId;
use primitives::{AccessList, Millis};
use shard::game::Sweep;
use std::collections::{BTreeSet, VecDeque};

/// The speed of a round.
const BYTES_PER_MICROSECOND: usize = 4;
/// The cost of a step that finds no row.
const MIN_STEP_BYTES: usize = 1 << 10;
/// A line may wait for the rest of one round, this rest and the next round. That is an hour if a round has 4.8 GB.
const MAX_REST: Micros = Micros::from_secs(20 * 60);
/// The pause after a step that had to wait. Its sweep goes on after the others of the round.
const RETRY_DELAY: Micros = Micros::from_ms(100);

#[derive(Debug, Default)]
pub(crate) struct Sweeper {
    /// The shards for the next round.
    due: BTreeSet<ShardId>,
    /// When the next line of each shard expires.
    expiries: Timers,
    /// The sweeps of this round, the current one first.
    round: VecDeque<(ShardId, Sweep)>,
    /// The sum of the round's pauses.
    work: Micros,
    next_step: Mono,
    /// Whether the store is reading pages for the current sweep.
    is_scanning: bool,
}

/// What a step needs of the host.
pub(crate) struct Context<'a> {
    pub now: Mono,
    /// The world's time.
    pub time: Millis,
    pub access: &'a AccessList,
    pub replicas: &'a mut Replicas,
}

impl Sweeper {
    pub fn request(&mut self, shards: impl IntoIterator<Item = ShardId>) {
        self.due.extend(shards);
    }

    pub fn next_tick(&self) -> Option<Mono> {
        let due = if self.round.is_empty() && self.due.is_empty() { self.expiries.next()? } else { Mono(0) };
        (!self.is_scanning).then(|| due.max(self.next_step))
    }

    /// Takes the step that is due, or asks the store for its pages.
    pub fn tick(&mut self, cx: Context<'_>, outbox: &mut Outbox) {
        if self.round.is_empty() {
            self.due.extend(std::iter::from_fn(|| self.expiries.poll_due(cx.now)));
            self.round = std::mem::take(&mut self.due).into_iter().map(|shard| (shard, Sweep::default())).collect();
        }

        let Some((shard, sweep)) = self.round.front() else { return };
        match sweep.stored_after() {
            Some(after) => {
                self.is_scanning = true;
                outbox.emit(Effect::ScanPages(*shard, Bytes::copy_from_slice(after)));
            }
            None => self.step(cx, Some(&[])),
        }
    }

    /// Advances the current sweep through the `stored` pages; `None` if the store cannot list them yet.
    pub fn step(&mut self, Context { now, time, access, replicas }: Context<'_>, stored: Option<&[(Bytes, Bytes)]>) {
        self.is_scanning = false;
        let Some((shard, mut sweep)) = self.round.pop_front() else { return };

        let mut pause = Micros(0);
        if let Some(replica) = replicas.touch_if(shard, shard::Replica::sweeps) {
            let Some(cost) = stored.and_then(|stored| replica.sweep(&mut sweep, stored, time, access)) else {
                self.round.push_back((shard, sweep));
                self.next_step = now.plus(RETRY_DELAY);
                return;
            };

            pause = Micros((cost.max(MIN_STEP_BYTES) / BYTES_PER_MICROSECOND) as u64);
            if sweep.is_done() {
                let wait = sweep.next_expiry().map(|expiry| Micros::from_ms(expiry.0.saturating_sub(time.0)));
                self.expiries.set(shard, wait.map(|wait| now.plus(wait)));
            } else {
                self.round.push_front((shard, sweep));
            }
        }

        self.work = Micros(self.work.0 + pause.0);
        self.next_step = now.plus(pause);
        if self.round.is_empty() {
            self.next_step = self.next_step.plus(Micros(9 * std::mem::take(&mut self.work).0).min(MAX_REST));
        }
    }
}
