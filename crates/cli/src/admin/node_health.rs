//! Finds out why running nodes do not fully serve: a replaced disk, a failed readiness check, or a drain.

use crate::cluster::public_address::{self, Missing};
use crate::output::text;
use crate::session::Session;
use client::{NodeState, NodeStatus, ShardStatus};
use paxos::NodeId;
use placement::directory::{Duty, Task};
use placement::planner::{Effect, Plan};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::timeout;
use wire::{DirectoryAnswer, DirectoryAsk};

/// The directory may have no leader, and must not delay the report.
pub const DIRECTORY_TIMEOUT: Duration = Duration::from_secs(2);

/// What keeps one node from serving fully.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct NodeHealth {
    /// The number of shards that ignore its votes because its disk has a new incarnation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unheeded_in: Option<u64>,
    /// The number of those shards that lack the quorum for a repair.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub beyond_repair_in: Option<u64>,
    /// What it reports at `/readyz`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<Missing>,
    /// `drain` or `drain-leaders`, if it is drained.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drained: Option<&'static str>,
    /// How many shards it still holds or leads, although it was drained.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub still_in: Option<u64>,
}

/// The health of all nodes that are impaired or drained, and whether automatic balancing is on hold (`None` if the directory does not
/// answer).
pub async fn of(
    session: &Session<'_>,
    nodes: &[NodeStatus],
    shards: &[ShardStatus],
) -> (BTreeMap<NodeId, NodeHealth>, Option<bool>) {
    let plan = session.client.directory(DirectoryAsk::Plan);
    let (mut health_by_node, plan) = tokio::join!(collect(nodes, shards), timeout(DIRECTORY_TIMEOUT, plan));
    let plan = if let Ok(Ok(DirectoryAnswer::Plan(plan))) = plan { Some(plan) } else { None };
    for (node, how) in plan.iter().flat_map(drained) {
        let holds = |status: &&ShardStatus| {
            status.leader == Some(node) || how == Task::Drain(node).kind() && status.replicas.contains_key(&node)
        };
        let left = shards.iter().filter(holds).count() as u64;
        let health = health_by_node.entry(node).or_default();
        (health.drained, health.still_in) = (Some(how), Some(left).filter(|left| *left > 0));
    }
    (health_by_node, plan.map(|plan| plan.on_hold))
}

/// The nodes that are drained, and how.
fn drained(plan: &Plan) -> BTreeMap<NodeId, &'static str> {
    let how = |(&node, effect): (&NodeId, &Effect)| match effect.duty {
        Duty::Full => None,
        Duty::Follow => Some((node, Task::DrainLeaders(node).kind())),
        Duty::Nothing => Some((node, Task::Drain(node).kind())),
    };
    plan.effects.iter().filter_map(how).collect()
}

async fn collect(nodes: &[NodeStatus], shards: &[ShardStatus]) -> BTreeMap<NodeId, NodeHealth> {
    let mut health_by_node: BTreeMap<NodeId, NodeHealth> = BTreeMap::new();
    for status in shards {
        for node in stale_members(status) {
            let health = health_by_node.entry(node).or_default();
            *health.unheeded_in.get_or_insert(0) += 1;
            if is_beyond_repair(status) {
                *health.beyond_repair_in.get_or_insert(0) += 1;
            }
        }
    }
    let mut probes = JoinSet::new();
    for node in nodes {
        if let NodeState::Up(report) = &node.state {
            let (id, http) = (node.entry.id, report.http.clone());
            probes.spawn(async move { (id, public_address::missing(&http).await) });
        }
    }
    for (node, missing) in probes.join_all().await {
        if !missing.is_empty() {
            health_by_node.entry(node).or_default().missing = missing;
        }
    }
    health_by_node
}

/// The members whose votes a shard ignores because their disk has a new incarnation. The leader's report counts, or without a leader all
/// reports.
pub fn stale_members(status: &ShardStatus) -> BTreeSet<NodeId> {
    let leader = status.leader.and_then(|leader| status.replicas.get(&leader));
    let reports = leader.map_or_else(|| status.replicas.values().collect(), |leader| vec![leader]);
    reports.into_iter().flat_map(|report| report.unheeded.iter().copied()).collect()
}

