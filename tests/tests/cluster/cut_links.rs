//! One real link is cut, and play goes on at every gateway, because other nodes forward its requests.

use crate::partitions::start_with_stable_leaders;
use cluster_tests::{Api, Cluster, LONG, N1, N2, N3, StandaloneGateway, THREE, must, until, until_contains};
use paxos::NodeId;
use serde_json::json;

const FORWARDED: &str = "icefarm_forwarded_requests_total";
/// The place of this process on the network, and so of its standalone gateways.
const OUTSIDE: NodeId = NodeId(254);

/// A cluster in which n3 leads every shard.
fn led_by_n3(name: &str) -> Cluster {
    let cluster = start_with_stable_leaders(name);
    for shard in cluster.operator().shards().shards {
        cluster.cli().retry(&format!("admin transfer-leader {} n3", shard.shard));
    }
    cluster
}

/// Claims the `nth` field of a row, and reads it back. Both answers must be the leader's.
#[track_caller]
fn claim_and_read(player: &Api, nth: u32) {
    let x = 30_980 + nth;
    let claimed = player.command((x, 8190), "claim", &json!({})).expect(200);
    let read = player.get(&format!("/v1/fields/{x}/8190?read=strong")).expect(200);
    assert_eq!([&claimed["receipt"]["node"], &read["receipt"]["node"]], ["n3"; 2], "{claimed} {read}");
}

#[test]
#[ignore = "needs root and iproute2"]
fn node_that_cannot_reach_the_leader_serves_its_players_and_enforces_a_revocation() {
    let mut cluster = led_by_n3("cut-nodes");
    let (cli, sid) = (cluster.cli(), Api::enter(&cluster, N2, "sid"));
    claim_and_read(&sid, 0);
    assert_eq!(THREE.map(|node| cluster.metric(node, FORWARDED)), [0; 3]);

    must(cluster.network().cut(N2, N3));
    until_contains("a partition separates", || cli.words("admin status").stdout);
    cluster.wait_ready(&THREE, LONG);
    claim_and_read(&sid, 1);
    cluster.wait_metric(N1, FORWARDED, |requests| requests >= 2);

    for nth in 0..4 {
        Api::enter(&cluster, N2, &format!("newcomer{nth}"));
    }

    // Only n1 reaches both others.
    let _ = cli.words("admin ok-to-stop n1").expect(3).mentions(&["n2 does not"]);
    cli.retry("admin ok-to-stop n2");

    cli.retry("admin player revoke sid");
    until("n2 refuses the token", LONG, || match sid.command((30_980, 8190), "claim", &json!({})).status {
        401 => Ok(()),
        other => Err(format!("status {other}")),
    });
}

#[test]
#[ignore = "needs root and iproute2"]
fn standalone_gateway_is_ready_while_a_node_that_it_hears_reaches_the_leader() {
    let cluster = led_by_n3("cut-gateway");
    let gateway = StandaloneGateway::start(&cluster);
    let sid = gateway.serving(&Api::enter(&cluster, N1, "sid"));

    for unheard in [N3, N2] {
        must(cluster.network().cut_one_way(unheard, OUTSIDE));
        cluster.wait_metric(N1, r#"icefarm_process_fault{fault="gateway_cut_off"}"#, |fault| fault == 1);
        claim_and_read(&sid, unheard.0);
        gateway.await_readiness(200);
    }

    for other in [N2, N3] {
        must(cluster.network().cut(N1, other));
    }
    gateway.await_readiness(503);
    must(cluster.network().heal());
    gateway.await_readiness(200);
}
