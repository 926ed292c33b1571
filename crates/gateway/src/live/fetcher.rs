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
    /// Reads a chunk. If `look` is set, it first subscribes to changes there.
    pub fn whole(&self, question: Question, level: Level, look: bool) {
        let key = question.key;
        let Some(chunk) = key.block.as_chunk() else { return };
        let this = self.clone();
        tokio::spawn(async move {
            if look {
                this.look(key.block).await;
            }
            let read = match this.link.client().await {
                Some(client) => client.touched(rect(chunk), ReadOptions::at(level)).await.and_then(one),
                None => Err(Error::Closed),
            };
            this.tell(Heard::Whole(question, read)).await;
        });
    }

    /// Reads the changes in a chunk since `viewer` last saw it.
    pub fn since(&self, viewer: ViewerId, question: Question, shard: ShardId, seen: Slot, look: bool) {
        let key = question.key;
        let Some(chunk) = key.block.as_chunk() else { return };
        let this = self.clone();
        tokio::spawn(async move {
            if look {
                this.look(key.block).await;
            }
            let read = match this.link.client().await {
                Some(client) => client.changes(shard, rect(chunk), seen, false, key.options()).await.and_then(one),
                None => Err(Error::Closed),
            };
            this.tell(Heard::Since(viewer, question, read)).await;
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

    /// Counts the owners in a block. If `look` is set, it first subscribes to changes of owners there.
    pub fn count(&self, question: Question, look: bool) {
        let key = question.key;
        let this = self.clone();
        tokio::spawn(async move {
            if look {
                this.look(key.block).await;
            }
            let read = match this.link.client().await {
                Some(client) => client.census(key.block, key.options()).await,
                None => Err(Error::Closed),
            };
            this.tell(Heard::Counted(question, read)).await;
        });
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

    async fn look(&self, block: Block) {
        let (done, looks) = oneshot::channel();
        if self.sights.send(TapRequest::Subscribe { block, done }).await.is_ok() {
            let _ = looks.await;
        }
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
