//! Loopback ports for one cluster, which no concurrent cluster uses.
//!
//! A port from `bind(0)` is free only until the next `bind(0)`. A cluster needs its ports for longer: before a node starts, and while a killed
//! node is down. So each cluster leases a block of ports below those that the kernel and `icefarm up` hand out.

use paxos::NodeId;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::ops::Range;
use std::sync::atomic::{AtomicU16, Ordering};

const PORTS: Range<u16> = 10_000..20_000;
/// The ports in a block: the lease, one for each node, and the spare ones.
const BLOCK: u16 = 32;
const BLOCKS: u16 = (PORTS.end - PORTS.start) / BLOCK;
/// The offset of a block's first spare port.
const SPARE: u16 = 16;

/// Blocks are used in rotation, so that the clients of a finished test do not reach the next test's nodes.
static NEXT_BLOCK: AtomicU16 = AtomicU16::new(0);

/// Every block is leased, or a block has no further port.
#[derive(Debug, thiserror::Error)]
#[error("no free port is left for {0}")]
pub struct NoPort(String);

/// A leased block of ports.
#[derive(Debug)]
pub struct Ports {
    first: u16,
    next_spare: AtomicU16,
    /// Listening on the block's first port excludes other processes too, and ends with this process.
    _lease: TcpListener,
}

impl Ports {
    /// Leases a block whose ports are all free.
    pub fn lease() -> Result<Self, NoPort> {
        let mut blocks = (0..BLOCKS).map(|_| NEXT_BLOCK.fetch_add(1, Ordering::Relaxed) % BLOCKS);
        let leased = blocks.find_map(|block| Self::try_lease(PORTS.start + block * BLOCK));
        leased.ok_or_else(|| NoPort(format!("a block of {BLOCK} in {PORTS:?}")))
    }

    fn try_lease(first: u16) -> Option<Self> {
        let lease = TcpListener::bind(loopback(first)).ok()?;
        let is_free = |port| TcpListener::bind(loopback(port)).is_ok() && UdpSocket::bind(loopback(port)).is_ok();
        (first + 1..first + BLOCK).all(is_free).then(|| Self { first, next_spare: SPARE.into(), _lease: lease })
    }

    /// A node's address: QUIC uses the UDP port and HTTP the TCP port. Consecutive nodes have consecutive ports, as `icefarm up` expects.
    pub fn of(&self, node: NodeId) -> Result<SocketAddr, NoPort> {
        let offset = u16::try_from(node.0).ok().filter(|offset| (1..SPARE).contains(offset));
        offset.map(|offset| loopback(self.first + offset)).ok_or_else(|| NoPort(node.to_string()))
    }

    /// An address that belongs to no node, and that no earlier call has returned.
    pub fn spare(&self) -> Result<SocketAddr, NoPort> {
        let offset = self.next_spare.fetch_add(1, Ordering::Relaxed);
        (offset < BLOCK).then(|| loopback(self.first + offset)).ok_or_else(|| NoPort("another server".to_owned()))
    }
}

fn loopback(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_that_is_leased_or_partly_in_use_is_skipped() {
        let leased = Ports::lease().unwrap();
        assert!(Ports::try_lease(leased.first).is_none());
        // A child that another test is spawning holds the lease's probe of this port until it execs.
        let orphan = (0..1_000_000).find_map(|_| UdpSocket::bind(leased.of(NodeId(2)).unwrap()).ok()).unwrap();
        let first = leased.first;
        drop(leased);
        assert!(Ports::try_lease(first).is_none(), "a node outlived its test");
        drop(orphan);
    }
}
