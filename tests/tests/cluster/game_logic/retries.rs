//! What keeps a busy game server's conflicts and load away from its players.

use super::*;
use cluster_tests::http_server::{HttpServer, response};
use cluster_tests::viewer::Viewer;
use cluster_tests::{LONG, Signal, until};
use std::collections::BTreeSet;

fn start(name: &str, settings: &str) -> (Cluster, HttpServer) {
    let mut cluster = Cluster::prepare(name, SMALL);
    let server = HttpServer::start();
    cluster.found_with(SHARED_LOGIC);
    for node in [N1, N2, N3] {
        must(std::fs::write(cluster.home(node).join("live.toml"), settings));
    }
    cluster.use_game_server(&server.url);
    cluster.up();
    (cluster, server)
}

/// The server names another stale version in each of its next `conflicts` answers.
fn conflict(server: &HttpServer, conflicts: usize) {
    let mut versions = (1..).take(conflicts);
    server.answer(move |_| {
        let shared = json!({"key": "elks", "documents": {"chest": {"version": versions.next(), "value": 1}}});
        response("200 OK", &json!({"change": {"charge": 1, "shared": shared}}).to_string())
    });
}

#[test]
fn a_call_is_asked_again_after_conflicts_and_each_repeat_walks_the_same_chain() {
    let (cluster, server) = start("call-chains", "");
    let sid = Api::enter(&cluster, N1, "sid");
    let call = |node, key| sid.at(&cluster, node).ask("POST /v1/calls/pay", &[("Idempotency-Key", key)], Some("{}"));

    conflict(&server, 8);
    let first = call(N1, "a").expect(200);
    let ids: BTreeSet<_> = server
        .requests()
        .iter()
        .map(|request| request.head.lines().find(|line| line.starts_with("webhook-id")).map(str::to_owned))
        .collect();
    assert_eq!(ids.len(), 9);
    assert_eq!(call(N2, "a").expect(200)["versions"], first["versions"]);
    server.answer(|_| response("500 Oops", ""));
    assert_eq!(call(N3, "a").expect(200)["versions"], first["versions"]);

    // The last attempt's conflict is final, although the server would now succeed.
    conflict(&server, usize::MAX);
    assert_eq!(call(N1, "b").expect(409)["reason"], "stale_version");
    conflict(&server, 0);
    assert_eq!(call(N2, "b").expect(409)["reason"], "stale_version");
    assert_eq!(sid.get("/v1/me").expect(200)["player"]["acorns"], 99);
}

