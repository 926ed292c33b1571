//! Turns the nodes' vitals into warnings. `admin status` and the console show the same ones.

mod deployment;

use deployment::Views;
use paxos::NodeId;
use placement::KeyKind;
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;
use ts_rs::TS;
use utoipa::ToSchema;
use wire::splits::HotSpot;
use wire::vitals::{self, Service, ServiceReport};

/// Leaders ignore a clock that is further from the others than this.
const MAX_CLOCK_LEAD_MS: u64 = 2_000;

/// The state of a cluster's clocks, keys and services.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Vitals {
    /// What needs an operator.
    pub warnings: Vec<Warning>,
    /// The world's time minus the nodes' wall clocks. It is 0 unless the clocks have been wrong.
    pub time_offset_ms: i64,
    /// The age of the last restore point, if the nodes know of one.
    pub backup_age_ms: Option<u64>,
    /// The memory of each node.
    pub memory: Vec<NodeMemory>,
    /// The players who have a WebSocket, summed over all gateways. It is unknown while a node is older than version 0.5.0.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "number")]
    pub players_online: Option<u64>,
}

/// The account of a node's memory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct NodeMemory {
    /// The node.
    pub node: String,
    /// What the node may use.
    pub limit_bytes: u64,
    /// What counts against that limit.
    pub used_bytes: u64,
    /// Estimates by kind, as in `icefarm_memory_bytes`.
    pub kinds: BTreeMap<String, u64>,
}

/// A problem, and its remedy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Warning {
    /// `service_down`, `service_stalled`, `webhook_failing`, `rotation_unfinished`, `stale_keys`, `clock_off`, `replicas_differ`,
    /// `hot_spot`, `partition`, `gateway_down`, `gateway_not_serving`, `gateway_seeds_stale`, `game_server_failing`, `retention_delayed`,
    /// `settings_differ`, `zone_risk`, `remote_copy_missing`, `label_suspect`, `memory_high`, `memory_full`, `heavy_callers`,
    /// `settings_refused`, `settings_pending`, `settings_unusable`, `settings_overridden`, `disk_stalled`, `disk_full`, `gateway_cut_off`,
    /// `timers_overdue`, `timers_held`, `replicas_outside` or `unknown`. Later versions may add more.
    kind: &'static str,
    /// The service, webhook, key, node, shard, place or setting.
    about: String,
    /// What is wrong.
    problem: String,
    /// What to do.
    advice: String,
}

impl Vitals {
    /// Combines the views of the nodes that have answered.
    pub fn new(nodes: &BTreeMap<NodeId, vitals::Vitals>) -> Self {
        let mut warnings = Vec::from_iter(nodes.is_empty().then(Warning::unknown));
        for (&node, vitals) in nodes {
            warnings.extend((vitals.differing > 0).then(|| Warning::replicas_differ(node)));
            warnings.extend(vitals.stale_keys.iter().map(|kind| Warning::stale_keys(node, *kind)));
            warnings.extend(vitals.hot_spots.iter().map(Warning::hot_spot));
            if vitals.clock_lead_ms.unsigned_abs() > MAX_CLOCK_LEAD_MS {
                warnings.push(Warning::clock_off(node, vitals.clock_lead_ms));
            }
        }

        let mut down = Vec::new();
        for service in Service::ALL {
            let views = || nodes.values().filter_map(|vitals| vitals.services.get(&service));
            if let Some(ServiceReport { stalled, failing_webhooks }) = views().flatten().next() {
                warnings.extend(stalled.as_deref().map(|why| Warning::service_stalled(service, why)));
                warnings.extend(failing_webhooks.iter().map(|(name, why)| Warning::webhook_failing(name, why)));
            } else if views().next().is_some() {
                down.push(service.kind());
                warnings.push(Warning::service_down(service));
            }
        }

        let is_rotating = |kind: &KeyKind| nodes.values().any(|vitals| vitals.rotating.contains(kind));
        warnings.extend(KeyKind::ALL.into_iter().filter(is_rotating).map(Warning::rotation_unfinished));

        let views = nodes.iter().filter_map(|(node, vitals)| Some((*node, vitals.deployment.as_deref()?)));
        let memory = views.clone().map(|(node, vitals::Deployment { memory, .. })| NodeMemory {
            node: node.to_string(),
            limit_bytes: memory.limit,
            used_bytes: memory.used,
            kinds: memory.kinds.clone(),
        });
        warnings.extend(Views(views.collect()).warnings(&down));

        Self {
            warnings,
            memory: memory.collect(),
            players_online: players_online(nodes),
            time_offset_ms: nodes.values().map(|vitals| vitals.log_offset_ms).max().unwrap_or(0),
            backup_age_ms: nodes.values().filter_map(|vitals| vitals.backup_age_ms).min(),
        }
    }
}

