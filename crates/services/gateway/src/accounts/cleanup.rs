//! Runs the [job](gateway_proto::cleanup) that finishes deletions and removals of logins, while this node leads the access list's shard.

use super::Accounts;
use crate::cluster::process::Process;
use gateway_proto::cleanup::Job;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The most players in one round.
const MAX_PER_ROUND: usize = 4_096;

pub async fn run(accounts: Arc<Accounts>, leads_directory: watch::Receiver<bool>) {
    let Some(client) = accounts.cluster.slow_link.client().await else { return };
    let mut job = Job::new(client.founding_shards());
    let (gate, process) = (&accounts.auth.gate, Process { cluster: &accounts.cluster, client });
    loop {
        sleep(POLL_INTERVAL).await;
        let players = if *leads_directory.borrow() { gate.unfinished(MAX_PER_ROUND) } else { Vec::new() };
        let standings = players.into_iter().map(|player| (player, gate.standing(player))).collect();
        for (player, error) in job.round(&process, standings).await {
            tracing::debug!(%player, %error, "the cleanup of an account will be retried");
        }
    }
}
