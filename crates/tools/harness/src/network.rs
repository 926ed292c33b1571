//! A network of real links, each of which can be cut. Every node is in a network namespace of its own, and a bridge joins them with each
//! other and with this process. So a node can be cut off from the others and still answer a test.

use crate::{Error, administer};
use paxos::NodeId;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

/// The port on which nodes listen for peers and clients.
const QUIC: u16 = 4_400;
/// The port on which nodes listen for HTTP.
const HTTP: u16 = 8_080;
/// The number of subnets from which a network takes one.
const SUBNETS: u32 = 256;
/// A hardware address that no interface has.
const NOBODY: &str = "02:00:00:00:00:00";

/// The number of subnets that this process has tried.
static TRIED: AtomicU32 = AtomicU32::new(0);

/// A private network, which is removed when dropped, also after a failed test. A standalone gateway takes the place of a node.
#[derive(Debug)]
pub struct Network {
    /// The third part of every IP address. Every name has it too, so that two networks do not collide.
    subnet: u32,
    nodes: u32,
}

impl Network {
    /// Builds a network that connects this many nodes. Needs root and iproute2.
    pub fn build(nodes: u32) -> Result<Self, Error> {
        let network = Self { subnet: lease_subnet()?, nodes };
        let bridge = bridge(network.subnet);
        ip(&format!("addr add {}/24 dev {bridge}", network.address(NodeId(254))))?;
        ip(&format!("link set {bridge} up"))?;
        for node in network.nodes() {
            let (namespace, outer) = (network.namespace(node), network.link(node));
            ip(&format!("netns add {namespace}"))?;
            ip(&format!("link add {outer} type veth peer name eth0 netns {namespace}"))?;
            ip(&format!("link set {outer} master {bridge} up"))?;
            ip(&format!("-n {namespace} addr add {}/24 dev eth0", network.address(node)))?;
            ip(&format!("-n {namespace} link set eth0 up"))?;
            ip(&format!("-n {namespace} link set lo up"))?;
        }
        Ok(network)
    }

    /// The nodes as `icefarm cluster init --node` takes them, n1 first.
    pub fn sites(&self) -> Vec<String> {
        self.nodes().map(|node| format!("{}:{QUIC},{HTTP}", self.address(node))).collect()
    }

    /// The address at which a node serves HTTP.
    pub fn http(&self, node: NodeId) -> String {
        format!("{}:{HTTP}", self.address(node))
    }

    /// A command that runs `inner` in the namespace of `node`.
    pub fn enter(&self, node: NodeId, inner: &Command) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.namespace(node)]).arg(inner.get_program()).args(inner.get_args());
        command
    }

    /// Cuts a node's link completely: it can reach neither the other nodes nor the tests, nor they it.
    pub fn unplug(&self, node: NodeId) -> Result<(), Error> {
        ip(&format!("link set {} down", self.link(node)))
    }

    /// Restores the link.
    pub fn plug_in(&self, node: NodeId) -> Result<(), Error> {
        ip(&format!("link set {} up", self.link(node)))
    }

    /// Loses everything that `from` sends to `to`, without an error for either; the other direction still works.
    pub fn cut_one_way(&self, from: NodeId, to: NodeId) -> Result<(), Error> {
        // The packets leave for a wrong hardware address. A blackhole route would fail the sender's system call, as no real cut does.
        let (namespace, address) = (self.namespace(from), self.address(to));
        ip(&format!("-n {namespace} neighbour replace {address} lladdr {NOBODY} nud permanent dev eth0"))
    }

    /// Cuts the connection between two nodes, but none of their others.
    pub fn cut(&self, one: NodeId, other: NodeId) -> Result<(), Error> {
        self.cut_one_way(one, other)?;
        self.cut_one_way(other, one)
    }

    /// Restores all connections that were cut between nodes.
    pub fn heal(&self) -> Result<(), Error> {
        self.nodes()
            .try_for_each(|node| ip(&format!("-n {} neighbour flush dev eth0 nud permanent", self.namespace(node))))
    }

    fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.nodes).map(NodeId)
    }

    fn namespace(&self, node: NodeId) -> String {
        format!("icf{}n{}", self.subnet, node.0)
    }

    fn link(&self, node: NodeId) -> String {
        format!("icf{}v{}", self.subnet, node.0)
    }

    fn address(&self, node: NodeId) -> String {
        format!("10.213.{}.{}", self.subnet, node.0)
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        for node in self.nodes() {
            // Either may be missing if creating it failed.
            let _ = ip(&format!("link del {}", self.link(node)));
            let _ = ip(&format!("netns del {}", self.namespace(node)));
        }
        let _ = ip(&format!("link del {}", bridge(self.subnet)));
    }
}

/// Creates the bridge of a free subnet. The kernel refuses a second link of the same name, so no two processes get the same subnet.
fn lease_subnet() -> Result<u32, Error> {
    let mut attempts = 0;
    loop {
        let subnet = (std::process::id() + TRIED.fetch_add(1, Ordering::Relaxed)) % SUBNETS;
        attempts += 1;
        match ip(&format!("link add {} type bridge", bridge(subnet))) {
            Err(_) if attempts < SUBNETS && Path::new("/sys/class/net").join(bridge(subnet)).exists() => {}
            added => return added.map(|()| subnet),
        }
    }
}

fn bridge(subnet: u32) -> String {
    format!("icf{subnet}b")
}

fn ip(words: &str) -> Result<(), Error> {
    administer(Command::new("ip").args(words.split(' ')))
}