fn players_online(nodes: &BTreeMap<NodeId, vitals::Vitals>) -> Option<u64> {
    let summaries = nodes.values().map(|vitals| Some(&vitals.deployment.as_ref()?.processes));
    let summaries: Vec<_> = summaries.collect::<Option<_>>()?;

    // A standalone gateway reports to every node that it reaches.
    let standalone = summaries.iter().map(|summary| summary.standalone_players).max()?;
    Some(summaries.iter().map(|summary| summary.own_players).fold(standalone, u64::saturating_add))
}

impl Warning {
    /// `node` uses a key that the cluster has dropped.
    pub fn stale_keys(node: NodeId, kind: KeyKind) -> Self {
        let copy = format!("copy {node}/keys from the cluster's folder to the node");
        Self {
            kind: "stale_keys",
            about: node.to_string(),
            problem: format!("{node} has keys from before a rotation of the {kind}, and cannot serve players"),
            advice: match kind {
                KeyKind::Tokens => {
                    format!("{copy}; if that folder lacks them too, run `icefarm admin rotate {kind} --finish` first")
                }
                KeyKind::Authority => format!("{copy}; if that folder lacks them too, replace the node"),
            },
        }
    }

    fn unknown() -> Self {
        Self {
            kind: "unknown",
            about: "cluster".to_owned(),
            problem: "the state of clocks, keys and services is unknown, because no node has reported it".to_owned(),
            advice: "this needs a token for monitoring or of an operator, and nodes of version 0.4.0 or later"
                .to_owned(),
        }
    }

    fn replicas_differ(node: NodeId) -> Self {
        Self {
            kind: "replicas_differ",
            about: node.to_string(),
            problem: format!("{node} has other data than a shard's leader"),
            advice: "run `icefarm admin verify --cluster`".to_owned(),
        }
    }

    fn hot_spot(spot: &HotSpot) -> Self {
        Self {
            kind: "hot_spot",
            about: format!("shard {}", spot.shard),
            problem: spot.to_string(),
            advice: format!(
                "`icefarm admin hot` names who writes there, and `icefarm watch X,Y --size 64x64` shows a whole chunk; \
                 see \"A hot chunk\" in docs/runbook.md, or raise {}",
                spot.load.key()
            ),
        }
    }

    fn clock_off(node: NodeId, lead_ms: i64) -> Self {
        let direction = if lead_ms > 0 { "ahead of" } else { "behind" };
        Self {
            kind: "clock_off",
            about: node.to_string(),
            problem: format!("the clock of {node} is {} s {direction} the others", lead_ms.unsigned_abs() / 1_000),
            advice: "repair the time service on its machine".to_owned(),
        }
    }

    fn service_down(service: Service) -> Self {
        let start = match service {
            Service::Archiver => "icefarm admin backup create TARGET --follow",
            Service::History => "icefarm history --data DIR",
        };
        Self {
            kind: "service_down",
            about: service.word().to_owned(),
            problem: format!("{} is down, or cannot connect", name(service)),
            advice: format!("start `{start}`, or run `icefarm admin retire {}` to do without", service.word()),
        }
    }

    fn service_stalled(service: Service, why: &str) -> Self {
        Self {
            kind: "service_stalled",
            about: service.word().to_owned(),
            problem: format!("{} is not up to date ({why})", name(service)),
            advice: "if that lasts, see its output, and docs/runbook.md".to_owned(),
        }
    }

    fn webhook_failing(name: &str, why: &str) -> Self {
        Self {
            kind: "webhook_failing",
            about: name.to_owned(),
            problem: format!("the webhook {name:?} is failing ({why})"),
            advice: "repair its receiver, or remove it from webhooks.toml".to_owned(),
        }
    }

    fn rotation_unfinished(kind: KeyKind) -> Self {
        Self {
            kind: "rotation_unfinished",
            about: kind.to_string(),
            problem: format!("a rotation of the {kind} is unfinished, so the old key is still trusted"),
            advice: format!("once the clients have renewed, run `icefarm admin rotate {kind} --finish`"),
        }
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.problem, self.advice)
    }
}

fn name(service: Service) -> &'static str {
    match service {
        Service::Archiver => "the archiver",
        Service::History => "the history service",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use wire::processes::ProcessSummary;

    fn node(own_players: u64, standalone_players: u64) -> vitals::Vitals {
        let processes = ProcessSummary { own_players, standalone_players, ..ProcessSummary::default() };
        let deployment = vitals::Deployment { processes, ..vitals::Deployment::default() };
        vitals::Vitals { deployment: Some(Box::new(deployment)), ..vitals::Vitals::default() }
    }

    fn online(nodes: Vec<vitals::Vitals>) -> Option<u64> {
        Vitals::new(&(1..).map(NodeId).zip(nodes).collect()).players_online
    }

    #[test]
    fn the_players_of_standalone_gateways_count_once_although_several_nodes_report_them() {
        assert_eq!(online(vec![node(1, 100), node(2, 100), node(4, 0)]), Some(107));
    }

    #[test]
    fn the_players_online_are_unknown_without_an_answer_or_with_an_older_node() {
        assert_eq!(online(vec![]), None);
        assert_eq!(online(vec![node(1, 0), vitals::Vitals::default()]), None);
    }
}
