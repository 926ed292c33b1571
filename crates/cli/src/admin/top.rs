//! `icefarm admin top`: the load of each node, refreshed periodically.

use super::query::{query_nodes, query_shards};
use crate::output::{Failure, stdout, text};
use crate::runtime;
use crate::session::Session;
use client::{NodeState, NodeStatus, Shards};
use paxos::NodeId;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::time::{Duration, Instant};
use tokio::signal::unix::SignalKind;
use wire::{NodeFigures, NodeReport};

/// The screen is overwritten and then cleared below, which avoids flicker.
const CURSOR_HOME: &str = "\x1b[H";
const CLEAR_BELOW: &str = "\x1b[J";

/// The status of all nodes at one time.
struct Sample {
    at: Instant,
    nodes: Vec<NodeStatus>,
    shards: Shards,
}

impl Sample {
    async fn take(session: &Session<'_>) -> Result<Self, Failure> {
        let (nodes, shards) = tokio::join!(query_nodes(session, "admin top"), query_shards(session, "admin top"));
        Ok(Self { at: Instant::now(), nodes: nodes?, shards: shards? })
    }
}

/// A node's rates per second between two samples.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Rates {
    commands: f64,
    reads: f64,
    refusals: f64,
    syncs: f64,
    log_bytes: f64,
    cpu_percent: f64,
}

impl Rates {
    /// Zero if the node restarted in between.
    fn between(before: &NodeReport, now: &NodeReport, passed: Duration) -> Self {
        if before.pid != now.pid || passed.is_zero() {
            return Self::default();
        }
        #[expect(clippy::cast_precision_loss, reason = "shown with three digits")]
        let rate = |of: fn(&NodeFigures) -> u64| {
            of(&now.figures).saturating_sub(of(&before.figures)) as f64 / passed.as_secs_f64()
        };
        Self {
            commands: rate(|figures| figures.commands),
            reads: rate(|figures| figures.reads),
            refusals: rate(|figures| figures.refusals),
            syncs: rate(|figures| figures.syncs),
            log_bytes: rate(|figures| figures.log_bytes),
            // Milliseconds per second.
            cpu_percent: rate(|figures| figures.cpu_ms) / 10.0,
        }
    }
}

/// Prints a sample at each interval `every`, `rounds` times or until interrupted. On a terminal it redraws in place.
pub async fn run(session: &Session<'_>, every: Duration, rounds: Option<u32>) -> Result<(), Failure> {
    let mut before = Sample::take(session).await?;
    let redraws = std::io::stdout().is_terminal() && !session.globals.json;
    if redraws {
        stdout::text("\x1b[2J")?;
    }
    // Sampling can take as long as a node's time-out, so it must be interruptible.
    let sample = async || {
        tokio::time::sleep(every).await;
        Sample::take(session).await
    };
    let mut interrupt = runtime::signal(SignalKind::interrupt())?;
    let mut round = 0;
    while rounds.is_none_or(|rounds| round < rounds) {
        round += 1;
        let now = tokio::select! {
            now = sample() => now?,
            _ = interrupt.recv() => return Ok(()),
        };
        let rates = rates(&before, &now);
        let is_open = if session.globals.json {
            stdout::try_json(&to_json(&now, &rates))?
        } else {
            let screen = render(&now, &rates);
            stdout::try_text(&if redraws {
                format!("{CURSOR_HOME}{}{CLEAR_BELOW}", clear_line_ends(&screen))
            } else {
                screen + "\n"
            })?
        };
        if !is_open {
            return Ok(());
        }
        before = now;
    }
    Ok(())
}

fn rates(before: &Sample, now: &Sample) -> BTreeMap<NodeId, Rates> {
    let passed = now.at - before.at;
    let reports = |sample: &Sample| -> BTreeMap<NodeId, NodeReport> {
        let report = |node: &NodeStatus| match &node.state {
            NodeState::Up(report) => Some((node.entry.id, (**report).clone())),
            NodeState::Down(_) => None,
        };
        sample.nodes.iter().filter_map(report).collect()
    };
    let earlier = reports(before);
    let of = |(node, now): (NodeId, NodeReport)| {
        (node, earlier.get(&node).map(|before| Rates::between(before, &now, passed)).unwrap_or_default())
    };
    reports(now).into_iter().map(of).collect()
}

/// Erases what the previous screen left at the end of each line.
fn clear_line_ends(screen: &str) -> String {
    screen.replace('\n', "\x1b[K\n")
}

