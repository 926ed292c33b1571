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
//! A read also waits for its chunks. One that cannot be answered within [`MAX_WAIT`] is refused, so that the client tries another replica.
//! Each turn has a budget of fields, so that probes are answered between large reads.
//!
//! | module | content |
//! |---|---|
//! | `recent_changes` | the latest field changes |
//! | `watchers` | long polls that wait for a change |
//! | `subscription` | the changes that the node's own gateway gets |
//! | `view_cache` | encoded views of popular rectangles |

mod recent_changes;
mod subscription;
mod view_cache;
mod watchers;

pub use subscription::SubscribedBlocks;

use crate::clock::{Micros, Mono};
use crate::context::StepContext;
use crate::effect::{Effect, Effects, Origin};
use crate::game::{self, Event};
use crate::refusals::{MOVED, OVERLOADED, not_leader};
use crate::state::machine::StateMachine;
use paxos::Slot;
use paxos::replica::ReadTicket;
use primitives::{Bucket, ChunkId};
use recent_changes::RecentChanges;
use std::collections::VecDeque;
use view_cache::ViewCache;
use watchers::{Watcher, Watchers};
use wire::client::MAX_FIELDS;
use wire::{AnswerBody, Level, News, Query, Refusal, Reply};

/// The most reads that wait for a confirmation, a proof or a chunk.
const READS: usize = 16_384;
/// How long a bounded or a session read waits for what it needs.
pub const MAX_WAIT: Micros = Micros::from_ms(250);
/// This many fields of a packed view count as one that must be packed: packing a field takes 200 instructions
/// (`load/instructions.toml` has 1,024 of them), copying its handful of bytes next to none, and sending them is what is
/// left.
const COPIED: usize = 32;
/// The longest that a watcher waits for a change, in milliseconds, whatever it asks for.
const MAX_WATCH_MS: u64 = 10_000;

/// A client's question.
#[derive(Debug)]
pub(crate) struct Read {
    pub origin: Origin,
    pub query: Query,
    pub level: Level,
    /// What must be applied first: for a strong read everything that was known chosen when it came, for others
    /// everything that the client has seen.
    pub after: Slot,
    /// The number of a queued item that must be applied as well, until its slot is known.
    pub awaited_item: Option<u64>,
    /// The confirmation that a leader has asked for, where there was no lease.
    pub ticket: Option<ReadTicket>,
    /// When the read came.
    pub since: Mono,
    /// The slot at which it could have been answered, had no trade been under way: later trades do not concern it.
    pub settled: Option<Slot>,
    /// The shard's last bucket at that moment. If the shard is split before the answer, the client must look for the other
    /// part elsewhere.
    pub last: Bucket,
}

impl Read {
    /// A read that arrives `now`, when the shard's range ends with `last`.
    pub fn new(now: Mono, origin: Origin, query: Query, (level, after): (Level, Slot), last: Bucket) -> Self {
        Self { origin, query, level, after, awaited_item: None, ticket: None, since: now, settled: None, last }
    }
}

/// What to do with a read now.
enum Verdict {
    /// Answer it, with this bound on its age. The answer would no longer be true from the given moment on.
    Answer(Option<u64>, Option<Mono>),
    Wait,
    /// Wait for a proof, which must be asked for.
    WaitForProof,
    Refuse(Refusal),
}

/// The questions that wait, for a proof or for a change, and what it takes to answer them besides the state.
#[derive(Debug)]
pub(crate) struct Reads {
    waiting: VecDeque<Read>,
    changes: RecentChanges,
    watchers: Watchers,
    views: ViewCache,
    /// The last round in which a quorum has confirmed that this replica leads.
    confirmed: u64,
    /// Whether the turn had no budget for all reads.
    cut_short: bool,
}

impl Reads {
    /// No questions yet. The state holds everything up to `applied`.
    pub fn new(applied: Slot) -> Self {
        let (changes, (waiting, watchers, views)) = (RecentChanges::new(applied), Default::default());
        Self { waiting, changes, watchers, views, confirmed: 0, cut_short: false }
    }

    /// Lets a question wait for its turn, or for a change if the watcher has seen everything.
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

