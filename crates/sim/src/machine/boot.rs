//! A node's start: what it finds on its disk and in its file, and what it is told about itself.

use super::{Machine, Metadata, Process, key_of};
use crate::clock::Time;
use crate::disk::DiskError;
use crate::plan::{Plan, Tuning};
use crate::random::Random;
use crate::sabotage::Sabotage;
use crate::test_world;
use host::{Host, HostConfig, HostError, Memories, RecoveredShard};
use paxos::NodeId;
use placement::{Founding, ShardId, ShardMap, Start};
use std::collections::BTreeMap;
use wire::{NodeFigures, NodeReport};
use world::FeatureLevel;

/// What a node finds when it starts.
#[derive(Debug)]
pub struct BootState {
    /// How the cluster began.
    pub founding: Founding,
    /// The shard map that it began with.
    pub map: ShardMap,
    /// The same with the shards that were split off since, as far as the disk knows.
    pub known: ShardMap,
    /// What the disk holds of each shard.
    pub shards: Vec<RecoveredShard>,
    /// The shards that the node has left, each with the configuration in which it left.
    pub left: BTreeMap<ShardId, u64>,
}

impl Machine {
    /// How the cluster began, according to the disk, or else according to the file. A file that cannot be right is refused,
    /// and then corrected to say what is `right`; this also returns whether that happened.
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

    /// Switches the machine on, and reads what the disk holds. Its node refuses to run if that is damaged.
    pub fn boot(&mut self, founding: Founding, map: ShardMap) -> Result<BootState, DiskError> {
        self.nodes = founding.members(self.file.nodes.iter().copied());
        self.nodes.retain(|node| !self.metadata.roster.removed.contains(node));
        self.generation += 1;
        self.metadata.boot += 1;
        let mut known = map.clone();
        self.disk.complete(&mut known)?;
        match self.disk.recover(&known, self.id) {
            Ok(shards) => Ok(BootState { founding, map, known, shards, left: self.disk.left()? }),
            Err(error) => {
                self.damaged |= error.is_damage();
                Err(error)
            }
        }
    }

    /// The number of the node's start with this disk.
    pub fn boots(&self) -> u64 {
        self.metadata.boot
    }

    /// Runs the node, with a program that reads up to the feature level `reads`.
    pub fn run(
        &mut self,
        time: Time,
        random: &mut Random,
        plan: &Plan,
        reads: FeatureLevel,
        found: BootState,
    ) -> Result<(), HostError> {
        let BootState { founding, map, known, shards, left } = found;
        let start = Start { boot: self.metadata.boot, name: random.bits(), reached: self.disk.reached() };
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
            replace_after_s: 0,
            key: key_of(self.id),
            may_found: mark.is_none_or(|(disk, _)| disk == self.incarnation),
            former_world: mark.and_then(|(_, world)| world),
            incarnation: self.incarnation,
            met: self.metadata.met.clone(),
            memories: self.metadata.remember(start, reads),
            left,
            founding,
            certain: self.founding.is_some(),
            first_map: map,
            map: known,
            snapshot_rate: plan.snapshot_rate,
            snapshot_kept: plan.snapshot_kept,
            memory_bytes: plan.memory_bytes,
            turn_fields: plan.turn_fields,
            rules: test_world::rules(),
            probe_every: plan.probe_every,
            election_timeout,
            support: lease_grant,
            leases,
            clock_drift_ppm: plan.clock_drift_ppm,
            quarantine,
            checkpoint_bytes: plan.checkpoint_bytes,
            random_seed: random.bits(),
            about: about(self.id, plan.regions),
            upgrade,
        };
        let applied = shards.iter().map(|shard| (shard.info.shard, shard.recovered.applied)).collect();
        let host = Host::new(config, shards, self.now(time))?;
        let leads = BTreeMap::new();
        self.process = Some(Process { host, held: None, turn_planned: false, tick_at: Some(time), applied, leads });
        Ok(())
    }
}

impl Metadata {
    /// Notes the start of a program that reads up to `reads`; returns what it finds of earlier starts. (The first release
    /// knows nothing of them.)
    fn remember(&mut self, start: Start, reads: FeatureLevel) -> Memories {
        if reads < FeatureLevel::LEVELLED {
            return Memories::default();
        }
        self.memories.copied |= self.memories.past.exceeds(start.reached);
        self.memories.past.begin(start);
        self.memories.clone()
    }
}

fn about(node: NodeId, regions: u32) -> NodeReport {
    NodeReport {
        node,
        region: format!("region {}", node.0 % regions),
        pid: node.0,
        quic: String::new(),
        http: String::new(),
        data: String::new(),
        version: String::new(),
        leads: 0,
        replicas: 0,
        figures: NodeFigures::default(),
        hears: Vec::new(),
    }
}
