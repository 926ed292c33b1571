//! Requests that several admin commands make, with their errors explained.

use crate::output::failure::{Exit, Failure};
use crate::session::Session;
use client::Shards;
use client::{Error, NodeStatus, Reason};
use paxos::NodeId;
use std::time::Duration;
use wire::{DirectoryAnswer, DirectoryAsk};

/// How often a node that is catching up is looked at.
pub const LOOK_EVERY: Duration = Duration::from_millis(250);

/// Asks the directory.
pub async fn ask(session: &Session<'_>, doing: &str, ask: DirectoryAsk) -> Result<DirectoryAnswer, Failure> {
    session.client.directory(ask).await.map_err(|error| match &error {
        // The reason says what is in the way, and nothing of it is about the game.
        Error::Invalid { reason } => Failure::new(Exit::Rejected, format!("{doing}: {reason}")),
        _ => session.explain(doing, &error),
    })
}

pub fn nonsense(doing: &str) -> Failure {
    Failure::new(Exit::Bug, format!("{doing}: the cluster answered something else"))
}

pub async fn ask_nodes(session: &Session<'_>, doing: &str) -> Result<Vec<NodeStatus>, Failure> {
    session.client.nodes().await.map_err(|error| session.explain(doing, &error))
}

pub async fn ask_shards(session: &Session<'_>, doing: &str) -> Result<Shards, Failure> {
    let shards = session.client.shards().await.map_err(|error| session.explain(doing, &error))?;
    if shards.shards.is_empty() {
        let missing: Vec<NodeId> = shards.missing.keys().copied().collect();
        return Err(Failure::unavailable(format!("{doing}: no node answers"), Reason::NotConnected, &missing)
            .hint("start the nodes, or name another cluster with --cluster"));
    }
    Ok(shards)
}
