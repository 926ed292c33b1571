//! The other gateways, to which clients fail over or move: those of the nodes, and the standalone ones that the nodes hear.

use crate::cluster::areas::{Area, Candidate};
use crate::cluster::link::Link;
use crate::config::Settings;
use crate::protocol::messages::OtherNode;
use client::Client;
use futures_util::future::join_all;
use paxos::NodeId;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use wire::NodeReport;
use wire::gateways::{GatewayReport, GatewayState, HEARTBEAT_INTERVAL};

/// How often nodes are asked for their addresses.
const NODES_INTERVAL: Duration = Duration::from_mins(1);
/// The most gateways that a client is told of this region's first tier, and of each other, so that a welcome does not grow with the nodes.
const OWN_SAMPLE: usize = 8;
const OTHER_SAMPLE: usize = 2;

/// A group of equally good gateways. Better tiers compare as less.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Tier {
    is_abroad: bool,
    is_backup: bool,
    /// Each region has its own tiers, so that a page can find the nearest.
    region: String,
}

type Tiers = BTreeMap<Tier, Vec<OtherNode>>;

#[derive(Debug, Default)]
struct Listing {
    tiers: Tiers,
    /// The standalone gateways of this region that take newcomers, this one included. `None` behind a load balancer.
    /// The nodes' gateways do not share areas, because their loads are not reported.
    sharing_areas: Option<Vec<Sharer>>,
}

#[derive(Debug)]
struct Sharer {
    gateway: OtherNode,
    /// As last reported; `None` for this gateway, which knows better.
    sockets: Option<u64>,
}

/// The known gateways. Clones share them.
#[derive(Clone, Debug)]
pub struct PeerGateways(watch::Receiver<Listing>);

impl PeerGateways {
    /// An empty list, for gateways that do not advertise their peers.
    pub fn none() -> Self {
        Self(watch::channel(Listing::default()).1)
    }

    /// Starts with the nodes of the configuration, and refreshes the list over `link`.
    pub fn spawn(scheme: &'static str, settings: &Settings, link: Link) -> Self {
        let nodes =
            settings.nodes.iter().map(|node| (node.id, Site { region: node.region.clone(), http: node.http.clone() }));
        let known = Known {
            scheme,
            name: settings.name.clone(),
            region: settings.region.clone(),
            nodes: nodes.collect(),
            standalone: Vec::new(),
        };
        let (sender, peers) = watch::channel(known.listing());

        let own = settings.node;
        tokio::spawn(async move {
            let Some(client) = link.client().await else { return };
            tokio::select! {
                () = known.refresh(&client, own, &sender) => {}
                () = sender.closed() => {}
            }
        });
        Self(peers)
    }

    /// Whether naming an area can lead a client to another gateway.
    pub fn shares_areas(&self) -> bool {
        self.0.borrow().sharing_areas.as_ref().is_none_or(|all| all.iter().any(|it| it.sockets.is_some()))
    }

    /// The gateway for a player of `area`, unless that is this one, which has `own_sockets`.
    pub fn better_for(&self, area: Area, own_sockets: u64) -> Option<OtherNode> {
        let listing = self.0.borrow();
        let sharers = listing.sharing_areas.as_ref()?;
        let candidates: Vec<_> = sharers
            .iter()
            .map(|it| Candidate { address: &it.gateway.http, sockets: it.sockets.unwrap_or(own_sockets) })
            .collect();
        let address = area.choose(&candidates)?;

        // After a restart, this gateway's predecessor is listed with the same address for a few seconds.
        let best = sharers.iter().filter(|it| it.gateway.http == address).min_by_key(|it| it.sockets)?;
        best.sockets.map(|_| best.gateway.clone())
    }

    /// Each client gets another order. So even those of earlier releases, which try the first entry, spread over the survivors.
    pub fn sample(&self) -> Vec<OtherNode> {
        let sample = |(tier, gateways): (&Tier, &Vec<OtherNode>)| {
            let size = match (tier.is_abroad, tier.is_backup) {
                (false, false) => OWN_SAMPLE,
                (true, true) => 1,
                _ => OTHER_SAMPLE,
            };
            let rank = (tier.is_abroad, tier.is_backup);
            fastrand::choose_multiple(gateways, size)
                .into_iter()
                .map(|gateway| (rank, gateway.clone()))
                .collect::<Vec<_>>()
        };

        let mut chosen: Vec<_> = self.0.borrow().tiers.iter().flat_map(sample).collect();
        fastrand::shuffle(&mut chosen);
        chosen.sort_by_key(|(rank, _)| *rank);
        chosen.into_iter().map(|(_, gateway)| gateway).collect()
    }
}

