//! `bench-regions --lose`: a region is partitioned from the others. Measures failover, refusals and staleness inside it, and convergence.

use super::topology::Topology;
use super::{connect_from, connect_with};
use crate::bench::args::RegionsArgs;
use crate::bench::failover::one_field_each;
use crate::bench::report::figures;
use client::{Client, Error, Options, ReadOptions};
use futures_util::future::try_join_all;
use generator::cluster::Cluster;
use generator::wait::wait_until;
use generator::{Failure, NoAnswer, WrongAnswer};
use placement::{RegionName, Regions, ShardId};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use tokio::time::sleep;
use wire::Level;
use world::{CharacterId, Command, FieldId};

/// How long the region stays alone.
const PARTITION_TIME: Duration = Duration::from_secs(5);
/// How long everything may take to agree again.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_mins(1);
/// The request timeout of the client that expects a refusal. It must allow a round trip to every region.
const SHORT_TIMEOUT: Duration = Duration::from_secs(1);

/// Cuts the region off and heals it.
pub async fn bench(
    args: &RegionsArgs,
    regions: &Regions,
    mut cluster: Cluster,
    lost: &RegionName,
) -> Result<(), Failure> {
    let other = regions.iter().map(|(name, _)| name).find(|name| *name != lost).ok_or("there is only one region")?;
    let (inside, outside) = (connect_from(&cluster, lost).await?, connect_from(&cluster, other).await?);
    // By itself, a client goes on trying for as long as its time-out allows.
    let mut options = Options::default();
    options.requests.request_timeout = SHORT_TIMEOUT;
    let fail_fast = connect_with(&cluster, lost, options).await?;
    let all: BTreeSet<ShardId> = (1..=args.shards).map(ShardId).collect();
    let fields = one_field_each(&outside, args.shards, &all)?;
    let near = until_near(&inside, &outside, &fields, regions, lost).await?;
    // So that nobody has to enter the world while the region is alone.
    let (here, there) = (fail_fast.player("left-alone")?, outside.player("goes-on")?);
    here.submit(Command::Register).await?;
    there.submit(Command::Register).await?;
    cluster.run(&["wan", "cut", lost.as_str()])?;
    let cut = Instant::now();
    let claims = fields.iter().map(async |field| {
        there.submit(Command::Claim { field: *field, character: CharacterId(0) }).await?;
        Ok::<_, Failure>(cut.elapsed())
    });
    let served = try_join_all(claims).await?.into_iter().max().unwrap_or_default();
    sleep(PARTITION_TIME.saturating_sub(cut.elapsed())).await;
    let begun = Instant::now();
    let refused = match here.submit(Command::Claim { field: fields[0], character: CharacterId(0) }).await {
        Err(Error::Unavailable { .. }) => begun.elapsed(),
        other => {
            return Err(WrongAnswer(format!("the region is alone, and a claim there was answered: {other:?}")).into());
        }
    };
    let early = oldest(&inside, &fields).await?;
    sleep(Duration::from_secs(1)).await;
    let late = oldest(&inside, &fields).await?;
    if late <= early {
        return Err(WrongAnswer(format!("what the region shows was {early} ms old, and a second later {late}")).into());
    }
    cluster.run(&["wan", "heal"])?;
    let healed = Instant::now();
    let owner = Some(there.name());
    for field in &fields {
        let is_known = async || Ok(inside.field(*field, ReadOptions::eventual()).await?.field.owner == owner);
        wait_until(
            &format!("{lost} knows the owner of {field}"),
            CONVERGENCE_TIMEOUT.saturating_sub(healed.elapsed()),
            is_known,
        )
        .await?;
    }
    let agreed = healed.elapsed();
    inside.close().await;
    fail_fast.close().await;
    outside.close().await;
    cluster.shut_down()?;

    let ms = |time: Duration| time.as_secs_f64() * 1e3;
    args.common.print(&figures!(
        lost,
        near_ms = ms(near),
        served_ms = ms(served),
        refused_ms = ms(refused),
        bounds_ms = [early, late],
        agreed_ms = ms(agreed)
    ))
}

/// Looks at all shards from the region until it has a replica of each; returns how long that took.
async fn until_near(
    inside: &Client,
    operator: &Client,
    fields: &[FieldId],
    regions: &Regions,
    region: &RegionName,
) -> Result<Duration, Failure> {
    let map = Topology::of(operator, regions).await?;
    let begun = Instant::now();
    loop {
        let mut far = 0;
        for field in fields {
            let receipt = inside.field(*field, ReadOptions::eventual()).await?.receipt;
            far += usize::from(map.region(receipt.node) != Some(region));
        }
        if far == 0 {
            return Ok(begun.elapsed());
        }
        if begun.elapsed() > CONVERGENCE_TIMEOUT {
            return Err(NoAnswer(format!("people in {region} still look at {far} shards from afar")).into());
        }
    }
}

/// The greatest age that the answers for these fields admit, in milliseconds.
async fn oldest(client: &Client, fields: &[FieldId]) -> Result<u64, Failure> {
    let mut oldest = 0;
    for field in fields {
        let bound = client.field(*field, ReadOptions::at(Level::Eventual)).await?.receipt.bound_ms;
        oldest = oldest.max(bound.unwrap_or_default());
    }
    Ok(oldest)
}
