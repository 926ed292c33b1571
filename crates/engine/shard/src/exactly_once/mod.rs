//! The request table, which makes commands exactly-once by recording each client's outcomes.
//!
//! A client numbers its commands, and sends with each its floor: the lowest number still unanswered. Outcomes below the floor are
//! discarded. A retry thus gets the original outcome from any leader, and the table holds only what clients have in flight.
//!
//! An idle client is dropped after [`RETENTION_MS`] of log time. That is safe because a command's deadline is at most
//! [`MAX_DEADLINE_MS`] ahead of log time: a late retry is too old to be applied, and is reported as forgotten, not as expired. A full
//! table refuses new clients and never evicts one. From feature level 6 on, the table itself raises the floor of an active client past
//! the requests that are older than the retention.
//!
//! Each `Idempotency-Key` is a client with a single request, so such clients far outnumber the others. From feature level 4 on, the final
//! outcome of a client's first request is therefore kept encoded in an [`ExpiringMap`], and only a second request creates a record.
//!
//! | module | content |
//! |---|---|
//! | `outcomes` | one client's outcomes, by request number |
//! | `pages` | the table in checkpoints, splits and merges |
//! | `quotas` | limits on how much of the table one player may take |
//! | `scope` | keeps players from naming each other's client ids |

mod outcomes;
mod pages;
mod quotas;
mod scope;
#[cfg(test)]
mod tests;

pub(crate) use quotas::Quotas;
pub(crate) use scope::ClientScopes;

use crate::game::{CommandEnded, Outcome, ShardSlot};
use outcomes::Outcomes;
use primitives::{ExpiringMap, FeatureLevel, Millis, SeededMap, expiring_map};
use serde::{Deserialize, Serialize, Serializer};
use std::collections::{BTreeMap, BTreeSet};
use wire::{ClientId, RequestNo, Ticket};

/// How long a silent client is remembered, in log time.
pub const RETENTION_MS: u64 = expiring_map::RETENTION_MS;
/// How far ahead of log time a deadline may be.
pub const MAX_DEADLINE_MS: u64 = 120_000;
const _: () =
    assert!(MAX_DEADLINE_MS + ACTIVITY_GRAIN_MS < RETENTION_MS, "a forgotten client's commands must have expired");

/// The table's capacity from feature level 4 on, and below it.
const MAX_CLIENTS: usize = 524_288;
const RELEASED_MAX_CLIENTS: usize = 65_536;
const FIRST_REQUEST: RequestNo = RequestNo(1);
/// The most outcomes recorded per client.
const MAX_OUTCOMES: usize = 16_384;
/// The resolution of a client's last activity, which need only be accurate relative to the retention.
const ACTIVITY_GRAIN_MS: u64 = 10_000;

/// The request table's decision on a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Apply it, and record the outcome.
    Fresh,
    /// It was already applied, with this outcome.
    Repeat(Outcome),
    /// It may have been applied, but its outcome is no longer recorded.
    Forgotten,
    /// Its deadline has passed, and it never was and never will be applied.
    Expired,
    /// Its deadline is further ahead than the retention allows.
    TooFarAhead,
    /// The table is full.
    Full,
}

/// One client's page of the table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename = "Answers")]
pub struct ClientRecord {
    floor: RequestNo,
    active: Millis,
    outcomes: Outcomes,
    /// The slots of other shards that decided an outcome. Omitted when empty, so that the first release can read the page.
    #[serde(rename = "places", default)]
    decided_at: BTreeMap<RequestNo, Vec<ShardSlot>>,
    /// A request, and when it was applied. The floor passes it after the retention. Set only from feature level 6 on.
    #[serde(default)]
    ageing: Option<(RequestNo, Millis)>,
    /// Whether the client is listed in [`RequestTable::changed`].
    #[serde(skip)]
    is_changed: bool,
}

impl Serialize for ClientRecord {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { floor, active, outcomes, decided_at, ageing, is_changed: _ } = self;
        match ageing {
            Some(_) => (floor, active, outcomes, decided_at, ageing).serialize(serializer),
            None if decided_at.is_empty() => (floor, active, outcomes).serialize(serializer),
            None => (floor, active, outcomes, decided_at).serialize(serializer),
        }
    }
}

impl ClientRecord {
    /// Raises the floor of a client that does not, so that its outcomes go 10 to 20 minutes after their requests. A retry of such a
    /// request is then forgotten, and never applied again.
    fn age(&mut self, request: RequestNo, now: Millis) {
        let ended = self.ageing.take_if(|(number, since)| *number < self.floor || since.plus(RETENTION_MS) <= now);
        if let Some((number, _)) = ended {
            self.floor = self.floor.max(RequestNo(number.0.saturating_add(1)).min(request));
        }
        if request > self.floor {
            self.ageing.get_or_insert((request, now));
        }
    }

