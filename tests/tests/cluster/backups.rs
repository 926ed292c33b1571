//! Backups of a running cluster, to a directory and to S3, and the clusters that are restored from them.

use cluster_tests::backup::{await_point, restore};
use cluster_tests::viewer::Viewer;
use cluster_tests::workload::{History, Plan, Workload};
use cluster_tests::{Cluster, LONG, N1, S3Server, SMALL, Signal, SmallDisk, http, must, until_contains};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

const CLAIMS: Plan = Plan { clients: 4, distinct: 600, contested: 40, timeout: LONG };

fn post(cluster: &Cluster, path: &str, token: Option<&Value>, body: &Value) -> http::Reply {
    let bearer = token.map(|token| format!("Bearer {}", token.as_str().expect("a token")));
    let headers: Vec<_> = bearer.iter().map(|bearer| ("Authorization", bearer.as_str())).collect();
    must(http::ask(&cluster.http(N1), &format!("POST {path}"), &headers, Some(&body.to_string())))
}

pub fn register(cluster: &Cluster, name: &str) -> Value {
    post(cluster, "/v1/players", None, &json!({ "name": name })).expect(201)
}

/// The status of a claim with the token of this registration.
pub fn claim(cluster: &Cluster, registered: &Value, x: u32) -> u16 {
    post(cluster, &format!("/v1/fields/{x}/8190/claim"), Some(&registered["token"]), &json!({})).status
}

/// The status of a sign-in with the recovery code of this registration.
pub fn recover(cluster: &Cluster, registered: &Value) -> u16 {
    let body = json!({ "name": registered["player"]["name"], "recovery_code": registered["recovery_code"] });
    post(cluster, "/v1/players", None, &body).status
}

/// What a page compares to notice another world.
pub fn world_of(cluster: &Cluster) -> Value {
    Viewer::welcomed(&cluster.http(N1), "a-page-that-is-open", None).1["cluster"].take()
}

fn claim_many(cluster: &Cluster) -> History {
    Workload::start(cluster.profile(), CLAIMS).finish()
}

#[test]
fn a_world_is_restored_to_a_time_and_only_its_own_players_get_back_in() {
    let mut cluster = Cluster::start("restore", SMALL);
    let (cli, world) = (cluster.cli(), world_of(&cluster));
    let workload = Workload::start(cluster.profile(), CLAIMS);
    let mut archiver = cli.spawn("admin backup create archive --follow --json");
    let (early, history) = (register(&cluster, "early"), workload.finish());
    let time = await_point(&archiver);
    let alice = register(&cluster, "late");
    let claimed = post(&cluster, "/v1/fields/30980/8190/claim", Some(&alice["token"]), &json!({}));
    let session = claimed.header("icefarm-session").unwrap();
    cli.json("claim 30981,8190 --as sid --session session", 0);
    await_point(&archiver);
    let _ = cli.words("admin backup create archive").expect(6).mentions(&["another archiver"]);
    assert!(!must(http::get(&cluster.http(N1), "/metrics")).1.contains("icefarm_backup_age_seconds inf"));
    archiver.signal(Signal::TERM);
    assert!(archiver.wait_ended(LONG).success());
    assert_eq!(cli.words("admin backup verify archive --json").expect(0).last_json()["world"]["fields"], 642);

    let restored = restore(&mut cluster, &cli, &format!("archive --at {time} --keys old"), 1);
    assert_eq!((&restored["point"]["time"], &restored["world"]["fields"]), (&json!(time), &json!(640)));
    history.assert_equal_at(&cluster.operator(), cluster.nodes());
    assert!(must(fs::read_to_string(cluster.data().join("cluster.toml"))).contains("world = \"ice-age\""));
    assert_ne!(world_of(&cluster), world, "a page would keep what it holds");
    assert_eq!((claim(&cluster, &early, 30_980), recover(&cluster, &early)), (200, 201));

    assert_eq!((claim(&cluster, &alice, 30_982), recover(&cluster, &alice)), (401, 403));
    let bob = register(&cluster, "late");
    assert_eq!((claim(&cluster, &alice, 30_982), recover(&cluster, &alice)), (401, 403));
    assert_eq!(claim(&cluster, &bob, 30_982), 200);

    let _ = cli.words("field 30981,8190 --session session").expect(2).mentions(&["another cluster"]);
    let old_session = [("Icefarm-Session", session.as_str())];
    let read = must(http::ask(&cluster.http(N1), "GET /v1/fields/30980/8190?read=session", &old_session, None));
    assert_eq!(read.expect(200)["field"]["owner"], "early");
    assert_ne!(cli.words("admin status --cluster old/client.toml --timeout 2s").status, Some(0));
    let _ = cli.words("admin backup create archive").expect(2).mentions(&["another world"]);
    cluster.end();
}

