//! Changes, calls and guards, against a scripted game server.

use client::{Error, Profile, ReadOptions, Submission};
use cluster_tests::http::Reply;
use cluster_tests::http_server::{HttpServer, response};
use cluster_tests::studio::{AT, farmer, founded, service};
use cluster_tests::viewer::Viewer;
use cluster_tests::{Api, Cluster, N1, N2, N3, Operator, must};
use serde_json::{Value, json};
use world::document::Reader;
use world::rules::logic::Verdict;
use world::{CallAnswer, Change, Command, CropId, Edit, Json, PlayerName, Rejection};

fn start(name: &str) -> (Cluster, HttpServer) {
    let (mut cluster, server) = (founded(name), HttpServer::start());
    cluster.use_game_server(&server.url);
    cluster.up();
    (cluster, server)
}

fn answer(server: &HttpServer, status: &'static str, body: &Value) {
    let body = body.to_string();
    server.answer(move |_| response(status, &body));
}

fn with_key(api: &Api, path: &str, key: &str, body: &Value) -> Reply {
    api.ask(&format!("POST {path}"), &[("Idempotency-Key", key)], Some(&body.to_string()))
}

fn spend(acorns: u64) -> Value {
    let field = json!({"x": AT.0, "y": AT.1, "owner": "sid", "documents": {"sign": {"value": acorns}}});
    json!({"charge": acorns, "documents": {"pack": {"value": acorns}}, "field": field})
}

#[test]
fn the_first_logged_answer_to_a_call_wins_whatever_the_server_says_later() {
    let (cluster, server) = start("calls");
    let sid = farmer(&cluster);
    let call = |node, key| with_key(&sid.at(&cluster, node), "/v1/calls/spend", key, &json!({"doses": 1}));

    let misbehaviours = [
        ("500 Oops", json!({}), 502),
        ("404 Not Found", json!({}), 404),
        ("200 OK", json!([1, null, null]), 502),
        ("200 OK", json!({"change": {"charge": -1}}), 502),
        ("200 OK", json!({"result": "x".repeat(5_000)}), 502),
    ];
    for (status, body, expected) in &misbehaviours {
        answer(&server, status, body);
        assert_eq!(call(N1, "a").status, *expected, "{body}");
    }

    answer(&server, "200 OK", &json!({"result": {"left": 0}, "change": spend(7)}));
    let first = call(N1, "a").expect(200);
    assert_eq!(json!([first["result"], first["player"]["acorns"]]), json!([{"left": 0}, 93]));
    let others = [("200 OK", json!({"change": spend(9)}), 200), ("200 OK", json!({"refuse": "No"}), 409)];
    for (status, body, _) in misbehaviours.iter().chain(&others) {
        answer(&server, status, body);
        let again = call(N2, "a").expect(200);
        assert_eq!([&again["result"], &again["versions"]], [&first["result"], &first["versions"]], "{body}");
    }

    let refused = call(N3, "b").expect(409);
    assert_eq!(json!([refused["reason"], refused["message"]]), json!(["refused", "No"]));
    answer(&server, "200 OK", &json!({"change": {"grant": 1}}));
    assert_eq!([call(N3, "b"), call(N3, "c")].map(|it| it.expect(409)["reason"].take()), ["refused", "grant_too_high"]);
    assert_eq!(with_key(&sid, "/v1/calls/spend", "a", &json!({"doses": 2})).problem(422), "key-reused");

    assert_eq!(sid.get("/v1/me").expect(200)["player"]["acorns"], 93);
    let asked: Value = must(serde_json::from_slice(&server.requests()[0].body));
    let (time_ms, id) = (asked["time_ms"].as_u64().unwrap(), cluster.profile().cluster.to_string());
    assert_eq!(
        asked,
        json!({"type": "call", "name": "spend", "player": "sid", "arguments": {"doses": 1}, "time_ms": time_ms, "cluster": id})
    );
}

