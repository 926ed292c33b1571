//! Splits and merges of shards under load, failovers and absent nodes.

use crate::harness::*;
use client_proto::{Failure, Read};
use placement::ShardId;
use sim::campaign::{self, Campaign, Summary};
use sim::clock::Time;
use sim::oracle::PlayerNo;
use sim::player::Operation;
use sim::releases::Releases;
use std::collections::BTreeMap;
use wire::peer::PeerMessage;
use wire::{Change, DirectoryAsk};
use world::{FeatureLevel, FieldId, Rect};

#[test]
fn random_seeds_pass_with_continual_splits_and_merges() {
    const SEEDS: u64 = 50;
    let campaign =
        Campaign { seeds: SEEDS, time_limit: None, from: 1, jobs: 2, traced: false, with_splits: true, workers: None };
    let Summary { stats, failures, .. } = campaign::run_campaign(&campaign, |_| ());
    assert_eq!(failures, BTreeMap::new());
    assert!(stats.splits > SEEDS && stats.merged > SEEDS / 2, "{} splits, {} merged", stats.splits, stats.merged);
}

/// Reads a field at each of `nodes`, and asserts that every answer shows player 0 as the owner. Returns how many answered.
fn read_at(cluster: &mut Cluster, player: PlayerNo, field: FieldId, level: Level, nodes: &[NodeId]) -> usize {
    let whose = Some(name(cluster, 0));
    let mut shown = 0;
    for node in nodes {
        let op = read(cluster, player, field, level, Some(*node));
        match result(cluster, player, op, 10) {
            Err(Failure::Unavailable { .. }) => {}
            seen => {
                assert_eq!(owner(seen), whose, "{field} at {node}");
                shown += 1;
            }
        }
    }
    shown
}

#[test]
fn reads_stay_fresh_when_a_leader_dies_at_any_step_of_a_merge() {
    for step in 0..12 {
        let mut cluster = managed_cluster(step, 3, 2);
        let child = split(&mut cluster, SHARD);
        let fields = [SHARD, child].map(|shard| field_of(&cluster, shard, 0));
        for field in fields {
            must_claim(&mut cluster, 0, field);
        }
        cluster.run_for(SECOND);
        order(&mut cluster, DirectoryAsk::Merge(SHARD, child));
        cluster.run_for(step * 15 * MS);
        let leads = if step % 2 == 0 { SHARD } else { child };
        let dies = cluster.leader(leads).or_else(|| leader(&cluster)).expect("there is a leader");
        cluster.crash(dies);
        let alive: Vec<NodeId> = [N1, N2, N3].into_iter().filter(|node| *node != dies).collect();
        let near =
            |cluster: &Cluster| (0..3).find(|player| cluster.players()[*player].home() != dies).expect("two of three");
        let other = near(&cluster);
        // An area that spans several shards, one of which is about to be merged away.
        let corner = FieldId::new(fields[1].x() - 30, fields[1].y() - 12).expect("on the grid");
        let land = Rect::new(corner, 60, 24).expect("it is small");
        let mut shown = 0;
        for _ in 0..10 {
            let view = Operation::Read(Read::View(land), Level::Bounded(1_000), None);
            let view = begin(&mut cluster, other, view);
            for field in fields {
                shown += read_at(&mut cluster, other, field, Level::Bounded(1_000), &alive);
                shown += read_at(&mut cluster, 0, field, Level::Session, &alive);
            }
            let _ = result(&mut cluster, other, view, 10);
            cluster.run_for(50 * MS);
        }
        assert!(shown > 0, "step {step}: no read was answered");
        let done = cluster.run_until(30 * SECOND, |cluster| cluster.map().get(child).is_none());
        assert!(done, "step {step}: {child:?} is not merged without {dies}");
        // No node may still serve the child's last state.
        let later = field_of(&cluster, SHARD, 10);
        must_claim(&mut cluster, 0, later);
        cluster.start(dies);
        cluster.run_for(SECOND);
        read_at(&mut cluster, other, later, Level::Bounded(1_000), &alive);
        read_at(&mut cluster, 0, later, Level::Session, &alive);
        recover_and_check(&mut cluster);
    }
}

