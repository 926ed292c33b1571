//! `survive = "zone"` on nine machines in three regions: what goes on, and what is lost, when a zone or a region fails.

use crate::harness::*;
use placement::ShardId;
use sim::player::Operation;
use world::{Command, CropId};

/// The region of n1, and of player 0.
const HOME: [NodeId; 3] = [N1, N4, NodeId(7)];

fn is_gathered(cluster: &Cluster, shard: ShardId) -> bool {
    let (voters, standbys) = (voters(cluster, shard), configuration(cluster, shard).standbys);
    let is_at_home = |node: &NodeId| node.0 % 3 == voters[0].0 % 3;
    voters.len() == 3 && voters.iter().all(is_at_home) && !standbys.iter().all(is_at_home)
}

fn await_gathered(cluster: &mut Cluster) {
    let all = |cluster: &Cluster| cluster.map().shards()[1..].iter().all(|info| is_gathered(cluster, info.shard));
    assert!(cluster.run_until(60 * SECOND, all));
    cluster.run_for(3 * SECOND);
}

/// A cluster that meets its policy, and its shard in [`HOME`].
fn settled() -> (Cluster, ShardId) {
    let mut cluster = managed_cluster_of(quiet(7, 9, 3, 4).with_zones());
    await_gathered(&mut cluster);
    let shard =
        (2..=4).map(ShardId).find(|shard| voters(&cluster, *shard).contains(&N1)).expect("each region is a home");
    (cluster, shard)
}

#[test]
fn a_claim_stays_within_the_region_although_a_zone_is_lost() {
    let (mut cluster, shard) = settled();
    cluster.crash(cluster.leader(shard).unwrap());
    cluster.run_for(10 * SECOND);

    // The first claim finds the new leader.
    let [first, second] = [0, 1].map(|nth| field_of(&cluster, shard, nth));
    must_claim(&mut cluster, 0, first);
    let op = claim(&mut cluster, 0, second);
    cluster.run_for(10 * MS);
    assert!(cluster.result(0, op).is_some_and(is_claimed));
    recover_and_check(&mut cluster);
}

#[test]
fn a_region_that_is_cut_off_farms_and_pays_after_the_heal() {
    let (mut cluster, shard) = settled();
    let player = [0, 3, 6].into_iter().find(|player| wallet_of(&cluster, *player) != shard).unwrap();
    cluster.partition(&Partition::Sides(HOME.to_vec()));
    cluster.run_for(10 * SECOND);
    assert!(cluster.controller().is_some_and(|node| !HOME.contains(&node)), "the directory survives a region");

    let field = field_of(&cluster, shard, 0);
    must_claim(&mut cluster, player, field);
    must_do(&mut cluster, player, Operation::Command(Command::Plant { field, crop: CropId(0) }));
    cluster.run_for(10 * SECOND);
    must_do(&mut cluster, player, Operation::Command(Command::Harvest { field }));

    // The final check finds every harvest in its wallet.
    recover_and_check(&mut cluster);
}

#[test]
fn a_lost_region_is_recovered_from_the_standbys_that_its_child_shards_have_inherited() {
    let (mut cluster, shard) = settled();
    let child = split(&mut cluster, shard);
    cluster.run_for(40 * SECOND);
    assert_eq!(voters(&cluster, child), voters(&cluster, shard));

    let [copied, lost] = [0, 1].map(|nth| field_of(&cluster, child, nth));
    must_claim(&mut cluster, 0, copied);
    cluster.run_for(SECOND);
    cluster.partition(&Partition::Sides(HOME.to_vec()));
    must_claim(&mut cluster, 0, lost);

    cluster.lose(&HOME);
    assert!(cluster.run_until(60 * SECOND, |cluster| cluster.salvage_report().is_some()));
    cluster.run_to_end();
    assert_no_violation(&cluster);
    assert_owner(&mut cluster, 1, copied, 0, 20);
    let op = read(&mut cluster, 1, lost, Level::Strong, None);
    assert_eq!(owner(result(&mut cluster, 1, op, 20)), None, "this is the price of zones");
    await_gathered(&mut cluster);
}
