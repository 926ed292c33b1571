//! Measures a [`Footprint`]. Disks and traffic have a time of their own, because counting the players' packets adds to the servers' CPU.

use super::footprint::{Footprint, Measure, Measures};
use super::report::{CONSENSUS, GATEWAYS, HISTORY, Load};
use crate::bench::packets::{Capture, Flow, Route};
use crate::bench::testbed::Testbed;
use client::Client;
use generator::cluster::{Cluster, Gateway, Resources};
use generator::common::hardware::hardware;
use generator::common::stats::figure;
use generator::{Failure, Usage};
use harness::procfs;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Gateway,
    Node,
    History,
}

#[derive(Clone, Debug)]
struct Server {
    role: Role,
    region: String,
    pid: u32,
}

/// A footprint that is being measured.
pub struct Survey {
    servers: Vec<Server>,
    /// The gateways' HTTP ports.
    public: Vec<u16>,
    empty: Measures,
    loaded: Measures,
}

impl Survey {
    /// Measures the empty cluster for this long.
    pub async fn begin(bed: &Testbed, load: &Load, time: Duration) -> Result<Self, Failure> {
        let Testbed { cluster, client, .. } = bed;
        if cluster.gateways().is_empty() {
            return Err(Usage("--footprint needs at least one standalone gateway".to_owned()).into());
        }
        let port = |gateway: &Gateway| gateway.http.parse().map(|address: std::net::SocketAddr| address.port());
        let public = cluster.gateways().iter().map(port).collect::<Result<_, _>>()?;

        // No distance delays the history service, but its traffic counts as that of the first node's region.
        let nodes = cluster.node_gateways(client).await?;
        let region = nodes.first().ok_or("the cluster lists no node")?.region.clone();
        let mut servers = vec![Server { role: Role::History, region, pid: cluster.history_pid()? }];
        for (role, all) in [(Role::Node, &nodes[..]), (Role::Gateway, cluster.gateways())] {
            servers.extend(all.iter().map(|one| Server { role, region: one.region.clone(), pid: one.pid }));
        }

        let mut survey = Self { servers, public, empty: Measures::new(), loaded: Measures::new() };
        survey.empty = survey.observe(client, load, time).await?;
        survey.empty.extend(files(cluster)?);
        Ok(survey)
    }

    /// Measures the cluster for this long while the crowd plays.
    pub async fn with_players(mut self, client: &Client, load: &Load, time: Duration) -> Result<Self, Failure> {
        self.loaded = self.observe(client, load, time).await?;
        Ok(self)
    }

    /// Adds the CPU time of the players' arrival, which has caused `load` for this long.
    pub fn with_arrival(mut self, load: &Load, time: Duration) -> Self {
        let seconds = |thread, cores| {
            let idle = self.empty.get(&cores).unwrap_or(&0.0);
            (cores_of(load, thread) - idle) * time.as_secs_f64()
        };
        self.loaded.extend([
            (Measure::GatewayArrivalSeconds, seconds(GATEWAYS, Measure::GatewayCores)),
            (Measure::ConsensusArrivalSeconds, seconds(CONSENSUS, Measure::ConsensusCores)),
        ]);
        self
    }

    /// Stops the cluster, because a short run has written no checkpoints until then.
    pub fn finish(
        mut self,
        cluster: &mut Cluster,
        players: u32,
        viewers_per_change: f64,
        survive: Option<String>,
    ) -> Result<Footprint, Failure> {
        cluster.shut_down()?;
        self.loaded.extend(files(cluster)?);

        let regions: BTreeSet<_> = self.servers.iter().map(|server| &server.region).collect();
        Ok(Footprint {
            hardware: hardware(),
            players,
            nodes: cluster.nodes().count().try_into()?,
            gateways: self.public.len().try_into()?,
            regions: regions.len().try_into()?,
            survive,
            viewers_per_change,
            empty: self.empty,
            loaded: self.loaded,
        })
    }

    async fn observe(&self, client: &Client, load: &Load, time: Duration) -> Result<Measures, Failure> {
        let mut owners = BTreeMap::new();
        for server in &self.servers {
            owners.extend(procfs::udp_ports(server.pid)?.into_iter().map(|port| (port, server)));
        }

        let (before, begun) = (self.counters(client).await?, Instant::now());
        let capture = Capture::open(&owners.keys().copied().collect::<Vec<_>>(), &self.public)?;
        let capture = capture.ok_or("--footprint counts packets, which needs CAP_NET_RAW")?;
        if capture.has_small_buffer()? {
            eprintln!("crowd: packets may be missed; set net.core.rmem_max to 4194304");
        }
        let mut measures = traffic(&capture.over(time).await?, &owners, &self.public);
        let (after, seconds) = (self.counters(client).await?, begun.elapsed().as_secs_f64());

        for ((measure, first), (_, last)) in before.into_iter().zip(after) {
            measures.insert(measure, figure(last.saturating_sub(first)) / seconds);
        }

        let [gateways, history] = [GATEWAYS, HISTORY].map(|thread| cores_of(load, thread));
        measures.extend([
            (Measure::GatewayCores, gateways),
            (Measure::NodeCores, load.server_cores - gateways - history),
            (Measure::ConsensusCores, cores_of(load, CONSENSUS)),
            (Measure::HistoryCores, history),
            (Measure::GatewayMemory, figure(load.gateway_bytes)),
            (Measure::NodeMemory, figure(load.server_bytes) - figure(load.gateway_bytes + load.history_bytes)),
            (Measure::HistoryMemory, figure(load.history_bytes)),
        ]);
        Ok(measures)
    }

