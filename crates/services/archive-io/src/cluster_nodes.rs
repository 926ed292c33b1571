//! [`archive::Nodes`] on top of the SDK and tokio's clock.

use crate::heartbeat::{Heartbeat, wall_clock};
use archive::{Nodes, Unanswered};
use client::Client;
use futures_util::future::{FutureExt, LocalBoxFuture};
use paxos::NodeId;
use std::cell::Cell;
use std::time::{Duration, Instant};
use wire::{AnswerBody, Refusal, RequestBody};
use world::Millis;

/// The nodes that a client knows.
pub struct ClusterNodes<'a> {
    client: &'a Client,
    started: Instant,
    heartbeat: Option<&'a Heartbeat>,
    was_allowed: Cell<bool>,
}

impl<'a> ClusterNodes<'a> {
    /// Tries to reach every node first.
    pub async fn connect(client: &'a Client) -> Self {
        client.try_all_nodes().await;
        Self { client, started: Instant::now(), heartbeat: None, was_allowed: Cell::new(false) }
    }

    /// For a service: takes the time from its heartbeats, and waits for a new token if a rotation voids the one that has worked.
    #[must_use]
    pub fn of_service(self, heartbeat: &'a Heartbeat) -> Self {
        Self { heartbeat: Some(heartbeat), ..self }
    }
}

impl Nodes for ClusterNodes<'_> {
    fn known(&self) -> Vec<NodeId> {
        self.client.known_nodes().iter().map(|node| node.id).collect()
    }

    fn ask(
        &self,
        node: NodeId,
        body: RequestBody,
        timeout: Duration,
    ) -> LocalBoxFuture<'_, Result<AnswerBody, Unanswered>> {
        let convert = |answer| match answer {
            Err(client::Unanswered::Unreachable(why)) => Err(Unanswered::Unreachable(why)),
            Err(client::Unanswered::TooOld) => Err(Unanswered::TooOld),
            Ok(AnswerBody::Refused(Refusal::NotAllowed { reason }))
                if self.heartbeat.is_some() && self.was_allowed.get() =>
            {
                Err(Unanswered::Unreachable(reason))
            }
            Ok(answer) => {
                self.was_allowed.update(|was| was || matches!(answer, AnswerBody::Backup(_)));
                Ok(answer)
            }
        };
        self.client.ask_node(node, body, timeout).map(convert).boxed_local()
    }

    fn sleep(&self, time: Duration) -> LocalBoxFuture<'_, ()> {
        tokio::time::sleep(time).boxed_local()
    }

    fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    fn now(&self) -> Millis {
        self.heartbeat.map_or_else(wall_clock, Heartbeat::now)
    }
}
