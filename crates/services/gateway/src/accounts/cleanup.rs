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
use world::standing::LoginRemoval;
use world::{AccountStatus, ChunkId, Estate, FeatureLevel, PlayerName};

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
                Some(removal) => finish_removal(&app, &client, player, removal).await,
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

/// Removes the logins, and the prices at which a thief's accomplice could buy the land. The last step marks the removal as done.
async fn finish_removal(
    app: &AppState,
    client: &Client,
    player: PlayerName,
    removal: LoginRemoval,
) -> Result<(), Error> {
    let service = client.service();
    identities::remove(&service, player, removal).await?;

    if *app.level.borrow() >= FeatureLevel::FIFTH {
        let chunks = indexed_chunks(client, player).await?;
        if !act_on_chunks(client, player, chunks, Action::WithdrawPrices).await? {
            return Ok(());
        }
    }
    service.change_access(AccessChange::Unlinked(player, removal.generation)).await.map(drop)
}

/// Any player can remove a login, so all shards are asked only if the estate index cannot list the player's land.
async fn indexed_chunks(client: &Client, player: PlayerName) -> Result<Vec<ChunkId>, Error> {
    let indexed = client.player(player.as_str())?.state(ReadOptions::strong()).await?.estate;
    if let Some(estate) = indexed.filter(|estate| estate.chunks.len() < Estate::MAX_CHUNKS) {
        return Ok(estate.chunks.into_iter().map(|(chunk, _)| chunk).collect());
    }

    let estate = client.estate(player.as_str(), ReadOptions::strong()).await?;
    Ok(estate.chunks.into_iter().map(|(chunk, _)| chunk).collect())
}

/// Returns whether the action is done in all chunks. A trade under way makes it wait.
async fn act_on_chunks(
    client: &Client,
    player: PlayerName,
    chunks: Vec<ChunkId>,
    action: fn(PlayerName, ChunkId) -> Action,
) -> Result<bool, Error> {
    let service = client.service();
    let steps = stream::iter(chunks).map(|chunk| service.act(action(player, chunk)));
    let outcomes: Vec<ActionOutcome> = steps.buffer_unordered(CONCURRENCY).try_collect().await?;
    Ok(!outcomes.contains(&ActionOutcome::Pending))
}

/// Takes all steps that are possible now. The last one marks the player as deleted.
async fn delete(client: &Client, player: PlayerName) -> Result<(), Error> {
    let service = client.service();
    if service.act(Action::Close(player)).await? == ActionOutcome::Pending {
        return Ok(());
    }

    let chunks = client.estate(player.as_str(), ReadOptions::strong()).await?.chunks;
    let chunks = chunks.into_iter().map(|(chunk, _)| chunk).collect();
    if !act_on_chunks(client, player, chunks, Action::Release).await? {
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
