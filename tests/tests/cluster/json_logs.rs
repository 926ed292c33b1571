//! With `--log-format json`, a collector can parse every line of every long-running process.

use cluster_tests::http_server::{HttpServer, response};
use cluster_tests::{Api, Cluster, LONG, N1, Program, Signal, Size, must, until_contains};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::mem::discriminant;

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const ONE_NODE: Size = Size { nodes: 1, shards: 1 };

/// Parses a log, which must not be empty.
fn parse(log: &str) -> Vec<Value> {
    let lines: Vec<Value> = log.lines().map(|line| serde_json::from_str(line).unwrap_or_default()).collect();
    let is_complete =
        |line: &Value| ["timestamp", "level", "process", "message"].iter().all(|key| line[key].is_string());
    assert!(!lines.is_empty() && lines.iter().all(is_complete), "{log}");
    lines
}

fn stop(mut process: Program) -> Vec<Value> {
    process.signal(Signal::TERM);
    assert!(process.wait_ended(LONG).success(), "{}", process.stderr());
    assert_eq!(process.stdout(), "");
    parse(&process.stderr())
}

fn assert_one_type_for_each_key(lines: &[Value]) {
    let mut first_values = BTreeMap::new();
    for (key, value) in lines.iter().filter_map(Value::as_object).flatten() {
        let first: &Value = first_values.entry(key).or_insert(value);
        assert_eq!(discriminant(first), discriminant(value), "{key} is {first} and {value}");
    }
}

#[test]
fn up_its_children_and_the_archiver_write_only_json() {
    let cluster = Cluster::prepare("json-up", ONE_NODE);
    cluster.found();
    let words = "up --log-format json --history --gateways 1 --bots 1 --data".split(' ');
    let up = Program::start("icefarm up", cluster.cli().command().args(words).arg(cluster.data()));
    up.wait_stderr(r#""message":"ready""#);
    cluster.cli().retry("admin split 1");

    let archiver = cluster.cli().spawn("admin backup create archive --follow --log-format json");
    archiver.wait_stderr("following");
    let mut logs = BTreeMap::from([("archiver", stop(archiver)), ("up", stop(up))]);
    assert!(logs["archiver"].iter().any(|line| line["message"] == "stopped"));

    for child in ["n1", "g1", "history"] {
        let files = must(fs::read_dir(cluster.data().join(child).join("logs")));
        logs.insert(child, parse(&files.map(|file| must(fs::read_to_string(must(file).path()))).collect::<String>()));
    }

    for (process, lines) in &logs {
        // A gateway draws its name at each start.
        let name = match *process {
            "g1" => lines.iter().find_map(|line| line["name"].as_str()).expect("it logs its start"),
            name => name,
        };
        assert_eq!(lines[lines.len() - 1]["process"], name);
    }
    assert!(logs["n1"].iter().any(|line| line["shard"].is_u64()));
    assert_one_type_for_each_key(&logs.into_values().flatten().collect::<Vec<_>>());
}

#[test]
fn a_line_has_the_ids_of_the_request_that_caused_it() {
    let provider = HttpServer::start();
    provider.answer(|_| response("404 Not Found", ""));
    let cluster = Cluster::prepare("json-ids", ONE_NODE);
    cluster.found();
    let entry = format!("[[accounts.providers]]\nname = 'Acme'\nissuer = '{}'\nclient_id = 'farm'\n", provider.url);
    must(fs::write(cluster.home(N1).join("live.toml"), entry));

    let mut command = cluster.cli().command();
    command.args(["node", "--log-format=json", "--log=debug", "--config"]).arg(cluster.home(N1).join("node.toml"));
    let node = Program::start("n1", &mut command);
    node.wait_stderr("the login provider cannot be used");

    let headers = [("X-Request-Id", r#"a"1"#), ("traceparent", &format!("00-{TRACE}-00f067aa0ba902b7-01"))];
    let login = json!({"provider": "Acme", "redirect_uri": "https://play.example.org/"}).to_string();
    until_contains("Acme", || Api::of(&cluster, N1).ask("POST /v1/logins/start", &headers, Some(&login)).body);

    let lines = stop(node);
    assert_one_type_for_each_key(&lines);
    let warnings = lines.iter().filter(|line| line["provider"] == "Acme");
    let ids: Vec<Value> = warnings.map(|line| json!([line["request_id"], line["trace_id"]])).collect();
    assert_eq!(ids, [json!([null, null]), json!([r#"a"1"#, TRACE])]);
}

#[test]
fn the_variable_makes_fatal_errors_json_but_only_those_of_long_running_verbs() {
    let cluster = Cluster::prepare("json-errors", ONE_NODE);
    let cli = cluster.cli().with_environment(vec![("ICEFARM_LOG_FORMAT", "json".to_owned())]);
    for words in [
        "node --config missing.toml --log off",
        "node --no-such-option",
        "gateway --config missing.toml --log-dir logs",
        "up --world missing.toml",
        "history --data history",
        "admin backup create archive --follow",
    ] {
        let answer = cli.words(words);
        let last = parse(&answer.stderr).pop().unwrap_or_default();
        assert!(last["level"] == "ERROR" && last["exit_status"] == json!(answer.status), "{words}: {last}");
    }

    for words in ["admin status", "claim", "node --config missing.toml --log-format text"] {
        let stderr = cli.words(words).stderr;
        assert!(stderr.starts_with("icefarm: ") || stderr.starts_with("error: "), "{words}: {stderr}");
    }
}
