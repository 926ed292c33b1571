//! Timers, gifts of land and the lists of players, on real processes.

use super::*;
use cluster_tests::http_server::{HttpServer, response};
use cluster_tests::{LONG, backup, until};
use std::collections::BTreeSet;

const LOGIC: &str = "
    collections = [
        { name = 'pack', on = 'player', read = 'owner', write = 'service', max_bytes = 64 },
        { name = 'siege', on = 'field', read = 'public', write = 'service', max_bytes = 64 },
        { name = 'trap', on = 'field', read = 'service', write = 'service', max_bytes = 64 },
    ]
    calls = { may_give_land = true }
";
const HOUR_MS: u64 = 3_600_000;

fn start(name: &str) -> (Cluster, HttpServer) {
    let (mut cluster, server) = (Cluster::prepare(name, SMALL), HttpServer::start());
    cluster.found_with(LOGIC);
    cluster.use_game_server(&server.url);
    cluster.up();
    echo(&server);
    (cluster, server)
}

/// The server answers each call and timer with its arguments, as the change.
fn echo(server: &HttpServer) {
    server.answer(|request| {
        let arguments = must(serde_json::from_slice::<Value>(&request.body))["arguments"].take();
        response("200 OK", &json!({"change": arguments}).to_string())
    });
}

fn call(player: &Api, change: &Value) -> Reply {
    player.post("/v1/calls/act", change)
}

/// A timer that adds 1 to the counter `n` of its player's pack.
fn counting(in_ms: u64) -> Value {
    json!({"in_ms": in_ms, "arguments": {"documents": {"pack": {"add": {"n": 1}}}}})
}

fn count(studio: &Api, player: &str) -> Value {
    studio.get(&format!("/v1/players/{player}/data/pack?read=strong")).expect(200)["value"]["n"].take()
}

fn await_timers(studio: &Api, player: &str, is_expected: impl Fn(&[Value]) -> bool) {
    until("the timers are as expected", LONG, || {
        let reply = studio.get(&format!("/v1/players/{player}/timers"));
        let list: Value = serde_json::from_str(&reply.body).unwrap_or_default();
        list["timers"].as_array().filter(|timers| is_expected(timers)).map(drop).ok_or(reply.body)
    });
}

#[test]
fn each_timer_takes_effect_once_although_the_server_fails_and_nodes_die() {
    let (mut cluster, server) = start("timers-once");
    let (studio, names) = (service(&cluster, "read"), ["sid", "scrat", "manny", "diego"]);
    server.answer(|request| {
        let mut asked: Value = must(serde_json::from_slice(&request.body));
        let status = if asked["type"] == "timer" && asked["attempts"] == 0 { "500 Oops" } else { "200 OK" };
        response(status, &json!({"change": asked["arguments"].take()}).to_string())
    });
    let timers: Value = (0..20).map(|nth| (format!("t{nth}"), counting(200 * nth))).collect();
    for name in names {
        call(&Api::enter(&cluster, N1, name), &json!({"timers": timers})).expect(200);
    }

    for (node, left) in [(N1, 18), (N3, 10)] {
        await_timers(&studio, "sid", |timers| timers.len() <= left);
        cluster.kill(node);
        cluster.restart(node);
    }
    for name in names {
        await_timers(&studio, name, <[Value]>::is_empty);
        assert_eq!(count(&studio, name), 20);
    }

    let asked = server.requests().into_iter().map(|request| must(serde_json::from_slice::<Value>(&request.body)));
    for timer in asked.filter(|asked| asked["type"] == "timer") {
        assert!(timer["time_ms"].as_u64() >= timer["at_ms"].as_u64() && timer["cluster"].is_string(), "{timer}");
    }
}

#[test]
fn a_rejected_timer_names_its_cause_and_neither_it_nor_a_ban_stops_the_others() {
    let (cluster, _server) = start("timers-rejected");
    let (sid, studio) = (Api::enter(&cluster, N1, "sid"), service(&cluster, "read,write"));
    let timers = json!({"debt": {"in_ms": 0, "arguments": {"charge": 1_000}}, "build": counting(HOUR_MS)});
    call(&sid, &json!({"timers": timers})).expect(200);
    await_timers(&studio, "sid", |timers| {
        timers[0]["rejected"].is_string() && timers[0]["attempts"].as_u64() > Some(1)
    });
    let table = cluster.cli().words("timer list sid").expect(0).stdout;
    assert!(["debt", "build", "this takes 1000"].iter().all(|word| table.contains(word)), "{table}");
    assert_eq!(cluster.cli().words("timer list sdi").expect(0).stdout, "sdi has no timers: no player has that name\n");
    assert_eq!(sid.get("/v1/players/sid/timers").status, 403);
    assert_eq!(studio.post("/v1/players/sid/timers/other/fire", &json!({})).expect(409)["reason"], "no_such_timer");

    cluster.cli().retry("admin player ban sid");
    assert_eq!(cluster.cli().json("timer fire sid build", 0)["outcome"], "due");
    await_timers(&studio, "sid", |timers| timers.len() == 1);
    assert_eq!(count(&studio, "sid"), 1);

    cluster.cli().retry("admin player delete sid");
    await_timers(&studio, "sid", <[Value]>::is_empty);
}

