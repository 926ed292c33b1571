//! `bench-regions --day`: players wake up region by region, once with leaders pinned and once with leaders that follow the demand.

use super::connect_from;
use crate::bench::args::RegionsArgs;
use client::{Client, Player};
use futures_util::future::try_join_all;
use generator::cluster::{Cluster, Shape};
use generator::common::fresh_land::FreshLand;
use generator::common::stats::percentile;
use generator::{Failure, NoAnswer, say};
use paxos::NodeId;
use placement::{Regions, ShardId};
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use world::{CharacterId, Command};

/// How many players of a region are awake.
const AWAKE: u32 = 32;

/// One day.
#[derive(Debug, Default, Serialize)]
struct Day {
    /// The median and the 99th percentile of all claims.
    p50_ms: f64,
    p99_ms: f64,
    claims: usize,
    /// The median by region.
    regions: BTreeMap<String, f64>,
    /// How often a shard had another leader than at the last look.
    moves: usize,
}

/// Plays both days, in clusters of their own.
pub async fn bench(args: &RegionsArgs, regions: &Regions, shape: &Shape, awake: u64) -> Result<(), Failure> {
    let data = |word: &str| args.common.data.as_ref().map(|data| data.join(word));
    let stays = day(data("stays"), regions, shape.clone().with_fixed_homes(regions), awake).await?;
    let follows = day(data("follows"), regions, shape.clone(), awake).await?;
    if args.common.json {
        say!("{}", serde_json::json!({ "awake_s": awake, "stays": stays, "follows": follows }));
        return Ok(());
    }
    say!("{:<10} {:>22} {:>22}", "awake", "leaders stay, p50 ms", "they follow, p50 ms");
    for (region, p50) in &stays.regions {
        say!("{region:<10} {p50:>22.1} {:>22.1}", follows.regions.get(region).copied().unwrap_or_default());
    }
    say!("{:<10} {:>22.1} {:>22.1}", "all", stays.p50_ms, follows.p50_ms);
    say!("{:<10} {:>22} {:>22}", "claims", stays.claims, follows.claims);
    say!("{:<10} {:>22} {:>22}", "moves", stays.moves, follows.moves);
    Ok(())
}

async fn day(data: Option<PathBuf>, regions: &Regions, shape: Shape, awake: u64) -> Result<Day, Failure> {
    let (cluster, near, _) = Cluster::launch(data, shape).await?;
    let (mut day, mut all) = (Day::default(), Vec::new());
    let count = u32::try_from(regions.count())?;
    let mut leaders = leaders(&near).await?;
    for (nth, (region, _)) in (0..).zip(regions.iter()) {
        let client = connect_from(&cluster, region).await?;
        let until = Instant::now() + Duration::from_secs(awake);
        let plays = (0..AWAKE).map(|player| {
            let land = FreshLand::new(near.terrain(), 0).share(nth * AWAKE + player, count * AWAKE);
            Ok::<_, Failure>(play(client.player(&format!("early-{region}-{player}"))?, land, until))
        });
        let playing = try_join_all(plays.collect::<Result<Vec<_>, _>>()?);
        let watching = async {
            let mut moves = 0;
            while Instant::now() < until {
                tokio::time::sleep(Duration::from_secs(1)).await;
                let now = self::leaders(&near).await?;
                moves +=
                    now.iter().filter(|(shard, leader)| leaders.insert(**shard, **leader) != Some(**leader)).count();
            }
            Ok::<_, Failure>(moves)
        };
        let (times, moves) = tokio::try_join!(playing, watching)?;
        let mut times: Vec<f64> = times.into_iter().flatten().collect();
        if times.is_empty() {
            return Err(NoAnswer(format!("no claim from {region} was answered")).into());
        }
        day.moves += moves;
        day.regions.insert(region.to_string(), percentile(times.iter().copied(), 50));
        all.append(&mut times);
        client.close().await;
    }
    cluster.finish(near).await?;
    Ok(Day {
        p50_ms: percentile(all.iter().copied(), 50),
        p99_ms: percentile(all.iter().copied(), 99),
        claims: all.len(),
        ..day
    })
}

/// Claims one field after the other; returns how long each took, in milliseconds.
async fn play(player: Player, mut land: FreshLand, until: Instant) -> Result<Vec<f64>, Failure> {
    let mut times = Vec::new();
    while Instant::now() < until {
        let begun = Instant::now();
        player.submit(Command::Claim { field: land.next(1), character: CharacterId(0) }).await?;
        times.push(begun.elapsed().as_secs_f64() * 1e3);
    }
    Ok(times)
}

async fn leaders(client: &Client) -> Result<BTreeMap<ShardId, NodeId>, Failure> {
    let shards = client.shards().await?.shards.into_iter();
    Ok(shards.filter_map(|status| Some((status.shard, status.leader?))).collect())
}
