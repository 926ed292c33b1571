//! `only_in` on nine machines in three regions: the shards of r1 may be in r1 and r2, and never in r0.

use crate::harness::*;
use placement::directory::Task;
use placement::{ClusterPolicy, PolicyBook, ShardId};
use sim::plan::Plan;
use sim::sabotage::Sabotage;
use wire::{Change, DirectoryAsk};

const HOME: [NodeId; 3] = [N1, N4, NodeId(7)];
const ALLOWED_ABROAD: [NodeId; 3] = [N2, NodeId(5), NodeId(8)];

fn plan() -> Plan {
    quiet(7, 9, 3, 4).with_zones().with(|plan| {
        plan.features.residency = true;
        plan.policy.replace_after_s = 10;
    })
}

fn members(cluster: &Cluster, shard: ShardId) -> Vec<NodeId> {
    configuration(cluster, shard).members().collect()
}

/// A cluster in which the restricted shard has its voters at home and a copy in r2, and that shard.
fn settled(plan: Plan) -> (Cluster, ShardId) {
    let mut cluster = managed_cluster_of(plan);
    let restricted = |cluster: &Cluster| (2..=4).map(ShardId).find(|shard| cluster.is_excluded(*shard, N3));
    assert!(cluster.run_until(10 * SECOND, |cluster| restricted(cluster).is_some()));
    let shard = restricted(&cluster).expect("r1 has a shard");

    let is_settled = |cluster: &Cluster| {
        let standbys = Vec::from_iter(configuration(cluster, shard).standbys);
        voters(cluster, shard) == HOME && matches!(standbys[..], [copy] if ALLOWED_ABROAD.contains(&copy))
    };
    assert!(cluster.run_until(90 * SECOND, is_settled), "{:?}", configuration(&cluster, shard));
    cluster.run_for(3 * SECOND);
    (cluster, shard)
}

fn add_abroad(cluster: &mut Cluster, shard: ShardId) {
    assert!(cluster.run_until(10 * SECOND, |cluster| cluster.leader(shard).is_some()));
    cluster.ask_for(cluster.leader(shard).expect("it has a leader"), shard, Change::Add(N3));
    cluster.run_for(3 * SECOND);
}

#[test]
fn no_order_and_no_omission_puts_a_replica_into_an_excluded_region() {
    let (mut cluster, shard) = settled(plan());
    let before = members(&cluster, shard);

    let without_homes = Box::new(ClusterPolicy { book: Some(PolicyBook::default()), ..ClusterPolicy::default() });
    let of_older_client = PolicyBook { only_in: None, ..plan().policies(None) };
    let of_older_client = Box::new(ClusterPolicy { book: Some(of_older_client), ..ClusterPolicy::default() });
    for ask in [
        DirectoryAsk::ApplyPolicy { policy: without_homes, dry_run: false },
        DirectoryAsk::ApplyPolicy { policy: of_older_client, dry_run: false },
        DirectoryAsk::Move(shard, N1, N3),
        DirectoryAsk::Home(shard, N3),
    ] {
        assert!(cluster.ask_directory(ask));
        cluster.run_for(3 * SECOND);
        add_abroad(&mut cluster, shard);
        assert_eq!(members(&cluster, shard), before);
    }
    recover_and_check(&mut cluster);
}

#[test]
fn a_leader_that_adds_a_replica_in_an_excluded_region_is_detected() {
    let (mut cluster, shard) = settled(plan().with(|plan| plan.sabotage = Sabotage::FalseRegions));
    // A node that has been the controller has a roster that did not cross the network.
    let is_deceived = |node: &NodeId| cluster.machine(*node).host().unwrap().roster().nodes[&N3].region == "r1";
    let deceived = HOME.into_iter().find(is_deceived).unwrap();
    cluster.transfer(shard, deceived);
    cluster.run_for(500 * MS);

    add_abroad(&mut cluster, shard);
    assert_eq!(cluster.oracle().violation().map(|violation| violation.property), Some("residency"));
}

#[test]
fn a_restricted_home_that_loses_a_zone_and_then_its_region_stays_in_the_allowed_regions() {
    let (mut cluster, shard) = settled(plan());
    let field = field_of(&cluster, shard, 0);
    must_claim(&mut cluster, 0, field);

    cluster.crash(N1);
    assert!(cluster.run_until(60 * SECOND, |cluster| !members(cluster, shard).contains(&N1)));
    cluster.lose(&HOME);
    assert!(cluster.run_until(60 * SECOND, |cluster| cluster.salvage_report().is_some()));
    cluster.run_to_end();
    assert_no_violation(&cluster);

    let holders = |cluster: &Cluster| {
        (1..=9).map(NodeId).filter(|node| cluster.machine(*node).replica(shard).is_some()).collect::<Vec<_>>()
    };
    assert!(cluster.run_until(60 * SECOND, |cluster| holders(cluster) == ALLOWED_ABROAD), "{:?}", holders(&cluster));
    assert_owner(&mut cluster, 1, field, 0, 20);
}

#[test]
fn a_lost_voter_is_not_replaced_while_only_excluded_nodes_are_left() {
    let (mut cluster, shard) = settled(plan());
    for node in ALLOWED_ABROAD {
        cluster.crash(node);
        cluster.run_for(40 * SECOND);
    }
    cluster.crash(N1);
    cluster.run_for(40 * SECOND);

    assert_eq!(voters(&cluster, shard), HOME);
    recover_and_check(&mut cluster);
}

#[test]
fn a_child_inherits_the_restriction_and_merges_back_from_another_allowed_home() {
    let (mut cluster, shard) = settled(plan());
    let child = split(&mut cluster, shard);
    add_abroad(&mut cluster, child);
    assert_eq!(members(&cluster, child), members(&cluster, shard));

    order(&mut cluster, DirectoryAsk::Home(child, N2));
    assert!(cluster.run_until(60 * SECOND, |cluster| voters(cluster, child) == ALLOWED_ABROAD));
    begin_job(&mut cluster, Task::Merge(child));
    assert!(cluster.run_until(60 * SECOND, |cluster| cluster.map().get(child).is_none()));
    recover_and_check(&mut cluster);
}
