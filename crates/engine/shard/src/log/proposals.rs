//! A leader's proposals: the items that wait for a batch, the batches in flight, and who waits for each item's result.

use super::{Batch, Item};
use crate::clock::{Micros, Mono};
use crate::context::StepContext;
use crate::effect::{Effects, Origin, ReplicaAddress};
use crate::game::Input;
use bytes::Bytes;
use paxos::{NodeId, Slot};
use std::collections::{BTreeMap, VecDeque};
use wire::{Refusal, codec};

/// The most queued items; beyond that, clients are refused.
pub(crate) const MAX_QUEUED: usize = 16_384;
/// The most slots that are proposed and not yet applied. Commands that arrive meanwhile make the next batch larger.
const MAX_IN_FLIGHT: usize = 32;
/// The most bytes in slots that are not chosen. A new leader receives all of them in one message, whose size is limited.
const MAX_OPEN_BYTES: usize = 4 << 20;
const MAX_BATCH_ITEMS: usize = 1_024;
/// A batch ends with the item that reaches this size. Items of a fixed size do not count: their number limits them.
const MAX_BATCH_BYTES: usize = 256 << 10;
/// The most bytes of documents and lists in the queue.
const MAX_QUEUED_PAYLOAD: usize = 4 << 20;

/// How long an item may wait to share a batch, shortest first. With many shards most batches are small, and cost about as much as large
/// ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Deferral {
    None,
    /// Until the node's next background round.
    Awaited,
    /// Until a much later round: no player waits for the item's effect.
    Unawaited,
}

impl Deferral {
    fn end(self, context: &StepContext<'_>) -> Mono {
        match self {
            Self::None => context.now,
            Self::Awaited => context.background_round,
            Self::Unawaited => context.background_round.plus(Micros::from_ms(pacing::UNAWAITED_MS)),
        }
    }
}

/// The recipient of an item's result.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Waiter {
    Client(Origin),
    /// The replica of another shard that sent the item.
    Shard(ReplicaAddress),
    /// The node whose outbox has the cheer.
    Outbox(NodeId),
    /// This node's controller, which gave the directory an order.
    Controller,
    Nobody,
}

impl Waiter {
    /// Refuses the waiters that are clients. The others retry on their own.
    pub fn refuse_all(waiters: impl IntoIterator<Item = Self>, refusal: &Refusal, effects: &mut Effects) {
        for waiter in waiters {
            if let Self::Client(origin) = waiter {
                effects.refuse(origin, refusal.clone());
            }
        }
    }
}

/// A batch in flight.
#[derive(Debug)]
struct Proposal {
    bytes: Bytes,
    /// Kept until its slot is chosen, so that the leader need not decode `bytes`.
    batch: Option<Batch>,
    waiters: Vec<Waiter>,
}

#[derive(Debug, Default)]
pub(crate) struct Proposals {
    queue: VecDeque<(Item, Waiter)>,
    /// The bytes of documents in the queue.
    payload: usize,
    /// The number of items that `queue_first` has put at the front. They have no sequence number.
    urgent: usize,
    /// The number of deferred items. Any other item in the queue ends the deferral.
    deferred: usize,
    deferred_until: Option<Mono>,
    /// The shortest deferral that was asked for since the last step, which starts it.
    new_deferral: Option<Deferral>,
    /// The sequence numbers of the last queued item and of the last proposed item.
    queued_seq: u64,
    proposed_seq: u64,
    /// The sequence number of the last announced item: one whose effect a client or another shard may already know.
    announced_seq: u64,
    /// The last slot that was proposed while an announced item was queued.
    announced_slot: Slot,
    /// The batch proposed at each slot, and its waiters. Another leader's batch may be chosen there instead.
    in_flight: BTreeMap<Slot, Proposal>,
    total_batches: u64,
    total_items: u64,
}

#[inline]
fn payload_of(item: &Item) -> usize {
    item.input().map_or(0, Input::payload_bytes)
}

/// About the encoded size of an item whose size varies; 0 for any other.
#[inline]
fn varying_bytes(item: &Item) -> usize {
    match item {
        Item::Write(envelope)
            if envelope.chunk().is_some() && envelope.ticket().is_some() && envelope.change().is_none() =>
        {
            0
        }
        Item::Write(_) | Item::Errand(_) | Item::Report(..) | Item::Order(_) | Item::Rules(_) | Item::Genesis(_) => {
            codec::encoded_len(item)
        }
        Item::Receive(_)
        | Item::PaymentAck { .. }
        | Item::Raise(_)
        | Item::Split(..)
        | Item::Freeze
        | Item::Absorb(..)
        | Item::Abort(_)
        | Item::Causes(_)
        | Item::Tick(_)
        | Item::Estate(_)
        | Item::EstateAck(_)
        | Item::Backfill(_)
        | Item::Estates(_)
        | Item::EstateAcks(_) => payload_of(item),
    }
}

