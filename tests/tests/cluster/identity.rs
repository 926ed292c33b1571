//! A cluster is founded once, and refuses nodes that are not its own.

use cluster_tests::program::icefarm;
use cluster_tests::{Cluster, LONG, N1, N2, N3, Program, Size, THREE, copy, must, until, until_contains};
use paxos::NodeId;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

const FIELD: &str = "30980,8190";

/// A cluster in which Scrat owns a field, and whose nodes no longer write to their `keys` directories.
fn running(name: &str) -> Cluster {
    let mut cluster = Cluster::prepare(name, Size { nodes: 3, shards: 2 });
    cluster.found();
    cluster.run_nodes(&THREE);
    cluster.cli().json(&format!("claim {FIELD} --as scrat"), 0);

    // The world gets its id after the founding, and claims do not wait for it. Each node then replaces its marker for the last time.
    for node in THREE {
        until_contains("\nworld ", || fs::read_to_string(cluster.home(node).join("keys/founded")).unwrap_or_default());
    }
    cluster
}

fn start(home: &Path) -> Program {
    Program::start("icefarm node", Command::new(icefarm()).arg("node").arg("--config").arg(home.join("node.toml")))
}

/// Waits until the cluster has recorded the keys of these nodes, and all of them know it.
fn wait_recorded(cluster: &Cluster, nodes: &[NodeId]) {
    for node in nodes {
        until(&format!("{node} knows every key"), LONG, || {
            let roster = fs::read_to_string(cluster.home(*node).join("data/ROSTER")).unwrap_or_default();
            if nodes.iter().all(|other| roster.contains(&format!("key {other} "))) { Ok(()) } else { Err(roster) }
        });
    }
}

fn owner(cluster: &Cluster) -> String {
    cluster.cli().json(&format!("field {FIELD}"), 0)["field"]["owner"].as_str().unwrap_or_default().to_owned()
}

/// Three more nodes take everything over. Then all are stopped, and the founders get empty disks.
fn outgrown(name: &str) -> (Cluster, [NodeId; 3]) {
    let mut cluster = running(name);
    let others = [cluster.add_node(), cluster.add_node(), cluster.add_node()];
    wait_recorded(&cluster, &[THREE, others].concat());
    for node in THREE {
        let _ = cluster.cli().words(&format!("admin drain {node}")).expect(0);
    }
    for node in cluster.nodes() {
        cluster.stop(node);
    }
    for node in THREE {
        cluster.wipe(node);
    }
    (cluster, others)
}

#[test]
fn emptied_founders_wait_for_the_nodes_that_have_the_data_instead_of_founding_a_second_world() {
    let (mut cluster, others) = outgrown("emptied-founders");
    for node in THREE {
        cluster.restart(node);
    }
    for node in THREE {
        cluster.wait_unready(node, "To begin a new world on purpose");
    }
    assert_ne!(cluster.cli().words(&format!("claim {FIELD} --as sid --timeout 2s")).status, Some(0));
    cluster.run_nodes(&others);
    cluster.wait_ready(&THREE, LONG);
    assert_eq!(owner(&cluster), "scrat");
}

#[test]
fn founders_that_have_lost_their_marks_found_no_second_world_with_one_that_has_kept_it() {
    let mut cluster = running("one-mark");
    for node in THREE {
        cluster.kill(node);
        cluster.wipe(node);
    }
    for node in [N2, N3] {
        fs::remove_file(cluster.home(node).join("keys/founded")).expect("the node has left its mark");
    }
    for node in THREE {
        cluster.restart(node);
    }
    for node in THREE {
        cluster.wait_unready(node, "founded before");
    }
    assert_ne!(cluster.cli().words(&format!("claim {FIELD} --as sid --timeout 2s")).status, Some(0));
}

