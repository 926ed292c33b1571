//! `admin status` names everything that the drill has broken, and is clean otherwise.

use crate::run::Drill;
use crate::site::Damage;
use cluster_tests::{LONG, must, until};
use paxos::NodeId;
use serde_json::{Value, json};

/// Something that `admin status` must report.
#[derive(Clone, Copy, Debug)]
pub enum Cause {
    NodeDown(NodeId),
    /// The archiver or the history service.
    ServiceDown(&'static str),
    /// A warning of this kind.
    Warning(&'static str),
}

impl Cause {
    fn is_named_in(self, status: &Value) -> bool {
        let entries = |list| status.pointer(list).and_then(Value::as_array).into_iter().flatten();
        let warnings = |kind| entries("/warnings").filter(move |warning| warning["kind"] == kind);
        match self {
            Self::NodeDown(node) => entries("/nodes/down").any(|down| down.as_str() == Some(&node.to_string())),
            Self::ServiceDown(service) => warnings("service_down").any(|it| it["about"].to_string().contains(service)),
            Self::Warning(kind) => warnings(kind).next().is_some(),
        }
    }
}

impl Drill {
    pub fn status(&self) -> Value {
        self.site.cli().words("admin status --json").json()
    }

    /// The problems that `admin status` reports.
    pub fn reported_problems(&self) -> Vec<Value> {
        let answer = self.site.cli().words("admin status --json");
        let mut status = answer.json();
        // The operator's own drains are no problem, once they are complete.
        if let Some(conditions) = status.pointer_mut("/nodes/conditions").and_then(Value::as_object_mut) {
            let drains = &self.arrangements.drains;
            conditions.retain(|node, health| *health != json!({ "drained": drains.get(&must(node.parse())) }));
        }
        let lists = ["/nodes/down", "/nodes/conditions", "/shards/short", "/policy/unmet/replicas", "/warnings"];
        let found = lists.into_iter().filter_map(|list| status.pointer(list).cloned());
        let mut problems: Vec<Value> = found.filter(|list| *list != json!([]) && *list != json!({})).collect();
        problems.extend((answer.status != Some(0)).then_some(status));
        problems
    }

    pub(super) fn check_status(&self) {
        for cause in self.causes() {
            self.await_reported(cause);
        }

        let is_well = self.site.is_well();
        let condition = if is_well { "`admin status` is clean" } else { "`admin status` reports a problem" };
        until(condition, LONG, || match self.reported_problems() {
            problems if problems.is_empty() == is_well => Ok(()),
            problems => Err(json!(problems).to_string()),
        });
    }

    pub fn await_reported(&self, cause: Cause) {
        until(&format!("`admin status` reports {cause:?}"), LONG, || match self.status() {
            status if cause.is_named_in(&status) => Ok(()),
            status => Err(status.to_string()),
        });
    }

    pub fn await_cleared(&self, cause: Cause) {
        until(&format!("`admin status` no longer reports {cause:?}"), LONG, || match self.status() {
            status if status["warnings"].is_array() && !cause.is_named_in(&status) => Ok(()),
            status => Err(status.to_string()),
        });
    }

    /// What the drill has broken and not repaired.
    fn causes(&self) -> Vec<Cause> {
        let mut causes = Vec::new();
        if let Some((node, Damage::Lost)) = self.site.damaged() {
            causes.push(Cause::NodeDown(node));
        }
        if !self.site.has_archiver() {
            causes.push(Cause::ServiceDown("archiver"));
        }
        if !self.site.history().is_running() {
            causes.push(Cause::ServiceDown("history"));
        }
        causes
    }
}
