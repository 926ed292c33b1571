//! Exactly once: which client's requests were answered, and how.
//!
//! A client numbers its commands and gives with each the lowest number that has no answer yet; answers below that may
//! be forgotten here. So a retry gets the first answer, whichever leader it reaches, and the table stays as small as
//! what clients have under way.
//!
//! A client that falls silent is forgotten after [`RETENTION_MS`] of log time. That is safe because every command
//! carries a deadline at most [`MAX_DEADLINE_MS`] ahead of log time: a command that still comes from such a client is
//! too old to be applied, and too old for an answer that it never was. A full table refuses new clients; it never
//! evicts any.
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
use primitives::Millis;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use wire::{ClientId, RequestNo, Ticket};

/// How long a silent client is remembered, in log time.
pub const RETENTION_MS: u64 = 600_000;
/// How far ahead of log time a deadline may be.
pub const MAX_DEADLINE_MS: u64 = 120_000;
const _: () =
    assert!(MAX_DEADLINE_MS + ACTIVITY_GRAIN_MS < RETENTION_MS, "a forgotten client's commands must have expired");

/// How many clients one shard remembers at a time.
pub(crate) const MAX_CLIENTS: usize = 65_536;
/// How many answers it remembers for each.
const MAX_ANSWERS: usize = 16_384;
/// A client's activity is noted no more often than this: it only has to be right to within the retention.
const ACTIVITY_GRAIN_MS: u64 = 10_000;

/// What to do with a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Apply it, and record the outcome.
    Fresh,
    /// It was applied; this was the answer.
    Repeat(Outcome),
    /// It may have been answered before; that is no longer known.
    Forgotten,
    /// Its deadline has passed, and it never was and never will be applied.
    Expired,
    /// Its deadline is further ahead than the retention allows.
    TooFarAhead,
    /// The table is full.
    Full,
}

/// One client's answers, as stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Answers {
    floor: RequestNo,
    active: Millis,
    outcomes: Outcomes,
    /// Where other shards have decided an outcome. (Not written where there are none, as in the first release.)
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    places: BTreeMap<RequestNo, Vec<ShardSlot>>,
}

/// The table of clients and their answers.
#[derive(Debug, Default)]
pub struct Requests {
    clients: BTreeMap<ClientId, Answers>,
    by_activity: BTreeSet<(Millis, ClientId)>,
    changed: BTreeSet<ClientId>,
}

