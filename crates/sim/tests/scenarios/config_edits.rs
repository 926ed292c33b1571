//! Files that people edit while nodes are off.

use crate::harness::*;
use paxos::NodeId;
use sim::clock::SECOND;
use sim::cluster::Cluster;
use sim::plan::Plan;
use sim::sabotage::Sabotage;
use wire::Level;
use world::FieldId;

/// For [`Cluster::edit`]: twice as many shards; the last of the other nodes left out.
const TWICE: u64 = 0;
const WITHOUT_THE_LAST: u64 = 4 + 5 * 3;

/// Five nodes, three of which hold each shard, and a player's land in every shard.
fn settled(sabotage: Sabotage) -> (Cluster, Vec<FieldId>) {
    let mut cluster = cluster_of(Plan { players: 5, sabotage, ..Plan::quiet(7, 5, 3, 8) });
    let fields: Vec<FieldId> = cluster.pools().iter().map(|site| site.field(100).expect("there are enough")).collect();
    for &field in &fields {
        must_claim(&mut cluster, 1, field);
    }
    (cluster, fields)
}

/// n5 is gone for good, and its row is deleted from every file.
fn without_the_row_of_a_retired_node(sabotage: Sabotage) -> (Cluster, Vec<FieldId>) {
    let (mut cluster, fields) = settled(sabotage);
    let others = (1..=4).map(NodeId);
    for node in (1..=5).map(NodeId) {
        cluster.crash(node);
    }
    for node in others {
        cluster.edit(node, WITHOUT_THE_LAST);
        cluster.start(node);
    }
    cluster.run_for(5 * SECOND);
    (cluster, fields)
}

#[test]
fn five_nodes_the_row_of_a_retired_one_is_deleted_from_every_file_and_everybody_keeps_their_land() {
    let (mut cluster, fields) = without_the_row_of_a_retired_node(Sabotage::None);
    for field in fields {
        let op = read(&mut cluster, 0, field, Level::Strong, None);
        assert_eq!(owner(result(&mut cluster, 0, op, 20)), Some(name(&cluster, 1)), "{field}");
    }
    recover_and_check(&mut cluster);
}

#[test]
fn land_that_is_lost_because_files_decide_who_votes_is_seen() {
    let (mut cluster, fields) = without_the_row_of_a_retired_node(Sabotage::TrustedConfigFiles);
    for field in fields {
        let op = read(&mut cluster, 0, field, Level::Strong, None);
        cluster.run_until(5 * SECOND, |cluster| cluster.result(0, op).is_some());
    }
    cluster.repair_all();
    cluster.run_to_end();
    assert!(cluster.oracle().violation().is_some(), "nobody objects to land that was lost");
}

#[test]
fn three_nodes_one_with_an_empty_disk_and_twice_as_many_shards_in_its_file_hears_better_and_is_added_again() {
    let mut cluster = cluster_of(Plan { players: 3, ..Plan::quiet(7, 3, 3, 4) });
    let first = field(&cluster, 0);
    must_claim(&mut cluster, 1, first);
    assert!(cluster.wipe(N3));
    cluster.edit(N3, TWICE);
    cluster.start(N3);
    let hears = |cluster: &Cluster| cluster.stats().corrected_foundings == 1 && cluster.stats().refused_files == 1;
    assert!(cluster.run_until(5 * SECOND, hears), "{:?}", cluster.machine(N3).host().map(host::Host::founding));
    let second = field(&cluster, 1);
    must_claim(&mut cluster, 2, second);
    recover_and_check(&mut cluster);
}
