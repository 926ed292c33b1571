//! What the operator has arranged on purpose, and every procedure must leave as it is.

use cluster_tests::{Cli, must};
use paxos::NodeId;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The kinds of drains, as `admin status` names them.
pub const LEADERS: &str = "drain-leaders";
pub const REPLICAS: &str = "drain";

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Arrangements {
    /// The drained nodes, each with the kind of its drain.
    pub drains: BTreeMap<NodeId, String>,
    pub pinned: BTreeSet<u64>,
    pub is_balancing_paused: bool,
    pub policy: Value,
}

impl Arrangements {
    /// Asks `admin status` and `admin policy show`.
    pub fn read(cli: &Cli) -> Result<Self, String> {
        let status = cli.words("admin status --json").json();
        let policy = cli.words("admin policy show --json").json()["policy"].take();
        // Only the controller knows about drains, and it reports them together with the state of balancing.
        if status["balancing"].is_null() || status["controls"].is_null() || policy.is_null() {
            return Err(format!("the controller does not answer: {status}"));
        }

        let conditions = status["nodes"]["conditions"].as_object().into_iter().flatten();
        let drains =
            conditions.filter_map(|(node, health)| Some((must(node.parse()), health["drained"].as_str()?.to_owned())));
        Ok(Self {
            drains: drains.collect(),
            pinned: must(serde_json::from_value(status["controls"]["pinned"].clone())),
            is_balancing_paused: status["controls"]["is_balancing_paused"] == true,
            policy,
        })
    }

    /// Whether this command, which `admin status` has offered, would undo one of them.
    pub fn is_undone_by(&self, words: &[&str]) -> bool {
        match words {
            ["admin", "undrain", node] => self.drains.contains_key(&must(node.parse())),
            ["admin", "unpin"] => !self.pinned.is_empty(),
            ["admin", "balancing", "resume"] => self.is_balancing_paused,
            _ => false,
        }
    }
}
