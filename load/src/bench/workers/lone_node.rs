//! A node in this process that is the only voter of all shards. Its disk takes no time, and it has no network.

use generator::{Failure, NoAnswer};
use host::{BootRecords, Effect, Host, HostConfig, Micros, Mono, Now, RecoveredShard, UpgradeConfig, Workers};
use paxos::{Incarnation, NodeId, Recovered};
use placement::{Founding, KeyId, PolicyBook, ShardInfo, ShardMap};
use shard::ConnId;
use std::sync::Arc;
use wire::{Answer, Hold, NodeReport, Request, Roster};
use world::{FeatureLevel, Millis, World};

const ME: NodeId = NodeId(1);
/// The most turns until every shard has a leader and a genesis.
const STARTUP_TURNS: u32 = 1_000;

#[derive(Debug)]
pub struct LoneNode {
    host: Host,
    now: Mono,
}

impl LoneNode {
    /// Founds `world`, and returns when every shard takes commands.
    pub fn start(world: World, shards: u32, workers: Option<Arc<dyn Workers>>) -> Result<Self, Failure> {
        let config = config(world, shards, workers)?;
        let empty = |info: &ShardInfo| RecoveredShard {
            info: info.clone(),
            recovered: Recovered::fresh(),
            stored: None,
            staged: None,
        };
        let replicas = config.map.shards().iter().map(empty).collect();
        let mut node = Self { host: Host::new(config, replicas, at(Mono(0)))?, now: Mono(0) };
        for _ in 0..STARTUP_TURNS {
            node.turn(Micros::from_ms(10))?;
            if node.host.replicas().all(|(_, replica)| replica.state().genesis().is_some()) {
                return Ok(node);
            }
        }
        Err(NoAnswer("the node in this process did not come to lead its shards".to_owned()).into())
    }

    pub fn map(&self) -> &ShardMap {
        self.host.map()
    }

    pub fn wall(&self) -> Millis {
        at(self.now).wall
    }

    pub fn request(&mut self, request: Request) {
        self.host.handle_request(at(self.now), ConnId(1), request);
    }

    /// Lets `time` pass, ends a turn, and completes its writes. Returns its answers.
    pub fn turn(&mut self, time: Micros) -> Result<Vec<Answer>, Failure> {
        self.now = self.now.plus(time);
        let (host, now) = (&mut self.host, at(self.now));
        if now.mono >= host.next_tick() {
            host.handle_tick(now);
        }
        for effect in host.finish_turn(now) {
            match effect {
                Effect::Fail(error) => return Err(error.into()),
                Effect::Write(write) => host.handle_written(write.id),
                Effect::Checkpoint(shard, delta) => host.handle_checkpointed(shard, delta.slot),
                Effect::StoreIncarnation(node, incarnation) => host.handle_met(node, incarnation),
                Effect::StoreLevels(levels) => host.handle_levels_stored(levels),
                Effect::StoreBoots(boots) => host.handle_boots_stored(&boots),
                // The host waits for no other effect of a node without peers.
                _ => {}
            }
        }
        Ok(host.take_answers(now.mono).pop().map(|(_, answers)| answers).unwrap_or_default())
    }

    /// Gives back the buffer that [`LoneNode::turn`] has returned, as the real driver does.
    pub fn reuse(&mut self, answers: Vec<Answer>) {
        self.host.reuse_answers(answers);
    }
}

fn at(mono: Mono) -> Now {
    Now { mono, wall: Millis((1 << 40) + mono.0 / 1_000) }
}

/// The defaults of `node.toml`, where they matter.
fn config(world: World, shards: u32, workers: Option<Arc<dyn Workers>>) -> Result<HostConfig, Failure> {
    let founding = Founding { seed: world.seed, shards, voters: 1, nodes: vec![ME] };
    let (map, level, second) = (founding.map()?, FeatureLevel::NEWEST, Micros::from_secs(1));
    Ok(HostConfig {
        me: ME,
        boot: 1,
        nodes: vec![ME],
        roster: Roster::default(),
        policies: PolicyBook::default(),
        replace_after_s: 0,
        key: KeyId(1),
        may_found: true,
        former_world: None,
        incarnation: Incarnation(1),
        first_incarnations: [(ME, Incarnation(1))].into(),
        boots: BootRecords::default(),
        departed: [].into(),
        cheers: Vec::new(),
        access: world::access::AccessList::default(),
        founding,
        is_founding_final: true,
        first_map: map.clone(),
        map,
        rules: world.rules,
        probe_interval: Micros::from_ms(250),
        election_timeout: second,
        lease_grant: second,
        leases: true,
        clock_drift_ppm: 10_000,
        quarantine: Micros::ZERO,
        snapshot_rate: 128 << 20,
        whole_part_bytes: wire::fragments::MAX_WHOLE_PART,
        snapshot_retention: second,
        checkpoint_bytes: 2 << 20,
        memory_bytes: 1 << 30,
        turn_fields: 65_536,
        audit_interval: None,
        estate_interval: Some(shard::ESTATE_INTERVAL),
        workers,
        random_seed: 1,
        report: NodeReport::blank(ME),
        upgrade: UpgradeConfig {
            program: String::new(),
            reads: level,
            data: level,
            oldest: level,
            hold: Hold::default(),
            finalize_after: Micros::ZERO,
        },
    })
}
