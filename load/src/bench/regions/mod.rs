//! Players in every region of an emulated network: how long claims and reads take, beside what the distances allow.
//!
//! | module | what it does |
//! |---|---|
//! | `topology` | the regions of nodes and replicas, and the lower bounds on latency |
//! | `day` | players wake up region by region |
//! | `loss` | a region is cut off and comes back |
//! | `players` | all regions play at once, through gateways |
//!
//! A claim cannot be faster than a round trip to the shard's leader plus one from there to the nearest majority of the voters. A read that
//! any replica may answer cannot be faster than a round trip to the nearest one.

mod day;
mod loss;
mod players;
mod topology;

pub use players::PlayersArgs;

use crate::bench::args::RegionsArgs;
use crate::bench::report::{Figures, figures};
use crate::bench::testbed::Testbed;
use client::{Client, FieldRead, Options, Player, Profile, ReadOptions, WanSite};
use futures_util::future::try_join_all;
use generator::cluster::{Cluster, Shape};
use generator::common::fresh_land::FreshLand;
use generator::common::stats::percentile;
use generator::{Failure, WrongAnswer};
use placement::{RegionName, Regions};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use topology::Topology;
use wire::Level;
use world::{CharacterId, Command};

/// What players do in turn, with the level of each read.
const READS: [(&str, Level); 4] = [
    ("strong", Level::Strong),
    ("bounded:500", Level::Bounded(500)),
    ("session", Level::Session),
    ("eventual", Level::Eventual),
];

/// A measured latency, and its lower bound.
type Took = (Duration, Duration);

/// One region's latencies of one operation.
fn row(region: &RegionName, what: &str, took: &[Took]) -> Figures {
    let at = |of: fn(&Took) -> f64, percent| percentile(took.iter().map(of), percent);
    figures!(
        region,
        what,
        p50_ms = at(|took| took.0.as_secs_f64() * 1e3, 50),
        p99_ms = at(|took| took.0.as_secs_f64() * 1e3, 99),
        // The medians of what the distances allow, of how many times as long it took, and of how much longer.
        least_ms = at(|took| took.1.as_secs_f64() * 1e3, 50),
        times = at(|took| took.0.as_secs_f64() / took.1.as_secs_f64().max(1e-4), 50),
        more_ms = at(|took| (took.0.as_secs_f64() - took.1.as_secs_f64()) * 1e3, 50),
    )
}

/// A player in a region.
struct Visitor {
    region: RegionName,
    client: Client,
    player: Player,
    land: FreshLand,
}

impl Visitor {
    /// Claims a field, and then looks at it at every level.
    async fn round(&mut self, map: &Topology) -> Result<Vec<(&'static str, Took)>, Failure> {
        let field = self.land.next(1);
        let begun = Instant::now();
        let done = self.player.submit(Command::Claim { field, character: CharacterId(0) }).await?;
        let mut times = vec![("claim", (begun.elapsed(), map.claim(&self.region, &done.receipt)?))];
        for (what, level) in READS {
            let begun = Instant::now();
            let FieldRead { field: view, receipt, .. } = self.client.field(field, ReadOptions::at(level)).await?;
            let took = begun.elapsed();
            // An eventual read may come from a replica that has not heard of the claim yet.
            if level != Level::Eventual && !matches!(level, Level::Bounded(_)) && view.owner != Some(self.player.name())
            {
                return Err(WrongAnswer(format!("{field} was claimed, and a {what} read shows {view:?}")).into());
            }
            times.push((what, (took, map.read(&self.region, &receipt, level)?)));
        }
        Ok(times)
    }
}

/// Connects a client in a region, and waits until it knows every node.
async fn connect_from(cluster: &Cluster, region: &RegionName) -> Result<Client, Failure> {
    connect_with(cluster, region, Options::default()).await
}

