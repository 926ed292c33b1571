//! Real links are cut, in both directions or in one, under a workload of claims. Nodes that reach a majority continue, nodes that do not say
//! so, and a node that comes back does not disturb working leaders.

use cluster_tests::workload::{History, Plan, Workload};
use cluster_tests::{Cluster, LONG, Network, Size, must, until};
use paxos::NodeId;
use placement::ShardId;
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// Four election timeouts take 4 s; a machine that is busy with other work may take longer.
const FAILOVER_LIMIT: Duration = Duration::from_secs(15);
/// More claims than are made before the last link is cut, which may take a while.
const PLAN: Plan = Plan { clients: 16, distinct: 60_000, contested: 6_000, timeout: Duration::from_secs(50) };
/// The number of claims before and after a fault: enough to reach every shard.
const CLAIMS: (usize, usize) = (300, 800);
/// Three times the default, for tests in which leaders must not change: a leader resigns if a sync takes longer than this.
const SLOW_ELECTIONS: &str = "election_timeout_ms = 3000";
/// The rounds of probes in such a time-out.
const PROBES_PER_TIMEOUT: u64 = 12;

/// A cluster on a network of its own.
fn start(name: &str, nodes: u32) -> Cluster {
    start_on_network(Cluster::prepare(name, Size { nodes, shards: 8 }), &[])
}

/// The same with three nodes whose leaders change only if they have to.
pub fn start_with_stable_leaders(name: &str) -> Cluster {
    let cluster = start_on_network(Cluster::prepare_exclusive(name, Size { nodes: 3, shards: 8 }), &[SLOW_ELECTIONS]);
    cluster.pin_leaders();
    cluster
}

fn start_on_network(mut cluster: Cluster, lines: &[&str]) -> Cluster {
    cluster.found_on(must(Network::build(cluster.nodes().last().expect("a cluster has nodes").0)));
    let all: Vec<NodeId> = cluster.nodes().collect();
    for node in &all {
        cluster.configure(*node, lines);
        cluster.restart(*node);
    }
    cluster.wait_ready(&all, LONG);
    cluster
}

fn others(cluster: &Cluster, node: NodeId) -> Vec<NodeId> {
    cluster.nodes().filter(|other| *other != node).collect()
}

/// Leaves a star around `middle`.
fn cut_all_links_but_those_of(cluster: &Cluster, middle: NodeId) {
    let rim = others(cluster, middle);
    for (nth, one) in rim.iter().enumerate() {
        for other in &rim[nth + 1..] {
            must(cluster.network().cut(*one, *other));
        }
    }
}

/// Lets the workload reach every shard once more, and ends it.
fn finish_workload(workload: Workload) -> History {
    workload.wait_more(CLAIMS.1, LONG);
    workload.stop_claiming();
    workload.finish()
}

/// Checks that all nodes are ready again and every replica has what was acknowledged.
fn all_agree(cluster: &mut Cluster, history: &History) {
    let all: Vec<NodeId> = cluster.nodes().collect();
    cluster.wait_ready(&all, LONG);
    let operator = cluster.operator();
    operator.wait_caught_up(LONG);
    history.assert_equal_at(&operator, all.into_iter());
}

/// Reads a field of a shard in `led` from this one node, at this level; the command must end with `status`.
fn read_from(
    cluster: &Cluster,
    history: &History,
    led: &BTreeSet<ShardId>,
    level: &str,
    node: NodeId,
    status: i32,
) -> Value {
    let claim = history.claims.iter().find(|claim| led.contains(&claim.receipt.shard)).expect("a claim in each shard");
    cluster.cli().json(&format!("field {} --read {level} --from {node} --timeout 3s", claim.field), status)
}

