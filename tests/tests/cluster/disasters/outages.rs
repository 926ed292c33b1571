//! Outages of what runs beside the nodes. Each shows in `admin status`, in the console, and in the metric of an alert.

use super::*;
use cluster_tests::http_server::{HttpServer, response};
use cluster_tests::{N2, Signal, StandaloneGateway};

#[test]
fn a_dead_gateway_and_one_of_two_archivers_are_missed_across_a_restart_until_they_are_retired() {
    let mut cluster = Cluster::start("dead-processes", SINGLE);
    let cli = cluster.cli();
    let _kept = archiver(&cluster);
    let second = cli.spawn("admin backup create second --follow --json");
    await_point(&second);
    let gateway = StandaloneGateway::start(&cluster);
    await_warnings(&cluster, &[]);

    drop(second);
    drop(gateway);
    await_warnings(&cluster, &["service_down", "gateway_down"]);
    cluster.down();
    cluster.up();
    await_metric(&cluster, r#"icefarm_processes_missing{kind="gateway"} 1"#);
    await_metric(&cluster, r#"icefarm_processes_missing{kind="archiver"} 1"#);

    cli.retry("admin retire archiver");
    cli.retry("admin retire gateway");
    await_warnings(&cluster, &[]);
    until_contains("retire", || cli.words("admin audit").stdout);
}

#[test]
fn a_game_server_that_fails_is_named_until_it_answers_again() {
    let mut cluster = Cluster::prepare("game-server-down", SINGLE);
    let server = HttpServer::start();
    server.answer(|_| response("500 Internal Server Error", ""));
    cluster.found_with("guards = [{ verbs = ['claim'], when_silent = 'refuse' }]");
    cluster.use_game_server(&server.url);
    cluster.up();
    let sid = register(&cluster, "sid");

    assert_ne!(claim(&cluster, &sid, 30_930), 200);
    await_warnings(&cluster, &["game_server_failing"]);
    await_metric(&cluster, r#"icefarm_process_fault{fault="game_server_failing"} 1"#);

    server.answer(|_| response("200 OK", r#"{"allow":true}"#));
    assert_eq!(claim(&cluster, &sid, 30_930), 200);
    await_warnings(&cluster, &[]);
}

#[test]
fn a_gateway_whose_seeds_have_left_is_named_and_accepts_any_node_at_their_address() {
    let mut cluster = Cluster::start("gateway-seeds", Size { nodes: 1, shards: 1 });
    let cli = cluster.cli();
    let mut gateway = StandaloneGateway::start(&cluster);
    cluster.add_node();
    cluster.wait_ready(&[N2], LONG);
    let [old, new] = [N1, N2].map(|node| cluster.profile().node(node).unwrap().quic.clone());

    until_contains("gateway.toml", || cli.words("admin remove-node n1").stderr);
    until_contains("gateway_seeds_stale", || cli.words("admin status --json").stdout);
    gateway.process.signal(Signal::TERM);
    gateway.process.wait_ended(LONG);
    assert_eq!(cli.json("admin status", 0)["warnings"], json!([]), "a gateway that was stopped is missed");

    let file = cluster.data().join("g1/gateway.toml");
    must(fs::write(&file, must(fs::read_to_string(&file)).replace(&old, &new)));
    StandaloneGateway::start(&cluster);
}
