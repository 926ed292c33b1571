//! A blocking SDK client with the operator's token: shard reports, and what each replica holds.

use crate::{must, until};
use client::{Client, Options, Profile, ReadOptions, Shards};
use paxos::{Ballot, NodeId, Slot};
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::pin::{Pin, pin};
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use world::{FieldId, PlayerName, Rect};

/// The side length of the squares in which the land is read.
const SQUARE: u32 = 256;

/// A client with a runtime of its own.
#[derive(Debug)]
pub struct Operator {
    client: Client,
    runtime: Runtime,
}

impl Operator {
    /// Connects to the cluster.
    pub fn connect(profile: Profile) -> Self {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime");
        let client = runtime.block_on(Client::connect(profile, Options::default()));
        let client = must(client);
        Self { client, runtime }
    }

    /// The client itself.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// Runs a future on the client's runtime.
    pub fn run<T>(&self, work: impl Future<Output = T>) -> T {
        // Behind a pointer, each test's work is compiled once, and not for each way in which tokio can run it.
        let work: Pin<&mut dyn Future<Output = T>> = pin!(work);
        self.runtime.block_on(work)
    }

    /// The nodes' reports on their shards.
    pub fn shards(&self) -> Shards {
        must(self.run(self.client.shards()))
    }

    /// The shards that `node` leads.
    pub fn led_by(&self, node: NodeId) -> BTreeSet<ShardId> {
        let shards = self.shards().shards.into_iter();
        shards.filter(|shard| shard.leader == Some(node)).map(|shard| shard.shard).collect()
    }

    /// Waits until `node` leads some shards, and returns them. After a start on a busy machine, other nodes may lead all at first.
    pub fn wait_leads(&self, node: NodeId) -> BTreeSet<ShardId> {
        until(&format!("{node} leads a shard"), crate::LONG, || {
            Some(self.led_by(node)).filter(|led| !led.is_empty()).ok_or_else(String::new)
        })
    }

    /// The ballot of each shard's leader.
    pub fn ballots(&self) -> BTreeMap<ShardId, Ballot> {
        self.shards().shards.into_iter().map(|shard| (shard.shard, shard.ballot)).collect()
    }

    /// The node that leads the most shards, and the shards that it leads.
    pub fn busiest(&self) -> (NodeId, BTreeSet<ShardId>) {
        let mut led: BTreeMap<NodeId, BTreeSet<ShardId>> = BTreeMap::new();
        for shard in self.shards().shards {
            if let Some(leader) = shard.leader {
                led.entry(leader).or_default().insert(shard.shard);
            }
        }
        led.into_iter().max_by_key(|(_, shards)| shards.len()).expect("some shard has a leader")
    }

    /// Waits until every voter of every shard answers and has applied everything that is chosen.
    pub fn wait_caught_up(&self, within: Duration) {
        until("every replica has caught up", within, || {
            let Shards { shards, missing } = self.shards();
            if let Some((node, why)) = missing.first_key_value() {
                return Err(format!("{node} does not answer: {why}"));
            }
            for shard in shards {
                let applied: Vec<(NodeId, Option<Slot>)> =
                    shard.voters.iter().map(|node| (*node, shard.replicas.get(node).map(|r| r.applied))).collect();
                if shard.leader.is_none() || applied.iter().any(|(_, applied)| *applied != Some(shard.chosen)) {
                    let (leader, chosen) = (shard.leader, shard.chosen);
                    return Err(format!("{:?}, leader {leader:?}, chosen {chosen}: {applied:?}", shard.shard));
                }
            }
            Ok(())
        });
    }

    /// The owners of the land around `fields`, as the replicas of one node have them.
    pub fn owners_at(&self, node: NodeId, fields: impl Iterator<Item = FieldId>) -> BTreeMap<FieldId, PlayerName> {
        let corner = |at: u32| at / SQUARE * SQUARE;
        let squares: BTreeSet<(u32, u32)> = fields.map(|field| (corner(field.y()), corner(field.x()))).collect();
        let mut owners = BTreeMap::new();
        for (y, x) in squares {
            let corner = FieldId::new(x, y).expect("west and north of a field");
            let rect = Rect::new(corner, SQUARE, SQUARE).expect("as large as a view may be");
            let view = self.run(self.client.view(rect, ReadOptions::eventual().from(node)));
            let view = view.unwrap_or_else(|error| panic!("view of {rect:?} from {node}: {error}"));
            assert!(view.receipts.iter().all(|receipt| receipt.node == node), "{:?} for {node}", view.receipts);
            owners.extend(view.fields.into_iter().filter_map(|field| field.owner.map(|owner| (field.field, owner))));
        }
        owners
    }
}
