//! The settings that are not the defaults. Only the founders get them from the drill: every later folder must inherit them.
//!
//! From feature level 6 on, the registration and the allowed origin are stored in the directory, and no file has them.

use crate::game_server::GameServer;
use crate::players::post;
use crate::site::Site;
use cluster_tests::{Signal, http, must};
use serde_json::json;
use std::{fmt, fs};

/// The keys that leave `live.toml` once they are stored.
const STORED_KEYS: [&str; 2] = ["registration", "allow_origins"];
/// Lines of `node.toml` whose effect no single request shows. `admin status` would name a gateway with another rate.
const TUNING: [&str; 3] = ["log_mib = 512", "clock_drift_ppm = 20000", "commands_per_s = 100000"];

/// The one origin whose pages may use the API. Each change has another number, so that an outdated value shows.
#[derive(Clone, Copy, Debug)]
pub struct Origin(pub u32);

impl Origin {
    /// That of the founders' files.
    pub const FIRST: Self = Self(0);

    /// The argument of `admin settings set`.
    pub fn pair(self) -> String {
        format!("http.allow_origins=['{self}']")
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "https://play{}.example.org", self.0)
    }
}

pub fn write(site: &Site, game_server: &GameServer) {
    // The checks ask faster than people do, and the machine may be busy.
    let live = format!(
        "[http]\nrequests_per_s = 100000\noperators_only = true\nallow_origins = ['{}']\n\
        [accounts]\nregistration = 'closed'\n\
        [game_server]\nurl = '{}'\nsecret = 'whsec_{}='\ntimeout_ms = 10000\n",
        Origin::FIRST,
        game_server.url(),
        "A".repeat(43),
    );

    for &node in site.running() {
        must(fs::write(site.cluster().home(node).join("live.toml"), &live));
        for setting in TUNING {
            must(site.cluster().configure(node, Some("[http]"), setting));
        }
    }
}

/// Removes the stored keys from every folder's file, and has the running processes reload theirs.
pub fn remove_stored_keys(site: &mut Site) {
    for folder in must(fs::read_dir(site.cluster().data())) {
        let file = must(folder).path().join("live.toml");
        let Ok(text) = fs::read_to_string(&file) else { continue };
        let is_stored = |line: &str| STORED_KEYS.iter().any(|key| line.starts_with(&format!("{key} =")));
        must(fs::write(&file, text.split_inclusive('\n').filter(|line| !is_stored(line)).collect::<String>()));
    }

    for &node in site.running() {
        must(site.cluster().signal(node, Signal::HUP));
    }
    for region in site.topology().regions() {
        site.gateway_mut(region).reload();
    }
}

/// Fails unless the settings are in force on every process.
pub fn compare(site: &Site, origin: Origin) -> Result<(), String> {
    for &node in site.running() {
        let config = must(fs::read_to_string(site.cluster().home(node).join("node.toml")));
        if let Some(lost) = TUNING.into_iter().find(|setting| !config.contains(setting)) {
            return Err(format!("the node.toml of {node} lacks `{lost}`"));
        }
    }
    site.gateways().iter().try_for_each(|gateway| compare_gateway(gateway, &origin.to_string()))
}

fn compare_gateway(gateway: &str, origin: &str) -> Result<(), String> {
    let (status, _) = http::get(gateway, "/metrics")?;
    if status != 401 {
        return Err(format!("{gateway} answers {status} to /metrics without a token"));
    }

    let status = post(gateway, "/v1/players", None, &json!({ "name": "stranger" }))?.status;
    if status != 403 {
        return Err(format!("{gateway} answers {status} to a stranger's registration"));
    }

    let reply = http::ask(gateway, "GET /v1/fields/0/0", &[("Origin", origin)], None)?;
    match reply.header("access-control-allow-origin") {
        Some(allowed) if allowed == origin => Ok(()),
        allowed => Err(format!("{gateway} allows the origin {allowed:?} instead of {origin}")),
    }
}
