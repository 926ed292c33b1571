//! Fetches the logs of many shards, with one request to each node.

use crate::error::Error;
use crate::layout::Run;
use crate::nodes::{self, Nodes, SLOW};
use crate::survey::ClusterSurvey;
use futures_util::future::join_all;
use paxos::{NodeId, Slot, Value};
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use wire::BackupAnswer;
use wire::backup::{ShardData, ShardRead};

/// Versions before 0.4.0 need a request for each shard. Each returns up to 256 KiB, and a node disconnects a client for which 16 MiB wait.
const CONCURRENT_SINGLE_READS: usize = 32;

/// The slots that a reader lacks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lack {
    pub shard: ShardId,
    pub after: Slot,
    pub through: Slot,
}

/// The fetches of one round.
pub(crate) struct LogFetcher<'a> {
    nodes: &'a dyn Nodes,
    survey: &'a ClusterSurvey,
    /// The nodes that did not have each shard's next slot.
    tried: BTreeMap<ShardId, Vec<NodeId>>,
    silent: BTreeSet<NodeId>,
    stuck: BTreeSet<ShardId>,
}

impl<'a> LogFetcher<'a> {
    pub fn new(nodes: &'a dyn Nodes, survey: &'a ClusterSurvey) -> Self {
        Self { nodes, survey, tried: BTreeMap::new(), silent: BTreeSet::new(), stuck: BTreeSet::new() }
    }

    /// Whether no node is left to ask for the shard.
    pub fn is_stuck(&self, shard: ShardId) -> bool {
        self.stuck.contains(&shard)
    }

    /// One round trip. Earlier shards have priority; ask again for those that get no run and are not stuck.
    pub async fn fetch(&mut self, wanted: Vec<Lack>) -> Vec<Run> {
        let mut by_node = BTreeMap::<NodeId, Vec<Lack>>::new();
        for lack in wanted {
            let tried = self.tried.get(&lack.shard).map_or(&[][..], Vec::as_slice);
            let is_left = |node: &NodeId| !tried.contains(node) && !self.silent.contains(node);
            match self.survey.log_holders(lack.shard, lack.after).find(is_left) {
                Some(node) => by_node.entry(node).or_default().push(lack),
                None => _ = self.stuck.insert(lack.shard),
            }
        }
        let answers = join_all(by_node.iter().map(|(node, lacks)| read(self.nodes, *node, lacks))).await;

        let mut runs = Vec::new();
        for ((node, lacks), logs) in by_node.into_iter().zip(answers) {
            self.silent.extend(logs.is_empty().then_some(node));
            for (Lack { shard, after, .. }, values) in lacks.into_iter().zip(logs) {
                if values.is_empty() {
                    self.tried.entry(shard).or_default().push(node);
                } else {
                    self.tried.remove(&shard);
                    runs.push(Run { shard, after, values });
                }
            }
        }
        runs
    }
}

/// The values for the first few of `lacks`; none if the node does not answer.
async fn read(nodes: &dyn Nodes, node: NodeId, lacks: &[Lack]) -> Vec<Vec<Value>> {
    let reads = lacks.iter().map(|lack| ShardRead::Log(lack.shard, lack.after, lack.through));
    let values = |data| if let ShardData::Log(values) = data { values } else { Vec::new() };
    let single = async |read: ShardRead| match nodes::read(nodes, node, read.into(), SLOW).await {
        Ok(BackupAnswer::Log(values)) => values,
        _ => Vec::new(),
    };

    match nodes::read_batch(nodes, node, reads.clone().collect()).await {
        Ok(results) => results.into_iter().map(values).collect(),
        Err(Error::BelowLevel) => join_all(reads.take(CONCURRENT_SINGLE_READS).map(single)).await,
        Err(_) => Vec::new(),
    }
}
