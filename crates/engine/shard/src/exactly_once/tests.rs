//! Tests of the request table.

use super::*;
use crate::checkpoint::EngineKey;
use primitives::part::{PageWriter, Part};
use world::{Acorns, PlayerView};

impl RequestTable {
    /// The changed pages of clients.
    fn take_changes(&mut self) -> Vec<(ClientId, Option<Vec<u8>>)> {
        let mut pages = Vec::new();
        self.drain_changes(&mut PageWriter::new(&mut |key, page| {
            if let EngineKey::Client(client) = key {
                pages.push((client, page.map(<[u8]>::to_vec)));
            }
        }));
        pages
    }
}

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
fn an_outcome_expires_although_no_batch_prunes_the_table() {
    let mut requests = RequestTable::default();
    requests.raise(FeatureLevel::NEWEST);
    let keyed = Ticket { client: ClientId(2), ..ticket(1, 1, 1_000) };
    for ticket in [keyed, ticket(2, 1, 1_000)] {
        requests.record(&ticket, Millis(0), outcome(7));
        assert_eq!(requests.recorded(&ticket, Millis(RETENTION_MS - 1)), Some(outcome(7)));
        assert_eq!(requests.recorded(&ticket, Millis(RETENTION_MS + ACTIVITY_GRAIN_MS)), None);
    }
}

#[test]
fn a_client_that_never_raises_its_floor_keeps_ten_to_twenty_minutes_of_outcomes() {
    const MINUTE: u64 = 60_000;
    for (level, most) in [(FeatureLevel::FIFTH, 180), (FeatureLevel::SIXTH, 19)] {
        let mut requests = RequestTable::default();
        requests.raise(level);
        let mut largest = 0;
        for minute in 1..=180 {
            let now = Millis(minute * MINUTE);
            let retry = |number| ticket(number, 1, now.0 + 1_000);
            requests.prune(now);
            requests.record(&retry(minute), now, outcome(minute));

            for number in 1..=minute {
                let verdict = requests.verdict(&retry(number), now);
                assert!(
                    verdict == Verdict::Repeat(outcome(number))
                        || verdict == Verdict::Forgotten && number + 10 <= minute
                );
            }
            largest = largest.max(requests.clients.get(&1).map_or(0, |record| record.outcomes.len()));
        }
        assert_eq!(largest, most);
    }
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
    let stored = pages.iter().map(|(client, page)| (EngineKey::Client(*client), page.as_deref().unwrap()));
    let restored = RequestTable::restore(&stored.collect()).unwrap();
    assert_eq!(restored.verdict(&ticket(1, 1, 1_000), Millis(0)), Verdict::Repeat(outcome(7)));
    requests.prune(Millis(RETENTION_MS));
    assert_eq!(requests.take_changes(), [(ClientId(1), None)]);
    assert!(RequestTable::restore(&vec![(EngineKey::Client(ClientId(2)), &b"no page"[..])]).is_err());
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
        assert!(quotas.admit(now, &requests, &new, 0) && requests.verdict(&new, now) == Verdict::Fresh, "at {now}");
        requests.record(&new, now, outcome(key));

        let oldest = key.saturating_sub(RETENTION_MS / INTERVAL_MS);
        assert_eq!(requests.verdict(&keyed(oldest, now.0), now), Verdict::Repeat(outcome(oldest)));
    }
    assert!(requests.clients() < 102_000 && requests.take_changes().is_empty());
}

#[test]
fn an_active_client_can_retry_its_first_request_after_the_segment_has_expired() {
    let (mut requests, later) = (RequestTable::default(), Millis(3 * RETENTION_MS / 2));
    requests.raise(FeatureLevel::FOURTH);
    requests.record(&ticket(1, 1, 1_000), Millis(0), outcome(7));
    assert!(requests.knows(ClientId(1)));

    requests.record(&ticket(2, 1, RETENTION_MS), Millis(RETENTION_MS - 1), outcome(8));
    requests.prune(later);
    assert_eq!(requests.verdict(&ticket(1, 1, later.0 + 1), later), Verdict::Repeat(outcome(7)));
}

#[test]
fn a_merge_keeps_the_final_outcome_from_either_shard() {
    let mut parent = RequestTable::default();
    let errand = world::ErrandId { player: "scrat".parse().unwrap(), number: 1 };
    let under_way = Outcome::UnderWay(errand);
    parent.record(&ticket(1, 1, 1_000), Millis(0), under_way.clone());
    parent.record(&ticket(2, 1, 1_000), Millis(0), under_way.clone());
    let mut child = parent.clone();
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

/// Lets `players` take turns with new client ids until none of them is admitted. Returns the admitted commands.
fn flood(requests: &mut RequestTable, quotas: &mut Quotas, players: u32, result_bytes: usize) -> usize {
    let names: Vec<_> = (0..players).map(|nth| format!("greedy{nth}").parse().unwrap()).collect();
    loop {
        let before = requests.clients();
        for &player in &names {
            let new = Ticket { client: ClientId(2 + requests.clients() as u128), player, ..ticket(1, 1, 1_000) };
            if quotas.admit(Millis(0), requests, &new, result_bytes) {
                requests.record(&new, Millis(0), outcome(0));
            }
        }
        if requests.clients() == before {
            return before;
        }
    }
}

#[test]
fn greedy_players_leave_room_in_the_table() {
    for players in [1, 18, 500] {
        let (mut requests, mut quotas, modest) = (RequestTable::default(), Quotas::default(), ticket(1, 1, 1_000));
        requests.raise(FeatureLevel::FOURTH);
        assert!(flood(&mut requests, &mut quotas, players, 0) > requests.capacity() / 2);

        assert!(quotas.admit(Millis(0), &requests, &modest, 0), "beside {players}");
        assert_eq!(requests.verdict(&modest, Millis(0)), Verdict::Fresh, "beside {players}");
    }
}

#[test]
fn large_results_count_by_their_size_until_they_expire() {
    let (mut requests, mut quotas) = (RequestTable::default(), Quotas::default());
    requests.raise(FeatureLevel::FOURTH);
    quotas.set_memory_short(true);
    let kept = flood(&mut requests, &mut quotas, 1, 16 << 10) * (16 << 10);
    assert!((256 << 10..1 << 20).contains(&kept), "{kept} bytes");

    let again = Ticket { player: "greedy0".parse().unwrap(), ..ticket(1, 1, 1_000) };
    assert!(!quotas.admit(Millis(RETENTION_MS), &requests, &again, 0));
    assert!(quotas.admit(Millis(2 * RETENTION_MS), &requests, &again, 0));
}

#[test]
fn one_outcome_does_not_pay_for_a_pipeline_of_commands() {
    let (mut requests, mut quotas) = (RequestTable::default(), Quotas::default());
    quotas.set_memory_short(true);
    requests.record(&ticket(2, 2, 1_000), Millis(0), outcome(0));

    let mut admit = |number, floor| quotas.admit(Millis(0), &requests, &ticket(number, floor, 1_000), 0);
    assert!(!(3..10_000).all(|number| admit(number, 3)));
    assert!(admit(3, 3), "one command at a time takes no further room");
}
