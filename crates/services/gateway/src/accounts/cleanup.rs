//! The job that follows the access list: it removes unlinked logins, and the wallets, land and logins of deleted players.
//!
//! The access list is the job's only durable state, and every step is idempotent. So the job runs on whichever node leads the list's shard, and
//! resumes after any failure, a restore included.

use super::first_login::Intent;
use super::{Accounts, identities};
use actions::{AccessChange, Action, ActionOutcome, Binding, FORGOTTEN_BUCKETS};
use client::{Client, Error, ReadOptions};
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use wire::Receipt;
use world::standing::LoginRemoval;
use world::{AccountStatus, Bucket, ChunkId, Estate, FeatureLevel, PlayerName};

/// By then every reachable node refuses the player's commands, so no new land appears after the job has released it.
const GRACE: Duration = Duration::from_secs(5);
/// By then a thief's last commands have normally been applied, and the estate index lists their chunks. The next removal waits this long.
const PRICE_GRACE: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The most players in one round, and how many players or chunks are worked on at a time.
const MAX_PER_ROUND: usize = 4_096;
const CONCURRENCY: usize = 16;

/// What this node has done for one deletion, or for one removal of logins. Losing it only repeats steps.
struct Cleanup {
    removal: Option<LoginRemoval>,
    first_seen: Instant,
    has_removed_logins: bool,
    /// The chunks whose prices are withdrawn. While another chunk stalls the removal, the owner may set new prices in these.
    withdrawn: BTreeSet<ChunkId>,
}

impl Cleanup {
    fn new(removal: Option<LoginRemoval>) -> Self {
        Self { removal, first_seen: Instant::now(), has_removed_logins: false, withdrawn: BTreeSet::new() }
    }
}

pub async fn run(accounts: Arc<Accounts>, leads_directory: watch::Receiver<bool>) {
    let Some(client) = accounts.cluster.slow_link.client().await else { return };
    let mut cleanups = BTreeMap::<PlayerName, Cleanup>::new();
    loop {
        sleep(POLL_INTERVAL).await;
        let players = if *leads_directory.borrow() { accounts.auth.gate.unfinished(MAX_PER_ROUND) } else { Vec::new() };

        let mut attempts = Vec::new();
        for player in players {
            let standing = accounts.auth.gate.standing(player);
            let removal = standing.pending_removal();
            if removal.is_some() || standing.status == AccountStatus::Deleting {
                let begun = cleanups.remove(&player).filter(|cleanup| cleanup.removal == removal);
                attempts.push((player, begun.unwrap_or_else(|| Cleanup::new(removal))));
            }
        }

        let attempts = stream::iter(attempts).map(|(player, cleanup)| attempt(&accounts, &client, player, cleanup));
        cleanups = attempts.buffer_unordered(CONCURRENCY).collect().await;
    }
}

async fn attempt(
    accounts: &Accounts,
    client: &Client,
    player: PlayerName,
    mut cleanup: Cleanup,
) -> (PlayerName, Cleanup) {
    let result = match cleanup.removal {
        Some(removal) => finish_removal(accounts, client, player, removal, &mut cleanup).await,
        None if cleanup.first_seen.elapsed() >= GRACE => delete(client, player).await,
        None => Ok(()),
    };
    if let Err(error) = result {
        tracing::debug!(%player, %error, "the cleanup of an account will be retried");
    }
    (player, cleanup)
}

/// Removes the logins, and the prices at which a thief's accomplice could buy the land. The last step marks the removal as done.
async fn finish_removal(
    accounts: &Accounts,
    client: &Client,
    player: PlayerName,
    removal: LoginRemoval,
    cleanup: &mut Cleanup,
) -> Result<(), Error> {
    let service = client.service();
    if !cleanup.has_removed_logins {
        identities::remove(&service, player, removal).await?;
        cleanup.has_removed_logins = true;
    }

    if accounts.cluster.level() >= FeatureLevel::FIFTH {
        if cleanup.first_seen.elapsed() < PRICE_GRACE {
            return Ok(());
        }
        let chunks = indexed_chunks(client, player).await?;
        if !act_on_chunks(client, player, chunks, Action::WithdrawPrices, &mut cleanup.withdrawn).await? {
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

/// Takes the action in the chunks that are not `done`, and returns whether none is left. A trade under way makes its chunk wait.
async fn act_on_chunks(
    client: &Client,
    player: PlayerName,
    mut chunks: Vec<ChunkId>,
    action: fn(PlayerName, ChunkId) -> Action,
    done: &mut BTreeSet<ChunkId>,
) -> Result<bool, Error> {
    chunks.retain(|chunk| !done.contains(chunk));
    let service = &client.service();
    let step = |chunk| async move { (chunk, service.act(action(player, chunk)).await) };
    let mut outcomes = stream::iter(chunks).map(step).buffer_unordered(CONCURRENCY);

    // A shard that is down must not keep the action from the others.
    let mut result = Ok(true);
    while let Some((chunk, outcome)) = outcomes.next().await {
        match outcome {
            Ok(ActionOutcome::Pending) => result = result.and(Ok(false)),
            Ok(_) => _ = done.insert(chunk),
            Err(error) => result = Err(error),
        }
    }
    result
}

/// Has every shard drop the records of the player's rejected errands. `receipts` has one of each shard.
async fn forget_errands(client: &Client, player: PlayerName, receipts: &[Receipt]) -> Result<(), Error> {
    // An action ends with its shard, so one must begin wherever a shard does.
    let step = (Bucket::COUNT as usize / client.founding_shards()).min(FORGOTTEN_BUCKETS.into());
    let mut firsts: BTreeSet<Bucket> = (0..=u16::MAX).step_by(step).map(Bucket).collect();
    firsts.extend(receipts.iter().filter_map(|receipt| receipt.shard.begins()));

    let service = &client.service();
    let forget = |first| async move { service.act(Action::ForgetErrands(player, first)).await.map(drop) };
    stream::iter(firsts).map(forget).buffer_unordered(CONCURRENCY).try_collect().await
}

/// Takes all steps that are possible now. The last one marks the player as deleted.
async fn delete(client: &Client, player: PlayerName) -> Result<(), Error> {
    let service = client.service();
    let closed = service.act(Action::Close(player)).await?;
    if closed == ActionOutcome::Pending {
        return Ok(());
    }

    let estate = client.estate(player.as_str(), ReadOptions::strong()).await?;
    let chunks = estate.chunks.into_iter().map(|(chunk, _)| chunk).collect();
    if !act_on_chunks(client, player, chunks, Action::Release, &mut BTreeSet::new()).await? {
        return Ok(());
    }
    if closed == ActionOutcome::ClosedWithErrands {
        forget_errands(client, player, &estate.receipts).await?;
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
