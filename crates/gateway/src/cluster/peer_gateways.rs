//! The other nodes' gateways, as pages are told of them. Their addresses come from this node's file at first, and then from the nodes
//! themselves.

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
const EVERY: Duration = Duration::from_mins(1);

/// The known gateways. Clones share them.
#[derive(Clone, Debug)]
pub struct Others(watch::Receiver<Vec<OtherNode>>);

impl Others {
    /// No other gateway, for nodes that do not tell pages of them.
    pub fn untold() -> Self {
        Self(watch::channel(Vec::new()).1)
    }

    /// All nodes in `listed` except `me`; changes since the list was written arrive over `link`.
    pub fn begin(scheme: &'static str, me: NodeId, listed: &[NodeEntry], link: Link) -> Self {
        let places = listed.iter().filter(|node| node.id != me);
        let mut places: Places = places.map(|node| (node.id, (node.region.clone(), node.http.clone()))).collect();
        let (told, others) = watch::channel(render(scheme, &places));
        tokio::spawn(async move {
            let follow = async {
                let Some(client) = link.client().await else { return };
                loop {
                    if client.nodes().await.is_ok_and(|nodes| moved(&mut places, me, &nodes)) {
                        told.send_replace(render(scheme, &places));
                    }
                    sleep(EVERY).await;
                }
            };
            tokio::select! {
                () = follow => {}
                () = told.closed() => {}
            }
        });
        Self(others)
    }

    /// The gateways known now.
    pub fn now(&self) -> Vec<OtherNode> {
        self.0.borrow().clone()
    }
}

/// The region and address of each node.
type Places = BTreeMap<NodeId, (String, String)>;

/// Updates the places from the nodes' own reports; returns whether any has changed. A node that does not answer keeps its place.
fn moved(places: &mut Places, me: NodeId, nodes: &[NodeStatus]) -> bool {
    let mut news = false;
    for node in nodes.iter().filter(|node| node.entry.id != me) {
        let NodeState::Up(report) = &node.state else { continue };
        let place = (report.region.clone(), report.http.clone());
        news |= places.insert(report.node, place.clone()) != Some(place);
    }
    news
}

/// The gateways that browsers can reach.
fn render(scheme: &str, places: &Places) -> Vec<OtherNode> {
    let reachable = |http: &str| {
        let address = http.parse::<SocketAddr>();
        !http.is_empty() && address.map_or(true, |address| !address.ip().is_unspecified())
    };
    let places = places.iter().filter(|(_, (_, http))| reachable(http));
    places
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
    fn a_node_that_does_not_answer_stays_where_it_was_and_one_that_nobody_can_reach_is_not_told_of() {
        let known =
            [(NodeId(2), ("VA".to_owned(), "n2.example:80".to_owned())), (NodeId(3), ("VA".to_owned(), String::new()))];
        let mut places = Places::from(known);
        let down = NodeStatus { entry: entry(2, "10.0.0.2:80"), state: NodeState::Down("silent".into()), level: None };
        assert!(!moved(&mut places, NodeId(1), &[down]));
        let told = render("https", &places);
        assert_eq!(told.iter().map(|other| other.http.as_str()).collect::<Vec<_>>(), ["https://n2.example:80"]);
    }
}
