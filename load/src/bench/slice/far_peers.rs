//! Stand-ins for the peers that a node's slice lacks. Each is a connection that repeats one encoded frame, the smallest read.

use super::habits::Pace;
use client::Profile;
use generator::Failure;
use paxos::Slot;
use placement::ShardId;
use std::time::Duration;
use tokio::task::JoinSet;
use transport::{ClientEndpoint, ClusterCert};
use wire::codec::{encode, encode_named};
use wire::{Hello, Level, Query, Request, RequestBody};

/// Real peers send in bursts too: after each batch, and with the flush.
const BURST_INTERVAL: Duration = Duration::from_millis(pacing::PERIOD_MS / 8);

/// Sends the profile's first node so many frames in a second, until the future is dropped.
pub async fn exchange(profile: Profile, peers: u32, frames_per_s: f64) -> Result<(), Failure> {
    let endpoint = ClientEndpoint::new(&ClusterCert::load(&profile.ca, profile.cluster)?)?;
    let hello = encode_named(&Hello {
        version: wire::client::VERSION,
        token: profile.token.as_bytes().to_vec(),
        reads: world::FeatureLevel::NEWEST,
        near: None,
        reason: None,
        client: None,
    });

    let mut senders = Vec::new();
    let mut readers = JoinSet::new();
    for _ in 0..peers {
        let (sender, mut receiver) =
            endpoint.connect(profile.nodes[0].quic.parse()?, profile.nodes[0].id).await?.split();
        sender.send(hello.clone())?;
        senders.push(sender);
        readers.spawn(async move { while receiver.recv().await.is_ok() {} });
    }

    let query = Query::Fields(Vec::new());
    let body =
        RequestBody::Read { shard: ShardId(1), query, level: Level::Eventual, after: Slot::ZERO, past: Vec::new() };
    let frame = encode(&vec![Request::new(1, body)]);
    let mut pace = Pace::new(frames_per_s);
    loop {
        if !pace.is_due() {
            tokio::time::sleep(BURST_INTERVAL).await;
        }
        senders[pace.next().await % senders.len()].send(frame.clone())?;
    }
}
