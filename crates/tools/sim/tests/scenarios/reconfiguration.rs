//! Configuration changes under load and crashes.

use crate::harness::*;
use paxos::{Message, Value};
use sim::clock::Time;
use sim::fault::Fault;
use sim::run::run;
use wire::Change;

#[test]
fn configuration_changes_under_load_and_rolling_crashes_lose_nothing() {
    let (mut changes, mut joins) = (0, 0);
    for seed in 0..10 {
        let mut plan = Plan::quiet(seed, 5, 3, 2).with(|plan| {
            plan.workload.players = 6;
            plan.workload.hot_fields = 3;
            plan.workload.act_every = 60 * MS;
        });
        let end = Time(20 * SECOND);
        for nth in 0..90_u64 {
            let at = Time(SECOND + nth * 200 * MS);
            plan.script
                .push((at, Fault::Reconfigure(u32::try_from(nth % 2).expect("small"), nth * 7_919 + seed * 104_729)));
        }
        for nth in 0..8 {
            let (at, node) = (Time(2 * SECOND + nth * 2_100 * MS), NodeId(u32::try_from(nth % 5).expect("small") + 1));
            plan.script.extend([(at, Fault::Crash(node)), (at.plus(700 * MS), Fault::Start(node))]);
        }
        plan.script.sort_by_key(|(at, _)| *at);
        plan.script.push((end, Fault::RepairAll));
        let report = run(
            plan.with(|plan| {
                plan.workload.act_until = end;
                plan.workload.min_commands = 500;
            }),
            false,
        );
        assert_eq!(report.failure, None, "seed {seed}");
        changes += report.stats.reconfigurations;
        joins += report.stats.joins;
    }
    assert!(changes > 100 && joins > 20, "{changes} configuration changes, {joins} joins: too few to prove anything");
}

#[test]
fn a_change_whose_proposer_crashes_does_not_block_the_next_one() {
    let mut made = 0;
    for after in 0..12 {
        let mut cluster = cluster_of(quiet(after, 5, 3, 1));
        // The configuration change reaches no other node, only n2, or every node.
        cluster.interceptor().frames(move |from, to, frame| {
            let is_change = |message: &Message| matches!(message, Message::Accept { values, .. } if values.iter().any(|value| matches!(value, Value::Reconfigure(_))));
            let lost = after % 3 == 0 || (after % 3 == 1 && to != N2);
            drop_if(from == N1 && lost && paxos_of(frame).any(is_change))
        });
        cluster.ask_for(N1, SHARD, Change::Add(N4));
        cluster.run_for(MS);
        cluster.crash(N1);
        cluster.interceptor().clear();
        assert!(cluster.run_until(10 * SECOND, |cluster| matches!(leader(cluster), Some(N2 | N3))));
        cluster.run_for(SECOND);
        assert_no_violation(&cluster);
        made += u64::from(configuration(&cluster, SHARD).contains(N4));
        let next = leader(&cluster).expect("there is a leader");
        cluster.ask_for(next, SHARD, Change::Add(N5));
        let done = cluster.run_until(5 * SECOND, |cluster| configuration(cluster, SHARD).contains(N5));
        assert!(done, "the next change is made");
        claim_nth(&mut cluster, 1, 0);
        recover_and_check(&mut cluster);
    }
    assert!((4..=8).contains(&made), "{made} of 12: the change went the same way every time");
}

#[test]
fn of_two_concurrent_changes_one_is_made_and_the_other_refused() {
    let mut cluster = cluster_of(quiet(7, 5, 3, 1));
    let refused = cluster.stats().change_under_way;
    cluster.ask_for(N1, SHARD, Change::Add(N4));
    cluster.ask_for(N1, SHARD, Change::Add(N5));
    cluster.run_for(SECOND);
    assert_no_violation(&cluster);
    let configuration = configuration(&cluster, SHARD);
    assert!(configuration.contains(N4) && !configuration.contains(N5), "{configuration:?}");
    assert_eq!(cluster.stats().change_under_way, refused + 1);
    recover_and_check(&mut cluster);
}

