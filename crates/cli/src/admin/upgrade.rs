//! `icefarm admin upgrade`: shows the cluster's feature level, raises it, or holds it.

use super::query::POLL_INTERVAL;
use crate::output::{Failure, stdout, text};
use crate::session::Session;
use clap::Subcommand;
use client::Reason;
use paxos::NodeId;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use wire::{NodeLevel, ProcessLevel, UpgradeOrder, UpgradeReport};
use world::FeatureLevel;

/// Raises the feature level once every node runs a new version.
#[derive(Clone, Copy, Debug, Subcommand)]
pub enum UpgradeVerb {
    /// Show which versions run, and whether the previous version can still be started
    Status,
    /// Move up to the highest level that every node can read; versions that cannot read it can no longer start on the data
    Finalize {
        /// Do not wait until the cluster has reached the level
        #[arg(long)]
        detach: bool,
    },
    /// Stay at this level until told to finalize, instead of moving up a day after every node can
    Hold {
        /// End the hold
        #[arg(long)]
        off: bool,
    },
}

pub async fn run(session: &Session<'_>, verb: UpgradeVerb) -> Result<(), Failure> {
    match verb {
        UpgradeVerb::Status => {
            let report = request(session, "admin upgrade status", UpgradeOrder::Status).await?;
            show(session, &report)
        }
        UpgradeVerb::Hold { off } => {
            let report = request(session, "admin upgrade hold", UpgradeOrder::Hold(!off)).await?;
            if session.globals.json {
                return stdout::json(&as_json(&report));
            }
            stdout::text(if off {
                "the cluster moves up to the next level by itself, a day after every node can read it\n"
            } else {
                "the cluster stays at its level until you say `icefarm admin upgrade finalize`\n"
            })
        }
        UpgradeVerb::Finalize { detach } => finalize(session, detach).await,
    }
}

async fn request(session: &Session<'_>, action: &str, order: UpgradeOrder) -> Result<UpgradeReport, Failure> {
    session.client.upgrade(order).await.map_err(|error| session.explain(action, &error))
}

/// Raises the feature level, and waits until the cluster has reached it. The cluster continues if this is interrupted.
async fn finalize(session: &Session<'_>, detach: bool) -> Result<(), Failure> {
    const ACTION: &str = "admin upgrade finalize";
    let before = request(session, ACTION, UpgradeOrder::Status).await?;
    if let Some(failure) = obstacle(&before) {
        return Err(failure);
    }
    let mut report = request(session, ACTION, UpgradeOrder::Finalize).await?;
    let target = report.target;
    let mut printed = String::new();
    while !detach && !is_done(&report, target) {
        let raised = report.nodes.iter().filter(|node| node.data >= target).count();
        let (nodes, behind) = (report.nodes.len(), text::count(report.behind.into(), "shard"));
        let now = if report.cluster < target {
            format!("{raised} of {nodes} nodes have raised their data")
        } else {
            format!("{behind} to go")
        };
        if now != printed && session.globals.json {
            stdout::json(&json!({ "outcome": "raising", "step": now }))?;
        } else if now != printed {
            eprintln!("{now}");
        }
        printed = now;
        tokio::time::sleep(POLL_INTERVAL).await;
        // If a node goes down in the meantime, wait for it: the others cannot continue without its report.
        report = request(session, ACTION, UpgradeOrder::Status).await?;
    }
    if session.globals.json {
        return stdout::json(&as_json(&report));
    }
    let needs = target.first_version();
    stdout::text(&if detach {
        format!("the cluster is moving up to level {target}; versions before {needs} can no longer start on its data\n")
    } else {
        format!("the cluster is at level {target}; versions before {needs} can no longer start on its data\n")
    })
}

fn is_done(report: &UpgradeReport, target: FeatureLevel) -> bool {
    report.cluster >= target && report.behind == 0
}

/// The failure if a node is unreachable or supports a lower level than another, or if a process beside the nodes holds the level.
fn obstacle(report: &UpgradeReport) -> Option<Failure> {
    let silent: Vec<NodeId> = report.nodes.iter().filter(|node| !node.heard).map(|node| node.node).collect();
    let refused = |message: String, hint: String, nodes: &[NodeId]| {
        Some(Failure::unavailable(message, Reason::NotConnected, nodes).hint(hint))
    };
    if !silent.is_empty() {
        let message = format!("admin upgrade finalize: {} cannot be reached", text::list(&silent));
        return refused(
            message,
            "every node must be up and report what it can read: start it, and try again".into(),
            &silent,
        );
    }
    let newest = report.nodes.iter().filter_map(|node| node.reads).max().unwrap_or_default();
    let old = |node: &&NodeLevel| node.reads.unwrap_or_default() < newest;
    let old: Vec<NodeId> = report.nodes.iter().filter(old).map(|node| node.node).collect();
    if report.cluster < report.target {
        // Once a node has raised its data, nothing holds the level.
        let has_begun = report.nodes.iter().any(|node| node.data >= report.target);
        let waiting = process_obstacles(report).filter(|_| !has_begun)?;
        let hint = "`icefarm admin upgrade status` lists every process with its version".to_owned();
        return refused(format!("admin upgrade finalize: {waiting}"), hint, &[]);
    }
    if old.is_empty() {
        return None;
    }
    let message = format!("admin upgrade finalize: {} cannot read level {newest} yet", text::list(&old));
    refused(message, format!("start version {} or later there, and try again", newest.first_version()), &old)
}

