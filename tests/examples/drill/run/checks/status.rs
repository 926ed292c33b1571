//! What `admin status` must report.

use crate::run::Drill;
use cluster_tests::{LONG, until};
use serde_json::{Value, json};

impl Drill {
    /// The problems that `admin status` reports.
    pub fn reported_problems(&self) -> Vec<Value> {
        let answer = self.site.cli().words("admin status --json");
        let status = answer.json();
        let lists = ["/nodes/down", "/nodes/conditions", "/shards/short", "/policy/unmet/replicas", "/warnings"];
        let found = lists.into_iter().filter_map(|list| status.pointer(list).cloned());
        let mut problems: Vec<Value> = found.filter(|list| *list != json!([]) && *list != json!({})).collect();
        problems.extend((answer.status != Some(0)).then_some(status));
        problems
    }

    pub(super) fn check_status(&self) {
        let is_well = self.site.is_well();
        let condition = if is_well { "`admin status` is clean" } else { "`admin status` reports a problem" };
        until(condition, LONG, || match self.reported_problems() {
            problems if problems.is_empty() == is_well => Ok(()),
            problems => Err(json!(problems).to_string()),
        });
    }
}
