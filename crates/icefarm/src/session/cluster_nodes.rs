//! [`archive::Nodes`] on top of the SDK and tokio's clock.

use crate::cluster::init;
use archive::{Nodes, Unanswered};
use client::Client;
use futures_util::future::{FutureExt, LocalBoxFuture};
use paxos::NodeId;
use std::time::{Duration, Instant};
use wire::{AnswerBody, RequestBody};
use world::Millis;

pub struct ClusterNodes<'a> {
    client: &'a Client,
    started: Instant,
}

impl<'a> ClusterNodes<'a> {
    pub async fn connect(client: &'a Client) -> Self {
        client.try_all_nodes().await;
        Self { client, started: Instant::now() }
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
        let convert = |error| match error {
            client::Unanswered::Unreachable(why) => Unanswered::Unreachable(why),
            client::Unanswered::TooOld => Unanswered::TooOld,
        };
        self.client.ask_node(node, body, timeout).map(move |answer| answer.map_err(convert)).boxed_local()
    }

    fn sleep(&self, time: Duration) -> LocalBoxFuture<'_, ()> {
        tokio::time::sleep(time).boxed_local()
    }

    fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    fn now(&self) -> Millis {
        init::now()
    }
}