/// What the gateways, archivers and history processes need before the cluster can move on.
fn process_obstacles(report: &UpgradeReport) -> Option<String> {
    let obstacles: Vec<String> =
        report.processes.iter().filter_map(|process| process.obstacle(report.target)).collect();
    (!obstacles.is_empty()).then(|| obstacles.join("; "))
}

fn as_json(report: &UpgradeReport) -> Value {
    let node = |node: &NodeLevel| {
        json!({
            "node": node.node.to_string(),
            "heard": node.heard,
            "version": version(node),
            "reads": node.reads.map(|level| level.0),
            "level": node.data.0,
        })
    };
    let process = |process: &ProcessLevel| {
        json!({
            "kind": process.group.kind.word(),
            "group": process.group.name,
            "count": process.count,
            "heard": process.reads.is_some(),
            "version": process.reads.map(FeatureLevel::first_version),
            "reads": process.reads.map(|level| level.0),
        })
    };
    json!({
        "outcome": "ok",
        "level": report.cluster.0,
        "target": report.target.0,
        "held": report.held,
        "due_ms": report.due_ms,
        "behind": report.behind,
        "nodes": report.nodes.iter().map(node).collect::<Vec<_>>(),
        "processes": report.processes.iter().map(process).collect::<Vec<_>>(),
    })
}

/// The node's version. Only the first release does not report one.
fn version(node: &NodeLevel) -> Option<&str> {
    let first = || node.reads.filter(|reads| *reads == FeatureLevel::FIRST).map(FeatureLevel::first_version);
    node.program.as_deref().or_else(first)
}

fn show(session: &Session<'_>, report: &UpgradeReport) -> Result<(), Failure> {
    if session.globals.json {
        return stdout::json(&as_json(report));
    }
    let mut rows = vec![["node", "state", "version", "reads up to", "data at"].map(str::to_owned).to_vec()];
    rows.extend(report.nodes.iter().map(|node| {
        vec![
            node.node.to_string(),
            if node.heard { "up" } else { "not heard" }.to_owned(),
            version(node).unwrap_or("?").to_owned(),
            node.reads.map_or_else(|| "?".to_owned(), |level| level.to_string()),
            node.data.to_string(),
        ]
    }));
    let tables = text::table(&rows) + &process_table(&report.processes);
    stdout::text(&format!("the cluster is at feature level {}: {}\n\n{tables}", report.cluster, next_step(report)))
}

fn next_step(report: &UpgradeReport) -> String {
    if report.cluster >= report.target {
        match report.behind {
            0 => "there is no later level that every node reads".to_owned(),
            behind => format!("{} to be raised to it", text::count(behind.into(), "shard")),
        }
    } else if let Some(waiting) = process_obstacles(report) {
        format!("it stays there, because {waiting}")
    } else if let Some(due) = report.due_ms {
        let goes = format!("it moves up to level {} in {}", report.target, text::duration(due));
        format!(
            "{goes}, or with `icefarm admin upgrade finalize`; until then the previous version can still be started"
        )
    } else if report.held {
        format!("it is held there; `icefarm admin upgrade finalize` takes it to level {}", report.target)
    } else {
        format!("it moves up to level {} when every node is heard and can read it", report.target)
    }
}

/// The line of `admin status` about an upgrade that is under way.
pub async fn summary(session: &Session<'_>) -> Option<String> {
    let report = session.client.upgrade(UpgradeOrder::Status).await.ok()?;
    let mut versions = BTreeMap::<&str, u64>::new();
    for version in report.nodes.iter().filter_map(version) {
        *versions.entry(version).or_default() += 1;
    }

    if versions.len() > 1 {
        let versions = versions.iter().map(|(version, nodes)| format!("{version} on {}", text::count(*nodes, "node")));
        return Some(format!("the versions differ: {}", text::printable(&text::list(versions))));
    }
    (report.cluster < report.target)
        .then(|| format!("the cluster is at level {}: {}", report.cluster, next_step(&report)))
}

fn process_table(processes: &[ProcessLevel]) -> String {
    if processes.is_empty() {
        return String::new();
    }

    let mut rows = vec![["process", "group", "count", "state", "version", "reads up to"].map(str::to_owned).to_vec()];
    rows.extend(processes.iter().map(|process| {
        vec![
            process.group.kind.word().to_owned(),
            process.group.name.clone(),
            process.count.to_string(),
            if process.reads.is_some() { "up" } else { "not heard" }.to_owned(),
            process.reads.map_or("?", FeatureLevel::first_version).to_owned(),
            process.reads.map_or_else(|| "?".to_owned(), |level| level.to_string()),
        ]
    }));
    format!("\n{}", text::table(&rows))
}
