//! The first frames of a client's connection.

use crate::ClientId;
use crate::codec::{self, CodecError};
use paxos::NodeId;
use placement::{Layout, ReadLevels, ShardId, ShardMap};
use serde::{Deserialize, Serialize};
use world::{FeatureLevel, Millis, RuleBook, WorldSeed};

/// The first message of a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// The version of the protocol that the client speaks.
    pub version: u32,
    /// Says who the client is, signed by the cluster.
    #[serde(with = "serde_bytes")]
    pub token: Vec<u8>,
    /// The highest feature level that the client reads: no answer uses anything that was added later.
    #[serde(default)]
    pub reads: FeatureLevel,
    /// The node that was the first to welcome the client, and so is near it.
    #[serde(default)]
    pub near: Option<NodeId>,
    /// For the audit log: why an operator makes the changes on this connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The random id of the client's own commands. A node scopes every other id from a gateway, since players choose what it is derived
    /// from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<ClientId>,
}

impl Hello {
    /// Decodes a client's first frame.
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode_any_form("greeting", bytes)
    }
}

/// A node's answer to [`Hello`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Greeting {
    /// The client is accepted.
    Welcome(Box<Welcome>),
    /// The client is refused; the node closes the connection.
    Goodbye {
        /// The version of the protocol that the node speaks.
        version: u32,
        /// The reason, for people.
        reason: String,
    },
}

impl Greeting {
    /// Decodes a node's first frame.
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode_any_form("greeting", bytes)
    }
}

/// What a client needs to know before its first request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Welcome {
    /// The node.
    pub node: NodeId,
    /// The world's seed, which determines terrain and buckets.
    pub seed: WorldSeed,
    /// The shard map as this node knows it. It has no rows if there is a `layout`.
    pub map: ShardMap,
    /// The rule book, which has the names of things.
    pub rules: RuleBook,
    /// The node's log time, for deadlines and countdowns: the client's own clock may be wrong.
    pub time: Millis,
    /// The highest feature level that the node's program reads: no request may use anything that was added later.
    #[serde(default)]
    pub reads: FeatureLevel,
    /// The addresses of the other nodes, as far as this node knows: they may have moved since the client last learned
    /// them.
    #[serde(default)]
    pub nodes: Vec<(NodeId, String)>,
    /// The nodes that were removed from the cluster.
    #[serde(default)]
    pub removed: Vec<NodeId>,
    /// The compact form of a large map, from which the client derives the rows. It looks up those that have changed.
    #[serde(default)]
    pub layout: Option<Layout>,
    /// The merged shards. Other nodes may not know of them yet.
    #[serde(default)]
    pub ended: Vec<ShardId>,
    /// The default read levels and SLAs, as in [`AnswerBody::ReadLevels`](crate::AnswerBody::ReadLevels), if the cluster has a policy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_levels: Option<(u64, ReadLevels)>,
}
