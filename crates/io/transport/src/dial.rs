//! One attempt to reach a peer: looks up its addresses, and races a QUIC handshake to each.
//!
//! The race ends before a stream is opened. The peer counts a connection only from then on, so a loser never replaces the winner.

use crate::address::Address;
use crate::cert_names::node_name;
use crate::close::Closed;
use crate::dns::look_up;
use crate::happy_eyeballs::race;
use crate::node::Shared;
use paxos::NodeId;
use quinn::{ClientConfig, Connection};
use std::net::SocketAddr;
use tokio::time::timeout;

/// Connects to `node` at whichever of `addresses` answers first. A slow look-up of one does not delay the others.
pub(crate) async fn connect(
    shared: &Shared,
    node: NodeId,
    addresses: &[Address],
    config: &ClientConfig,
) -> Result<Connection, Closed> {
    if addresses.is_empty() {
        return Err(Closed::because("its address is not known here, and it has not called yet"));
    }
    race(addresses.iter().map(|address| connect_at(shared, node, address, config)).collect()).await.map_err(joined)
}

async fn connect_at(
    shared: &Shared,
    node: NodeId,
    address: &Address,
    config: &ClientConfig,
) -> Result<Connection, Closed> {
    let found = look_up(&address.to_string(), shared.tuning.look_up).await;
    let mut found = found.map_err(|error| Closed::because(format!("cannot look up {address}: {error}")))?;
    // A connection from the listening socket tells the peer where this node is.
    found.sort_by_key(|addr| shared.dual_stack.is_needed_for(*addr));
    race(found.into_iter().map(|addr| handshake(shared, node, addr, config)).collect()).await.map_err(joined)
}

async fn handshake(
    shared: &Shared,
    node: NodeId,
    addr: SocketAddr,
    config: &ClientConfig,
) -> Result<Connection, Closed> {
    let endpoint = if shared.dual_stack.is_needed_for(addr) {
        let family = if addr.is_ipv6() { "IPv6" } else { "IPv4" };
        let unreachable =
            |error| Closed::because(format!("this machine cannot reach the {family} address {addr}: {error}"));
        shared.dual_stack.endpoint_for(addr).map_err(unreachable)?
    } else {
        &shared.endpoint
    };
    let connecting = endpoint.connect_with(config.clone(), addr, &node_name(shared.cluster, node));
    let connecting = connecting.map_err(|error| Closed::because(error.to_string()))?;
    let limit = shared.tuning.handshake;
    let ended = timeout(limit, connecting).await;
    Ok(ended.map_err(|_| Closed::because(format!("no answer within {limit:?}")))??)
}

/// One error with every distinct reason. They are sorted, so that a resolver that rotates its answers adds no lines to the log.
fn joined(errors: Vec<Closed>) -> Closed {
    let mut reasons: Vec<String> = errors.into_iter().map(|closed| closed.reason).collect();
    reasons.sort();
    reasons.dedup();
    Closed::because(reasons.join("; "))
}
