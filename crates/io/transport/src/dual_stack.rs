//! Dialling IPv6 peers from a node that listens on IPv4, and the reverse.
//!
//! A socket that is bound to one address sends only within that address's family. So such a node dials from a second socket, which it
//! opens when it is first needed. That socket accepts no connections: the node listens only where the operator said.

use crate::quic;
use crate::wan_socket::WanSite;
use quinn::{Endpoint, EndpointConfig, Runtime, TokioRuntime};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::sync::{Arc, OnceLock};

/// The endpoint for the address family that the node does not listen on.
#[derive(Debug)]
pub(crate) struct DualStack {
    listen: IpAddr,
    config: EndpointConfig,
    site: Option<WanSite>,
    endpoint: OnceLock<Endpoint>,
}

impl DualStack {
    pub(crate) fn new(listen: SocketAddr, config: EndpointConfig, site: Option<WanSite>) -> Self {
        Self { listen: listen.ip(), config, site, endpoint: OnceLock::new() }
    }

    /// Whether the listening socket cannot send to `addr`. (One on `[::]` sends to both families.)
    pub(crate) fn is_needed_for(&self, addr: SocketAddr) -> bool {
        self.listen != Ipv6Addr::UNSPECIFIED && self.listen.is_ipv6() != addr.is_ipv6()
    }

    /// The endpoint from which to dial `addr`. Fails if this machine has no route there.
    pub(crate) fn endpoint_for(&self, addr: SocketAddr) -> io::Result<&Endpoint> {
        let any: IpAddr = if addr.is_ipv6() { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() };
        // This sends nothing. Quinn ignores errors of sending, so without it a missing route would look like a silent peer.
        UdpSocket::bind((any, 0))?.connect(addr)?;
        if let Some(endpoint) = self.endpoint.get() {
            return Ok(endpoint);
        }
        let socket = TokioRuntime.wrap_udp_socket(quic::socket(SocketAddr::new(any, 0))?)?;
        let socket = self.site.clone().map_or_else(|| socket.clone(), |site| site.node(socket.clone()));
        let endpoint = Endpoint::new_with_abstract_socket(self.config.clone(), None, socket, Arc::new(TokioRuntime))?;
        Ok(self.endpoint.get_or_init(|| endpoint))
    }

    /// The endpoint, if it was ever needed.
    pub(crate) fn opened(&self) -> Option<&Endpoint> {
        self.endpoint.get()
    }
}
