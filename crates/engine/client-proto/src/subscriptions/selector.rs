//! Selects the replica that serves a shard's subscriptions.

use crate::nodes::Nodes;
use crate::routes::{Routes, Row};
use crate::timers::Now;
use paxos::NodeId;
use placement::ShardId;
use std::collections::BTreeMap;
use std::time::Duration;
use world::{FeatureLevel, WorldSeed};

/// How long a replica is avoided after it has failed.
const PENALTY: Duration = Duration::from_secs(10);
/// Subscriptions move to a nearer replica only if that saves this much, so that jitter does not move them.
const WORTH_MOVING: Duration = Duration::from_millis(20);

/// What the client knows of the cluster.
#[derive(Clone, Copy)]
pub(crate) struct Cluster<'a> {
    pub now: Now,
    pub seed: WorldSeed,
    pub routes: &'a Routes,
    pub nodes: &'a Nodes,
    pub home: Option<NodeId>,
}

/// Why no replica can serve a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NoReplica {
    Disconnected,
    Unsupported,
}

#[derive(Debug, Default)]
pub(super) struct Selector {
    /// When a node last failed for one shard or, with `None`, for all.
    failures: BTreeMap<(NodeId, Option<ShardId>), Now>,
    /// The node with the most shards that the home node lacks. The fewer nodes serve a client, the more changes share a push.
    partner: Option<NodeId>,
}

impl Selector {
    pub fn choose_partner(&mut self, cluster: Cluster<'_>) {
        let Some(home) = cluster.home else { return };
        let mut shards = BTreeMap::<NodeId, usize>::new();
        for row in cluster.routes.rows().iter().filter(|row| !row.voters.contains(&home)) {
            for voter in &row.voters {
                *shards.entry(*voter).or_default() += 1;
            }
        }

        // Ties are broken differently for each home, which spreads the load.
        let best = shards.into_iter().max_by_key(|(node, count)| (*count, node.0.wrapping_sub(home.0)));
        self.partner = best.map(|(node, _)| node);
    }

    pub fn note_failure(&mut self, now: Now, node: NodeId, shard: Option<ShardId>) {
        self.failures.insert((node, shard), now);
    }

    pub fn has_failed(&self, node: NodeId, shard: ShardId) -> bool {
        self.failures.contains_key(&(node, Some(shard)))
    }

    pub fn expire(&mut self, now: Now) {
        self.failures.retain(|_, at| now.since(*at) < PENALTY);
    }

    /// The best replica for a chunk or a record. Without a home that is a nearby leader: it pushes a period before its followers, and
    /// in the packets of its answers.
    pub fn select_for_topic(
        &self,
        row: &Row,
        current: Option<NodeId>,
        cluster: Cluster<'_>,
    ) -> Result<NodeId, NoReplica> {
        let nodes = cluster.nodes;
        // The last known leader may have lost its replica since.
        let leader = row.leader.filter(|node| row.voters.contains(node));
        let leader = leader.or(row.voters.first().copied().filter(|_| current.is_none()));
        let leader = leader.filter(|node| cluster.home.is_none() && nodes.is_responsive(*node) && !nodes.is_far(*node));

        if let Some(leader) = leader
            && self.last_failure(leader, row.shard).is_none()
            && nodes.reads(leader) >= FeatureLevel::FOURTH
        {
            return Ok(leader);
        }
        self.select(row, current, cluster)
    }

    fn last_failure(&self, node: NodeId, shard: ShardId) -> Option<&Now> {
        self.failures.get(&(node, None)).max(self.failures.get(&(node, Some(shard))))
    }

    /// The best replica of `row`. The `current` one, which still answers, stays unless another is clearly better.
    pub fn select(&self, row: &Row, current: Option<NodeId>, cluster: Cluster<'_>) -> Result<NodeId, NoReplica> {
        let Cluster { nodes, home, .. } = cluster;
        // The first voter is usually the leader, which learns of a change first.
        let available = row.voters.iter().chain(&row.standbys).copied().filter(|node| nodes.is_available(*node));
        let capable = available.clone().filter(|node| nodes.reads(*node) >= FeatureLevel::FOURTH);
        let failed = |node| self.last_failure(node, row.shard);
        let sound = capable.clone().filter(|node| failed(*node).is_none());

        let partner = self.partner.filter(|node| nodes.is_responsive(*node) && !nodes.is_far(*node));
        if let Some(preferred) = home.into_iter().chain(partner).find(|node| sound.clone().any(|it| it == *node)) {
            return Ok(preferred);
        }
        if let Some(nearest) = nodes.nearest(&sound, None) {
            let latency = |node| nodes.latency(node).unwrap_or_default();
            let may_stay = |node: &NodeId| Some(*node) == current && latency(*node) <= latency(nearest) + WORTH_MOVING;
            return Ok(sound.clone().find(may_stay).unwrap_or(nearest));
        }

        let why = if available.count() > 0 { NoReplica::Unsupported } else { NoReplica::Disconnected };
        capable.min_by_key(|node| (Some(*node) != current, failed(*node))).ok_or(why)
    }
}
