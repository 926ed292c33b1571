//! Clients of more than five nodes, which close their idle connections.

use crate::nodes::*;
use client::{Client, Error, IdlePolicy, NodeState, Options};
use paxos::NodeId;
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;
use wire::history::HistoryFailure;
use world::{CharacterId, Command};

#[tokio::test]
async fn idle_nodes_are_dialled_again_for_commands_and_for_questions_to_a_node() {
    let mut cluster = Cluster::start_large();
    let player = Client::connect(cluster.profile(), Options::default()).await.unwrap();
    let operator = Client::connect(cluster.profile(), Options::default()).await.unwrap();
    cluster.wait_clients(12, Duration::from_secs(10)).await;
    cluster.wait_clients(4, 3 * IdlePolicy::DEFAULT.timeout).await;

    let (scrat, mut leaders) = (player.player("scrat").unwrap(), BTreeSet::new());
    for chunk in 0..64 {
        let claim = Command::Claim { field: land(64 * chunk), character: CharacterId(0) };
        leaders.insert(scrat.submit(claim).await.unwrap().receipt.node);
    }
    assert_eq!(leaders.len(), 6);

    // At least one of these three is idle, so only a dial shows that it is down.
    for node in 1..=3 {
        cluster.stop_node(NodeId(node)).await;
    }
    let nodes = operator.nodes().await.unwrap();
    let up: Vec<_> = nodes.iter().filter(|it| matches!(it.state, NodeState::Up(_))).map(|it| it.entry.id.0).collect();
    assert_eq!(up, [4, 5, 6]);
}

#[tokio::test]
async fn two_nodes_without_a_history_service_settle_a_query() {
    let cluster = Cluster::start_large();
    let client = Client::connect(cluster.profile(), Options::default()).await.unwrap();
    client.try_all_nodes().await;

    assert_eq!(client.history().end().await, Err(Error::History(HistoryFailure::NoService)));
    assert_eq!(cluster.world().frames.load(Ordering::Relaxed), 2);
}
