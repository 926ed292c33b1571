//! What a restore carries over from after its point, and the folders that it accepts.

use super::*;
use cluster_tests::Api;

fn back_up(cluster: &Cluster) -> String {
    let done = cluster.cli().words("admin backup create archive --json").expect(0).last_json();
    done["point"]["time"].as_str().expect("a time").to_owned()
}

fn renew(cluster: &Cluster, issued: &Value) -> Value {
    Api::holding(cluster, N1, issued).post("/v1/players", &json!({ "name": issued["player"]["name"] })).expect(201)
}

#[test]
fn leaked_keys_stay_void_even_at_a_point_before_their_rotation() {
    let mut cluster = Cluster::prepare("restore-leaked", SINGLE);
    cluster.found();
    copy(cluster.data(), &cluster.folder().join("stale"));
    cluster.up();
    let (cli, leaked, archiver) = (cluster.cli(), register(&cluster, "sid"), archiver(&cluster));
    let time = await_point(&archiver);
    cli.retry("admin rotate token-key --leaked");
    let current = renew(&cluster, &leaked);
    await_point(&archiver);
    drop(archiver);
    cli.retry("admin rotate token-key --finish");

    let _ = cli
        .words(&format!("admin restore archive --data new --keys stale --at {time}"))
        .expect(2)
        .mentions(&["rotation 1"]);
    restore(&mut cluster, &cli, &format!("archive --keys old --at {time}"), 1);
    assert_eq!((claim(&cluster, &leaked, 30_930), recover(&cluster, &leaked)), (401, 403));
    assert_eq!((claim(&cluster, &current, 30_930), recover(&cluster, &current)), (200, 201));
}

#[test]
fn an_overlap_continues_after_a_restore_until_it_is_finished() {
    let mut cluster = Cluster::start("restore-overlap", SINGLE);
    let (cli, old) = (cluster.cli(), register(&cluster, "sid"));
    let by_operator = cli.json("cluster token sid", 0);
    cli.retry("admin rotate token-key");
    let new = renew(&cluster, &old);
    back_up(&cluster);
    // Only a node's folder has survived.
    must(fs::remove_dir_all(cluster.data().join("ca")));

    restore(&mut cluster, &cli, "archive --keys old/n1", 1);
    assert_eq!((claim(&cluster, &old, 30_930), claim(&cluster, &new, 30_931)), (200, 200));
    cli.retry("admin rotate token-key --finish");
    assert_eq!(
        (claim(&cluster, &old, 30_932), claim(&cluster, &new, 30_932), recover(&cluster, &old)),
        (401, 200, 201)
    );

    // A node on another machine never needed this rotation's folder.
    for folder in ["old", "archive", "data/n1/keys/token-key-1"] {
        must(fs::remove_dir_all(cluster.folder().join(folder)));
    }
    back_up(&cluster);
    restore(&mut cluster, &cli, "archive --keys old/n1", 1);
    assert_eq!((claim(&cluster, &by_operator, 30_933), claim(&cluster, &new, 30_934)), (401, 200));
}

#[test]
fn later_deletions_are_listed_and_can_be_left_out() {
    let mut cluster = Cluster::start("restore-deleted", SINGLE);
    let (cli, [sid, manny, diego]) = (cluster.cli(), ["sid", "manny", "diego"].map(|name| register(&cluster, name)));
    claim_nth(&cluster, "sid", 0);
    let archiver = archiver(&cluster);
    let time = await_point(&archiver);
    for words in ["delete sid", "ban manny --reason cheats", "revoke diego", "delete diego"] {
        cli.retry(&format!("admin player {words}"));
    }
    // The changes are both in the log and in a later base.
    await_point(&archiver);
    drop(archiver);
    back_up(&cluster);

    let preview = |options| cli.words(&format!("admin restore archive --data preview --nodes 1 --at {time} {options}"));
    let _ = preview("--skip-player syd").expect(2).mentions(&["no such player"]);
    let _ =
        preview("--skip-player diego").expect(0).mentions(&["deleted: sid\n", "banned: manny", "deletion of diego"]);

    restore(&mut cluster, &cli, &format!("archive --keys old --at {time} --skip-deletions"), 1);
    assert_eq!([&sid, &manny, &diego].map(|player| claim(&cluster, player, 30_931)), [200, 403, 401]);
    assert_eq!(cli.json("admin player show sid", 0)["player"]["fields"], 2);
}

#[test]
fn files_of_other_programs_are_ignored_and_kept() {
    let mut cluster = Cluster::prepare("foreign-files", SINGLE);
    let (cli, folder) = (cluster.cli(), cluster.folder().to_owned());
    let foreign =
        ["data/lost+found", "data/.snapshot", "new/lost+found", "archive/lost+found", "archive/records/.stfolder"];
    for name in foreign {
        must(fs::create_dir_all(folder.join(name)));
    }

    cluster.up();
    cluster.down();
    cluster.up_with(&["--fresh"]);
    back_up(&cluster);
    cli.json("admin backup prune archive --keep 1ms", 0);
    let _ = cli.words("admin restore archive --data new --at 1").expect(2);
    let _ = cli.words("admin restore archive --data new --nodes 1").expect(0);
    assert!(foreign.iter().all(|name| folder.join(name).exists()));
}
