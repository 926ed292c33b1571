//! Binds the node's QUIC port, and describes the node as it can now be reached.

use super::stored::StoredCluster;
use super::system;
use crate::backpressure;
use crate::error::NodeError;
use gateway::Listeners;
use settings::NodeConfig;
use std::net::SocketAddr;
use transport::{Address, EventReceiver, Limits, NodeIdentity, Transport, TransportConfig, Tuning, WanSite};
use wire::{NodeReport, codec};

pub fn bind_transport(
    config: &NodeConfig,
    cluster: &StoredCluster,
    identity: NodeIdentity,
    far: Option<WanSite>,
) -> Result<(Transport, EventReceiver), NodeError> {
    let StoredCluster { roster, nodes, .. } = cluster;
    let address_of = |node| {
        let from_roster = || roster.nodes.get(&node).and_then(|location| location.quic.parse().ok());
        config.address(node).cloned().or_else(from_roster)
    };

    let (transport, events) = Transport::bind(TransportConfig {
        identity,
        listen: config.listen,
        peers: nodes.iter().filter(|node| **node != config.node).map(|node| (*node, address_of(*node))).collect(),
        limits: Limits {
            peer_frame: codec::MAX_PEER_FRAME,
            client_frame: codec::MAX_CLIENT_FRAME,
            oversized_frame: codec::MAX_OVERSIZED_FRAME,
            client_request: codec::MAX_REQUEST_FRAME,
            client_greeting: codec::MAX_GREETING_FRAME,
            client_queue: backpressure::QUEUE_BYTES,
            ..Limits::default()
        },
        tuning: Tuning::default(),
        far,
    })?;

    for &node in &roster.removed {
        transport.remove_peer(node);
    }
    Ok((transport, events))
}

pub fn report(
    config: &NodeConfig,
    transport: &Transport,
    listeners: &Listeners,
    boot: u64,
) -> Result<NodeReport, NodeError> {
    // Advertise the configured addresses, with the actual port if the system chose it.
    let advertised = |address: &Address, bound: SocketAddr| {
        if address.port() == 0 { address.with_port(bound.port()) } else { address.clone() }
    };
    let quic_addr = advertised(&config.quic, transport.local_addr().map_err(system("ask for the QUIC port"))?);
    let http_addr = advertised(&config.http, listeners.public.local_addr().map_err(system("ask for the HTTP port"))?);

    Ok(NodeReport {
        region: config.region.clone(),
        zone: config.zone.clone(),
        machine: config.machine.clone(),
        boot,
        pid: std::process::id(),
        quic: quic_addr.to_string(),
        http: http_addr.to_string(),
        data: config.data.display().to_string(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        ..NodeReport::blank(config.node)
    })
}
