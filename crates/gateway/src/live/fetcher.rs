//! Requests to the cluster: each is a task that passes its answer to the hub.

use super::ids::{Key, Losses, ViewerId};
use super::tap::TapRequest;
use crate::cluster::link::Link;
use client::{CensusRead, Client, Error, ReadOptions, ViewRead};
use paxos::Slot;
use placement::ShardId;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;
use wire::{Level, Receipt};
use world::{Block, ChunkId, FieldView, Rect};

/// The pause after a failed request.
const PAUSE: Duration = Duration::from_millis(250);

/// A request about a scene.
#[derive(Clone, Copy, Debug)]
pub struct Question {
    pub key: Key,
    /// The losses at the time of the request: its answer may lack changes that are lost later.
    pub losses: Losses,
}

/// Input for the hub.
#[derive(Debug)]
pub enum Heard {
    /// All fields of a chunk that ever had an owner.
    Whole(Question, Result<(Receipt, Vec<FieldView>), Error>),
    /// The changes in a chunk since one viewer last saw it.
    Since(ViewerId, Question, Result<(Receipt, Vec<FieldView>), Error>),
    /// The latest changes in a chunk that is followed.
    Followed(Key, Receipt, Vec<FieldView>),
    /// A chunk that is followed cannot be read just now.
    Silent(Key, Error),
    /// The owners of the fields in each cell of a block.
    Counted(Question, Result<CensusRead, Error>),
}

/// Makes the hub's requests.
#[derive(Clone, Debug)]
pub struct Sources {
    pub link: Link,
    pub sights: mpsc::Sender<TapRequest>,
    pub heard: mpsc::Sender<Heard>,
}

impl Sources {
    /// Reads all fields of a chunk.
    pub fn whole(&self, question: Question, level: Level, look: bool) {
        let Some(chunk) = question.key.block.as_chunk() else { return };
        let read = move |client: Client| async move {
            client.touched(rect(chunk), ReadOptions::at(level)).await.and_then(one)
        };
        self.spawn(question.key, look, read, move |result| Heard::Whole(question, result));
    }

    /// Reads the changes in a chunk since `viewer` last saw it.
    pub fn since(&self, viewer: ViewerId, question: Question, shard: ShardId, seen: Slot, look: bool) {
        let key = question.key;
        let Some(chunk) = key.block.as_chunk() else { return };
        let read = move |client: Client| async move {
            client.changes(shard, rect(chunk), seen, false, key.options()).await.and_then(one)
        };
        self.spawn(key, look, read, move |result| Heard::Since(viewer, question, result));
    }

    /// Counts the owners in each cell of a block.
    pub fn count(&self, question: Question, look: bool) {
        let key = question.key;
        let read = move |client: Client| async move { client.census(key.block, key.options()).await };
        self.spawn(key, look, read, move |result| Heard::Counted(question, result));
    }

    /// Runs `read` in a task of its own. With `subscribe`, the task first subscribes to the block, so that no later change is missed.
    fn spawn<T: Send, F: Future<Output = Result<T, Error>> + Send>(
        &self,
        key: Key,
        look: bool,
        read: impl FnOnce(Client) -> F + Send + 'static,
        wrap: impl FnOnce(Result<T, Error>) -> Heard + Send + 'static,
    ) {
        let this = self.clone();
        tokio::spawn(async move {
            if look {
                let (done, subscribed) = oneshot::channel();
                if this.sights.send(TapRequest::Subscribe { block: key.block, done }).await.is_ok() {
                    let _ = subscribed.await;
                }
            }
            let result = match this.link.client().await {
                Some(client) => read(client).await,
                None => Err(Error::Closed),
            };
            this.tell(wrap(result)).await;
        });
    }

    /// Follows the changes in a chunk after slot `seen`, until it is aborted.
    pub fn follow(&self, key: Key, shard: ShardId, seen: Slot) -> AbortHandle {
        let this = self.clone();
        let follow = async move {
            let (Some(chunk), Some(client)) = (key.block.as_chunk(), this.link.client().await) else { return };
            this.follow_on(&client, key, chunk, shard, seen).await;
        };
        tokio::spawn(follow).abort_handle()
    }

    async fn follow_on(&self, client: &Client, key: Key, chunk: ChunkId, mut shard: ShardId, mut seen: Slot) {
        loop {
            match client.changes(shard, rect(chunk), seen, true, key.options()).await.and_then(one) {
                Ok((receipt, fields)) => {
                    // (The chunk may belong to another shard by now.)
                    (shard, seen) = (receipt.shard, receipt.slot);
                    self.tell(Heard::Followed(key, receipt, fields)).await;
                }
                Err(error) => {
                    self.tell(Heard::Silent(key, error)).await;
                    tokio::time::sleep(PAUSE).await;
                }
            }
        }
    }

    /// How fresh each of this node's replicas is; empty if the node does not answer.
    pub async fn fresh(&self) -> Vec<Receipt> {
        let (answer, receipts) = oneshot::channel();
        if self.sights.send(TapRequest::Freshness(answer)).await.is_err() {
            return Vec::new();
        }
        receipts.await.unwrap_or_default()
    }

    /// Ends the subscription to changes in `block`.
    pub async fn look_away(&self, block: Block) {
        // A node that has ended reports nothing anyway.
        let _ = self.sights.send(TapRequest::Unsubscribe(block)).await;
    }

    async fn tell(&self, heard: Heard) {
        // If the hub has ended, the answer is not needed.
        let _ = self.heard.send(heard).await;
    }
}

impl Key {
    fn options(self) -> ReadOptions {
        ReadOptions::at(self.at.unwrap_or(Level::Eventual))
    }
}

fn rect(chunk: ChunkId) -> Rect {
    let corner = chunk.field(0).expect("the first field of a chunk is on the grid");
    Rect::new(corner, world::grid::CHUNK, world::grid::CHUNK).expect("a chunk is small")
}

/// A chunk belongs to one shard, so there is one receipt.
fn one(read: ViewRead) -> Result<(Receipt, Vec<FieldView>), Error> {
    let ViewRead { fields, receipts } = read;
    let receipt = receipts.first().copied();
    receipt
        .map(|receipt| (receipt, fields))
        .ok_or_else(|| Error::Invalid { reason: "an answer without a receipt".into() })
}
