//! The hub's reads from the cluster. Each runs in its own task, and sends its result to the hub.

use super::ids::{LossEpoch, SceneKey, ViewerId};
use super::tap::TapRequest;
use crate::cluster::link::Link;
use client::{CensusRead, Client, Error, ReadOptions, ViewRead};
use paxos::Slot;
use placement::ShardId;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OnceCell, mpsc, oneshot};
use tokio::task::AbortHandle;
use wire::{Level, Receipt};
use world::{Block, ChunkId, FieldView, Rect};

const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// A scene's subscription to the local replicas. Its reads run in any order: the first to run subscribes, and the others wait for that.
pub type Subscription = Arc<OnceCell<()>>;

/// A read of a scene.
#[derive(Clone, Copy, Debug)]
pub struct Query {
    pub key: SceneKey,
    /// The epoch in which it was sent. Its result may lack changes that are lost later.
    pub loss_epoch: LossEpoch,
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
    pub link: Link,
    pub tap_requests: mpsc::Sender<TapRequest>,
    pub fetched: mpsc::Sender<Fetched>,
}

impl Fetcher {
    /// Reads all fields of a chunk.
    pub fn snapshot(&self, query: Query, level: Level, subscription: Option<Subscription>) {
        let Some(chunk) = query.key.block.as_chunk() else { return };
        let read = move |client: Client| async move {
            client.touched(rect(chunk), ReadOptions::at(level)).await.and_then(single_shard)
        };
        self.spawn(query.key, subscription, read, move |result| Fetched::Snapshot(query, result));
    }

    /// Reads the changes in a chunk since `viewer` last saw it.
    pub fn delta(
        &self,
        viewer: ViewerId,
        query: Query,
        shard: ShardId,
        seen: Slot,
        subscription: Option<Subscription>,
    ) {
        let key = query.key;
        let Some(chunk) = key.block.as_chunk() else { return };
        let read = move |client: Client| async move {
            client.changes(shard, rect(chunk), seen, false, key.options()).await.and_then(single_shard)
        };
        self.spawn(key, subscription, read, move |result| Fetched::Delta(viewer, query, result));
    }

    /// Counts the owners in each cell of a block.
    pub fn count(&self, query: Query, subscription: Option<Subscription>) {
        let key = query.key;
        let read = move |client: Client| async move { client.census(key.block, key.options()).await };
        self.spawn(key, subscription, read, move |result| Fetched::Counted(query, result));
    }

    /// Runs `read` in a task of its own. With a `subscription`, the task first waits until it is in force, so that no later change is missed.
    fn spawn<T: Send, F: Future<Output = Result<T, Error>> + Send>(
        &self,
        key: SceneKey,
        subscription: Option<Subscription>,
        read: impl FnOnce(Client) -> F + Send + 'static,
        wrap: impl FnOnce(Result<T, Error>) -> Fetched + Send + 'static,
    ) {
        let this = self.clone();
        tokio::spawn(async move {
            if let Some(subscription) = subscription {
                subscription.get_or_init(|| this.subscribe(key.block)).await;
            }
            let result = match this.link.client().await {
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
            match client.changes(shard, rect(chunk), seen, true, key.options()).await.and_then(single_shard) {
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

    /// How fresh each of this node's replicas is; empty if the node does not answer.
    pub async fn freshness(&self) -> Vec<Receipt> {
        let (answer, receipts) = oneshot::channel();
        if self.tap_requests.send(TapRequest::Freshness(answer)).await.is_err() {
            return Vec::new();
        }
        receipts.await.unwrap_or_default()
    }

    async fn subscribe(&self, block: Block) {
        let (done, subscribed) = oneshot::channel();
        if self.tap_requests.send(TapRequest::Subscribe { block, done }).await.is_ok() {
            let _ = subscribed.await;
        }
    }

    pub async fn unsubscribe(&self, block: Block) {
        // A node that has ended reports nothing anyway.
        let _ = self.tap_requests.send(TapRequest::Unsubscribe(block)).await;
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

fn rect(chunk: ChunkId) -> Rect {
    let corner = chunk.field(0).expect("the first field of a chunk is on the grid");
    Rect::new(corner, world::grid::CHUNK, world::grid::CHUNK).expect("a chunk is small")
}

/// A chunk belongs to one shard, so there is one receipt.
fn single_shard(read: ViewRead) -> Result<(Receipt, Vec<FieldView>), Error> {
    let ViewRead { fields, receipts, .. } = read;
    let receipt = receipts.first().copied();
    receipt
        .map(|receipt| (receipt, fields))
        .ok_or_else(|| Error::Invalid { reason: "an answer without a receipt".into() })
}