#[test]
fn a_restored_cluster_holds_its_timers_until_they_are_released() {
    let (mut cluster, server) = start("timers-restored");
    call(&Api::enter(&cluster, N1, "sid"), &json!({"timers": {"build": counting(HOUR_MS)}})).expect(200);
    let cli = cluster.cli();
    let _ = cli.words("admin backup create archive").expect(0);
    backup::restore(&mut cluster, &cli, "archive", 3);
    cluster.down();
    cluster.use_game_server(&server.url);
    cluster.up();

    let studio = service(&cluster, "read");
    cli.retry("timer fire sid build");
    until("the status names the held timers", LONG, || {
        let status = cli.words("admin status").stdout;
        if status.contains("timer release") { Ok(()) } else { Err(status) }
    });
    assert_eq!(server.requests().len(), 1);

    cli.retry("timer release");
    await_timers(&studio, "sid", <[Value]>::is_empty);
    assert_eq!(count(&studio, "sid"), 1);
}

#[test]
fn a_rivals_siege_takes_a_field_and_the_owners_inbox_shows_what_she_may_read() {
    let (cluster, _server) = start("timers-siege");
    let _history = cluster_tests::feed::service(&cluster, "");
    let (sid, diego, studio) = (farmer(&cluster), Api::enter(&cluster, N3, "diego"), service(&cluster, "read,write"));
    let give = |to: &str| json!({"field": {"x": AT.0, "y": AT.1, "owner": "sid", "give_to": to}});
    assert_eq!(call(&diego, &give("nobody")).expect(409)["reason"], "no_such_player");
    assert_eq!(
        studio.post("/v1/players/diego/change", &json!({"key": "k", "field": give("diego")["field"]})).status,
        403
    );

    let documents = json!({"siege": {"value": "troops"}, "trap": {"value": "secret"}});
    let timers = json!({"siege": {"in_ms": 0, "arguments": give("diego")}});
    call(&diego, &json!({"timers": timers, "field": {"x": AT.0, "y": AT.1, "documents": documents}})).expect(200);
    await_timers(&studio, "diego", <[Value]>::is_empty);
    assert_eq!(sid.get(&format!("/v1/fields/{}/{}?read=strong", AT.0, AT.1)).expect(200)["field"]["owner"], "diego");

    let backend = service(&cluster, "events");
    until("the inbox has the siege and the loss", LONG, || {
        let inbox = [&sid, &backend].map(|api| api.get("/v1/players/sid/inbox?sync=true").body).concat();
        assert!(!["troops", "secret", "trap"].iter().any(|hidden| inbox.contains(hidden)), "{inbox}");
        if inbox.contains("document_written") && inbox.contains("transferred") { Ok(()) } else { Err(inbox) }
    });
}

#[test]
fn a_rejection_names_the_counter_that_is_short() {
    let (cluster, _server) = start("short-counter");
    let sid = Api::enter(&cluster, N1, "sid");
    let _ = cluster.cli().words("call act {} --as newcomer").expect(0).mentions(&["welcome"]);
    let add = |amounts: &str| format!(r#"{{"documents":{{"pack":{{"add":{amounts}}}}}}}"#);
    let _ = cluster.cli().words(&format!("call act {} --as sid", add(r#"{"iron":50,"troops":2}"#))).expect(0);

    let cost = add(r#"{"iron":-10.0,"troops":-5.0}"#);
    assert_eq!(sid.ask("POST /v1/calls/act", &[], Some(&cost)).expect(409)["counter"], "troops");
    let _ = cluster.cli().words(&format!("call act {cost} --as sid")).expect(3).mentions(&["troops"]);
}

#[test]
fn a_service_pages_through_all_players_and_their_documents() {
    let (cluster, _server) = start("player-lists");
    let names: Vec<String> = (0..30).map(|nth| format!("player-{nth:02}")).collect();
    let players: Vec<Api> = names.iter().map(|name| Api::enter(&cluster, N1, name)).collect();
    for player in &players[..10] {
        call(player, &json!({"documents": {"pack": {"value": 1}}})).expect(200);
    }

    let studio = service(&cluster, "read");
    let list = |path: &str, entries: &str, member: &str| {
        let (mut listed, mut after) = (Vec::new(), Some(String::new()));
        while let Some(cursor) = after {
            let page = studio.get(&format!("{path}?limit=7&after={cursor}")).expect(200);
            listed.extend(page[entries].as_array().unwrap().iter().map(|it| it[member].as_str().unwrap().to_owned()));
            after = page["next"].as_str().map(str::to_owned);
        }
        listed.sort();
        listed
    };
    assert_eq!(list("/v1/players", "players", "name"), names);
    assert_eq!(list("/v1/data/pack", "documents", "player"), names[..10]);
    assert_eq!(list("/v1/data/pack", "documents", "key"), names[..10]);
    assert_eq!(players[0].get("/v1/players").status, 403);

    let printed = cluster.cli().words("players").expect(0).stdout;
    assert_eq!(printed.lines().collect::<BTreeSet<_>>(), names.iter().map(String::as_str).collect());
}