impl Proposals {
    /// How many more items may be queued.
    pub fn room(&self) -> usize {
        MAX_QUEUED.saturating_sub(self.queue.len())
    }

    pub fn has_room(&self) -> bool {
        self.queue.len() < MAX_QUEUED
    }

    /// Whether an item with this many bytes of documents may be queued. A flood of documents thus leaves room for other writes.
    pub fn has_room_for(&self, payload: usize) -> bool {
        self.has_room() && (payload == 0 || self.payload + payload <= MAX_QUEUED_PAYLOAD)
    }

    pub fn queue(&mut self, item: Item, waiter: Waiter) {
        self.payload += payload_of(&item);
        self.queue.push_back((item, waiter));
        self.queued_seq += 1;
    }

    /// Queues an item whose effect is already known outside the shard.
    pub fn queue_announced(&mut self, item: Item) {
        self.queue(item, Waiter::Nobody);
        self.announced_seq = self.queued_seq;
    }

    /// Queues an announced item that may wait for others to share its batch.
    pub fn defer(&mut self, item: Item, waiter: Waiter, deferral: Deferral) {
        self.queue_background(item, waiter, deferral);
        self.announced_seq = self.queued_seq;
    }

    /// Whether background work may be queued. It leaves most of the queue to clients.
    pub fn has_background_room(&self) -> bool {
        self.queue.len() < MAX_QUEUED / 4 && self.payload < MAX_QUEUED_PAYLOAD / 4
    }

    /// Defers an item that no client waits for.
    pub fn queue_background(&mut self, item: Item, waiter: Waiter, deferral: Deferral) {
        self.queue(item, waiter);
        self.deferred += 1;
        self.limit_deferral(deferral);
    }

    /// Lets the deferred items wait for at most this much longer.
    pub fn limit_deferral(&mut self, deferral: Deferral) {
        if self.deferred > 0 {
            self.new_deferral = Some(self.new_deferral.map_or(deferral, |other| other.min(deferral)));
        }
    }

    /// Whether the queue has an item that is not deferred.
    pub fn has_undeferred(&self) -> bool {
        self.queue.len() > self.deferred
    }

    /// Ends the deferral. Returns the sequence number of the last announced item, unless that item is `applied`.
    pub fn expedite(&mut self, applied: Slot) -> Option<u64> {
        self.limit_deferral(Deferral::None);
        (self.announced_seq > self.proposed_seq || self.announced_slot > applied).then_some(self.announced_seq)
    }

    /// The sequence number of the last proposed item, and a slot that includes all announced items up to it.
    pub fn proposed(&self) -> (u64, Slot) {
        (self.proposed_seq, self.announced_slot)
    }

    /// The end of the current deferral.
    pub fn next_due(&self, now: Mono) -> Option<Mono> {
        self.deferred_until.filter(|until| *until > now)
    }

    /// Queues one of the leader's own items at the front.
    pub fn queue_first(&mut self, item: Item) {
        self.payload += payload_of(&item);
        self.queue.push_front((item, Waiter::Nobody));
        self.urgent += 1;
    }

    pub fn heap_bytes(&self) -> usize {
        let proposed: usize = self.in_flight.values().map(|proposal| proposal.waiters.len()).sum();
        (self.queue.capacity() + proposed) * size_of::<(Item, Waiter)>() + self.payload
    }

    pub fn queued(&self) -> usize {
        self.queue.len()
    }

    /// Empties the queue and returns its waiters.
    pub fn clear_queue(&mut self) -> impl Iterator<Item = Waiter> + use<> {
        (self.payload, self.urgent, self.deferred, self.deferred_until) = (0, 0, 0, None);
        self.new_deferral = None;
        self.proposed_seq = self.queued_seq;
        std::mem::take(&mut self.queue).into_iter().map(|(_, waiter)| waiter)
    }

