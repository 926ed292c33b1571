//! An operator can say where a slow request's time went.

use super::*;
use cluster_tests::viewer::Viewer;
use cluster_tests::{Size, must, until_contains};
use std::time::Instant;

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";

#[test]
fn a_claim_on_a_slow_disk_has_an_id_a_timing_and_a_line_in_the_log() {
    let mut cluster = Cluster::prepare("slow-request", Size { nodes: 1, shards: 1 });
    cluster.found();
    must(harness::Cluster::configure(&cluster, N1, Some("[storage]"), "sync_delay_ms = 200"));
    must(std::fs::write(cluster.home(N1).join("live.toml"), "[http]\nslow_request_ms = 150\n"));
    cluster.up();
    let (began, scrat) = (Instant::now(), Api::enter(&cluster, N1, "scrat"));

    let headers = [("X-Request-Id", "abc123"), ("traceparent", &format!("00-{TRACE}-00f067aa0ba902b7-01"))];
    let reply = scrat.ask("POST /v1/fields/30930/8190/claim", &headers, Some("{}"));
    assert_eq!((reply.status, reply.header("x-request-id").as_deref()), (200, Some("abc123")));
    let timing = reply.header("server-timing").expect("a timing");
    let in_cluster = timing.split(", ").find_map(|metric| metric.strip_prefix("cluster;dur=")?.parse::<f64>().ok());
    assert!(in_cluster >= Some(200.0), "{timing}");

    let log = until_contains("id=abc123", || cluster.log(N1));
    let line = log.lines().find(|line| line.contains("id=abc123")).expect("it is there");
    for part in [TRACE, "/claim 200", "shard=1 leader=n1", "retries=", "cluster_ms=", "last_attempt_ms="] {
        assert!(line.contains(part), "{part}: {line}");
    }

    let (mut page, _) = Viewer::welcomed(&cluster.http(N1), "an-instance-of-the-page", scrat.token.as_deref());
    page.send(&json!({"type": "each", "id": 1, "number": 1, "floor": 1, "do": "claim", "fields": (1..=90).map(field).collect::<Vec<_>>()}));
    (0..90).for_each(|_| drop(page.control("answer")));
    let lines = until_contains("ws claim", || cluster.log(N1)).matches("slow request").count();
    assert!(lines as u64 <= 12 + began.elapsed().as_secs(), "{lines} lines");
    cluster.end();
}