#[test]
fn a_node_absent_during_two_merges_at_the_same_bucket_catches_up() {
    for pauses in [true, false] {
        let mut cluster = managed_cluster(7, 3, 2);
        let first = split(&mut cluster, SHARD);
        let fields: Vec<FieldId> = (0..4).map(|nth| field_of(&cluster, first, nth)).collect();
        must_claim(&mut cluster, 0, fields[0]);
        let away = if cluster.controller() == Some(N3) { N2 } else { N3 };
        if pauses {
            cluster.pause(away);
        } else {
            cluster.crash(away);
        }
        cluster.run_for(2 * SECOND);
        merge(&mut cluster, first);
        must_claim(&mut cluster, 0, fields[1]);
        let second = split(&mut cluster, SHARD);
        assert!(first != second && first.begins() == second.begins());
        must_claim(&mut cluster, 0, fields[2]);
        merge(&mut cluster, second);
        must_claim(&mut cluster, 0, fields[3]);
        cluster.resume(away);
        cluster.start(away);
        let knows = |cluster: &Cluster| {
            let ended = [first, second].iter().all(|child| cluster.paxos(away, *child).is_none());
            let is_ready = cluster.machine(away).host().is_some_and(host::Host::is_ready);
            ended && is_ready && applied(cluster, away) == cluster.oracle().applied(SHARD)
        };
        assert!(cluster.run_until(20 * SECOND, knows), "{away} keeps a merged shard");
        assert!(cluster.run_until(10 * SECOND, |cluster| cluster.players()[0].is_connected()));
        for field in fields {
            let shown = read_at(&mut cluster, 0, field, Level::Session, &[away]);
            if shown == 0 {
                fail(&cluster, &format!("{away} does not show {field}"));
            }
        }
        recover_and_check(&mut cluster);
    }
}

#[test]
fn splits_and_merges_need_no_snapshot_transfer() {
    let mut cluster = managed_cluster(7, 3, 2);
    for nth in 0..12 {
        let child = split(&mut cluster, SHARD);
        for shard in [SHARD, child] {
            let field = field_of(&cluster, shard, nth);
            must_claim(&mut cluster, nth % 3, field);
        }
        merge(&mut cluster, child);
    }
    recover_and_check(&mut cluster);
    assert_eq!(cluster.stats().installed, 0);
}

#[test]
fn two_nodes_that_restart_alone_do_not_refound_a_merged_shard() {
    let mut cluster = managed_cluster(7, 3, 2);
    let child = split(&mut cluster, SHARD);
    let field = field_of(&cluster, child, 0);
    must_claim(&mut cluster, 0, field);
    merge(&mut cluster, child);
    crash_all(&mut cluster, [N1, N2, N3]);
    cluster.start(N1);
    cluster.start(N2);
    cluster.run_for(10 * SECOND);
    assert_no_violation(&cluster);
    assert!([N1, N2].iter().all(|node| cluster.paxos(*node, child).is_none()), "the merged shard was refounded");
    let other = field_of(&cluster, SHARD, 10);
    must_claim(&mut cluster, 0, other);
    cluster.start(N3);
    recover_and_check(&mut cluster);
}

#[test]
fn a_voter_that_learns_late_of_a_split_joins_the_child_shard() {
    for late in [N1, N2, N3] {
        let mut cluster = managed_cluster(7, 3, 2);
        if leader(&cluster) == Some(late) {
            let other = if late == N1 { N2 } else { N1 };
            assert!(cluster.transfer(SHARD, other));
            cluster.run_for(SECOND);
        }
        cluster.interceptor().frames(move |_, to, frame| {
            let tells = |message: &PeerMessage| matches!(message, PeerMessage::Paxos { shard, .. } if *shard == SHARD);
            drop_if(to == late && frame.messages.iter().any(tells))
        });
        let child = split(&mut cluster, SHARD);
        for nth in 0..5 {
            for shard in [SHARD, child] {
                let field = field_of(&cluster, shard, nth);
                must_claim(&mut cluster, nth % 2, field);
            }
        }
        assert!(applied(&cluster, late) < cluster.oracle().applied(SHARD), "{late} is not behind");
        cluster.interceptor().clear();
        let caught_up = |cluster: &Cluster| cluster.paxos(late, child).is_some();
        assert!(cluster.run_until(10 * SECOND, caught_up), "{late} does not vote in {child:?}");
        recover_and_check(&mut cluster);
    }
}

#[test]
fn watchers_see_each_change_once_across_splits_and_merges() {
    let plan = Plan::quiet(7, 3, 3, 2).with(|plan| {
        plan.workload.players = 5;
        plan.workload.watchers = 5;
        plan.workload.hot_fields = 4;
        plan.workload.act_every = 100 * MS;
        plan.workload.act_until = Time(45 * SECOND);
    });
    let mut cluster = managed_cluster_of(plan);
    for round in 0..4 {
        for shard in [SHARD, ShardId(2)] {
            let before = cluster.stats().changes_watched;
            let child = split(&mut cluster, shard);
            cluster.run_for(2 * SECOND);
            merge(&mut cluster, child);
            cluster.run_for(2 * SECOND);
            let seen = cluster.stats().changes_watched - before;
            assert!(seen > 20, "round {round}: the watchers saw {seen} changes");
        }
    }
    recover_and_check(&mut cluster);
}

