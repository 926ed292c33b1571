//! Every admin command on a cluster of one node.

use cluster_tests::{Api, Cluster, Size};
use paxos::NodeId;
use std::fs;

#[test]
#[ignore = "takes a long time"]
fn every_verb_of_an_operator_ends_on_a_cluster_of_one_node_with_its_result_or_the_reason_against_it() {
    let mut cluster = Cluster::start("one-node", Size { nodes: 1, shards: 2 });
    let (cli, node) = (cluster.cli(), NodeId(1));
    let world = fs::read_to_string(cluster.data().join("world.toml")).unwrap();
    let next =
        world.replacen("\nstarting_acorns = ", "\nstarting_acorns = 9", 1).replacen("\nversion = ", "\nversion = 1", 1);
    fs::write(cluster.folder().join("next.toml"), format!("{next}\n[[reads]]\nlevel = 'session'\n")).unwrap();
    let next = cluster.folder().join("next.toml").display().to_string();
    cli.json("claim 30980,8190 --as scrat", 0);
    let verbs = [
        ("status", 0),
        ("nodes", 0),
        ("gateways", 0),
        ("shards", 0),
        ("shard 1", 0),
        ("top --rounds 1", 0),
        ("hot", 0),
        ("settings set http.commands_per_s=20", 0),
        ("ok-to-stop n1", 3),
        ("rolling-restart --run true", 3),
        ("balancing pause", 0),
        ("balancing resume", 0),
        ("pin 1", 0),
        ("unpin 1", 0),
        ("jobs", 0),
        ("why 1", 0),
        ("simulate --lose n1", 0),
        (&format!("simulate --add 2 --policy {next}"), 0),
        ("regions", 0),
        ("consistency", 0),
        (&format!("rules apply {next}"), 0),
        (&format!("policy apply {next}"), 0),
        ("policy show", 0),
        ("upgrade status", 0),
        ("upgrade hold", 0),
        ("upgrade finalize", 0),
        ("grant scrat 5 --key a", 0),
        ("charge scrat 5 --key b", 0),
        ("spoil 30980,8190 --key c", 3),
        ("take 30980,8190 --key d", 0),
        ("player ban scrat", 0),
        ("token revoke 5d41402abc4b2a76", 0),
        ("audit", 0),
        ("announce-rollback", 0),
        ("retire history", 0),
        ("rotate token-key", 0),
        ("rotate token-key --finish", 0),
        ("rotate authority", 0),
        ("rotate authority --finish", 0),
        ("rebalance --dry-run", 0),
        ("rebalance", 0),
        ("split 2", 0),
        ("merge 2 114689", 0),
        ("verify --cluster", 0),
        ("repair n1", 0),
        ("move-home 1 local", 0),
        ("transfer-leader 1 n1", 0),
        ("undrain n1", 0),
        ("drain n1", 3),
        ("drain n1 --leaders", 3),
        ("remove-node n1", 3),
        ("pause 99", 3),
        ("resume 99", 3),
        ("replica add 1 n1", 0),
        ("backup create archive", 0),
        ("restore archive --data restored", 0),
        ("recover --lost n1 --dry-run", 2),
    ];
    for (verb, status) in verbs {
        let _ = cli.words(&format!("admin {verb}")).expect(status);
    }
    let help = cli.words("admin --help").expect(0).stdout;
    let listed =
        help.lines().skip_while(|line| !line.starts_with("Commands")).skip(1).take_while(|line| !line.is_empty());
    for verb in listed.filter(|line| !line.starts_with("   ")).filter_map(|line| line.split_whitespace().next()) {
        let is_tried = verbs.iter().any(|(tried, _)| tried.split(' ').next() == Some(verb));
        assert!(is_tried || ["help", "adopt"].contains(&verb), "`admin {verb}` is not tried on one node");
    }
    let log = cluster.log(node);
    for line in ["rules applied", "job begun", "job done", "node undrained", "upgrade order"] {
        assert!(log.contains(line), "{line} is not logged: {log}");
    }

    cluster.down();
    cluster.wipe(node);
    cluster.restart(node);
    cluster.wait_unready(node, "To begin a new world on purpose");
}

#[test]
fn every_shard_of_one_node_reaches_the_newest_level_without_a_command() {
    let cluster = Cluster::start("one-node-levels", Size { nodes: 1, shards: 16 });
    // A new name is bound in a shard that has seen no command, and a binding needs level 3.
    for name in ["eddie", "crash", "ellie", "manny", "diego", "sid", "scrat", "buck"] {
        Api::enter(&cluster, NodeId(1), name);
    }
    cluster.end();
}
