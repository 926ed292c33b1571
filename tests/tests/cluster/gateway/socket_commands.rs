//! Commands over a WebSocket take effect once, whichever node receives them again.

use super::*;
use cluster_tests::viewer::Viewer;

#[test]
fn a_viewer_plays_over_its_socket_and_a_repetition_elsewhere_hears_the_first_answer() {
    let cluster = Cluster::start("gateway-play", SMALL);
    let scrat = Api::enter(&cluster, N1, "scrat");
    let claim = json!({"type": "command", "id": 9, "number": 1, "floor": 1, "do": "claim", "x": 30_930, "y": 8_190, "character": "mammoth"});
    let (mut viewer, welcome) = Viewer::welcomed(&cluster.http(N1), "one-instance-of-a-page", scrat.token.as_deref());
    assert_eq!(welcome["player"], "scrat");
    viewer.send(&claim);
    let answer = viewer.control("answer");
    assert_eq!(
        (&answer["id"], &answer["number"], &answer["result"]["outcome"]),
        (&json!(9), &json!(1), &json!("claimed"))
    );

    let (mut elsewhere, _) = Viewer::welcomed(&cluster.http(N2), "one-instance-of-a-page", scrat.token.as_deref());
    elsewhere.send(&claim);
    let again = elsewhere.control("answer");
    assert_eq!((&again["id"], &again["number"]), (&answer["id"], &answer["number"]));
    for key in ["outcome", "field"] {
        assert_eq!(again["result"][key], answer["result"][key]);
    }
    let (mut another, _) = Viewer::welcomed(&cluster.http(N3), "another-instance-of-it", scrat.token.as_deref());
    another.send(&claim);
    assert_eq!(another.control("answer")["result"]["reason"], "already_owned", "its number 1 is another command");
    another.send(&json!({"type": "field", "id": 10, "x": 30_930, "y": 8_190}));
    assert_eq!(another.control("answer")["result"]["field"]["owner"], "scrat");

    // What a client has seen elsewhere, it also sees here.
    let read = json!({"type": "field", "id": 12, "x": 30_930, "y": 8_190, "read": "session"});
    another.send(&read);
    let receipt = another.control("answer")["result"]["receipt"].clone();
    assert_eq!(receipt["level"], "session");
    let mut returning = Viewer::connect(&cluster.http(N3));
    let seen = json!([[receipt["shard"], 1_000_000]]);
    returning.send(&json!({"type": "hello", "protocol": 1, "client": "one-that-was-elsewhere", "seen": seen}));
    returning.control("welcome");
    returning.send(&read);
    assert_eq!(returning.control("answer")["result"]["receipt"]["level"], "strong", "no replica could show it yet");

    another.send(&json!({"type": "ping", "id": 11}));
    assert!(another.control("pong")["time_ms"].as_u64() > Some(1_600_000_000_000));
    cluster.end();
}
