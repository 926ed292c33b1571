//! `icefarm admin drain`, `undrain` and `remove-node` for a node, or for all nodes of a machine, a zone or a region.

use super::gateways::warn_of_seeds;
use super::jobs::{self, describe};
use super::query::{query_directory, query_snapshot};
use super::{ok_to_stop, places};
use crate::output::{Exit, Failure};
use crate::session::Session;
use paxos::NodeId;
use placement::Location;
use placement::directory::{Duty, Task};
use placement::planner::ShardView;
use std::collections::{BTreeMap, BTreeSet};
use wire::{ClusterSnapshot, Directory, DirectoryAsk};

pub async fn drain(session: &Session<'_>, name: &str, only_leaders: bool, detach: bool) -> Result<(), Failure> {
    let task = if only_leaders { Task::DrainLeaders } else { Task::Drain };
    let nodes = if let Ok(node) = name.parse() {
        jobs::begin(session, task(node), detach).await?;
        vec![node]
    } else {
        empty_place(session, "admin drain", name, task, detach).await?
    };
    ok_to_stop::warn(session, &nodes).await;
    Ok(())
}

pub async fn remove(session: &Session<'_>, name: &str, detach: bool) -> Result<(), Failure> {
    if let Ok(node) = name.parse() {
        return jobs::remove(session, node, detach).await;
    }
    let nodes = empty_place(session, "admin remove-node", name, Task::Remove, detach).await?;
    warn_of_seeds(session, &nodes.into_iter().collect()).await;
    Ok(())
}

/// Runs the job `task` for each node of a machine, a zone or a region. Returns those nodes.
async fn empty_place(
    session: &Session<'_>,
    action: &str,
    name: &str,
    task: fn(NodeId) -> Task,
    detach: bool,
) -> Result<Vec<NodeId>, Failure> {
    let cluster = query_snapshot(session, action).await?;
    let nodes = nodes_on(&cluster, action, name)?;
    if nodes.iter().any(|node| task(*node) != Task::DrainLeaders(*node)) {
        check_homes(&cluster, name, &nodes)?;
        check_rest(&cluster, name, &nodes)?;
    }

    // All jobs begin first, or none, so that nothing moves to another of these nodes.
    let mut begun = Vec::new();
    for &node in &nodes {
        match jobs::start(session, &describe(task(node)), DirectoryAsk::Begin(task(node))).await {
            Ok(job) => begun.push((task(node), job)),
            Err(failure) => {
                for &node in &nodes[..begun.len()] {
                    for request in call_off(&cluster.directory, node, task(node)) {
                        query_directory(session, &format!("calling off {}", describe(task(node))), request).await?;
                    }
                }
                return Err(failure);
            }
        }
    }

    eprintln!("draining {name} goes on if you interrupt this; `icefarm admin undrain {name}` calls it off");
    for (task, job) in begun {
        jobs::follow(session, &describe(task), DirectoryAsk::Begin(task), job, detach).await?;
    }
    Ok(nodes)
}

/// The requests that call off `task`, and leave its `node` as drained as it was `before`.
fn call_off(before: &Directory, node: NodeId, task: Task) -> Vec<DirectoryAsk> {
    let is_leaving = before.jobs_under_way().any(|(_, job)| job.task == Task::Remove(node));
    let earlier = match (before.nodes()[&node].duty, task) {
        (Duty::Full, _) => None,
        (Duty::Follow, Task::Drain(_) | Task::Remove(_)) => Some(Task::DrainLeaders(node)),
        (Duty::Nothing, Task::Remove(_)) if !is_leaving => Some(Task::Drain(node)),
        (Duty::Follow | Duty::Nothing, _) => return Vec::new(),
    };
    std::iter::once(DirectoryAsk::Undrain(node)).chain(earlier.map(DirectoryAsk::Begin)).collect()
}

pub async fn undrain(session: &Session<'_>, name: &str) -> Result<(), Failure> {
    const ACTION: &str = "admin undrain";
    let nodes = match name.parse() {
        Ok(node) => vec![node],
        Err(_) => nodes_on(&query_snapshot(session, ACTION).await?, ACTION, name)?,
    };
    for node in nodes {
        jobs::undrain(session, node).await?;
    }
    Ok(())
}

/// A machine comes first, so a name that it shares with a zone or a region means what it did in earlier releases.
fn nodes_on(cluster: &ClusterSnapshot, action: &str, name: &str) -> Result<Vec<NodeId>, Failure> {
    let is = |other: &str| other.eq_ignore_ascii_case(name.trim());
    let is_meant =
        |at: &Location| !at.machine.is_empty() && (is(&at.machine) || is(&format!("{}/{}", at.region, at.machine)));

    let listed = cluster.directory.nodes().iter().map(|(node, listed)| (*node, listed.location.clone()));
    let nodes: BTreeMap<NodeId, Location> = listed.filter(|(_, at)| is_meant(at)).collect();
    if nodes.is_empty() {
        return Ok(places::nodes_named(action, &[name.to_owned()], cluster)?.into_iter().collect());
    }
    places::nodes_in(action, name, &nodes)
}

/// Refuses a drain after which two voters of a shard would have to share a machine.
fn check_rest(cluster: &ClusterSnapshot, name: &str, drained: &[NodeId]) -> Result<(), Failure> {
    let mut rest = BTreeSet::new();
    for (node, listed) in cluster.directory.nodes() {
        let Location { region, machine, .. } = &listed.location;
        if !drained.contains(node) && listed.duty != Duty::Nothing {
            rest.insert((region, machine, machine.is_empty().then_some(node)));
        }
    }

    // A shard that is moving has one voter more, and so an even number.
    let voters = cluster.shards.iter().map(|view| view.voters.len().saturating_sub(1) | 1).max().unwrap_or(0);
    if rest.len() >= voters {
        return Ok(());
    }
    let message = format!("draining {name}: a shard has {voters} voters, and {} machines would be left", rest.len());
    Err(Failure::new(Exit::Rejected, message).hint("add a machine first, or use --leaders for a short maintenance"))
}

/// Refuses to empty a region that the policy names, because its shards and its newcomers would be left with a home without nodes.
fn check_homes(cluster: &ClusterSnapshot, name: &str, drained: &[NodeId]) -> Result<(), Failure> {
    let regions = |is_drained: bool| {
        let nodes = cluster.directory.nodes().iter().filter(move |(node, _)| drained.contains(node) == is_drained);
        nodes.map(|(_, listed)| listed.location.region.as_str())
    };
    let is_whole =
        |region: &&str| region.eq_ignore_ascii_case(name.trim()) && !regions(false).any(|other| other == *region);
    let Some(region) = regions(true).find(is_whole) else { return Ok(()) };

    let homes = &cluster.directory.record().homes;
    let policies = cluster.policy.book.clone().unwrap_or_default().policies(cluster.founded.0);
    let is_named = |view: &&ShardView| {
        let policy = policies.of(view.shard);
        let mut named = policy
            .homes()
            .into_iter()
            .chain(&policy.failover)
            .chain(policies.allowed(view.shard, homes).0.into_iter().flatten());
        named.any(|it| it.as_str() == region) || homes.of(view.buckets.0) == Some(region)
    };
    match cluster.shards.iter().find(is_named) {
        None => Ok(()),
        Some(ShardView { shard, .. }) => {
            let message = format!("draining {region}: the policy or a pin of shard {shard} still names that region");
            Err(Failure::new(Exit::Rejected, message).hint("see \"Retiring a region\" in docs/regions.md"))
        }
    }
}
