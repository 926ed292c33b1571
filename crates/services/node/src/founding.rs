//! The cluster's founding parameters: seed, shards, voters and nodes. `node.toml` supplies them at the first boot. From then on the stored
//! ones are authoritative and the file is only checked against them, so deleting a row from it cannot change who votes.

use paxos::{NodeId, Recovered};
use placement::{Founding, FoundingMismatch, ShardInfo};
use settings::{Layout, NodeConfig};
use shard::{Genesis, StoredCheckpoint};
use std::collections::BTreeSet;
use std::path::PathBuf;
use storage::DataDir;
use wire::Roster;
use wire::codec::CodecError;
use world::{Bucket, WorldSeed};

/// `node.toml` contradicts the data.
#[derive(Debug, thiserror::Error)]
pub enum FoundingError {
    /// The number of shards differs.
    #[error(
        "{} says shards = {says}, but the data is of a cluster that was founded with {founded}: set it back. `icefarm admin split` \
         and `merge` change how many there are", file.display()
    )]
    Shards {
        /// The path of `node.toml`.
        file: PathBuf,
        /// The number in the file.
        says: u32,
        /// The number that the cluster was founded with.
        founded: u32,
    },
    /// The number of voters differs.
    #[error(
        "{} says voters = {says}, but the cluster was founded with {founded}: set it back. `icefarm admin replica add`, \
         `promote` and `remove` change who votes", file.display()
    )]
    Voters {
        /// The path of `node.toml`.
        file: PathBuf,
        /// The number in the file.
        says: usize,
        /// The number that the cluster was founded with.
        founded: usize,
    },
    /// A shard's genesis cannot be decoded.
    #[error("a shard's genesis cannot be decoded: {0}")]
    Unreadable(#[from] CodecError),
}

/// The stored founding parameters or, if there are none, those of `node.toml` with `seed`.
pub fn founding(config: &NodeConfig, data: &DataDir, seed: WorldSeed) -> Result<Founding, FoundingError> {
    let Layout { shards, voters, .. } = config.layout;
    let Some(founding) = data.founding() else {
        // The first release did not store the founding. It did store every node that this one met, and a node began only after meeting all.
        let met = data.met();
        let nodes =
            if met.contains_key(&config.node) { met.keys().copied().collect() } else { config.founders.clone() };
        return Ok(Founding { seed, shards, voters, nodes });
    };
    let file = config.path.clone();
    match founding.contradicts(shards, voters) {
        Some(FoundingMismatch::Shards { says, founded }) => return Err(FoundingError::Shards { file, says, founded }),
        Some(FoundingMismatch::Voters { says, founded }) => return Err(FoundingError::Voters { file, says, founded }),
        None => {}
    }
    Ok(founding.clone())
}

/// Checks a shard's row in the initial map against its stored genesis, and returns the genesis.
pub fn check(
    config: &NodeConfig,
    info: &ShardInfo,
    stored: Option<&StoredCheckpoint>,
    recovered: &Recovered,
) -> Result<Option<Genesis>, FoundingError> {
    let Some((genesis, split)) = shard::stored_genesis(stored, recovered)? else { return Ok(None) };
    let (first, last) = genesis.buckets;
    if !split && (first, last) != (info.first, info.last) {
        let founded = Bucket::COUNT / (u32::from(last.0 - first.0) + 1);
        return Err(FoundingError::Shards { file: config.path.clone(), says: config.layout.shards, founded });
    }
    Ok(Some(genesis))
}

/// All nodes of the cluster: those that it was founded with, those that the file adds, and those that have joined since.
pub fn members(config: &NodeConfig, founding: &Founding, roster: &Roster) -> Vec<NodeId> {
    let mut listed: BTreeSet<NodeId> = config.nodes().iter().map(|(node, _)| *node).collect();
    listed.extend(roster.nodes.keys());
    for node in founding.nodes.iter().filter(|node| !listed.contains(node) && !roster.removed.contains(node)) {
        tracing::warn!(
            %node,
            "a node of this cluster is not in node.toml: it keeps its votes. `icefarm admin replica replace` gives them to another node"
        );
    }
    let mut members = founding.members(listed);
    members.retain(|node| !roster.removed.contains(node));
    members
}

/// Whether this disk has taken part in the cluster. Until then, a peer's founding parameters may override the local ones.
pub fn is_certain(data: &DataDir, nodes: &[NodeId], may_found: bool) -> bool {
    data.met().contains_key(&data.identity().node) || nodes.len() == 1 && may_found
}
