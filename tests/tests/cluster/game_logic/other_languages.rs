//! What the serializers and HTTP libraries of other languages send.

use super::*;
use cluster_tests::http_server::{HttpServer, response};

#[test]
fn nulls_empty_texts_whole_floats_and_escapes_mean_what_their_writer_meant() {
    let mut cluster = founded("serializers");
    let server = HttpServer::start();
    cluster.use_game_server(&server.url);
    // Each call below counts as 18 commands, so a fast machine would exceed the usual burst.
    cluster.configure(N1, &["commands_per_s = 100000"]);
    cluster.up();
    let sid = farmer(&cluster);
    let answer = |body: &str| {
        let response = response("200 OK", body);
        server.answer(move |_| response.clone());
    };

    // 31 letters and their quotes fill the collection `flags`.
    let escaped = |letters| format!("\"{}\"", r"\u044f".repeat(letters));
    let flags = format!(r#""documents":{{"flags":{{"value":{}}}}}"#, escaped(31));
    for (body, status) in [
        (r#"{"result":null,"change":{"charge":1.0,"grant":null,"documents":[]},"refuse":""}"#, 200),
        ("\u{feff}[]", 200),
        (&format!(r#"{{"result":{},"change":{{{flags}}}}}"#, escaped(2_000)), 200),
        (r#"{"result":null,"change":{"charge":0,"documents":null},"refuse":"No"}"#, 409),
        (r#"{"refuse":""}"#, 409),
        (r#"{"change":{"charge":1},"refuse":"No"}"#, 502),
    ] {
        answer(body);
        assert_eq!(sid.ask("POST /v1/calls/any", &[], Some(&escaped(3_000))).status, status, "{body}");
    }

    answer(r#"{"allow":false,"refuse":""}"#);
    assert_eq!(sid.command(AT, "plant", &json!({"crop": "lichen"})).expect(409)["reason"], "refused");
    answer(r#"{"allow":true,"refuse":""}"#);
    sid.command(AT, "plant", &json!({"crop": "lichen"})).expect(200);
    sid.command(AT, "offer", &json!({"price": 5.0})).expect(200);

    let change = format!(r#"{{"key":"k","reason":null,{flags}}}"#);
    let changed = service(&cluster, "write").ask("POST /v1/players/sid/change", &[], Some(&change));
    assert_eq!(changed.expect(200)["outcome"], "changed");
    let write = |letters| sid.ask(&format!("PUT {SIGN}"), &[], Some(&format!(r#"{{"value":{}}}"#, escaped(letters))));
    assert_eq!([write(99).status, write(100).status], [200, 413]);
    cluster.cli().json(&format!("data write 30980,8190 sign {}", escaped(98)), 0);
    assert_eq!(sid.get(&format!("{SIGN}?read=strong")).expect(200)["value"], "я".repeat(98));
}

#[test]
fn a_request_whose_if_match_does_not_hold_gets_412_and_changes_nothing() {
    let mut cluster = founded("preconditions");
    cluster.up();
    let sid = farmer(&cluster);
    let studio = service(&cluster, "read,write");
    let flags = "/v1/players/sid/data/flags";

    for (api, path) in [(&sid, SIGN), (&studio, flags)] {
        let write = |name, tag: &str| api.ask(&format!("PUT {path}"), &[(name, tag)], Some(r#"{"value":1}"#));
        let read = |name, tag: &str| api.ask(&format!("GET {path}?read=strong"), &[(name, tag)], None);
        let remove = |tag: &str| api.ask(&format!("DELETE {path}"), &[("If-Match", tag)], None);

        assert_eq!(write("If-Match", "*").problem(412), "precondition-failed");
        let first = write("If-None-Match", "*").header("etag").unwrap();
        let second = write("If-Match", &format!("\"7\", W/{first}")).header("etag").unwrap();
        for wrong in [&first, "\"abc\"", "\"18446744073709551615\""] {
            assert_eq!(
                [write("If-Match", wrong), remove(wrong), read("If-Match", wrong)].map(|it| it.status),
                [412; 3]
            );
        }
        assert_eq!([write("If-None-Match", "*").status, read("If-None-Match", &second).status], [412, 304]);

        assert_eq!(read("If-None-Match", &first).header("etag").unwrap(), second);
        assert_eq!(remove(&second).expect(200)["outcome"], "removed");
    }
    assert_eq!(sid.ask(&format!("DELETE {flags}"), &[("If-Match", "*")], None).status, 403);

    let keyed = [("If-Match", "*"), ("Idempotency-Key", "once")];
    put(&sid, SIGN, &json!({"value": 1})).expect(200);
    let write = || sid.ask(&format!("PUT {SIGN}"), &keyed, Some(r#"{"value": 2}"#)).expect(200)["version"].take();
    assert_eq!(write(), write());
}
