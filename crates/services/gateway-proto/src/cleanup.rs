//! The job that follows the access list: it removes unlinked logins, and the wallets, land and logins of deleted players.
//!
//! The access list is the job's only durable state, and every step is idempotent. So the job runs on whichever node leads the list's shard, and
//! resumes after any failure, a restore included.

use crate::first_login::Intent;
use crate::{Process, identities};
use actions::{AccessChange, Action, ActionOutcome, Binding, FORGOTTEN_BUCKETS};
use client_proto::{Cluster, Failure, Read, Success, mismatched_answer};
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::records::{RecordQuery, RecordReply};
use wire::{Level, Receipt};
use world::standing::LoginRemoval;
use world::{AccountStatus, Bucket, ChunkId, Estate, FeatureLevel, PlayerName, Standing};

/// By then every reachable node refuses the player's commands, so no new land appears after the job has released it.
const GRACE: Duration = Duration::from_secs(5);
/// By then a thief's last commands have normally been applied, and the estate index lists their chunks. The next removal waits this long.
const PRICE_GRACE: Duration = Duration::from_secs(2);
/// How many players or chunks are worked on at a time.
const CONCURRENCY: usize = 16;

/// What this node has done for one deletion, or for one removal of logins. Losing it only repeats steps.
#[derive(Debug)]
struct Cleanup {
    removal: Option<LoginRemoval>,
    first_seen: Duration,
    has_removed_logins: bool,
    /// The chunks whose prices are withdrawn. While another chunk stalls the removal, the owner may set new prices in these.
    withdrawn: BTreeSet<ChunkId>,
}

/// What one gateway has done of the job.
#[derive(Debug)]
pub struct Job {
    founding_shards: usize,
    cleanups: BTreeMap<PlayerName, Cleanup>,
}

impl Job {
    /// A job that has done nothing, in a cluster that was founded with this many shards.
    pub fn new(founding_shards: usize) -> Self {
        Self { founding_shards, cleanups: BTreeMap::new() }
    }

    /// Takes the steps that are possible now for these players, and forgets all others. Returns the failures, which the next round retries.
    pub async fn round(
        &mut self,
        process: &dyn Process,
        standings: Vec<(PlayerName, Standing)>,
    ) -> Vec<(PlayerName, Failure)> {
        let (mut begun, founding_shards) = (std::mem::take(&mut self.cleanups), self.founding_shards);
        let mut attempts = Vec::new();
        for (player, standing) in standings {
            let removal = standing.pending_removal();
            if removal.is_some() || standing.status == AccountStatus::Deleting {
                let fresh = Cleanup {
                    removal,
                    first_seen: process.elapsed(),
                    has_removed_logins: false,
                    withdrawn: BTreeSet::new(),
                };
                attempts.push((
                    player,
                    begun.remove(&player).filter(|cleanup| cleanup.removal == removal).unwrap_or(fresh),
                ));
            }
        }

        let attempt = |(player, mut cleanup): (PlayerName, Cleanup)| async move {
            let result = match cleanup.removal {
                Some(removal) => finish_removal(process, player, removal, &mut cleanup).await,
                None if process.elapsed() >= cleanup.first_seen + GRACE => {
                    delete(process.cluster(), player, founding_shards).await
                }
                None => Ok(()),
            };
            (player, cleanup, result)
        };
        let mut attempts = stream::iter(attempts).map(attempt).buffer_unordered(CONCURRENCY);
        let mut failures = Vec::new();
        while let Some((player, cleanup, result)) = attempts.next().await {
            self.cleanups.insert(player, cleanup);
            failures.extend(result.err().map(|failure| (player, failure)));
        }
        failures
    }
}

/// Removes the logins, and the prices at which a thief's accomplice could buy the land. The last step marks the removal as done.
async fn finish_removal(
    process: &dyn Process,
    player: PlayerName,
    removal: LoginRemoval,
    cleanup: &mut Cleanup,
) -> Result<(), Failure> {
    let cluster = process.cluster();
    if !cleanup.has_removed_logins {
        for identity in identities::remove(cluster, player, removal).await? {
            Intent::forget(cluster, player, identity, removal.generation).await?;
        }
        cleanup.has_removed_logins = true;
    }

    if process.level() >= FeatureLevel::FIFTH {
        if process.elapsed() < cleanup.first_seen + PRICE_GRACE {
            return Ok(());
        }
        let chunks = indexed_chunks(cluster, player).await?;
        if !act_on_chunks(cluster, player, chunks, Action::WithdrawPrices, &mut cleanup.withdrawn).await? {
            return Ok(());
        }
    }
    cluster.act(Action::Access(AccessChange::Unlinked(player, removal.generation))).await.map(drop)
}