    /// Takes the next batch and its waiters from the queue, if one may be proposed now.
    pub fn next_batch(
        &mut self,
        context: &StepContext<'_>,
        paxos: &paxos::Replica,
    ) -> Option<(Vec<Item>, Vec<Waiter>)> {
        // Slots count until they are applied, so a missing chunk also applies backpressure to proposals.
        if self.queue.is_empty()
            || !paxos.accepts_proposals()
            || self.in_flight.len() >= MAX_IN_FLIGHT
            || paxos.open_bytes() >= MAX_OPEN_BYTES
        {
            return None;
        }

        let new_end = self.new_deferral.take().map(|deferral| deferral.end(context));
        self.deferred_until = self.deferred_until.into_iter().chain(new_end).min();
        if !self.has_undeferred() && self.next_due(context.now).is_some() {
            return None;
        }

        let take = self.measure_batch();
        debug_assert!((1..=MAX_BATCH_ITEMS).contains(&take), "a batch of {take} items");
        let rest = self.queue.len() - take;
        (self.deferred, self.deferred_until) = (self.deferred.min(rest), (rest > 0).then_some(Mono(0)));

        // The leader may append the batch's causes.
        let mut batch = (Vec::with_capacity(take + 1), Vec::with_capacity(take));
        batch.extend(self.queue.drain(..take));
        Some(batch)
    }

    /// The number of items in the next batch. Their payload no longer counts as queued.
    fn measure_batch(&mut self) -> usize {
        let mut items = 0;
        let mut bytes = 0;
        for (item, _) in self.queue.iter().take(MAX_BATCH_ITEMS) {
            self.payload -= payload_of(item);
            items += 1;
            bytes += varying_bytes(item);
            if bytes >= MAX_BATCH_BYTES {
                break;
            }
        }
        items
    }

    pub fn note_proposed(&mut self, slot: Slot, (batch, bytes): (Batch, Bytes), waiters: Vec<Waiter>) {
        self.total_batches += 1;
        self.total_items += waiters.len() as u64;
        let urgent = self.urgent.min(waiters.len());
        self.urgent -= urgent;
        if self.announced_seq > self.proposed_seq {
            self.announced_slot = slot;
        }
        self.proposed_seq += (waiters.len() - urgent) as u64;
        debug_assert!(self.in_flight.keys().next_back() < Some(&slot), "slot {slot} is proposed out of order");
        self.in_flight.insert(slot, Proposal { bytes, batch: Some(batch), waiters });
    }

    /// The numbers of batches and items proposed so far.
    pub fn totals(&self) -> (u64, u64) {
        (self.total_batches, self.total_items)
    }

    /// Takes the decoded form of the `chosen` bytes, if this leader has proposed them at `slot`.
    pub fn take_decoded(&mut self, slot: Slot, chosen: &Bytes) -> Option<Batch> {
        self.in_flight.get_mut(&slot).filter(|proposal| proposal.bytes == *chosen)?.batch.take()
    }

    /// Takes this leader's batch for `slot`, which was just applied, and its waiters.
    pub fn finish(&mut self, slot: Slot) -> Option<(Bytes, Vec<Waiter>)> {
        self.in_flight.remove(&slot).map(|proposal| (proposal.bytes, proposal.waiters))
    }

    /// Drops the batches in flight and returns their waiters. Another leader may still get those batches chosen.
    pub fn abandon(&mut self) -> impl Iterator<Item = Waiter> + use<> {
        self.announced_slot = Slot::ZERO;
        std::mem::take(&mut self.in_flight).into_values().flat_map(|proposal| proposal.waiters)
    }

    /// Checks the counters against the queue, and the batches in flight against the `last_proposed` slot of a replica that leads.
    ///
    /// [`MAX_QUEUED`] is no invariant: the leader's own items, and those that were admitted and then blocked, are queued regardless.
    pub fn check_invariants(&self, last_proposed: Option<Slot>) {
        let queued = self.queue.len();
        let numbered = self.queued_seq - self.proposed_seq;
        assert_eq!(numbered + self.urgent as u64, queued as u64, "each queued item is numbered or urgent");
        assert!(self.announced_seq <= self.queued_seq, "item {} is announced but was never queued", self.announced_seq);
        assert!(self.deferred <= queued, "{} of {queued} items are deferred", self.deferred);
        assert!(queued > 0 || self.payload == 0, "an empty queue counts {} bytes", self.payload);

        let last = self.in_flight.keys().next_back().copied();
        assert!(last <= last_proposed, "a batch is in flight at {last:?} but Paxos has proposed {last_proposed:?}");
        assert!(self.in_flight.len() <= MAX_IN_FLIGHT, "{} batches are in flight", self.in_flight.len());
    }
}