#[test]
fn retries_end_when_the_failed_condition_comes_back_unchanged() {
    let (cluster, server) = start("hopeless-call", "");
    let sid = Api::enter(&cluster, N1, "sid");
    server.answer(|_| response("200 OK", r#"{"change": {"documents": {"pack": {"version": 0, "value": 1}}}}"#));

    sid.ask("POST /v1/calls/kit", &[("Idempotency-Key", "a")], Some("{}")).expect(200);
    assert_eq!(
        sid.ask("POST /v1/calls/kit", &[("Idempotency-Key", "b")], Some("{}")).expect(409)["reason"],
        "stale_version"
    );
    assert_eq!(server.requests().len(), 1 + 2);
}

#[test]
fn at_full_memory_a_call_writes_a_shared_document_but_creates_none() {
    let (cluster, server) = start("call-memory", "");
    let sid = Api::enter(&cluster, N1, "sid");
    let call = |key: &str| sid.ask("POST /v1/calls/found", &[("Idempotency-Key", key)], Some("{}"));
    let mut guilds = 0;
    server.answer(move |_| {
        guilds += 1;
        let shared = json!({"key": format!("guild-{guilds}"), "documents": {"chest": {"version": 0, "value": 1}}});
        response("200 OK", &json!({"change": {"shared": shared}}).to_string())
    });
    let versions = call("first").expect(200)["versions"].take();

    must(std::fs::write(cluster.home(N3).join("live.toml"), "memory_limit_mib = 4"));
    cluster.signal(N3, Signal::HUP);
    let mut attempts = 0;
    until("a new document is refused", LONG, || {
        attempts += 1;
        let reply = call(&format!("later-{attempts}"));
        if reply.status == 503 && reply.body.contains("memory_full") { Ok(()) } else { Err(reply.body) }
    });
    assert_eq!(call("first").expect(200)["versions"], versions);

    let shared = json!({"key": "unconditional", "documents": {"chest": {"value": 1}}});
    server.answer(move |_| response("200 OK", &json!({"change": {"shared": shared}}).to_string()));
    assert!(call("unconditional").expect(503).to_string().contains("memory_full"));

    let shared = json!({"key": "guild-1", "documents": {"chest": {"version": versions["chest"], "value": 2}}});
    server.answer(move |_| response("200 OK", &json!({"change": {"shared": shared}}).to_string()));
    call("deposit").expect(200);
}

#[test]
fn a_batched_guard_gets_one_request_for_all_fields() {
    let (cluster, server) = start("batched-guards", "");
    let sid = Api::enter(&cluster, N1, "sid");
    let fields: Vec<[u32; 2]> = (0..32).map(|x| [x, 0]).collect();
    let expected = ["refused", "not_owner"].repeat(16);
    server.answer(|request| {
        let asked: Value = must(serde_json::from_slice(&request.body));
        let verdict = |command: &Value| json!({"allow": command["field"][0].as_u64().unwrap() % 2 == 1});
        let verdicts: Value = asked["commands"].as_array().unwrap().iter().map(verdict).collect();
        response("200 OK", &json!({"verdicts": verdicts}).to_string())
    });

    let answer = sid.post("/v1/fields/abandon", &json!({"fields": fields})).expect(200);
    assert_eq!(
        answer["outcomes"].as_array().unwrap().iter().map(|it| it["reason"].clone()).collect::<Vec<_>>(),
        expected
    );

    let (mut viewer, _) = Viewer::welcomed(&sid.addr, "a-page-that-abandons", sid.token.as_deref());
    viewer.send(&json!({"type": "each", "id": 0, "number": 1, "floor": 1, "do": "abandon", "fields": fields}));
    let mut answers: Vec<Value> = fields.iter().map(|_| viewer.control("answer")).collect();
    answers.sort_by_key(|answer| answer["id"].as_u64());
    assert_eq!(answers.iter().map(|it| it["result"]["reason"].clone()).collect::<Vec<_>>(), expected);
    assert_eq!(server.requests().len(), 2);

    server.answer(|_| response("200 OK", r#"{"verdicts": []}"#));
    assert_eq!(sid.command(AT, "abandon", &json!({})).expect(409)["reason"], "guard_silent");
}

#[test]
fn a_worker_that_retries_with_other_arguments_learns_the_first_outcome() {
    let (cluster, _server) = start("first-outcomes", "");
    Api::enter(&cluster, N1, "sid");
    let studio = service(&cluster, "write,grant");
    let give = |key, version| {
        studio.post(
            "/v1/players/sid/change",
            &json!({"key": key, "documents": {"pack": {"version": version, "value": 1}}}),
        )
    };
    let grant = |acorns| studio.post("/v1/players/sid/grant", &json!({"key": "prize", "acorns": acorns}));

    assert_eq!([give("given", 0), give("missed", 0), grant(1)].map(|reply| reply.status), [200, 409, 200]);
    let retries = [give("given", 1), give("missed", 1), grant(2)];
    assert_eq!(retries.map(|reply| reply.expect(422)["first_outcome"].take()), ["done", "stale_version", "done"]);
}

#[test]
fn a_service_is_exempt_from_the_rate_limit_of_its_address() {
    let (cluster, _server) = start("service-rate", "[http]\nrequests_per_s = 2\n");
    let is_limited = |api: Api| (0..100).any(|_| api.get("/v1/data/board/elks").status == 429);
    assert!(is_limited(Api::of(&cluster, N2)));
    assert!(!is_limited(service(&cluster, "read")));
}
