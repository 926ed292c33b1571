//! The history service: events, rankings and inboxes. The web client's tests cover webhooks and the examples.

use cluster_tests::feed::{events, service, types};
use cluster_tests::viewer::Viewer;
use cluster_tests::{Api, Cluster, LONG, N1, N2, N3, SMALL, Signal, THREE, until, until_contains};
use icefarm_client::api::{Board, EventFilter, EventKind, PageStart, Period};
use serde_json::{Value, json};

fn page(api: &Api, path: &str) -> Vec<Value> {
    api.get(path).expect(200)["events"].as_array().expect("a list").clone()
}

fn claim(api: &Api, nth: u32) {
    let _ = api.command((30_930 + nth, 8_190), "claim", &json!({})).expect(200);
}

#[test]
fn every_way_of_reading_gives_the_same_events_to_those_who_may_see_them() {
    let mut cluster = Cluster::prepare("events", SMALL);
    cluster.found();
    cluster.up_with(&["--history"]);
    let (cli, anybody) = (cluster.cli(), Api::of(&cluster, N3));
    let [sid, manny] = ["sid", "manny"].map(|name| Api::enter(&cluster, N1, name));
    (0..3).for_each(|nth| claim(&sid, nth));
    let _ = sid.command((30_930, 8_190), "offer", &json!({ "price": 7 })).expect(200);
    let _ = manny.command((30_930, 8_190), "buy", &json!({ "at_most": 7 })).expect(200);
    cli.json("admin grant manny 50 --key order/1", 0);

    let all = events(&cli, "");
    let of_sid = events(&cli, "--player sid --type claimed,offered,bought");
    assert_eq!(types(&of_sid), ["claimed", "claimed", "claimed", "offered", "bought"]);
    let bought = &of_sid[4];
    assert_eq!(
        json!([
            bought["v"],
            bought["player"],
            bought["other"],
            bought["field"],
            bought["acorns"],
            bought["state"]["owner"]
        ]),
        json!([1, "manny", "sid", [30_930, 8_190], 7, "manny"])
    );
    assert_eq!(events(&cli, &format!("--after {}", all[2]["cursor"].as_str().unwrap())), all[3..]);
    assert_eq!(events(&cli, "--area 30931,8190 --size 2x1"), of_sid[1..3]);

    let token =
        |verbs| Api::holding(&cluster, N2, &cli.json(&format!("cluster token --service quests --may {verbs}"), 0));
    let studio = token("events");
    assert_eq!(page(&studio, "/v1/events"), all);
    assert_eq!(token("grant").get("/v1/events").problem(403), "not-allowed");
    let grants = |api: &Api| page(api, "/v1/events?type=granted");
    assert_eq!([&anybody, &sid, &manny].map(|api| grants(api).len()), [0, 0, 1]);
    assert_eq!(
        (&grants(&studio)[0]["origin"]["key"], &grants(&manny)[0]["origin"]),
        (&json!("order/1"), &json!({ "role": "operator" }))
    );
    assert_eq!(page(&sid, "/v1/players/sid/inbox"), of_sid[4..]);
    assert_eq!([&anybody, &manny].map(|api| api.get("/v1/players/sid/inbox").status), [401, 403]);
    assert_eq!(types(&page(&anybody, "/v1/history?x=30930&y=8190&w=1&h=1")), ["bought", "offered", "claimed"]);
    let ranks = json!([{ "rank": 1, "player": "sid", "score": 2 }, { "rank": 2, "player": "manny", "score": 1 }]);
    assert_eq!(anybody.get("/v1/rankings/land?period=week&around=manny").expect(200)["entries"], ranks);
    assert_eq!(cli.json("ranking land", 0)["entries"], ranks);

    // A player's own SDK client is filtered by the node, not by a gateway.
    let as_sid = cluster_tests::Operator::connect(client::Profile {
        token: sid.token.clone().unwrap().parse().unwrap(),
        ..cluster.profile()
    });
    let history = as_sid.client().history();
    let granted = as_sid.run(history.events(EventFilter::default().kinds([EventKind::Granted]), PageStart::Oldest, 10));
    assert_eq!(granted.unwrap().events, []);
    assert_eq!(as_sid.run(history.top(Board::Land, Period::AllTime, 1)).unwrap().players, 2);

    let end = all.last().unwrap()["cursor"].as_str().unwrap();
    let mut subscription = history.follow(EventFilter::default(), PageStart::After(end.parse().unwrap()));
    let (mut socket, _) = Viewer::welcomed(&cluster.http(N2), "a-client-of-events", None);
    socket.send(&json!({ "type": "events", "id": 1, "after": end, "wait_ms": 10_000 }));
    let following = cli.spawn(&format!("events --follow --after {end}"));
    claim(&manny, 9);
    let polled = page(&anybody, &format!("/v1/events?after={end}&wait_ms=10000"));
    assert_eq!(types(&polled), ["claimed"]);
    assert_eq!(socket.control("events")["result"]["events"], json!(polled));
    assert_eq!(as_sid.run(subscription.next()).unwrap().id.to_string(), polled[0]["id"]);
    until_contains(polled[0]["id"].as_str().unwrap(), || following.stdout());

    assert_eq!(anybody.get(&format!("/v1/events?after={}", "0".repeat(32))).problem(410), "cursor-gone");
    assert_eq!(anybody.get("/v1/events?type=claim").problem(400), "bad-request");
    cluster.end();
}

#[test]
fn the_feed_goes_on_after_the_service_and_all_nodes_were_killed() {
    let mut cluster = Cluster::prepare("feed-restart", SMALL);
    cluster.found();
    cluster.run_nodes(&THREE);
    let (cli, sid) = (cluster.cli(), Api::enter(&cluster, N1, "sid"));
    claim(&sid, 0);
    assert_eq!(sid.get("/v1/rankings/land").problem(503), "no-history");
    assert_eq!(cli.json("events --timeout 1s", 4)["reason"], "no_history");

    let mut first = service(&cluster, "");
    (1..4).for_each(|nth| claim(&sid, nth));
    let before = events(&cli, "");
    assert_eq!(types(&before), ["claimed"; 3], "the feed begins with the service");
    first.signal(Signal::KILL);
    first.wait_ended(LONG);
    (4..6).for_each(|nth| claim(&sid, nth));
    cluster.kill_together(&THREE);
    cluster.run_nodes(&THREE);

    let mut second = service(&cluster, "");
    let after = events(&cli, "");
    assert_eq!((&after[..3], types(&after[3..])), (&before[..], vec!["claimed"; 2]));
    assert_eq!(cli.json("ranking land", 0)["entries"][0]["score"], 6);
    second.signal(Signal::TERM);
    assert!(second.wait_ended(LONG).success(), "{}", second.stderr());

    let _third = service(&cluster, "--keep-events 2");
    let resume = format!("/v1/events?after={}", before[0]["cursor"].as_str().unwrap());
    let gone = until("the oldest events expire", LONG, || {
        Some(sid.get(&resume)).filter(|it| it.status == 410).ok_or(String::new())
    });
    assert_eq!(gone.expect(410)["oldest"], after[2]["cursor"]);
    assert_eq!(cli.json("ranking land", 0)["entries"][0]["score"], 6, "rankings outlive their events");
}