impl Requests {
    /// Judges a command at log time `now`.
    pub fn verdict(&self, ticket: &Ticket, now: Millis) -> Verdict {
        if let Some(answers) = self.clients.get(&ticket.client) {
            if let Some(outcome) = answers.outcomes.get(ticket.number) {
                return Verdict::Repeat(outcome.clone());
            }
            if ticket.number < answers.floor {
                return Verdict::Forgotten;
            }
            // Outcomes that the client will not ask for again make room.
            let oldest = answers.outcomes.oldest();
            if answers.outcomes.len() >= MAX_ANSWERS && oldest.is_some_and(|oldest| oldest >= ticket.floor) {
                return Verdict::Full;
            }
        } else if self.clients.len() >= MAX_CLIENTS {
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

    /// Remembers the outcome of a command that was [`Verdict::Fresh`].
    pub fn record(&mut self, ticket: &Ticket, now: Millis, outcome: Outcome) {
        let answers = self.clients.entry(ticket.client).or_insert_with(|| {
            self.by_activity.insert((now, ticket.client));
            Answers { floor: RequestNo(0), active: now, outcomes: Outcomes::default(), places: BTreeMap::new() }
        });
        if now.0 >= answers.active.0 + ACTIVITY_GRAIN_MS {
            self.by_activity.remove(&(answers.active, ticket.client));
            self.by_activity.insert((now, ticket.client));
            answers.active = now;
        }
        answers.floor = answers.floor.max(ticket.floor);
        answers.outcomes.forget_below(answers.floor);
        if !answers.places.is_empty() {
            answers.places = answers.places.split_off(&answers.floor);
        }
        answers.outcomes.insert(ticket.number, outcome);
        self.changed.insert(ticket.client);
    }

    /// An errand has ended: from now on, its outcome is the answer to the command, unless the client no longer asks.
    pub fn conclude(&mut self, ended: &CommandEnded) {
        let (client, number) = ended.request;
        if let Some(answers) = self.clients.get_mut(&client)
            && answers.outcomes.get(number).is_some()
        {
            answers.outcomes.insert(number, ended.outcome.clone());
            answers.places.insert(number, ended.decided_at.clone());
            self.changed.insert(client);
        }
    }

    /// Where else the outcome of a command was decided.
    pub fn decided_at(&self, ticket: &Ticket) -> Vec<ShardSlot> {
        let places = self.clients.get(&ticket.client).and_then(|answers| answers.places.get(&ticket.number));
        places.cloned().unwrap_or_default()
    }

    /// Forgets the clients that have been silent for the retention.
    pub fn prune(&mut self, now: Millis) {
        while let Some(&(active, client)) = self.by_activity.first()
            && active.plus(RETENTION_MS) <= now
        {
            self.by_activity.pop_first();
            self.clients.remove(&client);
            self.changed.insert(client);
        }
    }

    /// The same table for a shard that is split off. Its pages are copied with the land's.
    #[must_use]
    pub fn copy(&self) -> Self {
        Self { clients: self.clients.clone(), by_activity: self.by_activity.clone(), changed: BTreeSet::new() }
    }

    /// Adds the answers of a shard that becomes a part of this one. (Both may have some that are older than a split. Of
    /// those, one half may not know how they ended.)
    pub fn absorb(&mut self, other: Self) {
        for (client, theirs) in other.clients {
            self.changed.insert(client);
            let Some(ours) = self.clients.get_mut(&client) else {
                self.by_activity.insert((theirs.active, client));
                self.clients.insert(client, theirs);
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
                    ours.places.extend(theirs.places.get(number).map(|places| (*number, places.clone())));
                }
            }
            ours.floor = ours.floor.max(theirs.floor);
            ours.outcomes.forget_below(ours.floor);
            ours.places.retain(|number, _| *number >= ours.floor);
        }
    }

    /// What has changed since the last call: a page for each client, `None` for one forgotten.
    pub fn take_changes(&mut self) -> Vec<(ClientId, Option<Vec<u8>>)> {
        let changed = std::mem::take(&mut self.changed);
        changed
            .into_iter()
            .map(|client| (client, self.clients.get(&client).map(|answers| wire::codec::encode(answers).to_vec())))
            .collect()
    }

    /// Restores a client's page.
    pub fn restore(&mut self, client: ClientId, page: &[u8]) -> Result<(), wire::codec::CodecError> {
        let answers: Answers = wire::codec::decode("client's answers", page)?;
        self.by_activity.insert((answers.active, client));
        self.clients.insert(client, answers);
        Ok(())
    }

    /// Whether this client is remembered.
    pub fn knows(&self, client: ClientId) -> bool {
        self.clients.contains_key(&client)
    }

    /// How many clients are remembered.
    pub fn clients(&self) -> usize {
        self.clients.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::{Acorns, PlayerView};

    fn envelope(number: u64, floor: u64, deadline: u64) -> Ticket {
        Ticket {
            client: ClientId(1),
            number: RequestNo(number),
            floor: RequestNo(floor),
            deadline: Millis(deadline),
            player: "scrat".parse().unwrap(),
        }
    }

    fn outcome(acorns: u64) -> Outcome {
        let player = PlayerView { name: "scrat".parse().unwrap(), acorns: Acorns(acorns) };
        Outcome::Registered { player, new: true }
    }

    #[test]
    fn a_retry_hears_the_first_answer_however_late() {
        let mut requests = Requests::default();
        let first = envelope(1, 1, 1_000);
        assert_eq!(requests.verdict(&first, Millis(0)), Verdict::Fresh);
        requests.record(&first, Millis(0), outcome(7));
        assert_eq!(requests.verdict(&first, Millis(999_999)), Verdict::Repeat(outcome(7)));
    }

    #[test]
    fn a_command_that_the_client_will_not_repeat_is_forgotten_and_never_applied_again() {
        let mut requests = Requests::default();
        requests.record(&envelope(1, 1, 1_000), Millis(0), outcome(7));
        requests.record(&envelope(2, 2, 1_000), Millis(0), outcome(8));
        assert_eq!(requests.verdict(&envelope(1, 1, 1_000), Millis(0)), Verdict::Forgotten);
        // A number below its own floor makes no sense, and is not applied either.
        assert_eq!(requests.verdict(&envelope(2, 3, 1_000), Millis(0)), Verdict::Repeat(outcome(8)));
        assert_eq!(Requests::default().verdict(&envelope(2, 3, 1_000), Millis(0)), Verdict::Forgotten);
    }

    #[test]
    fn a_full_list_of_answers_makes_room_by_what_the_client_asks_for_no_more() {
        let mut requests = Requests::default();
        let most = MAX_ANSWERS as u64;
        for number in 1..=most {
            requests.record(&envelope(number, 1, 1_000), Millis(0), outcome(7));
        }
        assert_eq!(requests.verdict(&envelope(most + 1, 1, 1_000), Millis(0)), Verdict::Full);
        assert_eq!(requests.verdict(&envelope(most + 1, 2, 1_000), Millis(0)), Verdict::Fresh);
        requests.record(&envelope(most + 1, 2, 1_000), Millis(0), outcome(8));
        assert_eq!(requests.verdict(&envelope(most + 2, 2, 1_000), Millis(0)), Verdict::Full);
        assert_eq!(requests.verdict(&envelope(1, 1, 1_000), Millis(0)), Verdict::Forgotten);
    }

    #[test]
    fn a_deadline_holds_on_the_log_s_clock_and_may_not_lie_beyond_the_retention() {
        let requests = Requests::default();
        assert_eq!(requests.verdict(&envelope(1, 1, 500), Millis(499)), Verdict::Fresh);
        assert_eq!(requests.verdict(&envelope(1, 1, 500), Millis(500)), Verdict::Expired);
        assert_eq!(requests.verdict(&envelope(1, 1, MAX_DEADLINE_MS), Millis(0)), Verdict::Fresh);
        assert_eq!(requests.verdict(&envelope(1, 1, MAX_DEADLINE_MS + 1), Millis(0)), Verdict::TooFarAhead);
    }

    #[test]
    fn a_silent_client_is_forgotten_only_when_everything_of_it_has_expired() {
        let mut requests = Requests::default();
        let late = envelope(1, 1, MAX_DEADLINE_MS);
        requests.record(&late, Millis(0), outcome(7));
        requests.prune(Millis(RETENTION_MS - 1));
        assert_eq!(requests.clients(), 1);
        requests.prune(Millis(RETENTION_MS));
        assert_eq!(requests.clients(), 0);
        assert_eq!(requests.verdict(&late, Millis(RETENTION_MS)), Verdict::Forgotten, "it was applied");
    }

    #[test]
    fn nothing_that_may_have_been_applied_is_said_to_have_expired_however_far_the_clock_jumps() {
        for applied_at in [0, MAX_DEADLINE_MS - 1] {
            for jump in (0..2 * RETENTION_MS).step_by(1_000) {
                let mut requests = Requests::default();
                requests.record(&envelope(1, 1, MAX_DEADLINE_MS), Millis(0), outcome(6));
                requests.record(&envelope(2, 1, MAX_DEADLINE_MS), Millis(applied_at), outcome(7));
                let now = Millis(applied_at + jump);
                requests.prune(now);
                let verdict = requests.verdict(&envelope(2, 1, MAX_DEADLINE_MS), now);
                assert!(matches!(verdict, Verdict::Repeat(_) | Verdict::Forgotten), "{now}: {verdict:?}");
            }
        }
    }

    #[test]
    fn pages_bring_everything_back_and_name_who_was_forgotten() {
        let mut requests = Requests::default();
        requests.record(&envelope(1, 1, 1_000), Millis(0), outcome(7));
        let pages = requests.take_changes();
        assert_eq!(requests.take_changes(), []);
        let mut restored = Requests::default();
        for (client, page) in &pages {
            restored.restore(*client, page.as_ref().expect("it was not forgotten")).unwrap();
        }
        assert_eq!(restored.verdict(&envelope(1, 1, 1_000), Millis(0)), Verdict::Repeat(outcome(7)));
        requests.prune(Millis(RETENTION_MS));
        assert_eq!(requests.take_changes(), [(ClientId(1), None)]);
        assert!(restored.restore(ClientId(2), b"no page").is_err());
    }

    #[test]
    fn a_full_table_refuses_strangers_and_serves_whom_it_knows_until_somebody_is_forgotten() {
        let from = |client| Ticket { client: ClientId(client), ..envelope(1, 1, 1_000) };
        let mut requests = Requests::default();
        let most = MAX_CLIENTS as u128;
        for client in 1..=most {
            requests.record(&from(client), Millis(0), outcome(7));
        }
        assert_eq!(requests.verdict(&from(most + 1), Millis(0)), Verdict::Full);
        assert_eq!(requests.verdict(&envelope(2, 1, 1_000), Millis(0)), Verdict::Fresh);
        requests.prune(Millis(RETENTION_MS));
        let later = Ticket { deadline: Millis(RETENTION_MS + 1), ..from(most + 1) };
        assert_eq!(requests.verdict(&later, Millis(RETENTION_MS)), Verdict::Fresh);
    }

    #[test]
    fn of_two_halves_that_become_one_whichever_knows_how_a_command_ended_tells() {
        let mut whole = Requests::default();
        let errand = world::ErrandId { player: "scrat".parse().unwrap(), number: 1 };
        let under_way = Outcome::UnderWay(errand);
        whole.record(&envelope(1, 1, 1_000), Millis(0), under_way.clone());
        whole.record(&envelope(2, 1, 1_000), Millis(0), under_way.clone());
        let mut half = whole.copy();
        let there = (placement::ShardId(9), paxos::Slot(3));
        let ended = |number, outcome, decided_at| CommandEnded {
            request: (ClientId(1), RequestNo(number)),
            errand,
            outcome,
            decided_at,
        };
        half.conclude(&ended(1, outcome(7), vec![there]));
        whole.conclude(&ended(2, outcome(8), Vec::new()));
        half.record(&Ticket { client: ClientId(2), ..envelope(5, 1, 1_000) }, Millis(0), outcome(9));
        whole.take_changes();
        whole.absorb(half);
        for (number, acorns) in [(1, 7), (2, 8)] {
            assert_eq!(whole.verdict(&envelope(number, 1, 1_000), Millis(0)), Verdict::Repeat(outcome(acorns)));
        }
        assert_eq!(whole.decided_at(&envelope(1, 1, 1_000)), [there]);
        assert_eq!((whole.clients(), whole.take_changes().len()), (2, 2));
    }

    #[test]
    fn activity_of_a_client_a_moment_later_is_not_noted() {
        let mut requests = Requests::default();
        for (number, at) in [(1, 0), (2, ACTIVITY_GRAIN_MS - 1)] {
            requests.record(&envelope(number, 1, ACTIVITY_GRAIN_MS), Millis(at), outcome(7));
        }
        requests.prune(Millis(RETENTION_MS));
        assert_eq!(requests.clients(), 0);
    }

    #[test]
    fn a_client_that_goes_on_is_remembered_from_what_it_did_last() {
        let mut requests = Requests::default();
        requests.record(&envelope(1, 1, 1_000), Millis(0), outcome(7));
        // Too soon for the client's activity to be noted.
        requests.record(&envelope(2, 1, ACTIVITY_GRAIN_MS), Millis(ACTIVITY_GRAIN_MS - 1), outcome(8));
        requests.prune(Millis(RETENTION_MS - 1));
        assert_eq!(requests.clients(), 1);
        requests.record(&envelope(3, 1, 2 * ACTIVITY_GRAIN_MS), Millis(ACTIVITY_GRAIN_MS), outcome(9));
        requests.prune(Millis(RETENTION_MS + ACTIVITY_GRAIN_MS - 1));
        assert_eq!(requests.clients(), 1);
        requests.prune(Millis(RETENTION_MS + ACTIVITY_GRAIN_MS));
        assert_eq!(requests.clients(), 0);
    }
}
