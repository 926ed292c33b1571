//! Decides when a query may be answered at its consistency level.
//!
//! | level | is answered when |
//! |---|---|
//! | strong | all slots known chosen at its arrival are applied, and a lease holds or an accept quorum has since confirmed the ballot |
//! | bounded | the state is proven no older than the bound; a leader without a lease proves that as for a strong read |
//! | session | every slot that the session has seen is applied |
//! | eventual | at once |
//!
//! The participants of a transaction commit at different times, so a read waits for prepared transactions to be resolved: a strong or
//! bounded read for those prepared before its arrival, a session read for those in slots that the session has seen. A client that has
//! seen part of a trade therefore sees all of it.
//!
//! A read also waits for its pages. One that cannot be answered within [`MAX_WAIT`] is refused, so that the client tries another replica.
//! Each turn has a budget of fields, so that probes are answered between large reads.
//!
//! | module | content |
//! |---|---|
//! | `recent_changes` | the latest field changes |
//! | `watchers` | long polls that wait for a change |
//! | `view_cache` | encoded views of popular rectangles |

mod recent_changes;
mod view_cache;
mod watchers;

use crate::clock::{Micros, Mono};
use crate::context::StepContext;
use crate::effect::{Effect, Effects, Origin};
use crate::game::{self, Event, FieldChange, Game, LazyPage};
use crate::refusals::{MOVED, OVERLOADED, not_leader};
use crate::state::machine::StateMachine;
use paxos::Slot;
use paxos::replica::ReadTicket;
use placement::SKIPPED_SLOTS;
use primitives::part::btree_bytes;
use primitives::{Bucket, ChunkId};
use recent_changes::RecentChanges;
use std::collections::{BTreeSet, VecDeque};
use view_cache::ViewCache;
use watchers::{Watcher, Watchers};
use wire::client::MAX_FIELDS;
use wire::{AnswerBody, CheerCounts, Level, Query, Refusal, Reply};

/// The most reads that wait for a confirmation, a proof or a chunk.
pub(crate) const MAX_READS: usize = 16_384;
/// How long a bounded or a session read waits for what it needs.
pub const MAX_WAIT: Micros = Micros::from_ms(250);
/// This many fields of a cached view cost as much of the budget as one field that must be encoded. Encoding a field takes 200
/// instructions when optimized; a cached field only has to be sent.
const CACHED_FIELDS_PER_COST: usize = 32;
/// The longest that a watcher waits for a change, in milliseconds, whatever it asks for.
const MAX_WATCH_MS: u64 = 10_000;

/// The floor of a session that has seen a child shard which this replica does not know to be merged.
pub(crate) const UNKNOWN_FLOOR: Slot = Slot(u64::MAX);

/// Whether a restore or a recovery has restarted the history of a shard at this slot. A client may then know of a split that the shard
/// will never apply.
pub(crate) fn may_have_lost_splits(applied: Slot) -> bool {
    applied.0 >= SKIPPED_SLOTS
}

/// A query that waits for its answer.
#[derive(Debug)]
pub(crate) struct Read {
    pub origin: Origin,
    pub query: Query,
    pub level: Level,
    /// The slot that must be applied first: the read index for a strong read, otherwise the last slot that the client has seen.
    pub after: Slot,
    /// The sequence number of a queued item that must also be applied. Folded into `after` once the item has a slot.
    pub awaited_item: Option<u64>,
    /// The quorum confirmation that was requested for lack of a lease.
    pub ticket: Option<ReadTicket>,
    /// The arrival time.
    pub since: Mono,
    /// The slot at which the read first blocked on a transaction. Transactions prepared later do not block it.
    pub blocked_at: Option<Slot>,
    /// The shard's last bucket on arrival, by which a later split or merge is detected.
    pub last: Bucket,
}

