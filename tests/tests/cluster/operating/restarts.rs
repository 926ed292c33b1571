//! Nodes stop only while every shard keeps its quorum.

use super::rolling::RollingRestart;
use super::{await_status, operator_api};
use crate::machines::found;
use cluster_tests::workload::{Plan, Workload};
use cluster_tests::{Api, Cluster, LONG, N1, N2, N3, Signal, Size, until};
use serde_json::json;
use std::time::Duration;

/// More claims than can be made during a restart.
const CLAIMS: Plan = Plan { clients: 4, distinct: 100_000, contested: 0, timeout: Duration::from_secs(30) };

/// Three nodes without `icefarm up`, each of which may stop.
pub fn start(name: &str) -> Cluster {
    let mut cluster = Cluster::prepare(name, Size { nodes: 3, shards: 4 });
    cluster.found();
    run_all(&mut cluster);
    cluster
}

pub fn run_all(cluster: &mut Cluster) {
    let nodes: Vec<_> = cluster.nodes().collect();
    for &node in &nodes {
        cluster.configure(node, &["segment_mib = 4"]);
    }
    cluster.run_nodes(&nodes);
    for node in nodes {
        cluster.cli().retry(&format!("admin ok-to-stop {node}"));
    }
}

#[test]
fn machines_restart_in_turn_and_no_claim_fails() {
    let mut cluster = found("restart-machines", 3);
    run_all(&mut cluster);
    let cli = cluster.cli();
    cli.retry("admin ok-to-stop m1");
    let refused = cli.json("admin ok-to-stop m1 m2", 3);
    assert_eq!(refused["is_ok"], false);
    assert_eq!(refused["nodes"], json!(["n1", "n2", "n3", "n4"]));
    let _ = cli.words("admin ok-to-stop m9").expect(2).mentions(&["no such machine"]);

    let workload = Workload::start(cluster.profile(), CLAIMS).throttled();
    let operator = cluster.operator();
    let mut rolling = RollingRestart::begin(&cluster, &[]);

    // The first machine still runs, but nobody else may count on it.
    rolling.await_command(N1);
    assert!(operator.led_by(N1).is_empty() && operator.led_by(N2).is_empty());
    await_status(&cluster, "/controls/restart", &json!({ "nodes": ["n1", "n2"], "done": 0, "of": 6 }));
    let _ = cli.words("admin ok-to-stop m2").expect(3).mentions(&["no quorum"]);
    let _ = cli.words("admin rolling-restart m3 --run false").expect(3).mentions(&["under way"]);

    for node in cluster.nodes() {
        rolling.restart(&mut cluster, node);
        workload.wait_more(20, LONG);
    }
    rolling.await_end(&cluster, 0);
    let wanted = cluster.nodes().map(|node| format!("{node} on 'm{}' at 127.0.0.1", node.0.div_ceil(2)));
    assert_eq!(rolling.commands(), wanted.collect::<Vec<_>>());
    assert!(rolling.process().stdout().ends_with("restarted 6 nodes\n"), "{}", rolling.process().stdout());

    workload.stop_claiming();
    workload.finish().ownership();
}

#[test]
fn while_another_node_is_down_a_restart_waits_and_a_drain_warns() {
    let mut cluster = start("restart-death");
    let cli = cluster.cli();
    let mut rolling = RollingRestart::begin(&cluster, &["n1", "n2"]);

    rolling.await_command(N1);
    cluster.stop(N1);
    cluster.run_nodes(&[N1]);
    cluster.operator().wait_caught_up(LONG);
    cluster.kill(N3);
    rolling.end_command(0);

    rolling.process().wait_stderr("n2 would stop, n3 does not answer");
    assert_eq!(rolling.commands().len(), 1);
    cluster.restart(N3);
    rolling.restart(&mut cluster, N2);
    rolling.await_end(&cluster, 0);

    cluster.stop(N3);
    cli.retry("admin ok-to-stop n3");
    let _ = cli.words("admin ok-to-stop n2").expect(3).mentions(&["do not stop n2", "n3 does not answer"]);
    let check = Api::of(&cluster, N1).get("/v1/cluster/ok-to-stop?nodes=n2").expect(200);
    assert_eq!(check["is_ok"], false);
    assert_eq!(check["shards"], json!([1, 2, 3, 4]));
    let _ = cli.words("admin drain n2 --leaders").expect(0).mentions(&["do not stop n2 yet", "n3 does not answer"]);

    // Without a quorum the state is unknown, and that is a no.
    cluster.kill(N2);
    let _ = cli.words("admin ok-to-stop n3 --timeout 1s").expect(3);
}

#[test]
fn a_restart_that_fails_or_is_called_off_leaves_nothing_drained_and_says_how_to_go_on() {
    let mut cluster = start("restart-ends");

    let mut failing = RollingRestart::begin(&cluster, &[]);
    failing.restart(&mut cluster, N1);
    failing.await_command(N2);
    failing.end_command(7);
    let said = failing.await_end(&cluster, 3);
    assert!(said.contains("the command for n2 failed") && said.contains("rolling-restart n2 n3 --run"), "{said}");

    // A command may be between its stop and its start, so a signal leaves it time to end.
    for signal in [Signal::HUP, Signal::TERM] {
        let mut interrupted = RollingRestart::begin(&cluster, &["n2", "n3"]);
        interrupted.await_command(N2);
        interrupted.process().signal(signal);
        interrupted.process().wait_stderr("s to finish");
        interrupted.end_command(0);
        let said = interrupted.await_end(&cluster, 3);
        assert!(said.contains("interrupted") && said.contains("rolling-restart n2 n3 --run"), "{said}");
    }

    let mut cancelled = RollingRestart::begin(&cluster, &["n2", "n3"]);
    cancelled.await_command(N2);
    assert_eq!(Api::of(&cluster, N1).ask("DELETE /v1/cluster/restart", &[], None).status, 401);
    operator_api(&cluster).ask("DELETE /v1/cluster/restart", &[], None).expect(200);
    cancelled.restart(&mut cluster, N2);
    let said = cancelled.await_end(&cluster, 3);
    assert!(said.contains("cancelled") && said.contains("n3 --run"), "{said}");
}

#[test]
fn a_node_that_is_told_to_stop_serves_until_the_others_have_a_quorum() {
    let mut cluster = start("await-ok-to-stop");
    cluster.stop(N1);
    cluster.restart_with(N1, &["--await-ok-to-stop", "10m"]);
    cluster.wait_ready(&[N1], LONG);
    cluster.kill(N2);

    let earlier = cluster.log(N1).len();
    cluster.signal(N1, Signal::TERM);
    let await_log = |cluster: &Cluster, text: &str| {
        until(&format!("n1 logs {text:?}"), LONG, || {
            let log = cluster.log(N1).split_off(earlier);
            if log.contains(text) { Ok(()) } else { Err(log) }
        });
    };
    await_log(&cluster, "does not stop yet");
    cluster.cli().retry("claim 30980,8190 --as scrat");

    cluster.restart(N2);
    await_log(&cluster, " stopped");
}
