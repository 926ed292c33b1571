//! An invalid WebSocket message gets a `problem` reply, or closes its own connection only.

use super::*;
use cluster_tests::viewer::Viewer;

#[test]
fn an_invalid_message_closes_only_its_socket_with_a_reason() {
    let cluster = Cluster::start("gateway-invalid", SMALL);
    let http = cluster.http(N1);
    let (mut bystander, _) = Viewer::welcomed(&http, "somebody-who-behaves", None);
    let hello = json!({"type": "hello", "protocol": 1, "client": "somebody-who-does-not"});
    let closes = |send: &dyn Fn(&mut Viewer), code: u16, word: &str| {
        let mut viewer = Viewer::connect(&http);
        send(&mut viewer);
        let (found, reason, goodbye) = viewer.closed();
        assert_eq!(found, code, "{reason} {goodbye}");
        assert!(reason.contains(word) && goodbye["title"].is_string(), "'{word}' in {reason} {goodbye}");
    };
    closes(&|viewer| viewer.send(&json!({"type": "ping", "id": 1})), 1008, "hello");
    closes(&|viewer| viewer.send_bytes(vec![0xc1; 40]), 1002, "not a message");
    closes(&|viewer| viewer.send_unframed(&[0x83, 0x80, 0, 0, 0, 0]), 1002, "opcode");
    closes(&|viewer| viewer.send_text("hello"), 1003, "text");
    closes(&|viewer| viewer.send(&json!({"type": "hello", "protocol": 2, "client": "x".repeat(20)})), 1008, "protocol");
    closes(&|viewer| viewer.send(&json!({"type": "hello", "protocol": 1, "client": "x"})), 1008, "client");
    let token = json!({"type": "hello", "protocol": 1, "client": "x".repeat(20), "token": "00"});
    closes(&|viewer| viewer.send(&token), 1008, "token");
    for size in [20 << 10, 5 << 20] {
        let large = |viewer: &mut Viewer| {
            viewer.send(&hello);
            let _ = viewer.control("welcome");
            viewer.send_bytes(vec![0xc1; size]);
        };
        closes(&large, 1009, "16384");
    }
    let stubborn = |viewer: &mut Viewer| {
        viewer.send(&hello);
        for _ in 0..16 {
            viewer.send_bytes(vec![0xc1; 4]);
        }
    };
    closes(&stubborn, 1002, "not a message");

    for (message, word) in [
        (json!({"type": "hello", "protocol": 1, "client": "x".repeat(20)}), "already"),
        (json!({"type": "look", "id": 1, "level": 8, "x": 0, "y": 0, "w": 1, "h": 1}), "level"),
        (json!({"type": "look", "id": 1, "level": 0, "x": 0, "y": 0, "w": 0, "h": 1}), "nothing"),
        (json!({"type": "look", "id": 1, "level": 0, "x": 1_000_000, "y": 0, "w": 1, "h": 1}), "off the grid"),
        (json!({"type": "look", "id": 1, "level": 0, "x": 0, "y": 0, "w": 2_000, "h": 1}), "1024"),
        (json!({"type": "look", "id": 1, "level": 0, "x": 0, "y": 0, "w": 1_024, "h": 1_024}), "128"),
        (json!({"type": "look", "id": 1, "level": 0, "x": 0, "y": 0, "w": 1, "h": 1, "read": "perhaps"}), "perhaps"),
        (json!({"type": "field", "id": 1, "x": 0, "y": 1_000_000}), "off the grid"),
        (json!({"type": "command", "id": 1, "number": 1, "floor": 1, "do": "claim", "x": 0, "y": 0}), "token"),
        (json!({"type": "dance"}), "dance"),
    ] {
        bystander.send(&message);
        let problem = bystander.control("problem");
        assert!(problem["problem"].to_string().contains(word), "'{word}' in {problem}");
    }
    bystander
        .send(&json!({"type": "command", "id": 9, "number": 1, "floor": 1, "do": "plant", "x": 0, "y": 0, "crop": 0}));
    assert_eq!(bystander.control("problem")["id"], 9, "whoever said it waits for an answer");
    bystander.send(&json!({"type": "ping", "id": 7}));
    assert_eq!(bystander.control("pong")["id"], 7);
    cluster.end();
}

/// Random bytes, and messages of the protocol with random bytes in them.
#[test]
#[ignore = "takes a long time"]
fn ten_thousand_broken_messages_break_nothing() {
    let cluster = Cluster::start("gateway-broken", SMALL);
    let http = cluster.http(N1);
    let look =
        json!({"type": "look", "id": 1, "level": 0, "x": 30_930, "y": 8_190, "w": 64, "h": 64, "have": [[1, 2, 3, 4]]});
    let good = rmp_serde::to_vec_named(&look).expect("the message serializes");
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    let mut random = move |sides: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(state >> 33).unwrap_or(0) % sides
    };
    for _ in 0..625 {
        let (mut viewer, _) = Viewer::welcomed(&http, "somebody-who-is-broken", None);
        for _ in 0..16 {
            let mut bytes = good.clone();
            for _ in 0..=random(4) {
                let at = random(bytes.len());
                bytes[at] = u8::try_from(random(256)).unwrap_or(0);
            }
            bytes.truncate(1 + random(bytes.len()));
            viewer.send_bytes(bytes);
        }
        // However the gateway took these messages, it answers the last one.
        while viewer
            .receive_control()
            .is_some_and(|message| message["type"] != "problem" && message["type"] != "looking")
        {}
    }
    let (mut bystander, _) = Viewer::welcomed(&http, "somebody-who-behaves", None);
    bystander.look(VIEW, &json!([]));
    assert_eq!(bystander.seen().land.len(), 4);
    cluster.end();
}