impl Read {
    /// A read that arrives `now`, when the shard's range ends with `last`.
    pub fn new(now: Mono, origin: Origin, query: Query, (level, after): (Level, Slot), last: Bucket) -> Self {
        Self { origin, query, level, after, awaited_item: None, ticket: None, since: now, blocked_at: None, last }
    }
}

/// What to do with a read now.
enum Verdict {
    /// Answer with this staleness bound in milliseconds, and with this deadline for sending.
    Answer(Option<u64>, Option<Mono>),
    Wait,
    /// Wait, and ask the leader for a proof of freshness.
    WaitForProof,
    Refuse(Refusal),
}

/// A replica's pending reads and watchers.
#[derive(Debug)]
pub(crate) struct Reads {
    waiting: VecDeque<Read>,
    changes: RecentChanges,
    watchers: Watchers,
    views: ViewCache,
    /// The last round in which a quorum confirmed this replica's leadership.
    confirmed: u64,
    /// Whether the last turn's budget ran out before all reads were served.
    over_budget: bool,
}

impl Reads {
    pub fn new(applied: Slot) -> Self {
        let (changes, (waiting, watchers, views)) = (RecentChanges::new(applied), Default::default());
        Self { waiting, changes, watchers, views, confirmed: 0, over_budget: false }
    }

    /// Queues a read, or parks it as a watcher if it polls for changes and there are none yet.
    pub fn admit(&mut self, read: Read, paxos: &paxos::Replica, machine: &StateMachine) -> Result<(), Refusal> {
        let Query::Changes { rect, seen: Some(seen), wait_ms } = read.query else {
            return self.queue(read, paxos, machine);
        };
        let read = Read { after: read.after.max(seen), ..read };
        if self.changes.fields_in(rect, seen).is_none_or(|fields| !fields.is_empty()) || wait_ms == 0 {
            return self.queue(read, paxos, machine);
        }
        if !self.watchers.has_room() {
            return Err(OVERLOADED);
        }
        let Read { origin, level, after, since, last, .. } = read;
        let until = since.plus(Micros::from_ms(wait_ms.min(MAX_WATCH_MS)));
        let here = |chunk: &ChunkId| machine.state().holds(Bucket::of_chunk(machine.seed(), *chunk));
        self.watchers.park(Watcher { origin, rect, seen, level, after, until, last }, rect.chunks().filter(here));
        Ok(())
    }

    /// Queues the watchers that have a change or have timed out.
    pub fn wake(&mut self, now: Mono, paxos: &paxos::Replica, machine: &StateMachine, effects: &mut Effects) {
        for Watcher { origin, rect, seen, level, after, last, .. } in self.watchers.wake(now) {
            let query = Query::Changes { rect, seen: Some(seen), wait_ms: 0 };
            let read = Read::new(now, origin, query, (level, after), last);
            if let Err(refusal) = self.queue(read, paxos, machine) {
                effects.refuse(origin, refusal);
            }
        }
    }

    fn queue(&mut self, mut read: Read, paxos: &paxos::Replica, machine: &StateMachine) -> Result<(), Refusal> {
        if let Query::Fields(fields) = &read.query
            && fields.len() > MAX_FIELDS
        {
            let reason = format!("{} fields in one question; at most {MAX_FIELDS} may be", fields.len());
            return Err(Refusal::Invalid { reason });
        }
        if !is_local(machine, &read.query) || has_moved(machine, &read) {
            return Err(MOVED);
        }
        if read.level == Level::Strong {
            read.after = paxos.read_index().ok_or_else(|| not_leader(paxos))?;
        }
        if self.waiting.len() >= MAX_READS {
            return Err(OVERLOADED);
        }
        self.waiting.push_back(read);
        Ok(())
    }

    /// The leader's ballot has changed. Strong reads are refused, and other reads lose their confirmation tickets.
    pub fn handle_new_ballot(&mut self, paxos: &paxos::Replica, effects: &mut Effects) {
        self.confirmed = 0;
        for read in std::mem::take(&mut self.waiting) {
            if read.level == Level::Strong {
                effects.refuse(read.origin, not_leader(paxos));
            } else {
                self.waiting.push_back(Read { ticket: None, ..read });
            }
        }
    }

