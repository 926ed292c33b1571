//! The job that removes the wallets, land and logins of deleted players.
//!
//! The access list is the job's only state, and every step is idempotent. So the job runs on whichever node leads the list's shard, and
//! resumes after any failure, a restore included.

use crate::state::AppState;
use client::{Client, Error, ReadOptions};
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use world::PlayerName;
use world::action::{AccessChange, Action, ActionOutcome, Binding};

/// By then every reachable node refuses the player's commands, so no new land appears after the job has released it.
const GRACE: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The most deletions in one round, and how many players or chunks are worked on at a time.
const MAX_PER_ROUND: usize = 4_096;
const CONCURRENCY: usize = 16;

pub async fn run(app: Arc<AppState>, leads_directory: watch::Receiver<bool>) {
    let Some(client) = app.slow_link.client().await else { return };
    let mut first_seen = BTreeMap::<PlayerName, Instant>::new();
    loop {
        sleep(POLL_INTERVAL).await;
        let deleting = if *leads_directory.borrow() { app.auth.gate.deleting(MAX_PER_ROUND) } else { Vec::new() };
        first_seen = deleting
            .into_iter()
            .map(|player| (player, first_seen.get(&player).copied().unwrap_or_else(Instant::now)))
            .collect();
        let due: Vec<PlayerName> =
            first_seen.iter().filter(|(_, since)| since.elapsed() >= GRACE).map(|(player, _)| *player).collect();
        let attempt = async |player| {
            if let Err(error) = delete(&client, player).await {
                tracing::debug!(%player, %error, "the deletion will be retried");
            }
        };
        stream::iter(due).for_each_concurrent(CONCURRENCY, &attempt).await;
    }
}

/// Takes all steps that are possible now. The last one marks the player as deleted.
async fn delete(client: &Client, player: PlayerName) -> Result<(), Error> {
    let service = client.service();
    if service.act(Action::Close(player)).await? == ActionOutcome::Pending {
        return Ok(());
    }
    let chunks = client.estate(player.as_str(), ReadOptions::strong()).await?.chunks;
    let releases = stream::iter(chunks).map(|(chunk, _)| service.act(Action::Release(player, chunk)));
    let outcomes: Vec<ActionOutcome> = releases.buffer_unordered(CONCURRENCY).try_collect().await?;
    if outcomes.contains(&ActionOutcome::Pending) {
        return Ok(());
    }
    if let (Some(account), links) = service.profile(player).await? {
        for link in links {
            service.act(Action::Unbind(link.id, Binding::to_account(player, account))).await?;
            service.act(Action::Unlink(player, link.id)).await?;
        }
    }
    service.change_access(AccessChange::Deleted(player)).await?;
    Ok(())
}