/// Any player can remove a login, so all shards are asked only if the estate index cannot list the player's land.
async fn indexed_chunks(cluster: &dyn Cluster, player: PlayerName) -> Result<Vec<ChunkId>, Failure> {
    if let RecordReply::Player(state) = cluster.record(RecordQuery::Player(player)).await?
        && let Some(estate) = state.estate.filter(|estate| estate.chunks.len() < Estate::MAX_CHUNKS)
    {
        return Ok(estate.chunks.into_iter().map(|(chunk, _)| chunk).collect());
    }
    Ok(owned_chunks(cluster, player).await?.0)
}

/// The chunks in which the player has land, and a receipt of each shard.
async fn owned_chunks(cluster: &dyn Cluster, player: PlayerName) -> Result<(Vec<ChunkId>, Vec<Receipt>), Failure> {
    let Success::Estate { chunks, receipts } = cluster.read(Read::Estate(player), Level::Strong).await? else {
        return Err(mismatched_answer());
    };
    Ok((chunks.into_iter().map(|(chunk, _)| chunk).collect(), receipts))
}

/// Takes the action in the chunks that are not `done`, and returns whether none is left. A trade under way makes its chunk wait.
async fn act_on_chunks(
    cluster: &dyn Cluster,
    player: PlayerName,
    mut chunks: Vec<ChunkId>,
    action: fn(PlayerName, ChunkId) -> Action,
    done: &mut BTreeSet<ChunkId>,
) -> Result<bool, Failure> {
    chunks.retain(|chunk| !done.contains(chunk));
    let step = |chunk| async move { (chunk, cluster.act(action(player, chunk)).await) };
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
async fn forget_errands(
    cluster: &dyn Cluster,
    player: PlayerName,
    founding_shards: usize,
    receipts: &[Receipt],
) -> Result<(), Failure> {
    // An action ends with its shard, so one must begin wherever a shard does.
    let step = (Bucket::COUNT as usize / founding_shards).min(FORGOTTEN_BUCKETS.into());
    let mut firsts: BTreeSet<Bucket> = (0..=u16::MAX).step_by(step).map(Bucket).collect();
    firsts.extend(receipts.iter().filter_map(|receipt| receipt.shard.begins()));

    let forget = |first| async move { cluster.act(Action::ForgetErrands(player, first)).await.map(drop) };
    stream::iter(firsts).map(forget).buffer_unordered(CONCURRENCY).try_collect().await
}

/// Takes all steps that are possible now. The last one marks the player as deleted.
async fn delete(cluster: &dyn Cluster, player: PlayerName, founding_shards: usize) -> Result<(), Failure> {
    let closed = cluster.act(Action::Close(player)).await?;
    if closed == ActionOutcome::Pending {
        return Ok(());
    }

    let (chunks, receipts) = owned_chunks(cluster, player).await?;
    if !act_on_chunks(cluster, player, chunks, Action::Release, &mut BTreeSet::new()).await? {
        return Ok(());
    }
    if closed == ActionOutcome::ClosedWithErrands {
        forget_errands(cluster, player, founding_shards, &receipts).await?;
    }

    if let (Some(account), links) = cluster.profile(player).await? {
        let (binding, keeps_ban) =
            (Binding::to_account(player, account), cluster.standing(player).await?.terms.keeps_ban);
        for link in links {
            // A binding that stays keeps its identity out.
            cluster
                .act(if keeps_ban { Action::Bind(link.id, binding) } else { Action::Unbind(link.id, binding) })
                .await?;
            Intent::forget(cluster, player, link.id, u64::MAX).await?;
            cluster.act(Action::Unlink(player, link.id)).await?;
        }
    }
    cluster.act(Action::Access(AccessChange::Deleted(player))).await?;
    Ok(())
}
