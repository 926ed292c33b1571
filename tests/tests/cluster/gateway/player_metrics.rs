//! The gateway counts players' requests by kind, transport and outcome.

use super::*;
use cluster_tests::viewer::Viewer;

fn requests(kind: &str, transport: &str, outcome: &str) -> String {
    format!(r#"icefarm_gateway_player_requests_total{{kind="{kind}",transport="{transport}",outcome="{outcome}"}}"#)
}

/// The requests of this kind over HTTP that have a latency.
fn timed(kind: &str) -> String {
    format!(r#"icefarm_gateway_player_request_seconds_count{{kind="{kind}",transport="http"}}"#)
}

fn claim(number: u32) -> Value {
    let (x, y) = field(number);
    json!({"type": "command", "id": number, "number": number, "floor": number, "do": "claim", "x": x, "y": y})
}

#[test]
fn successes_players_mistakes_and_an_outage_have_different_outcomes() {
    let cluster = Cluster::start("player-metrics", SMALL);
    let count = |kind, transport, outcome| cluster.metric(N1, &requests(kind, transport, outcome));
    assert_eq!((count("call", "socket", "internal"), cluster.metric(N1, &timed("call"))), (0, 0));

    let scrat = Api::enter(&cluster, N1, "scrat");
    scrat.command(field(0), "claim", &json!({})).expect(200);
    scrat.command(field(0), "claim", &json!({})).expect(409);
    Api::of(&cluster, N1).command(field(0), "claim", &json!({})).problem(401);
    let commands = ["ok", "rejected", "unauthorized"].map(|outcome| count("command", "http", outcome));
    assert_eq!((count("entry", "http", "ok"), commands, cluster.metric(N1, &timed("command"))), (1, [1; 3], 2));

    // Any stranger can ask for a call in a world without a game server, which must not page anybody.
    assert_ne!(scrat.post("/v1/calls/fish", &json!({})).status, 200);
    assert_eq!(count("call", "http", "rejected"), 1);

    scrat.get("/v1/cluster").expect(200);
    scrat.get("/v1/events?wait_ms=100").problem(503);
    assert_eq!((count("read", "http", "ok"), count("history", "http", "unavailable")), (0, 1));
    assert_eq!(cluster.metric(N1, &timed("history")), 0, "a long poll has a latency");

    let (mut page, _) = Viewer::welcomed(&cluster.http(N1), "an-instance-of-the-page", scrat.token.as_deref());
    page.send(&claim(1));
    page.control("answer");
    page.send(&json!({"type": "request", "id": 2, "path": "/v1/rules"}));
    page.control("response");
    assert_eq!(["entry", "command", "read"].map(|kind| count(kind, "socket", "ok")), [1; 3]);

    // A command on many fields has status 200 even if it fails on each.
    cluster.kill_together(&[N2, N3]);
    page.send(&claim(3));
    scrat.post("/v1/fields/claim", &json!({"fields": [field(4), field(5)]})).expect(200);
    page.control("answer");
    let failures = |transport| count("command", transport, "unavailable") + count("command", transport, "timed_out");
    assert_eq!((failures("http"), failures("socket")), (1, 1));
}
