//! The request table, which makes commands exactly-once by recording each client's outcomes.
//!
//! A client numbers its commands, and sends with each its floor: the lowest number still unanswered. Outcomes below the floor are
//! discarded. A retry thus gets the original outcome from any leader, and the table holds only what clients have in flight.
//!
//! An idle client is dropped after [`RETENTION_MS`] of log time. That is safe because a command's deadline is at most
//! [`MAX_DEADLINE_MS`] ahead of log time: a late retry is too old to be applied, and is reported as forgotten, not as expired. A full
//! table refuses new clients and never evicts one.
//!
//! Each `Idempotency-Key` is a client with a single request, so such clients far outnumber the others. From feature level 4 on, the final
//! outcome of a client's first request is therefore kept encoded in an [`ExpiringMap`], and only a second request creates a record.
//!
//! | module | content |
//! |---|---|
//! | `outcomes` | one client's outcomes, by request number |
//! | `quotas` | limits on how much of the table one player may take |

mod outcomes;
mod quotas;

pub(crate) use quotas::Quotas;

use crate::game::{CommandEnded, Outcome, ShardSlot};
use outcomes::Outcomes;
use primitives::{ExpiringMap, FeatureLevel, Millis, SeededMap, expiring_map};
use serde::{Deserialize, Serialize};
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
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Answers")]
pub(crate) struct ClientRecord {
    floor: RequestNo,
    active: Millis,
    outcomes: Outcomes,
    /// The slots of other shards that decided an outcome. Omitted when empty, so that the first release can read the page.
    #[serde(rename = "places", default, skip_serializing_if = "BTreeMap::is_empty")]
    decided_at: BTreeMap<RequestNo, Vec<ShardSlot>>,
    /// Whether the client is listed in [`RequestTable::changed`].
    #[serde(skip)]
    is_changed: bool,
}

impl ClientRecord {
    /// Lists `client`, whose record this is, for the next checkpoint.
    fn mark_changed(&mut self, client: ClientId, changed: &mut Vec<ClientId>) {
        if !std::mem::replace(&mut self.is_changed, true) {
            changed.push(client);
        }
    }
}

/// The request table of one shard.
#[derive(Debug, Default)]
pub struct RequestTable {
    /// By client id. Every player behind a gateway is a client of its own.
    clients: SeededMap<u128, ClientRecord>,
    by_activity: BTreeSet<(Millis, ClientId)>,
    /// The clients whose pages the next checkpoint writes or deletes. One that was dropped and came back may be listed twice.
    changed: Vec<ClientId>,
    /// The outcomes of request number 1, by client id.
    first_requests: ExpiringMap,
    level: FeatureLevel,
}

impl RequestTable {
    /// Sets the secret seed of the hash table.
    pub fn reseed(&mut self, seed: u64) {
        self.clients.reseed(seed);
        self.first_requests.reseed(seed);
    }

    /// The log has reached this feature level.
    pub fn raise(&mut self, level: FeatureLevel) {
        self.level = level;
    }

