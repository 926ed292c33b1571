//! Tells the node's gateway which of the shards that the node leads have due timers.
//!
//! An alarm is level-triggered: it repeats for as long as a timer is due. So nothing has to acknowledge it, and a lost one costs only a
//! pause. Its time is the world's, which may jump.

use crate::clock::{Micros, Mono};
use crate::effect::Effect;
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use crate::replicas::timers::Timers;
use placement::ShardId;
use primitives::Millis;
use shard::Replica;

/// The pause between two alarms of one shard.
const REPEAT: Micros = Micros::from_ms(25);

#[derive(Debug, Default)]
pub(crate) struct Alarms {
    /// The time of each shard's next timer. An entry may be outdated, and is checked when it is due.
    armed: Timers<Millis>,
    /// The shards whose alarms have just rung.
    pausing: Timers,
    next_tick: Option<Mono>,
}

impl Alarms {
    #[inline]
    pub fn note_step(&mut self, shard: ShardId, replica: &Replica) {
        if let Some(time) = next_timer(replica).filter(|_| !self.pausing.contains(shard)) {
            self.armed.set(shard, Some(time));
        }
    }

    pub fn next_tick(&self) -> Option<Mono> {
        self.next_tick
    }

    /// Rings the alarms that are due at the world's `time`.
    pub fn finish_turn(&mut self, now: Mono, time: Millis, replicas: &Replicas, outbox: &mut Outbox) {
        while let Some(shard) = self.pausing.poll_due(now) {
            self.armed.set(shard, replicas.get(shard).and_then(next_timer));
        }

        while let Some(shard) = self.armed.poll_due(time) {
            let Some(replica) = replicas.get(shard) else { continue };
            match (next_timer(replica), replica.state().genesis()) {
                (Some(due), Some(genesis)) if due <= time => {
                    outbox.emit(Effect::TimersDue(genesis.buckets.0, time));
                    self.pausing.set(shard, Some(now.plus(REPEAT)));
                }
                (later, _) => self.armed.set(shard, later.filter(|due| *due > time)),
            }
        }

        let armed = self.armed.next().map(|due| now.plus(Micros::from_ms(due.0 - time.0)));
        self.next_tick = armed.into_iter().chain(self.pausing.next()).min();
    }
}

#[inline]
fn next_timer(replica: &Replica) -> Option<Millis> {
    replica.state().game()?.next_timer().filter(|_| replica.paxos().is_leader())
}
