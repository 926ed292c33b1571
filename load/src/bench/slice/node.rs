//! One node at its share. Three nodes take the commands of three shares, so it leads one and follows two. Only it has viewers.

use super::far_peers;
use super::habits::count;
use super::pinning::Pinning;
use super::sample::{Sample, Size, beside, count_packets};
use super::throttle::Throttle;
use super::viewers::{self, Viewers, gateway_of};
use super::villages::Villages;
use crate::bench::meter::Meter;
use crate::bench::testbed::Testbed;
use client::{Client, Job, NodeState, Profile};
use futures_util::future::{try_join_all, try_join3};
use generator::cluster::{Cluster, Shape};
use generator::crowd::lay_out;
use generator::{Failure, NoAnswer};
use paxos::NodeId;
use placement::ShardMap;
use std::time::Duration;
use wire::{Envelope, NodeFigures};

const NODE: NodeId = NodeId(1);
const VOTERS: u32 = 3;
/// The node leads eleven of them.
const SHARDS: u32 = 32;
/// A quarter of the default, so that the measured time of a large share has a checkpoint of every shard.
const CHECKPOINTS: &str = "checkpoint_kib = 512";
const PEERS_CHECKPOINTS: &str = "checkpoint_kib = 65536";
const MAX_P99_MS: f64 = 100.0;
/// A frame, its reply, and the acknowledgement of that.
const PACKETS_PER_EXCHANGE: f64 = 3.0;

pub async fn run(size: Size, is_throttled: bool, time: Duration) -> Result<Sample, Failure> {
    let mut cluster = Cluster::start(None, Shape { shards: SHARDS, ..Shape::fast_crops() })?;
    for node in cluster.nodes() {
        cluster.configure(node, None, if node == NODE { CHECKPOINTS } else { PEERS_CHECKPOINTS })?;
    }
    cluster.restart_with("")?;
    let bed = Testbed::connect(cluster).await?;

    let players = count(size.node_players());
    let villages =
        Villages::settle(&bed.client, lay_out(bed.client.terrain(), VOTERS * players, viewers::SPACING)?).await?;
    villages.add_dormant(&bed.client).await?;

    let nodes: Vec<_> = bed.cluster.nodes().collect();
    let map = ShardMap::initial(SHARDS, &nodes, VOTERS as usize)?;
    let leads = |bucket| map.shard_of(bucket).voters[0] == NODE;
    let gateways = connect(&bed.cluster, size.gateways).await?;
    let viewers = try_join_all((0..gateways.len()).map(|nth| Viewers::open(&gateways, nth, &villages, &leads))).await?;

    // The other two nodes get their commands on one link, which spares the driver's core.
    let links = [&gateways[..], std::slice::from_ref(&bed.client)].concat();
    let route = |player, job: &Job| match job {
        Job::Do(name, command) if leads(Envelope::unnumbered(*name, command.clone()).bucket(bed.client.seed())) => {
            gateway_of(player, size.gateways)
        }
        _ => gateways.len(),
    };
    let profile = Profile::load(&bed.cluster.profile_file())?;
    let load = try_join3(
        villages.farm_through(&links, size.grid(), &route),
        try_join_all(viewers.into_iter().map(Viewers::watch)),
        far_peers::exchange(profile, size.nodes, size.packets_beyond_slice() / PACKETS_PER_EXCHANGE),
    );

    let pid = bed.cluster.pid(NODE)?;
    let _pinning = Pinning::isolate(pid)?;
    let measuring = async {
        let _throttle = is_throttled.then(|| Throttle::start(pid));
        Sample::warm_up(time).await;
        let before = figures(&bed.client).await?;
        let sample = villages.sample(Meter::of(&[pid]), time).await?;
        let p99_ms = sample.p99_ms;
        let sample = sample.with_p99(p99_ms, MAX_P99_MS);
        let after = figures(&bed.client).await?;

        let rate = |of: fn(&NodeFigures) -> u64| (of(&after) - of(&before)) as f64 / time.as_secs_f64();
        Ok(Sample {
            players,
            is_throttled,
            links: size.nodes - 1 + size.gateways,
            peer_frames: rate(|it| it.peer_frames),
            syncs: rate(|it| it.syncs),
            log_bytes: rate(|it| it.log_bytes),
            ..sample.with_packets(count_packets(&[pid], time).await?, size.node_packets())
        })
    };
    let sample = beside(load, measuring).await?;

    bed.discard().await?;
    Ok(sample)
}

/// Clients that read and subscribe at the measured node.
async fn connect(cluster: &Cluster, links: u32) -> Result<Vec<Client>, Failure> {
    let mut clients = Vec::new();
    for _ in 0..links {
        let mut options = client::Options::default();
        options.requests.home = Some(NODE);
        let client = Client::connect(Profile::load(&cluster.profile_file())?, options).await?;
        client.try_all_nodes().await;
        clients.push(client);
    }
    Ok(clients)
}

async fn figures(client: &Client) -> Result<NodeFigures, Failure> {
    match client.nodes().await?.into_iter().find(|node| node.entry.id == NODE).map(|node| node.state) {
        Some(NodeState::Up(report)) => Ok(report.figures),
        _ => Err(NoAnswer(format!("{NODE} does not answer")).into()),
    }
}
