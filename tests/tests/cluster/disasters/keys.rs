//! Rotations that meet lost nodes, old folders and long-running clients.

use super::*;
use client::Profile;
use cluster_tests::Api;

#[test]
fn a_machine_that_is_lost_during_both_rotations_is_replaced() {
    let mut cluster = Cluster::start("rotation-lost", SMALL);
    let (cli, sid) = (cluster.cli(), register(&cluster, "sid"));
    let old = Profile { ca: cluster.folder().join("old-ca.crt"), ..cluster.profile() };
    must(fs::copy(cluster.profile().ca, &old.ca));
    cli.retry("admin rotate token-key");
    cli.retry("admin rotate authority");
    cluster.kill(N3);

    let added = cluster.add_node();
    cluster.wait_ready(&[added], LONG);
    let nodes = cluster.profile().nodes.into_iter().filter(|node| node.id == added).collect();
    must(Profile { nodes, ..old }.save(&cluster.folder().join("old.toml")));
    cli.retry("field 30930,8190 --cluster old.toml");
    assert_eq!(Api::holding(&cluster, added, &sid).command((30_930, 8_190), "claim", &json!({})).status, 200);

    let _ = cli.words("admin rotate token-key --finish --timeout 3s").expect(4);
    cli.retry("admin rotate token-key --finish --lost n3");
    cli.retry("admin remove-node n3");
    cli.retry("admin rotate authority --finish");
    await_warnings(&cluster, &[]);
    assert_eq!((claim(&cluster, &sid, 30_931), recover(&cluster, &sid)), (401, 201));
}

#[test]
fn a_node_with_keys_from_before_a_rotation_is_not_ready_and_says_why() {
    let mut cluster = Cluster::start("stale-keys", SMALL);
    let (cli, address) = (cluster.cli(), cluster.http(N3));
    let readiness = || http::get(&address, "/readyz").unwrap_or_default().1;
    let rotate_and_forget = |cluster: &Cluster, key: &str| {
        cli.retry(&format!("admin rotate {key}"));
        cli.retry(&format!("admin rotate {key} --finish"));
        cluster.stop(N3);
        must(fs::remove_dir_all(cluster.home(N3).join(format!("keys/{key}-1"))));
    };

    rotate_and_forget(&cluster, "token-key");
    cluster.restart(N3);
    until_contains("before a rotation of the token-key", readiness);
    await_warnings(&cluster, &["stale_keys"]);
    cli.retry("admin rotate token-key --finish");
    cluster.wait_ready(&[N3], LONG);
    let sid = Api::enter(&cluster, N1, "sid").at(&cluster, N3);
    until_contains("claimed", || sid.command((30_930, 8_190), "claim", &json!({})).body);

    rotate_and_forget(&cluster, "authority");
    cluster.wipe(N3);
    cluster.restart(N3);
    until_contains("before a rotation of the authority", readiness);
}

#[test]
fn long_running_commands_follow_both_rotations() {
    let cluster = Cluster::start("rotation-followers", SINGLE);
    let (cli, archiver, _history) = (cluster.cli(), archiver(&cluster), service(&cluster, ""));
    let followers = ["events --follow", "watch 30930,8190"].map(|words| cli.spawn(words));
    for (nth, key) in (0..).zip(["authority", "token-key"]) {
        cli.retry(&format!("admin rotate {key}"));
        cli.retry(&format!("admin rotate {key} --finish"));

        claim_nth(&cluster, key, nth);
        await_point(&archiver);
        assert_eq!(archived_fields(&cluster, ""), nth + 1);
        for follower in &followers {
            until("the claim is shown", LONG, || {
                follower.stdout().contains(key).then_some(()).ok_or_else(|| follower.stderr())
            });
        }
    }
}

#[test]
fn data_from_before_a_rotation_revives_no_key_and_blocks_no_later_rotation() {
    let mut cluster = Cluster::start("keyring-rollback", SINGLE);
    let (cli, data, cold) = (cluster.cli(), cluster.home(N1).join("data"), cluster.folder().join("cold"));
    let rotate = || ["--leaked", "--finish"].map(|option| cli.retry(&format!("admin rotate token-key {option}")));
    rotate();
    let leaked = register(&cluster, "sid");
    cluster.down();
    copy(&data, &cold);
    cluster.up();
    rotate();

    cluster.down();
    must(fs::remove_dir_all(&data).and_then(|()| fs::rename(cold, &data)));
    cluster.up();
    let current = register(&cluster, "manny");
    assert_eq!((claim(&cluster, &leaked, 30_930), claim(&cluster, &current, 30_931)), (401, 200));
    rotate();
    assert_eq!(claim(&cluster, &current, 30_932), 401);
}