#[test]
fn a_service_changes_once_for_its_key_and_only_as_far_as_its_token_allows() {
    let mut cluster = founded("changes");
    cluster.up();
    let sid = farmer(&cluster);
    let change = |api: &Api, acorns| {
        let mut body = spend(acorns);
        body["key"] = json!("k");
        api.post("/v1/players/sid/change", &body)
    };

    let studio = service(&cluster, "write,charge --max-acorns 10");
    let refusals = [
        change(&sid, 5),
        change(&service(&cluster, "write"), 5),
        change(&service(&cluster, "charge"), 5),
        change(&studio, 11),
    ];
    assert_eq!(refusals.map(|reply| reply.status), [403; 4]);
    let (first, again) = (change(&studio, 5).expect(200), change(&studio.at(&cluster, N3), 5).expect(200));
    assert_eq!(json!([first["repeated"], again["repeated"], again["player"]["acorns"]]), json!([false, true, 95]));
    assert_eq!((&first["versions"], change(&studio, 6).status), (&again["versions"], 422));

    let entry = &cluster.cli().json("admin audit", 0)["entries"][0];
    assert_eq!(entry["detail"], "charges 5 acorns, writes pack, writes sign, at 30980,8190", "{entry}");
    assert_eq!(entry["key"], "k");
    assert_eq!(sid.post("/v1/calls/any", &json!({})).problem(503), "no-game-server");
}

#[test]
fn a_guard_never_refuses_a_retry_of_what_has_happened_and_other_verbs_do_not_ask() {
    let (cluster, server) = start("guards");
    let (sid, lichen) = (farmer(&cluster), json!({"crop": "lichen"}));
    let plant = |node, key| with_key(&sid.at(&cluster, node), "/v1/fields/30980/8190/plant", key, &lichen);
    assert!(server.requests().is_empty());

    answer(&server, "200 OK", &json!([true, null]));
    assert_eq!(plant(N1, "a").expect(409)["reason"], "guard_silent");
    answer(&server, "200 OK", &json!({"allow": true}));
    let planted = plant(N1, "b").expect(200);
    answer(&server, "200 OK", &json!({"refuse": "Frost"}));
    assert_eq!(plant(N2, "b").expect(200)["field"], planted["field"]);

    let each = sid.post("/v1/fields/tend", &json!({"fields": [AT]})).expect(200);
    let (mut page, _) = Viewer::welcomed(&cluster.http(N3), "one-instance-of-a-page", sid.token.as_deref());
    page.send(&json!({"type": "command", "id": 1, "number": 1, "floor": 1, "do": "tend", "x": AT.0, "y": AT.1}));
    assert_eq!([&each["outcomes"][0]["message"], &page.control("answer")["result"]["message"]], ["Frost"; 2]);

    answer(&server, "503 Down", &json!({}));
    sid.command(AT, "tend", &json!({})).expect(200);
    assert_eq!(cluster.cli().json("plant 30980,8190 lichen --as sid", 3)["reason"], "no_verdict");
}

#[test]
fn a_players_own_connection_forges_no_verdict_no_answer_and_no_reader() {
    let (cluster, _server) = start("forgeries");
    let token = must(farmer(&cluster).token.unwrap().parse());
    let own = Operator::connect(Profile { token, ..cluster.profile() });
    let (sid, field): (PlayerName, _) = (must("sid".parse()), must("30980,8190".parse()));
    let player = must(own.client().player("sid"));

    let plant = Submission::from(Command::Plant { field, crop: CropId(0) }).with_verdict(Some(Verdict::Allowed));
    let call = Command::Call(Box::new(CallAnswer::Done(None, Change::default())));
    let write = |name: &str| Change::on(sid, Edit::write(must(name.parse()), must(Json::parse("1"))));
    let read =
        |name: &str, reader| own.run(own.client().document(sid, must(name.parse()), reader, ReadOptions::strong()));
    let forged = [
        own.run(player.submit(plant)).err(),
        own.run(player.submit(call)).err(),
        own.run(own.client().service().change(sid, write("pack"), "k")).err(),
        read("flags", Reader::Service).err(),
        read("pack", Reader::Player(must("scrat".parse()))).err(),
    ];
    assert!(forged.iter().all(|error| matches!(error, Some(Error::NotAllowed { .. }))), "{forged:?}");

    assert!(matches!(own.run(player.edit(write("pack"))), Err(Error::Rejected(Rejection::Forbidden { .. }, _))));
    must(own.run(player.edit(write("notes"))));
    assert!(must(read("notes", Reader::Public)).document.is_some());
}
