//! Recoveries that meet a rollback, a revocation, or the loss of a region.

use super::*;
use cluster_tests::{N2, THREE};
use paxos::NodeId;

const N4: NodeId = NodeId(4);

/// Leaves a stopped cluster, a cold copy of it, and a backup with six claims that the copy lacks.
fn copied_and_archived(name: &str) -> Cluster {
    let mut cluster = Cluster::start(name, Size { nodes: 3, shards: 1 });
    cluster.cli().retry("admin backup create archive");
    cluster.down();
    copy(cluster.data(), &cluster.folder().join("copy"));

    cluster.up();
    (0..6).for_each(|nth| claim_nth(&cluster, "sid", nth));
    cluster.cli().retry("admin backup create archive");
    cluster.down();

    must(fs::remove_dir_all(cluster.data()));
    copy(&cluster.folder().join("copy"), cluster.data());
    cluster
}

fn owner_of_nth(cluster: &Cluster, nth: u32) -> Value {
    cluster.cli().json(&format!("field {},8190", 30_930 + nth), 0)["field"]["owner"].take()
}

#[test]
fn an_archive_from_before_a_rollback_is_refused_although_nothing_was_written_since() {
    let mut cluster = copied_and_archived("abandoned-archive");
    let cli = cluster.cli();
    cluster.run_nodes(&THREE);
    cluster.kill_together(&[N2, N3]);

    cli.retry("admin recover --lost n2 n3 --dry-run");
    let _ = cli.words("admin recover --lost n2 n3 --archive archive --yes").expect(2).mentions(&["abandoned"]);
    let _ = cli.words("admin recover --lost n2 n3 --yes").expect(0).mentions(&["add --archive"]);
    assert_eq!(owner_of_nth(&cluster, 0), Value::Null);
}

#[test]
fn an_archive_continues_the_history_of_a_node_that_was_put_back_alone() {
    let mut cluster = copied_and_archived("lone-copy");
    cluster.restart(N1);
    cluster.cli().retry("admin recover --lost n2 n3 --archive archive --yes");
    assert_eq!(owner_of_nth(&cluster, 5), "sid");
}

#[test]
fn a_revocation_a_ban_and_a_rotation_that_only_the_survivors_copies_have_stay_in_force() {
    let mut cluster = Cluster::prepare("recovered-access", Size { nodes: 2, shards: 2 });
    let cli = cluster.cli();
    cluster.found();
    cluster.up();
    cli.retry("admin replica add 1 n2");
    cli.retry("admin replica promote 1 n2");
    cli.retry("admin transfer-leader 1 n2");
    cli.retry("admin replica remove 1 n1");
    let sid = register(&cluster, "sid");
    register(&cluster, "manny");
    cli.retry("admin backup create archive");

    cli.retry("admin player revoke sid");
    cli.retry("admin player ban manny --reason cheats");
    cli.retry("admin rotate authority");
    cluster.wait_metric(N1, "icefarm_access_records", |records| records >= 2);
    cluster.kill(N2);
    cli.retry("admin recover --lost n2 --archive archive --yes");

    cli.retry("admin player ban sid --reason check");
    cli.retry("admin player unban sid");
    cli.retry("admin player revoke manny");
    assert_eq!([claim(&cluster, &sid, 30_930), recover(&cluster, &sid)], [401, 403]);
    assert_ne!(cli.words("claim 30931,8190 --as manny").status, Some(0));
    await_warnings(&cluster, &["rotation_unfinished"]);
    cli.retry("admin rotate authority --finish");
}

#[test]
fn a_region_that_is_down_still_shows_its_remote_copies_and_is_recovered_by_name() {
    let mut cluster = Cluster::prepare("region-down", Size { nodes: 5, shards: 2 });
    let cli = cluster.cli();
    cluster.found_in(&["VA,a", "VA,b", "VA,c", "IR,a", "TO,a"]);
    cluster.up();
    must(fs::write(cluster.folder().join("zones.toml"), "[[policies]]\nsurvive = 'zone'\nhomes = { VA = 1 }"));
    cli.retry("admin policy apply zones.toml");
    let await_copy = |leaders: u64| {
        until("one remote copy is counted", LONG, || {
            let answer = cli.words("admin regions --json").last_json();
            let regions = || answer["regions"].as_array().into_iter().flatten();
            let sum = |key| regions().filter_map(|region| region.pointer(key)?.as_u64()).sum::<u64>();
            if [sum("/leads"), sum("/standbys/remote_copies")] == [leaders, 1] {
                Ok(())
            } else {
                Err(answer.to_string())
            }
        });
    };
    await_copy(2);
    until_contains(r#""spread":[]"#, || cli.words("admin policy show --json").stdout);
    cli.retry("admin simulate --add 6 --region IR");
    // On a busy machine, the other region may have seemed nearer, and have a copy too.
    let standby = until("the removal of the last copy is refused", LONG, || {
        let standby = *cluster.operator().shards().shards[1].standbys.last().ok_or("it is gone")?;
        let answer = cli.words(&format!("admin replica remove 2 {standby}"));
        if answer.stderr.contains("last copy") { Ok(standby) } else { Err(answer.stdout) }
    });
    until_contains(r#""spread":[]"#, || cli.words("admin policy show --json").stdout);

    cluster.kill_together(&THREE);
    await_copy(1);
    assert_eq!(cli.json("admin status", 4)["lag_known"], false);
    cluster.stop(standby);
    cluster.restart(standby);
    let metrics = || http::get(&cluster.http(standby), "/metrics").unwrap_or_default().1;
    until_contains("icefarm_standby_lag_seconds inf", metrics);

    cli.retry("admin recover --lost VA --yes");
    cluster.wait_ready(&[N4], LONG);
    cli.retry("admin status");
}
