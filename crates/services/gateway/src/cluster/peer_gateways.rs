//! The addresses of the other nodes' gateways, to which clients fail over. They come from this node's configuration at first, and then from
//! the nodes' own reports.

use crate::cluster::link::Link;
use crate::protocol::messages::OtherNode;
use client::{NodeEntry, NodeState, NodeStatus};
use paxos::NodeId;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;

/// How often the nodes are asked for their addresses.
const REFRESH_INTERVAL: Duration = Duration::from_mins(1);

/// The known gateways. Clones share them.
#[derive(Clone, Debug)]
pub struct PeerGateways(watch::Receiver<Vec<OtherNode>>);

impl PeerGateways {
    /// An empty list, for nodes that do not advertise their peers.
    pub fn none() -> Self {
        Self(watch::channel(Vec::new()).1)
    }

    /// Starts with all nodes in `listed` except `me`, and refreshes their addresses over `link`.
    pub fn spawn(scheme: &'static str, me: NodeId, listed: &[NodeEntry], link: Link) -> Self {
        let addresses = listed.iter().filter(|node| node.id != me);
        let mut addresses: Addresses =
            addresses.map(|node| (node.id, (node.region.clone(), node.http.clone()))).collect();
        let (sender, peers) = watch::channel(render(scheme, &addresses));
        tokio::spawn(async move {
            let refresh = async {
                let Some(client) = link.client().await else { return };
                loop {
                    if client.nodes().await.is_ok_and(|nodes| update(&mut addresses, me, &nodes)) {
                        sender.send_replace(render(scheme, &addresses));
                    }
                    sleep(REFRESH_INTERVAL).await;
                }
            };
            tokio::select! {
                () = refresh => {}
                () = sender.closed() => {}
            }
        });
        Self(peers)
    }

    pub fn current(&self) -> Vec<OtherNode> {
        self.0.borrow().clone()
    }
}

/// The region and address of each node.
type Addresses = BTreeMap<NodeId, (String, String)>;

/// Applies the nodes' reports, and returns whether an address changed. A node that is down keeps its address.
fn update(addresses: &mut Addresses, me: NodeId, nodes: &[NodeStatus]) -> bool {
    let mut changed = false;
    for node in nodes.iter().filter(|node| node.entry.id != me) {
        let NodeState::Up(report) = &node.state else { continue };
        let entry = (report.region.clone(), report.http.clone());
        changed |= addresses.insert(report.node, entry.clone()) != Some(entry);
    }
    changed
}

/// The gateways that browsers can reach.
fn render(scheme: &str, addresses: &Addresses) -> Vec<OtherNode> {
    let reachable = |http: &str| {
        let address = http.parse::<SocketAddr>();
        !http.is_empty() && address.map_or(true, |address| !address.ip().is_unspecified())
    };
    let addresses = addresses.iter().filter(|(_, (_, http))| reachable(http));
    addresses
        .map(|(node, (region, http))| OtherNode {
            node: node.to_string(),
            region: region.clone(),
            http: format!("{scheme}://{http}"),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(id: u32, http: &str) -> NodeEntry {
        NodeEntry { id: NodeId(id), quic: "10.0.0.1:4400".into(), http: http.into(), region: "VA".into() }
    }

    #[test]
    fn a_node_that_is_down_keeps_its_address_and_an_unreachable_one_is_not_listed() {
        let known =
            [(NodeId(2), ("VA".to_owned(), "n2.example:80".to_owned())), (NodeId(3), ("VA".to_owned(), String::new()))];
        let mut addresses = Addresses::from(known);
        let down = NodeStatus { entry: entry(2, "10.0.0.2:80"), state: NodeState::Down("silent".into()), level: None };
        assert!(!update(&mut addresses, NodeId(1), &[down]));
        let listed = render("https", &addresses);
        assert_eq!(listed.iter().map(|other| other.http.as_str()).collect::<Vec<_>>(), ["https://n2.example:80"]);
    }
}
