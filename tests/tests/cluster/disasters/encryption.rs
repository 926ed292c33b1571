//! Encrypted archives whose key is missing, is wrong, changes or is lost, and whose files are damaged.

use super::*;
use cluster_tests::program::run_to_end;
use cluster_tests::{Answer, Cli, S3Server, Signal};
use std::path::PathBuf;
use std::process::Command;

/// LZ4 finds nothing to shorten in it, so an archive in clear has it as it is.
const NAME: &str = "qzjxkvbwpfgy";

/// A cluster in which [`NAME`] owns a field, and the names of the keys in `old.key` and `new.key`.
fn start(name: &str, size: Size) -> (Cluster, [String; 2]) {
    let cluster = Cluster::start(name, size);
    claim_nth(&cluster, NAME, 0);
    let keygen = |file| {
        cluster.cli().json(&format!("admin backup keygen {file}"), 0)["keys"][0].as_str().expect("a name").to_owned()
    };
    let names = ["old.key", "new.key"].map(keygen);
    (cluster, names)
}

fn backup(cli: &Cli, verb: &str, keys: &[&str]) -> Answer {
    let keys: Vec<String> = keys.iter().map(|key| format!("--key-file {key}.key")).collect();
    cli.words(&format!("admin backup {verb} {} --json", keys.join(" ")))
}

/// Each file of the archive with its content, in the order of their paths.
fn files(cluster: &Cluster) -> Vec<(PathBuf, Vec<u8>)> {
    let found = run_to_end("find", Command::new("find").arg(cluster.folder().join("archive")).args(["-type", "f"]));
    let mut files: Vec<_> = found.lines().map(|path| (PathBuf::from(path), must(fs::read(path)))).collect();
    files.sort();
    files
}

fn has_name(bytes: &[u8]) -> bool {
    bytes.windows(NAME.len()).any(|window| window == NAME.as_bytes())
}

#[test]
fn a_missing_or_wrong_key_is_named_by_every_verb_before_anything_changes() {
    let (cluster, [old, _]) = start("wrong-key", SINGLE);
    let cli = cluster.cli();
    for _ in 0..2 {
        let _ = backup(&cli, "create archive", &["old"]).expect(0);
    }
    let before = files(&cluster);

    for key in ["", "--key-file new.key"] {
        for verb in [
            "backup create archive",
            "backup create archive --follow",
            "backup list archive",
            "backup verify archive",
            "backup prune archive --keep 1ms",
            "restore archive --data restored",
            "recover --lost n2 --archive archive --yes",
        ] {
            let _ = cli.words(&format!("admin {verb} {key}")).expect(2).mentions(&[&old, "--key-file"]);
        }
    }
    assert!(files(&cluster) == before && !cluster.folder().join("restored").exists());
    let _ = cli.words("admin backup keygen old.key").expect(6).mentions(&["exists"]);
}

#[test]
fn a_key_file_works_as_editors_save_it_and_no_message_quotes_a_key() {
    let (cluster, _) = start("key-files", SINGLE);
    let cli = cluster.cli();
    let _ = backup(&cli, "create archive", &["old"]).expect(0);
    let text = must(fs::read_to_string(cluster.folder().join("old.key")));
    let secret = text.lines().last().expect("a key");

    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    for saved in [windows.clone().into_bytes(), windows.encode_utf16().flat_map(u16::to_le_bytes).collect()] {
        must(fs::write(cluster.folder().join("saved.key"), saved));
        let _ = backup(&cli, "list archive", &["saved"]).expect(0);
    }

    must(fs::write(cluster.folder().join("quoted.key"), format!("'{secret}'")));
    for value in [secret, "quoted.key", "absent.key", ""] {
        let cli = cli.clone().with_environment(vec![("ICEFARM_KEY_FILE", value.to_owned())]);
        let said = cli.words("admin backup create other").expect(2).stderr;
        assert!(!said.contains(&secret[20..]) && !cluster.folder().join("other").exists(), "{said}");
    }
}

