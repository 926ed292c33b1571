//! `icefarm admin repair`: restores the replicas and votes of a node whose disk was wiped.
//!
//! Such a node has forgotten its promises, so the others ignore its votes. Each of its shards adds it again under its new incarnation, and
//! promotes it once it has caught up. The remaining steps are derived from the cluster's state, so an interrupted repair can be repeated.

use super::node_health;
use super::query::{POLL_INTERVAL, query_nodes};
use super::replica::change;
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use crate::session::errors::start_command;
use client::{NodeState, NodeStatus, Reason, ShardStatus};
use paxos::NodeId;
use placement::ShardId;
use serde_json::{Value, json};
use std::path::Path;
use tokio::time::Instant;
use wire::Change;

/// What is left to do in one shard.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Task {
    shard: ShardId,
    steps: Vec<Change>,
}

/// Repairs `node`, or with `dry_run` prints the steps.
pub async fn run(session: &Session<'_>, node: NodeId, dry_run: bool) -> Result<(), Failure> {
    let tasks = tasks(session, node).await?;
    let mut refusal = None;
    for (done, task) in tasks.iter().enumerate().filter(|_| !dry_run) {
        match repair_shard(session, node, &format!("[{}/{}]", done + 1, tasks.len()), task).await {
            // A shard whose `only_in` excludes the node must not keep the others a voter short.
            Err(failure) if failure.status == Exit::Usage => refusal = refusal.or(Some(failure)),
            result => result?,
        }
    }
    refusal.map_or_else(|| report(session, node, dry_run, &tasks), Err)
}

async fn repair_shard(session: &Session<'_>, node: NodeId, position: &str, task: &Task) -> Result<(), Failure> {
    for &step in &task.steps {
        let action = format!("{position} shard {}: {}", task.shard, step_name(&step));
        change(session, &action, task.shard, step).await.map_err(|failure| {
            if failure.status == Exit::Usage {
                return failure.hint(
                    "any shard that accepts the node is repaired; `icefarm admin status` says what the others need",
                );
            }
            failure.hint(format!("run `icefarm admin repair {node}` again: it continues where it stopped"))
        })?;
    }
    if !session.globals.json {
        eprintln!("{position} shard {}: {node} is back", task.shard);
    }
    Ok(())
}

fn report(session: &Session<'_>, node: NodeId, dry_run: bool, tasks: &[Task]) -> Result<(), Failure> {
    if session.globals.json {
        let outcome = if dry_run { "ok" } else { "changed" };
        let shards: Vec<Value> = tasks
            .iter()
            .map(|task| json!({ "shard": task.shard.0, "steps": task.steps.iter().map(step_name).collect::<Vec<_>>() }))
            .collect();
        return stdout::json(&json!({ "outcome": outcome, "node": node.to_string(), "shards": shards }));
    }
    if dry_run {
        let line = |task: &Task| {
            let steps: Vec<&str> = task.steps.iter().map(step_name).collect();
            format!("shard {}: {}\n", task.shard, steps.join(", "))
        };
        let lines: String = tasks.iter().map(line).collect();
        return stdout::text(&format!("{lines}{} shards to repair on {node}\n", tasks.len()));
    }
    stdout::text(&format!("{node}: {} shards repaired\n", tasks.len()))
}