/// The nodes to ask, given when each has last `answered`: those that never have, and the one with the oldest answer. Asking all nodes of a
/// large cluster would dial all of them every minute.
fn due_for_refresh(members: &[NodeId], answered: &mut BTreeMap<NodeId, Instant>) -> Vec<NodeId> {
    answered.retain(|node, _| members.contains(node));
    if members.len() <= client::IdlePolicy::DEFAULT.small_cluster {
        answered.clear();
    }
    // A node that is down is thus asked every time, and does not hold up the others' turns.
    if let Some((&oldest, _)) = answered.iter().min_by_key(|(_, at)| **at) {
        answered.remove(&oldest);
    }
    members.iter().copied().filter(|node| !answered.contains_key(node)).collect()
}

struct Site {
    region: String,
    http: String,
}

struct Known {
    scheme: &'static str,
    /// This gateway's name and region.
    name: String,
    region: String,
    nodes: BTreeMap<NodeId, Site>,
    standalone: Vec<GatewayReport>,
}

impl Known {
    async fn refresh(mut self, client: &Client, own: Option<NodeId>, peers: &watch::Sender<Listing>) {
        let mut nodes_due = Instant::now();
        let mut answered = BTreeMap::new();
        loop {
            if Instant::now() >= nodes_due {
                client.try_all_nodes().await;
                let members: Vec<NodeId> = client.known_nodes().iter().map(|node| node.id).collect();
                let asked = due_for_refresh(&members, &mut answered);
                let reports = join_all(asked.into_iter().map(|node| client.node_report(node))).await;
                let reports: Vec<_> = reports.into_iter().flatten().collect();
                answered.extend(reports.iter().map(|report| (report.node, Instant::now())));
                self.update_nodes(&members, &reports);
                nodes_due = Instant::now() + NODES_INTERVAL;
            }

            // Every node hears every gateway, so any one will do. A standalone gateway is connected to all for its heartbeats.
            if let Some(node) = own.or_else(|| fastrand::choice(self.nodes.keys()).copied())
                && let Some(standalone) = client.gateways_at(node).await
            {
                self.standalone = standalone;
            }

            peers.send_replace(self.listing());
            sleep(HEARTBEAT_INTERVAL).await;
        }
    }

    /// A node that is down keeps its address, and one that was removed is forgotten.
    fn update_nodes(&mut self, members: &[NodeId], reports: &[NodeReport]) {
        self.nodes.retain(|id, _| members.contains(id));
        for report in reports {
            self.nodes.insert(report.node, Site { region: report.region.clone(), http: report.http.clone() });
        }
    }

    fn listing(&self) -> Listing {
        let shares = |it: &&GatewayReport| {
            it.region == self.region && it.state == GatewayState::Serving && is_reachable(&it.http)
        };
        let sharer =
            |it: &GatewayReport| Sharer { gateway: entry(it), sockets: (it.name != self.name).then_some(it.sockets) };
        Listing {
            tiers: self.tiers(),
            sharing_areas: Some(self.standalone.iter().filter(shares).map(sharer).collect()),
        }
    }

    fn tiers(&self) -> Tiers {
        let takes_players = |it: &&GatewayReport| {
            matches!(it.state, GatewayState::Serving | GatewayState::Overloaded) && is_reachable(&it.http)
        };
        let standalone = || self.standalone.iter().filter(takes_players);
        let of_nodes = self.nodes.iter().filter(|(_, site)| is_reachable(&site.http)).map(|(node, site)| OtherNode {
            node: node.to_string(),
            region: site.region.clone(),
            http: format!("{}://{}", self.scheme, site.http),
            backup: standalone().any(|it| it.region == site.region),
        });

        let mut tiers = Tiers::default();
        for peer in standalone().map(entry).chain(of_nodes).filter(|peer| peer.node != self.name) {
            let tier =
                Tier { is_abroad: peer.region != self.region, is_backup: peer.backup, region: peer.region.clone() };
            tiers.entry(tier).or_default().push(peer);
        }
        tiers
    }
}

