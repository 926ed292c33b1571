//! The benchmark's cluster, with a node in each of eight regions, and the conditions that it is put under.

use crate::clock::{Micros, SECOND};
use crate::cluster::Cluster;
use crate::interceptor::Delivery;
use crate::network::{Partition, index};
use crate::plan::{Plan, latencies};
use crate::player::Player;
use crate::releases::Releases;
use crate::test_world;
use paxos::NodeId;

/// The regions of the nodes, from n1 on. The first leads. Voters come in odd numbers, so the last has no replica.
const NODES: [&str; 8] = ["CA", "OR", "VA", "IR", "TO", "SY", "SP", "SI"];
const VOTERS: usize = 7;
const CALIFORNIA: NodeId = NodeId(1);
const SAO_PAULO: NodeId = NodeId(7);
/// Tokyo, Sydney and Singapore.
const ASIA_PACIFIC: [NodeId; 3] = [NodeId(5), NodeId(6), NodeId(8)];
/// What the slow node adds to everything that it sends.
const SLOWNESS: Micros = Micros::from_ms(200);

/// What happens to the cluster when the measured time begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    Calm,
    /// California's node, the leader, is slow, also for the clients beside it.
    SlowRegion,
    /// The leader moves to Sao Paulo.
    DistantLeader,
    /// Asia-Pacific, with its clients, is cut off from the majority.
    Cut,
}

impl Condition {
    pub const ALL: [Self; 4] = [Self::Calm, Self::SlowRegion, Self::DistantLeader, Self::Cut];

    pub fn name(self) -> &'static str {
        match self {
            Self::Calm => "calm",
            Self::SlowRegion => "slow region",
            Self::DistantLeader => "distant leader",
            Self::Cut => "cut",
        }
    }
}

/// The distances between the nodes.
#[derive(Debug)]
pub struct Setting {
    one_way: Vec<Vec<Micros>>,
}

impl Setting {
    pub fn load() -> Result<Self, String> {
        Ok(Self { one_way: latencies(&NODES)? })
    }

    /// A calm cluster of one shard, to which all clients are connected.
    pub fn start(&self, seed: u64, players_per_region: usize) -> Result<Cluster, String> {
        let nodes = u32::try_from(NODES.len()).expect("eight");
        let plan = Plan {
            // The nodes do not tell the controller their regions, or it would soon move a distant leader back.
            regions: 1,
            releases: Releases::Newest,
            ..Plan::quiet(seed, nodes, VOTERS, 1)
        }
        .with(|plan| {
            plan.workload.players = players_per_region * NODES.len();
            plan.network.latency.clone_from(&self.one_way);
        });
        let mut cluster = Cluster::new(plan, false);
        let is_ready = |cluster: &Cluster| {
            cluster.leader(test_world::shard(0)).is_some() && cluster.players().iter().all(Player::is_connected)
        };
        if !cluster.run_until(20 * SECOND, is_ready) {
            return Err("the cluster did not get ready".to_owned());
        }
        cluster.run_for(2 * SECOND);
        cluster.transfer(test_world::shard(0), CALIFORNIA);
        cluster.run_for(2 * SECOND);
        Ok(cluster)
    }

    pub fn impose(&self, condition: Condition, cluster: &mut Cluster) {
        match condition {
            Condition::Calm => {}
            Condition::SlowRegion => {
                let one_way = self.one_way[index(CALIFORNIA)].clone();
                let delivery = move |from: NodeId, to: NodeId| {
                    if from == CALIFORNIA { Delivery::Delay(one_way[index(to)] + SLOWNESS) } else { Delivery::Normal }
                };
                let (to_node, homes) =
                    (delivery.clone(), cluster.players().iter().map(Player::home).collect::<Vec<_>>());
                cluster.interceptor().frames(move |from, to, _| to_node(from, to));
                cluster.interceptor().answers(move |from, player, _| delivery(from, homes[player]));
            }
            Condition::DistantLeader => _ = cluster.transfer(test_world::shard(0), SAO_PAULO),
            Condition::Cut => cluster.partition(&Partition::Sides(ASIA_PACIFIC.to_vec())),
        }
    }

    /// Checks that the leader is where `condition` needs it, so that a row of the table is what its name says.
    pub fn check(condition: Condition, cluster: &Cluster) -> Result<(), String> {
        let expected = if condition == Condition::DistantLeader { SAO_PAULO } else { CALIFORNIA };
        match cluster.leader(test_world::shard(0)) {
            Some(leader) if leader == expected => Ok(()),
            leader => Err(format!("the leader is {leader:?} instead of {expected}")),
        }
    }
}
