//! The alerts under `promtool`, and the queries in a Prometheus that scrapes a cluster.

use super::*;
use cluster_tests::program::run_to_end;
use cluster_tests::viewer::Viewer;
use cluster_tests::{Api, Cluster, LONG, N1, Program, SMALL, StandaloneGateway, THREE, cli, until};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::process::Command;

const DASHBOARD: &str = "crates/icefarm/package/monitoring/dashboard.json";

struct Prometheus {
    process: Program,
    url: String,
}

impl Prometheus {
    /// Scrapes under the jobs' names that the manual and the chart use.
    fn start(cluster: &Cluster, gateway: &StandaloneGateway) -> Self {
        let config = json!({
            "global": {"scrape_interval": "2s"},
            "scrape_configs": [
                {"job_name": "icefarm", "static_configs": [{"targets": THREE.map(|node| cluster.http(node))}]},
                {"job_name": "icefarm-gateway", "static_configs": [{"targets": [gateway.http]}]},
            ],
        });
        must(fs::write(cluster.folder().join("prometheus.yml"), config.to_string()));

        let address = cluster.spare_address();
        let mut command = Command::new("prometheus");
        command.current_dir(cluster.folder()).args(["--config.file=prometheus.yml", "--storage.tsdb.path=samples"]);
        command.arg(format!("--web.listen-address={address}"));
        let process = Program::start("prometheus", &mut command);
        process.wait_stderr("Server is ready");
        Self { process, url: format!("http://{address}") }
    }

    /// The values that Grafana could draw: neither NaN nor infinite.
    fn query(&mut self, expression: &str) -> Vec<f64> {
        must(self.process.check_running());
        let arguments = ["query", "instant", "--format=json", &self.url, expression];
        let output = run_to_end(expression, Command::new("promtool").args(arguments));
        let samples: Vec<Value> = must(serde_json::from_str(&output));
        let values = samples.iter().map(|sample| must(sample["value"][1].as_str().expect("a value").parse::<f64>()));
        values.filter(|value| value.is_finite()).collect()
    }
}

fn dashboard_queries() -> BTreeSet<String> {
    let dashboard: Value = must(serde_json::from_str(&read(DASHBOARD)));
    let panels = dashboard["panels"].as_array().expect("panels");
    let targets = panels.iter().filter_map(|panel| panel["targets"].as_array()).flatten();
    targets.map(|target| target["expr"].as_str().expect("a query").replace("$__rate_interval", "4m")).collect()
}

/// The alerts' selectors that name labels. `promtool` sees only invented series, so it cannot tell whether these exist.
fn alert_selectors() -> BTreeSet<String> {
    let rules = read(ALERTS);
    let words = rules.split([' ', '\n', '(', ')', '[']);
    words.filter(|word| word.ends_with("\"}")).map(str::to_owned).collect()
}

#[test]
#[ignore = "needs promtool"]
fn every_alert_fires_and_clears() {
    let _ = cli::run(Command::new("promtool").args(["test", "rules"]).arg(in_repository(ALERT_TESTS))).expect(0);
}

#[test]
#[ignore = "needs Prometheus"]
fn every_query_of_the_dashboard_and_every_selector_of_the_alerts_returns_data() {
    let mut cluster = Cluster::prepare("monitoring", SMALL);
    cluster.found_in(&["east", "east", "west"]);
    cluster.up_with(&["--history"]);
    let data = cluster.data().display();
    cluster.cli().json(&format!("cluster add-gateway {data} --http {} --region east", cluster.spare_address()), 0);
    let gateway = StandaloneGateway::start(&cluster);
    let _archiver = cluster.cli().spawn("admin backup create archive --follow");
    let mut prometheus = Prometheus::start(&cluster, &gateway);

    let player = Api::enter(&cluster, N1, "scrat");
    let (mut viewer, _) = Viewer::welcomed(&gateway.http, "a-viewer-of-a-test", player.token.as_deref());
    viewer.look((30_930, 8_160, 70, 60), &json!([]));

    let mut empty = &dashboard_queries() | &alert_selectors();
    let mut verbs = ["claim", "abandon"].into_iter().cycle();
    until("every query has returned data", 3 * LONG, || {
        // Rates need commands, changes in view, and refusals between two scrapes. A follower refuses a strong read.
        let _ = player.command((30_980, 8_190), verbs.next().expect("a cycle"), &json!({}));
        for node in THREE {
            let _ = cluster.cli().words(&format!("field 30980,8190 --read strong --from {node} --timeout 1s"));
        }

        empty.retain(|query| prometheus.query(query).is_empty());
        if empty.is_empty() { Ok(()) } else { Err(format!("{empty:#?}")) }
    });

    for claim in ["min(icefarm_nodes) == 3", r#"count(icefarm_node_info{region="east"}) == 2"#] {
        until(claim, LONG, || prometheus.query(claim).pop().ok_or_else(|| "it is false".to_owned()));
    }
}