#[test]
fn a_change_that_would_leave_no_reachable_quorum_is_refused() {
    let mut cluster = cluster_of(quiet(7, 5, 3, 1));
    cluster.ask_for(N1, SHARD, Change::Add(N4));
    cluster.run_for(2 * SECOND);
    let before = configuration(&cluster, SHARD);
    assert!(before.standbys.contains(&N4), "{before:?}");
    cluster.crash(N3);
    cluster.crash(N4);
    cluster.run_for(2 * SECOND);
    let refused = cluster.stats().cannot_change;
    // n4 is caught up but down; and without n2, n1 would be the only reachable voter.
    for change in [Change::Promote(N4), Change::Replace { old: N3, new: N4 }, Change::Remove(N2)] {
        cluster.ask_for(N1, SHARD, change);
        cluster.run_for(SECOND);
    }
    assert_eq!(cluster.stats().cannot_change, refused + 3);
    assert_eq!(cluster.oracle().configuration(SHARD), Some(before));
    // The dead member may go.
    cluster.ask_for(N1, SHARD, Change::Remove(N3));
    cluster.run_for(SECOND);
    assert!(!configuration(&cluster, SHARD).contains(N3));
    recover_and_check(&mut cluster);
}

#[test]
fn redundant_and_impossible_changes_leave_the_configuration_alone() {
    let mut cluster = cluster_of(quiet(7, 5, 3, 1));
    let number =
        |cluster: &Cluster| cluster.oracle().configuration(SHARD).map_or(0, |configuration| configuration.number);
    cluster.ask_for(N1, SHARD, Change::Add(N4));
    assert!(cluster.run_until(5 * SECOND, |cluster| number(cluster) == 1), "it is added");
    cluster.run_for(2 * SECOND);
    let state = |cluster: &Cluster| (ballot(cluster, N1), cluster.oracle().stats().reconfigurations);
    let before = state(&cluster);
    let redundant = [
        Change::Lead(N1),
        Change::Add(N2),
        Change::Add(N4),
        Change::Promote(N2),
        Change::Remove(N5),
        Change::Replace { old: N5, new: N2 },
    ];
    for change in redundant {
        cluster.ask_for(N1, SHARD, change);
        cluster.run_for(SECOND);
        assert_eq!((state(&cluster), number(&cluster)), (before, 1), "{change:?}");
    }
    // Changes that are impossible are not made: only voters can be replaced, or lead.
    for change in [Change::Replace { old: N4, new: N5 }, Change::Lead(N4)] {
        cluster.ask_for(N1, SHARD, change);
        cluster.run_for(SECOND);
        assert_eq!((leader(&cluster), number(&cluster)), (Some(N1), 1), "{change:?}");
    }
    cluster.ask_for(N1, SHARD, Change::Lead(N2));
    assert!(cluster.run_until(SECOND, |cluster| leader(cluster) == Some(N2)), "n2 leads when it is asked to");
    // The new leader must first learn how far n4 has caught up.
    claim_nth(&mut cluster, 0, 0);
    cluster.run_for(SECOND);
    cluster.ask_for(N2, SHARD, Change::Replace { old: N1, new: N4 });
    assert!(cluster.run_until(5 * SECOND, |cluster| number(cluster) == 2), "n4 votes in the place of n1");
    let configuration = configuration(&cluster, SHARD).clone();
    assert_eq!(configuration.quorum.voters(), [N2, N3, N4]);
    assert!(configuration.standbys.is_empty() && !configuration.incarnations.contains_key(&N1), "{configuration:?}");
    recover_and_check(&mut cluster);
}

/// In this seed, the replicas wait for evicted pages while two voters are removed. Only the configuration between has a quorum with the slot.
#[test]
fn a_slot_that_is_applied_two_configurations_later_counts_as_durable() {
    assert_eq!(sim::run::run(Plan::of_seed(9_006_621), false).failure, None);
}