    /// The items up to sequence number `proposed` are in `slot` or earlier.
    pub fn note_proposed(&mut self, (proposed, slot): (u64, Slot)) {
        for read in self.waiting.iter_mut().filter(|read| read.awaited_item.is_some_and(|seq| seq <= proposed)) {
            (read.after, read.awaited_item) = (read.after.max(slot), None);
        }
    }

    pub fn confirm(&mut self, round: u64) {
        self.confirmed = self.confirmed.max(round);
    }

    /// Follows the events of the batch at `slot`.
    pub fn observe(&mut self, slot: Slot, events: &[Event]) {
        for event in events {
            match event {
                Event::FieldChanged(change) => {
                    self.changes.push(slot, *change);
                    self.watchers.changed(slot, change.field);
                    self.views.changed(change.field);
                }
                Event::Cheered(field) => self.views.changed(*field),
                Event::DocumentsChanged(_)
                | Event::RecordChanged(_)
                | Event::PaymentDue(_)
                | Event::ErrandsBegun(_)
                | Event::CommandEnded(_) => {}
            }
        }
    }

    /// The state was replaced, split or merged at `slot`, so the changes before it are unknown.
    pub fn restart(&mut self, slot: Slot) {
        self.changes = RecentChanges::new(slot);
        self.watchers.wake_all();
        self.views.clear();
    }

    pub fn changes_after(&self, slot: Slot) -> Option<impl Iterator<Item = FieldChange>> {
        self.changes.after(slot)
    }

    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    pub fn watchers(&self) -> usize {
        self.watchers.len()
    }

    pub fn next_watch(&self) -> Option<Mono> {
        self.watchers.next_due()
    }

    pub fn queue_bytes(&self) -> usize {
        self.waiting.capacity() * size_of::<Read>() + btree_bytes::<Watcher>(self.watchers.len())
    }

    pub fn change_bytes(&self) -> usize {
        self.changes.heap_bytes()
    }

    pub fn view_bytes(&self) -> usize {
        self.views.bytes()
    }

    pub fn drop_views(&mut self) {
        self.views.clear();
    }

    /// Whether a read waits for a time-out or for a message from another node.
    pub fn awaits_proof(&self) -> bool {
        self.waiting.iter().any(|read| read.level != Level::Strong || read.blocked_at.is_some())
    }

    pub fn is_over_read_budget(&self) -> bool {
        self.over_budget
    }

    /// Answers the reads that are ready, until about `budget` fields are spent. The remaining reads keep their order.
    pub fn serve(
        &mut self,
        paxos: &mut paxos::Replica,
        machine: &mut StateMachine,
        context: &StepContext<'_>,
        budget: &mut usize,
        effects: &mut Effects,
    ) {
        self.over_budget = false;
        if self.waiting.is_empty() {
            return;
        }
        let (mut waiting, mut wants_proof) = (VecDeque::with_capacity(0), false);
        while let Some(mut read) = self.waiting.pop_front() {
            if *budget == 0 {
                self.over_budget = true;
                waiting.push_back(read);
                waiting.append(&mut self.waiting);
                break;
            }
            if has_moved(machine, &read) {
                effects.refuse(read.origin, MOVED);
                continue;
            }
            let (bound, until) = match self.verdict(&mut read, paxos, machine.applied(), context) {
                Verdict::Answer(bound, until) => (bound, until),
                Verdict::Refuse(refusal) => {
                    effects.refuse(read.origin, refusal);
                    continue;
                }
                wait @ (Verdict::Wait | Verdict::WaitForProof) => {
                    wants_proof |= matches!(wait, Verdict::WaitForProof);
                    waiting.push_back(read);
                    continue;
                }
            };
            if is_undecided(&mut read, machine, context.now) {
                // A batch of fields may serve several players. It is refused at once, so that one field does not delay all of them.
                let is_single = !matches!(read.query, Query::Fields(_));
                if is_single && context.now.since(read.since) < MAX_WAIT {
                    waiting.push_back(read);
                } else {
                    effects.refuse(read.origin, Refusal::BeingTraded);
                }
                continue;
            }
            let Some(game) = machine.game() else {
                effects.refuse(read.origin, not_leader(paxos));
                continue;
            };
            match self.evaluate(&read.query, game, machine, context) {
                Ok((reply, cheers, cost)) => {
                    *budget = budget.saturating_sub(cost);
                    let receipt = machine.receipt(read.level, bound);
                    effects.answer_fields(read.origin, AnswerBody::Read { reply, receipt }, cheers, until);
                }
                Err(missing) => {
                    machine.load(missing, effects);
                    waiting.push_back(read);
                }
            }
        }
        self.waiting = waiting;
        if wants_proof {
            effects.push(Effect::WantFresh);
        }
    }