#[test]
fn founders_whose_files_have_different_rules_found_nothing() {
    let mut cluster = Cluster::prepare("other-rules", Size { nodes: 3, shards: 2 });
    cluster.found();
    let world = fs::read_to_string(cluster.data().join("world.toml")).unwrap();
    fs::write(cluster.data().join("rich.toml"), world.replacen("\nstarting_acorns = ", "\nstarting_acorns = 9", 1))
        .unwrap();
    cluster.configure(N2, &[r#"world = "../rich.toml""#]);
    for node in THREE {
        cluster.restart(node);
    }
    cluster.wait_unready(N1, "the world file of n2 has other rules");
    cluster.stop(N2);
    cluster.configure(N2, &[r#"world = "../world.toml""#]);
    cluster.run_nodes(&[N2]);
    cluster.wait_ready(&THREE, LONG);
}

#[test]
fn a_second_node_with_the_same_number_is_refused_whether_the_first_runs_or_not() {
    let mut cluster = running("twins");
    let older = cluster.folder().join("older");
    fs::create_dir(&older).unwrap();
    for name in ["ca", "cluster.toml", "world.toml", "client.toml"] {
        copy(&cluster.data().join(name), &older);
    }
    fs::create_dir(older.join("n1")).unwrap();
    for name in ["keys", "node.toml"] {
        copy(&cluster.home(N1).join(name), &older.join("n1"));
    }
    fs::write(older.join("ca/last-node"), "3").unwrap();
    let n4 = cluster.add_node();
    wait_recorded(&cluster, &[N1, N2, N3, n4]);
    let _ = cluster.cli().words("admin drain n3").expect(0);
    let spare = cluster.spare_address();
    let site = format!("{spare},{}", spare.port());
    let _ = cluster.cli().run(&["cluster", "add-node", &older.display().to_string(), "--node", &site]).expect(0);

    let mut twin = start(&older.join("n4"));
    assert_eq!(twin.wait_ended(LONG).code(), Some(6));
    assert!(twin.stderr().contains("this number is taken"), "{}", twin.stderr());
    cluster.wait_ready(&[n4], Duration::ZERO);

    cluster.stop(n4);
    let twin = start(&older.join("n4"));
    twin.wait_stderr("the number n4 is taken");
    cluster.run_nodes(&[n4]);
    // Now every claim needs the vote of n4.
    cluster.stop(N2);
    cluster.cli().json("claim 30981,8190 --as scrat", 0);
}

#[test]
fn a_new_node_joins_at_its_first_start() {
    let mut cluster = running("first-start");
    let n4 = cluster.add_node();
    wait_recorded(&cluster, &[N1, N2, N3, n4]);
    let _ = cluster.cli().words("admin drain n1").expect(0);
    let version = fs::read_to_string(cluster.home(n4).join("data/VERSION")).unwrap();
    assert!(version.contains("\nboots 1\n"), "{version}");
}

#[test]
fn a_lost_node_is_replaced_by_a_new_one_at_the_same_address() {
    let cluster = running("same-address");
    wait_recorded(&cluster, &THREE);
    cluster.kill(N3);
    cluster.wipe(N3);
    let (cli, dir, site) = (cluster.cli(), cluster.data().display().to_string(), must(cluster.site(N3)));
    let _ = cli.run(&["cluster", "add-node", &dir, "--node", &site]).expect(2).mentions(&["--replaces n3"]);
    let added = cli.run(&["cluster", "add-node", &dir, "--node", &site, "--replaces", "n3"]).expect(0);
    assert!(added.stdout.contains("icefarm admin remove-node n3"), "{}", added.stdout);
    let _n4 = start(&cluster.home(NodeId(4)));
    let status = until_contains("3 of 4 up", || cli.words("admin status").stdout);
    assert!(status.contains("n3 is down"), "{status}");

    cli.retry("admin remove-node n3");
    until_contains("3 of 3 up", || cli.words("admin status").stdout);
    cluster.stop(N1);
    assert_eq!(owner(&cluster), "scrat");
}

mod extended {
    use super::*;

    #[test]
    #[ignore = "takes a long time"]
    fn a_second_world_that_is_begun_on_purpose_and_the_first_refuse_each_other() {
        let (mut cluster, others) = outgrown("two-worlds");
        for node in THREE {
            fs::remove_file(cluster.home(node).join("keys/founded")).expect("the node has left its mark");
        }
        cluster.run_nodes(&THREE);
        cluster.cli().json(&format!("claim {FIELD} --as sid"), 0);
        cluster.run_nodes(&others);
        for node in [N1, others[0]] {
            until_contains("belong to different worlds", || cluster.log(node));
        }
        cluster.wait_ready(&[THREE, others].concat(), LONG);
        for node in THREE {
            cluster.stop(node);
        }
        assert_eq!(owner(&cluster), "scrat");
    }

    #[test]
    #[ignore = "takes a long time"]
    fn a_node_that_joined_after_the_copy_from_which_the_cluster_was_restored_is_refused() {
        let mut cluster = running("stray");
        wait_recorded(&cluster, &THREE);
        let kept = |cluster: &Cluster, node: NodeId| cluster.folder().join(format!("kept-{node}"));
        for node in THREE {
            cluster.stop(node);
        }
        for node in THREE {
            copy(&cluster.home(node).join("data"), &kept(&cluster, node));
        }
        cluster.run_nodes(&THREE);
        let n4 = cluster.add_node();
        wait_recorded(&cluster, &[N1, N2, N3, n4]);
        let _ = cluster.cli().words("admin remove-node n3").expect(0);
        cluster.cli().json("claim 30981,8190 --as scrat", 0);
        until("n3 has ended", LONG, || cluster.running(N3).map_or(Ok(()), |pid| Err(pid.to_string())));
        for node in [N1, N2, n4] {
            cluster.stop(node);
        }
        for node in THREE {
            cluster.wipe(node);
            copy(&kept(&cluster, node), &cluster.home(node).join("data"));
        }
        // The stray is there first.
        cluster.restart(n4);
        cluster.run_nodes(&THREE);
        cluster.wait_unready(n4, "joined after the copy");
        cluster.wait_metric(N1, r#"icefarm_peers_refused_total{reason="stray"}"#, |count| count > 0);
        cluster.cli().json("claim 30981,8190 --as sid", 0);
        cluster.wait_ready(&THREE, Duration::ZERO);
    }
}
