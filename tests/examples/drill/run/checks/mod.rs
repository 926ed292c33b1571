//! Compares the cluster with the model. Each check polls, since deletions, payments and reports take a moment to arrive.

mod backup;
mod credentials;
mod feed;
mod status;
mod world;

use super::Drill;
use crate::model::Field;
use cluster_tests::{LONG, http, must, until};
use serde_json::{Value, json};

impl Drill {
    /// Runs all checks, and leaves the players playing.
    pub fn check(&mut self) {
        self.site.check_processes();
        self.play();
        self.check_status();
        until("exactly the valid credentials work", LONG, || self.compare_credentials());
        self.check_barred_logins();

        self.pause();
        let owners = until("land and wallets are valid", LONG, || self.read_world());
        until("the estate index and the overview agree with the land", LONG, || self.compare_summaries());
        if self.site.history().is_running() {
            self.consumer = until("the feed agrees with the world, or has a gap", LONG, || self.follow_feed());
        }
        if self.site.has_archiver() {
            self.check_backup(&owners);
        }
        self.play();
    }

    /// Reads as the operator.
    pub(super) fn get(&self, path: &str) -> Result<Value, String> {
        let token = must(client::Profile::load(&self.site.cluster().profile_file())).token;
        let headers = [("Authorization", &*format!("Bearer {}", token.to_hex()))];
        match http::ask(&self.site.gateways()[0], &format!("GET {path}"), &headers, None)? {
            reply if reply.status == 200 => Ok(reply.expect(200)),
            reply => Err(format!("{path}: {}", reply.body)),
        }
    }
}

pub fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().unwrap_or_else(|| panic!("{value} is no list")).iter()
}

fn coordinates(field: &Value) -> Field {
    must(serde_json::from_value(json!([field["x"], field["y"]])))
}