/// The remaining steps. Waits until all nodes hear `node`, and until every shard has a leader that knows its incarnation.
async fn tasks(session: &Session<'_>, node: NodeId) -> Result<Vec<Task>, Failure> {
    let action = format!("repairing {node}");
    let begin = Instant::now();
    loop {
        let nodes = query_nodes(session, &action).await?;
        let Some(status) = nodes.iter().find(|status| status.entry.id == node) else {
            return Err(
                Failure::usage(format!("{action}: there is no such node")).hint("`icefarm admin nodes` lists them")
            );
        };
        let obstacle = if let Some(why) = unreachable_reason(&status.state, node, &nodes) {
            Failure::unavailable(format!("{action}: {why}"), Reason::NotConnected, &[node]).hint(advice(
                &status.state,
                node,
                &session.globals.cluster,
            ))
        } else {
            let shards = session.client.shards().await.map_err(|error| session.explain(&action, &error))?;
            let hears = if let NodeState::Up(report) = &status.state { &report.hears[..] } else { &[] };
            let unheard = unheard_leader(node, hears, &shards.shards).map(|leader| {
                Failure::unavailable(
                    format!("{action}: it does not hear from {leader}"),
                    Reason::NotConnected,
                    &[leader],
                )
                .hint(advice(&status.state, node, &session.globals.cluster))
            });
            match shards.shards.iter().find_map(|status| membership_unknown(&action, status)).or(unheard) {
                Some(obstacle) => obstacle,
                None => return Ok(remaining_tasks(node, &shards.shards)),
            }
        };
        if begin.elapsed() >= session.globals.timeout {
            return Err(obstacle);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Why not every node that is up has heard `node`.
fn unreachable_reason(state: &NodeState, node: NodeId, nodes: &[NodeStatus]) -> Option<String> {
    if let NodeState::Down(why) = state {
        return Some(format!("it does not answer: {why}"));
    }
    let cut_off = nodes.iter().filter_map(|status| match &status.state {
        NodeState::Up(report) if report.node != node && !report.hears.contains(&node) => Some(report.node),
        _ => None,
    });
    cut_off.min().map(|cut_off| format!("{cut_off} does not hear from it"))
}

/// A leader that has no connection to the node's current process. Just after a restart, that leader may still hear the former process, and
/// report the node's votes as valid.
fn unheard_leader(node: NodeId, hears: &[NodeId], shards: &[ShardStatus]) -> Option<NodeId> {
    shards.iter().filter_map(|status| status.leader).find(|leader| *leader != node && !hears.contains(leader))
}

/// What to do about a node that others do not hear. A running node stays silent if its data may be an older copy.
fn advice(state: &NodeState, node: NodeId, cluster: &Path) -> String {
    match state {
        NodeState::Down(_) => format!("start it: {}", start_command(cluster, node)),
        NodeState::Up(report) => {
            format!("it runs: `/readyz` at {} says what is in its way, and so does `icefarm admin status`", report.http)
        }
    }
}

/// Why a shard's membership cannot be determined, if so.
fn membership_unknown(action: &str, status: &ShardStatus) -> Option<Failure> {
    if node_health::is_beyond_repair(status) {
        let lost = text::list(node_health::stale_members(status));
        let what = format!(
            "{action}: shard {} cannot be repaired, since {lost} have lost their disks and the others are no majority",
            status.shard
        );
        return Some(Failure::unavailable(what, Reason::NoLeader, &[]).hint(node_health::BEYOND_REPAIR));
    }
    let Some(leader) = status.leader else {
        return Some(
            Failure::unavailable(format!("{action}: shard {} has no leader", status.shard), Reason::NoLeader, &[])
                .hint("a majority of its voters must be up: see `icefarm admin status`"),
        );
    };
    (!status.replicas.contains_key(&leader)).then(|| {
        let what = format!("{action}: the leader of shard {} did not say who its members are", status.shard);
        Failure::unavailable(what, Reason::NotConnected, &[]).hint("try again")
    })
}

/// The shards in which there is something left to do.
fn remaining_tasks(node: NodeId, shards: &[ShardStatus]) -> Vec<Task> {
    let task = |status: &ShardStatus| Task { shard: status.shard, steps: steps(node, status) };
    shards.iter().map(task).filter(|task| !task.steps.is_empty()).collect()
}

/// The remaining steps in one shard. An even number of voters means that an earlier repair was interrupted. A node that is not a member
/// never was one, because `Add` replaces the old incarnation atomically.
fn steps(node: NodeId, status: &ShardStatus) -> Vec<Change> {
    let is_current = !node_health::stale_members(status).contains(&node);
    let (votes, listens) = (status.voters.contains(&node), status.standbys.contains(&node));
    let short = status.voters.len().is_multiple_of(2);
    match (votes, listens, is_current) {
        (true, _, false) => vec![Change::Add(node), Change::Promote(node)],
        (false, true, false) if short => vec![Change::Add(node), Change::Promote(node)],
        (false, true, false) => vec![Change::Add(node)],
        (false, true, true) if short => vec![Change::Promote(node)],
        _ => vec![],
    }
}

fn step_name(step: &Change) -> &'static str {
    match step {
        Change::Remove(_) => "remove",
        Change::Add(_) => "add",
        Change::Promote(_) => "promote",
        Change::Replace { .. } => "replace",
        Change::Lead(_) => "lead",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data::shard as status;

    const N3: NodeId = NodeId(3);

    #[test]
    fn a_repair_waits_for_each_leader_to_answer_the_restarted_node() {
        let (shards, n1) = ([status(&[1, 2, 3], &[], &[])], NodeId(1));
        assert_eq!(unheard_leader(N3, &[NodeId(2)], &shards), Some(n1));
        assert_eq!([unheard_leader(N3, &[n1], &shards), unheard_leader(n1, &[], &shards)], [None, None]);
    }

    #[test]
    fn an_interrupted_repair_continues_with_the_remaining_steps() {
        let (add, promote) = (Change::Add(N3), Change::Promote(N3));
        assert_eq!(steps(N3, &status(&[1, 2, 3], &[], &[3])), [add, promote]);
        assert_eq!(steps(N3, &status(&[1, 2], &[3], &[])), [promote]);
        assert_eq!(steps(N3, &status(&[1, 2, 3], &[], &[])), []);
    }

    #[test]
    fn a_second_wipe_and_a_standby_are_repaired_and_other_shards_are_left_alone() {
        let (add, promote) = (Change::Add(N3), Change::Promote(N3));
        assert_eq!(steps(N3, &status(&[1, 2], &[3], &[3])), [add, promote]);
        assert_eq!(steps(N3, &status(&[1, 2, 4], &[3], &[3])), [add]);
        assert_eq!(steps(N3, &status(&[1, 2, 4], &[3], &[])), []);
        assert_eq!(steps(N3, &status(&[1, 2, 4], &[], &[])), []);
        assert_eq!(
            steps(N3, &status(&[1, 2, 4, 5], &[], &[])),
            [],
            "an even number is no reason to vote where it never did"
        );
    }
}