    async fn counters(&self, client: &Client) -> Result<[(Measure, u64); 5], Failure> {
        let written = |role| {
            let servers = self.servers.iter().filter(|server| server.role == role);
            servers.map(|server| written_bytes(server.pid)).sum::<Result<u64, _>>()
        };
        let Resources { syncs, log_bytes, .. } = Resources::of(client).await?;
        Ok([
            (Measure::Events, client.history().end().await?.position),
            (Measure::LogBytes, log_bytes),
            (Measure::Syncs, syncs),
            (Measure::NodeWrites, written(Role::Node)?),
            (Measure::HistoryWrites, written(Role::History)?),
        ])
    }
}

fn cores_of(load: &Load, thread: &str) -> f64 {
    load.cores_by_thread.get(thread).copied().unwrap_or_default()
}

/// The bytes of the pages that a process has dirtied in files.
fn written_bytes(pid: u32) -> Result<u64, Failure> {
    let path = format!("/proc/{pid}/io");
    let text = fs::read_to_string(&path).map_err(|error| format!("{path}: {error}"))?;
    let bytes = text.lines().find_map(|line| line.strip_prefix("write_bytes: ")?.parse().ok());
    Ok(bytes.ok_or_else(|| format!("{path} has no write_bytes"))?)
}

/// The disk space of the copies of the world. redb leaves the unused part of a file sparse.
fn files(cluster: &Cluster) -> Result<[(Measure, f64); 2], Failure> {
    let allocated = |path: PathBuf| {
        let file = path.metadata().map_err(|error| format!("{}: {error}", path.display()))?;
        Ok::<_, Failure>(figure(file.blocks() * 512))
    };
    let nodes = cluster.nodes().map(|node| allocated(cluster.home(node).join("data/pages.redb")));
    Ok([
        (Measure::NodeFiles, nodes.sum::<Result<_, _>>()?),
        (Measure::HistoryFiles, allocated(cluster.data().join("history/world.redb"))?),
    ])
}

/// Sums up the flows by the roles of their ends. `owners` has the server of each UDP port.
fn traffic(flows: &BTreeMap<Route, Flow>, owners: &BTreeMap<u16, &Server>, public: &[u16]) -> Measures {
    let mut measures = Measures::new();
    let mut add = |measure, value| *measures.entry(measure).or_default() += value;
    for (route, flow) in flows {
        let (from, to) = match route {
            Route::Tcp { from, .. } => {
                add(if public.contains(from) { Measure::ToBrowsers } else { Measure::FromBrowsers }, flow.bytes);
                continue;
            }
            Route::Udp { from, to } => (owners.get(from), owners.get(to)),
        };
        // The benchmark's own client is no server, and a node's gateway reaches that node without a network.
        let Some((from, to)) = from.zip(to).filter(|(from, to)| from.pid != to.pid) else { continue };

        match (from.role, to.role) {
            (Role::History, _) | (_, Role::History) => add(Measure::HistoryBytes, flow.bytes),
            (Role::Gateway, _) | (_, Role::Gateway) => {
                add(Measure::GatewayBytes, flow.bytes);
                add(Measure::GatewayPackets, flow.packets);
            }
            (Role::Node, Role::Node) => {
                add(Measure::PeerBytes, flow.bytes);
                add(Measure::PeerPackets, flow.packets);
            }
        }
        if from.region != to.region {
            add(Measure::RegionBytes, flow.bytes);
        }
    }
    measures
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn traffic_is_summed_by_role_and_by_region() {
        let server = |role, region: &str, pid| Server { role, region: region.to_owned(), pid };
        let (near, far) = (server(Role::Node, "A", 1), server(Role::Node, "B", 2));
        let (gateway, history) = (server(Role::Gateway, "A", 3), server(Role::History, "A", 4));
        let owners = BTreeMap::from([(1, &near), (11, &near), (2, &far), (3, &gateway), (4, &history)]);

        let udp = |from, to| Route::Udp { from, to };
        let routes = [udp(1, 2), udp(3, 1), udp(2, 3), udp(1, 4), udp(11, 1), udp(99, 1)];
        let routes = routes.into_iter().chain([Route::Tcp { from: 80, to: 1 }, Route::Tcp { from: 1, to: 80 }]);
        let flows = routes.zip(0..).map(|(route, nth)| (route, Flow { packets: 1.0, bytes: 2_f64.powi(nth) }));

        let expected = Measures::from([
            (Measure::PeerBytes, 1.0),
            (Measure::PeerPackets, 1.0),
            (Measure::GatewayBytes, 2.0 + 4.0),
            (Measure::GatewayPackets, 2.0),
            (Measure::HistoryBytes, 8.0),
            (Measure::RegionBytes, 1.0 + 4.0),
            (Measure::ToBrowsers, 64.0),
            (Measure::FromBrowsers, 128.0),
        ]);
        assert_eq!(traffic(&flows.collect(), &owners, &[80]), expected);
    }
}
