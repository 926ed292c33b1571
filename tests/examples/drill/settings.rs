//! The settings that are not the defaults. Only the founders get them from the drill: every later folder must inherit them.

use crate::game_server::GameServer;
use crate::players::post;
use crate::site::Site;
use cluster_tests::{http, must};
use serde_json::json;
use std::fs;

pub const CLOSED_REGISTRATION: &str = r#"registration = "closed""#;

const ORIGIN: &str = "https://play.example.org";
/// Lines of `node.toml` whose effect no request shows.
const TUNING: [&str; 2] = ["log_mib = 512", "clock_drift_ppm = 20000"];

pub fn write(site: &Site, game_server: &GameServer) {
    // The checks ask faster than people do, and the machine may be busy.
    let live = format!(
        "[http]\ncommands_per_s = 100000\nrequests_per_s = 100000\noperators_only = true\n\
        [accounts]\n{CLOSED_REGISTRATION}\n\
        [game_server]\nurl = '{}'\nsecret = 'whsec_{}='\ntimeout_ms = 10000\n",
        game_server.url(),
        "A".repeat(43),
    );
    let origins = format!("allow_origins = ['{ORIGIN}']");

    for &node in site.running() {
        must(fs::write(site.cluster().home(node).join("live.toml"), &live));
        for setting in TUNING.into_iter().chain([origins.as_str()]) {
            must(site.cluster().configure(node, None, setting));
        }
    }
}

/// Fails unless the settings are in force on every process.
pub fn compare(site: &Site) -> Result<(), String> {
    for &node in site.running() {
        let config = must(fs::read_to_string(site.cluster().home(node).join("node.toml")));
        if let Some(lost) = TUNING.into_iter().find(|setting| !config.contains(setting)) {
            return Err(format!("the node.toml of {node} lacks `{lost}`"));
        }
    }
    site.gateways().iter().try_for_each(|gateway| compare_gateway(gateway))
}

fn compare_gateway(gateway: &str) -> Result<(), String> {
    let (status, _) = http::get(gateway, "/metrics")?;
    if status != 401 {
        return Err(format!("{gateway} answers {status} to /metrics without a token"));
    }

    let status = post(gateway, "/v1/players", None, &json!({ "name": "stranger" }))?.status;
    if status != 403 {
        return Err(format!("{gateway} answers {status} to a stranger's registration"));
    }

    let reply = http::ask(gateway, "GET /v1/fields/0/0", &[("Origin", ORIGIN)], None)?;
    match reply.header("access-control-allow-origin") {
        Some(allowed) if allowed == ORIGIN => Ok(()),
        allowed => Err(format!("{gateway} allows the origin {allowed:?}")),
    }
}
