//! Payments, additions and declared rankings over HTTP and the command line.

use super::*;
use cluster_tests::http_server::{HttpServer, response};
use cluster_tests::{LONG, until, world_with};

const ECONOMY: &str = "
    collections = [
        { name = 'pack', on = 'player', read = 'owner', write = 'service', max_bytes = 64 },
        { name = 'goal', on = 'key', read = 'public', write = 'service', max_bytes = 64 },
    ]
";
const RANKING: &str = "rankings = [{ name = 'gems', collection = 'pack', member = 'gems' }]";

fn change(api: &Api, player: &str, key: &str, mut body: Value) -> Reply {
    body["key"] = key.into();
    api.post(&format!("/v1/players/{player}/change"), &body)
}

fn gems(amount: i64) -> Value {
    json!({"pack": {"add": {"gems": amount}}})
}

fn entries(ranking: &Value) -> String {
    let entry = |it: &Value| format!("{}.{}={}", it["rank"], it["player"].as_str().expect("a name"), it["score"]);
    ranking["entries"].as_array().expect("entries").iter().map(entry).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_call_pays_a_seller_and_support_finds_it_under_both_but_an_export_has_no_foreign_document() {
    let mut cluster = Cluster::prepare("market", SMALL);
    cluster.found_with(ECONOMY);
    let server = HttpServer::start();
    cluster.use_game_server(&server.url);
    cluster.up_with(&["--history"]);
    let [anna, ben] = ["anna", "ben"].map(|name| Api::enter(&cluster, N1, name));
    let support = service(&cluster, "write,events,export");
    change(&support, "anna", "stock", json!({"documents": gems(1)})).expect(200);

    let answer =
        json!({"change": {"documents": gems(1), "other": {"player": "anna", "pay": 7, "documents": gems(-1)}}});
    server.answer(move |_| response("200 OK", &answer.to_string()));
    let acorns = |api: &Api, name| {
        api.get(&format!("/v1/players/{name}?read=strong")).expect(200)["player"]["acorns"].as_i64().unwrap()
    };
    let start = acorns(&ben, "ben");
    ben.post("/v1/calls/buy", &json!({})).expect(200);
    assert_eq!(ben.post("/v1/calls/buy", &json!({})).expect(409)["reason"], "out_of_range");
    assert_eq!([acorns(&anna, "anna"), acorns(&ben, "ben")], [start + 7, start - 7]);

    let events = |api: &Api, query: &str| -> Vec<Value> {
        let page = until("the feed answers", LONG, || {
            let reply = api.get(&format!("/v1/events?sync=true&before=now&type=paid,document_written&{query}"));
            if reply.status == 200 { Ok(reply.expect(200)) } else { Err(format!("{reply:?}")) }
        });
        page["events"]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| json!([it["type"], it["player"], it["other"], it["call"]]))
            .collect()
    };
    let call = json!({"player": "ben", "name": "buy"});
    let of_ben = [
        json!(["document_written", "ben", null, call]),
        json!(["document_written", "anna", "ben", call]),
        json!(["paid", "ben", "anna", call]),
    ];
    until("both parts are published", LONG, || {
        Some(events(&support, "player=ben"))
            .filter(|found| *found != of_ben)
            .map_or(Ok(()), |found| Err(format!("{found:?}")))
    });
    assert_eq!(
        events(&anna, "player=anna"),
        [json!(["document_written", "anna", "ben", null]), json!(["paid", "ben", "anna", null])]
    );

    let export = support.get("/v1/players/ben/export").expect(200);
    let written = export["events"].as_array().unwrap().iter().filter(|event| event["type"] == "document_written");
    assert_eq!(written.map(|event| &event["player"]).collect::<Vec<_>>(), ["ben"]);
}

#[test]
fn a_services_payment_needs_both_verbs_and_stays_within_the_tokens_limit() {
    let mut cluster = Cluster::prepare("payments", SMALL);
    cluster.found_with(ECONOMY);
    cluster.up();
    let _players = ["anna", "ben"].map(|name| Api::enter(&cluster, N1, name));

    let pay = |may: &str, key, acorns: u64| {
        change(&service(&cluster, may), "ben", key, json!({"other": {"player": "anna", "pay": acorns}})).status
    };
    let both = "write,charge,grant --max-acorns 5";
    assert_eq!(
        [pay("write,charge", "a", 1), pay("write,grant", "b", 1), pay(both, "c", 6), pay(both, "d", 5)],
        [403, 403, 403, 200]
    );
    assert!(cluster.cli().json("admin audit --player anna", 0).to_string().contains("pays 5 acorns, with anna"));

    let studio = service(&cluster, "write");
    for malformed in [
        json!({"documents": {"pack": {"value": 1, "add": {"n": 1}}}}),
        json!({"documents": {"pack": {"add": {"n": 1.5}}}}),
        json!({"documents": {"pack": {"add": {"n": 1_u64 << 53}}}}),
        json!({"documents": {"pack": {"add": {"": 1}}}}),
        json!({"shared": {"key": "elks", "pay": 1}}),
        json!({"field": {"x": 1, "y": 1, "free": true, "owner": "ben"}}),
    ] {
        assert_eq!(change(&studio, "ben", "e", malformed.clone()).status, 400, "{malformed}");
    }
}

#[test]
fn a_ranking_that_is_added_later_is_filled_and_outlasts_a_restart() {
    let mut cluster = Cluster::prepare("declared", SMALL);
    cluster.found_with(ECONOMY);
    cluster.up_with(&["--history"]);
    let (anybody, studio) = (Api::of(&cluster, N3), service(&cluster, "write"));
    for (name, amount) in [("anna", 30), ("ben", 20), ("a,b", 10)] {
        Api::enter(&cluster, N1, name);
        change(&studio, name, "first", json!({"documents": gems(amount)})).expect(200);
    }
    assert_eq!(anybody.get("/v1/rankings/gems").expect(400)["detail"], "the rankings are land, harvest and cheers");

    let (file, version) = (cluster.folder().join("later.toml"), world::World::ice_age().rules.version);
    let text = world_with(&format!("{RANKING}\n{ECONOMY}"));
    must(std::fs::write(&file, text.replace(&format!("version = {version}"), &format!("version = {}", version + 1))));
    cluster.cli().json(&format!("admin rules apply {}", file.display()), 0);

    let read = |query: &str| {
        until("the ranking is filled", LONG, || {
            let reply = anybody.get(&format!("/v1/rankings/gems?sync=true&{query}"));
            if reply.status == 200 { Ok(entries(&reply.expect(200))) } else { Err(format!("{reply:?}")) }
        })
    };
    assert_eq!(read(""), "1.anna=30 2.ben=20 3.a,b=10");
    change(&studio, "ben", "second", json!({"documents": gems(15)})).expect(200);
    assert_eq!([read("period=week"), read("among=a,b/ben/nobody")], ["1.ben=15", "1.ben=35 3.a,b=10"]);
    assert_eq!(
        ["land?period=day", "gems?around=ben&among=ben"].map(|it| anybody.get(&format!("/v1/rankings/{it}")).status),
        [400; 2]
    );

    cluster.down();
    cluster.up_with(&["--history"]);
    assert_eq!(read("around=anna&limit=1"), "2.anna=30");
    assert_eq!(entries(&cluster.cli().json("ranking Gems --among ANNA ben", 0)), "1.ben=35 2.anna=30");
}
