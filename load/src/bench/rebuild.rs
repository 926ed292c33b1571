//! Moves a large replica to another node while claims continue at half the highest rate.

use crate::bench::args::RebuildArgs;
use crate::bench::claims::{self, Claimants, PLAYERS, Until, check_claimed, claim};
use crate::bench::open_loop::OpenLoop;
use client::Client;
use generator::cluster::{Cluster, Shape, total};
use generator::common::fresh_land::FreshLand;
use generator::common::stats::figure;
use generator::{Failure, WrongAnswer, closed_loop, say};
use paxos::NodeId;
use placement::ShardId;
use std::time::{Duration, Instant};
use wire::Change;
use world::PlayerName;

const SHARD: ShardId = ShardId(1);
/// The node that leaves, and the node that replaces it.
const OLD: NodeId = NodeId(3);
const NEW: NodeId = NodeId(4);
/// How long the highest rate, and the rate before the move, are measured.
const TIME: Duration = Duration::from_secs(8);
/// How long the move may take.
const MOVE_TIMEOUT: Duration = Duration::from_mins(10);
/// The time between two attempts to complete the move.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// The number of players who share a chunk.
const NEIGHBOURS: u32 = 512;
/// The time between two progress messages.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);
/// The most claims that may be in flight at half load.
const DEPTH: usize = 2_048;

/// Fills one shard, measures it, and moves one of its replicas.
pub async fn bench(args: &RebuildArgs) -> Result<(), Failure> {
    let shape = Shape { nodes: 4, voters: 3, shards: 1, ..Shape::default() };
    let (cluster, client, mut land) = Cluster::launch(args.common.data.clone(), shape).await?;
    fill(&client, &mut land, args.fields).await?;
    let claimants = Claimants::new(PLAYERS);
    let highest = claims::claim_fresh_land(&client, &mut land, &claimants, 64, 4_096, Until::Time(TIME)).await?;
    let highest = highest.per_s();
    let rate = highest / 2.0;
    eprintln!("at most {highest:.0} claims a second; half of that from now on");
    let idle = async {
        tokio::time::sleep(TIME).await;
        Ok(())
    };
    let (before, _) = paced(&client, &mut land, rate, idle).await?;
    let bytes_before = total(&client, |node| node.snapshot_bytes).await?;
    client.change(SHARD, Change::Add(NEW)).await?;
    let moving = async {
        let begin = Instant::now();
        // The change is refused until the new replica has caught up.
        while let Err(error) = client.change(SHARD, Change::Replace { old: OLD, new: NEW }).await {
            if begin.elapsed() > MOVE_TIMEOUT || !matches!(error, client::Error::Unavailable { .. }) {
                return Err(error.into());
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
        Ok(())
    };
    let (during, took) = paced(&client, &mut land, rate, moving).await?;
    let bytes = total(&client, |node| node.snapshot_bytes).await? - bytes_before;
    let read = client.shards().await?;
    let voters = read.shards.first().map(|shard| shard.voters.clone()).unwrap_or_default();
    if !voters.contains(&NEW) || voters.contains(&OLD) {
        return Err(
            WrongAnswer(format!("{NEW} should vote in the place of {OLD}, but the voters are {voters:?}")).into()
        );
    }
    cluster.finish(client).await?;
    let megabytes = figure(bytes) / 1e6;
    if args.common.json {
        say!(
            "{}",
            serde_json::json!({
                "fields": args.fields, "snapshot_mb": megabytes, "seconds": took, "mb_per_s": megabytes / took,
                "highest_per_s": highest, "before_per_s": before, "during_per_s": during, "kept": during / before,
            })
        );
    } else {
        say!("a replica with {} fields moved from {OLD} to {NEW} in {took:.1} s", args.fields);
        say!("  {megabytes:.0} MB of checkpoint, {:.0} MB/s", megabytes / took);
        say!("  {before:.0} claims a second before, {during:.0} meanwhile: {:.2} times", during / before);
    }
    Ok(())
}

/// Claims `fields` fields, those of a chunk for several players, as on land that is really lived on.
async fn fill(client: &Client, land: &mut FreshLand, fields: u64) -> Result<(), Failure> {
    eprintln!("claiming {fields} fields");
    // Names of the maximum length, so that a field has its full size.
    let names: Vec<PlayerName> =
        (0..NEIGHBOURS).map(|nth| format!("{nth:03}-settler-whose-name-has-32-b").parse()).collect::<Result<_, _>>()?;
    let (mut chunk, mut nth) = (None, 0);
    let claims = std::iter::repeat_with(|| {
        let field = land.next(NEIGHBOURS);
        nth = if chunk.replace(field.chunk()) == Some(field.chunk()) { nth + 1 } else { 0 };
        (claim(names[nth], field), (names[nth], field))
    });
    let claims = claims.zip(0_u64..).map(|((job, tag), nth)| (job, (tag, nth))).take(usize::try_from(fields)?);
    let mut reported = Instant::now();
    closed_loop::run(client, 4_096, claims, |((player, field), nth), success, taken| {
        if taken.ended - reported > PROGRESS_INTERVAL {
            reported = taken.ended;
            eprintln!("  {nth} of {fields}");
        }
        check_claimed(player, field, success)
    })
    .await
}

/// Submits `rate` claims per second during `work`; returns the rate that was reached, and the seconds that `work` took.
async fn paced(
    client: &Client,
    land: &mut FreshLand,
    rate: f64,
    work: impl Future<Output = Result<(), Failure>>,
) -> Result<(f64, f64), Failure> {
    let (load, claimant, begin) = (OpenLoop::new(client, rate, DEPTH), Claimants::new(1), Instant::now());
    let measured = async {
        work.await?;
        let seconds = begin.elapsed().as_secs_f64();
        Ok((figure(load.answered()) / seconds, seconds))
    };
    load.during(land, 64, &claimant, measured).await
}