    /// Checks a command at log time `now`.
    pub fn verdict(&self, ticket: &Ticket, now: Millis) -> Verdict {
        if ticket.number == FIRST_REQUEST
            && let Some(outcome) = self.first_requests.get(ticket.client.0)
        {
            return wire::codec::decode("outcome", outcome).map_or(Verdict::Forgotten, Verdict::Repeat);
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
        } else if self.clients() >= self.capacity() {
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
            ClientRecord {
                floor: RequestNo(0),
                active: now,
                outcomes: Outcomes::default(),
                decided_at: BTreeMap::new(),
                is_changed: false,
            }
        });
        if now.0 >= record.active.0 + ACTIVITY_GRAIN_MS {
            self.by_activity.remove(&(record.active, ticket.client));
            self.by_activity.insert((now, ticket.client));
            record.active = now;
        }
        record.floor = record.floor.max(ticket.floor);
        record.outcomes.forget_below(record.floor);
        while let Some(oldest) = record.decided_at.first_entry().filter(|oldest| *oldest.key() < record.floor) {
            oldest.remove();
        }
        record.outcomes.insert(ticket.number, outcome);
        record.mark_changed(ticket.client, &mut self.changed);
    }

    /// Replaces [`Outcome::UnderWay`] with the final outcome, unless the client's floor has passed the request.
    pub fn conclude(&mut self, ended: &CommandEnded) {
        let (client, number) = ended.request;
        if let Some(record) = self.clients.get_mut(&client.0)
            && record.outcomes.get(number).is_some()
        {
            record.outcomes.insert(number, ended.outcome.clone());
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
            self.clients.remove(&client.0);
            self.changed.push(client);
        }
    }

    /// A copy for a child shard. No page is marked as changed, because the split copies the stored pages.
    #[must_use]
    pub fn copy(&self) -> Self {
        let mut copy = Self {
            clients: self.clients.clone(),
            by_activity: self.by_activity.clone(),
            changed: self.changed.clone(),
            first_requests: self.first_requests.copy(),
            level: self.level,
        };
        copy.take_changed();
        copy
    }

    /// Merges in another shard's table. Both tables may have a request from before a split, of which only one has the final outcome.
    pub fn absorb(&mut self, other: Self) {
        self.first_requests.absorb(other.first_requests);

        for (client, theirs) in other.clients.into_sorted() {
            let client = ClientId(client);
            self.changed.push(client);
            let Some(ours) = self.clients.get_mut(&client.0) else {
                self.by_activity.insert((theirs.active, client));
                self.clients.get_or_insert_with(client.0, || theirs);
                continue;
            };
            if theirs.active > ours.active {
                self.by_activity.remove(&(ours.active, client));
                self.by_activity.insert((theirs.active, client));
                ours.active = theirs.active;
            }
            for (number, outcome) in theirs.outcomes.iter() {
                if ours.outcomes.get(*number).is_none_or(|ours| matches!(ours, Outcome::UnderWay(_))) {
                    ours.outcomes.insert(*number, outcome.clone());
                    ours.decided_at
                        .extend(theirs.decided_at.get(number).map(|decided_at| (*number, decided_at.clone())));
                }
            }
            ours.floor = ours.floor.max(theirs.floor);
            ours.outcomes.forget_below(ours.floor);
            ours.decided_at.retain(|number, _| *number >= ours.floor);
        }
    }

    /// Takes the pages that changed since the last call; `None` for a client that was dropped.
    pub fn take_changes(&mut self) -> Vec<(ClientId, Option<Vec<u8>>)> {
        let changed = self.take_changed();
        let page = |ClientId(client)| self.clients.get(&client).map(|record| wire::codec::encode(record).to_vec());
        changed.into_iter().map(|client| (client, page(client))).collect()
    }

    fn take_changed(&mut self) -> Vec<ClientId> {
        let mut changed = std::mem::take(&mut self.changed);
        changed.sort_unstable();
        changed.dedup();
        for client in &changed {
            if let Some(record) = self.clients.get_mut(&client.0) {
                record.is_changed = false;
            }
        }
        changed
    }

    pub fn restore(&mut self, client: ClientId, page: &[u8]) -> Result<(), wire::codec::CodecError> {
        let record: ClientRecord = wire::codec::decode("client's answers", page)?;
        self.by_activity.insert((record.active, client));
        self.clients.get_or_insert_with(client.0, || record);
        Ok(())
    }

    /// For checkpoints: the part of the table that has pages of its own kind.
    pub fn first_requests(&mut self) -> &mut ExpiringMap {
        &mut self.first_requests
    }

    pub fn knows(&self, client: ClientId) -> bool {
        self.clients.get(&client.0).is_some()
    }

    pub fn clients(&self) -> usize {
        self.clients.len() + self.first_requests.len()
    }

    fn capacity(&self) -> usize {
        if self.level >= FeatureLevel::FOURTH { MAX_CLIENTS } else { RELEASED_MAX_CLIENTS }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::{Acorns, PlayerView};

    fn ticket(number: u64, floor: u64, deadline: u64) -> Ticket {
        let (number, floor, deadline) = (RequestNo(number), RequestNo(floor), Millis(deadline));
        Ticket { client: ClientId(1), number, floor, deadline, player: "scrat".parse().unwrap() }
    }

    pub(super) fn outcome(acorns: u64) -> Outcome {
        let player = PlayerView { name: "scrat".parse().unwrap(), acorns: Acorns(acorns) };
        Outcome::Registered { player, new: true }
    }

    #[test]
    fn a_retry_gets_the_first_outcome_however_late() {
        let mut requests = RequestTable::default();
        let first = ticket(1, 1, 1_000);
        assert_eq!(requests.verdict(&first, Millis(0)), Verdict::Fresh);
        requests.record(&first, Millis(0), outcome(7));
        assert_eq!(requests.verdict(&first, Millis(999_999)), Verdict::Repeat(outcome(7)));
    }

    #[test]
    fn a_command_below_the_floor_is_never_applied_again() {
        let mut requests = RequestTable::default();
        requests.record(&ticket(1, 1, 1_000), Millis(0), outcome(7));
        requests.record(&ticket(2, 2, 1_000), Millis(0), outcome(8));
        assert_eq!(requests.verdict(&ticket(1, 1, 1_000), Millis(0)), Verdict::Forgotten);
        // A number below the ticket's own floor is invalid, and is not applied either.
        assert_eq!(requests.verdict(&ticket(2, 3, 1_000), Millis(0)), Verdict::Repeat(outcome(8)));
        assert_eq!(RequestTable::default().verdict(&ticket(2, 3, 1_000), Millis(0)), Verdict::Forgotten);
    }

    #[test]
    fn raising_the_floor_frees_entries_of_a_full_client() {
        let mut requests = RequestTable::default();
        let most = MAX_OUTCOMES as u64;
        for number in 1..=most {
            requests.record(&ticket(number, 1, 1_000), Millis(0), outcome(7));
        }
        assert_eq!(requests.verdict(&ticket(most + 1, 1, 1_000), Millis(0)), Verdict::Full);
        assert_eq!(requests.verdict(&ticket(most + 1, 2, 1_000), Millis(0)), Verdict::Fresh);
        requests.record(&ticket(most + 1, 2, 1_000), Millis(0), outcome(8));
        assert_eq!(requests.verdict(&ticket(most + 2, 2, 1_000), Millis(0)), Verdict::Full);
        assert_eq!(requests.verdict(&ticket(1, 1, 1_000), Millis(0)), Verdict::Forgotten);
    }

    #[test]
    fn deadlines_use_log_time_and_are_bounded() {
        let requests = RequestTable::default();
        assert_eq!(requests.verdict(&ticket(1, 1, 500), Millis(499)), Verdict::Fresh);
        assert_eq!(requests.verdict(&ticket(1, 1, 500), Millis(500)), Verdict::Expired);
        assert_eq!(requests.verdict(&ticket(1, 1, MAX_DEADLINE_MS), Millis(0)), Verdict::Fresh);
        assert_eq!(requests.verdict(&ticket(1, 1, MAX_DEADLINE_MS + 1), Millis(0)), Verdict::TooFarAhead);
    }

    #[test]
    fn an_idle_client_is_dropped_only_after_its_commands_expire() {
        let mut requests = RequestTable::default();
        let late = ticket(1, 1, MAX_DEADLINE_MS);
        requests.record(&late, Millis(0), outcome(7));
        requests.prune(Millis(RETENTION_MS - 1));
        assert_eq!(requests.clients(), 1);
        requests.prune(Millis(RETENTION_MS));
        assert_eq!(requests.clients(), 0);
        assert_eq!(requests.verdict(&late, Millis(RETENTION_MS)), Verdict::Forgotten, "it was applied");
    }

    #[test]
    fn an_applied_command_is_never_reported_expired_after_a_clock_jump() {
        for applied_at in [0, MAX_DEADLINE_MS - 1] {
            for jump in (0..2 * RETENTION_MS).step_by(1_000) {
                let mut requests = RequestTable::default();
                requests.record(&ticket(1, 1, MAX_DEADLINE_MS), Millis(0), outcome(6));
                requests.record(&ticket(2, 1, MAX_DEADLINE_MS), Millis(applied_at), outcome(7));
                let now = Millis(applied_at + jump);
                requests.prune(now);
                let verdict = requests.verdict(&ticket(2, 1, MAX_DEADLINE_MS), now);
                assert!(matches!(verdict, Verdict::Repeat(_) | Verdict::Forgotten), "{now}: {verdict:?}");
            }
        }
    }

    #[test]
    fn pages_restore_the_table_and_delete_dropped_clients() {
        let mut requests = RequestTable::default();
        requests.record(&ticket(1, 1, 1_000), Millis(0), outcome(7));
        let pages = requests.take_changes();
        assert_eq!(requests.take_changes(), []);
        let mut restored = RequestTable::default();
        for (client, page) in &pages {
            restored.restore(*client, page.as_ref().expect("it was not forgotten")).unwrap();
        }
        assert_eq!(restored.verdict(&ticket(1, 1, 1_000), Millis(0)), Verdict::Repeat(outcome(7)));
        requests.prune(Millis(RETENTION_MS));
        assert_eq!(requests.take_changes(), [(ClientId(1), None)]);
        assert!(restored.restore(ClientId(2), b"no page").is_err());
    }

    #[test]
    fn a_full_table_refuses_only_new_clients() {
        let from = |client| Ticket { client: ClientId(client), ..ticket(1, 1, 1_000) };
        let mut requests = RequestTable::default();
        let most = RELEASED_MAX_CLIENTS as u128;
        for client in 1..=most {
            requests.record(&from(client), Millis(0), outcome(7));
        }
        assert_eq!(requests.verdict(&from(most + 1), Millis(0)), Verdict::Full);
        assert_eq!(requests.verdict(&ticket(2, 1, 1_000), Millis(0)), Verdict::Fresh);
        requests.prune(Millis(RETENTION_MS));
        let later = Ticket { deadline: Millis(RETENTION_MS + 1), ..from(most + 1) };
        assert_eq!(requests.verdict(&later, Millis(RETENTION_MS)), Verdict::Fresh);
    }

    #[test]
    fn idempotency_keys_hold_their_rate_beyond_the_retention() {
        // 10,000 a second on 64 shards are 156 for each.
        const INTERVAL_MS: u64 = 6;
        let keyed = |key: u64, now: u64| Ticket { client: ClientId(key.into()), ..ticket(1, 1, now + 1_000) };
        let (mut requests, mut quotas) = (RequestTable::default(), Quotas::default());
        requests.raise(FeatureLevel::FOURTH);

        for key in 0..900_000 / INTERVAL_MS {
            let now = Millis(key * INTERVAL_MS);
            requests.prune(now);
            let new = keyed(key, now.0);
            assert!(quotas.admit(now, &requests, &new) && requests.verdict(&new, now) == Verdict::Fresh, "at {now}");
            requests.record(&new, now, outcome(key));

            let oldest = key.saturating_sub(RETENTION_MS / INTERVAL_MS);
            assert_eq!(requests.verdict(&keyed(oldest, now.0), now), Verdict::Repeat(outcome(oldest)));
        }
        assert!(requests.clients() < 102_000 && requests.take_changes().is_empty());
    }

    #[test]
    fn a_merge_keeps_the_final_outcome_from_either_shard() {
        let mut parent = RequestTable::default();
        let errand = world::ErrandId { player: "scrat".parse().unwrap(), number: 1 };
        let under_way = Outcome::UnderWay(errand);
        parent.record(&ticket(1, 1, 1_000), Millis(0), under_way.clone());
        parent.record(&ticket(2, 1, 1_000), Millis(0), under_way.clone());
        let mut child = parent.copy();
        let there = (placement::ShardId(9), paxos::Slot(3));
        let ended = |number, outcome, decided_at| CommandEnded {
            request: (ClientId(1), RequestNo(number)),
            errand,
            outcome,
            decided_at,
        };
        child.conclude(&ended(1, outcome(7), vec![there]));
        parent.conclude(&ended(2, outcome(8), Vec::new()));
        child.record(&Ticket { client: ClientId(2), ..ticket(5, 1, 1_000) }, Millis(0), outcome(9));
        parent.take_changes();
        parent.absorb(child);
        for (number, acorns) in [(1, 7), (2, 8)] {
            assert_eq!(parent.verdict(&ticket(number, 1, 1_000), Millis(0)), Verdict::Repeat(outcome(acorns)));
        }
        assert_eq!(parent.decided_at(&ticket(1, 1, 1_000)), [there]);
        assert_eq!((parent.clients(), parent.take_changes().len()), (2, 2));
    }

    #[test]
    fn activity_within_the_resolution_is_not_recorded() {
        let mut requests = RequestTable::default();
        for (number, at) in [(1, 0), (2, ACTIVITY_GRAIN_MS - 1)] {
            requests.record(&ticket(number, 1, ACTIVITY_GRAIN_MS), Millis(at), outcome(7));
        }
        requests.prune(Millis(RETENTION_MS));
        assert_eq!(requests.clients(), 0);
    }

    #[test]
    fn retention_counts_from_the_last_activity() {
        let mut requests = RequestTable::default();
        requests.record(&ticket(1, 1, 1_000), Millis(0), outcome(7));
        // Within the resolution, so the activity is not updated.
        requests.record(&ticket(2, 1, ACTIVITY_GRAIN_MS), Millis(ACTIVITY_GRAIN_MS - 1), outcome(8));
        requests.prune(Millis(RETENTION_MS - 1));
        assert_eq!(requests.clients(), 1);
        requests.record(&ticket(3, 1, 2 * ACTIVITY_GRAIN_MS), Millis(ACTIVITY_GRAIN_MS), outcome(9));
        requests.prune(Millis(RETENTION_MS + ACTIVITY_GRAIN_MS - 1));
        assert_eq!(requests.clients(), 1);
        requests.prune(Millis(RETENTION_MS + ACTIVITY_GRAIN_MS));
        assert_eq!(requests.clients(), 0);
    }
}
