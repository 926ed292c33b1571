//! Admits clients' commands, actions and reads, cheers, and orders for the directory: each is queued, answered at once, or refused.

use super::Replica;
use crate::clock::Mono;
use crate::effect::{Effect, Origin};
use crate::game::{Input, Outcome, ShardSlot};
use crate::log::Item;
use crate::log::proposals::{MAX_QUEUED, Waiter};
use crate::reads::{Read, UNKNOWN_FLOOR, may_have_lost_splits};
use crate::refusals::{MOVED, OVERLOADED, not_leader};
use paxos::{NodeId, Slot};
use placement::ShardId;
use primitives::{Bucket, Cheer, Millis};
use wire::cheers::CheerDecision;
use wire::{Envelope, Level, Order, Query, Refusal};

/// Cheers get only half of the queue, so that outboxes that drain after a partition do not crowd out commands.
const MAX_QUEUED_BEFORE_CHEER: usize = MAX_QUEUED / 2;

impl Replica {
    /// Takes a client's write that [needs the leader](Envelope::needs_leader). `now` is the world's time, which the log of an idle
    /// shard lags behind.
    pub fn handle_write(&mut self, now: Millis, origin: Origin, envelope: Envelope) {
        let now = now.max(self.state().log_time());
        if let Err(refusal) = self.check_write(&envelope).and_then(|()| self.admit(now, origin, envelope)) {
            self.effects.refuse(origin, refusal);
        }
    }

    /// While a member of the shard is short of memory, each player gets a small share of the request table.
    pub fn set_memory_short(&mut self, is_short: bool) {
        self.quotas.set_memory_short(is_short);
    }

    /// Refuses a client's write that is invalid, or that this replica cannot propose.
    fn check_write(&self, envelope: &Envelope) -> Result<(), Refusal> {
        if let Some(reason) = envelope.defect() {
            return Err(Refusal::Invalid { reason });
        }
        if !self.takes_writes() {
            return Err(not_leader(&self.paxos));
        }
        if !self.machine.owns(Input::Write(envelope)) {
            return Err(MOVED);
        }
        let (needs, level) = (envelope.since(), self.state().level());
        if needs > level {
            let reason = format!("this takes feature level {needs}, the shard is at {level}: finish the upgrade first");
            return Err(Refusal::Invalid { reason });
        }
        Ok(())
    }

    fn admit(&mut self, now: Millis, origin: Origin, envelope: Envelope) -> Result<(), Refusal> {
        let Some(ticket) = envelope.ticket() else {
            // The game deduplicates such a write itself.
            return self.submit(origin, envelope);
        };

        // A retry gets its recorded outcome before any limit applies: a client must be able to learn what an overloaded shard has done. A
        // retry of an attempt that is still in flight is proposed again, and `apply` finds it to be a repeat.
        let requests = self.machine.state().requests();
        if let Some(outcome) = requests.recorded(ticket, now) {
            self.answer(origin, outcome, &requests.decided_at(ticket));
            return Ok(());
        }
        if envelope.is_recall() {
            return Err(Refusal::Invalid { reason: "no answer to this request is recorded".to_owned() });
        }

        // The queue is asked first, so that a write for which it has no place does not count against the player's quota.
        if !self.proposals.has_room() || !self.quotas.admit(now, requests, ticket, envelope.result_bytes()) {
            return Err(OVERLOADED);
        }
        self.submit(origin, envelope)
    }

    fn submit(&mut self, origin: Origin, envelope: Envelope) -> Result<(), Refusal> {
        debug_assert!(self.takes_writes(), "only a leader queues a client's write");
        if !self.proposals.has_room_for(envelope.payload_bytes()) {
            return Err(OVERLOADED);
        }
        let (cross_shard, mut cx) = self.cross_shard();
        cross_shard.submit(Item::Write(envelope), Waiter::Client(origin), &mut cx);
        Ok(())
    }

    /// Answers a command, or lets the client wait if the outcome depends on another shard.
    pub(super) fn answer(&mut self, origin: Origin, outcome: Outcome, decided_at: &[ShardSlot]) {
        if let Outcome::UnderWay(errand) = outcome {
            self.cross_shard.await_outcome(errand, origin);
        } else {
            let cheers = self.machine.game().map(|game| game.cheers_after(&outcome)).unwrap_or_default();
            self.effects.answer_fields(origin, self.machine.answer(outcome, decided_at), cheers, None);
        }
    }