async fn connect_with(cluster: &Cluster, region: &RegionName, options: Options) -> Result<Client, Failure> {
    let far = WanSite::new(&cluster.profile_file().with_file_name("wan.toml"), region.as_str())?;
    let client = Client::connect_from(far, Profile::load(&cluster.profile_file())?, options).await?;
    client.nodes().await?;
    Ok(client)
}

/// Connects a player in each region.
async fn visitors(bed: &Testbed, regions: &Regions) -> Result<Vec<Visitor>, Failure> {
    let count = u32::try_from(regions.count())?;
    let join = async |(nth, region): (u32, &RegionName)| {
        let client = connect_from(&bed.cluster, region).await?;
        let player = client.player(&format!("visitor-{region}"))?;
        let land = FreshLand::new(client.terrain(), 0).share(nth, count);
        Ok::<_, Failure>(Visitor { region: region.clone(), client, player, land })
    };
    try_join_all((0..).zip(regions.iter()).map(|(nth, (region, _))| join((nth, region)))).await
}

/// Measures what the arguments ask for.
pub async fn bench(args: &RegionsArgs) -> Result<(), Failure> {
    if args.players.at_once {
        return Box::pin(players::at_once::bench(args)).await;
    }
    if let Some(region) = &args.players.cut {
        return Box::pin(players::cut::bench(args, region)).await;
    }

    if let Some(file) = &args.regions {
        return measure(args, file.clone()).await;
    }
    let folder = harness::TempDir::new("regions")?;
    measure(args, folder.write("regions.toml", include_str!("../../../../maps/regions/ec2-2013.toml"))?).await
}

/// Has players in every region claim and look for some rounds, unless something else is asked for.
async fn measure(args: &RegionsArgs, file: PathBuf) -> Result<(), Failure> {
    let regions = Regions::parse(&file.display().to_string(), &std::fs::read_to_string(&file)?)?;
    let nodes = u32::try_from(regions.count())?;
    let shape = Shape { nodes, voters: args.voters, shards: args.shards, regions: Some(file), ..Shape::default() };
    if let Some(awake) = args.day {
        return day::bench(args, &regions, &shape, awake).await;
    }
    let cluster = Cluster::start(args.common.data.clone(), shape)?;
    if let Some(region) = &args.lose {
        return loss::bench(args, &regions, cluster, &region.parse()?).await;
    }
    let bed = Testbed::connect(cluster).await?;
    let mut visitors = visitors(&bed, &regions).await?;
    let mut times: BTreeMap<(&str, RegionName), Vec<Took>> = BTreeMap::new();
    for nth in 0..=args.rounds {
        let map = Topology::of(&bed.client, &regions).await?;
        let round = try_join_all(visitors.iter_mut().map(|visitor| visitor.round(&map))).await?;
        // The first round is a warm-up.
        for (visitor, took) in visitors.iter().zip(round).filter(|_| nth > 0) {
            for (what, took) in took {
                times.entry((what, visitor.region.clone())).or_default().push(took);
            }
        }
    }
    let all = std::iter::once("claim").chain(READS.map(|(what, _)| what));
    let rows = all.flat_map(|what| regions.iter().map(move |(region, _)| (what, region.clone())));
    let (map, voters) = (Topology::of(&bed.client, &regions).await?, usize::try_from(args.voters)?);
    let rows = rows.filter_map(|key| Some((times.get(&key)?, key)));
    let rows = rows.map(|(took, (what, region))| {
        let row = row(&region, what, took);
        if what != "claim" {
            return Ok(row);
        }
        Ok(row.and(figures!(best_ms = map.best(&region, voters)?.as_secs_f64() * 1e3)))
    });
    let rows = rows.collect::<Result<Vec<_>, Failure>>()?;
    for visitor in visitors {
        visitor.client.close().await;
    }
    bed.finish().await?;
    args.common.print(&figures!(rounds = args.rounds, voters = args.voters, shards = args.shards, rows))
}
