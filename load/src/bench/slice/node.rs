//! One node at its share. Three nodes take the commands of three shares, so it leads one and follows two. Only it has viewers.

use super::habits::{Pace, count};
use super::sample::{MAIN, Sample, Size, beside};
use super::viewers::{self, Viewers};
use super::villages::Villages;
use crate::bench::follower::start_history;
use crate::bench::testbed::Testbed;
use client::{Client, NodeState, Profile, ReadOptions};
use futures_util::future::{try_join, try_join_all};
use generator::cluster::{Cluster, Shape};
use generator::crowd::lay_out;
use generator::{Failure, NoAnswer};
use paxos::NodeId;
use std::time::Duration;
use wire::NodeFigures;

const NODE: NodeId = NodeId(1);
const VOTERS: u32 = 3;
/// About as many as a node of a large cluster has beyond those of a slice.
const EXCHANGES_PER_S: f64 = 5_000.0;

pub async fn run(size: Size, share: f64, time: Duration) -> Result<Sample, Failure> {
    let players = count(share * f64::from(size.players) / f64::from(size.nodes));
    let bed = Testbed::start(None, Shape::fast_crops()).await?;
    let villages =
        Villages::settle(&bed.client, lay_out(bed.client.terrain(), VOTERS * players, viewers::SPACING)?).await?;
    villages.add_dormant(&bed.client).await?;

    // The service reads every slot from a node.
    let service = start_history(&bed, &[]).await?;

    let links = connect(&bed.cluster, size.gateways).await?;
    let viewers = try_join_all((0..links.len()).map(|nth| Viewers::open(&links, nth, &villages, players))).await?;
    let load = try_join(villages.farm(&links), try_join_all(viewers.into_iter().map(Viewers::watch)));
    let measuring = async {
        Sample::warm_up(time).await;
        let before = figures(&bed.client).await?;
        let sample = Sample::take(bed.cluster.pid(NODE)?, None, &villages, time).await?;
        let after = figures(&bed.client).await?;

        let rate = |of: fn(&NodeFigures) -> u64| (of(&after) - of(&before)) as f64 / time.as_secs_f64();
        let (peer_frames, syncs) = (rate(|it| it.peer_frames), rate(|it| it.syncs));
        Ok(Sample { players, peer_frames, syncs, log_bytes: rate(|it| it.log_bytes), ..sample })
    };
    let sample = beside(load, measuring).await?;

    drop(service);
    bed.discard().await?;
    Ok(sample)
}

/// What it costs a node when a message and its answer share their packets with no other. The smallest read stands for the message.
pub async fn exchange_seconds(size: Size, time: Duration) -> Result<f64, Failure> {
    let bed = Testbed::start(None, Shape { nodes: 1, voters: 1, ..Shape::default() }).await?;
    let links = connect(&bed.cluster, size.gateways).await?;
    let field = bed.land.borrow_mut().next(1);
    let exchange = async |(nth, link): (u32, &Client)| -> Result<(), Failure> {
        tokio::time::sleep(Duration::from_secs_f64(f64::from(nth) / EXCHANGES_PER_S)).await;
        let mut pace = Pace::new(EXCHANGES_PER_S / f64::from(size.gateways));
        loop {
            pace.next().await;
            link.field(field, ReadOptions::eventual()).await?;
        }
    };

    let before = figures(&bed.client).await?.reads;
    let used = beside(try_join_all((0..).zip(&links).map(exchange)), bed.meter()?.over(time)).await?;
    let reads = figures(&bed.client).await?.reads - before;
    bed.discard().await?;
    Ok(used.cores.threads.get(MAIN).unwrap_or(&0.0) * time.as_secs_f64() / reads.max(1) as f64)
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
