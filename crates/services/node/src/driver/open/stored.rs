//! What the node finds on its disk: its cluster, its replicas, and whether it may found a world.

use crate::error::NodeError;
use crate::founding_marker::FoundingMarker;
use crate::founding_permit::FoundingPermit;
use crate::readiness::DataInfo;
use crate::{founding, page_thread};
use host::RecoveredShard;
use paxos::{NodeId, Recovered};
use placement::{Founding, Membership, PolicyBook, ShardId, ShardMap, WorldId};
use settings::{ConfigError, NodeConfig};
use shard::Genesis;
use storage::{DataDir, LogOptions, Pages, StoreOptions, Stores};
use wire::Roster;
use world::{RuleBook, World, WorldSeed};

/// An old segment is dropped once at most this fraction (one in N) of it has to be rewritten, which bounds write amplification.
const REWRITE_DIVISOR: u32 = 8;

/// The cluster, as the node has last seen it.
pub struct StoredCluster {
    pub founding: Founding,
    pub rules: RuleBook,
    pub roster: Roster,
    pub nodes: Vec<NodeId>,
    pub policies: PolicyBook,
    pub first_map: ShardMap,
    pub map: ShardMap,
    /// The shards that the node has left, each with the number of that configuration.
    pub departed: Vec<(ShardId, u64)>,
}

/// Checks the configuration against the data directory, without opening the stores.
pub fn read_cluster(config: &NodeConfig, data: &DataDir, world: World) -> Result<StoredCluster, NodeError> {
    let roster: Roster = data.roster();
    if roster.removed.contains(&config.node) {
        return Err(NodeError::Removed { node: config.node, data: config.data.clone() });
    }

    let founding = founding::founding(config, data, world.seed)?;
    let map = founding.map().map_err(ConfigError::from)?;
    Ok(StoredCluster {
        policies: config.policies(founding.shards)?,
        nodes: founding::members(config, &founding, &roster),
        rules: world.rules,
        first_map: map.clone(),
        departed: Vec::new(),
        founding,
        roster,
        map,
    })
}

pub fn store_options(config: &NodeConfig) -> StoreOptions {
    StoreOptions {
        log: LogOptions { segment_bytes: config.segment_bytes, rewrite_bytes: config.segment_bytes / REWRITE_DIVISOR },
        reserve_bytes: config.reserve_bytes,
        split_rules: Some(page_thread::SPLIT_RULES),
        ..StoreOptions::default()
    }
}

/// Loads the node's replicas, and updates `cluster` by them. `seed` is that of the world file.
pub fn load_replicas(
    config: &NodeConfig,
    seed: WorldSeed,
    stores: &mut Stores,
    cluster: &mut StoredCluster,
) -> Result<Vec<RecoveredShard>, NodeError> {
    let Stores { pages, recovered, memberships, .. } = stores;
    for (&shard, &membership) in &*memberships {
        cluster.map.recall(shard, membership);
        if let Membership::Left(number) = membership {
            cluster.departed.push((shard, number));
        }
    }

    let mut shards = Vec::new();
    let mut genesis = None;
    for info in cluster.map.shards() {
        let belongs = match memberships.get(&info.shard) {
            Some(membership) => matches!(membership, Membership::Joined(_)),
            None => info.shard.begins().is_none() && info.voters.contains(&config.node),
        };
        if belongs {
            let recovered = recovered.remove(&info.shard).unwrap_or_else(Recovered::fresh);
            let stored = page_thread::load(&*pages, info.shard)?;
            genesis = founding::check(config, info, stored.as_ref(), &recovered)?.or(genesis);
            let staged = pages.staged(info.shard)?.map(|staged| (staged.slot, staged.after));
            shards.push(RecoveredShard { info: info.clone(), recovered, stored, staged }.restore()?);
        }
    }

    if let Some(Genesis { seed: founded, rules, .. }) = genesis {
        // If the rules were updated since, the file legitimately holds an earlier version.
        if founded != seed || (rules != cluster.rules && rules.version <= cluster.rules.version) {
            tracing::warn!(
                file = %config.world_file.display(),
                "this is not the world that the cluster was founded with, so it is ignored: to use it, found another cluster"
            );
        }
        cluster.founding.seed = founded;
        cluster.rules = rules;
    }
    Ok(shards)
}

/// Whether the node may help to found a world.
pub struct FoundingPermission {
    pub may_found: bool,
    pub former_world: Option<WorldId>,
    /// Whether the node has lost its data, and its world file has another seed than the world of its peers had.
    pub has_wrong_seed: bool,
    pub marker: FoundingMarker,
    pub info: DataInfo,
}

/// Reads the marker and the permit, and stores the founding if it is certain.
pub fn check_permission(
    config: &NodeConfig,
    data: &mut DataDir,
    cluster: &StoredCluster,
) -> Result<FoundingPermission, NodeError> {
    let StoredCluster { founding, nodes, roster, .. } = cluster;
    let mut marker = FoundingMarker::read(config);
    let is_unmarked = marker.allows(data.identity().incarnation);
    // A node that is no founder has no vote in a new world, and so needs no permit to join the old one.
    let needs_permit = config.awaits_founding && founding.nodes.contains(&config.node);
    let lacks_permit = needs_permit && !FoundingPermit::in_dir(data.path()).allows(data);
    let may_found = is_unmarked && !lacks_permit;
    let awaited_permit = (lacks_permit && data.founding().is_none()).then_some(data.identity().incarnation);

    let former_world = marker.world();
    let is_certain = founding::is_certain(data, nodes, may_found);
    if is_certain || data.founding().is_some() {
        marker.record(data.identity().incarnation, roster.record.world, Some(founding.seed));
    }
    if is_certain {
        data.store_founding(founding)?;
    }

    let has_wrong_seed =
        data.founding().is_none() && nodes.len() > 1 && marker.seed().is_some_and(|seed| seed != founding.seed);
    if has_wrong_seed {
        tracing::warn!(
            file = %config.world_file.display(),
            "this node has been part of a world with another seed, so it greets no client until it reaches another node"
        );
    }

    let info = DataInfo {
        node: config.node,
        path: data.path().to_owned(),
        copied: data.is_copied(),
        marker: (!config.awaits_founding || !is_unmarked).then(|| marker.path().to_owned()),
        awaited_permit,
    };
    Ok(FoundingPermission { may_found, former_world, has_wrong_seed, marker, info })
}
