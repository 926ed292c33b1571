//! Operating a gateway: CORS, TLS, connection limits, proxies, draining, and the metrics behind the dashboard and the alerts.

use super::*;
use cluster_tests::http::Tls;
use cluster_tests::{Signal, Size, until};
use rustls::version;
use std::collections::BTreeSet;
use std::fs;
use std::net::TcpStream;
use std::path::Path;

#[test]
fn pages_of_other_origins_may_enter_and_play() {
    let cluster = Cluster::start("gateway-origins", Size { nodes: 1, shards: 1 });
    let addr = cluster.http(N1);
    for path in ["/v1/players", "/v1/fields/5/6/claim", "/v1/rules", "/readyz"] {
        let asks = [
            ("Origin", "http://a.test"),
            ("Access-Control-Request-Method", "POST"),
            ("Access-Control-Request-Headers", "authorization,content-type,idempotency-key"),
        ];
        let reply = ask(&addr, &format!("OPTIONS {path}"), &asks, None).expect("it answers");
        assert_eq!(reply.status, 200, "{path}: {reply:?}");
        assert_eq!(reply.header("access-control-allow-origin").as_deref(), Some("*"), "{path}");
        assert!(reply.header("access-control-allow-methods").is_some_and(|it| it.starts_with("GET,POST")), "{reply:?}");
    }
    let refused = ask(&addr, "GET /nowhere", &[("Origin", "http://a.test")], None).expect("it answers");
    assert!(refused.status == 404 && refused.header("access-control-allow-origin").is_some(), "a page may read why");
}

#[test]
fn certificates_and_limits_are_read_again_when_the_node_is_told_to() {
    let mut cluster = Cluster::prepare("gateway-live", SMALL);
    cluster.found();
    let (home, live) = (cluster.home(N1), cluster.home(N1).join("live.toml"));
    let show = |cluster: &Cluster, node: NodeId| {
        for file in ["node.crt", "node.key"] {
            let text = fs::read_to_string(cluster.home(node).join("keys").join(file)).expect("it was founded");
            // (Some editors save a mark before the first line.)
            fs::write(home.join(file), format!("\u{feff}{text}")).expect("room");
        }
    };
    show(&cluster, N1);
    let files = "[http]\ntls_certificate = \"node.crt\"\ntls_key = \"node.key\"\n";
    fs::write(&live, files).expect("room");
    cluster.up();
    let (addr, id, ca) = (cluster.http(N1), cluster.profile().cluster, cluster.data().join("ca/ca.crt"));
    for version in [&version::TLS12, &version::TLS13] {
        let answer = Tls { ca: &ca, name: &format!("n1.{id}.icefarm"), version }.ask(&addr, "GET /readyz", &[], None);
        assert!(answer.as_ref().is_ok_and(|answer| answer.status == 200), "{version:?}: {answer:?}");
    }
    // (Any other certificate will do.)
    show(&cluster, N2);
    cluster.signal(N1, Signal::HUP);
    until("the new one is shown", LONG, || {
        Tls { ca: &ca, name: &format!("n2.{id}.icefarm"), version: &version::TLS13 }.ask(
            &addr,
            "GET /readyz",
            &[],
            None,
        )
    });
    cluster.end();
}

#[test]
fn a_node_takes_as_many_connections_as_its_file_says_and_counts_the_others() {
    let mut cluster = Cluster::prepare("gateway-full", Size { nodes: 1, shards: 1 });
    cluster.found();
    fs::write(cluster.home(N1).join("live.toml"), "[http]\nconnections = 1\n").expect("room");
    cluster.up();
    let addr = cluster.http(N1);
    let mut held = Vec::new();
    let refused = until("a caller is refused", LONG, || {
        // A connection keeps its place for a while although nothing is asked.
        held.push(TcpStream::connect(&addr).map_err(|error| error.to_string())?);
        let refused = ask(&addr, "GET /healthz", &[], None)?;
        if refused.status == 503 { Ok(refused) } else { Err(format!("{refused:?}")) }
    });
    assert_eq!((refused.problem(503).as_str(), refused.header("Retry-After").as_deref()), ("unavailable", Some("1")));
    drop(held);
    cluster.wait_metric(N1, "icefarm_gateway_connections_refused_total", |refused| refused > 0);
    cluster.end();
}

