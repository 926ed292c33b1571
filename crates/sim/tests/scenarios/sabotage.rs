//! An observer that cannot object is worthless: each of these tests breaks something that the product relies on, and
//! the observer must see it.

use paxos::NodeId;
use sim::clock::{MS, SECOND, Time};
use sim::fault::Fault;
use sim::network::Partition;
use sim::plan::Plan;
use sim::releases::Releases;
use sim::run::run;
use sim::sabotage::Sabotage;

/// Plays seeds until one fails, and returns the failure.
fn first_failure(seeds: u64, sabotage: Sabotage, change: impl Fn(&mut Plan)) -> String {
    (1..=seeds)
        .find_map(|seed| failure(seed, sabotage, &change))
        .unwrap_or_else(|| panic!("{sabotage:?} went unnoticed in {seeds} seeds"))
}

fn failure(seed: u64, sabotage: Sabotage, change: &impl Fn(&mut Plan)) -> Option<String> {
    let mut plan = Plan::of_seed(seed);
    plan.sabotage = sabotage;
    change(&mut plan);
    run(plan, false).failure
}

fn is_one_of(failure: &str, properties: &[&str]) {
    assert!(properties.iter().any(|property| failure.starts_with(property)), "{properties:?} expected: {failure}");
}

/// One node after the other loses power, again and again.
fn bounce(plan: &mut Plan) {
    let nodes = u64::from(plan.nodes);
    let mut script = Vec::new();
    for nth in 0..40 {
        let node = NodeId(u32::try_from(nth % nodes).expect("there are few players") + 1);
        let at = Time(2 * SECOND + nth * 450 * MS);
        script.extend([(at, Fault::Crash(node)), (at.plus(100 * MS), Fault::Start(node))]);
    }
    script.push((Time(21 * SECOND), Fault::RepairAll));
    plan.script = script;
}

#[test]
fn a_disk_that_forgets_in_a_crash_is_seen() {
    let unsafe_in_some_way =
        ["agreement", "durability", "one owner", "linearizability", "same state", "receipts", "an assertion"];
    // Such a cluster often merely stands still.
    let failures = (1..=20).filter_map(|seed| failure(seed, Sabotage::Amnesia, &bounce)).collect::<Vec<_>>();
    let is_unsafe = |failure: &String| unsafe_in_some_way.iter().any(|property| failure.starts_with(property));
    assert!(failures.iter().any(is_unsafe), "{failures:?}");
}

#[test]
fn writes_reported_durable_too_early_are_seen() {
    let failure = first_failure(5, Sabotage::EarlyDurability, |_| ());
    is_one_of(&failure, &["durability"]);
}

#[test]
fn votes_that_nobody_cast_are_seen() {
    let failure = first_failure(20, Sabotage::ForgedVotes, |_| ());
    is_one_of(&failure, &["durability"]);
}

/// The leader of the only shard is cut off again and again, its clients with it, and believes that far less time has
/// passed than the others do: it is slow to see that it is alone.
fn cut_slow_leader_off(plan: &mut Plan) {
    let seed = plan.seed;
    *plan = Plan { players: 6, hot_fields: 1, act_every: 60 * MS, ..Plan::quiet(seed, 3, 3, 1) };
    plan.act_until = Time(20 * SECOND);
    for (clock, drift) in plan.clocks.iter_mut().zip([-400_000, 100_000, 100_000]) {
        clock.drift_ppm = drift;
    }
    for nth in 0..5 {
        let at = Time(SECOND + nth * 4 * SECOND);
        let cut = Fault::Partition(Partition::Sides(vec![NodeId(1)]));
        plan.script.extend([(at, cut), (at.plus(2_500 * MS), Fault::Heal)]);
    }
    plan.script.push((Time(21 * SECOND), Fault::RepairAll));
}

#[test]
fn stale_strong_reads_under_a_ballot_that_nobody_confirmed_are_seen() {
    let failure = first_failure(40, Sabotage::ForgedConfirmations, |plan| {
        cut_slow_leader_off(plan);
        plan.sabotage = Sabotage::ForgedConfirmations;
        // No lease is ever long enough to be useful.
        for tuning in &mut plan.tunings {
            tuning.lease_grant = MS;
        }
    });
    is_one_of(&failure, &["linearizability", "receipts"]);
}

#[test]
fn a_clock_that_drifts_past_the_margin_is_seen_to_break_a_lease() {
    let failure = first_failure(40, Sabotage::None, cut_slow_leader_off);
    is_one_of(&failure, &["leases", "receipts", "linearizability"]);
}

#[test]
fn payments_that_grow_on_their_way_are_seen() {
    let failure = first_failure(20, Sabotage::InflatedPayments, |_| ());
    is_one_of(&failure, &["conservation", "same state"]);
}

#[test]
fn an_answer_that_names_a_wrong_owner_is_seen() {
    let failure = first_failure(5, Sabotage::WrongOwners, |_| ());
    is_one_of(&failure, &["linearizability", "exactly once"]);
}

#[test]
fn a_repeated_answer_that_is_not_the_first_is_seen() {
    let failure = first_failure(40, Sabotage::ChangedRepeats, |_| ());
    is_one_of(&failure, &["exactly once"]);
}

#[test]
fn a_strong_answer_without_its_bound_is_seen() {
    let failure = first_failure(3, Sabotage::WrongBounds, |_| ());
    is_one_of(&failure, &["receipts"]);
}

#[test]
fn a_change_that_watchers_are_not_told_of_is_seen() {
    let failure = first_failure(20, Sabotage::LostChanges, |_| ());
    is_one_of(&failure, &["watches"]);
}

#[test]
fn a_field_that_a_view_lacks_is_seen() {
    let failure = first_failure(20, Sabotage::ShortViews, |_| ());
    is_one_of(&failure, &["views"]);
}

#[test]
fn a_bound_that_rests_on_less_than_was_chosen_is_seen() {
    let failure = first_failure(20, Sabotage::LowWatermarks, |_| ());
    is_one_of(&failure, &["receipts"]);
}

#[test]
fn a_session_that_is_forgotten_on_its_way_is_seen() {
    let failure = first_failure(20, Sabotage::ForgottenSessions, |_| ());
    is_one_of(&failure, &["sessions"]);
}

#[test]
fn a_cluster_that_stays_cut_is_seen() {
    let failure = first_failure(3, Sabotage::None, |plan| {
        plan.script.retain(|(_, fault)| *fault == Fault::RepairAll);
        plan.script.push((Time(20 * SECOND + 1), Fault::Partition(Partition::Sides(vec![NodeId(1)]))));
    });
    is_one_of(&failure, &["liveness"]);
}

#[test]
fn a_cluster_that_nobody_broke_is_well_under_the_same_scripts() {
    for seed in 1..=10 {
        let mut plan = Plan::of_seed(seed);
        bounce(&mut plan);
        assert_eq!(run(plan, false).failure, None, "seed {seed}");
    }
}

#[test]
fn a_replica_that_applies_at_another_feature_level_than_the_others_is_seen() {
    let failure = first_failure(20, Sabotage::ForgottenLevels, |plan| {
        plan.releases = Releases::Newest;
        plan.checkpoint_bytes = 300;
        bounce(plan);
    });
    is_one_of(&failure, &["same state"]);
}

#[test]
fn a_trade_of_goods_that_have_changed_is_seen() {
    let failure = first_failure(40, Sabotage::ForgottenAppraisals, |plan| plan.releases = Releases::Newest);
    is_one_of(&failure, &["goods as offered"]);
}
