//! Configures and starts the HTTP gateway inside the node.

use crate::config::NodeConfig;
use crate::error::NodeError;
use auth::Gate;
use paxos::NodeId;
use std::sync::Arc;
use tokio::sync::watch;
use transport::WanSite;

/// The gateway's settings, from the node's configuration.
pub fn settings(
    config: &NodeConfig,
    far: Option<WanSite>,
    live: watch::Receiver<gateway::ReloadableSettings>,
    (gate, secrets): (Arc<Gate>, watch::Receiver<gateway::Secrets>),
    files: usize,
) -> gateway::Settings {
    let node = |(id, row): &(NodeId, crate::config::NodeRow)| client::NodeEntry {
        id: *id,
        quic: row.quic.to_string(),
        http: row.http.to_string(),
        region: row.region.clone(),
    };
    let public = &config.public;
    gateway::Settings {
        node: config.node,
        region: config.region.clone(),
        nodes: config.nodes().iter().map(node).collect(),
        gate,
        secrets,
        far,
        live,
        behind_https: public.behind_https,
        allow_origins: public.allow_origins.clone(),
        tell_nodes: public.tell_nodes,
        sockets: public.sockets,
        connections: public.connections,
        files,
        threads: config.gateway_threads,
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
    pub fn start(self) -> Result<gateway::Running, NodeError> {
        Ok(gateway::start(self.listeners, self.settings, self.node)?)
    }
}
