//! Webhooks whose receivers refuse, whose entries change, and whose service loses its disk.

use super::*;
use cluster_tests::http_server::{HttpServer, Request, response};

/// Writes `webhooks.toml` with one entry for claims, or with none.
fn configure(cluster: &Cluster, url: Option<&str>) {
    let (folder, secret) = (cluster.folder().join("history"), "QUJD".repeat(10));
    let entry =
        |url| format!("[[webhook]]\nname = 'stats'\nurl = '{url}'\nsecret = 'whsec_{secret}'\ntypes = ['claimed']\n");
    must(fs::create_dir_all(&folder).and_then(|()| fs::write(folder.join("next"), url.map(entry).unwrap_or_default())));
    must(fs::rename(folder.join("next"), folder.join("webhooks.toml")));
}

/// Waits until the receiver has had exactly these deliveries, each named by its player or as `gap`.
fn await_deliveries(receiver: &HttpServer, expected: &[&str]) {
    let name = |request: &Request| {
        let event = must(serde_json::from_slice::<Value>(&request.body))["data"].take();
        event[if event["type"] == "gap" { "type" } else { "player" }].clone()
    };
    until(&format!("the deliveries are {expected:?}"), LONG, || {
        let names: Vec<Value> = receiver.requests().iter().map(name).collect();
        if names == expected { Ok(()) } else { Err(format!("{names:?}")) }
    });
}

/// The environment of a system without root certificates.
pub fn without_roots(cluster: &Cluster) -> Vec<(&'static str, String)> {
    let absent = cluster.folder().join("no-certificates").display().to_string();
    vec![("SSL_CERT_FILE", absent.clone()), ("SSL_CERT_DIR", absent)]
}

#[test]
fn a_receiver_gets_a_gap_after_the_service_has_lost_its_disk() {
    let (cluster, receiver) = (Cluster::start("webhook-gap", SINGLE), HttpServer::start());
    configure(&cluster, Some(&receiver.url));
    let first = service(&cluster, "");
    claim_nth(&cluster, "sid", 0);
    await_deliveries(&receiver, &["sid"]);

    drop(first);
    must(fs::remove_dir_all(cluster.folder().join("history")));
    claim_nth(&cluster, "manny", 1);
    let (_second, broken) = (service(&cluster, ""), HttpServer::start());
    broken.answer(|_| response("410 Gone", ""));
    configure(&cluster, Some(&broken.url));
    await_warnings(&cluster, &["webhook_failing"]);
    configure(&cluster, Some(&receiver.url));
    await_deliveries(&receiver, &["sid", "gap"]);
    claim_nth(&cluster, "diego", 2);
    await_deliveries(&receiver, &["sid", "gap", "diego"]);
}

#[test]
fn a_name_that_returns_with_another_receiver_begins_anew() {
    let (cluster, [first, second]) = (Cluster::start("webhook-reused", SINGLE), [(); 2].map(|()| HttpServer::start()));
    configure(&cluster, Some(&first.url));
    let history = service(&cluster, "");
    configure(&cluster, None);
    history.wait_stderr("webhooks=0");
    claim_nth(&cluster, "sid", 0);
    events(&cluster.cli(), "");

    configure(&cluster, Some(&second.url));
    history.wait_stderr("webhooks=1");
    claim_nth(&cluster, "manny", 1);
    await_deliveries(&second, &["manny"]);
}

#[test]
fn deliveries_need_no_root_certificates_of_the_system() {
    let (cluster, receiver) = (Cluster::start("webhook-roots", SINGLE), HttpServer::start());
    configure(&cluster, Some(&receiver.url));
    let history = cluster.cli().with_environment(without_roots(&cluster)).spawn("history --data history");
    history.wait_stderr("following the cluster");
    history.wait_stderr("no root certificates");

    claim_nth(&cluster, "sid", 0);
    await_deliveries(&receiver, &["sid"]);
}

#[test]
fn a_receiver_may_pause_or_end_its_deliveries_and_loses_no_event() {
    let (cluster, [busy, gone, sound]) =
        (Cluster::start("webhook-refusals", SINGLE), [(); 3].map(|()| HttpServer::start()));
    busy.answer(|_| response("429 Too Many Requests\r\nretry-after: 3600", ""));
    gone.answer(|_| response("410 Gone", ""));
    configure(&cluster, Some(&busy.url));
    let history = service(&cluster, "");
    (0..3).for_each(|nth| claim_nth(&cluster, "sid", nth));
    history.wait_stderr("retrying in 3600 s");
    await_warnings(&cluster, &["webhook_failing"]);
    await_metric(&cluster, "icefarm_webhooks_failing 1");

    configure(&cluster, Some(&gone.url));
    until_contains("410 Gone; disabled", || cluster.cli().words("admin status").stdout);
    configure(&cluster, Some(&sound.url));
    await_deliveries(&sound, &["sid"; 3]);
    await_warnings(&cluster, &[]);

    let requests = sound.requests();
    assert_eq!((busy.requests().len(), gone.requests().len()), (1, 1));
    assert!(requests[0].head.contains("user-agent: icefarm/") && requests[2].connection < 2, "{:?}", requests[2].head);
}
