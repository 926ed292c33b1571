//! Documents through HTTP, the WebSocket and the command line, and where else they appear.

use cluster_tests::backup::{await_point, restore};
use cluster_tests::feed::{events, types};
use cluster_tests::http_server::HttpServer;
use cluster_tests::studio::{AT, SIGN, farmer, founded, put, service};
use cluster_tests::viewer::Viewer;
use cluster_tests::{Api, LONG, N1, N2, N3, until};
use serde_json::{Value, json};

const NOTES: &str = "/v1/players/sid/data/notes";
const FLAGS: &str = "/v1/players/sid/data/flags";

#[test]
fn a_document_keeps_its_text_its_permissions_its_versions_and_its_limits() {
    let mut cluster = founded("documents");
    cluster.up();
    let (sid, scrat, anybody) = (farmer(&cluster), Api::enter(&cluster, N2, "scrat"), Api::of(&cluster, N3));
    assert_eq!(anybody.get(SIGN).problem(404), "no-such-document");
    assert_eq!(anybody.get("/v1/fields/1/1/data/notes").problem(400), "unknown-entry");

    let text = r#"{"z":"<img src=x onerror=alert(1)>\u0000","a":[1.10,-123456789012345678901234567890]}"#;
    let written =
        sid.ask(&format!("PUT {SIGN}"), &[], Some(&format!("\u{feff}{{ \"value\": {text}, \"version\": 0 }}\r\n")));
    let (first, session) = (written.expect(200)["version"].clone(), written.header("icefarm-session").unwrap());
    for query in ["read=strong", "read=session", "sla=strong@5s=1"] {
        let read = anybody.ask(&format!("GET {SIGN}?{query}"), &[("Icefarm-Session", &session)], None);
        assert!(read.expect(200)["version"] == first && read.body.contains(text), "{}", read.body);
    }
    for level in ["eventual", "bounded:5000"] {
        let read = until("a replica has it", LONG, || match anybody.get(&format!("{SIGN}?read={level}")) {
            read if read.status == 200 => Ok(read),
            read => Err(read.body),
        });
        assert_eq!(read.expect(200)["receipt"]["level"], level);
    }

    let stale = put(&sid, SIGN, &json!({"value": 1, "version": 1})).expect(409);
    assert_eq!(json!([stale["reason"], stale["version"]]), json!(["stale_version", first]));
    assert_eq!(sid.ask(&format!("DELETE {SIGN}?version=1"), &[], None).status, 409);
    assert_eq!(
        sid.ask(&format!("DELETE {SIGN}"), &[], Some(&json!({"version": first}).to_string())).expect(200)["outcome"],
        "removed"
    );
    assert_eq!(put(&sid, SIGN, &json!({"value": 1, "version": first})).status, 409);

    let (one, reader) = (json!({"value": 1}), service(&cluster, "read"));
    assert_eq!(put(&scrat, SIGN, &one).expect(409)["reason"], "not_owner");
    assert_eq!(
        [put(&scrat, NOTES, &one), put(&sid, FLAGS, &one), put(&reader, FLAGS, &one), put(&anybody, NOTES, &one)]
            .map(|it| it.status),
        [403, 403, 403, 401]
    );
    put(&service(&cluster, "write"), FLAGS, &one).expect(200);
    assert_eq!(
        [&anybody, &sid, &service(&cluster, "write"), &reader].map(|api| api.get(FLAGS).status),
        [403, 403, 403, 200]
    );

    let nested = format!("{{\"value\":{}{}}}", "[".repeat(1_000), "]".repeat(1_000));
    let too_deep = sid.ask(&format!("PUT {NOTES}"), &[], Some(&nested));
    assert!(too_deep.status == 400 && too_deep.body.contains("32 deep"), "{}", too_deep.body);
    for bytes in [199, 2_000] {
        assert_eq!(put(&sid, SIGN, &json!({"value": "x".repeat(bytes)})).problem(413), "too-large");
    }
    let large = json!({"value": "x".repeat(15_000)});
    let refusal = (0..200).map(|_| put(&sid, NOTES, &large).status).find(|status| *status != 200);
    assert_eq!(refusal, Some(429));
}

