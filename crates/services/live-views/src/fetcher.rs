//! The hub's reads from the cluster. Each runs in its own task, and sends its result to the hub.

use super::ids::{LossEpoch, SceneKey, ViewerId};
use client::{CensusRead, Client, Error, PendingClient, ReadOptions, ViewRead};
use paxos::Slot;
use placement::ShardId;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::task::AbortHandle;
use wire::{Level, Receipt};
use world::{ChunkId, FieldView, Rect};

const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// A read of a scene.
#[derive(Clone, Copy, Debug)]
pub struct Query {
    pub key: SceneKey,
    /// The epoch in which it was sent. A later move of the chunk, or a recovery, outdates its result.
    pub loss_epoch: LossEpoch,
    pub sent: Instant,
}

#[derive(Debug)]
pub enum Fetched {
    /// All fields of a chunk that ever had an owner.
    Snapshot(Query, Result<(Receipt, Vec<FieldView>), Error>),
    /// The changes in a chunk since one viewer last saw it.
    Delta(ViewerId, Query, Result<(Receipt, Vec<FieldView>), Error>),
    /// The changes that a long poll returned.
    Polled(SceneKey, Receipt, Vec<FieldView>),
    /// A long poll failed, and will be retried.
    PollFailed(SceneKey, Error),
    /// The owners of the fields in each cell of a block.
    Counted(Query, Result<CensusRead, Error>),
}

#[derive(Clone, Debug)]
pub struct Fetcher {
    pub link: PendingClient,
    /// For counts, which may ask every shard.
    pub slow_link: PendingClient,
    pub fetched: mpsc::Sender<Fetched>,
}

impl Fetcher {
    /// Reads all fields of a chunk.
    pub fn snapshot(&self, query: Query, level: Level) {
        let Some(chunk) = query.key.block.as_chunk() else { return };
        let read = move |client: Client| async move {
            client.touched(Rect::of_chunk(chunk), ReadOptions::at(level)).await.and_then(single_shard)
        };
        self.spawn(self.link.clone(), read, move |result| Fetched::Snapshot(query, result));
    }

    /// Reads the changes in a chunk since `viewer` last saw it.
    pub fn delta(&self, viewer: ViewerId, query: Query, shard: ShardId, seen: Slot) {
        let key = query.key;
        let Some(chunk) = key.block.as_chunk() else { return };
        let read = move |client: Client| async move {
            client.changes(shard, Rect::of_chunk(chunk), seen, false, key.options()).await.and_then(single_shard)
        };
        self.spawn(self.link.clone(), read, move |result| Fetched::Delta(viewer, query, result));
    }

    /// Counts the owners in each cell of a block.
    pub fn count(&self, query: Query) {
        let key = query.key;
        let read = move |client: Client| async move { client.census(key.block, key.options()).await };
        self.spawn(self.slow_link.clone(), read, move |result| Fetched::Counted(query, result));
    }

    /// Runs `read` in a task of its own.
    fn spawn<T: Send, F: Future<Output = Result<T, Error>> + Send>(
        &self,
        link: PendingClient,
        read: impl FnOnce(Client) -> F + Send + 'static,
        wrap: impl FnOnce(Result<T, Error>) -> Fetched + Send + 'static,
    ) {
        let this = self.clone();
        tokio::spawn(async move {
            let result = match link.client().await {
                Some(client) => read(client).await,
                None => Err(Error::Closed),
            };
            this.send(wrap(result)).await;
        });
    }

    /// Long-polls the changes in a chunk after slot `seen`, until the task is aborted.
    pub fn long_poll(&self, key: SceneKey, shard: ShardId, seen: Slot) -> AbortHandle {
        let this = self.clone();
        let long_poll = async move {
            let (Some(chunk), Some(client)) = (key.block.as_chunk(), this.link.client().await) else { return };
            this.poll_loop(&client, key, chunk, shard, seen).await;
        };
        tokio::spawn(long_poll).abort_handle()
    }

    async fn poll_loop(&self, client: &Client, key: SceneKey, chunk: ChunkId, mut shard: ShardId, mut seen: Slot) {
        loop {
            match client.changes(shard, Rect::of_chunk(chunk), seen, true, key.options()).await.and_then(single_shard) {
                Ok((receipt, fields)) => {
                    // The chunk may have moved to another shard.
                    (shard, seen) = (receipt.shard, receipt.slot);
                    self.send(Fetched::Polled(key, receipt, fields)).await;
                }
                Err(error) => {
                    self.send(Fetched::PollFailed(key, error)).await;
                    tokio::time::sleep(RETRY_INTERVAL).await;
                }
            }
        }
    }

    async fn send(&self, fetched: Fetched) {
        // If the hub has ended, the answer is not needed.
        let _ = self.fetched.send(fetched).await;
    }
}

impl SceneKey {
    fn options(self) -> ReadOptions {
        ReadOptions::at(self.level.unwrap_or(Level::Eventual))
    }
}

/// A chunk belongs to one shard, so there is one receipt.
fn single_shard(read: ViewRead) -> Result<(Receipt, Vec<FieldView>), Error> {
    let ViewRead { fields, receipts, .. } = read;
    let receipt = receipts.first().copied();
    receipt
        .map(|receipt| (receipt, fields))
        .ok_or_else(|| Error::Invalid { reason: "an answer without a receipt".into() })
}
