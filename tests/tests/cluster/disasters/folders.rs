//! Commands that create or delete a cluster's files: what they inherit, what they refuse, and what they leave alone.

use super::*;
use cluster_tests::{Api, N2, Signal, StandaloneGateway};

const CLOSED: &str = "[http]\noperators_only = true\n[accounts]\nregistration = 'closed'\n";

fn registration(api: &Api) -> u16 {
    api.post("/v1/players", &json!({ "name": "stranger" })).status
}

#[test]
fn fresh_deletes_only_a_cluster_that_is_unused_and_can_be_replaced() {
    let mut cluster = Cluster::start("fresh-keeps", SINGLE);
    let cli = cluster.cli();
    cli.retry("admin backup create data/backup");
    must(fs::write(cluster.home(N1).join("notes.txt"), "mine"));
    let gateway = StandaloneGateway::start(&cluster);
    cluster.down();

    let _ = cli.words("up --data data --fresh --shards 3").expect(6).mentions(&["g1 is still running"]);
    drop(gateway);
    let _ = cli.words("up --data data --fresh --shards 3 --http 127.0.0.1:0").expect(2);
    assert!(cluster.home(N1).join("data").exists(), "it was deleted for a cluster that cannot be founded");

    cluster.up_with(&["--fresh"]);
    cli.retry("admin backup verify data/backup");
    assert!(cluster.home(N1).join("notes.txt").exists() && !cluster.data().join("g1").exists());
}

#[test]
fn an_added_node_gets_the_settings_and_status_names_one_that_differs() {
    let mut cluster = Cluster::prepare("added-settings", SINGLE);
    cluster.found();
    must(fs::write(cluster.home(N1).join("live.toml"), CLOSED));
    cluster.use_game_server("http://127.0.0.1:1");
    cluster.up();
    cluster.add_node();
    cluster.wait_ready(&[N2], LONG);
    assert_eq!(registration(&Api::of(&cluster, N2)), 403);
    assert_eq!(cluster.cli().words("admin status --json").json()["warnings"], json!([]));

    must(fs::remove_file(cluster.home(N2).join("live.toml")));
    cluster.signal(N2, Signal::HUP);
    until_contains("registration is closed on n1, but open on n2", || cluster.cli().words("admin status").stdout);
}

#[test]
fn a_restore_keeps_settings_revocations_and_a_pause_and_reports_dropped_pins() {
    let mut cluster = Cluster::start("restored-settings", SINGLE);
    let cli = cluster.cli();
    let sid = register(&cluster, "sid");
    cli.retry("admin move-home 1 local");
    cli.retry("admin pin 3");
    cli.retry("admin balancing pause");
    cli.retry("admin backup create archive");
    cli.retry("admin player revoke sid");
    cluster.configure(N1, &["leases = false"]);
    must(fs::write(cluster.home(N1).join("live.toml"), CLOSED));

    restore(&mut cluster, &cli, "archive --keys old", 1);
    assert!(must(fs::read_to_string(cluster.home(N1).join("node.toml"))).contains("leases = false"));
    assert_eq!([registration(&Api::of(&cluster, N1)), claim(&cluster, &sid, 30_930)], [403, 401]);
    until_contains(r#""is_balancing_paused":true"#, || cli.words("admin status --json").stdout);

    let site = must(cluster.site(N1));
    let bare = cli.words(&format!("admin restore archive --data bare --node {site}")).expect(0);
    let _ = bare.mentions(&["admin move-home 1 local", "admin pin 3", "registration is open", "repeat any ban"]);
}

#[test]
fn founders_are_spread_over_their_zones_and_a_second_spelling_is_refused() {
    let cluster = Cluster::prepare("zone-names", Size { nodes: 6, shards: 8 });
    let cli = cluster.cli();
    cluster.found_in(&["VA,a", "VA,a", "VA,b", "VA,b", "VA,c", "VA,c"]);
    let config = must(fs::read_to_string(cluster.home(N1).join("node.toml")));
    assert!(config.contains(r#"founders = ["n1", "n3", "n5", "n2", "n4", "n6"]"#), "{config}");

    let add = |place: &str| cli.words(&format!("cluster add-node data --node 127.0.0.1:1,1,{place}"));
    let _ = add("VA,A").expect(2).mentions(&["two zones"]);
    let _ = add("va,a").expect(2).mentions(&["two regions"]);
    let _ = add("VA,$ZONE").expect(0).mentions(&["is invalid", "the first node in"]);
    let _ = cli
        .words("cluster init other --node 127.0.0.1:1,1,VA,a-1 --node 127.0.0.1:2,2,VA,A1")
        .expect(2)
        .mentions(&["case"]);
}

#[test]
fn a_saved_profile_replaces_no_foreign_certificate() {
    let cluster = Cluster::prepare("foreign-certificate", SINGLE);
    cluster.found();
    must(fs::write(cluster.folder().join("ca.crt"), "the database's"));
    let _ = cluster.cli().words("cluster token --save .").expect(2).mentions(&["ca.crt"]);
}

#[test]
fn the_address_of_a_lost_node_can_be_taken_over_twice() {
    let cluster = Cluster::prepare("address-twice", SMALL);
    cluster.found();
    for lost in ["n1", "n4"] {
        cluster.cli().json(&format!("cluster add-node data --node {} --replaces {lost}", must(cluster.site(N1))), 0);
    }
}
