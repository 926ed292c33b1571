//! Trades over HTTP: an offer is made once and accepted once, however often the request is sent.

use crate::field;
use cluster_tests::viewer::Viewer;
use cluster_tests::{Api, Cluster, N1, N2, N3, SMALL};
use serde_json::{Value, json};

#[test]
fn an_offer_is_accepted_once_however_often_the_request_is_sent() {
    let cluster = Cluster::start("trades-http", SMALL);
    let (scrat, sid) = (Api::enter(&cluster, N1, "scrat"), Api::enter(&cluster, N2, "sid"));
    let ((x, y), none) = (field(0), json!({}));
    scrat.command((x, y), "claim", &none).expect(200);
    let offer = json!({ "with": "sid", "give": { "fields": [[x, y]] }, "want": { "acorns": 30 } }).to_string();
    let key = [("Idempotency-Key", "one")];
    let offered = scrat.ask("POST /v1/trades", &key, Some(&offer)).expect(201);
    assert_eq!((&offered["outcome"], &offered["trade"]), (&json!("offered"), &json!("scrat-1")));
    assert_eq!(
        scrat.ask("POST /v1/trades", &key, Some(&offer)).expect(201)["trade"],
        "scrat-1",
        "it is the same offer"
    );
    let listed = sid.get("/v1/trades").expect(200);
    assert_eq!((listed["trades"].as_array().map(Vec::len), &listed["trades"][0]["state"]), (Some(1), &json!("open")));
    for _ in 0..2 {
        let traded = sid.ask("POST /v1/trades/scrat-1/accept", &key, None).expect(200);
        assert_eq!((&traded["outcome"], &traded["state"]), (&json!("traded"), &json!("done")));
    }
    assert_eq!(sid.get(&format!("/v1/fields/{x}/{y}")).expect(200)["field"]["owner"], "sid");
    assert_eq!(sid.post("/v1/trades/scrat-1/decline", &none).expect(409)["reason"], "trade_ended");

    let nobody = Api::of(&cluster, N3);
    assert_eq!(nobody.get("/v1/trades").status, 401);
    assert_eq!(nobody.post("/v1/trades/scrat-1/accept", &none).status, 401);
    for wrong in [json!({ "give": none }), json!({ "with": "sid", "give": { "fields": [[1_000_000, 0]] } })] {
        assert_eq!(scrat.post("/v1/trades", &wrong).status, 400, "{wrong}");
    }
    assert_eq!(scrat.post("/v1/trades/7/accept", &none).status, 400);
    let inexact = json!({ "with": "sid", "want": { "acorns": 1_u64 << 53 } });
    assert!(scrat.post("/v1/trades", &inexact).expect(400).to_string().contains("at most 9007199254740991"));
    let many: Vec<[u32; 2]> = (0..33).map(|x| [x, 0]).collect();
    let refused = scrat.post("/v1/trades", &json!({ "with": "sid", "want": { "fields": many } })).expect(409);
    assert_eq!((&refused["reason"], &refused["why"]), (&json!("odd_trade"), &json!("too_much")));
    cluster.end();
}

#[test]
fn one_wallet_pays_for_fields_that_are_bought_together_over_a_socket() {
    let cluster = Cluster::start("trades-socket", SMALL);
    let scrat = Api::enter(&cluster, N1, "scrat");
    // (Several buyers, because what must not matter is which command gets through first.)
    for buyer in 0..8 {
        let sid = Api::enter(&cluster, N2, &format!("sid-{buyer}"));
        let fields = [0, 1, 2].map(|nth| field(3 * buyer + nth));
        for place in fields {
            scrat.command(place, "claim", &json!({})).expect(200);
        }
        for place in &fields[1..] {
            scrat.command(*place, "offer", &json!({ "price": 50 })).expect(200);
        }
        let (mut viewer, _) = Viewer::welcomed(&cluster.http(N3), "one-instance-of-a-page", sid.token.as_deref());
        let buy =
            json!({"type": "each", "id": 1, "number": 1, "floor": 1, "do": "buy", "fields": fields, "at_most": 100});
        viewer.send(&buy);
        let mut came: Vec<(u64, Value)> = Vec::new();
        for _ in fields {
            let answer = viewer.control("answer");
            let result = &answer["result"];
            let what = if result["outcome"] == "rejected" { &result["reason"] } else { &result["outcome"] };
            came.push((answer["id"].as_u64().expect("the command's"), what.clone()));
        }
        came.sort_unstable_by_key(|(id, _)| *id);
        assert_eq!(came, [(1, json!("not_for_sale")), (2, json!("bought")), (3, json!("bought"))], "buyer {buyer}");
    }
    cluster.end();
}

#[test]
fn a_purchase_may_name_the_version_that_the_buyer_saw() {
    let cluster = Cluster::start("trades-version", SMALL);
    let (scrat, sid) = (Api::enter(&cluster, N1, "scrat"), Api::enter(&cluster, N2, "sid"));
    let fields = [field(0), field(1)];
    for place in fields {
        scrat.command(place, "claim", &json!({})).expect(200);
        scrat.command(place, "offer", &json!({ "price": 5 })).expect(200);
    }
    let seen = |version| json!({ "at_most": 5, "version": version });
    assert_eq!(sid.command(fields[0], "buy", &seen(1)).expect(409)["reason"], "field_changed");
    assert_eq!(sid.command(fields[0], "buy", &seen(2)).expect(200)["outcome"], "bought");
    assert_eq!(sid.post("/v1/fields/buy", &json!({ "fields": fields, "at_most": 5, "version": 2 })).status, 400);

    let (mut viewer, _) = Viewer::welcomed(&cluster.http(N3), "one-instance-of-a-page", sid.token.as_deref());
    let (x, y) = fields[1];
    for (nth, key, word) in [(1, "reason", "field_changed"), (2, "outcome", "bought")] {
        viewer.send(&json!({
            "type": "command", "id": nth, "number": nth, "floor": 1, "do": "buy", "x": x, "y": y, "at_most": 5, "version": nth
        }));
        assert_eq!(viewer.control("answer")["result"][key], word);
    }
    for (number, version, word) in [(3, json!(2), "one field"), (u64::MAX, json!(null), "at most")] {
        viewer.send(&json!({
            "type": "each", "id": 3, "number": number, "floor": 1, "do": "buy", "fields": fields, "at_most": 5, "version": version
        }));
        assert!(viewer.control("problem").to_string().contains(word));
    }
    cluster.end();
}
