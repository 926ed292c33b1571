//! A leader's proposals: the items that wait for a batch, the batches in flight, and who waits for each item's result.

use super::Item;
use crate::clock::{Micros, Mono};
use crate::effect::{Effects, Origin, ReplicaAddress};
use bytes::Bytes;
use paxos::Slot;
use std::collections::{BTreeMap, VecDeque};
use wire::Refusal;

/// The most items that wait for a batch; beyond that clients are refused.
pub(crate) const QUEUE: usize = 16_384;
/// The most slots that are proposed and not yet applied; commands that arrive meanwhile make the next batch larger.
const WINDOW: usize = 32;
/// Nothing is proposed while so many bytes are in slots that are not chosen: a new leader is told of all of them at once, and a message has
/// a limit. (Usually the slots are the limit.)
const OPEN_BYTES: usize = 4 << 20;
/// The most items in one batch.
const BATCH_ITEMS: usize = 1_024;
/// How long an item that can wait is put off so that it shares a batch with others. (With many shards, most batches have few
/// items, and each costs about as much as many.)
pub(crate) const MAX_DEFERRAL: Micros = Micros::from_ms(10);

/// The client or node to tell when an item is applied.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Waiter {
    Client(Origin),
    /// The replica of another shard that sent the item.
    Shard(ReplicaAddress),
    /// This node's controller, which gave the directory an order.
    Controller,
    Nobody,
}

impl Waiter {
    /// Refuses the clients among those who wait. (Nodes ask again by themselves.)
    pub fn refuse_all(waiting: impl IntoIterator<Item = Self>, refusal: &Refusal, effects: &mut Effects) {
        for waiting in waiting {
            if let Self::Client(origin) = waiting {
                effects.refuse(origin, refusal.clone());
            }
        }
    }
}

/// See the module's description.
#[derive(Debug, Default)]
pub(crate) struct Proposals {
    queue: VecDeque<(Item, Waiter)>,
    /// How many of the queued items came ahead of all others.
    ahead: usize,
    /// How many of the queued items were put off, and until when. As soon as another one comes, all are proposed.
    patient: usize,
    until: Option<Mono>,
    /// How many items have come behind others so far, and how many of these were proposed.
    numbered: (u64, u64),
    /// The number of the last item from which somebody was told something already, and the last slot in which any were proposed.
    told: (u64, Slot),
    /// The batch that was proposed at each slot, and who waits for its items. Another batch may be chosen there.
    proposed: BTreeMap<Slot, (Bytes, Vec<Waiter>)>,
    /// Batches proposed, and items in them.
    batched: (u64, u64),
}

impl Proposals {
    /// Whether there is room for one more item.
    pub fn has_room(&self) -> bool {
        self.queue.len() < QUEUE
    }

    /// Queues an item for the next batch.
    pub fn queue(&mut self, item: Item, waiting: Waiter) {
        self.queue.push_back((item, waiting));
        self.numbered.0 += 1;
    }

    /// Queues an item of which somebody knows already.
    pub fn queue_announced(&mut self, item: Item) {
        self.queue(item, Waiter::Nobody);
        self.told.0 = self.numbered.0;
    }

    /// Queues an item that can wait, because whoever is concerned knows of it.
    pub fn defer(&mut self, item: Item, waiting: Waiter) {
        self.queue(item, waiting);
        self.patient += 1;
        self.told.0 = self.numbered.0;
    }

    /// The number of the last item of which somebody knows and that is not among the slots `applied`. All are proposed at once now.
    pub fn hurry(&mut self, applied: Slot) -> Option<u64> {
        if self.patient > 0 {
            self.until = Some(Mono(0));
        }
        let (last, slot) = self.told;
        (last > self.numbered.1 || slot > applied).then_some(last)
    }

    /// All items up to this number are proposed, and those of which somebody knows are in this slot or earlier ones.
    pub fn proposed(&self) -> (u64, Slot) {
        (self.numbered.1, self.told.1)
    }

    /// When the next batch is due, if only items that were put off wait for it.
    pub fn next_due(&self, now: Mono) -> Option<Mono> {
        self.until.filter(|until| *until > now)
    }

    /// Queues an item of the leader's own, ahead of all others.
    pub fn queue_first(&mut self, item: Item) {
        self.queue.push_front((item, Waiter::Nobody));
        self.ahead += 1;
    }

    /// How many items wait for a batch.
    pub fn queued(&self) -> usize {
        self.queue.len()
    }

    /// Empties the queue; returns those who wait for its items.
    pub fn clear_queue(&mut self) -> impl Iterator<Item = Waiter> + use<> {
        (self.ahead, self.patient, self.until) = (0, 0, None);
        self.numbered.1 = self.numbered.0;
        std::mem::take(&mut self.queue).into_iter().map(|(_, waiting)| waiting)
    }

    /// Takes the items of the next batch out of the queue, and those who wait for them; `None` if there are no items, or
    /// nothing may be proposed now.
    pub fn next_batch(&mut self, now: Mono, paxos: &paxos::Replica) -> Option<(Vec<Item>, Vec<Waiter>)> {
        // Slots count until they are applied, so a missing chunk holds back the proposals too, not only the answers.
        if self.queue.is_empty()
            || !paxos.accepts_proposals()
            || self.proposed.len() >= WINDOW
            || paxos.open_bytes() >= OPEN_BYTES
        {
            return None;
        }
        if self.patient == self.queue.len() && now < *self.until.get_or_insert(now.plus(MAX_DEFERRAL)) {
            return None;
        }
        let take = self.queue.len().min(BATCH_ITEMS);
        let rest = self.queue.len() - take;
        (self.patient, self.until) = (self.patient.min(rest), (rest > 0).then_some(Mono(0)));
        Some(self.queue.drain(..take).unzip())
    }

    /// Notes that the batch was proposed at `slot`.
    pub fn note(&mut self, slot: Slot, batch: Bytes, waiting: Vec<Waiter>) {
        self.batched = (self.batched.0 + 1, self.batched.1 + waiting.len() as u64);
        let ahead = self.ahead.min(waiting.len());
        self.ahead -= ahead;
        if self.told.0 > self.numbered.1 {
            self.told.1 = slot;
        }
        self.numbered.1 += (waiting.len() - ahead) as u64;
        self.proposed.insert(slot, (batch, waiting));
    }

    /// How many batches were proposed, and how many items in them.
    pub fn batched(&self) -> (u64, u64) {
        self.batched
    }

    /// Something is applied at `slot`: returns what was proposed there, and who waits for it.
    pub fn finish(&mut self, slot: Slot) -> Option<(Bytes, Vec<Waiter>)> {
        self.proposed.remove(&slot)
    }

    /// Gives up all batches under way, which another leader may yet have chosen; returns those who wait for them.
    pub fn abandon(&mut self) -> impl Iterator<Item = Vec<Waiter>> + use<> {
        self.told.1 = Slot::ZERO;
        std::mem::take(&mut self.proposed).into_values().map(|(_, waiting)| waiting)
    }
}