    /// Queues the questions of the watchers that need not wait for a change any more.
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
        if self.waiting.len() >= READS {
            return Err(OVERLOADED);
        }
        self.waiting.push_back(read);
        Ok(())
    }

    /// Another ballot counts from now on. Only its leader answers strong reads.
    pub fn start_over(&mut self, paxos: &paxos::Replica, effects: &mut Effects) {
        self.confirmed = 0;
        for read in std::mem::take(&mut self.waiting) {
            if read.level == Level::Strong {
                effects.refuse(read.origin, not_leader(paxos));
            } else {
                // From here on, a quorum can only confirm another ballot.
                self.waiting.push_back(Read { ticket: None, ..read });
            }
        }
    }

    /// The items up to this number will be applied with this slot.
    pub fn note_proposed(&mut self, (number, slot): (u64, Slot)) {
        for read in
            self.waiting.iter_mut().filter(|read| read.awaited_item.is_some_and(|awaited_item| awaited_item <= number))
        {
            (read.after, read.awaited_item) = (read.after.max(slot), None);
        }
    }

    /// A quorum has confirmed this round and those before.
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
                Event::PaymentDue(_) | Event::ErrandsBegun(_) | Event::CommandEnded(_) => {}
            }
        }
    }

    /// The state was replaced, split or merged at `slot`, so the changes before it are unknown.
    pub fn restart(&mut self, slot: Slot) {
        self.changes = RecentChanges::new(slot);
        self.watchers.wake_all();
        self.views.clear();
    }

    /// The changes to `blocks` after slot `after`; `None` if there are none.
    pub fn news(&self, machine: &StateMachine, blocks: &SubscribedBlocks, after: Slot) -> Option<News> {
        blocks.news(machine, self.changes.after(after))
    }

    /// How many reads wait for a confirmation, for apply or for a chunk.
    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// How many watchers wait for a change.
    pub fn watchers(&self) -> usize {
        self.watchers.len()
    }

    /// When the first watcher must be answered in any case.
    pub fn next_watch(&self) -> Option<Mono> {
        self.watchers.next_due()
    }

    /// About how many bytes the views take that are ready.
    pub fn view_bytes(&self) -> usize {
        self.views.bytes()
    }

    /// Drops the views that are ready: memory is short.
    pub fn drop_views(&mut self) {
        self.views.clear();
    }

    /// Whether there is a read that only time or news from another node can answer.
    pub fn awaits_proof(&self) -> bool {
        self.waiting.iter().any(|read| read.level != Level::Strong || read.settled.is_some())
    }

    /// Whether the last turn left reads waiting only because of its limit on fields.
    pub fn is_cut_short(&self) -> bool {
        self.cut_short
    }

    /// Answers the reads that may be answered now, with about `budget` fields at most; reads whose turn has not come keep
    /// their order.
    pub fn serve(
        &mut self,
        paxos: &mut paxos::Replica,
        machine: &mut StateMachine,
        context: &StepContext<'_>,
        budget: &mut usize,
        effects: &mut Effects,
    ) {
        self.cut_short = false;
        if self.waiting.is_empty() {
            return;
        }
        let (mut waiting, mut wants_proof) = (VecDeque::with_capacity(0), false);
        while let Some(mut read) = self.waiting.pop_front() {
            if *budget == 0 {
                self.cut_short = true;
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
                wait => {
                    wants_proof |= matches!(wait, Verdict::WaitForProof);
                    waiting.push_back(read);
                    continue;
                }
            };
            if is_undecided(&mut read, machine, context.now) {
                // (Several fields may be asked for by several players: each can be told of its own.)
                let is_alone = !matches!(read.query, Query::Fields(_));
                if is_alone && context.now.since(read.since) < MAX_WAIT {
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
            let cached = if let Query::View(rect) = read.query { self.views.get(rect) } else { None };
            let (reply, cost) = if let Some(rows) = cached {
                let reply = Reply::View(rows);
                let cost = 1 + reply.fields() / COPIED;
                (reply, cost)
            } else {
                let changed = if let Query::Changes { rect, seen: Some(seen), .. } = read.query {
                    self.changes.fields_in(rect, seen)
                } else {
                    None
                };
                let missing = game.missing_for(&read.query, changed.as_ref());
                if !missing.is_empty() {
                    machine.load(missing, effects);
                    waiting.push_back(read);
                    continue;
                }
                let holds = |chunk| machine.state().holds(Bucket::of_chunk(machine.seed(), chunk));
                let reply = game.answer(machine.state().log_time(), &read.query, changed, holds);
                if let (Query::View(rect), Reply::View(rows)) = (&read.query, &reply) {
                    self.views.offer(*rect, rows);
                }
                let cost = game::scanned_chunks(&read.query) + reply.fields().max(1);
                (reply, cost)
            };
            *budget = budget.saturating_sub(cost);
            let receipt = machine.receipt(read.level, bound);
            effects.answer_until(read.origin, AnswerBody::Read { reply, receipt }, until);
        }
        self.waiting = waiting;
        if wants_proof {
            effects.push(Effect::WantFresh);
        }
    }

    fn verdict(
        &self,
        read: &mut Read,
        paxos: &mut paxos::Replica,
        applied: Slot,
        context: &StepContext<'_>,
    ) -> Verdict {
        let now = context.now;
        let patient = now.since(read.since) < MAX_WAIT;
        match read.level {
            Level::Strong if read.awaited_item.is_some() => Verdict::Wait,
            Level::Strong => match (context.valid_lease(), read.ticket) {
                (lease @ Some(_), _) if read.after <= applied => Verdict::Answer(Some(0), lease),
                _ if self.is_confirmed(read, applied) => Verdict::Answer(Some(0), None),
                (_, Some(_)) | (Some(_), None) => Verdict::Wait,
                (None, None) if ask_quorum(read, paxos) => Verdict::Wait,
                (None, None) => Verdict::Refuse(not_leader(paxos)),
            },
            _ if read.after > applied && patient => Verdict::Wait,
            _ if read.after > applied => Verdict::Refuse(Refusal::Behind { applied }),
            Level::Bounded(ms) => {
                let (bound, until) = proven_age(paxos, applied, context);
                // What a quorum has confirmed since the read came was true when it came.
                let confirmed = self.is_confirmed(read, applied).then(|| now.since(read.since));
                let best = bound.into_iter().chain(confirmed).min();
                let bound_ms = best.map(Micros::ceil_ms);
                match (best, until) {
                    (Some(Micros::ZERO), until) => Verdict::Answer(Some(0), until),
                    (Some(age), _) if age <= Micros::from_ms(ms) => {
                        Verdict::Answer(bound_ms, Some(now.plus(Micros::from_ms(ms) - age + Micros(1))))
                    }
                    _ if !patient => Verdict::Refuse(Refusal::TooStale { bound_ms }),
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

    /// Whether an accept quorum has confirmed, since the read came, that this replica leads, and everything chosen by
    /// then is applied.
    fn is_confirmed(&self, read: &Read, applied: Slot) -> bool {
        read.ticket.is_some_and(|ticket| ticket.round <= self.confirmed && ticket.index.max(read.after) <= applied)
    }
}

/// Whether it is yet to be seen to whom something belongs that is asked for: a trade that concerns it had begun when the read could have been
/// answered.
fn is_undecided(read: &mut Read, machine: &StateMachine, now: Mono) -> bool {
    let Some(game) = machine.game() else { return false };
    let by = match read.level {
        Level::Strong | Level::Bounded(_) => read.settled.unwrap_or(machine.applied()),
        Level::Session => read.after,
        Level::Eventual => return false,
    };
    let waits = game.is_undecided(&read.query, by, now.since(read.since) < MAX_WAIT);
    if waits {
        read.settled.get_or_insert(by);
    }
    waits
}

/// Asks an accept quorum to confirm that this replica leads; `false` if it does not.
fn ask_quorum(read: &mut Read, paxos: &mut paxos::Replica) -> bool {
    read.ticket = paxos.begin_read().ok();
    read.ticket.is_some()
}

/// The greatest age that the applied state can have, if that can be proven; and, if a lease proves it,
/// until when.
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

/// Whether the shard was split since the read came, and no longer holds all that the client asked it for.
fn has_moved(machine: &StateMachine, read: &Read) -> bool {
    // (What has frozen may have changed elsewhere by now.)
    machine.state().frozen().is_some()
        || read.last != machine.buckets().1 && (read.query.is_gathered() || !is_local(machine, &read.query))
}

#[cfg(test)]
mod tests;
