//! `bench-regions --day`: players wake up region by region, once with leaders pinned and once with leaders that follow the demand.

use super::connect_from;
use crate::bench::args::RegionsArgs;
use crate::bench::report::{Figures, figures};
use crate::bench::testbed::Testbed;
use client::{Client, Player};
use futures_util::future::try_join_all;
use generator::cluster::Shape;
use generator::common::fresh_land::FreshLand;
use generator::common::stats::percentile;
use generator::{Failure, NoAnswer};
use paxos::NodeId;
use placement::{Regions, ShardId};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use world::{CharacterId, Command};

/// How many players of a region are awake.
const AWAKE: u32 = 32;

/// Plays both days, in clusters of their own.
pub async fn bench(args: &RegionsArgs, regions: &Regions, shape: &Shape, awake: u64) -> Result<(), Failure> {
    let stays = day(args.common.data_of("stays"), regions, shape.clone().with_fixed_homes(regions), awake).await?;
    let follows = day(args.common.data_of("follows"), regions, shape.clone(), awake).await?;
    args.common.print(&figures!(awake_s = awake, stays, follows))
}

async fn day(data: Option<PathBuf>, regions: &Regions, shape: Shape, awake: u64) -> Result<Figures, Failure> {
    let bed = Testbed::start(data, shape).await?;
    let mut all = Vec::new();
    let mut medians = BTreeMap::new();
    // How often a shard had another leader than at the last look.
    let mut moves = 0;
    let count = u32::try_from(regions.count())?;
    let mut leaders = leaders(&bed.client).await?;
    for (nth, (region, _)) in (0..).zip(regions.iter()) {
        let client = connect_from(&bed.cluster, region).await?;
        let until = Instant::now() + Duration::from_secs(awake);
        let plays = (0..AWAKE).map(|player| {
            let land = FreshLand::new(bed.client.terrain(), 0).share(nth * AWAKE + player, count * AWAKE);
            Ok::<_, Failure>(play(client.player(&format!("early-{region}-{player}"))?, land, until))
        });
        let playing = try_join_all(plays.collect::<Result<Vec<_>, _>>()?);
        let watching = async {
            while Instant::now() < until {
                tokio::time::sleep(Duration::from_secs(1)).await;
                let now = self::leaders(&bed.client).await?;
                moves +=
                    now.iter().filter(|(shard, leader)| leaders.insert(**shard, **leader) != Some(**leader)).count();
            }
            Ok::<_, Failure>(())
        };
        let (times, ()) = tokio::try_join!(playing, watching)?;
        let mut times: Vec<f64> = times.into_iter().flatten().collect();
        if times.is_empty() {
            return Err(NoAnswer(format!("no claim from {region} was answered")).into());
        }
        medians.insert(region.to_string(), percentile(times.iter().copied(), 50));
        all.append(&mut times);
        client.close().await;
    }
    bed.finish().await?;
    let [p50_ms, p99_ms] = [50, 99].map(|percent| percentile(all.iter().copied(), percent));
    Ok(figures!(p50_ms, p99_ms, claims = all.len(), regions = medians, moves))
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
