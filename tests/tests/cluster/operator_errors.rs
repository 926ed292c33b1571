//! Operators' mistakes: edited files, occupied ports, lost nodes. Nothing acknowledged is lost, and what cannot work fails at once
//! with a reason.

use cluster_tests::program::icefarm;
use cluster_tests::{Cluster, LONG, Program, Signal, Size, http, must, until};
use paxos::NodeId;
use std::fs;
use std::io::{ErrorKind, Read};
use std::net::TcpStream;
use std::process::Command;
use std::time::{Duration, Instant};

/// Claims fields all over the grid, so that every shard has some; returns them.
fn claim_everywhere(cluster: &Cluster) -> Vec<String> {
    let cli = cluster.cli();
    let fields = (1..=60).map(|nth| format!("{},{}", nth * 20_011 % 1_000_000, nth * 7_919));
    // Some of the fields are lakes.
    let claimed = fields.filter(|at| cli.run(&["claim", at, "--as", "sid"]).status == Some(0));
    let claimed: Vec<String> = claimed.collect();
    assert!(claimed.len() > 30, "{claimed:?}");
    claimed
}

#[test]
fn a_node_that_was_dead_when_it_was_removed_is_told_and_the_others_start_without_it() {
    let mut cluster = Cluster::start("mistake-removed", Size { nodes: 3, shards: 4 });
    let (dead, new) = (NodeId(3), cluster.add_node());
    cluster.wait_ready(&[new], LONG);
    cluster.kill(dead);
    let cli = cluster.cli();
    let _ = cli.words(&format!("admin remove-node {dead} --timeout 1m")).expect(0);
    cluster.stop(new);
    cluster.down();
    for printed in ["n3 was removed from the cluster", "node n3 has no folder"] {
        let mut up = Program::start("icefarm up", &mut cluster.up_command());
        must(up.wait_line("ready", LONG));
        assert!(up.stderr().contains(printed), "{}", up.stderr());
        up.signal(Signal::TERM);
        assert!(up.wait_ended(LONG).success());
        let _ = fs::remove_dir_all(cluster.home(dead));
    }
}

#[test]
fn another_number_of_shards_or_voters_in_a_file_is_refused_with_what_the_data_says() {
    let mut cluster = Cluster::start("mistake-layout", Size { nodes: 3, shards: 8 });
    cluster.down();
    let one = NodeId(1);
    for (edited, right, printed) in
        [("shards = 128", "shards = 8", "founded with 8"), ("voters = 1", "voters = 3", "founded with 3")]
    {
        cluster.configure(one, &[edited]);
        let refusal = cluster.refused_start(one);
        assert!(refusal.contains(printed) && refusal.contains("set it back"), "{refusal}");
        cluster.configure(one, &[right]);
    }
    cluster.up();
    cluster.end();
}

#[test]
fn a_second_cluster_on_the_same_port_does_not_trust_the_first_one_s_readyz() {
    let cluster = Cluster::start("mistake-port", Size { nodes: 1, shards: 1 });
    let taken = cluster.http(NodeId(1));
    let mut command = Command::new(icefarm());
    command
        .args(["up", "--nodes", "1", "--shards", "1", "--http", &taken])
        .arg("--data")
        .arg(cluster.folder().join("b"));
    let mut second = Program::start("a second up", &mut command);
    assert_eq!(second.wait_ended(LONG).code(), Some(6), "{}", second.stdout());
    assert!(!second.stdout().lines().any(|line| line == "ready"), "{}", second.stdout());
    assert!(second.stderr().contains("in use"), "{}", second.stderr());
}

#[test]
fn without_a_quorum_commands_are_refused_at_once_and_the_status_says_what_is_not_served() {
    let mut cluster = Cluster::start("mistake-quorum", Size { nodes: 3, shards: 8 });
    let cli = cluster.cli();
    // (A node that is busy for a second is reported as missing.)
    until("everything is served", LONG, || {
        let status = cli.run(&["admin", "status", "--json"]);
        let shards = &status.json()["shards"];
        let all = (&shards["leaderless"], &shards["short"]) == (&[0; 0].into(), &[0; 0].into());
        if status.status == Some(0) && all { Ok(()) } else { Err(format!("{status:?}")) }
    });
    cluster.kill_together(&[NodeId(2), NodeId(3)]);
    until("the last node knows that it is alone", LONG, || {
        let status = cli.run(&["admin", "status", "--json"]);
        let leaderless = status.json()["shards"]["leaderless"].as_array().map_or(0, Vec::len);
        if status.status == Some(4) && leaderless == 8 { Ok(()) } else { Err(format!("{status:?}")) }
    });
    let begin = Instant::now();
    let refused = cli.json("claim 30980,8190 --as sid", 4);
    let took = begin.elapsed();
    assert_eq!((&refused["reason"], &refused["applied"]), (&"no_quorum".into(), &"no".into()), "{refused}");
    assert!(took < Duration::from_secs(5), "it took {took:?}, of the ten seconds that it may");
    cluster.restart(NodeId(2));
    cluster.wait_ready(&[NodeId(1), NodeId(2)], LONG);
    cli.json("claim 30980,8190 --as sid", 0);
}

