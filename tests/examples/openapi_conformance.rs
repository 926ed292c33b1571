//! Fuzzes the HTTP API of real nodes against its OpenAPI document: without a token, and as a player, a service and an operator.
//! `cargo xtask test api` installs Schemathesis and runs this example.

use clap::Parser;
use cluster_tests::http_server::{HttpServer, response};
use cluster_tests::{Api, Cluster, LONG, N1, SMALL, THREE, must};
use serde_json::{Value, json};
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::thread;

/// The checks to run. (None of them checks whether everything that the document allows is accepted, because names come from the rule book,
/// which a schema does not know.)
const CHECKS: &str = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance,\
                      response_headers_conformance,unsupported_method";

/// The collection of the document's examples, those for the routes of fields and keys, and a channel on each kind of holder.
const COLLECTIONS: &str = "collections = [
    { name = 'inventory', on = 'player', read = 'public', write = 'owner', max_bytes = 200 },
    { name = 'sign', on = 'field', read = 'public', write = 'owner', max_bytes = 200 },
    { name = 'chest', on = 'key', read = 'public', write = 'service', max_bytes = 200 },
]
channels = [
    { name = 'town', on = 'chunk', read = 'public', post = 'anybody', keep = 9, max_bytes = 200 },
    { name = 'board', on = 'key', read = 'public', post = 'anybody', keep = 9, max_bytes = 200 },
    { name = 'mail', on = 'player', read = 'public', post = 'anybody', keep = 9, max_bytes = 200 },
]";
const OTHER_NAMES: &str = "[[operations]]
include-path = '/v1/fields/{x}/{y}/data/{collection}'
parameters.'path.collection' = 'sign'
[[operations]]
include-path-regex = '^/v1/data/'
parameters.'path.collection' = 'chest'
[[operations]]
include-path-regex = '^/v1/chunks/.*/channels/'
parameters.'path.channel' = 'town'
[[operations]]
include-path-regex = '^/v1/channels/'
parameters.'path.channel' = 'board'
[[operations]]
include-path-regex = '^/v1/players/.*/channels/'
parameters.'path.channel' = 'mail'";
/// The player of the document's examples.
const PLAYER: &str = "scrat";
const SERVICE_VERBS: &str =
    "grant,charge,take,spoil,login,show,export,ban,unban,revoke,delete,audit,events,unlink,read,write";
/// With these operations a player invalidates their own token, so each gets a player of its own.
const SELF_REVOKING: [&str; 3] = ["signOut", "delete", "unlink"];
/// The examples of these operations have the same idempotency key, so each gets a player of its own.
const SHARING_A_KEY: [&str; 2] = ["grant", "charge"];
/// Operations that show that a role's token works.
const CLAIM: &str = "POST /v1/fields/{x}/{y}/claim";
const GRANT: &str = "POST /v1/players/{name}/grant";

#[derive(Debug, Parser)]
struct Args {
    /// The Schemathesis executable
    schemathesis: PathBuf,
    /// Send many more random requests, and the boundary values in every role
    #[arg(long)]
    extended: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Anonymous,
    Player,
    Service,
    Operator,
}

/// How far an operation's requests got. A 400 may precede the check of the token, so it counts only where a caller without one gets 401.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Depth {
    /// 401 or 403.
    Refused,
    /// 400 or 404.
    Validated,
    /// Success, or a rejection by the game's rules.
    Served,
}

/// The OpenAPI document, and Schemathesis's report on one role.
struct RoleRun {
    role: Role,
    document: Value,
    report: Value,
}

impl RoleRun {
    fn depth(&self, operation: &str) -> Depth {
        let Some(phases) = self.report["valid_rates"].get(operation) else { return Depth::Refused };
        let has = |outcome: &str| entries(phases).any(|(_, counts)| counts[outcome].as_u64() > Some(0));
        let is_mostly_refused =
            self.report["warnings"]["missing_auth"].as_array().is_some_and(|all| all.contains(&json!(operation)));

        if has("accepted") || has("conflicts") {
            Depth::Served
        } else if (has("unreachable") || has("rejected")) && !is_mostly_refused {
            Depth::Validated
        } else {
            Depth::Refused
        }
    }
}