    /// Takes a cheer from the outbox of node `from`. A cheer that cannot be queued is dropped, and the outbox retries.
    pub fn handle_cheer(&mut self, from: NodeId, cheer: Cheer) {
        if !self.machine.owns(Input::Write(&Envelope::Cheer(cheer))) {
            return;
        }
        if let count @ Some(_) = self.machine.game().and_then(|game| game.applied_cheer(&cheer)) {
            self.confirm_cheer(from, cheer, count);
        } else if self.proposals.queued() < MAX_QUEUED_BEFORE_CHEER {
            self.try_queue(Item::Write(Envelope::Cheer(cheer)), Waiter::Outbox(from));
        }
    }

    pub(super) fn confirm_cheer(&mut self, to: NodeId, cheer: Cheer, count: Option<u32>) {
        let receipt = self.machine.receipt(Level::Eventual, None);
        self.effects.push(Effect::CheerDecided(to, cheer, CheerDecision { count, receipt }));
    }

    /// The slot that this replica must have applied for a session that has seen slot `after` here, and has read from the merged shards
    /// `past`. A replica that has not applied one of those merges lags by an unknown amount.
    pub fn session_floor(&self, after: Slot, past: &[ShardId]) -> Slot {
        if past.iter().all(|shard| self.state().ended().has(*shard)) { after } else { UNKNOWN_FLOOR }
    }

    /// Takes a client's query, which arrived before `now`. A session's answer must include slot `after`.
    pub fn handle_read(&mut self, now: Mono, origin: Origin, query: Query, level: Level, after: Slot) {
        // A strong read of a player must include deferred items that a client or another shard already knows of.
        let applied = self.applied();
        let is_strong = level == Level::Strong && query.is_about_a_player();
        if is_strong {
            let (cross_shard, mut cx) = self.cross_shard();
            cross_shard.queue_acks(now, &mut cx);
        }
        let awaited_item = is_strong.then(|| self.proposals.expedite(applied)).flatten();
        let read = Read { awaited_item, ..Read::new(now, origin, query, (level, after), self.machine.buckets().1) };
        if let Err(refusal) = self.reads.admit(read, &self.paxos, &self.machine) {
            self.effects.refuse(origin, refusal);
        }
    }

    /// Takes this shard's part of a query over several shards. The client believes that the shard's range ends with `last`.
    pub fn handle_gather(
        &mut self,
        now: Mono,
        origin: Origin,
        last: Bucket,
        query: Query,
        (level, after): (Level, Slot),
    ) {
        let was_merged = |last: Bucket| self.state().ended().began_at(Bucket(last.0 + 1));
        match self.machine.buckets().1 {
            here if here < last || here > last && was_merged(last) => self.effects.refuse(origin, MOVED),
            // The client looks the shard up, and so learns of the recovery.
            here if here > last && may_have_lost_splits(self.applied()) => self.effects.refuse(origin, MOVED),
            // This replica has yet to apply a split that the client knows of.
            here if here > last => self.effects.refuse(origin, Refusal::Behind { applied: self.applied() }),
            _ => self.handle_read(now, origin, query, level, after),
        }
    }

    /// Takes an order for the directory, from the client `origin` or else from this node's controller.
    pub fn handle_order(&mut self, origin: Option<Origin>, order: Order) {
        if !self.try_queue(Item::Order(Box::new(order)), origin.map_or(Waiter::Controller, Waiter::Client))
            && let Some(origin) = origin
        {
            self.effects.refuse(origin, if self.paxos.is_leader() { OVERLOADED } else { not_leader(&self.paxos) });
        }
    }

    /// Queues an item if this replica leads, has room, and is at the item's feature level.
    pub(super) fn try_queue(&mut self, item: Item, waiter: Waiter) -> bool {
        let may = self.paxos.is_leader() && self.proposals.has_room() && self.state().level() >= item.since();
        if may {
            self.proposals.queue(item, waiter);
        }
        may
    }
}