#[test]
fn a_node_that_may_open_few_files_refuses_connections_and_keeps_its_log() {
    const FILES: &str = "300";
    let cluster = Cluster::prepare("mistake-files", Size { nodes: 1, shards: 1 });
    cluster.found();
    let one = NodeId(1);
    // A segment is full after a few claims, so the log constantly needs new files.
    cluster.configure(one, &["segment_mib = 1", "http = \"127.0.0.1:0\""]);
    let mut command = Command::new("prlimit");
    command.arg(format!("--nofile={FILES}:{FILES}")).arg(icefarm());
    command.args(["node", "--config"]).arg(cluster.home(one).join("node.toml"));
    let mut node = Program::start("a node with few files", &mut command);
    let address = until("it serves", LONG, || {
        let printed = node.stderr();
        let at =
            printed.split("http=").nth(1).and_then(|rest| rest.split_whitespace().next()).ok_or("it has not begun")?;
        match http::get(at, "/readyz")? {
            (200, _) => Ok(at.to_owned()),
            (status, body) => Err(format!("{status} {body}")),
        }
    });
    let mut open: Vec<TcpStream> = (0..300).map(|_| TcpStream::connect(&address).expect("it listens")).collect();
    until("further connections are closed", LONG, || {
        let closed = |stream: &mut TcpStream| {
            stream.set_nonblocking(true).is_ok()
                && match stream.read(&mut [0]) {
                    Ok(0) => true,
                    Err(error) => error.kind() != ErrorKind::WouldBlock,
                    Ok(_) => false,
                }
        };
        let closed = open.iter_mut().filter_map(|stream| closed(stream).then_some(())).count();
        if closed >= 200 { Ok(()) } else { Err(format!("{closed} of 300 are closed")) }
    });
    until("a caller is told why", LONG, || match http::get(&address, "/healthz")? {
        (503, body) if body.contains("as many HTTP connections as it may") => Ok(()),
        answer => Err(format!("{answer:?}")),
    });
    must(node.check_running());
    assert!(cluster.cli().run(&["claim", "30980,8190", "--as", "sid"]).status == Some(0));
}

#[test]
fn a_node_whose_address_has_changed_in_its_own_file_alone_is_found_by_the_others_and_by_clients() {
    let mut cluster = Cluster::prepare("mistake-address", Size { nodes: 3, shards: 8 });
    cluster.found();
    let nodes: Vec<NodeId> = cluster.nodes().collect();
    let cli = cluster.cli();
    let start = |cluster: &mut Cluster, node: NodeId| {
        // Let the system choose the HTTP ports.
        cluster.restart_with(node, &["--listen-http", "127.0.0.1:0"]);
    };
    for node in &nodes {
        start(&mut cluster, *node);
    }
    let all_are_up = |condition: &str| {
        until(condition, LONG, || {
            let nodes = cli.run(&["admin", "nodes", "--json"]);
            let up = nodes.stdout.matches("\"state\":\"up\"").count();
            if up == 3 { Ok(()) } else { Err(format!("{nodes:?}")) }
        });
    };
    all_are_up("everybody is there");
    // Nodes with higher numbers connect to n1, and so do clients: all of them use its old address.
    let moved = NodeId(1);
    cluster.stop(moved);
    let free = cluster.spare_address();
    let path = cluster.home(moved).join("node.toml");
    let text = fs::read_to_string(&path).expect("it was founded");
    let old = text.lines().find(|line| line.starts_with("quic = ")).expect("n1 is the first row");
    fs::write(&path, text.replacen(old, &format!("quic = \"{free}\""), 1)).expect("room");
    start(&mut cluster, moved);
    all_are_up("everybody is there again");
    until("it is heard by the others", LONG, || {
        let nodes = cli.json("admin nodes", 0);
        let hears = |node: usize| nodes["nodes"][node]["hears"].as_array().map_or(0, Vec::len);
        if [0, 1, 2].map(hears) == [2, 2, 2] { Ok(()) } else { Err(nodes.to_string()) }
    });
    cli.json("claim 30980,8190 --as sid", 0);
}

