//! A node in each of five regions, each of which leads a fifth of the shards.

use crate::bench::follower::TIMEOUT;
use crate::bench::testbed::Testbed;
use generator::Failure;
use generator::cluster::Shape;
use generator::wait::wait_until;
use harness::TempDir;
use placement::Regions;
use std::path::PathBuf;
use std::time::{Duration, Instant};

const REGIONS: &str = include_str!("../../../five-regions.toml");
/// Longer than the controller pauses between two plans.
const QUIET: Duration = Duration::from_secs(12);

/// Starts the cluster, and waits until its replicas have stopped moving.
pub async fn launch(data: Option<PathBuf>, shape: Shape) -> Result<Testbed, Failure> {
    let (folder, regions) = (TempDir::new("regions")?, Regions::parse("five-regions.toml", REGIONS)?);
    let shape = Shape { nodes: 5, regions: Some(folder.write("regions.toml", REGIONS)?), ..shape };
    // Otherwise the shards would follow the client and the service during the measurement.
    let bed = Testbed::start(data, shape.with_fixed_homes(&regions)).await?;

    let (mut placement, mut since) = (Vec::new(), Instant::now());
    wait_until("the replicas have stopped moving", TIMEOUT, async || {
        // Each listing competes with the moves.
        tokio::time::sleep(Duration::from_secs(1)).await;
        let current: Vec<_> = bed.client.shards().await?.shards.into_iter().map(|it| (it.leader, it.voters)).collect();
        if current != placement {
            (placement, since) = (current, Instant::now());
        }
        Ok(since.elapsed() >= QUIET)
    })
    .await?;
    Ok(bed)
}