    /// Lists `client`, whose record this is, for the next checkpoint.
    fn mark_changed(&mut self, client: ClientId, changed: &mut Vec<ClientId>) {
        if !std::mem::replace(&mut self.is_changed, true) {
            changed.push(client);
        }
    }
}

/// The request table of one shard.
#[derive(Clone, Debug, Default)]
pub struct RequestTable {
    /// By client id. Every player behind a gateway is a client of its own.
    clients: SeededMap<u128, ClientRecord>,
    /// The memory of their outcomes.
    outcome_bytes: usize,
    by_activity: BTreeSet<(Millis, ClientId)>,
    /// The clients whose pages the next checkpoint writes or deletes. One that was dropped and came back may be listed twice.
    changed: Vec<ClientId>,
    /// The outcomes of request number 1, by client id.
    first_requests: ExpiringMap,
    level: FeatureLevel,
}

impl RequestTable {
    /// Warms the CPU's cache for the verdicts on these commands.
    pub fn prefetch<'a>(&self, tickets: impl Iterator<Item = &'a Ticket>) {
        let mut previous = None;
        let clients = tickets.map(|ticket| &ticket.client.0);
        self.clients.prefetch(clients.filter(|client| previous.replace(*client) != Some(*client)));
    }

    /// Checks a command at log time `now`.
    pub fn verdict(&self, ticket: &Ticket, now: Millis) -> Verdict {
        if ticket.number == FIRST_REQUEST
            && let Some(outcome) = self.first_requests.get(ticket.client.0)
        {
            return decode_outcome(outcome).map_or(Verdict::Forgotten, Verdict::Repeat);
        }

        if let Some(record) = self.clients.get(&ticket.client.0) {
            if let Some(outcome) = record.outcomes.get(ticket.number) {
                return Verdict::Repeat(outcome.clone());
            }
            if ticket.number < record.floor {
                return Verdict::Forgotten;
            }
            // An outcome below the new floor will be discarded, which frees an entry.
            let oldest = record.outcomes.oldest();
            if record.outcomes.len() >= MAX_OUTCOMES && oldest.is_some_and(|oldest| oldest >= ticket.floor) {
                return Verdict::Full;
            }
        } else if self.clients() >= self.capacity() && !self.knows(ticket.client) {
            return Verdict::Full;
        }
        if ticket.number < ticket.floor {
            Verdict::Forgotten
        } else if now >= ticket.deadline.plus(RETENTION_MS - MAX_DEADLINE_MS - ACTIVITY_GRAIN_MS) {
            // It may have been applied and then forgotten with its client.
            Verdict::Forgotten
        } else if now >= ticket.deadline {
            Verdict::Expired
        } else if ticket.deadline > now.plus(MAX_DEADLINE_MS) {
            Verdict::TooFarAhead
        } else {
            Verdict::Fresh
        }
    }

    /// Records the outcome of a command that was [`Verdict::Fresh`].
    pub fn record(&mut self, ticket: &Ticket, now: Millis, outcome: Outcome) {
        if ticket.number == FIRST_REQUEST
            && self.level >= FeatureLevel::FOURTH
            && !self.knows(ticket.client)
            && !matches!(outcome, Outcome::UnderWay(_))
        {
            let encoded = wire::codec::encode(&outcome);
            if encoded.len() <= expiring_map::MAX_VALUE_BYTES {
                return self.first_requests.insert(now, ticket.client.0, &encoded);
            }
        }

        let record = self.clients.get_or_insert_with(ticket.client.0, || {
            self.by_activity.insert((now, ticket.client));

            // The segment expires, but an active client may still retry its first request.
            let mut outcomes = Outcomes::default();
            if ticket.floor <= FIRST_REQUEST
                && let Some(first) = self.first_requests.get(ticket.client.0).and_then(decode_outcome)
            {
                outcomes.insert(FIRST_REQUEST, first);
            }
            self.outcome_bytes += outcomes.heap_bytes();
            ClientRecord { active: now, outcomes, ..ClientRecord::default() }
        });
        if now.0 >= record.active.0 + ACTIVITY_GRAIN_MS {
            self.by_activity.remove(&(record.active, ticket.client));
            self.by_activity.insert((now, ticket.client));
            record.active = now;
        }
        record.floor = record.floor.max(ticket.floor);
        if self.level >= FeatureLevel::SIXTH {
            record.age(ticket.number, now);
        }
        self.outcome_bytes -= record.outcomes.heap_bytes();
        record.outcomes.forget_below(record.floor);
        while let Some(oldest) = record.decided_at.first_entry().filter(|oldest| *oldest.key() < record.floor) {
            oldest.remove();
        }
        record.outcomes.insert(ticket.number, outcome);
        self.outcome_bytes += record.outcomes.heap_bytes();
        record.mark_changed(ticket.client, &mut self.changed);
    }

    /// Replaces [`Outcome::UnderWay`] with the final outcome, unless the client's floor has passed the request.
    pub fn conclude(&mut self, ended: &CommandEnded) {
        let (client, number) = ended.request;
        if let Some(record) = self.clients.get_mut(&client.0)
            && record.outcomes.get(number).is_some()
        {
            self.outcome_bytes -= record.outcomes.heap_bytes();
            record.outcomes.insert(number, ended.outcome.clone());
            self.outcome_bytes += record.outcomes.heap_bytes();
            record.decided_at.insert(number, ended.decided_at.clone());
            record.mark_changed(client, &mut self.changed);
        }
    }

    /// The slots of other shards that decided the command's outcome.
    pub fn decided_at(&self, ticket: &Ticket) -> Vec<ShardSlot> {
        let decided_at = self.clients.get(&ticket.client.0).and_then(|record| record.decided_at.get(&ticket.number));
        decided_at.cloned().unwrap_or_default()
    }

    /// Drops the clients that have been idle for [`RETENTION_MS`].
    pub fn prune(&mut self, now: Millis) {
        self.first_requests.expire(now);
        while let Some(&(active, client)) = self.by_activity.first()
            && active.plus(RETENTION_MS) <= now
        {
            self.by_activity.pop_first();
            self.outcome_bytes -= self.clients.get(&client.0).map_or(0, |record| record.outcomes.heap_bytes());
            self.clients.remove(&client.0);
            self.changed.push(client);
        }
    }

    /// The outcome that a retry gets at `now` without going through the log.
    ///
    /// Only a batch prunes the table, so an idle or restored shard still has outcomes that have expired.
    pub fn recorded(&self, ticket: &Ticket, now: Millis) -> Option<Outcome> {
        let Verdict::Repeat(outcome) = self.verdict(ticket, now) else { return None };
        (!self.has_expired(ticket, now)).then_some(outcome)
    }

    /// Whether the request has an outcome at `now`, or its client's floor has passed it.
    fn has_decided(&self, ticket: &Ticket, now: Millis) -> bool {
        let is_in =
            |record: &ClientRecord| ticket.number < record.floor || record.outcomes.get(ticket.number).is_some();
        let is_known = self.clients.get(&ticket.client.0).is_some_and(is_in)
            || ticket.number == FIRST_REQUEST && self.first_requests.get(ticket.client.0).is_some();
        is_known && !self.has_expired(ticket, now)
    }

    /// Whether a batch at `now` would drop what the table has of the ticket's client.
    fn has_expired(&self, ticket: &Ticket, now: Millis) -> bool {
        match self.clients.get(&ticket.client.0) {
            Some(record) => record.active.plus(RETENTION_MS) <= now,
            None => self.first_requests.has_expired(ticket.client.0, now),
        }
    }

    pub fn knows(&self, client: ClientId) -> bool {
        self.clients.get(&client.0).is_some() || self.first_requests.get(client.0).is_some()
    }

    pub fn clients(&self) -> usize {
        self.clients.len() + self.first_requests.len()
    }

    /// The mean size of the client's outcomes, if the command's floor keeps their number from growing.
    fn replaced_bytes(&self, ticket: &Ticket) -> Option<usize> {
        let outcomes = &self.clients.get(&ticket.client.0)?.outcomes;
        (ticket.number.0.saturating_sub(ticket.floor.0) < outcomes.len() as u64)
            .then(|| outcomes.heap_bytes() / outcomes.len())
    }

    fn recount(&mut self) {
        self.outcome_bytes = self.clients.at(0..u32::MAX).map(|(_, record)| record.outcomes.heap_bytes()).sum();
    }

    fn capacity(&self) -> usize {
        if self.level >= FeatureLevel::FOURTH { MAX_CLIENTS } else { RELEASED_MAX_CLIENTS }
    }
}

fn decode_outcome(encoded: &[u8]) -> Option<Outcome> {
    wire::codec::decode("outcome", encoded).ok()
}
