//! `icefarm admin status` and `admin nodes`: the cluster's health at a glance, and the list of its nodes.

use super::node_health::NodeHealth;
use super::query::{query_nodes, query_shards, query_snapshot};
use super::shards::{is_lag_unknown, lag, leader};
use super::{balancing, node_health, policy, upgrade, vitals};
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use client::{NodeState, NodeStatus, ShardStatus};
use paxos::NodeId;
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;
use std::time::Duration;
use world::Bucket;

pub async fn nodes(session: &Session<'_>) -> Result<(), Failure> {
    let (nodes, shards) = tokio::join!(query_nodes(session, "admin nodes"), session.client.shards());
    let nodes = nodes?;
    let (health_by_node, _) = node_health::of(session, &nodes, &shards.unwrap_or_default().shards).await;
    let machines = machines(session, &nodes).await;
    if session.globals.json {
        let row = |status: &NodeStatus| {
            let mut node = api_json::Node::from(status);
            node.machine = node.machine.or_else(|| machines.get(&status.entry.id).cloned());
            Row { node, health: health_by_node.get(&status.entry.id) }
        };
        return stdout::json(&json!({ "nodes": nodes.iter().map(row).collect::<Vec<_>>() }));
    }
    let heading = [
        "node", "state", "region", "process", "version", "level", "leads", "replicas", "hears", "QUIC", "HTTP", "data",
        "",
    ];
    let mut rows = vec![heading.map(str::to_owned).to_vec()];
    for node in &nodes {
        let id = node.entry.id.to_string();
        rows.push(match &node.state {
            NodeState::Up(report) => vec![
                id,
                "up".into(),
                text::place(&report.region, &report.zone),
                report.pid.to_string(),
                report.version.clone(),
                node.level.map_or_else(|| "1".to_owned(), |level| level.to_string()),
                report.leads.to_string(),
                report.replicas.to_string(),
                text::list(&report.hears),
                report.quic.clone(),
                report.http.clone(),
                report.data.clone(),
                health_by_node
                    .get(&node.entry.id)
                    .map_or_else(String::new, |it| it.sentences(node.entry.id).join("; ")),
            ],
            NodeState::Down(why) => vec![id, "down".into(), node.entry.region.clone(), why.clone()],
        });
    }
    if !machines.is_empty() {
        let column = std::iter::once("machine")
            .chain(nodes.iter().map(|node| machines.get(&node.entry.id).map_or("", String::as_str)));
        rows.iter_mut().zip(column).for_each(|(row, machine)| row.insert(3, machine.to_owned()));
    }
    stdout::text(&text::table(&rows))
}

/// The machines that the nodes name. Only the directory knows that of a node which is down.
async fn machines(session: &Session<'_>, nodes: &[NodeStatus]) -> BTreeMap<NodeId, String> {
    const DIRECTORY_TIMEOUT: Duration = Duration::from_secs(2);
    let named = |node: &NodeStatus| match &node.state {
        NodeState::Up(report) => Some((report.node, report.machine.clone())),
        NodeState::Down(_) => None,
    };

    let mut machines: BTreeMap<NodeId, String> = nodes.iter().filter_map(named).collect();
    if machines.len() < nodes.len()
        && machines.values().any(|machine| !machine.is_empty())
        && let Ok(Ok(cluster)) = tokio::time::timeout(DIRECTORY_TIMEOUT, query_snapshot(session, "admin nodes")).await
    {
        machines = cluster
            .directory
            .nodes()
            .iter()
            .map(|(node, listed)| (*node, listed.location.machine.clone()))
            .chain(machines)
            .collect();
    }
    machines.retain(|_, machine| !machine.is_empty());
    machines
}

/// A node, and what is wrong with it.
#[derive(Serialize)]
struct Row<'a> {
    #[serde(flatten)]
    node: api_json::Node,
    #[serde(flatten)]
    health: Option<&'a NodeHealth>,
}