fn main() {
    let args = Args::parse();
    let game_server = HttpServer::start();
    game_server
        .answer(|_| response("200 OK", r#"{"result": [1], "change": {"documents": {"inventory": {"value": 1}}}}"#));

    // Schemathesis keeps one core busy.
    let run = |role| run(&args, &game_server, role);
    let [[player, anonymous], [operator, service]] = thread::scope(|scope| {
        let lanes = [[Role::Player, Role::Anonymous], [Role::Operator, Role::Service]];
        lanes.map(|roles| scope.spawn(move || roles.map(run))).map(|lane| lane.join().expect("no role has failed"))
    });

    let mut problems = Vec::new();
    for (run, operation) in [(&player, CLAIM), (&service, GRANT), (&operator, GRANT)] {
        if run.depth(operation) != Depth::Served {
            problems.push(format!("{operation} was never served to {:?}", run.role));
        }
    }
    for operation in secured_operations(&anonymous.document) {
        let without_token = anonymous.depth(&operation);
        if without_token == Depth::Served {
            problems.push(format!("{operation} was served without a token"));
        } else if [&player, &operator, &service].iter().all(|run| run.depth(&operation) <= without_token) {
            problems.push(format!("{operation} never got past authentication"));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

/// Each role has its own cluster, because it bans and deletes what another would need.
fn run(args: &Args, game_server: &HttpServer, role: Role) -> RoleRun {
    let mut cluster = start(game_server);
    let document = Api::of(&cluster, N1).get("/openapi.json").expect(200);
    let run = RoleRun { role, document, report: fuzz(args, &cluster, role) };
    cluster.wait_ready(&THREE, LONG);
    cluster.end();

    let secured = secured_operations(&run.document);
    let served = secured.iter().filter(|operation| run.depth(operation) == Depth::Served).count();
    println!("{role:?}: {served} of the {} operations that need a token were served", secured.len());
    run
}

fn start(game_server: &HttpServer) -> Cluster {
    let mut cluster = Cluster::prepare("document", SMALL);
    cluster.found_with(COLLECTIONS);
    cluster.use_game_server(&game_server.url);
    for node in cluster.nodes() {
        // Otherwise the rate limit would refuse many of the requests.
        cluster.configure(node, &["requests_per_s = 100000", "commands_per_s = 100000"]);
    }
    cluster.up_with(&["--history"]);
    cluster
}

/// Runs Schemathesis, which must find nothing, and returns its report.
fn fuzz(args: &Args, cluster: &Cluster, role: Role) -> Value {
    let player = Api::enter(cluster, N1, PLAYER);
    let issue = |kind: &str| Api::holding(cluster, N1, &cluster.cli().json(&format!("cluster token {kind}"), 0));
    let caller = match role {
        Role::Anonymous => Api::of(cluster, N1),
        Role::Player => player,
        Role::Service => issue(&format!("--service fuzzer --may {SERVICE_VERBS}")),
        Role::Operator => issue("--operator"),
    };
    must(fs::write(cluster.folder().join("schemathesis.toml"), configuration(cluster, role, &caller)));

    // The phase `coverage` tries boundary values, and takes longest. A player and an operator together may do everything.
    let is_thorough = args.extended || matches!(role, Role::Player | Role::Operator);
    let phases = if is_thorough { "examples,coverage,fuzzing" } else { "examples,fuzzing" };

    let mut command = Command::new(&args.schemathesis);
    command.current_dir(cluster.folder());
    command.args(["run", &format!("http://{}/openapi.json", caller.addr), "--checks", CHECKS]);
    command.args(["--phases", phases, "--max-examples", if args.extended { "60" } else { "5" }]);
    command.args(["--seed", &(role as u8 + 1).to_string(), "--generation-database", "none"]);
    // The default timeout, 10 s, is no longer than the longest long poll that the document allows.
    command.args([
        "--request-timeout",
        "30",
        "--continue-on-failure",
        "--no-color",
        "--report-json-path",
        "report.json",
    ]);
    let output = must(command.output());
    assert!(output.status.success(), "{role:?}: {}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));

    let afterwards = caller.get("/v1/events");
    assert_eq!(afterwards.status, 200, "{role:?} has lost its token during the run: {afterwards:#?}");
    must(serde_json::from_slice(&must(fs::read(cluster.folder().join("report.json")))))
}

/// The tokens of a role, as a `schemathesis.toml`.
fn configuration(cluster: &Cluster, role: Role, caller: &Api) -> String {
    let headers = |api: &Api| api.token.as_ref().map(|token| format!("headers.Authorization = 'Bearer {token}'"));

    let mut lines = Vec::from_iter(headers(caller));
    lines.push(OTHER_NAMES.to_owned());
    let isolated: &[&str] = if role == Role::Player { &SELF_REVOKING } else { &SHARING_A_KEY };
    for operation in isolated {
        let name = format!("{operation}-tester");
        let player = Api::enter(cluster, N1, &name);
        lines.push(format!("[[operations]]\ninclude-operation-id = '{operation}'\nparameters.'path.name' = '{name}'"));
        lines.extend(headers(if role == Role::Player { &player } else { caller }));
    }
    lines.join("\n")
}

/// The operations that need a token, each as `METHOD path`.
fn secured_operations(document: &Value) -> Vec<String> {
    let of_path = |(path, item)| {
        let secured = entries(item).filter(|(_, operation)| operation["security"] == json!([{ "token": [] }]));
        secured.map(move |(method, _)| format!("{} {path}", method.to_uppercase()))
    };
    let operations: Vec<String> = entries(&document["paths"]).flat_map(of_path).collect();
    assert!(!operations.is_empty(), "the document names its security scheme differently");
    operations
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().expect("an object").iter()
}
