//! The message `request` reaches the routes for playing, and no others.

use super::*;
use cluster_tests::must;
use cluster_tests::viewer::Viewer;

fn send(viewer: &mut Viewer, mut request: Value) {
    request["type"] = json!("request");
    request["id"] = json!(7);
    viewer.send(&request);
}

/// The status and the body.
fn exchange(viewer: &mut Viewer, request: Value) -> (Value, Value) {
    send(viewer, request);
    let response = viewer.control("response");
    assert_eq!(response["id"], 7);
    (response["status"].clone(), must(serde_json::from_str(response["body"].as_str().unwrap_or_default())))
}

#[test]
fn a_socket_serves_play_as_http_does_and_leaves_the_rest_to_http() {
    let cluster = Cluster::start("socket-requests", SMALL);
    let scrat = Api::enter(&cluster, N1, "scrat");
    let _sid = Api::enter(&cluster, N1, "sid");
    let (mut viewer, _) = Viewer::welcomed(&cluster.http(N1), "a-page-without-http", scrat.token.as_deref());

    assert_eq!(exchange(&mut viewer, json!({"path": "/v1/me"})).0, 401);
    assert_eq!(exchange(&mut viewer, json!({"path": "/v1/me", "token": scrat.token})).1["player"]["name"], "scrat");

    // A retry over HTTP, at another gateway, is the same command.
    let body = r#"{"with": "sid", "give": {"acorns": 1}}"#;
    let key = "a-key-for-both-transports";
    let offer = json!({"method": "POST", "path": "/v1/trades", "token": scrat.token, "key": key, "body": body});
    let (_, offered) = exchange(&mut viewer, offer);
    let repeated = scrat.at(&cluster, N2).ask("POST /v1/trades", &[("idempotency-key", key)], Some(body)).expect(201);
    assert!(offered["trade"].is_string() && offered["trade"] == repeated["trade"], "{offered} {repeated}");

    for line in [
        "GET /v1/cluster",
        "GET /metrics",
        "GET /v1/ws",
        "GET /v1/me/../cluster",
        "POST /v1/players",
        "POST /v1/players/sid/ban",
    ] {
        let (method, path) = line.split_once(' ').unwrap();
        assert_eq!(exchange(&mut viewer, json!({"method": method, "path": path})).0, 404, "{line}");
    }
    for malformed in [json!({"path": "/v1/ me"}), json!({"path": "/v1/me", "token": "a\r\nx-forwarded-for: 10.0.0.1"})]
    {
        send(&mut viewer, malformed);
        assert_eq!(viewer.control("problem")["problem"]["status"], 400);
    }
}

#[test]
fn a_read_of_more_than_64_kib_is_left_to_http() {
    let cluster = Cluster::start("socket-large", SMALL);
    for row in 0..16 {
        let fields: Vec<_> = (0..64).map(|column| [30_912 + column, 8_176 + row]).collect();
        let _ = Api::enter(&cluster, N1, &format!("farmer{row}")).post("/v1/fields/claim", &json!({"fields": fields}));
    }

    let (mut viewer, _) = Viewer::welcomed(&cluster.http(N1), "a-page-without-http", None);
    send(&mut viewer, json!({"path": "/v1/view?x=30912&y=8128&w=64&h=64&read=strong"}));
    assert_eq!(viewer.control("problem")["problem"]["status"], 413);
}
