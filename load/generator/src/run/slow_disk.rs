//! Gives a node of a local cluster a slow disk.

use crate::Failure;
use crate::cluster::Cluster;
use crate::profile::SlowDisk;
use crate::wait::wait_until;
use client::{Client, ShardStatus};
use harness::{Signal, procfs};
use std::time::Duration;

/// How long the node may take to stop, or to catch up.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Restarts the node with the delay, and waits until it follows the others.
pub async fn install(cluster: &mut Cluster, client: &Client, disk: SlowDisk) -> Result<(), Failure> {
    let (node, delay_ms) = (disk.node, disk.sync_delay.0.as_millis());
    let pid = cluster.pid(node)?;
    harness::signal(pid, Signal::TERM)?;
    wait_until(&format!("{node} has stopped"), TIMEOUT, async || Ok(!procfs::is_running(pid))).await?;
    cluster.configure(node, Some("[storage]"), &format!("sync_delay_ms = {delay_ms}"))?;
    let command = cluster.node_command(node);
    cluster.start_node(node, command)?;

    let follows = |shard: &ShardStatus| {
        let caught_up = shard.replicas.get(&node).is_some_and(|replica| replica.applied == shard.chosen);
        (caught_up || !shard.voters.contains(&node)) && shard.leader.is_some_and(|leader| leader != node)
    };
    wait_until(&format!("{node} follows the others"), TIMEOUT, async || {
        let shards = client.shards().await?.shards;
        Ok(!shards.is_empty() && shards.iter().all(follows))
    })
    .await
}
