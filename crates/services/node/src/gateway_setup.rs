//! Configures and starts a gateway, inside a node or alone.

use crate::error::NodeError;
use auth::Gate;
use paxos::NodeId;
use settings::{NodeRow, ServingConfig};
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use transport::{LocalPort, WanSite};

/// How long the gateway may take to end.
pub const GATEWAY_GRACE: Duration = Duration::from_secs(3);

/// What `node.toml` or `gateway.toml` says about a gateway.
pub struct Configured<'a> {
    pub node: Option<NodeId>,
    pub name: String,
    pub region: &'a str,
    pub nodes: &'a [(NodeId, NodeRow)],
    pub public: &'a ServingConfig,
    pub threads: NonZeroUsize,
}

pub fn settings(
    configured: Configured<'_>,
    far: Option<WanSite>,
    live: watch::Receiver<settings::ReloadableSettings>,
    (gate, secrets): (Arc<Gate>, watch::Receiver<gateway::Secrets>),
    files: usize,
) -> gateway::Settings {
    let Configured { node, name, region, nodes, public, threads } = configured;
    let entry = |(id, row): &(NodeId, NodeRow)| client::NodeEntry {
        id: *id,
        quic: row.quic.to_string(),
        http: row.http.to_string(),
        region: row.region.clone(),
    };
    gateway::Settings {
        node,
        name,
        region: region.to_owned(),
        nodes: nodes.iter().map(entry).collect(),
        gate,
        secrets,
        far,
        local_port: None,
        live,
        behind_https: public.behind_https,
        tell_nodes: public.tell_nodes,
        sockets: public.sockets,
        connections: public.connections,
        files,
        threads,
        timeouts: gateway::Timeouts { header: public.idle, ..gateway::Timeouts::default() },
    }
}

/// A gateway whose ports are bound, and which starts when the node runs.
pub struct PendingGateway {
    pub listeners: gateway::Listeners,
    pub settings: gateway::Settings,
    pub node: gateway::LocalNode,
}

impl PendingGateway {
    /// Starts to serve.
    pub fn start(self, node: LocalPort) -> Result<gateway::Running, NodeError> {
        Ok(gateway::start(self.listeners, gateway::Settings { local_port: Some(node), ..self.settings }, self.node)?)
    }
}