#[test]
fn forwarded_addresses_need_a_trusted_proxy_and_a_stopping_node_drains_first() {
    let mut cluster = Cluster::prepare("gateway-proxy", SMALL);
    cluster.found();
    let live = cluster.home(N1).join("live.toml");
    fs::write(&live, "[http]\nrequests_per_s = 1\ntrusted_proxies = [\"127.0.0.0/8\"]\ndrain_s = 5\n").expect("room");
    cluster.up();
    let addr = cluster.http(N1);
    let rules =
        |caller: String| ask(&addr, "GET /v1/rules", &[("X-Forwarded-For", &caller)], None).expect("it answers").status;
    assert!((1..=20).all(|nth| rules(format!("198.51.100.{nth}")) == 200), "twenty people have asked once each");
    assert!((1..=20).any(|_| rules("198.51.100.99".to_owned()) == 429), "one has asked twenty times");
    fs::write(&live, "[http]\nrequests_per_s = 1\ndrain_s = 5\n").expect("room");
    cluster.signal(N1, Signal::HUP);
    until("nobody is believed", LONG, || {
        let refused = (1..=20).any(|nth| rules(format!("198.51.100.{nth}")) == 429);
        if refused { Ok(()) } else { Err("everybody is".to_owned()) }
    });
    cluster.signal(N1, Signal::TERM);
    cluster.wait_unready(N1, "stopping");
    until("it has stopped", LONG, || match TcpStream::connect(&addr) {
        Ok(_) => Err("it still answers".to_owned()),
        Err(_) => Ok(()),
    });
}

/// The metrics that a text mentions.
fn metrics(text: &str) -> BTreeSet<String> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let ours = words.filter(|word| word.starts_with("icefarm_") || word.starts_with("process_"));
    ours.map(|word| word.trim_end_matches("_bucket").to_owned()).collect()
}

#[test]
fn the_dashboard_and_the_alerts_ask_for_metrics_that_nodes_export_and_name_parts_of_the_runbook() {
    // Only a node with a certificate says when that expires.
    let mut cluster = Cluster::prepare("gateway-monitoring", SMALL);
    cluster.found();
    let files = "[http]\ntls_certificate = \"keys/node.crt\"\ntls_key = \"keys/node.key\"\n";
    fs::write(cluster.home(N1).join("live.toml"), files).expect("room");
    cluster.up();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("");
    let read = |path: &str| fs::read_to_string(root.join(path)).unwrap_or_else(|error| panic!("{path}: {error}"));
    let (name, ca) = (format!("n1.{}.icefarm", cluster.profile().cluster), cluster.data().join("ca/ca.crt"));
    let figures = Tls { ca: &ca, name: &name, version: &version::TLS13 }
        .ask(&cluster.http(N1), "GET /metrics", &[], None)
        .expect("it answers")
        .body;
    let exported: BTreeSet<String> =
        figures.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next()).map(str::to_owned).collect();
    // These are the rules of `promtool check metrics` that a new metric is likely to break.
    for (name, kind) in figures.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' ')) {
        assert_eq!(name.ends_with("_total"), kind == "counter", "{name} is a {kind}");
        assert!(figures.contains(&format!("# HELP {name} ")), "{name} has no description");
    }
    let (alerts, runbook) = (read("crates/icefarm/package/monitoring/alerts.yml"), read("docs/runbook.md"));
    for text in [&alerts, &read("crates/icefarm/package/monitoring/dashboard.json")] {
        let asked = metrics(text);
        let missing: Vec<&String> = asked.difference(&exported).collect();
        assert!(asked.len() > 8 && missing.is_empty(), "no node exports {missing:?}");
    }
    let parts =
        alerts.lines().filter_map(|line| line.trim().strip_prefix("runbook: ")).map(|part| part.trim_matches('"'));
    let both_pages = read("docs/operations.md") + &runbook;
    for part in parts {
        assert!(both_pages.contains(&format!("\n## {part}\n")), "the runbook has no part '{part}'");
    }
    for alert in alerts.lines().filter_map(|line| line.trim().strip_prefix("- alert: ")) {
        assert!(runbook.contains(&format!("`{alert}`")), "docs/runbook.md does not list {alert}");
    }
    cluster.end();
}

/// Grafana assumes a scrape every 15 s unless a query says otherwise, and `$__rate_interval` is four times that: too short to hold two
/// samples at Prometheus' default of one a minute.
#[test]
fn every_rate_on_the_dashboard_spans_several_scrapes_at_the_default_interval() {
    let dashboard = include_str!("../../../../crates/icefarm/package/monitoring/dashboard.json");
    let dashboard: serde_json::Value = serde_json::from_str(dashboard).expect("JSON");
    let panels = dashboard["panels"].as_array().expect("panels");
    let queries = panels.iter().filter_map(|panel| panel["targets"].as_array()).flatten();
    let rates: Vec<_> = queries.filter(|query| query["expr"].as_str().is_some_and(|expr| expr.contains('['))).collect();
    assert!(!rates.is_empty());
    for query in rates {
        assert!(query["interval"] == "1m" && query["expr"].to_string().contains("[$__rate_interval]"), "{query}");
    }
}
