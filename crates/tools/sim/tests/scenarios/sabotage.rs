//! Tests of the oracle: each injects a deliberate bug, which some check must catch.

use paxos::NodeId;
use sim::clock::{MS, Micros, SECOND, Time};
use sim::fault::Fault;
use sim::network::Partition;
use sim::plan::{CommonsPlan, Plan};
use sim::releases::Releases;
use sim::run::run;
use sim::sabotage::Sabotage;

/// Runs seeds until one fails, and asserts that it violates one of `properties`.
fn assert_detected(properties: &[&str], seeds: u64, sabotage: Sabotage, change: impl Fn(&mut Plan)) {
    let failure = (1..=seeds).find_map(|seed| failure(seed, sabotage, &change));
    let failure = failure.unwrap_or_else(|| panic!("{sabotage:?} went unnoticed in {seeds} seeds"));
    assert!(properties.iter().any(|property| failure.starts_with(property)), "{properties:?} expected: {failure}");
}

fn failure(seed: u64, sabotage: Sabotage, change: &impl Fn(&mut Plan)) -> Option<String> {
    let mut plan = Plan::of_seed(seed).plain();
    plan.sabotage = sabotage;
    change(&mut plan);
    run(plan, false).failure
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
fn a_disk_that_forgets_in_a_crash_is_detected() {
    let unsafe_in_some_way =
        ["agreement", "durability", "one owner", "linearizability", "same state", "receipts", "an assertion"];
    // Many of these runs violate only liveness.
    let failures = (1..=20).filter_map(|seed| failure(seed, Sabotage::Amnesia, &bounce)).collect::<Vec<_>>();
    let is_unsafe = |failure: &String| unsafe_in_some_way.iter().any(|property| failure.starts_with(property));
    assert!(failures.iter().any(is_unsafe), "{failures:?}");
}

#[test]
fn writes_reported_durable_too_early_are_detected() {
    assert_detected(&["durability"], 5, Sabotage::EarlyDurability, |_| ());
}

#[test]
fn forged_votes_are_detected() {
    assert_detected(&["durability"], 20, Sabotage::ForgedVotes, |_| ());
}

/// Repeatedly isolates the only shard's leader with its clients. Its clock is far too slow, so it notices late.
fn cut_slow_leader_off(plan: &mut Plan) {
    let seed = plan.seed;
    *plan = Plan::quiet(seed, 3, 3, 1).with(|plan| {
        plan.workload.players = 6;
        plan.workload.hot_fields = 1;
        plan.workload.act_every = 60 * MS;
    });
    plan.workload.act_until = Time(20 * SECOND);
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
fn stale_reads_after_forged_confirmations_are_detected() {
    assert_detected(&["linearizability", "receipts"], 40, Sabotage::ForgedConfirmations, |plan| {
        cut_slow_leader_off(plan);
        plan.sabotage = Sabotage::ForgedConfirmations;
        // No lease is ever long enough to be useful.
        for tuning in &mut plan.settings.tunings {
            tuning.lease_grant = MS;
        }
    });
}

#[test]
fn a_lease_broken_by_excessive_clock_drift_is_detected() {
    assert_detected(&["leases", "receipts", "linearizability"], 40, Sabotage::None, cut_slow_leader_off);
}

#[test]
fn inflated_payments_are_detected() {
    assert_detected(&["conservation", "same state"], 20, Sabotage::InflatedPayments, |plan| plan.backups = None);
}

#[test]
fn an_answer_with_a_wrong_owner_is_detected() {
    assert_detected(&["linearizability", "exactly once"], 5, Sabotage::WrongOwners, |_| ());
}

#[test]
fn a_repeated_answer_that_differs_is_detected() {
    assert_detected(&["exactly once"], 40, Sabotage::ChangedRepeats, |_| ());
}

#[test]
fn a_strong_read_with_a_wrong_bound_is_detected() {
    assert_detected(&["receipts"], 3, Sabotage::WrongBounds, |_| ());
}

#[test]
fn a_change_missing_from_a_watch_is_detected() {
    assert_detected(&["watches"], 20, Sabotage::LostChanges, |_| ());
}

#[test]
fn a_field_missing_from_a_view_is_detected() {
    assert_detected(&["views"], 20, Sabotage::ShortViews, |_| ());
}

#[test]
fn a_bound_based_on_a_low_commit_watermark_is_detected() {
    assert_detected(&["receipts"], 20, Sabotage::LowWatermarks, |_| ());
}

#[test]
fn a_lost_session_position_is_detected() {
    assert_detected(&["sessions"], 20, Sabotage::ForgottenSessions, |_| ());
}

#[test]
fn a_cluster_that_stays_partitioned_fails_the_liveness_check() {
    assert_detected(&["liveness"], 3, Sabotage::None, |plan| {
        plan.script.retain(|(_, fault)| *fault == Fault::RepairAll);
        plan.script.push((Time(20 * SECOND + Micros(1)), Fault::Partition(Partition::Sides(vec![NodeId(1)]))));
    });
}

#[test]
fn the_same_scripts_pass_without_sabotage() {
    for seed in 1..=10 {
        let mut plan = Plan::of_seed(seed);
        bounce(&mut plan);
        assert_eq!(run(plan, false).failure, None, "seed {seed}");
    }
}

#[test]
fn a_replica_that_applies_at_another_feature_level_is_detected() {
    assert_detected(&["same state"], 20, Sabotage::ForgottenLevels, |plan| {
        plan.releases = Releases::Newest;
        plan.settings.checkpoint_bytes = 300;
        bounce(plan);
    });
}

#[test]
fn a_trade_of_changed_goods_is_detected() {
    // About 3 % of the seeds accept an offer whose field has changed.
    assert_detected(&["goods as offered"], 300, Sabotage::ForgottenAppraisals, |plan| plan.releases = Releases::Newest);
}

#[test]
fn points_that_a_payment_loses_are_detected() {
    let with_levels = |plan: &mut Plan| (plan.features.actions, plan.releases) = (true, Releases::Newest);
    assert_detected(&["conservation"], 20, Sabotage::LostTallies, with_levels);
}

#[test]
fn harvests_and_lost_camps_that_never_reach_their_player_are_detected() {
    let with_commons = |plan: &mut Plan| {
        (plan.features.commons, plan.releases) = (Some(CommonsPlan { lapses_after_h: 1 }), Releases::Newest);
    };
    // The lost tallies also hold points, so many of these runs violate conservation first.
    let mut failures = (1..=20).filter_map(|seed| failure(seed, Sabotage::LostTallies, &with_commons));
    assert!(failures.any(|failure| failure.starts_with("commons")));
}

fn cheer(plan: &mut Plan) {
    (plan.features.cheers, plan.releases) = (true, Releases::Newest);
}

#[test]
fn a_cheer_that_a_surviving_disk_forgets_is_detected() {
    assert_detected(&["cheers at"], 10, Sabotage::ForgottenCheers, |plan| {
        cheer(plan);
        let cut = Fault::Partition(Partition::Sides(vec![NodeId(1)]));
        let (crash, repair) = (Fault::Crash(NodeId(1)), Fault::RepairAll);
        plan.script = vec![(Time(5 * SECOND), cut), (Time(19 * SECOND), crash), (Time(20 * SECOND), repair)];
    });
}

#[test]
fn a_cheer_that_is_counted_twice_is_detected() {
    assert_detected(&["cheers at"], 3, Sabotage::DoubledCheers, cheer);
}

#[test]
fn a_decided_cheer_missing_from_a_read_is_detected() {
    assert_detected(&["cheers read"], 3, Sabotage::HiddenCheers, cheer);
}

#[test]
fn wrong_pushes_and_false_heartbeats_are_detected() {
    for sabotage in [Sabotage::LostUpdates, Sabotage::DoubledTiles, Sabotage::WrongWallets, Sabotage::FalseHeartbeats] {
        assert_detected(&["subscriptions", "watches"], 20, sabotage, |plan| plan.features.subscriptions = true);
    }
}

#[test]
fn a_wrong_estate_index_is_detected() {
    assert_detected(&["estate index"], 10, Sabotage::InflatedEstates, |plan| plan.features.estate_index = true);
}

#[test]
fn a_change_that_takes_effect_in_part_is_detected() {
    assert_detected(&["changes", "linearizability"], 5, Sabotage::DisownedChanges, |plan| plan.features.changes = true);
}

#[test]
fn a_change_that_takes_effect_twice_is_detected() {
    assert_detected(&["changes"], 5, Sabotage::FreshKeys, |plan| plan.features.changes = true);
}

#[test]
fn a_line_that_is_appended_or_pushed_twice_is_detected() {
    for sabotage in [Sabotage::FreshKeys, Sabotage::DoubledLines] {
        assert_detected(&["lines", "changes"], 5, sabotage, |plan| {
            plan.features.changes = true;
            plan.features.channels = true;
            plan.features.subscriptions = true;
        });
    }
}

#[test]
fn an_addition_that_counts_twice_and_a_payment_that_is_not_made_are_detected() {
    for (check, sabotage) in [("changes", Sabotage::DoubledAdditions), ("conservation", Sabotage::UnpaidChanges)] {
        assert_detected(&[check], 5, sabotage, |plan| {
            plan.features.changes = true;
            plan.features.economy = true;
        });
    }
}

#[test]
fn a_timer_that_is_doubled_or_lost_and_a_gift_that_is_not_made_are_detected() {
    for sabotage in [Sabotage::UnguardedTimers, Sabotage::LostTimers, Sabotage::LostGifts] {
        assert_detected(&["timers"], 5, sabotage, |plan| (plan.features.changes, plan.features.timers) = (true, true));
    }
}

#[test]
fn the_same_seeds_without_sabotage_fire_timers_and_give_fields() {
    let reports = (1..=5).map(|seed| {
        let plan =
            Plan::of_seed(seed).plain().with(|plan| (plan.features.changes, plan.features.timers) = (true, true));
        let report = run(plan, false);
        assert_eq!(report.failure, None);
        (report.stats.fired_timers, report.stats.given_fields)
    });
    let (fired, given) = reports.fold((0, 0), |sums, it| (sums.0 + it.0, sums.1 + it.1));
    assert!(fired >= 20 && given >= 20, "{fired} timers have fired, and {given} fields were given");
}
