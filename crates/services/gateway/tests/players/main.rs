//! Tests whole gateways in front of fake nodes, over HTTP and the WebSocket.
#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod gateways;
#[allow(dead_code, reason = "the SDK's tests need all of it")]
#[path = "../../../../io/client/tests/sdk/nodes.rs"]
mod nodes;

use auth::{Subject, Token, TokenKey};
use gateway::Timeouts;
use gateways::{Gateways, two_fields_of_a_shard};
use serde_json::json;
use std::time::{Duration, Instant};
use transport::ClusterId;
use world::Millis;

#[tokio::test]
async fn a_reused_number_is_refused_on_every_gateway_and_a_retry_gets_the_first_answer() {
    let gateways = Gateways::start().await;
    let token = gateways.token("scrat");
    // Both fields are on one shard, which remembers one answer for each number.
    let (here, there) = two_fields_of_a_shard();
    let claim = |id: u32, (x, y): (u32, u32)| json!({"type": "command", "id": id, "number": 1, "floor": 1, "do": "claim", "x": x, "y": y});
    let mut first = gateways.socket(0, "one-client-of-two-programs", &token).await;
    first.send(&claim(1, here)).await;
    let claimed = first.expect_message("answer").await;
    assert_eq!(claimed["result"]["outcome"], "claimed", "{claimed}");
    for gateway in [0, 1] {
        let mut second = gateways.socket(gateway, "one-client-of-two-programs", &token).await;
        second.send(&claim(2, there)).await;
        let refused = second.expect_message("problem").await;
        assert_eq!(
            (&refused["id"], &refused["problem"]["type"]),
            (&json!(2), &json!("urn:icefarm:problem:key-reused"))
        );
        second.send(&claim(3, here)).await;
        let again = second.expect_message("answer").await;
        assert_eq!((&again["id"], &again["result"]["outcome"]), (&json!(3), &json!("claimed")));
        assert_eq!(again["result"]["field"], claimed["result"]["field"]);
    }
    // The second gateway has no record of the number 2. Of an `each`, every field has an answer of its own.
    first
        .send(&json!({"type": "command", "id": 4, "number": 2, "floor": 1, "do": "claim", "x": here.0, "y": here.1}))
        .await;
    assert_eq!(first.expect_message("answer").await["result"]["reason"], "already_owned");
    let mut third = gateways.socket(1, "one-client-of-two-programs", &token).await;
    let each = json!({"type": "each", "id": 5, "number": 2, "floor": 1, "do": "claim", "fields": [there, there]});
    third.send(&each).await;
    let mut outcomes = [third.expect_message("answer").await, third.expect_message("answer").await];
    outcomes.sort_by_key(|answer| answer["id"].as_u64());
    let outcomes = outcomes.map(|answer| answer["result"]["outcome"].clone());
    assert_eq!(outcomes, [json!("invalid"), json!("claimed")]);
}

#[tokio::test]
async fn invalid_coordinates_are_refused_with_the_value_and_the_range() {
    let gateways = Gateways::start().await;
    let token = gateways.token("scrat");
    let range = "0 to 999999";
    for (what, body, words) in [
        ("GET /v1/view?x=-5&y=1", "", ["'-5,1' is not a field", range]),
        ("GET /v1/view?x=1000000&y=1", "", ["1000000,1 is off the grid", range]),
        ("GET /v1/view?x=5&y=1&w=-3", "", ["w=-3", "1 to 65536"]),
        ("GET /v1/view?x=5", "", ["the query", "`y`"]),
        ("GET /v1/fields/-5/1", "", ["'-5,1' is not a field", range]),
        ("POST /v1/trades", r#"{"with": "sid", "want": {"fields": [[-1, 5]]}}"#, ["[-1,5] is not a field", range]),
        ("POST /v1/fields/tend", r#"{"fields": [[-1, 5]]}"#, ["[-1,5] is not a field", range]),
    ] {
        let (status, problem) = gateways.request(0, what, &token, body).await;
        let detail = problem["detail"].as_str().unwrap_or_default();
        assert!(status == 400 && words.iter().all(|word| detail.contains(word)), "{what}: {problem}");
        assert!(!detail.contains("digit") && !detail.contains("column"), "the parser's words: {detail}");
    }
}

#[tokio::test]
async fn an_invalid_token_is_refused_with_a_hint_to_the_recovery_code() {
    let gateways = Gateways::start().await;
    let claims = Token::new(ClusterId(7), Subject::Player("scrat".parse().unwrap()), Millis(0));
    let others = TokenKey::create().unwrap().issue(&claims);
    for token in ["12", &others.to_hex()] {
        let (status, problem) = gateways.request(0, "GET /v1/trades", token, "").await;
        assert_eq!((status, &problem["type"]), (401, &json!("urn:icefarm:problem:bad-token")));
        let detail = problem["detail"].as_str().unwrap_or_default();
        assert!(detail.contains("`POST /v1/players`") && detail.contains("`recovery_code`"), "{problem}");
    }
}

#[tokio::test]
async fn only_large_answers_are_compressed() {
    let gateways = Gateways::start().await;
    assert!(gateways.compresses("/openapi.json").await);
    assert!(!gateways.compresses("/v1/fields/7/7").await);
}

#[tokio::test]
async fn ping_frames_keep_a_socket_open_and_silence_closes_it() {
    let socket_idle = Duration::from_secs(2);
    let gateways = Gateways::start_with(Timeouts { socket_idle, ..Timeouts::default() }).await;
    let mut socket = gateways.socket(0, "a-client-that-only-pings", &gateways.token("scrat")).await;
    let began = Instant::now();
    while began.elapsed() < socket_idle + socket_idle / 4 {
        assert_eq!(socket.ping_frame().await, [7]);
    }
    assert_eq!(socket.expect_message("bye").await["problem"]["type"], "urn:icefarm:problem:late");
}

#[tokio::test]
async fn a_quiet_socket_is_pinged_and_its_automatic_pongs_do_not_keep_it_open() {
    let gateways = Gateways::start_with(Timeouts { socket_idle: Duration::from_secs(4), ..Timeouts::default() }).await;
    let mut socket = gateways.socket(0, "a-page-that-is-frozen", &gateways.token("scrat")).await;
    socket.expect_ping().await;
    assert_eq!(socket.expect_message("bye").await["problem"]["type"], "urn:icefarm:problem:late");
}

#[tokio::test]
async fn a_page_of_another_origin_can_read_that_its_request_has_timed_out() {
    let gateways = Gateways::start_with(Timeouts { response: Duration::from_millis(300), ..Timeouts::default() }).await;
    let head = gateways.stalled_request().await;
    assert!(head.starts_with("HTTP/1.1 503"), "{head}");
    assert!(head.contains("access-control-allow-origin: https://game.example"), "{head}");
}