fn entry(standalone: &GatewayReport) -> OtherNode {
    OtherNode {
        node: standalone.name.clone(),
        region: standalone.region.clone(),
        http: format!("{}://{}", if standalone.is_https { "https" } else { "http" }, standalone.http),
        backup: false,
    }
}

/// Whether browsers can dial this address.
fn is_reachable(http: &str) -> bool {
    !http.is_empty() && !http.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_unspecified())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn known(nodes: impl IntoIterator<Item = (u32, &'static str, &'static str)>) -> Known {
        let nodes =
            nodes.into_iter().map(|(id, region, http)| (NodeId(id), Site { region: region.into(), http: http.into() }));
        Known {
            scheme: "https",
            name: "me".into(),
            region: "VA".into(),
            nodes: nodes.collect(),
            standalone: Vec::new(),
        }
    }

    #[test]
    fn a_node_that_is_down_keeps_its_address_and_an_unreachable_or_removed_one_is_not_listed() {
        let mut known = known([(2, "VA", "n2.example:80"), (3, "VA", ""), (4, "VA", "n4.example:80")]);
        known.update_nodes(&[2, 3].map(NodeId), &[]);
        assert_eq!(
            known.tiers().values().flatten().map(|other| &other.http).collect::<Vec<_>>(),
            ["https://n2.example:80"]
        );
    }

    #[test]
    fn a_large_cluster_is_asked_one_node_at_a_time_except_for_nodes_without_an_answer() {
        let members: Vec<_> = (1..=6).map(NodeId).collect();
        let at = |node: u32| (NodeId(node), Instant::now() + Duration::from_secs(node.into()));
        let mut answered: BTreeMap<_, _> = (2..=6).map(at).collect();
        assert_eq!(due_for_refresh(&members, &mut answered), [1, 2].map(NodeId));
        assert_eq!(due_for_refresh(&members[..5], &mut answered), members[..5]);
    }

    #[test]
    fn only_a_serving_gateway_of_the_region_at_another_address_is_named_as_better() {
        let report = |name: &str, http: &str, region: &str, state| GatewayReport {
            name: name.into(),
            http: http.into(),
            region: region.into(),
            state,
            ..GatewayReport::default()
        };
        let mut known = known([(1, "VA", "node:80")]);
        known.standalone = vec![
            report("predecessor", "a:80", "VA", GatewayState::Serving),
            report("me", "a:80", "VA", GatewayState::Serving),
            report("other", "b:80", "VA", GatewayState::Serving),
            report("busy", "c:80", "VA", GatewayState::Overloaded),
            report("abroad", "d:80", "TO", GatewayState::Serving),
        ];
        let peers = PeerGateways(watch::channel(known.listing()).1);

        let areas = (0..100).map(|bx| Area::in_query(&format!("area={bx}.0")).unwrap());
        let named: BTreeSet<_> = areas.map(|area| peers.better_for(area, 0).map(|it| it.node)).collect();
        assert_eq!(named, [None, Some("other".to_owned())].into());
    }

    #[test]
    fn clients_get_bounded_samples_that_begin_with_any_standalone_gateway_of_the_region() {
        let mut known = known(
            (1..=100).map(|id| (id, if id > 50 { "VA" } else { ["TO", "IR"][usize::from(id < 3)] }, "node.example:80")),
        );
        let report = |name: &str, state| GatewayReport {
            name: name.into(),
            http: "g.example:80".into(),
            region: "VA".into(),
            state,
            ..GatewayReport::default()
        };
        known.standalone = ["me", "a", "b", "c"].map(|name| report(name, GatewayState::Serving)).into();
        known.standalone.push(report("leaving", GatewayState::Draining));
        let peers = PeerGateways(watch::channel(known.listing()).1);

        let first: BTreeSet<String> = (0..200).map(|_| peers.sample().swap_remove(0).node).collect();
        assert_eq!(Vec::from_iter(first), ["a", "b", "c"]);
        let kinds: Vec<_> = peers.sample().into_iter().map(|peer| (peer.region == "VA", peer.backup)).collect();
        assert_eq!(kinds, [&[(true, false); 3][..], &[(true, true); 2], &[(false, false); 4]].concat());
        assert_eq!(peers.sample().iter().filter(|peer| peer.region == "IR").count(), 2, "a small region is listed too");
    }
}