    /// The reply to `query`, its cheers, and its cost in fields; or the pages to load first.
    pub fn evaluate(
        &mut self,
        query: &Query,
        game: &Game,
        machine: &StateMachine,
        context: &StepContext<'_>,
    ) -> Result<(Reply, CheerCounts, usize), BTreeSet<LazyPage>> {
        let holds = |chunk| machine.state().holds(Bucket::of_chunk(machine.seed(), chunk));
        let undecided = context.cheers.map(|outbox| game::outbox_cheers(query, outbox, holds)).unwrap_or_default();
        // The cache follows the shard's state, and not the outbox.
        let cacheable = if let (Query::View(rect), []) = (query, &undecided[..]) { Some(*rect) } else { None };
        if let Some((rows, cheers)) = cacheable.and_then(|rect| self.views.get(rect)) {
            let cost = 1 + rows.len() / CACHED_FIELDS_PER_COST + cheers.len();
            return Ok((Reply::View(rows), cheers, cost));
        }
        let changed = if let Query::Changes { rect, seen: Some(seen), .. } = *query {
            self.changes.fields_in(rect, seen)
        } else {
            None
        };
        let missing = game.missing_for(query, changed.as_ref());
        if !missing.is_empty() {
            return Err(missing);
        }
        let reply =
            game.answer((machine.state().log_time(), machine.buckets().1), query, changed, holds, context.access)?;
        let cheers = game.cheer_counts(query, &undecided);
        if let (Some(rect), Reply::View(rows)) = (cacheable, &reply) {
            self.views.offer(rect, rows, &cheers);
        }
        let cost = game::scanned_chunks(query) + reply.fields().max(1) + cheers.len();
        Ok((reply, cheers, cost))
    }