#[test]
#[ignore = "needs an S3 server"]
fn backups_to_s3_upload_only_changes_and_are_pruned_and_restored_into_more_nodes() {
    let mut cluster = Cluster::start("s3", SMALL);
    let server = S3Server::start(cluster.spare_address());
    let (cli, target) =
        (cluster.cli().with_environment(server.environment()), format!("s3://{}/farm", S3Server::BUCKET));
    let history = claim_many(&cluster);
    for _ in 0..2 {
        let _ = cli.words(&format!("admin backup create {target}")).expect(0);
    }
    let generations = cli.json(&format!("admin backup list {target}"), 0)["generations"].take();
    let [first, second] = [0, 1].map(|nth| generations[nth]["uploaded_bytes"].as_u64().unwrap());
    assert!(second < first / 10, "{generations}");
    assert_eq!(cli.json(&format!("admin backup prune {target} --keep 1ms"), 0)["generations"], 1);
    let _ = cli.words("admin backup create s3://absent/farm").expect(6).mentions(&["bucket does not exist"]);

    restore(&mut cluster, &cli, &format!("{target} --voters 5"), 5);
    history.assert_equal_at(&cluster.operator(), cluster.nodes());
    cli.json("claim 30980,8190 --as scrat", 0);
    drop(server);
    let _ = cli.words(&format!("admin backup create {target}2")).expect(6).mentions(&["Connection refused"]);
    cluster.end();
}

#[test]
#[ignore = "needs root"]
fn a_full_disk_is_named_and_leaves_nothing_that_counts_as_whole() {
    let cluster = Cluster::start("backup-full", SMALL);
    let disk = must(SmallDisk::mount(&cluster.folder().join("small"), 16 << 20));
    let cli = cluster.cli();
    claim_many(&cluster);
    must(disk.fill_but(8 << 10));
    let _ = cli.words("admin backup create small/archive").expect(6).mentions(&["No space left"]);
    let _ = cli.words("admin backup verify small/archive").expect(2).mentions(&["no archive"]);

    let archiver = cli.spawn("admin backup create small/archive --follow --json");
    until_contains("No space left", || archiver.stdout());
    must(disk.clear());
    await_point(&archiver);
    drop(archiver);
    assert_eq!(cli.words("admin backup verify small/archive --json").expect(0).last_json()["world"]["fields"], 640);

    // The log's segments alone are larger than the disk.
    let _ = cli.words("admin restore small/archive --data small/restored").expect(6).mentions(&["space"]);
    assert!(!cluster.folder().join("small/restored").exists());
    drop(disk);
    cluster.end();
}

#[test]
fn an_archive_of_the_first_format_opens_whole_and_damage_is_named() {
    let mut cluster = Cluster::start("first-archive", SMALL);
    let (cli, kept) = (cluster.cli(), Path::new(env!("CARGO_MANIFEST_DIR")).join("archives/1"));
    cluster_tests::unpack(&kept.join("archive.tar.xz"), cluster.folder());
    let facts: Value = must(serde_json::from_slice(&must(fs::read(kept.join("facts.json")))));
    assert_eq!(restore(&mut cluster, &cli, "archive", 3)["world"], facts["world"]);
    for (words, expected) in facts["answers"].as_object().unwrap() {
        let answer = cli.json(words, 0);
        for (pointer, value) in expected.as_object().unwrap() {
            assert_eq!(answer.pointer(pointer), Some(value), "{words}: {answer}");
        }
    }

    let record = cluster.folder().join("archive/records/000000/000/003");
    let mut bytes = must(fs::read(&record));
    bytes[40] ^= 4;
    must(fs::write(&record, bytes));
    let _ = cli.words("admin backup verify archive").expect(6).mentions(&["records/000000/000/003", "checksum"]);
    cluster.end();
}