#[test]
fn a_split_waits_until_the_feature_level_is_raised() {
    let mut cluster = cluster_of(Plan { releases: Releases::Mixed(3 * SECOND), ..quiet(7, 3, 3, 2) });
    // As long as n3 runs the old release, the others may be downgraded.
    run_release(&mut cluster, N3, FeatureLevel::FIRST);
    for (nth, reads) in [FeatureLevel::NEWEST, FeatureLevel::FIRST, FeatureLevel::NEWEST].into_iter().enumerate() {
        for node in [N1, N2] {
            run_release(&mut cluster, node, reads);
            cluster.ask_directory(DirectoryAsk::Split(SHARD));
        }
        claim_nth(&mut cluster, nth, nth);
    }
    assert_eq!(cluster.map().shards().len(), 2, "n3 could not have followed");
    run_release(&mut cluster, N3, FeatureLevel::NEWEST);
    await_newest_level(&mut cluster);
    cluster.run_for(5 * SECOND);
    let child = split(&mut cluster, SHARD);
    let field = field_of(&cluster, child, 10);
    must_claim(&mut cluster, 0, field);
    recover_and_check(&mut cluster);
}

#[test]
fn a_client_that_cannot_reach_the_parents_leader_finds_the_child() {
    let mut cluster = managed_cluster_of(Plan::quiet(7, 3, 3, 1).with(|plan| plan.workload.players = 2));
    claim_nth(&mut cluster, 1, 0);
    let child = split(&mut cluster, ShardId(1));
    let are_apart =
        |cluster: &Cluster| cluster.leader(child).zip(leader(cluster)).is_some_and(|(one, other)| one != other);
    assert!(cluster.run_until(120 * SECOND, are_apart), "the balancer has not moved a leader");

    let unreachable = leader(&cluster);
    cluster.interceptor().requests(move |_, node, _| drop_if(Some(node) == unreachable));
    let field = field_of(&cluster, child, 1);
    must_claim(&mut cluster, 1, field);
}

#[test]
fn a_merge_is_fetched_from_the_removed_voter_that_alone_has_stored_it() {
    let mut cluster = managed_cluster_of(quiet(7, 3, 1, 1));
    let child = split(&mut cluster, SHARD);
    let voter = voters(&cluster, SHARD)[0];
    let standby =
        [N1, N2, N3].into_iter().find(|node| cluster.paxos(*node, child).is_none() && *node != voter).unwrap();
    add(&mut cluster, standby);
    cluster.run_for(SECOND);

    // The standby has no replica of the child, so it cannot apply the merge, and may not fetch it yet.
    let is_pull = |message: &PeerMessage| matches!(message, PeerMessage::Pull { shard: SHARD, .. });
    cluster.interceptor().frames(move |_, _, frame| drop_if(frame.messages.iter().any(is_pull)));
    merge(&mut cluster, child);
    cluster.ask_for(voter, SHARD, Change::Replace { old: voter, new: standby });
    let is_alone = |cluster: &Cluster| replica(cluster, standby).paxos().configuration().members().eq([standby]);
    assert!(cluster.run_until(5 * SECOND, is_alone));
    cluster.run_for(10 * SECOND);
    assert!(!replica(&cluster, standby).state().ended().has(child));

    cluster.interceptor().clear();
    assert!(cluster.run_until(10 * SECOND, |cluster| replica(cluster, standby).state().ended().has(child)));
    recover_and_check(&mut cluster);
}

#[test]
fn clients_that_missed_a_split_reach_the_child_while_the_parent_has_no_quorum() {
    let mut cluster = managed_cluster(7, 5, 1);
    let child = split(&mut cluster, SHARD);
    replace(&mut cluster, child, N1, N4);
    replace(&mut cluster, child, N2, N5);
    assert_eq!(voters(&cluster, SHARD), [N1, N2, N3]);
    crash_all(&mut cluster, [N1, N2]);
    cluster.run_for(12 * SECOND);

    // Each player has a map of its own.
    let field = field_of(&cluster, child, 0);
    must_claim(&mut cluster, 2, field);
    assert_owner(&mut cluster, 3, field, 2, 10);
    let view = Read::View(Rect::of_chunk(field.chunk()));
    must_do(&mut cluster, 4, Operation::Read(view, Level::Strong, None));
}