    fn verdict(
        &self,
        read: &mut Read,
        paxos: &mut paxos::Replica,
        applied: Slot,
        context: &StepContext<'_>,
    ) -> Verdict {
        let now = context.now;
        let may_wait = now.since(read.since) < MAX_WAIT;
        match read.level {
            Level::Strong if read.awaited_item.is_some() => Verdict::Wait,
            Level::Strong => match (context.valid_lease(), read.ticket) {
                (lease @ Some(_), _) if read.after <= applied => Verdict::Answer(Some(0), lease),
                _ if self.is_confirmed(read, applied) => Verdict::Answer(Some(0), None),
                (_, Some(_)) | (Some(_), None) => Verdict::Wait,
                (None, None) if ask_quorum(read, paxos) => Verdict::Wait,
                (None, None) => Verdict::Refuse(not_leader(paxos)),
            },
            // No replica can tell a lost split from one that it has yet to apply. A confirmed read index covers both.
            Level::Session if read.after == UNKNOWN_FLOOR && may_have_lost_splits(applied) => {
                if let Some(ticket) = read.ticket.filter(|ticket| ticket.round <= self.confirmed) {
                    read.after = ticket.index;
                    self.verdict(read, paxos, applied, context)
                } else if read.ticket.is_some() || ask_quorum(read, paxos) {
                    Verdict::Wait
                } else {
                    Verdict::Refuse(not_leader(paxos))
                }
            }
            // With its proof, the leader also sends the slots and the watermark that it has deferred.
            _ if read.after > applied && may_wait => Verdict::WaitForProof,
            _ if read.after > applied => Verdict::Refuse(Refusal::Behind { applied }),
            Level::Bounded(ms) => {
                let (bound, until) = proven_age(paxos, applied, context);
                // After a quorum's confirmation, the state is at least as fresh as the read's arrival.
                let confirmed = self.is_confirmed(read, applied).then(|| now.since(read.since));
                let best = bound.into_iter().chain(confirmed).min();
                let bound_ms = best.map(Micros::ceil_ms);
                match (best, until) {
                    (Some(Micros::ZERO), until) => Verdict::Answer(Some(0), until),
                    (Some(age), _) if age <= Micros::from_ms(ms) => {
                        Verdict::Answer(bound_ms, Some(now.plus(Micros::from_ms(ms) - age + Micros(1))))
                    }
                    _ if !may_wait => Verdict::Refuse(Refusal::TooStale { bound_ms }),
                    _ if read.ticket.is_some() || ask_quorum(read, paxos) => Verdict::Wait,
                    _ => Verdict::WaitForProof,
                }
            }
            Level::Session | Level::Eventual => {
                let (bound, _) = proven_age(paxos, applied, context);
                Verdict::Answer(bound.map(Micros::ceil_ms), None)
            }
        }
    }

    /// Whether an accept quorum has confirmed the leadership since the read arrived, and the read index is applied.
    fn is_confirmed(&self, read: &Read, applied: Slot) -> bool {
        read.ticket.is_some_and(|ticket| ticket.round <= self.confirmed && ticket.index.max(read.after) <= applied)
    }
}

/// Whether the read must wait for a prepared transaction to be resolved.
fn is_undecided(read: &mut Read, machine: &StateMachine, now: Mono) -> bool {
    let Some(game) = machine.game() else { return false };
    let by = match read.level {
        Level::Strong | Level::Bounded(_) => read.blocked_at.unwrap_or(machine.applied()),
        Level::Session => read.after,
        Level::Eventual => return false,
    };
    let waits = game.is_undecided(&read.query, by, now.since(read.since) < MAX_WAIT);
    if waits {
        read.blocked_at.get_or_insert(by);
    }
    waits
}

/// Asks an accept quorum to confirm that this replica leads; `false` if it does not.
fn ask_quorum(read: &mut Read, paxos: &mut paxos::Replica) -> bool {
    read.ticket = paxos.begin_read().ok();
    read.ticket.is_some()
}

/// The proven upper bound on the applied state's age, and the end of the lease if a lease is the proof.
pub(crate) fn proven_age(
    paxos: &paxos::Replica,
    applied: Slot,
    context: &StepContext<'_>,
) -> (Option<Micros>, Option<Mono>) {
    if let (lease @ Some(_), Some(index)) = (context.valid_lease(), paxos.read_index())
        && index <= applied
    {
        return (Some(Micros::ZERO), lease);
    }
    ((context.proven)(applied).map(|at| context.now.since(at)), None)
}

fn is_local(machine: &StateMachine, query: &Query) -> bool {
    game::is_local(query, machine.seed(), |bucket| machine.holds(bucket))
}

/// Whether a split or merge since the read's arrival means that the client must route it again.
fn has_moved(machine: &StateMachine, read: &Read) -> bool {
    // A frozen shard's data may already have changed in the shard that absorbed it.
    machine.state().frozen().is_some()
        || read.last != machine.buckets().1 && (read.query.is_gathered() || !is_local(machine, &read.query))
}

#[cfg(test)]
mod tests;
