//! Fuzzes the HTTP API of real nodes against its OpenAPI document. The argument is the path of the Schemathesis executable, which
//! `cargo xtask test api` installs before it runs this example.

use cluster_tests::http::ask;
use cluster_tests::http_server::{HttpServer, response};
use cluster_tests::{Cluster, Size};
use paxos::NodeId;
use std::fs;
use std::process::{Command, ExitCode};
use std::thread;

/// The checks to run. (None of them checks whether everything that the document allows is accepted, because names come from the rule book,
/// which a schema does not know.)
const CHECKS: &str = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance,\
                      response_headers_conformance,unsupported_method";

/// The collection of the document's examples.
const COLLECTIONS: &str =
    "collections = [{ name = 'inventory', on = 'player', read = 'public', write = 'owner', max_bytes = 200 }]";

fn main() -> ExitCode {
    let Some(schemathesis) = std::env::args_os().nth(1) else {
        eprintln!("usage: document SCHEMATHESIS; `cargo xtask test api` runs this");
        return ExitCode::from(2);
    };
    let mut cluster = Cluster::prepare("document", Size { nodes: 3, shards: 8 });
    cluster.found_with(COLLECTIONS);
    let game_server = HttpServer::start();
    game_server
        .answer(|_| response("200 OK", r#"{"result": [1], "change": {"documents": {"inventory": {"value": 1}}}}"#));
    cluster.use_game_server(&game_server.url);
    for node in cluster.nodes() {
        // Otherwise the rate limit would refuse many of the requests.
        cluster.configure(node, &["requests_per_s = 100000", "commands_per_s = 100000"]);
    }
    cluster.up_with(&["--history"]);
    let addr = cluster.http(NodeId(1));
    let entered = ask(&addr, "POST /v1/players", &[], Some(r#"{"name": "scrat"}"#)).expect("it answers").expect(201);
    let bearer = format!("Authorization: Bearer {}", entered["token"].as_str().expect("a token"));
    // Both at once: each keeps only one core busy, and the answers must be right whatever others ask.
    let asking = [("1", vec![]), ("2", vec!["--header", &bearer])].map(|(seed, headers)| {
        // (The files that it writes are deleted together with the cluster's.)
        let folder = cluster.folder().join(format!("seed-{seed}"));
        fs::create_dir(&folder).expect("a folder");
        let mut asks = Command::new(&schemathesis);
        asks.current_dir(folder)
            .args(["run", &format!("http://{addr}/openapi.json"), "--checks", CHECKS])
            .args(["--phases", "examples,coverage,fuzzing", "--max-examples", "60", "--seed", seed])
            // The default timeout, 10 s, is no longer than the longest long poll that the document allows.
            .args(["--request-timeout", "30"])
            .args(["--continue-on-failure", "--no-color", "--generation-database", "none"])
            .args(headers);
        thread::spawn(move || asks.output().expect("it starts"))
    });
    let mut good = true;
    for asked in asking {
        let asked = asked.join().expect("it does not panic");
        print!("{}", String::from_utf8_lossy(&asked.stdout));
        eprint!("{}", String::from_utf8_lossy(&asked.stderr));
        good &= asked.status.success();
    }
    if !good {
        eprintln!("what it found is above");
        return ExitCode::FAILURE;
    }
    for node in cluster.nodes() {
        let ready = ask(&cluster.http(node), "GET /readyz", &[], None).expect("it answers");
        assert_eq!(ready.status, 200, "{node} afterwards: {ready:#?}");
    }
    cluster.down();
    ExitCode::SUCCESS
}
