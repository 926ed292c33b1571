//! Requests that several admin commands make, with their errors explained.

use crate::output::{Exit, Failure};
use crate::session::Session;
use client::{Error, NodeStatus, Reason, Shards};
use paxos::NodeId;
use std::time::Duration;
use wire::{DirectoryAnswer, DirectoryAsk};

/// How often a command that waits for the cluster polls it.
pub const POLL_INTERVAL: Duration = Duration::from_millis(250);

pub async fn query_directory(
    session: &Session<'_>,
    action: &str,
    request: DirectoryAsk,
) -> Result<DirectoryAnswer, Failure> {
    session.client.directory(request).await.map_err(|error| explain_refusal(session, action, &error))
}

/// The directory refuses a change in the cluster's current state, which is not a usage error.
pub fn explain_refusal(session: &Session<'_>, action: &str, error: &Error) -> Failure {
    match error {
        Error::Invalid { reason } => Failure::new(Exit::Rejected, format!("{action}: {reason}")),
        _ => session.explain(action, error),
    }
}

pub fn unexpected_answer(action: &str) -> Failure {
    Failure::new(Exit::Bug, format!("{action}: the cluster answered something else"))
}

pub async fn query_nodes(session: &Session<'_>, action: &str) -> Result<Vec<NodeStatus>, Failure> {
    session.client.nodes().await.map_err(|error| session.explain(action, &error))
}

pub async fn query_shards(session: &Session<'_>, action: &str) -> Result<Shards, Failure> {
    let shards = session.client.shards().await.map_err(|error| session.explain(action, &error))?;
    if shards.shards.is_empty() {
        let missing: Vec<NodeId> = shards.missing.keys().copied().collect();
        return Err(Failure::unavailable(format!("{action}: no node answers"), Reason::NotConnected, &missing)
            .hint("start the nodes, or name another cluster with --cluster"));
    }
    Ok(shards)
}

/// All that the controller knows, also about nodes that are down.
pub async fn query_snapshot(session: &Session<'_>, action: &str) -> Result<wire::ClusterSnapshot, Failure> {
    match query_directory(session, action, DirectoryAsk::Snapshot).await? {
        DirectoryAnswer::Snapshot(snapshot) => Ok(*snapshot),
        _ => Err(unexpected_answer(action)),
    }
}