fn render(sample: &Sample, rates: &BTreeMap<NodeId, Rates>) -> String {
    let up = rates.len();
    let led = sample.shards.shards.iter().filter(|status| status.leader.is_some()).count();
    let sum = |of: fn(&Rates) -> f64| whole(rates.values().map(of).sum());
    let mut text = format!(
        "{up} of {} nodes up, {led} of {} shards have a leader; a second: {} commands, {} reads, {} refusals\n\n",
        sample.nodes.len(),
        sample.shards.shards.len(),
        sum(|rates| rates.commands),
        sum(|rates| rates.reads),
        sum(|rates| rates.refusals),
    );
    let heading = [
        "node",
        "leads",
        "leases",
        "replicas",
        "commands/s",
        "reads/s",
        "refusals/s",
        "syncs/s",
        "queued",
        "lag",
        "clients",
        "cpu %",
        "memory",
        "chunks",
        "log written/s",
        "log on disk",
    ];
    let mut rows = vec![heading.map(str::to_owned).to_vec()];
    for node in &sample.nodes {
        let id = node.entry.id.to_string();
        rows.push(match &node.state {
            NodeState::Up(report) => {
                let (rates, figures) = (rates.get(&node.entry.id).copied().unwrap_or_default(), &report.figures);
                vec![
                    id,
                    report.leads.to_string(),
                    figures.leases.to_string(),
                    report.replicas.to_string(),
                    whole(rates.commands),
                    whole(rates.reads),
                    whole(rates.refusals),
                    whole(rates.syncs),
                    text::thousands(figures.queued),
                    text::thousands(figures.lag),
                    text::thousands(figures.clients),
                    format!("{:.0}", rates.cpu_percent),
                    text::bytes(figures.memory_bytes),
                    text::bytes(figures.chunk_bytes),
                    text::bytes(rounded(rates.log_bytes)),
                    text::bytes(figures.log_size_bytes),
                ]
            }
            NodeState::Down(why) => vec![id, format!("down: {why}")],
        });
    }
    text.push_str(&text::table(&rows));
    text
}

fn to_json(sample: &Sample, rates: &BTreeMap<NodeId, Rates>) -> Value {
    let nodes: Vec<Value> = sample
        .nodes
        .iter()
        .map(|node| match &node.state {
            NodeState::Up(report) => {
                let (rates, figures) = (rates.get(&node.entry.id).copied().unwrap_or_default(), &report.figures);
                json!({
                    "node": node.entry.id.to_string(),
                    "state": "up",
                    "leads": report.leads,
                    "leases": figures.leases,
                    "replicas": report.replicas,
                    "commands_per_s": rounded(rates.commands),
                    "reads_per_s": rounded(rates.reads),
                    "refusals_per_s": rounded(rates.refusals),
                    "syncs_per_s": rounded(rates.syncs),
                    "queued": figures.queued,
                    "lag": figures.lag,
                    "clients": figures.clients,
                    "cpu_percent": rounded(rates.cpu_percent),
                    "memory_bytes": figures.memory_bytes,
                    "chunk_bytes": figures.chunk_bytes,
                    "log_bytes_per_s": rounded(rates.log_bytes),
                    "log_size_bytes": figures.log_size_bytes,
                })
            }
            NodeState::Down(why) => json!({ "node": node.entry.id.to_string(), "state": "down", "why": why }),
        })
        .collect();
    let leaderless = sample.shards.shards.iter().filter(|status| status.leader.is_none());
    json!({ "nodes": nodes, "shards": { "total": sample.shards.shards.len(), "leaderless": leaderless.count() } })
}

fn whole(rate: f64) -> String {
    text::thousands(rounded(rate))
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "rates are small and never negative")]
fn rounded(rate: f64) -> u64 {
    rate.round() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(pid: u32, commands: u64, cpu_ms: u64) -> NodeReport {
        let figures = NodeFigures { commands, cpu_ms, ..NodeFigures::default() };
        NodeReport { region: "local".into(), pid, leads: 1, replicas: 1, figures, ..NodeReport::blank(NodeId(1)) }
    }

    #[test]
    fn rates_come_from_differences_and_are_zero_across_a_restart() {
        let rates = Rates::between(&report(7, 100, 50), &report(7, 1_100, 1_050), Duration::from_secs(2));
        assert_eq!((rates.commands, rates.cpu_percent), (500.0, 50.0));
        assert_eq!(Rates::between(&report(7, 100, 50), &report(8, 20, 5), Duration::from_secs(2)), Rates::default());
    }
}
