//! The configuration of the node's host.

use super::stored::{FoundingPermission, StoredCluster};
use super::{random_seed, system};
use crate::clock::micros;
use crate::error::NodeError;
use host::{BootRecords, HostConfig, UpgradeConfig};
use placement::KeyId;
use settings::NodeConfig;
use std::time::Duration;
use storage::DataDir;
use wire::{Hold, NodeReport};
use world::FeatureLevel;
use world::access::AccessList;

/// How long a checkpoint stays pinned after the last request of the peer that fetches it.
const SNAPSHOT_RETENTION: Duration = Duration::from_mins(1);

/// The cluster moves to the next feature level once every node has been reachable and has supported it for this long. That leaves time for
/// a rollback.
const FINALIZE_AFTER: Duration = Duration::from_hours(24);

/// About how many fields reads may return in one turn: some milliseconds' work.
const MAX_FIELDS_PER_TURN: usize = 65_536;

pub fn build(
    config: &NodeConfig,
    data: &mut DataDir,
    stored: &StoredCluster,
    permission: &FoundingPermission,
    key: KeyId,
    access: AccessList,
    report: NodeReport,
) -> Result<HostConfig, NodeError> {
    Ok(HostConfig {
        me: config.node,
        boot: data.boots(),
        nodes: stored.nodes.clone(),
        roster: stored.roster.clone(),
        policies: stored.policies.clone(),
        replace_after_s: config.public.replace_after_s,
        key,
        may_found: permission.may_found,
        former_world: permission.former_world,
        incarnation: data.identity().incarnation,
        first_incarnations: data.met().clone(),
        boots: BootRecords {
            history: data.boot_history().clone(),
            copied: data.is_copied(),
            peer_boots: data.peer_boots().clone(),
        },
        departed: stored.departed.iter().copied().collect(),
        snapshot_rate: config.snapshot_rate,
        whole_part_bytes: wire::fragments::MAX_WHOLE_PART,
        snapshot_retention: micros(SNAPSHOT_RETENTION),
        memory_bytes: config.memory_bytes,
        turn_fields: MAX_FIELDS_PER_TURN,
        founding: stored.founding.clone(),
        is_founding_final: data.founding().is_some(),
        first_map: stored.first_map.clone(),
        map: stored.map.clone(),
        rules: stored.rules.clone(),
        probe_interval: micros(config.probe),
        election_timeout: micros(config.election_timeout),
        lease_grant: micros(config.lease_grant),
        leases: config.leases,
        clock_drift_ppm: config.clock_drift_ppm,
        quarantine: micros(data.record_lease_grant(config.lease_grant)?),
        checkpoint_bytes: config.checkpoint_bytes,
        workers: pool::start(config.workers, pool::MIN_BYTES).map_err(system("start the workers"))?,
        random_seed: random_seed()?,
        report,
        cheers: data.cheers()?,
        access,
        audit_interval: config.public.audit_interval.map(micros),
        estate_interval: Some(shard::ESTATE_INTERVAL),
        upgrade: upgrade_config(data),
    })
}

/// This program's version and levels, and the level of the data that it found.
fn upgrade_config(data: &DataDir) -> UpgradeConfig {
    let storage::Upgrade { oldest, hold: (number, on) } = data.upgrade();
    UpgradeConfig {
        program: env!("CARGO_PKG_VERSION").to_owned(),
        reads: FeatureLevel::NEWEST,
        data: data.level(),
        oldest,
        hold: Hold { number, on },
        finalize_after: micros(FINALIZE_AFTER),
    }
}
