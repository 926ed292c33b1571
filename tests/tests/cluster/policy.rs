//! The cluster has one policy: it is replicated, validated, and reported when it is not met.

use client::ReadOptions;
use cluster_tests::{Cli, Cluster, LONG, N1, N2, N3, Size, THREE, until, until_contains};
use paxos::NodeId;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use wire::Level;

/// Gives `node` a world file of its own, with these lines at the end.
fn own_file(cluster: &Cluster, node: NodeId, lines: &str) {
    let world = fs::read_to_string(cluster.data().join("world.toml")).expect("the files are there");
    fs::write(cluster.home(node).join("own.toml"), format!("{world}\n{lines}\n")).expect("the files are there");
    cluster.configure(node, &[r#"world = "own.toml""#]);
}

/// Waits until `admin policy show` has this value there.
fn wait_policy(cli: &Cli, pointer: &str, wanted: &Value) {
    until(&format!("{pointer} is {wanted}"), LONG, || {
        let shown = cli.json("admin policy show", 0);
        if shown.pointer(pointer) == Some(wanted) { Ok(()) } else { Err(shown.to_string()) }
    });
}

/// Makes `node` the leader of the directory, and waits until it has carried out a job, and so has planned.
fn make_controller(cli: &Cli, node: NodeId) {
    let _ = cli.words(&format!("admin transfer-leader 1 {node}")).expect(0);
    let other = if node == N3 { N1 } else { N3 };
    let _ = cli.words(&format!("admin drain {other} --leaders")).expect(0);
    let _ = cli.words(&format!("admin undrain {other}")).expect(0);
}

fn voters(cluster: &Cluster) -> BTreeSet<usize> {
    cluster.operator().shards().shards.iter().map(|shard| shard.voters.len()).collect()
}

#[test]
fn one_nodes_file_decides_nothing_and_is_reported() {
    let mut cluster = Cluster::prepare("odd-file", Size { nodes: 3, shards: 4 });
    cluster.found();
    own_file(&cluster, N2, "[[policies]]\nreplicas = 1\n[[reads]]\nlevel = 'eventual'");
    fs::write(cluster.home(N2).join("live.toml"), "replace_after_s = 1\n").unwrap();
    cluster.run_nodes(&THREE);
    let cli = cluster.cli();
    make_controller(&cli, N2);
    assert_eq!(voters(&cluster), [3].into());
    assert_eq!(cli.json("field 30980,8190", 0)["receipt"]["level"], "strong");
    let status = cli.json("admin status", 0);
    assert_eq!(status["policy"]["differing_files"], json!({ "world.toml": ["n2"], "live.toml": ["n2"] }), "{status}");
    assert!(cli.words("admin status").stdout.contains("world.toml differ between nodes (n1 and n3 | n2)"));
    wait_policy(&cli, "/policy", &json!({ "replace_after_s": 600, "reads": [], "policies": [] }));
    cluster.wait_metric(N2, r#"icefarm_policy_file_differs{file="world.toml"}"#, |differs| differs == 1);
    cluster.wait_metric(N1, r#"icefarm_policy_file_differs{file="world.toml"}"#, |differs| differs == 0);
    until_contains("the policy in world.toml differs between nodes", || cluster.log(N1));
}

#[test]
fn a_policy_is_validated_against_the_cluster_and_reaches_clients_that_are_connected() {
    let cluster = Cluster::start("apply", Size { nodes: 3, shards: 4 });
    let (cli, operator, file) = (cluster.cli(), cluster.operator(), cluster.folder().join("policy.toml"));
    let apply = |text: &str, flags: &str| {
        fs::write(&file, text).unwrap();
        cli.words(&format!("admin policy apply {}{flags}", file.display()))
    };
    let _ = apply("[[policies]]\nreplicas = 5", "").expect(3).mentions(&["5 replicas", "3 nodes"]);
    let _ =
        apply("[[policies]]\nhome = 'Mars'", " --dry-run").expect(3).mentions(&["Mars, and no node is in that region"]);
    let _ = apply("[[policies]]\nsurvive = 'region'", "").expect(3).mentions(&["loss of a region"]);
    let _ = apply("[[policy]]\nreplicas = 3", "").expect(2).mentions(&["policy.toml:1", "unknown field"]);

    let reads = "replace_after_s = 60\n[[reads]]\nlevel = 'eventual'";
    let planned = apply(reads, " --dry-run --json").expect(0).json();
    assert_eq!(
        planned["changes"][0],
        json!({ "what": "read level of shards 1 to 4", "before": null, "after": "\"eventual\"" })
    );
    assert_eq!(cli.json("admin policy show", 0)["policy"]["reads"], json!([]));
    let _ = apply(reads, "").expect(0);
    assert_eq!(cli.json("admin policy show", 0)["policy"]["replace_after_s"], 60);
    until("the client follows", LONG, || {
        let read = operator.run(operator.client().field("30980,8190".parse().unwrap(), ReadOptions::usual())).unwrap();
        if read.receipt.level == Level::Eventual { Ok(()) } else { Err(format!("{read:?}")) }
    });

    let world = cluster.data().join("world.toml");
    let _ = cli
        .words(&format!("admin rules apply {}", world.display()))
        .expect(0)
        .mentions(&["icefarm admin policy apply"]);
    assert!(THREE.iter().any(|node| cluster.log(*node).contains("policy applied")));
}

#[test]
fn a_policy_in_the_files_that_the_cluster_cannot_meet_is_reported() {
    let mut cluster = Cluster::prepare("unmet", Size { nodes: 3, shards: 2 });
    cluster.found();
    for node in THREE {
        own_file(&cluster, node, "[[policies]]\nreplicas = 5");
    }
    cluster.run_nodes(&THREE);
    let cli = cluster.cli();
    wait_policy(&cli, "/unmet/replicas", &json!([1, 2]));
    assert!(
        cli.words("admin status").stdout.contains("2 shards with another number of voters than the policy asks for")
    );
    let _ = cli.words("admin transfer-leader 1 n1").expect(0);
    cluster.wait_metric(N1, r#"icefarm_shards_policy_unmet{requirement="replicas"}"#, |shards| shards == 2);
}

/// The number of regions that each shard has voters in.
fn spreads(cluster: &Cluster, regions: &[&str]) -> BTreeSet<usize> {
    let spread =
        |voters: &[NodeId]| voters.iter().map(|node| regions[node.0 as usize - 1]).collect::<BTreeSet<_>>().len();
    cluster.operator().shards().shards.iter().map(|shard| spread(&shard.voters)).collect()
}

#[test]
fn six_nodes_in_three_regions_survive_the_loss_of_one_from_their_founding() {
    let regions = ["A", "A", "B", "B", "C", "C"];
    let mut cluster = Cluster::prepare("spread-at-founding", Size { nodes: 6, shards: 8 });
    cluster.found_in(&regions);
    cluster.run_nodes(&cluster.nodes().collect::<Vec<_>>());
    assert_eq!(spreads(&cluster, &regions), [3].into());
    cluster.kill_together(&[N1, N2]);
    until("every shard is served", LONG, || {
        let status = cluster.cli().words("admin status");
        if status.status == Some(0) { Ok(()) } else { Err(status.stdout) }
    });
}

#[test]
fn the_balancer_spreads_shards_that_were_founded_in_one_region() {
    let regions = ["A", "A", "A", "B", "C"];
    let mut cluster = Cluster::prepare("spread-later", Size { nodes: 5, shards: 8 });
    cluster.found_in(&regions);
    cluster.run_nodes(&cluster.nodes().collect::<Vec<_>>());
    until("every shard is in three regions", LONG, || {
        let found = spreads(&cluster, &regions);
        if found == [3].into() { Ok(()) } else { Err(format!("{found:?}")) }
    });
    wait_policy(&cluster.cli(), "/unmet/spread", &json!([]));
}

#[test]
#[ignore = "takes a long time"]
fn an_edit_takes_effect_once_every_node_has_it_and_a_restart_does_not_undo_an_operators_policy() {
    let mut cluster = Cluster::prepare("edited-files", Size { nodes: 3, shards: 4 });
    cluster.found_in(&["A", "B", "C"]);
    cluster.run_nodes(&THREE);
    let cli = cluster.cli();
    wait_policy(&cli, "/source", &json!("files"));
    let limits = json!({ "split_above_fields": 1_000_000, "split_above_per_s": 1_000 });
    for node in THREE {
        wait_policy(&cli, "/policy/policies", &json!([limits]));
        own_file(&cluster, node, "[[policies]]\nhome = 'B'");
        cluster.stop(node);
        cluster.run_nodes(&[node]);
        if node == N1 {
            make_controller(&cli, N1);
            assert_eq!(cli.json("admin why 2", 0)["home"], Value::Null);
        }
    }
    wait_policy(&cli, "/policy/policies", &json!([limits, { "home": "B" }]));
    until("n2 leads everything", LONG, || {
        let status = cli.words("admin status --json").json();
        if status["shards"]["leads"] == json!({ "n2": 4 }) { Ok(()) } else { Err(status.to_string()) }
    });

    let file = cluster.folder().join("policy.toml");
    fs::write(&file, cli.words("admin policy show").expect(0).stdout.replace("\"B\"", "\"C\"")).unwrap();
    cli.json(&format!("admin policy apply {}", file.display()), 0);
    for node in THREE {
        cluster.stop(node);
    }
    cluster.run_nodes(&[N1, N2]);
    wait_policy(&cli, "/unmet/home", &json!([1, 2, 3, 4]));
    cluster.run_nodes(&[N3]);
    wait_policy(&cli, "/unmet/home", &json!([]));
    wait_policy(&cli, "/policy/policies", &json!([limits, { "home": "C" }]));
}

#[test]
fn an_omitted_budget_returns_to_its_default_and_the_manuals_policies_keep_the_limits_for_splits() {
    let cluster = Cluster::start("omitted-keys", cluster_tests::Size { nodes: 1, shards: 1 });
    let cli = cluster.cli();
    let apply = |text: &str| {
        fs::write(cluster.folder().join("policy.toml"), text).unwrap();
        cli.retry("admin policy apply policy.toml --dry-run");
        cli.json("admin policy apply policy.toml", 0)
    };
    apply("read_standbys = 0\nreplace_after_s = 5\n[[policies]]\nsplit_above_fields = 100");

    let caveats = apply("")["caveats"].to_string();
    assert!(caveats.contains("switches automatic splits off") && caveats.contains("stays 5"), "{caveats}");
    assert_eq!(cli.json("admin policy show", 0)["policy"].get("read_standbys"), None);

    let manual = include_str!("../../../docs/regions.md");
    for recipe in manual.split("```toml").skip(1).filter_map(|rest| rest.split("```").next()) {
        let book = placement::ClusterPolicy::parse("regions.md", recipe, 64).unwrap().book.unwrap();
        assert!(book.policies(64).of(placement::ShardId(2)).split.has_any(), "{recipe}");
    }
}
