//! Sends a standalone gateway's heartbeats, and collects the answers as they come: a frozen node must not delay the others.

use boot_time::Instant;
use client::Client;
use paxos::NodeId;
use tokio::task::JoinSet;
use wire::gateways::{GatewayHeartbeat, GatewayUpdate, GatewaysAnswer, GatewaysAsk, HEARTBEAT_TIMEOUT};
use wire::{AnswerBody, RequestBody};

pub struct Answer {
    pub node: NodeId,
    pub sent: Instant,
    pub update: Result<GatewayUpdate, String>,
}

/// The heartbeats in flight. Their time-out bounds their number.
#[derive(Default)]
pub struct Heartbeats(JoinSet<Answer>);

impl Heartbeats {
    pub fn send(&mut self, client: Client, node: NodeId, heartbeat: GatewayHeartbeat) {
        let (sent, body) = (Instant::now(), RequestBody::Gateways(Box::new(GatewaysAsk::Heartbeat(heartbeat))));
        self.0.spawn(async move {
            let answer = client.ask_node(node, body, HEARTBEAT_TIMEOUT).await;
            Answer { node, sent, update: answer.map_err(|why| why.to_string()).and_then(update) }
        });
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// `None` if none is in flight.
    pub async fn next(&mut self) -> Option<Answer> {
        self.0.join_next().await?.ok()
    }
}

fn update(answer: AnswerBody) -> Result<GatewayUpdate, String> {
    let AnswerBody::Gateways(answer) = answer else { return Err(format!("{answer:?}")) };
    if let GatewaysAnswer::Update(update) = *answer { Ok(update) } else { Err("an answer of another kind".to_owned()) }
}
