//! The interface to a cluster's nodes, and to the clock.

use crate::error::Error;
use futures_util::future::LocalBoxFuture;
use paxos::NodeId;
use std::time::Duration;
use wire::backup::{MAX_BATCH_READS, ShardData, ShardRead};
use wire::{AnswerBody, BackupAnswer, BackupAsk, Refusal, RequestBody};
use world::Millis;

/// The time-out of a request that a node answers from memory. A silent node delays each round by this much.
pub(crate) const QUICK: Duration = Duration::from_millis(1_500);
/// The time-out of a request that needs the disk, or has a large answer.
pub const SLOW: Duration = Duration::from_secs(10);

/// Why a request has no answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unanswered {
    /// The node is not connected, or has not answered in time.
    Unreachable(String),
    /// The node's program cannot decode the request.
    TooOld,
}

/// A cluster, as a client reaches it.
pub trait Nodes {
    /// The nodes that the client knows of.
    fn known(&self) -> Vec<NodeId>;

    /// Sends a request to one node, once.
    fn ask(
        &self,
        node: NodeId,
        body: RequestBody,
        timeout: Duration,
    ) -> LocalBoxFuture<'_, Result<AnswerBody, Unanswered>>;

    /// Waits for `time`.
    fn sleep(&self, time: Duration) -> LocalBoxFuture<'_, ()>;

    /// A monotonic clock.
    fn elapsed(&self) -> Duration;

    /// The cluster's wall clock. It only labels restore points and events.
    fn now(&self) -> Millis;
}

/// Sends a request. A refusal that a retry cannot change is an error, and any other is returned.
pub(crate) async fn ask(
    nodes: &dyn Nodes,
    node: NodeId,
    body: RequestBody,
    timeout: Duration,
) -> Result<AnswerBody, Error> {
    match nodes.ask(node, body, timeout).await {
        Err(Unanswered::Unreachable(why)) => Err(Error::Unavailable(format!("{node}: {why}"))),
        Err(Unanswered::TooOld) => Err(Error::BelowLevel),
        Ok(AnswerBody::Refused(Refusal::NotAllowed { reason })) => Err(Error::NotAllowed(reason)),
        Ok(AnswerBody::Refused(Refusal::CannotChange { reason })) => Err(Error::Refused(reason)),
        Ok(answer) => Ok(answer),
    }
}

/// Sends a request that reads the node's data.
pub(crate) async fn read(
    nodes: &dyn Nodes,
    node: NodeId,
    request: BackupAsk,
    timeout: Duration,
) -> Result<BackupAnswer, Error> {
    match ask(nodes, node, RequestBody::Backup(Box::new(request)), timeout).await? {
        AnswerBody::Backup(answer) => Ok(*answer),
        other => Err(unexpected(node, &other)),
    }
}

/// The results of the first few of `reads`.
pub(crate) async fn read_batch(
    nodes: &dyn Nodes,
    node: NodeId,
    mut reads: Vec<ShardRead>,
) -> Result<Vec<ShardData>, Error> {
    reads.truncate(MAX_BATCH_READS);
    match read(nodes, node, BackupAsk::Batch(reads), SLOW).await? {
        BackupAnswer::Batch(results) => Ok(results),
        other => Err(unexpected(node, &other.into())),
    }
}

pub(crate) fn unexpected(node: NodeId, answer: &AnswerBody) -> Error {
    Error::Unavailable(match answer {
        AnswerBody::Refused(Refusal::DiskFull) => format!("{node}: its disk is full"),
        AnswerBody::Refused(Refusal::Behind { .. }) => format!("{node}: it has not finished a checkpoint"),
        AnswerBody::Refused(Refusal::Overloaded { .. }) => format!("{node}: it is busy"),
        AnswerBody::Refused(Refusal::Invalid { reason }) => format!("{node}: {reason}"),
        AnswerBody::Refused(refusal) => format!("{node} refuses: {refusal:?}"),
        _ => format!("{node}: its answer does not fit the request"),
    })
}

/// Calls `attempt` until it succeeds, fails for good, or `patience` has passed. The pause doubles from 10 ms to a second.
pub(crate) async fn retry<T>(
    nodes: &dyn Nodes,
    patience: Duration,
    mut attempt: impl AsyncFnMut() -> Result<T, Error>,
) -> Result<T, Error> {
    let (deadline, mut pause) = (nodes.elapsed() + patience, Duration::from_millis(10));
    loop {
        match attempt().await {
            Err(Error::Unavailable(_)) if nodes.elapsed() < deadline => nodes.sleep(pause).await,
            result => return result,
        }
        pause = (pause * 2).min(Duration::from_secs(1));
    }
}