/// Cuts the node that leads the most shards off from the other nodes, but not from its clients. The others take over its shards. The node
/// reports that it cannot serve requests that need the others, and how stale its other answers may be. After that all replicas agree.
fn leader_is_cut_off(name: &str, cut: fn(&Network, NodeId, NodeId) -> Result<(), harness::Error>) {
    let mut cluster = start(name, 3);
    let operator = cluster.operator();
    let workload = Workload::start(cluster.profile(), PLAN);
    workload.wait_more(CLAIMS.0, LONG);
    let (isolated, led) = operator.busiest();
    for other in others(&cluster, isolated) {
        must(cut(cluster.network(), isolated, other));
    }
    let begin = Instant::now();
    let history = finish_workload(workload);
    let (shard, pause) = history.longest_pause(begin, &led, |receipt| receipt.node != isolated);
    println!("what {isolated} led was served by others {pause:?} after it was cut off (shard {} was last)", shard.0);
    assert!(pause < FAILOVER_LIMIT, "the others took over only after {pause:?}");

    until("it knows that it leads nothing", LONG, || {
        let refused = cluster
            .cli()
            .words(&format!("field {} --read strong --from {isolated} --timeout 3s", history.claims[0].field));
        if refused.status == Some(4) { Ok(()) } else { Err(format!("{refused:?}")) }
    });
    read_from(&cluster, &history, &led, "strong", isolated, 4);
    read_from(&cluster, &history, &led, "bounded:200", isolated, 4);
    let bound = || read_from(&cluster, &history, &led, "eventual", isolated, 0)["receipt"]["bound_ms"].as_u64();
    // This node led these shards, so its data was complete when it was cut off, and has been getting older since.
    let first = bound();
    until("the bound grows", LONG, || match (first, bound()) {
        (Some(first), Some(later)) if later > first => Ok(()),
        other => Err(format!("{other:?}")),
    });
    must(cluster.network().heal());
    all_agree(&mut cluster, &history);
}

#[test]
#[ignore = "needs root and iproute2"]
fn three_nodes_the_leader_cut_off_both_ways() {
    leader_is_cut_off("cut-both-ways", Network::cut);
}

#[test]
#[ignore = "needs root and iproute2"]
fn three_nodes_the_leader_hears_the_others_and_they_do_not_hear_it() {
    leader_is_cut_off("cut-one-way", Network::cut_one_way);
}

/// Of five nodes only n3 can reach the others, and each of them can reach only n3.
#[test]
#[ignore = "needs root and iproute2"]
fn five_nodes_only_one_of_which_reaches_a_majority_leads_everything() {
    let mut cluster = start("cut-star", 5);
    let middle = NodeId(3);
    let workload = Workload::start(cluster.profile(), PLAN);
    workload.wait_more(CLAIMS.0, LONG);
    cut_all_links_but_those_of(&cluster, middle);
    let begin = Instant::now();
    let history = finish_workload(workload);
    let operator = cluster.operator();
    let all: BTreeSet<ShardId> = operator.shards().shards.into_iter().map(|shard| shard.shard).collect();
    let (shard, pause) = history.longest_pause(begin, &all, |receipt| receipt.node == middle);
    println!("{middle} served every shard {pause:?} after the others had lost each other (shard {} was last)", shard.0);
    assert!(pause < FAILOVER_LIMIT, "only after {pause:?}");
    must(cluster.network().heal());
    all_agree(&mut cluster, &history);
}

/// Waits until a reachable node has sent this many more rounds of probes, which is the clock that nodes go by; returns the number.
fn wait_probe_rounds(cluster: &Cluster, count: u64) -> u64 {
    let sent = || {
        let figures = cluster.nodes().find_map(|node| {
            let (status, text) = cluster_tests::http::get(&cluster.http(node), "/metrics").ok()?;
            (status == 200).then_some((node, text))
        });
        let (_, text) = figures.expect("some node answers");
        let frames = text.lines().filter_map(|line| line.strip_prefix("icefarm_peer_frames_sent_total{"));
        frames.filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok()).max().unwrap_or(0)
    };
    let first = sent();
    until("probes are sent", LONG, || {
        let more = sent().saturating_sub(first);
        if more >= 2 * count { Ok(count) } else { Err(format!("{more} frames")) }
    })
}