#[test]
fn each_change_of_keys_begins_a_base_that_shares_nothing_so_that_pruning_ends_the_need_for_the_old_key() {
    let (mut cluster, [old, _]) = start("key-changes", SINGLE);
    let cli = cluster.cli();
    let create = |keys| backup(&cli, "create archive", keys).expect(0).last_json()["point"]["time"].take();
    create(&[]);
    assert!(files(&cluster).iter().any(|(_, bytes)| has_name(bytes)));
    let under_old = create(&["old"]);
    create(&["old"]);
    claim_nth(&cluster, NAME, 1);
    create(&["new", "old"]);

    let listed = backup(&cli, "list archive", &["new", "old"]).expect(0).json();
    let shares = |it: &Value| it["uploaded_bytes"] != it["base_bytes"];
    assert!(listed["generations"].as_array().unwrap().iter().map(shares).eq([false, false, true, false]), "{listed}");
    let at = format!("--at {}", under_old.as_str().unwrap());
    assert_eq!(archived_fields(&cluster, &format!("{at} --key-file new.key --key-file old.key")), 1);

    // The old key is lost. The later points stay within reach, and no earlier one is deleted while it may be recent.
    assert_eq!(backup(&cli, "list archive", &["new"]).expect(0).json()["earlier_keys"], json!([old]));
    for verb in [format!("verify archive {at}"), "prune archive --keep 1h".to_owned()] {
        assert!(backup(&cli, &verb, &["new"]).expect(2).stdout.contains(&old), "{verb}");
    }
    let _ = cli.words("admin restore archive --key-file new.key --data early --nodes 1").expect(0);

    let _ = backup(&cli, "prune archive --keep 1ms", &["new"]).expect(0);
    assert!(files(&cluster).iter().all(|(_, bytes)| !has_name(bytes)));
    assert_eq!(archived_fields(&cluster, "--key-file new.key"), 2);
    assert_eq!(restore(&mut cluster, &cli, "archive --key-file new.key", 1)["world"]["fields"], 2);
}

#[test]
fn a_truncated_or_swapped_file_is_damage_and_backups_go_on_after_it() {
    let (cluster, _) = start("encrypted-damage", SINGLE);
    let cli = cluster.cli();
    for nth in 1..=2 {
        let _ = backup(&cli, "create archive", &["old"]).expect(0);
        claim_nth(&cluster, NAME, nth);
    }

    let all = files(&cluster);
    for folder in ["pages/", "records/"] {
        let similar: Vec<_> = all.iter().filter(|(path, _)| path.to_string_lossy().contains(folder)).collect();
        let [.., (_, other), (path, intact)] = similar[..] else { panic!("each backup has a file in {folder}") };
        for damaged in [&intact[..intact.len() - 1], &intact[..60], other] {
            must(fs::write(path, damaged));
            let _ =
                cli.words("admin backup verify archive --key-file old.key").expect(6).mentions(&["damaged", folder]);
        }
        let _ = backup(&cli, "create archive", &["old"]).expect(0);
        let _ = cli.words(&format!("admin restore archive --key-file old.key --nodes 1 --data {folder}")).expect(0);
        must(fs::write(path, intact));
        let _ = backup(&cli, "verify archive", &["old"]).expect(0);
        for (later, _) in files(&cluster).iter().filter(|file| !all.contains(file)) {
            must(fs::remove_file(later));
        }
    }
}

#[test]
#[ignore = "needs age"]
fn the_standard_tool_makes_a_key_and_opens_every_file() {
    let (cluster, _) = start("age", SINGLE);
    let key = cluster.folder().join("standard.key");
    run_to_end("age-keygen", Command::new("age-keygen").arg("-o").arg(&key));
    for verb in ["create archive", "create archive", "prune archive --keep 1ms"] {
        let _ = backup(&cluster.cli(), verb, &["standard"]).expect(0);
    }

    let open = |(path, bytes): (PathBuf, Vec<u8>)| {
        assert!(!has_name(&bytes) && !path.to_string_lossy().contains(NAME));
        must(Command::new("age").args(["--decrypt", "--identity"]).args([&key, &path]).output()).stdout
    };
    let opened: Vec<Vec<u8>> = files(&cluster).into_iter().map(open).collect();
    assert!(opened.iter().all(|plain| plain.starts_with(b"icefarm archive 1\n")));
    assert!(opened.iter().any(|plain| has_name(plain)));
}

#[test]
#[ignore = "needs an S3 server"]
fn an_encrypted_archive_in_s3_is_followed_pruned_and_used_by_a_recovery() {
    let (cluster, [old, _]) = start("encrypted-s3", SMALL);
    let server = S3Server::start(cluster.spare_address());
    let cli = cluster.cli().with_environment(server.environment());
    let target = format!("s3://{}/farm", S3Server::BUCKET);
    let _ = backup(&cli, &format!("create {target}"), &["old"]).expect(0);

    let mut archiver = cli.spawn(&format!("admin backup create {target} --key-file old.key --follow --json"));
    claim_nth(&cluster, NAME, 1);
    await_point(&archiver);
    assert_eq!(backup(&cli, &format!("prune {target} --keep 1ms"), &["old"]).expect(0).json()["generations"], 1);
    archiver.signal(Signal::TERM);
    assert!(archiver.wait_ended(LONG).success());
    assert_eq!(backup(&cli, &format!("verify {target}"), &["old"]).expect(0).last_json()["world"]["fields"], 2);
    let _ = cli.words(&format!("admin backup list {target}")).expect(2).mentions(&[&old]);

    cluster.kill_together(&[cluster_tests::N2, N3]);
    cli.retry(&format!("admin recover --lost n2 n3 --archive {target} --key-file old.key --yes"));
    cli.retry("field 30931,8190");
    assert_eq!(cli.json("field 30931,8190", 0)["field"]["owner"], NAME);
}
