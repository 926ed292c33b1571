//! A procedure restores what it has changed, and nothing else. NVIDIA/k8s-driver-manager#212 and rancher#44643 lost an operator's cordon.

use super::await_status;
use super::restarts::{run_all, start};
use super::rolling::{RollingRestart, assert_left};
use crate::machines::found;
use cluster_tests::{Cluster, N1, N2, N3, Size};
use paxos::NodeId;
use placement::ShardId;
use placement::directory::Duty;
use serde_json::{Value, json};

/// Restarts four nodes. An operator drains the leaders of n2 during its turn, and all of n4 during its turn.
pub fn drain_during_turns(cluster: &mut Cluster) {
    let (cli, n4) = (cluster.cli(), NodeId(4));
    let mut rolling = RollingRestart::begin(cluster, &[]);
    rolling.restart(cluster, N1);

    rolling.await_command(N2);
    cli.retry("admin drain n2 --leaders");
    rolling.restart(cluster, N2);
    rolling.restart(cluster, N3);

    rolling.await_command(n4);
    cli.retry("admin drain n4");
    rolling.restart(cluster, n4);
    rolling.await_end_with_drains(cluster, 0, &[(N2, Duty::Follow), (n4, Duty::Nothing)]);
}

#[test]
fn drains_ordered_during_a_turn_outlast_the_rolling_restart() {
    let mut cluster = Cluster::prepare("restart-drains", Size { nodes: 4, shards: 4 });
    cluster.found();
    run_all(&mut cluster);
    drain_during_turns(&mut cluster);
}

#[test]
fn a_drain_ordered_after_a_restart_was_killed_outlasts_its_reservation_and_the_next_run() {
    let mut cluster = start("restart-killed");
    let cli = cluster.cli();
    let mut killed = RollingRestart::begin(&cluster, &["n1"]);
    killed.await_command(N1);
    killed.process().kill();

    cli.retry("admin drain n1 --leaders");
    cli.retry("admin rolling-restart --cancel");
    await_status(&cluster, "/controls/restart", &Value::Null);
    assert_left(&cluster, &[(N1, Duty::Follow)]);

    let mut again = RollingRestart::begin(&cluster, &["n1"]);
    again.restart(&mut cluster, N1);
    again.await_end_with_drains(&cluster, 0, &[(N1, Duty::Follow)]);
}

#[test]
fn pinned_shards_have_their_leaders_back_after_a_rolling_restart_unless_an_operator_has_moved_them() {
    let mut cluster = start("restart-pins");
    let cli = cluster.cli();
    for words in ["transfer-leader 2 n1", "transfer-leader 3 n1", "transfer-leader 4 n2", "pin 2 3 4"] {
        cli.retry(&format!("admin {words}"));
    }
    cli.retry("admin ok-to-stop n1");

    let mut rolling = RollingRestart::begin(&cluster, &["n1", "n2"]);
    rolling.await_command(N1);
    cli.retry("admin transfer-leader 3 n3");
    cli.retry("admin pin 3");
    rolling.restart(&mut cluster, N1);
    rolling.restart(&mut cluster, N2);
    let said = rolling.await_end(&cluster, 0);

    let operator = cluster.operator();
    for (shard, node) in [(2, N1), (3, N3), (4, N2)] {
        assert!(operator.led_by(node).contains(&ShardId(shard)), "{node} does not lead shard {shard}: {said}");
    }
    await_status(&cluster, "/controls/pinned", &json!([2, 3, 4]));
}

#[test]
fn a_refused_drain_of_a_machine_leaves_the_earlier_drains_of_its_nodes() {
    let mut cluster = found("machine-refused", 3);
    run_all(&mut cluster);
    let cli = cluster.cli();
    let drained = [1, 3, 4, 5, 6].map(|node| (NodeId(node), Duty::Follow));
    for (node, _) in drained {
        cli.retry(&format!("admin drain {node} --leaders --detach"));
    }

    // A shard may be between two leaders, which is another reason to refuse.
    cluster_tests::until_contains("no other node may lead", || cli.words("admin drain m1 --leaders").expect(3).stderr);
    assert_left(&cluster, &drained);
}