mod extended {
    use super::*;

    /// The star with more shards than a workload can cover, so the test asks who leads them. Timeouts and limit are tripled for slow machines.
    #[test]
    #[ignore = "needs root and iproute2, and takes a long time"]
    fn five_nodes_only_one_of_which_reaches_a_majority_leads_a_thousand_shards_soon() {
        let cluster = Cluster::prepare_exclusive("cut-wide-star", Size { nodes: 5, shards: 1_024 });
        let cluster = start_on_network(cluster, &[SLOW_ELECTIONS]);
        let (middle, operator) = (NodeId(3), cluster.operator());
        let begin = Instant::now();
        cut_all_links_but_those_of(&cluster, middle);
        until("it leads everything", 3 * FAILOVER_LIMIT, || match operator.led_by(middle).len() {
            1_024 => Ok(()),
            led => Err(format!("it leads {led}")),
        });
        println!("{middle} led 1,024 shards {:?} after the first link was cut", begin.elapsed());
    }

    /// n1 and n3 can reach each other only through n2. Every shard finds a leader, and keeps it.
    #[test]
    #[ignore = "needs root and iproute2, and takes a long time"]
    fn three_nodes_in_a_chain_go_on_and_no_leader_flaps() {
        let mut cluster = start_with_stable_leaders("cut-chain");
        let operator = cluster.operator();
        let workload = Workload::start(cluster.profile(), PLAN);
        workload.wait_more(CLAIMS.0, LONG);
        must(cluster.network().cut(NodeId(1), NodeId(3)));
        let history = finish_workload(workload);
        // Then a leader that depended on a link that was cut has given way, or it will stay.
        wait_probe_rounds(&cluster, 2 * PROBES_PER_TIMEOUT);
        until("every shard is led", LONG, || {
            let leaderless = operator.shards().shards.iter().filter(|shard| shard.leader.is_none()).count();
            if leaderless == 0 { Ok(()) } else { Err(format!("{leaderless} are not")) }
        });
        let before = operator.ballots();
        let probes = wait_probe_rounds(&cluster, 3 * PROBES_PER_TIMEOUT);
        assert_eq!(operator.ballots(), before, "leaders changed within {probes} rounds of probes");
        must(cluster.network().heal());
        all_agree(&mut cluster, &history);
    }

    /// While its link is unplugged the node does not raise any ballot, and it does not raise one when it is back.
    #[test]
    #[ignore = "needs root and iproute2, and takes a long time"]
    fn a_node_that_was_unplugged_comes_back_and_no_leader_changes() {
        let mut cluster = start_with_stable_leaders("unplugged");
        let operator = cluster.operator();
        let (isolated, led) = operator.busiest();
        let workload = Workload::start(cluster.profile(), PLAN);
        workload.wait_more(CLAIMS.0, LONG);
        must(cluster.network().unplug(isolated));
        let begin = Instant::now();
        let history = finish_workload(workload);
        let (_, pause) = history.longest_pause(begin, &led, |receipt| receipt.node != isolated);
        assert!(pause < FAILOVER_LIMIT, "the others took over only after {pause:?}");
        // Stay unplugged for long enough that the node would have stood for election many times, if it did so at all.
        wait_probe_rounds(&cluster, 3 * PROBES_PER_TIMEOUT);
        let before = operator.ballots();
        must(cluster.network().plug_in(isolated));
        all_agree(&mut cluster, &history);
        wait_probe_rounds(&cluster, PROBES_PER_TIMEOUT);
        assert_eq!(cluster.operator().ballots(), before, "{isolated} disturbed leaders that were well");
        assert_eq!(operator.led_by(isolated), BTreeSet::new());
    }
}