#[test]
fn documents_are_pushed_fed_exported_and_restored_and_a_deletion_removes_them() {
    let mut cluster = founded("documents-everywhere");
    cluster.up_with(&["--history"]);
    let (cli, sid, studio) = (cluster.cli(), farmer(&cluster), service(&cluster, "write,export"));
    cli.retry("events");
    put(&sid, "/v1/fields/30980/8190/data/cache", &json!({"value": "gold"})).expect(200);
    put(&sid, SIGN, &json!({"value": "Hello"})).expect(200);
    put(&studio, FLAGS, &json!({"value": "cheat"})).expect(200);

    let mut neighbour = Viewer::following(&cluster.http(N3), None, "documents");
    neighbour.look((AT.0, AT.1, 1, 1), &json!([]));
    let mut sees = |text: Value| {
        neighbour.until("the sign is pushed", |it| it.seen().documents.get("sign").is_some_and(|row| row.1 == text));
    };
    sees(json!("\"Hello\""));
    cli.json("data remove 30980,8190 sign", 0);
    sees(Value::Null);
    cli.json("data write 30980,8190 sign [-1.5] --as sid --if-version 0", 0);
    sees(json!("[-1.5]"));
    assert_eq!(neighbour.seen().documents.len(), 1, "the cache is private");

    let mut page = Viewer::following(&cluster.http(N2), sid.token.as_deref(), "me");
    assert_eq!(page.control("me")["documents"], Value::Null);
    let version = put(&sid, NOTES, &json!({"value": {"a": 1}})).expect(200)["version"].clone();
    let me = page.control_where("me", |me| !me["documents"].is_null());
    assert_eq!(me["documents"], json!({"notes": {"value": "{\"a\":1}", "version": version}}));

    let feed = events(&cli, "--type document_written --type document_removed");
    let signs: Vec<Value> = feed.iter().filter(|event| event["document"]["collection"] == "sign").cloned().collect();
    assert_eq!(types(&signs), ["document_written", "document_removed", "document_written"]);
    assert_eq!(
        json!([signs[0]["player"], signs[0]["field"], signs[0]["document"]["value"]]),
        json!(["sid", AT, "Hello"])
    );
    assert!(!sid.get("/v1/events?sync=true").expect(200).to_string().contains("document"));

    let exported = |api: &Api| {
        let documents = api.get("/v1/players/sid/export").expect(200)["documents"].take();
        documents.as_array().unwrap().iter().map(|it| it["collection"].clone()).collect::<Value>()
    };
    assert_eq!(exported(&sid), json!(["notes", "cache", "sign"]));
    assert_eq!(sid.get("/v1/players/sid/export").expect(200)["actions"], json!([]));
    assert_eq!(exported(&studio), json!(["flags", "notes", "cache", "sign"]));

    let archiver = cli.spawn("admin backup create archive --follow --json");
    let time = await_point(&archiver);
    drop(archiver);
    let lost = put(&sid, NOTES, &json!({"value": 2})).expect(200)["version"].clone();
    restore(&mut cluster, &cli, &format!("archive --at {time} --keys old"), 1);
    assert_eq!(cli.json("data read sid notes", 0)["version"], version);
    assert_eq!(cli.json("data read 30980,8190 cache --as sid", 0)["value"], "gold");
    assert!(cli.json("data write sid notes 3", 0)["version"].as_u64() > lost.as_u64());

    let _ = cli.words("admin player delete sid").expect(0);
    for target in ["sid notes", "sid flags", "30980,8190 sign"] {
        until("the document is gone", LONG, || match cli.words(&format!("data read {target} --json")).json() {
            answer if answer["reason"] == "no_such_document" => Ok(()),
            answer => Err(answer.to_string()),
        });
    }
}

#[test]
fn the_events_of_a_deleted_player_lose_their_values() {
    let mut cluster = founded("documents-deleted");
    cluster.up();
    let _history = cluster_tests::feed::service(&cluster, "");
    let (cli, sid) = (cluster.cli(), farmer(&cluster));
    for path in [NOTES, SIGN] {
        put(&sid, path, &json!({"value": "my address"})).expect(200);
    }
    put(&Api::enter(&cluster, N1, "fred"), "/v1/players/fred/data/notes", &json!({"value": "an insult"})).expect(200);
    let written = || json!(events(&cli, "--type document_written")).to_string();
    assert_eq!(written().matches("my address").count(), 2);

    let _ = cli.words("admin player ban fred").expect(0);
    let _ = cli.words("admin player delete sid").expect(0);
    let (queried, receiver) = (written(), HttpServer::start());
    let (url, secret) = (&receiver.url, "QUJD".repeat(10));
    let hook = format!(
        "webhook = [{{ name = 'late', url = '{url}', secret = 'whsec_{secret}', types = ['document_written'], from = 'oldest' }}]"
    );
    std::fs::write(cluster.folder().join("history/webhooks.toml"), hook).unwrap();
    let delivered = until("the webhook has all events", LONG, || {
        let bodies: String = receiver.requests().iter().map(|it| String::from_utf8_lossy(&it.body)).collect();
        if bodies.matches("\"timestamp\"").count() >= 3 { Ok(bodies) } else { Err(bodies) }
    });

    for text in [queried, delivered] {
        assert!(!text.contains("my address") && text.contains("an insult"), "{text}");
    }
}
