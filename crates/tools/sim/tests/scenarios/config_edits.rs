//! Edited config files must not change which nodes vote.

use crate::harness::*;
use world::FieldId;

/// Rolls for [`Cluster::edit`]: double the shards; change the seed; drop the last peer.
const TWICE: u64 = 0;
const OTHER_SEED: u64 = 3;
const WITHOUT_THE_LAST: u64 = 4 + 5 * 3;

/// Five nodes with three voters per shard, and a claimed field in every shard.
fn with_land(sabotage: Sabotage) -> (Cluster, Vec<FieldId>) {
    let mut cluster = cluster_of(Plan { sabotage, ..quiet(7, 5, 3, 8) });
    let fields: Vec<FieldId> = cluster.pools().iter().map(|site| site.field(100).expect("there are enough")).collect();
    for &field in &fields {
        must_claim(&mut cluster, 1, field);
    }
    (cluster, fields)
}

/// Stops n5 for good, and deletes its entry from every config file.
fn without_retired_node(sabotage: Sabotage) -> (Cluster, Vec<FieldId>) {
    let (mut cluster, fields) = with_land(sabotage);
    let others = (1..=4).map(NodeId);
    crash_all(&mut cluster, (1..=5).map(NodeId));
    for node in others {
        cluster.edit(node, WITHOUT_THE_LAST);
        cluster.start(node);
    }
    cluster.run_for(5 * SECOND);
    (cluster, fields)
}

#[test]
fn deleting_a_retired_node_from_every_config_file_loses_no_land() {
    let (mut cluster, fields) = without_retired_node(Sabotage::None);
    for field in fields {
        assert_owner(&mut cluster, 0, field, 1, 20);
    }
    recover_and_check(&mut cluster);
}

#[test]
fn land_lost_by_trusting_config_files_is_detected() {
    let (mut cluster, fields) = without_retired_node(Sabotage::TrustedConfigFiles);
    for field in fields {
        let op = read(&mut cluster, 0, field, Level::Strong, None);
        cluster.run_until(5 * SECOND, |cluster| cluster.result(0, op).is_some());
    }
    cluster.repair_all();
    cluster.run_to_end();
    assert!(cluster.oracle().violation().is_some(), "the oracle missed the lost land");
}

#[test]
fn a_wiped_node_with_a_wrong_shard_count_is_corrected_by_its_peers() {
    let mut cluster = cluster_of(quiet(7, 3, 3, 4));
    claim_nth(&mut cluster, 1, 0);
    assert!(cluster.wipe(N3));
    cluster.edit(N3, TWICE);
    cluster.start(N3);
    let hears = |cluster: &Cluster| cluster.stats().corrected_foundings == 1 && cluster.stats().refused_files == 1;
    assert!(cluster.run_until(5 * SECOND, hears), "{:?}", cluster.machine(N3).host().map(host::Host::founding));
    claim_nth(&mut cluster, 2, 1);
    recover_and_check(&mut cluster);
}

#[test]
fn clients_refuse_a_wiped_node_with_a_wrong_seed_until_its_peers_correct_it() {
    let mut cluster = cluster(3);
    claim_nth(&mut cluster, 0, 0);
    cluster.interceptor().frames(|from, to, _| drop_if(from == N3 || to == N3));
    assert!(cluster.wipe(N3));
    cluster.edit(N3, OTHER_SEED);
    cluster.start(N3);

    assert!(cluster.run_until(15 * SECOND, |cluster| cluster.machine(N3).welcome(cluster.now()).is_some()));
    let broken = cluster.stats().broken;
    assert!(cluster.run_until(2 * SECOND, |cluster| cluster.stats().broken > broken));
    claim_nth(&mut cluster, 2, 1);

    recover_and_check(&mut cluster);
    assert_eq!(cluster.stats().corrected_foundings, 1);
}
