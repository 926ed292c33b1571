//! What operators have set for the whole cluster, and whether nodes may stop.

use serde::Serialize;
use std::collections::BTreeMap;
use ts_rs::TS;
use utoipa::ToSchema;

/// The state of automatic balancing, and of a rolling restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Controls {
    /// Whether an operator has paused automatic balancing.
    pub is_balancing_paused: bool,
    /// The shards that automatic balancing leaves where they are.
    pub pinned: Vec<u32>,
    /// The rolling restart that is under way.
    pub restart: Option<RollingRestart>,
}

/// A rolling restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct RollingRestart {
    /// The nodes whose turn it is.
    pub nodes: Vec<String>,
    /// How many nodes it has restarted.
    pub done: u32,
    /// How many nodes it restarts in all.
    pub of: u32,
}

impl From<&wire::controls::Controls> for Controls {
    fn from(controls: &wire::controls::Controls) -> Self {
        Self {
            is_balancing_paused: controls.is_balancing_paused,
            pinned: controls.pinned.iter().map(|shard| shard.0).collect(),
            restart: controls.restart.as_ref().map(|restart| RollingRestart {
                nodes: restart.nodes.keys().map(ToString::to_string).collect(),
                done: restart.done,
                of: restart.of,
            }),
        }
    }
}

/// The settings that the cluster stores for all nodes and gateways.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct StoredSettings {
    /// Each key of `live.toml` that is stored, with its value as one line of TOML.
    #[ts(type = "Record<string, string>")]
    pub settings: BTreeMap<String, String>,
    /// All keys that can be stored.
    pub keys: Vec<&'static str>,
}

/// Whether every shard would keep its quorum without some nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct StopCheck {
    /// The answer.
    pub is_ok: bool,
    /// The nodes that would stop, including those whose turn it is in a rolling restart.
    pub nodes: Vec<String>,
    /// The shards that would lack a quorum.
    pub shards: Vec<u32>,
    /// Why the nodes must not stop; empty if they may.
    pub reason: String,
}

impl From<&client::StopCheck> for StopCheck {
    fn from(check: &client::StopCheck) -> Self {
        Self {
            is_ok: check.obstacle.is_none(),
            nodes: check.nodes.iter().map(ToString::to_string).collect(),
            shards: check.shards.iter().map(|shard| shard.0).collect(),
            reason: check.obstacle.clone().unwrap_or_default(),
        }
    }
}
