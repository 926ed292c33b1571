//! Routing updates for clients whose shard map is stale or was sent in compact form.

use paxos::NodeId;
use placement::{ShardId, ShardInfo};
use serde::{Deserialize, Serialize};
use world::RuleBook;

/// A shard's location and node addresses. A node also pushes this, with request id 0, when the cluster's membership changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Located")]
pub struct ShardLocation {
    /// The shard's row in the shard map, if a shard was asked for.
    pub row: Option<ShardInfo>,
    /// The addresses of its replicas, or of some of the cluster's nodes.
    pub nodes: Vec<(NodeId, String)>,
    /// All nodes that were removed from the cluster, if no shard was asked for.
    pub removed: Vec<NodeId>,
    /// The shard's standbys: they can answer reads that need not be strong.
    pub standbys: Vec<NodeId>,
    /// The world's rules, if an operator has changed them and no shard was asked for.
    pub rules: Option<Box<RuleBook>>,
    /// The merged shards that began within the row, or all if no shard was asked for.
    pub ended: Vec<ShardId>,
}
