//! Plans ten times how 65,536 shards on 900 nodes spread to 100 new ones. A pure crate has no clock, so run it under one:
//! `time cargo run --release -p placement --example plan`.

use paxos::NodeId;
use placement::directory::Duty;
use placement::planner::{Limits, NodeView, ShardView, plan};
use placement::{Homes, ShardMap};
use std::collections::BTreeMap;

const SHARDS: u32 = 65_536;
const NODES: u32 = 1_000;
const OLD: u32 = 900;
const PLANS: usize = 10;

fn main() {
    let old: Vec<NodeId> = (1..=OLD).map(NodeId).collect();
    let map = ShardMap::initial(SHARDS, &old, 3).expect("a power of two");
    let shards: Vec<ShardView> = (map.shards().iter())
        .map(|info| ShardView {
            shard: info.shard,
            configuration: 0,
            leader: info.voters[0],
            voters: info.voters.clone(),
            quorum: None,
            standbys: Vec::new(),
            fields: u64::from(info.shard.0 % 1_000) * 100,
            commands: 0,
            rules: 1,
            buckets: (info.first, info.last),
            frozen: false,
            ended: Vec::new(),
        })
        .collect();
    let node = |id: u32| {
        let region = format!("region {}", id % 5);
        NodeView {
            node: NodeId(id),
            region,
            zone: String::new(),
            machine: String::new(),
            duty: Duty::Full,
            up: true,
            back: false,
            lost: false,
            paused: false,
        }
    };
    let nodes: Vec<NodeView> = (1..=NODES).map(node).collect();
    for _ in 0..PLANS {
        let plan = plan(&nodes, &shards, &BTreeMap::new(), &Homes::default(), Limits::NONE);
        let held = plan.effects.values().map(|effect| effect.replicas.1);
        let (least, most) = (held.clone().min().unwrap_or(0), held.max().unwrap_or(0));
        println!("{} replicas move; then each node has {least} to {most}", plan.moves.len());
    }
}