#[test]
fn nodes_that_are_known_by_name_find_each_other_and_are_found() {
    let mut cluster = Cluster::prepare("mistake-names", Size { nodes: 3, shards: 8 });
    cluster.found();
    let files = cluster.nodes().map(|node| cluster.home(node).join("node.toml")).chain([cluster.profile_file()]);
    for file in files.collect::<Vec<_>>() {
        let text = fs::read_to_string(&file).expect("it was founded");
        fs::write(&file, text.replace("quic = \"127.0.0.1:", "quic = \"localhost:")).expect("room");
    }
    cluster.up();
    let cli = cluster.cli();
    let nodes = cli.json("admin nodes", 0);
    assert!(nodes["nodes"][0]["quic"].as_str().is_some_and(|quic| quic.starts_with("localhost:")), "{nodes}");
    cli.json("claim 30980,8190 --as sid", 0);
    cluster.end();
}

#[test]
fn a_node_with_an_empty_disk_hears_from_the_others_what_its_file_has_wrong() {
    let mut cluster = Cluster::start("mistake-empty", Size { nodes: 3, shards: 8 });
    let (cli, three) = (cluster.cli(), NodeId(3));
    cli.json("claim 30980,8190 --as sid", 0);
    cluster.stop(three);
    cluster.wipe(three);
    cluster.configure(three, &["shards = 128"]);
    let refusal = cluster.refused_start(three);
    assert!(refusal.contains("founded with 8"), "{refusal}");
    cluster.configure(three, &["shards = 8"]);
    cluster.restart(three);
    cli.json("admin repair n3 --timeout 60s", 0);
    cluster.wait_ready(&[NodeId(1), NodeId(2), three], LONG);
    assert_eq!(cli.json("claim 30980,8190 --as scrat", 3)["owner"], "sid");
}

#[test]
fn nodes_whose_files_differ_found_nothing_and_say_what_differs() {
    let mut cluster = Cluster::prepare("mistake-founding", Size { nodes: 3, shards: 8 });
    cluster.found();
    let one = NodeId(1);
    let http = cluster.spare_address().to_string();
    // The settings of n1 are in the first row.
    cluster.configure(one, &["shards = 16", &format!("http = \"{http}\"")]);
    for node in cluster.nodes() {
        cluster.restart_with(node, if node == one { &[] } else { &["--listen-http", "127.0.0.1:0"] });
    }
    until("it says what differs", LONG, || match http::get(&http, "/readyz")? {
        (503, body) if body.contains("n2 say 8 shards") && body.contains("here 16 shards") => Ok(()),
        other => Err(format!("{other:?}")),
    });
    cluster.stop(one);
    cluster.configure(one, &["shards = 8"]);
    cluster.restart(one);
    until("the cluster is founded", LONG, || match http::get(&http, "/readyz")? {
        (200, _) => Ok(()),
        other => Err(format!("{other:?}")),
    });
    cluster.cli().json("claim 30980,8190 --as sid", 0);
}

#[test]
fn editing_the_world_file_after_founding_changes_nothing() {
    let mut cluster = Cluster::start("mistake-world", Size { nodes: 3, shards: 8 });
    let claimed = claim_everywhere(&cluster);
    cluster.down();
    let path = cluster.data().join("world.toml");
    let text = fs::read_to_string(&path).expect("it was founded");
    let seed = text.lines().find(|line| line.starts_with("seed = ")).expect("every world has one");
    fs::write(&path, text.replacen(seed, "seed = 12345", 1)).expect("room");
    // n3 has only the file and the other nodes to learn the world from.
    cluster.wipe(NodeId(3));
    for node in 1..=3 {
        cluster.restart(NodeId(node));
    }
    let cli = cluster.cli();
    cluster.wait_ready(&[NodeId(1), NodeId(2)], LONG);
    cli.json("admin repair n3 --timeout 60s", 0);
    cluster.wait_ready(&[NodeId(3)], LONG);
    for at in &claimed {
        assert_eq!(cli.json(&format!("field {at} --from n3 --read eventual"), 0)["field"]["owner"], "sid", "{at}");
    }
}

mod extended {
    use super::*;

    #[test]
    #[ignore = "takes a long time"]
    fn a_retired_nodes_row_is_deleted_from_every_file_and_every_claim_is_still_there() {
        let mut cluster = Cluster::start("mistake-row", Size { nodes: 5, shards: 16 });
        let claimed = claim_everywhere(&cluster);
        cluster.down();
        let others: Vec<NodeId> = (1..=4).map(NodeId).collect();
        for node in &others {
            let path = cluster.home(*node).join("node.toml");
            let text = fs::read_to_string(&path).expect("it was founded");
            let (before, row) = text.split_once("[[nodes]]\nnode = \"n5\"").expect("it lists n5");
            assert!(!row.contains("[[nodes]]"), "n5 is the last");
            fs::write(&path, before).expect("room");
        }
        cluster.run_nodes(&others);
        let cli = cluster.cli();
        for at in &claimed {
            assert_eq!(cli.json(&format!("field {at}"), 0)["field"]["owner"], "sid", "{at}");
        }
    }
}
