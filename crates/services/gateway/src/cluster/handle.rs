//! The gateway's clients of its cluster, and its own place there.

use super::link::{Link, LinkConfig};
use crate::config::Settings;
use crate::meters::SlaMeters;
use crate::protocol::problem::Problem;
use client::{Client, NodeEntry};
use paxos::NodeId;
use placement::ClusterId;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{Mutex, watch};
use wire::Level;
use world::FeatureLevel;

const STATUS_CACHE_TTL: Duration = Duration::from_millis(500);
const STOP_CHECK_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub struct Cluster {
    pub id: ClusterId,
    pub gateway_name: String,
    /// The gateway's region.
    pub region: String,
    /// The client for commands, and for reads of a few shards. It carries the subscriptions of all three.
    pub link: Link,
    /// A second client, for long polls and for queries to all shards.
    pub slow_link: Link,
    /// A third client, for the reads that begin subscriptions.
    pub watch_link: Link,
    pub slas: SlaMeters,
    /// `None` in a standalone gateway.
    node: Option<NodeId>,
    /// Differs between gateways, so that they choose different nodes.
    lots: RandomState,
    level: watch::Receiver<FeatureLevel>,
    status_cache: Mutex<Option<(Instant, Arc<api_json::Cluster>)>>,
}

impl Cluster {
    /// Connects in the background.
    pub fn connect(settings: &Settings, level: watch::Receiver<FeatureLevel>, slas: SlaMeters) -> Self {
        let id = settings.gate.keys().cluster;
        let link = Link::connect(LinkConfig {
            cluster: id,
            node: settings.node,
            nodes: settings.nodes.clone(),
            secrets: settings.secrets.clone(),
            far: settings.far.clone(),
            local_port: settings.local_port.clone(),
        });

        Self {
            id,
            gateway_name: settings.name.clone(),
            region: settings.region.clone(),
            // Neither commands nor views may queue behind queries to thousands of shards, nor behind each other.
            slow_link: link.with_own_client(),
            watch_link: link.with_own_client(),
            link,
            slas,
            node: settings.node,
            lots: RandomState::new(),
            level,
            status_cache: Mutex::default(),
        }
    }

    /// Completes when all three clients have connected.
    pub async fn connected(&self) {
        for link in [&self.link, &self.slow_link, &self.watch_link] {
            link.client().await;
        }
    }

    pub fn level(&self) -> FeatureLevel {
        *self.level.borrow()
    }

    /// The SDK client. It uses all nodes, so a request that arrives just before this node stops is still served.
    pub fn client(&self) -> Result<Client, Problem> {
        self.link.try_client().ok_or_else(Problem::starting)
    }

    /// The client for queries to all shards. Session reads use the main client, whose session includes the commands.
    pub fn fan_out_client(&self, level: Option<Level>) -> Result<Client, Problem> {
        if level == Some(Level::Session) {
            return self.client();
        }
        self.slow_link.try_client().ok_or_else(Problem::starting)
    }

    /// Returns once every shard would keep its quorum without the gateway's own node.
    pub async fn await_ok_to_stop(&self) {
        let (Some(node), Some(client)) = (self.node, self.slow_link.try_client()) else { return };
        let mut logged = String::new();
        loop {
            let obstacle = match client.check_stop(&[node].into()).await {
                Ok(check) => check.obstacle,
                // The node has been removed, or the cluster has no directory.
                Err(client::Error::Invalid { .. }) => None,
                Err(error) => Some(error.to_string()),
            };
            let Some(obstacle) = obstacle else { return };

            if obstacle != logged {
                tracing::warn!("this node does not stop yet: {obstacle}");
                logged = obstacle;
            }
            tokio::time::sleep(STOP_CHECK_INTERVAL).await;
        }
    }

    /// The node for a request that any node can answer: the gateway's own, or else a random one, of its region if there is any.
    /// The choice lasts for a second, so that such requests can share packets.
    pub fn nearby_node(&self, client: &Client) -> Option<NodeId> {
        let second = client.time().0 / 1_000;
        let rank = |node: &NodeEntry| (node.region == self.region, self.lots.hash_one((second, node.id)));
        self.node.or_else(|| client.known_nodes().into_iter().max_by_key(rank).map(|node| node.id))
    }

    /// The status of nodes and shards, at most [`STATUS_CACHE_TTL`] old.
    pub async fn status(&self) -> Result<Arc<api_json::Cluster>, Problem> {
        let client = self.client()?;
        let mut status_cache = self.status_cache.lock().await;
        if let Some((at, known)) = status_cache.as_ref()
            && at.elapsed() < STATUS_CACHE_TTL
        {
            return Ok(known.clone());
        }
        let (nodes, shards) = tokio::join!(client.nodes(), client.shards());
        let cluster = Arc::new(api_json::Cluster::new(&nodes?, &shards?));
        *status_cache = Some((Instant::now(), cluster.clone()));
        Ok(cluster)
    }
}
