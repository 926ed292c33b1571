//! `icefarm lab` as scripts use it. The protocols are tested in their own crate, and the page in `game-client/e2e`.

use cluster_tests::{Cli, TempDir, must};
use serde_json::{Value, json};
use std::fs;
use std::net::TcpListener;

fn cli(scratch: &TempDir) -> Cli {
    Cli::new(&scratch.path().join("no-cluster.toml"), scratch.path())
}

#[test]
fn the_json_table_has_one_result_for_each_protocol_named() {
    let scratch = must(TempDir::new("lab-json"));
    let table = cli(&scratch).json("lab 2pc paxos-commit --story coordinator-dies --seed 7", 0);
    assert_eq!((&table["story"], &table["seed"]), (&json!("coordinator-dies"), &json!(7)));
    let results = table["results"].as_array().expect("a list");
    let flags = |result: &Value| json!(["protocol", "decided", "agreement", "blocked"].map(|key| &result[key]));
    let expected = [json!(["2pc", false, true, true]), json!(["paxos-commit", true, true, false])];
    assert_eq!(results.iter().map(flags).collect::<Vec<_>>(), expected);
    assert!(results.iter().all(|result| ["delays", "messages", "syncs"].iter().all(|key| result[key].is_u64())));
}

#[test]
fn regions_add_a_time_and_svg_writes_the_diagrams() {
    let scratch = must(TempDir::new("lab-svg"));
    fs::write(scratch.path().join("ec2.toml"), include_str!("../../../maps/regions/ec2-2013.toml"))
        .expect("our folder");
    let table = cli(&scratch).json("lab multi-paxos 2pc --story one-player --regions ec2.toml --svg out.svg", 0);
    // The round trips from California to Oregon and to Ireland.
    assert_eq!([0, 1].map(|row| table["results"][row]["time_ms"].as_f64()), [Some(22.5), Some(169.8)]);
    let svg = fs::read_to_string(scratch.path().join("out.svg")).expect("it was written");
    assert_eq!(svg.matches("anna is chosen").count(), 2);
}

#[test]
fn the_picture_in_the_manual_is_what_its_command_draws() {
    let scratch = must(TempDir::new("lab-picture"));
    let command = "lab 2pc multi-paxos --story coordinator-dies --after 3 --svg docs/lab.svg";
    assert!(include_str!("../../../docs/lab.md").contains(command));
    fs::create_dir(scratch.path().join("docs")).expect("our folder");
    cli(&scratch).json(command, 0);
    let drawn = fs::read_to_string(scratch.path().join("docs/lab.svg")).expect("it was written");
    assert!(drawn == include_str!("../../../docs/lab.svg"), "run `icefarm {command}`");
}

#[test]
fn a_story_file_is_played_checked_or_refused_with_its_line() {
    let scratch = must(TempDir::new("lab-file"));
    let cli = cli(&scratch);
    let write = |text: &str| fs::write(scratch.path().join("mine.toml"), text).expect("our folder");
    let story = "\u{feff}[[request]]\r\nplayer = 'anna'\r\nnode = 'n2'\r\n[expect]\r\nblock = ['raft']\r\n";
    write(story);
    assert!(cli.words("lab --story mine.toml").expect(0).stdout.contains("decide: anna (the story expects: block)"));
    assert_eq!(cli.json("lab --story mine.toml --check", 3)["story"], "mine");
    write(&story.replace("n2", "n9"));
    let _ = cli.words("lab --story mine.toml").expect(2).mentions(&["mine.toml:3:", "'n9' is not a node"]);
}

#[test]
fn a_textbook_run_is_listed_and_comes_with_its_diagram() {
    let scratch = must(TempDir::new("lab-textbook"));
    let cli = cli(&scratch);
    let list = cli.words("lab --list").expect(0).stdout;
    assert!(list.split_once("Textbook runs").is_some_and(|(_, rest)| rest.contains("sid-and-scrat")), "{list}");
    let run = cli.words("lab --story sid-and-scrat --check").expect(0).stdout;
    assert!(run.contains("★ Scrat is chosen") && run.contains("[must propose Scrat"), "{run}");
}

#[test]
fn each_mistake_on_the_command_line_names_its_cause() {
    let scratch = must(TempDir::new("lab-usage"));
    let taken = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let serve = format!("lab --serve {}", taken.local_addr().expect("it is bound"));
    for (words, status, cause) in [
        ("lab zab", 2, "basic-paxos"),
        ("lab --story flood", 2, "two-players"),
        ("lab --story /dev/zero", 2, "at most 64 KiB"),
        ("lab --search zab", 2, "3pc-partition"),
        ("lab raft --story sid-and-scrat", 2, "raft sends no 'accept Sid' message from n1 to n2"),
        ("lab 2pc --story log-repair", 2, "2pc decides only one field"),
        ("lab --after 3", 2, "two-players has none"),
        ("lab 2pc --story coordinator-dies --after 99", 2, "fewer than 99 actions"),
        ("lab --svg no/such/folder.svg", 6, "cannot write no/such/folder.svg"),
        (&serve, 6, "cannot listen"),
    ] {
        let _ = cli(&scratch).words(words).expect(status).mentions(&[cause]);
    }
}
