//! Reads small checkpoints ahead, with one request to each node. Otherwise a base would take a round trip for each shard.

use crate::nodes::{self, Nodes};
use crate::survey::ClusterSurvey;
use futures_util::future::join_all;
use paxos::NodeId;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use wire::backup::{BATCH_BYTES, ShardData, ShardRead};
use wire::peer::SnapshotPart;

pub(crate) struct Prefetcher {
    /// In the order of their buckets, which is the order of their use.
    unread: BTreeMap<NodeId, Vec<ShardRead>>,
    fetched: BTreeMap<ShardId, (NodeId, ShardData)>,
}

impl Prefetcher {
    pub fn new(survey: &ClusterSurvey) -> Self {
        let mut replicas: Vec<_> = survey.shards().filter_map(|shard| survey.replicas(shard).first()).collect();
        replicas.sort_by_key(|(_, replica)| replica.buckets);

        let mut unread = BTreeMap::<NodeId, Vec<ShardRead>>::new();
        for (node, replica) in replicas {
            unread.entry(*node).or_default().push(ShardRead::Checkpoint(replica.shard, replica.applied));
        }
        Self { unread, fetched: BTreeMap::new() }
    }

    /// The shard's whole checkpoint; `None` if it must be read by itself.
    pub async fn take(&mut self, nodes: &dyn Nodes, shard: ShardId) -> Option<SnapshotPart> {
        let has_shard = |(_, reads): &(&NodeId, &Vec<ShardRead>)| reads.iter().any(|read| read.shard() == shard);
        if !self.fetched.contains_key(&shard) {
            let holder = *self.unread.iter().find(has_shard)?.0;
            self.read_ahead(nodes, holder).await;
            self.unread.entry(holder).or_default().retain(|read| read.shard() != shard);
        }

        if let (_, ShardData::Checkpoint(part)) = self.fetched.remove(&shard)? { Some(part) } else { None }
    }

    /// Asks `holder`, and each node whose earlier results are nearly used up.
    async fn read_ahead(&mut self, nodes: &dyn Nodes, holder: NodeId) {
        let mut unused = BTreeMap::<NodeId, usize>::new();
        for (node, data) in self.fetched.values() {
            *unused.entry(*node).or_default() += data.bytes();
        }
        let has_room = |node: &NodeId| *node == holder || unused.get(node).is_none_or(|bytes| *bytes < BATCH_BYTES / 2);
        let asked = self.unread.iter().filter(|(node, reads)| !reads.is_empty() && has_room(node));
        let read = async |(node, reads): (&NodeId, &Vec<ShardRead>)| {
            (*node, nodes::read_batch(nodes, *node, reads.clone()).await)
        };

        for (node, results) in join_all(asked.map(read)).await {
            // A node that has failed is not asked again.
            let (Some(mut reads), Ok(results)) = (self.unread.remove(&node), results) else { continue };
            let mut done = BTreeSet::new();
            for (read, data) in reads.iter().zip(results).filter(|(_, data)| *data != ShardData::Missing) {
                done.insert(read.shard());
                self.fetched.insert(read.shard(), (node, data));
            }
            reads.retain(|read| !done.contains(&read.shard()));
            self.unread.insert(node, reads);
        }
    }
}
