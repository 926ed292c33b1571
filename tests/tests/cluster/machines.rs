//! Several nodes on a machine, from `cluster init` to the machine's loss.

use cluster_tests::{Cli, Cluster, LONG, N1, N2, Size, must, until};
use paxos::NodeId;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;

/// Creates the files of machines with two nodes each.
pub fn found(name: &str, machines: u32) -> Cluster {
    let cluster = Cluster::prepare(name, Size { nodes: 2 * machines, shards: 8 });
    let sites: Vec<String> =
        cluster.nodes().step_by(2).map(|node| format!("{},VA,a", must(cluster.site(node)))).collect();
    must(cluster.init(&sites, &["--nodes-per-machine", "2"]));
    cluster
}

fn succeed(cli: &Cli, words: &str) -> Value {
    until(words, LONG, || match cli.words(&format!("{words} --json")) {
        answer if answer.status == Some(0) => Ok(answer.last_json()),
        answer => Err(format!("{answer:?}")),
    })
}

/// The numbers of the machines that have the voters of each shard.
fn machines_of_voters(cli: &Cli) -> Vec<BTreeSet<u32>> {
    let machines = |shard: &Value| {
        let voters: Vec<String> = must(serde_json::from_value(shard["voters"].clone()));
        voters.iter().map(|voter| must(voter.parse::<NodeId>()).0.div_ceil(2)).collect()
    };
    succeed(cli, "admin shards")["shards"].as_array().expect("a list").iter().map(machines).collect()
}

#[test]
fn a_machine_is_drained_and_lost_as_a_whole() {
    let mut cluster = found("machines", 4);
    cluster.up();
    let cli = cluster.cli();
    assert!(machines_of_voters(&cli).iter().all(|machines| machines.len() == 3));
    until("the directory lists all nodes", LONG, || {
        let lost = succeed(&cli, "admin simulate --lose m2")["lost"].take();
        if lost == json!(["n3", "n4"]) { Ok(()) } else { Err(lost.to_string()) }
    });

    let _ = cli.words("admin drain m9").expect(2).mentions(&["no such machine"]);
    let _ = cli.words("admin drain VA").expect(3).mentions(&["0 machines would be left"]);
    succeed(&cli, "admin drain M2");
    until("each other machine has one voter of each shard", LONG, || {
        let now = machines_of_voters(&cli);
        if now == vec![BTreeSet::from([1, 3, 4]); 8] { Ok(()) } else { Err(format!("{now:?}")) }
    });

    let _ = cli.words("admin drain m3").expect(3).mentions(&["2 machines would be left"]);

    cluster.kill_together(&[N1, N2]);
    assert_eq!(succeed(&cli, "admin undrain m2")["node"], "n4");
    until("a node that is down keeps its machine", LONG, || {
        let n2 = succeed(&cli, "admin nodes")["nodes"][1].take();
        if n2["state"] == "down" && n2["machine"] == "m1" { Ok(()) } else { Err(n2.to_string()) }
    });
    cluster.end();
}

#[test]
fn a_new_node_takes_the_place_of_its_machine_and_a_share_of_it() {
    let cluster = found("machines-added", 3);
    let add =
        format!("cluster add-node {} --node {} --machine m1", cluster.data().display(), must(cluster.site(NodeId(7))));
    let _ = cluster.cli().words(&format!("{add} --zone b")).expect(2).mentions(&["m1 is in VA/a"]);
    let _ = cluster.cli().words(&add).expect(0).mentions(&["n1 and n2"]);

    let file = |node| must(fs::read_to_string(cluster.home(NodeId(node)).join("node.toml")));
    for (node, share) in [(1, 3), (3, 2), (7, 3)] {
        assert!(
            file(node)
                .lines()
                .filter(|line| line.starts_with("nodes_per"))
                .eq([format!("nodes_per_machine = {share}")])
        );
    }
    assert!(file(7).contains("node = \"n7\"\nregion = \"VA\"\nzone = \"a\"\nmachine = \"m1\""), "{}", file(7));
}

#[test]
fn one_command_adds_a_whole_machine_or_nothing_and_one_removes_it() {
    let mut cluster = found("machines-whole", 3);
    let cli = cluster.cli();
    let data = cluster.data().to_owned();
    let add = |site: &str| format!("cluster add-node {} --node {site},VA,a --nodes-per-machine 2", data.display());
    let seventh = add(&must(cluster.site(NodeId(7))));

    // Only the second node's HTTP address is taken.
    let quic = must(cluster.ports().of(NodeId(7)));
    let before_n1 = must(cluster.ports().of(N1)).port() - 1;
    let _ = cli.words(&add(&format!("{quic},{before_n1}"))).expect(2).mentions(&["is the address of n1"]);
    let _ = cli.words(&add(&format!("{quic},65535"))).expect(2).mentions(&["beyond 65535"]);
    let _ = cli.words(&format!("{seventh} --machine M2")).expect(2).mentions(&["m2 exists already"]);
    assert!(!cluster.home(NodeId(7)).exists());

    cluster.up();
    let added = cli.json(&seventh, 0);
    assert!(added["node"] == "n7" && added["nodes"] == json!(["n7", "n8"]), "{added}");
    for node in [N1, NodeId(7), NodeId(8)] {
        let file = must(fs::read_to_string(cluster.home(node).join("node.toml")));
        assert!(file.contains("nodes_per_machine = 2"), "{file}");
    }

    cluster.set_nodes(8);
    cluster.restart(NodeId(8));
    cluster.restart(NodeId(7));
    until("both nodes have joined as the next machine", LONG, || {
        let lost = succeed(&cli, "admin simulate --lose m4")["lost"].take();
        if lost == json!(["n7", "n8"]) { Ok(()) } else { Err(lost.to_string()) }
    });

    succeed(&cli, "admin remove-node m4");
    let _ = cli.words("admin ok-to-stop m4").expect(2).mentions(&["no such machine"]);
    assert!(machines_of_voters(&cli).iter().all(|machines| *machines == BTreeSet::from([1, 2, 3])));
    cluster.end();
}
