//! The job that follows the access list: it removes unlinked logins, and the wallets, land and logins of deleted players.
//!
//! The access list is the job's only state, and every step is idempotent. So the job runs on whichever node leads the list's shard, and
//! resumes after any failure, a restore included.

use super::first_login::Intent;
use super::identities;
use crate::state::AppState;
use actions::{AccessChange, Action, ActionOutcome, Binding};
use client::{Client, Error, ReadOptions};
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use world::{AccountStatus, PlayerName};

/// By then every reachable node refuses the player's commands, so no new land appears after the job has released it.
const GRACE: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The most players in one round, and how many players or chunks are worked on at a time.
const MAX_PER_ROUND: usize = 4_096;
const CONCURRENCY: usize = 16;

pub async fn run(app: Arc<AppState>, leads_directory: watch::Receiver<bool>) {
    let Some(client) = app.slow_link.client().await else { return };
    let mut first_seen = BTreeMap::<PlayerName, Instant>::new();
    loop {
        sleep(POLL_INTERVAL).await;
        let players = if *leads_directory.borrow() { app.auth.gate.unfinished(MAX_PER_ROUND) } else { Vec::new() };
        let deleting =
            players.iter().filter(|player| app.auth.gate.standing(**player).status == AccountStatus::Deleting);
        first_seen =
            deleting.map(|player| (*player, first_seen.get(player).copied().unwrap_or_else(Instant::now))).collect();

        let attempt = async |player| {
            let result = match app.auth.gate.standing(player).pending_removal() {
                Some(removal) => identities::finish_removal(&client.service(), player, removal).await,
                None if first_seen.get(&player).is_some_and(|since| since.elapsed() >= GRACE) => {
                    delete(&client, player).await
                }
                None => Ok(()),
            };
            if let Err(error) = result {
                tracing::debug!(%player, %error, "the cleanup of an account will be retried");
            }
        };
        stream::iter(players).for_each_concurrent(CONCURRENCY, &attempt).await;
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
        let (binding, keeps_ban) =
            (Binding::to_account(player, account), service.standing(player).await?.terms.keeps_ban);
        for link in links {
            // A binding that stays keeps its identity out.
            service
                .act(if keeps_ban { Action::Bind(link.id, binding) } else { Action::Unbind(link.id, binding) })
                .await?;
            Intent::forget(&service, player, &link).await?;
            service.act(Action::Unlink(player, link.id)).await?;
        }
    }
    service.change_access(AccessChange::Deleted(player)).await?;
    Ok(())
}
