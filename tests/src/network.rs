//! A network of real links, each of which can be cut. Every node is in a network namespace of its own, and a bridge joins them with each
//! other and with the tests. So a node can be cut off from the others and still answer the tests.

use paxos::NodeId;
use std::process::{Command, Output};
use std::sync::atomic::{AtomicU32, Ordering};

/// The port on which nodes listen for peers and clients.
const QUIC: u16 = 4_400;
/// The port on which nodes listen for HTTP.
const HTTP: u16 = 8_080;

/// The number of networks that this process has built.
static BUILT: AtomicU32 = AtomicU32::new(0);

/// A private network, which is removed when dropped, also after a failed test.
#[derive(Debug)]
pub struct Network {
    /// The prefix of every name, so that two networks do not collide.
    name: String,
    /// The first three parts of every IP address.
    prefix: String,
    nodes: u32,
}

impl Network {
    /// Builds a network that connects this many nodes. Needs root and iproute2.
    pub fn build(nodes: u32) -> Self {
        let (pid, nth) = (std::process::id(), BUILT.fetch_add(1, Ordering::Relaxed));
        let network = Self { name: format!("icf{pid}-{nth}"), prefix: format!("10.213.{}", (pid + nth) % 256), nodes };
        let Self { name, prefix, .. } = &network;
        must_ip(&format!("link add {name}b type bridge"));
        must_ip(&format!("addr add {prefix}.254/24 dev {name}b"));
        must_ip(&format!("link set {name}b up"));
        for node in network.nodes() {
            let (namespace, outer) = (network.namespace(node), network.link(node));
            must_ip(&format!("netns add {namespace}"));
            must_ip(&format!("link add {outer} type veth peer name eth0 netns {namespace}"));
            must_ip(&format!("link set {outer} master {name}b up"));
            must_ip(&format!("-n {namespace} addr add {}/24 dev eth0", network.address(node)));
            must_ip(&format!("-n {namespace} link set eth0 up"));
            must_ip(&format!("-n {namespace} link set lo up"));
        }
        network
    }

    /// The nodes as `icefarm cluster init --node` takes them, n1 first.
    pub fn sites(&self) -> Vec<String> {
        self.nodes().map(|node| format!("{}:{QUIC},{HTTP}", self.address(node))).collect()
    }

    /// A command that runs `inner` in the namespace of `node`.
    pub fn enter(&self, node: NodeId, inner: &Command) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.namespace(node)]).arg(inner.get_program()).args(inner.get_args());
        command
    }

    /// Cuts a node's link completely: it can reach neither the other nodes nor the tests, nor they it.
    pub fn unplug(&self, node: NodeId) {
        must_ip(&format!("link set {} down", self.link(node)));
    }

    /// Restores the link.
    pub fn plug_in(&self, node: NodeId) {
        must_ip(&format!("link set {} up", self.link(node)));
    }

    /// Drops everything that `from` sends to `to`; the other direction still works.
    pub fn cut_one_way(&self, from: NodeId, to: NodeId) {
        must_ip(&format!("-n {} route add blackhole {}/32", self.namespace(from), self.address(to)));
    }

    /// Cuts the connection between two nodes, but none of their others.
    pub fn cut(&self, one: NodeId, other: NodeId) {
        self.cut_one_way(one, other);
        self.cut_one_way(other, one);
    }

    /// Restores all connections that were cut between nodes.
    pub fn heal(&self) {
        for node in self.nodes() {
            // The command fails if there was nothing to flush.
            let _ = ip(&format!("-n {} route flush type blackhole", self.namespace(node)));
        }
    }

    fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.nodes).map(NodeId)
    }

    fn namespace(&self, node: NodeId) -> String {
        format!("{}n{}", self.name, node.0)
    }

    fn link(&self, node: NodeId) -> String {
        format!("{}v{}", self.name, node.0)
    }

    fn address(&self, node: NodeId) -> String {
        format!("{}.{}", self.prefix, node.0)
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        for node in self.nodes() {
            // The link disappears with its namespace. Either may be missing if creating it failed.
            let _ = ip(&format!("netns del {}", self.namespace(node)));
            let _ = ip(&format!("link del {}", self.link(node)));
        }
        let _ = ip(&format!("link del {}b", self.name));
    }
}

fn ip(words: &str) -> std::io::Result<Output> {
    Command::new("ip").args(words.split(' ')).output()
}

fn must_ip(words: &str) {
    let output = ip(words).unwrap_or_else(|error| panic!("ip {words}: {error}"));
    assert!(output.status.success(), "ip {words}: {}", String::from_utf8_lossy(&output.stderr));
}