/// What an operator can do when most of a shard's disks are lost.
pub const BEYOND_REPAIR: &str =
    "put an old disk back, recover, or restore the whole cluster from a copy (\"No quorum\" in docs/runbook.md)";

/// Whether the voters with their original disks are no majority. Such a shard cannot be reconfigured.
pub fn is_beyond_repair(status: &ShardStatus) -> bool {
    let unheeded = stale_members(status);
    status.leader.is_none()
        && 2 * status.voters.iter().filter(|voter| unheeded.contains(voter)).count() >= status.voters.len()
}

impl NodeHealth {
    /// Describes each problem of `node`, with what to do.
    pub fn sentences(&self, node: NodeId) -> Vec<String> {
        let unheeded = self.unheeded_in.map(|shards| {
            let shards = text::count(shards, "shard");
            let advice = match self.beyond_repair_in {
                None => format!("run `icefarm admin repair {node}`"),
                Some(lost) => format!("in {lost} of them too few old disks are left for a repair: {BEYOND_REPAIR}"),
            };
            format!("its disk is a new one, so its votes do not count in {shards}: {advice}")
        });
        // Skip what the first sentence or the list of leaderless shards already says.
        let is_shown =
            |missing: &&Missing| missing.what != "leader" && (missing.what != "incarnation" || unheeded.is_none());
        let missing = self.missing.iter().filter(is_shown).map(|missing| match missing.detail.as_str() {
            "" => format!("it is not ready ({})", missing.what),
            detail => detail.to_owned(),
        });
        let missing: Vec<String> = missing.collect();
        let drained = self.drained.map(|how| {
            let what = if how == Task::Drain(node).kind() { "holds" } else { "leads" };
            match self.still_in {
                Some(left) => format!(
                    "it is being drained and still {what} {}: `icefarm admin jobs` shows how far that is",
                    text::count(left, "shard")
                ),
                None => format!("it is drained and {what} no shard until somebody runs `icefarm admin undrain {node}`"),
            }
        });
        unheeded.into_iter().chain(missing).chain(drained).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data;

    const N3: NodeId = NodeId(3);

    fn missing(what: &str, detail: &str) -> Missing {
        Missing { what: what.into(), detail: detail.into() }
    }

    #[tokio::test]
    async fn a_node_whose_votes_do_not_count_is_named_with_and_without_a_leader() {
        let led = test_data::shard(&[1, 2, 3], &[], &[3]);
        let leaderless = ShardStatus { leader: None, ..led.clone() };
        let sound = test_data::shard(&[1, 2, 3], &[], &[]);
        let health_by_node = collect(&[], &[led, leaderless, sound]).await;
        assert_eq!(health_by_node.keys().collect::<Vec<_>>(), [&N3]);
        let lines = health_by_node[&N3].sentences(N3);
        assert!(lines[0].contains("2 shards") && lines[0].contains("`icefarm admin repair n3`"), "{lines:?}");
    }

    #[test]
    fn no_problem_is_reported_twice() {
        let all =
            vec![missing("incarnation", "another disk"), missing("leader", "none"), missing("disk", "it is full")];
        let health = NodeHealth { unheeded_in: Some(1), missing: all, ..NodeHealth::default() };
        assert_eq!(health.sentences(N3)[1..], ["it is full"]);
        let health = NodeHealth {
            unheeded_in: None,
            missing: vec![missing("incarnation", ""), missing("copy", "old")],
            ..NodeHealth::default()
        };
        assert_eq!(health.sentences(N3), ["it is not ready (incarnation)", "old"]);
    }

    #[test]
    fn a_drained_node_is_named_with_what_it_may_still_do() {
        let effect = |duty| Effect { duty, ..Effect::default() };
        let nodes = [(1, Duty::Full), (2, Duty::Follow), (3, Duty::Nothing)];
        let effects = nodes.map(|(node, duty)| (NodeId(node), effect(duty))).into();
        let plan = Plan { effects, ..Plan::default() };
        assert_eq!(drained(&plan), [(NodeId(2), "drain-leaders"), (N3, "drain")].into());
    }
}