pub async fn status(session: &Session<'_>) -> Result<(), Failure> {
    let (nodes, shards) = tokio::join!(query_nodes(session, "admin status"), query_shards(session, "admin status"));
    let (nodes, shards) = (nodes?, shards?);
    let ((health_by_node, on_hold), policy, vitals, controls, upgrade) = tokio::join!(
        node_health::of(session, &nodes, &shards.shards),
        policy::report(session),
        vitals::read(session),
        balancing::controls(session),
        upgrade::summary(session),
    );
    let down: Vec<&NodeStatus> = nodes.iter().filter(|node| matches!(node.state, NodeState::Down(_))).collect();
    let leaderless: Vec<u32> =
        shards.shards.iter().filter(|status| status.leader.is_none()).map(|status| status.shard.0).collect();
    let short: Vec<u32> =
        shards.shards.iter().filter(|status| is_under_replicated(status)).map(|status| status.shard.0).collect();
    let fields: u64 = shards.shards.iter().map(|status| status.fields).sum();
    let lag = shards.shards.iter().map(lag).max().unwrap_or(0);
    let unseen = shards.unseen();
    let is_lag_known = unseen == 0 && !shards.shards.iter().any(is_lag_unknown);
    let why = |node: &NodeStatus| match &node.state {
        NodeState::Down(why) => Some((node.entry.id.to_string(), why.clone())),
        NodeState::Up(_) => None,
    };
    let mut leads: BTreeMap<String, u64> = BTreeMap::new();
    for status in shards.shards.iter().filter(|status| status.leader.is_some()) {
        *leads.entry(leader(status)).or_default() += 1;
    }
    if session.globals.json {
        stdout::json(&json!({
            "outcome": if leaderless.is_empty() && unseen == 0 { "ok" } else { "unavailable" },
            "nodes": {
                "up": nodes.len() - down.len(),
                "down": down.iter().map(|node| node.entry.id.to_string()).collect::<Vec<_>>(),
                "why": nodes.iter().filter_map(why).collect::<BTreeMap<_, _>>(),
                "conditions": health_by_node.iter().map(|(node, health)| (node.to_string(), health)).collect::<BTreeMap<_, _>>(),
            },
            "shards": { "total": shards.shards.len(), "leaderless": leaderless, "short": short, "leads": leads },
            "unseen_percent": percent(unseen),
            "balancing": on_hold.map(|on_hold| if on_hold { "on_hold" } else { "on" }),
            "controls": controls.as_ref().map(api_json::Controls::from),
            "upgrade": upgrade,
            "policy": policy.as_ref().map(policy::summary),
            "players_online": vitals.players_online,
            "fields": fields,
            "max_lag": lag,
            "lag_known": is_lag_known,
            "warnings": vitals.warnings,
            "time_offset_ms": vitals.time_offset_ms,
            "backup_age_ms": vitals.backup_age_ms,
            "memory": vitals.memory,
        }))?;
        return check_served(&leaderless, unseen, down.len()).map_err(Failure::json_printed);
    }
    let mut lines = vec![format!("nodes   {} of {} up", nodes.len() - down.len(), nodes.len())];
    for node in &down {
        if let NodeState::Down(why) = &node.state {
            lines.push(format!("        {} is down: {why}", node.entry.id));
        }
    }
    if !down.is_empty() {
        lines.push(
            "        start what is down; \"A machine is lost\" in docs/runbook.md says how to replace it".to_owned(),
        );
    }
    for (node, health) in &health_by_node {
        lines.extend(health.sentences(*node).iter().map(|what| format!("        {node}: {what}")));
    }
    let led: Vec<String> = leads.iter().map(|(node, count)| format!("{node} leads {count}")).collect();
    let led = if led.is_empty() { String::new() } else { format!(" ({})", led.join(", ")) };
    let (with, total) = (shards.shards.len() - leaderless.len(), shards.shards.len());
    // Shards that no node reports are not counted, so the total is known only if all land was seen.
    let of_total = if unseen == 0 { format!(" of {total}") } else { String::new() };
    lines.push(format!("shards  {with}{of_total} have a leader{led}"));
    if !leaderless.is_empty() {
        lines.push(format!("        without one: {}", text::abbreviated(&leaderless)));
    }
    if unseen > 0 {
        lines.push(format!("        none for {} % of the land: no node that has it answers", percent(unseen)));
    }
    if !short.is_empty() {
        let shards = text::count(short.len() as u64, "shard");
        lines
            .push(format!("        {shards} with fewer replicas than they should have: {}", text::abbreviated(&short)));
    }
    lines.extend(balancing::status_lines(controls.as_ref(), on_hold == Some(true)));
    lines.extend(upgrade.map(|summary| format!("upgrade {summary}")));
    let mut warnings = policy.as_ref().map(policy::warnings).unwrap_or_default();
    warnings.extend(policy::untagged_newcomers(session, policy.as_ref().and_then(|it| it.book.only_in.as_ref())).await);
    if !warnings.is_empty() {
        lines.push(format!("policy  {}", warnings.join("\n        ")));
    }
    lines.extend(vitals.players_online.map(|players| format!("online  {}", text::count(players, "player"))));
    lines.push(format!("land    {}{} owned", if unseen > 0 { "at least " } else { "" }, text::count(fields, "field")));
    let slowest = if is_lag_known { "the slowest replica" } else { "unknown; the slowest replica that answers" };
    lines.push(format!("lag     {slowest} is {} behind", text::count(lag, "slot")));
    lines.extend(vitals::status_lines(&vitals));
    stdout::text(&(lines.join("\n") + "\n"))?;
    check_served(&leaderless, unseen, down.len())
}

/// `buckets` as a percentage of the world, rounded up.
fn percent(buckets: u32) -> u32 {
    (buckets * 100).div_ceil(Bucket::COUNT)
}

/// Whether a member is down, has no replica, or needs a repair.
fn is_under_replicated(status: &ShardStatus) -> bool {
    let unheeded = node_health::stale_members(status);
    let mut members = status.voters.iter().chain(&status.standbys);
    members.any(|node| !status.replicas.contains_key(node) || unheeded.contains(node))
}

/// Fails if a shard has no leader or no reachable replica, so that scripts see it in the exit status. Nodes report a leader only while it
/// can commit.
fn check_served(leaderless: &[u32], unseen: u32, down: usize) -> Result<(), Failure> {
    let what = match (leaderless.len(), percent(unseen)) {
        (0, 0) => return Ok(()),
        (0, percent) => format!("{percent} % of the land on no node that answers"),
        (shards, _) => format!("{} without a leader", text::count(shards as u64, "shard")),
    };
    let hint = match down {
        0 => "all nodes run: `/readyz` of each says what is in its way; docs/runbook.md says more",
        _ => "start the nodes that are down; docs/runbook.md says more",
    };
    Err(Failure::new(Exit::Unavailable, format!("{what}: no claims there")).hint(hint))
}
