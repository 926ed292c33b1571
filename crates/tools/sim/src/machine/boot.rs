//! Boots a node: reads its config file, recovers its disk, and builds its `Host`.

use super::{Machine, Metadata, Process, key_of};
use crate::auditor::NodeAuditor;
use crate::clock::Time;
use crate::disk::DiskError;
use crate::plan::{Plan, Tuning};
use crate::random::Random;
use crate::sabotage::Sabotage;
use host::{BootRecords, Host, HostConfig, HostError, RecoveredShard};
use paxos::NodeId;
use placement::{Boot, Founding, ShardId, ShardMap};
use std::collections::BTreeMap;
use wire::NodeReport;
use world::FeatureLevel;

/// What a node recovers at boot.
#[derive(Debug)]
pub struct BootState {
    /// The founding layout.
    pub founding: Founding,
    /// The founding shard map.
    pub map: ShardMap,
    /// The founding map plus the splits that the disk has recorded.
    pub known: ShardMap,
    /// What the disk holds of each shard.
    pub shards: Vec<RecoveredShard<shard::StoredCheckpoint>>,
    /// The shards that the node has left, each with the configuration in which it left.
    pub left: BTreeMap<ShardId, u64>,
    /// What the log holds of merged shards.
    pub merged: storage::MergedLogs,
}

impl Machine {
    /// Returns the founding layout (from the disk, or else from the config file), and whether the file was refused. A refused file is
    /// replaced with `correct`, as an operator would.
    pub fn read_file(&mut self, correct: Founding) -> (Founding, bool) {
        let is_founded = self.metadata.met.contains_key(&self.id);
        let known = self.founding.clone().or_else(|| is_founded.then(|| correct.clone()));
        let refused = match &known {
            Some(known) => known.contradicts(self.file.shards, self.file.voters).is_some(),
            None => self.file.map().is_err(),
        };
        if refused {
            self.file = correct;
        }
        (known.unwrap_or_else(|| self.file.clone()), refused)
    }

    /// Counts a boot and recovers the disk. Fails if the disk is damaged.
    pub fn boot(&mut self, founding: Founding, map: ShardMap) -> Result<BootState, DiskError> {
        self.nodes = founding.members(self.file.nodes.iter().chain(&self.joiners).copied());
        self.nodes.retain(|node| !self.metadata.roster.removed.contains(node));
        self.generation += 1;
        self.metadata.boot += 1;
        let mut known = map.clone();
        self.disk.complete(&mut known)?;
        match self.disk.recover(&known, self.id) {
            Ok(shards) => {
                Ok(BootState { founding, map, known, shards, left: self.disk.left()?, merged: self.disk.merged()? })
            }
            Err(error) => {
                self.damaged |= error.is_damage();
                Err(error)
            }
        }
    }

    /// The number of boots with this disk.
    pub fn boots(&self) -> u64 {
        self.metadata.boot
    }

    /// Starts the node's process, with a release that reads up to feature level `reads`.
    pub fn run(
        &mut self,
        time: Time,
        random: &mut Random,
        plan: &Plan,
        reads: FeatureLevel,
        found: BootState,
    ) -> Result<(), HostError> {
        let BootState { founding, map, known, shards, left, .. } = found;
        let start = Boot { boot: self.metadata.boot, name: random.bits(), reached: self.disk.reached() };
        let Tuning { election_timeout, lease_grant, leases } = self.tuning;
        let quarantine = self.longest_grant;
        self.longest_grant = quarantine.max(lease_grant);
        let upgrade = self.metadata.levels.start(plan.releases, reads);
        if self.founding.is_some() || self.metadata.met.contains_key(&self.id) {
            self.leave_mark(self.metadata.roster.record.world);
        }
        let mark = self.mark.filter(|_| reads >= FeatureLevel::THIRD && plan.sabotage != Sabotage::LostMarks);
        let config = HostConfig {
            me: self.id,
            boot: start.boot,
            nodes: self.nodes.clone(),
            roster: self.metadata.roster.clone(),
            policies: plan.policies(self.has_divergent_policy.then_some(1)),
            replace_after_s: plan.policy.replace_after_s,
            key: key_of(self.id),
            may_found: mark.is_none_or(|(disk, _)| disk == self.incarnation),
            former_world: mark.and_then(|(_, world)| world),
            incarnation: self.incarnation,
            first_incarnations: self.metadata.met.clone(),
            boots: self.metadata.remember(start, reads),
            departed: left,
            cheers: self.metadata.cheers.clone(),
            access: self.metadata.access.clone(),
            founding,
            is_founding_final: self.founding.is_some(),
            first_map: map,
            map: known,
            snapshot_rate: plan.settings.snapshot_rate,
            whole_part_bytes: plan.settings.whole_part_bytes,
            snapshot_retention: plan.settings.snapshot_kept,
            memory_bytes: plan.settings.memory_bytes,
            turn_fields: plan.settings.turn_fields,
            rules: plan.rules(),
            probe_interval: plan.settings.probe_every,
            election_timeout,
            lease_grant,
            leases,
            clock_drift_ppm: plan.settings.clock_drift_ppm,
            quarantine,
            checkpoint_bytes: plan.settings.checkpoint_bytes,
            audit_interval: plan.features.audit_interval,
            estate_interval: plan.features.estate_index.then_some(shard::ESTATE_INTERVAL),
            workers: plan.workers.clone(),
            random_seed: random.bits(),
            report: about(self.id, plan),
            upgrade,
        };
        let applied = shards.iter().map(|shard| (shard.info.shard, shard.recovered.applied)).collect();
        let shards = shards.into_iter().map(RecoveredShard::restore).collect::<Result<_, _>>()?;
        let host = Host::new(config, shards, self.now(time))?;
        let (auditor, leads) = (NodeAuditor::new(self.clock, plan.settings.clock_drift_ppm), BTreeMap::new());
        self.process = Some(Process {
            host,
            auditor,
            held: None,
            turn_scheduled: false,
            tick_at: Some(time),
            idle_at: time,
            steps: 0,
            applied,
            leads,
        });
        Ok(())
    }
}

impl Metadata {
    /// Records a boot, and returns the recorded boots. The first release records none.
    fn remember(&mut self, start: Boot, reads: FeatureLevel) -> BootRecords {
        if reads < FeatureLevel::SECOND {
            return BootRecords::default();
        }
        self.boots.copied |= self.boots.history.exceeds(start.reached);
        self.boots.history.begin(start);
        self.boots.clone()
    }
}

fn about(node: NodeId, plan: &Plan) -> NodeReport {
    NodeReport {
        region: plan.region_of(node),
        zone: plan.zone_of(node),
        machine: plan.machine_of(node),
        pid: node.0,
        ..NodeReport::blank(node)
    }
}
